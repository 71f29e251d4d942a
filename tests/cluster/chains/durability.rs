//! Tests that named chains survive kills, a lost disk, a new member and a restore, and what they cost asleep.

use super::{at, deploy, slot, storing};
use crate::harness::{
    Cluster, Node, Options,
    chains::{backup, twin},
    eventually,
    network::{Network, STORE, stored, word},
    run,
};
use futures::{StreamExt as _, stream};
use serde_json::{Value, json};
use std::{
    fs,
    net::SocketAddr,
    sync::{
        Arc, Mutex,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    time::Duration,
};

const OPTIONS: Options = Options {
    nodes: 3,
    cluster: "chain_idle_seconds = 2",
    storage: "snapshot_interval_entries = 200",
    elects_quickly: false,
};

/// The number of chains, and of those that clients write to during the faults.
fn sizes() -> (usize, usize) {
    if std::env::var_os("PRALINE_MANY_CHAINS").is_some() {
        (200, 20)
    } else {
        (12, 4)
    }
}

fn path(index: usize) -> String {
    format!("/chain/c{index}")
}

/// Creates the chains, each with a contract and ten transactions. Returns the contracts.
async fn fill(cluster: &Cluster, count: usize) -> Vec<Value> {
    let filled = stream::iter(0..count).map(async |index| {
        let node = &cluster.nodes[index % 3];
        let fork = ["one", "two"]
            .get(index)
            .map(|network| json!({"network": network}));
        node.ask(
            "chain_create",
            json!([{"name": format!("c{index}"), "fork": fork}]),
        )
        .await;
        let mut chain = at(node.rpc, &path(index)).await;
        let contract = deploy(&mut chain).await;
        for slot in 0..10 {
            chain
                .ask(
                    "eth_sendTransaction",
                    storing(&contract, slot, index as u64 + 1),
                )
                .await;
        }
        contract
    });
    filled.buffered(4).collect().await
}

pub(super) async fn until_asleep(cluster: &Cluster) {
    for node in cluster.running() {
        let is_asleep = async || {
            node.call_until_leader("chain_list", json!([]))
                .await
                .as_array()
                .unwrap()
                .iter()
                .all(|chain| chain["asleep"] == true)
        };
        assert!(eventually(is_asleep).await, "{}", cluster.printed());
    }
}

/// The slots of one chain whose writes were acknowledged.
type Acknowledged = Arc<Mutex<Vec<u64>>>;

/// Writes one slot after the other, at each node in turn.
async fn write(
    nodes: Vec<SocketAddr>,
    (index, contract): (usize, Value),
    acknowledged: Acknowledged,
    is_over: Arc<AtomicBool>,
) {
    for (slot, node) in (100..)
        .zip(nodes.iter().cycle())
        .take_while(|_| !is_over.load(Relaxed))
    {
        if let Ok(chain) = crate::harness::Connection::open(*node).await
            && chain
                .at(path(index))
                .call("eth_sendTransaction", storing(&contract, slot, slot))
                .await
                .is_ok()
        {
            acknowledged.lock().unwrap().push(slot);
        }
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
}

/// Checks all writes at a node, and returns the heads of the chains.
async fn check(node: &Node, contracts: &[Value], acknowledged: &[Acknowledged]) -> Vec<Value> {
    node.call_until_leader("eth_blockNumber", json!([])).await;
    let mut heads = Vec::new();
    for (index, contract) in contracts.iter().enumerate() {
        let mut chain = at(node.rpc, &path(index)).await;
        assert_eq!(
            slot(&mut chain, contract, 9).await,
            word(index as u64 + 1),
            "c{index} at {}",
            node.name
        );
        let slots = acknowledged
            .get(index)
            .map(|slots| slots.lock().unwrap().clone());
        for written in slots.unwrap_or_default() {
            assert_eq!(
                slot(&mut chain, contract, written).await,
                word(written),
                "c{index} at {}",
                node.name
            );
        }
        heads.push(
            chain
                .ask("eth_getBlockByNumber", json!(["latest", false]))
                .await["hash"]
                .take(),
        );
    }
    heads
}

/// Starts a cluster with two networks.
async fn with_networks() -> (Cluster, [Network; 2]) {
    let cluster = Cluster::planned(&OPTIONS);
    let networks = [
        Network::start(cluster.dir(), &[]).await,
        Network::start(cluster.dir(), &["--number=1000"]).await,
    ];
    let config = cluster.dir().join("cluster.toml");
    let text = format!(
        "{}\n[networks]\none = \"{}\"\ntwo = \"{}\"\n",
        fs::read_to_string(&config).unwrap(),
        networks[0].url,
        networks[1].url
    );
    fs::write(config, text).unwrap();
    (cluster.started().await, networks)
}

#[tokio::test]
async fn no_write_is_lost_by_kills_a_lost_disk_a_new_member_or_a_restore() {
    let ((mut cluster, _networks), (count, busy)) = (with_networks().await, sizes());
    let contracts = fill(&cluster, count).await;
    let (nodes, is_over) = (
        cluster
            .nodes
            .iter()
            .map(|node| node.rpc)
            .collect::<Vec<_>>(),
        Arc::<AtomicBool>::default(),
    );
    let acknowledged = (0..busy)
        .map(|_| Acknowledged::default())
        .collect::<Vec<_>>();
    let writers = contracts.iter().cloned().enumerate().zip(&acknowledged);
    let writers = writers
        .map(|(chain, slots)| {
            tokio::spawn(write(
                nodes.clone(),
                chain,
                Arc::clone(slots),
                Arc::clone(&is_over),
            ))
        })
        .collect::<Vec<_>>();
    let progress = async || {
        let counts = || acknowledged.iter().map(|slots| slots.lock().unwrap().len());
        let before = counts().collect::<Vec<_>>();
        assert!(
            eventually(async || counts().zip(&before).all(|(now, before)| now >= before + 3)).await
        );
    };
    progress().await;
    let leader = cluster.leader().await;
    cluster.nodes[leader].kill().await;
    progress().await;
    cluster.nodes[leader].restart().await;
    progress().await;
    for node in &mut cluster.nodes {
        node.kill().await;
    }
    for node in &mut cluster.nodes {
        node.restart().await;
    }
    progress().await;
    let wiped = cluster.follower().await;
    cluster.nodes[wiped].kill().await;
    fs::remove_dir_all(cluster.data(wiped)).unwrap();
    cluster.nodes[wiped].restart().await;
    cluster.nodes[wiped].until_it_votes().await;
    progress().await;
    is_over.store(true, Relaxed);
    futures::future::try_join_all(writers).await.unwrap();

    until_asleep(&cluster).await;
    let added = cluster.add("node4", 0).await;
    cluster.nodes[added].restart().await;
    let heads = check(&cluster.nodes[added], &contracts, &acknowledged).await;
    for node in &cluster.nodes[..added] {
        assert_eq!(check(node, &contracts, &acknowledged).await, heads);
    }
    // The new member has no networks, and reads through the others.
    assert_eq!(
        slot(
            &mut at(cluster.nodes[added].rpc, &path(1)).await,
            &json!(STORE),
            3
        )
        .await,
        stored(3)
    );

    let saved = backup(&cluster, wiped, cluster.dir(), "all.backup").await;
    assert!(saved.status.success(), "{}", saved.stderr);
    let (file, data) = (
        cluster.dir().join("all.backup").display().to_string(),
        cluster.data(0).display().to_string(),
    );
    cluster.nodes[0].kill().await;
    for path in [&file, &data] {
        let verified = run(cluster.dir(), ["verify", path]).await;
        assert!(
            verified.status.success()
                && verified
                    .stdout
                    .contains(&format!("The chain `c{busy}` is whole: 12 blocks")),
            "{}{}",
            verified.stdout,
            verified.stderr
        );
    }
    let restored = twin();
    let ended = run(
        restored.dir(),
        ["restore", &file, "--config", "cluster.toml"],
    )
    .await;
    assert!(ended.status.success(), "{}", ended.stderr);
    let restored = restored.started().await;
    assert_eq!(
        check(&restored.nodes[1], &contracts, &acknowledged).await,
        heads
    );
    at(restored.nodes[2].rpc, &path(busy))
        .await
        .ask("eth_sendTransaction", storing(&contracts[busy], 20, 5))
        .await;
    assert_eq!(
        slot(
            &mut at(restored.nodes[0].rpc, &path(busy)).await,
            &contracts[busy],
            20
        )
        .await,
        word(5)
    );
}

/// Returns a node's threads, its descriptors without the connections of clients, and its own memory in KiB.
fn usage(node: &mut Node) -> [u64; 3] {
    let process = format!("/proc/{}", node.program().id());
    let status = fs::read_to_string(format!("{process}/status")).unwrap();
    let field = |name: &str| {
        status
            .lines()
            .find_map(|line| {
                line.strip_prefix(name)?
                    .split_whitespace()
                    .next()?
                    .parse()
                    .ok()
            })
            .unwrap()
    };
    [
        field("Threads:"),
        fs::read_dir(format!("{process}/fd")).unwrap().count() as u64,
        field("RssAnon:"),
    ]
}

#[tokio::test]
async fn sleeping_chains_hold_no_thread_no_file_and_little_memory() {
    if crate::harness::lacks_linux("/proc") {
        return;
    }

    let ((mut cluster, _networks), (count, _)) = (with_networks().await, sizes());
    for node in &cluster.nodes {
        node.ask("evm_mine", json!([])).await;
    }
    let before = cluster.nodes.iter_mut().map(usage).collect::<Vec<_>>();
    fill(&cluster, count).await;
    until_asleep(&cluster).await;
    for (node, [threads, descriptors, kib]) in cluster.nodes.iter_mut().zip(before) {
        // Threads for blocking work end after some idle seconds.
        let fits = |now: [u64; 3]| {
            now[0] <= threads && now[1] <= descriptors + 10 && now[2] <= kib + (40 << 10)
        };
        let holds = eventually(async || fits(usage(node))).await;
        eprintln!(
            "{count} chains at {}: {:?}, without them {:?}",
            node.name.clone(),
            usage(node),
            [threads, descriptors, kib]
        );
        assert!(holds);
    }
}
