//! Tests the initialization of a chain, and dumps combined with forks, existing blocks and killed members. `model`
//! draws such cases at random.

use crate::harness::{
    Cluster, Options, PATIENCE, Program, Running, alone_with, eventually,
    network::{DEV, FUNDED, HEIGHT, Network, STORE, stored, word},
    quantity, run,
};
use serde_json::{Value, json};
use std::{fs, path::Path};

async fn height(node: &mut Running) -> u128 {
    quantity(&node.ask("eth_blockNumber", json!([])).await)
}

async fn pay(node: &mut Running) -> Value {
    let payment = json!([{"from": DEV[0], "to": FUNDED, "value": "0x1"}]);
    node.ask("eth_sendTransaction", payment).await
}

fn read_json(path: &Path) -> Value {
    serde_json::from_slice(&fs::read(path).unwrap()).unwrap()
}

/// Returns the dump of a chain with two payments, which began at another time than the next ones.
async fn other_dump(dir: &Path) -> Value {
    let flags = ["--ephemeral", "--timestamp=1000", "--dump-state=other.json"];
    let mut node = Running::start(dir, 1, &flags).await;
    pay(&mut node).await;
    pay(&mut node).await;
    node.stop().await;
    read_json(&dir.join("other.json"))
}

#[tokio::test]
async fn a_chain_from_a_part_of_a_dump_takes_its_own_dumps() {
    let dir = tempfile::tempdir().unwrap();
    let mut seamed = other_dump(dir.path()).await;
    seamed["blocks"]
        .as_array_mut()
        .unwrap()
        .retain(|block| block["header"]["number"] != "0x0");
    let mut blockless = json!({"accounts": {}, "best_block_number": 100, "block": seamed["block"]});
    blockless["block"]["number"] = json!("0x64");
    // Older versions of anvil wrote no receipts.
    let mut without_receipts = seamed.clone();
    without_receipts["transactions"] = json!([]);
    for (dump, first, paid) in [
        (seamed, 2, 2),
        (blockless, 100, 0),
        (without_receipts, 2, 2),
    ] {
        fs::write(dir.path().join("chain.json"), dump.to_string()).unwrap();
        for round in 0..3 {
            let flags = ["--ephemeral", "--state=chain.json"];
            let mut node = Running::start(dir.path(), 1, &flags).await;
            assert_eq!(height(&mut node).await, first + round);
            let balance = node.ask("eth_getBalance", json!([FUNDED])).await;
            assert_eq!(quantity(&balance), paid + round);
            for method in [
                "eth_getBlockReceipts",
                "trace_block",
                "debug_traceBlockByNumber",
            ] {
                let response = node.nodes[0]
                    .call(method, json!([format!("{first:#x}")]))
                    .await;
                assert!(
                    response
                        .as_ref()
                        .err()
                        .is_none_or(|error| error.code() == Some(-32000)),
                    "{method}: {response:?}"
                );
            }
            pay(&mut node).await;
            node.stop().await;
        }
    }
}

#[tokio::test]
async fn a_trace_names_the_state_that_a_dump_did_not_bring() {
    let dir = tempfile::tempdir().unwrap();
    other_dump(dir.path()).await;
    let mut node = Running::start(dir.path(), 1, &["--load-state=other.json"]).await;
    let block = node
        .ask("eth_getBlockByNumber", json!(["0x2", false]))
        .await;
    let trace = node.nodes[0].call("debug_traceTransaction", json!([block["transactions"][0]]));
    let error = trace.await.unwrap_err().to_string();
    assert!(
        error.starts_with("-32000 the state of block 1 is not known"),
        "{error}"
    );
    node.stop().await;
}

#[tokio::test]
async fn an_import_is_not_repeated_after_a_rollback() {
    let dir = tempfile::tempdir().unwrap();
    let mut origin = Running::start(dir.path(), 1, &["--timestamp=1000"]).await;
    for _ in 0..3 {
        pay(&mut origin).await;
    }
    let url = format!("http://127.0.0.1:{}", origin.port);
    let exported = run(dir.path(), ["export", "chain.rlp", "--url", &url]).await;
    assert!(exported.status.success(), "{}", exported.stderr);
    let flags = [
        "--timestamp=1000",
        "--data-dir=data",
        "--import-chain=chain.rlp",
    ];
    let mut node = Running::start(dir.path(), 1, &flags).await;
    assert_eq!(height(&mut node).await, 3);
    node.ask("anvil_rollback", json!([2])).await;
    for wanted in [1, 2] {
        node.kill().await;
        node = Running::start(dir.path(), 1, &flags).await;
        assert_eq!(height(&mut node).await, wanted);
        pay(&mut node).await;
    }
}

#[tokio::test]
async fn the_block_of_a_fork_transaction_is_not_repeated_after_a_rollback() {
    let dir = tempfile::tempdir().unwrap();
    let mut origin = Running::start(dir.path(), 1, &["--ephemeral"]).await;
    pay(&mut origin).await;
    let hash = pay(&mut origin).await;
    let url = format!("--fork-url=http://127.0.0.1:{}", origin.port);
    let flags = [
        "--data-dir=data",
        &url,
        "--fork-transaction-hash",
        hash.as_str().unwrap(),
    ];
    let mut node = Running::start(dir.path(), 1, &flags).await;
    assert_eq!(height(&mut node).await, 2);
    node.ask("anvil_rollback", json!([1])).await;
    node.kill().await;
    let mut node = Running::start(dir.path(), 1, &flags).await;
    assert_eq!(height(&mut node).await, 1);
}

#[tokio::test]
async fn one_url_forks_a_cluster_that_has_mined_at_intervals() {
    let options = Options {
        storage: "[mining]\ninterval_ms = 100",
        ..Options::default()
    };
    let mut cluster = Cluster::planned(&options).started().await;
    let network = Network::start(cluster.dir(), &[]).await;
    cluster.nodes[2].kill().await;
    while cluster.nodes[0].head().await["number"] == "0x0" {}
    cluster.nodes[2].launch_with(&["--fork-url", &network.url]);
    // The directory of this member has a chain by now, which a flag does not replace.
    let refusal = cluster.nodes[2].ended().await.stderr;
    assert!(refusal.contains("was made with no fork"), "{refusal}");
    assert_eq!(cluster.nodes[0].balance(FUNDED).await, 0);
    fs::remove_dir_all(cluster.data(2)).unwrap();
    cluster.nodes[2].launch_with(&["--fork-url", &network.url]);
    cluster.nodes[2].until_listening().await;
    for node in &cluster.nodes {
        let read = json!([STORE, word(1), "latest"]);
        assert_eq!(node.ask("eth_getStorageAt", read).await, stored(1));
        assert!(quantity(&node.head().await["number"]) >= HEIGHT.into());
    }
}

#[tokio::test]
async fn the_last_dump_has_the_writes_of_killed_members() {
    let dir = tempfile::tempdir().unwrap();
    let flags = [
        "--allow-faults",
        "--state=chain.json",
        "--write-timeout=30000",
    ];
    let mut cluster = Running::start(dir.path(), 3, &flags).await;
    cluster.ask("cluster_kill", json!(["node3"])).await;
    cluster.ask("cluster_restart", json!(["node3"])).await;
    while cluster.nodes[1]
        .call("cluster_transferLeader", json!(["node3"]))
        .await
        .is_err()
    {}
    cluster.ask("cluster_partition", json!([[["node1"]]])).await;
    let write = cluster.nodes[1].call("anvil_setBalance", json!([FUNDED, "0x7"]));
    write.await.unwrap();
    for name in ["node2", "node3"] {
        cluster.ask("cluster_kill", json!([name])).await;
    }
    while cluster.nodes[1]
        .call("web3_clientVersion", json!([]))
        .await
        .is_ok()
    {}
    cluster.stop().await;
    let dump = read_json(&dir.path().join("chain.json"));
    assert_eq!(dump["accounts"][FUNDED]["balance"], "0x7");
}

#[tokio::test]
async fn a_changed_config_acts_once_and_serves_for_new_members() {
    let mut cluster = Cluster::three().await;
    let path = cluster.dir().join("cluster.toml");
    let changed = fs::read_to_string(&path)
        .unwrap()
        .replace("count = 10", "count = 11");
    let changed = changed.replace("[chain]\n", "[chain]\ngas_limit = 40000000\n");
    fs::write(&path, changed).unwrap();
    cluster.nodes[0].stop().await;
    cluster.nodes[0].restart().await;
    let eleventh = async {
        loop {
            let accounts = cluster.nodes[0]
                .call_until_leader("eth_accounts", json!([]))
                .await;
            if let Some(address) = accounts[10].as_str() {
                break address.to_owned();
            }
        }
    };
    let added = tokio::time::timeout(PATIENCE, eleventh).await.unwrap();
    assert!(cluster.nodes[0].balance(&added).await > 0);
    cluster.nodes[0]
        .ask("anvil_setBalance", json!([added, "0x0"]))
        .await;
    cluster.nodes[0]
        .ask("evm_setBlockGasLimit", json!([50_000_000]))
        .await;
    for node in 1..3 {
        cluster.nodes[node].stop().await;
        cluster.nodes[node].restart().await;
        let settings = cluster.data(node).join("settings.json");
        while read_json(&settings)["accounts"][10].is_null() {
            cluster.nodes[node].head().await;
        }
    }
    // The new machine has no directory of another member beside its own.
    let new = cluster.add("node4", 0).await;
    cluster.nodes[new].launch_with(&["--data-dir", "elsewhere"]);
    cluster.nodes[new].until_listening().await;
    cluster.nodes[new]
        .call_until_leader("evm_mine", json!([]))
        .await;
    assert_eq!(quantity(&cluster.agree().await["gasLimit"]), 50_000_000);
    assert_eq!(cluster.nodes[new].balance(&added).await, 0);
}

#[tokio::test]
async fn a_start_says_what_it_waits_for() {
    let dir = tempfile::tempdir().unwrap();
    let mute = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", mute.local_addr().unwrap());
    let program = Program::start(dir.path(), ["--nodes=1", "--port=0", "--fork-url", &url]);
    let line = format!("Forking {url}");
    let is_printed = eventually(async || program.printed().contains(&line));
    assert!(is_printed.await, "{}", program.printed());
    program.signal("TERM");
    assert!(program.ended().await.status.success());
}

#[tokio::test]
async fn finality_follows_a_changed_flag_and_otherwise_its_cheat() {
    async fn finalized(nodes: &mut Running) -> u128 {
        let block = nodes.ask("eth_getBlockByNumber", json!(["finalized", false]));
        quantity(&block.await["number"])
    }
    let dir = tempfile::tempdir().unwrap();
    let start = async |flags: &[&str]| {
        Running::start(dir.path(), 3, &[&["--data-dir=data"], flags].concat()).await
    };
    let mut nodes = start(&["--slots-in-an-epoch=2"]).await;
    nodes.ask("anvil_mine", json!([20])).await;
    assert_eq!(finalized(&mut nodes).await, 16);
    nodes.kill().await;

    // Longer epochs do not move the finalized block back.
    let mut nodes = start(&["--slots-in-an-epoch=5"]).await;
    assert_eq!(finalized(&mut nodes).await, 16);
    nodes.ask("anvil_mine", json!([10])).await;
    assert_eq!(finalized(&mut nodes).await, 20);
    let shorter = json!([{"slotsInAnEpoch": 1}]);
    nodes.ask("chaos_setFinality", shorter).await;
    nodes.kill().await;

    let mut nodes = start(&["--slots-in-an-epoch=5"]).await;
    assert_eq!(finalized(&mut nodes).await, 28);
    nodes.stop().await;

    let mut nodes = start(&[]).await;
    assert_eq!(finalized(&mut nodes).await, 30);
    nodes.stop().await;
}

#[tokio::test]
async fn the_trailing_blocks_go_on_after_a_restart() {
    let dir = tempfile::tempdir().unwrap();
    let flags = ["--trailing-blocks=3"];
    let (program, node) = alone_with(&[], dir.path(), &flags).await;
    let transfer = json!([{"from": DEV[0], "to": DEV[1]}]);
    node.ask("eth_sendTransaction", transfer).await;
    // After a clean stop, no entry is applied again.
    program.signal("TERM");
    program.ended().await;

    let (_program, node) = alone_with(&[], dir.path(), &flags).await;
    assert!(eventually(async || node.head().await["number"] == "0x4").await);
}
