//! Tests changes of the membership and transfers of leadership while clients write.

use crate::harness::{
    CallError, Cluster, Connection, Options, eventually, identity,
    load::{Account, SINK},
    quantity, run,
};
use serde_json::{Value, json};
use std::{
    collections::HashMap,
    fs::Permissions,
    net::SocketAddr,
    os::unix::fs::PermissionsExt as _,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    time::{Duration, Instant},
};
use tokio::{sync::Mutex, task::JoinSet};

const ALICE: &str = "0xf39fd6e51aad88f6f4ce6ab8827279cfffb92266";
const BOB: &str = "0x70997970c51812dc3a010c7d01b50e0d17dc79c8";

fn pay() -> Value {
    json!([{"from": ALICE, "to": BOB, "value": "0x1"}])
}

/// Writes through a node, and reads the write on all running nodes.
async fn write_and_read(cluster: &Cluster, node: usize) {
    let before = cluster.nodes[node].balance(BOB).await;
    cluster.nodes[node]
        .call_until_leader("eth_sendTransaction", pay())
        .await;
    for node in cluster.running() {
        assert_eq!(node.balance(BOB).await, before + 1, "{}", node.name);
    }
}

/// Returns a member's role, as reported by a node; `None` if it is no member.
async fn role(cluster: &Cluster, node: usize, name: &str) -> Option<String> {
    let members = cluster.nodes[node].ask("cluster_members", json!([])).await;
    let members = members.as_array().expect("a list").clone();
    let member = members.into_iter().find(|member| member["name"] == name)?;
    Some(member["role"].as_str().unwrap_or("unknown").to_owned())
}

async fn refused(cluster: &Cluster, node: usize, method: &str, params: Value) -> String {
    match cluster.nodes[node].call(method, params.clone()).await {
        Ok(result) => panic!("{method} {params}: {result}"),
        Err(error) => error.to_string(),
    }
}

/// Waits until a node reports that a member is down.
async fn until_noticed(cluster: &Cluster, node: usize, down: &str) {
    let is_noticed = eventually(async || {
        let members = cluster.nodes[node].ask("cluster_members", json!([])).await;
        let mut members = members.as_array().expect("a list").iter();
        members.any(|member| member["name"] == down && member["reachable"] == json!(false))
    });
    assert!(is_noticed.await, "{down} is not missed");
}

async fn praline(cluster: &Cluster, args: &[&str]) -> String {
    let ended = run(cluster.dir(), args).await;
    assert!(ended.status.success(), "{args:?}: {}", ended.stderr);
    ended.stdout
}

/// Starts a cluster with a short write timeout, so that refused writes fail fast.
async fn three() -> Cluster {
    Cluster::start(&Options {
        cluster: "write_timeout_ms = 5000",
        ..Options::default()
    })
    .await
}

#[tokio::test]
async fn a_fourth_reads_and_writes_as_a_learner_votes_when_promoted_and_replaces_a_dead_one() {
    let mut cluster = Cluster::three().await;
    for _ in 0..20 {
        cluster.nodes[0].ask("evm_mine", json!([])).await;
    }
    let asked = cluster.follower().await;
    let fourth = cluster.add("node4", asked).await;
    cluster.nodes[fourth].launch();
    cluster.nodes[fourth].until_listening().await;
    write_and_read(&cluster, 0).await;
    write_and_read(&cluster, fourth).await;
    cluster.agree().await;
    assert_eq!(role(&cluster, 0, "node4").await.as_deref(), Some("learner"));
    let own = cluster.nodes[fourth].ask("cluster_status", json!([])).await;
    assert_eq!(own["role"], "learner");
    let votes = cluster.nodes[fourth].ask("cluster_votes", json!([])).await;
    assert_eq!(votes, json!(false), "a learner counts in no election");
    let table = praline(&cluster, &["status", "--config", "cluster.toml"]).await;
    let row = table.lines().find(|line| line.starts_with("node4"));
    assert!(row.is_some_and(|row| row.contains("learner")), "{table}");

    let said = praline(
        &cluster,
        &["member", "promote", "node4", "--config", "cluster.toml"],
    )
    .await;
    assert!(said.contains("node4 votes"), "{said}");
    cluster.nodes[fourth].until_it_votes().await;
    let table = praline(&cluster, &["member", "list", "--config", "node4.toml"]).await;
    assert!(!table.contains("learner"), "{table}");

    // The majority of four voters is three: without the leader, the fourth member must vote.
    let leader = cluster.leader().await;
    cluster.nodes[leader].kill().await;
    for node in 0..4 {
        if node != leader {
            write_and_read(&cluster, node).await;
        }
    }
    // The members are those in the log, also after a restart with the config of the initial members.
    let other = (0..3).find(|node| *node != leader).unwrap();
    cluster.nodes[leader].restart().await;
    cluster.nodes[other].kill().await;
    cluster.nodes[other].restart().await;
    write_and_read(&cluster, other).await;
    assert!(role(&cluster, other, "node4").await.is_some());
    cluster.agree().await;
}

#[tokio::test]
async fn a_removed_member_gets_nothing_more() {
    let mut cluster = three().await;
    let removed = cluster.follower().await;
    let other = (0..3).find(|node| *node != removed).unwrap();
    let name = cluster.nodes[removed].name.clone();
    // The removed member itself can take the request.
    cluster.nodes[removed]
        .ask("cluster_removeMember", json!([name]))
        .await;
    assert_eq!(role(&cluster, other, &name).await, None);
    cluster.nodes[other].ask("eth_sendTransaction", pay()).await;
    // Its connections close a moment after its removal.
    let mut error = None;
    let fails = eventually(async || {
        let read = cluster.nodes[removed].call("eth_blockNumber", json!([]));
        error = read.await.err();
        error.is_some()
    });
    assert!(fails.await, "it still reads");
    let error = error.unwrap();
    assert!(error.finds_no_leader(), "{error}");
    let error = cluster.nodes[removed].call("evm_mine", json!([])).await;
    assert!(error.expect_err("no member").finds_no_leader());
    // A restart changes nothing: its key is not a member's.
    cluster.nodes[removed].kill().await;
    cluster.nodes[removed].restart().await;
    let error = cluster.nodes[removed]
        .call("eth_blockNumber", json!([]))
        .await;
    assert!(error.expect_err("no member").finds_no_leader());
    let said = cluster.nodes[other].program().stderr() + &cluster.nodes[other].program().stdout();
    assert!(said.contains("its key is not a member's"), "{said}");
    cluster.nodes[removed].kill().await;

    // The leader can be removed, too: the other member becomes the leader of a cluster of one.
    let leader = cluster.leader().await;
    let last = (0..3)
        .find(|index| *index != leader && *index != removed)
        .unwrap();
    let name = cluster.nodes[leader].name.clone();
    cluster.nodes[last]
        .ask("cluster_removeMember", json!([name]))
        .await;
    cluster.nodes[leader].kill().await;
    write_and_read(&cluster, last).await;
    let name = cluster.nodes[last].name.clone();
    let error = refused(&cluster, last, "cluster_removeMember", json!([name])).await;
    assert!(error.contains("the only voter"), "{error}");
}

#[tokio::test]
async fn writes_without_a_majority_are_refused_with_the_missing_members() {
    let mut cluster = three().await;
    let leader = cluster.leader().await;
    let (down, up) = ((leader + 1) % 3, (leader + 2) % 3);
    let names: Vec<String> = cluster.nodes.iter().map(|node| node.name.clone()).collect();
    cluster.nodes[down].kill().await;
    until_noticed(&cluster, leader, &names[down]).await;
    let error = refused(&cluster, up, "cluster_removeMember", json!([names[up]])).await;
    assert!(error.contains("2 voters, of which 2"), "{error}");
    assert!(
        error.contains(&format!("{} is down", names[down])),
        "{error}"
    );
    cluster.nodes[up].kill().await;
    let error = refused(&cluster, leader, "cluster_removeMember", json!([names[up]])).await;
    assert!(error.contains("needs 2 of the 3 voters"), "{error}");
    assert!(error.contains("start at least 1 more"), "{error}");
    assert!(
        error.contains(&names[up]) && error.contains(&names[down]),
        "{error}"
    );

    // The member that is down can be removed while the other two run.
    cluster.nodes[up].restart().await;
    write_and_read(&cluster, up).await;
    cluster.nodes[up]
        .ask("cluster_removeMember", json!([names[down]]))
        .await;
    write_and_read(&cluster, up).await;
    assert_eq!(role(&cluster, up, &names[down]).await, None);
}

#[tokio::test]
async fn invalid_new_members_are_refused_with_the_reason() {
    let cluster = Cluster::three().await;
    let status = cluster.nodes[1].ask("cluster_status", json!([])).await;
    let first = &status["members"][0];
    // The public key of RFC 8032, 7.1, test 1.
    let key = "d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a";
    let member = |name: &Value, key: &Value, peer: &Value| json!([{"name": name, "publicKey": key, "peer": peer, "rpc": "127.0.0.1:1"}]);
    let (name, peer) = (json!("node9"), json!("127.0.0.1:2"));
    for (params, word) in [
        (
            member(&json!("node1"), &json!(key), &peer),
            "the name `node1`",
        ),
        (member(&name, &first["publicKey"], &peer), "the public key"),
        (
            member(&name, &json!(key), &first["rpcAddress"]),
            "the peer address",
        ),
        (member(&name, &json!("0102"), &peer), "64 hex digits"),
        (
            member(&json!("a/b"), &json!(key), &peer),
            "cannot name a member",
        ),
        (
            member(&name, &json!(key), &json!("here")),
            "is not an address",
        ),
        (member(&name, &json!(key), &json!("192.0.2.1:1")), "machine"),
        (json!([{"name": "node9"}]), "publicKey is missing"),
        (json!([7]), "enode://"),
        (
            json!([format!("enode://{key}@127.0.0.1")]),
            "is not an address",
        ),
    ] {
        let error = refused(&cluster, 1, "cluster_addMember", params.clone()).await;
        assert!(error.contains(word), "{params}: {error}");
    }
    for (method, word) in [
        ("cluster_removeMember", "there is no member `node9`"),
        ("cluster_promoteMember", "there is no member `node9`"),
        ("cluster_transferLeader", "there is no member `node9`"),
    ] {
        let error = refused(&cluster, 2, method, json!([name])).await;
        assert!(error.contains(word), "{method}: {error}");
    }

    // An enode URL, and then the member's number.
    let url = format!("enode://{key}@127.0.0.1:2?discport=0&raftport=3");
    let added = cluster.nodes[2]
        .ask("cluster_addMember", json!([url]))
        .await;
    let id = &added["id"];
    assert!(id.as_u64().is_some_and(|id| id > 15), "{added}");
    assert_eq!(added["peerAddress"], "127.0.0.1:3");
    assert_eq!(added["role"], "learner");
    let error = refused(&cluster, 0, "cluster_promoteMember", json!([id])).await;
    assert!(error.contains("node4 cannot be reached"), "{error}");
    let gone = cluster.nodes[1]
        .ask("cluster_removeMember", json!([id]))
        .await;
    assert_eq!(gone, true);
    let again = cluster.nodes[2]
        .ask("cluster_addMember", json!([url, true]))
        .await;
    assert!(
        again["id"].as_u64() > id.as_u64(),
        "a number is never used again"
    );
    // `cluster_members` shows a node's own log, which a read brings up to date.
    cluster.nodes[1].head().await;
    assert_eq!(
        role(&cluster, 1, "node4").await.as_deref(),
        Some("follower")
    );
}

#[tokio::test]
async fn a_follower_that_lags_knows_the_id_of_a_new_member() {
    let mut cluster = Cluster::planned(&Options::default());
    for node in &mut cluster.nodes {
        node.launch_with(&["--allow-faults"]);
    }
    for node in &mut cluster.nodes {
        node.until_listening().await;
    }
    write_and_read(&cluster, 0).await;
    let leader = &cluster.nodes[cluster.leader().await];
    let follower = &cluster.nodes[cluster.follower().await];
    let delay = json!([300, {"to": [follower.name]}]);
    leader.ask("cluster_delay", delay).await;
    let url = format!("enode://{}@127.0.0.1:2", identity(3).1);
    let added = leader.ask("cluster_addMember", json!([url])).await;
    let removed = follower.ask("cluster_removeMember", json!([added["id"]]));
    assert_eq!(removed.await, true);
}

#[tokio::test]
async fn the_leadership_is_transferred_to_the_named_member() {
    let cluster = Cluster::three().await;
    for round in 0..6 {
        let to = (cluster.leader().await + 1) % 3;
        let name = cluster.nodes[to].name.clone();
        let leader = cluster.nodes[round % 3]
            .ask("cluster_transferLeader", json!([name]))
            .await;
        assert_eq!(leader, json!(name));
        write_and_read(&cluster, round % 3).await;
    }
    let before = cluster.leader().await;
    let leader = cluster.nodes[before]
        .ask("cluster_transferLeader", json!([]))
        .await;
    assert_ne!(leader, json!(cluster.nodes[before].name));
    write_and_read(&cluster, before).await;
}

#[tokio::test]
async fn a_leader_that_is_stopped_transfers_the_leadership_first() {
    let mut cluster = Cluster::start(&Options {
        // Without a transfer of leadership, no write would succeed for ten seconds.
        cluster: "election_timeout_min_ms = 10000\nelection_timeout_max_ms = 11000",
        ..Options::default()
    })
    .await;
    let leader = cluster.leader().await;
    let other = (leader + 1) % 3;
    let start = Instant::now();
    let ended = cluster.nodes[leader].stop().await;
    let stopped = start.elapsed();
    assert_eq!(ended.status.code(), Some(0), "{}", ended.stderr);
    assert!(stopped < Duration::from_secs(2), "stopped in {stopped:?}");
    write_and_read(&cluster, other).await;
    assert!(
        start.elapsed() < Duration::from_secs(5),
        "the promise to the one that stopped was waited for: {:?}",
        start.elapsed()
    );
}

#[tokio::test]
async fn a_wiped_member_rejoins_with_a_new_key() {
    let mut cluster = Cluster::three().await;
    write_and_read(&cluster, 0).await;
    let lost = cluster.follower().await;
    let name = cluster.nodes[lost].name.clone();
    cluster.nodes[lost].kill().await;
    std::fs::remove_dir_all(cluster.data(lost)).unwrap();
    let asked = cluster.leader().await;
    let new = cluster.add("node4", asked).await;
    cluster.nodes[new].launch();
    cluster.nodes[new].until_listening().await;
    let url = format!("http://{}", cluster.nodes[asked].rpc);
    praline(&cluster, &["member", "remove", &name, "--url", &url]).await;
    praline(&cluster, &["member", "promote", "node4", "--url", &url]).await;
    cluster.nodes[new].until_it_votes().await;
    // There are three voters again, so one of the old ones can be stopped.
    let leader = cluster.leader().await;
    cluster.nodes[leader].kill().await;
    let other = (0..4)
        .find(|index| *index != leader && *index != lost)
        .unwrap();
    write_and_read(&cluster, other).await;
    write_and_read(&cluster, new).await;
    cluster.agree().await;
}

/// Two members are added while node3 is off, and the members that node3 knows die. It needs a new config, and a
/// majority.
#[tokio::test]
async fn a_member_that_was_off_finds_those_that_were_added_meanwhile() {
    let mut cluster = three().await;
    cluster.nodes[2].kill().await;
    for name in ["node4", "node5"] {
        let new = cluster.add(name, 0).await;
        cluster.nodes[new].launch();
        cluster.nodes[new].until_listening().await;
        let url = format!("http://{}", cluster.nodes[new].rpc);
        praline(&cluster, &["member", "promote", name, "--url", &url]).await;
        cluster.nodes[new].until_it_votes().await;
    }
    cluster.nodes[0].kill().await;
    cluster.nodes[1].kill().await;
    let (secret, _) = identity(2);
    let key = cluster.dir().join("node3.key");
    std::fs::write(&key, secret).unwrap();
    std::fs::set_permissions(&key, Permissions::from_mode(0o600)).unwrap();
    let url = format!("http://{}", cluster.nodes[4].rpc);
    let args = ["member", "config", "node3", "--config", "node5.toml"];
    let place = ["--url", &url, "--out", "later.toml"];
    praline(&cluster, &[&args[..], &place].concat()).await;
    cluster.nodes[2].configure("later.toml");
    cluster.nodes[2].launch();
    cluster.nodes[2].until_listening().await;
    write_and_read(&cluster, 2).await;
    write_and_read(&cluster, 4).await;
    cluster.agree().await;
}

/// Writers that retry at another node only if the connection fails, and count any other error as a failure.
struct Writers {
    stop: Arc<AtomicBool>,
    next: Arc<AtomicU64>,
    account: Arc<Mutex<Account>>,
    tasks: JoinSet<()>,
}

impl Writers {
    async fn start(cluster: &Cluster, count: usize) -> Self {
        let accounts = cluster.nodes[0].ask("eth_accounts", json!([])).await;
        let mut writers = Self {
            stop: Arc::default(),
            next: Arc::new(AtomicU64::new(1)),
            account: Arc::new(Mutex::new(Account {
                times: Vec::new(),
                acknowledged: HashMap::new(),
                attempts: 0,
                refused: Vec::new(),
            })),
            tasks: JoinSet::new(),
        };
        let nodes: Vec<SocketAddr> = cluster.nodes.iter().map(|node| node.rpc).collect();
        for writer in 0..count {
            let (stop, next) = (Arc::clone(&writers.stop), Arc::clone(&writers.next));
            let (account, nodes) = (Arc::clone(&writers.account), nodes.clone());
            let from = accounts[writer].clone();
            writers.tasks.spawn(async move {
                let mut connections: Vec<Option<Connection>> = nodes.iter().map(|_| None).collect();
                let mut turn = writer;
                while !stop.load(Ordering::Relaxed) {
                    let value = next.fetch_add(1, Ordering::Relaxed);
                    let params = json!([{"from": from, "to": SINK, "value": format!("{value:#x}"), "gas": "0x5208"}]);
                    loop {
                        turn += 1;
                        let node = turn % nodes.len();
                        if connections[node].is_none() {
                            connections[node] = Connection::open(nodes[node]).await.ok();
                        }
                        let Some(connection) = &mut connections[node] else {
                            tokio::time::sleep(Duration::from_millis(1)).await;
                            continue;
                        };
                        match connection.call("eth_sendTransaction", params.clone()).await {
                            Ok(hash) => {
                                let hash = hash.as_str().unwrap().to_owned();
                                account.lock().await.acknowledged.insert(value, hash);
                                break;
                            }
                            // A stopping node completes the requests that it has accepted, so this one was not
                            // accepted.
                            Err(CallError::Connection(_)) => connections[node] = None,
                            Err(error) => {
                                account.lock().await.refused.push(error.to_string());
                                break;
                            }
                        }
                    }
                }
            });
        }
        writers
    }

    async fn more(&self, count: usize) {
        let acknowledged = async || self.account.lock().await.acknowledged.len();
        let goal = acknowledged().await + count;
        let is_reached = eventually(async || acknowledged().await >= goal);
        assert!(is_reached.await, "the writers are stuck");
    }

    async fn finish(mut self) -> Account {
        self.stop.store(true, Ordering::Relaxed);
        while let Some(task) = self.tasks.join_next().await {
            task.unwrap();
        }
        let mut account = Arc::into_inner(self.account).unwrap().into_inner();
        account.attempts = self.next.load(Ordering::Relaxed) - 1;
        account
    }
}

#[tokio::test]
async fn a_rolling_restart_under_load_fails_no_write() {
    let mut cluster = Cluster::three().await;
    let writers = Writers::start(&cluster, 8).await;
    writers.more(100).await;
    for round in 0..2 {
        for node in &mut cluster.nodes {
            let start = Instant::now();
            let ended = node.stop().await;
            assert_eq!(ended.status.code(), Some(0), "{}", ended.stderr);
            let took = start.elapsed();
            // Docker kills a program after ten seconds.
            assert!(took < Duration::from_secs(10), "round {round}: {took:?}");
            writers.more(50).await;
            node.restart().await;
            node.until_it_votes().await;
            node.head().await;
            writers.more(50).await;
        }
    }
    let account = writers.finish().await;
    assert_eq!(account.refused, Vec::<String>::new(), "failed writes");
    assert_eq!(account.attempts, account.acknowledged.len() as u64);
    account.check_all(&cluster).await;
    assert!(quantity(&cluster.nodes[0].head().await["number"]) > 0);
}
