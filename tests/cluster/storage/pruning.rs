//! Tests `--keep-history`, anvil's flags for it, and `praline compact`.

use crate::harness::{
    CallError, Cluster, Node, Options, Program, SmallDisk, alone, alone_with, assert_refused,
    eventually, quantity, run, skip, unpack,
};
use serde_json::{Value, json};
use std::{fs, path::Path};

const RECIPIENT: &str = "0x00000000000000000000000000000000000000aa";
const PRUNED: i64 = 4444;

fn hex(number: u128) -> String {
    format!("{number:#x}")
}

/// Mines blocks that each pay one wei, and returns the last transaction.
async fn pay(node: &Node, blocks: u128) -> Value {
    let accounts = node.ask("eth_accounts", json!([])).await;
    let mut hash = Value::Null;
    for _ in 0..blocks {
        let transfer = json!([{"from": accounts[0], "to": RECIPIENT, "value": "0x1"}]);
        hash = node.ask("eth_sendTransaction", transfer).await;
    }
    hash
}

async fn oldest(node: &Node, resource: &str) -> u128 {
    let capabilities = node.call_until_leader("eth_capabilities", json!([])).await;
    quantity(&capabilities[resource]["oldestBlock"])
}

async fn until_oldest(node: &Node, resource: &str, number: u128) {
    let is_there = eventually(async || oldest(node, resource).await == number).await;
    assert!(
        is_there,
        "{resource} begin at {}",
        oldest(node, resource).await
    );
}

/// Asserts that a chain of paying blocks is served from `first` on, and that the block before is geth's error.
async fn assert_begins_at(node: &Node, first: u128) {
    let earliest = node
        .ask("eth_getBlockByNumber", json!(["earliest", false]))
        .await;
    assert_eq!(quantity(&earliest["number"]), first);
    let call = json!({"to": RECIPIENT});
    for (number, is_pruned) in [(hex(first), false), (hex(first - 1), true)] {
        for (method, params) in [
            ("eth_getBlockByNumber", json!([number, true])),
            ("eth_getBlockReceipts", json!([number])),
            ("eth_getBlockTransactionCountByNumber", json!([number])),
            (
                "eth_getTransactionByBlockNumberAndIndex",
                json!([number, "0x0"]),
            ),
            ("eth_getLogs", json!([{"fromBlock": number}])),
            ("eth_getBalance", json!([RECIPIENT, number])),
            ("eth_getProof", json!([RECIPIENT, [], number])),
            ("eth_call", json!([call, number])),
            ("eth_feeHistory", json!(["0x5", number, []])),
            ("debug_traceBlockByNumber", json!([number])),
            ("debug_getRawBlock", json!([number])),
            ("trace_block", json!([number])),
            ("trace_filter", json!([{"fromBlock": number}])),
            ("ots_getBlockDetails", json!([number])),
        ] {
            let response = node.call(method, params).await;
            let code = response.as_ref().err().map(CallError::code);
            assert_eq!(
                code,
                is_pruned.then_some(Some(PRUNED)),
                "{method} {number}: {response:?}"
            );
        }
    }
    let balance = node.ask("eth_getBalance", json!([RECIPIENT, "earliest"]));
    assert_eq!(quantity(&balance.await), first);
    // BLOCKHASH of block 1.
    let call = json!([{"data": "0x6001405f5260205ff3"}, "earliest"]);
    assert_ne!(node.ask("eth_call", call).await, format!("0x{:064x}", 0));
}

async fn succeeds<const N: usize>(dir: &Path, args: [&str; N]) -> String {
    let ended = run(dir, args).await;
    assert!(ended.status.success(), "{args:?}: {}", ended.stderr);
    ended.stdout
}

#[tokio::test]
async fn a_pruned_cluster_serves_late_members_snapshots_and_backups() {
    let storage = "keep_history = 5\nsnapshot_interval_entries = 10";
    let mut cluster = Cluster::start(&Options {
        storage,
        ..Options::default()
    })
    .await;
    let late = cluster.follower().await;
    let other = (late + 1) % 3;
    let early = pay(&cluster.nodes[other], 3).await;
    let id = cluster.nodes[other].ask("evm_snapshot", json!([])).await;
    cluster.nodes[late].kill().await;
    pay(&cluster.nodes[other], 37).await;
    until_oldest(&cluster.nodes[other], "blocks", 36).await;
    cluster.nodes[late].restart().await;
    cluster.agree().await;
    for node in &cluster.nodes {
        assert_begins_at(node, 36).await;
    }
    let node = &cluster.nodes[late];
    let sender = node.ask("eth_accounts", json!([])).await[0].take();
    let first = node.call("ots_getTransactionBySenderAndNonce", json!([sender, 0]));
    assert_eq!(first.await.unwrap_err().code(), Some(PRUNED));
    let refused = node.call("anvil_rollback", json!([5])).await.unwrap_err();
    assert!(refused.to_string().contains("pruned history"), "{refused}");

    let dir = cluster.dir();
    let mut backups = Vec::new();
    for (node, file) in [(late, "one.backup"), (other, "other.backup")] {
        let url = format!("http://{}", cluster.nodes[node].rpc);
        succeeds(dir, ["backup", file, "--url", &url]).await;
        backups.push(fs::read(dir.join(file)).unwrap());
    }
    assert!(backups[0] == backups[1]);
    let verified = succeeds(dir, ["verify", "one.backup"]).await;
    assert!(verified.contains("5 blocks up to 40"), "{verified}");
    let url = format!("http://{}", node.rpc);
    succeeds(dir, ["export", "blocks.rlp", "--url", &url]).await;
    let (copies, backup) = (tempfile::tempdir().unwrap(), dir.join("one.backup"));
    let flags = ["--restore", backup.to_str().unwrap()];
    let (program, restored) = alone_with(&[], copies.path(), &flags).await;
    assert_begins_at(&restored, 36).await;

    for node in [node, &restored] {
        assert_eq!(node.ask("evm_revert", json!([id])).await, true);
        assert_eq!(node.balance(RECIPIENT).await, 3);
        let receipt = node.ask("eth_getTransactionReceipt", json!([early])).await;
        assert_eq!(receipt["blockNumber"], "0x3");
        pay(node, 1).await;
        assert_begins_at(node, 3).await;
    }
    program.kill().await;
    cluster.agree().await;
}

#[tokio::test]
async fn dumps_forks_and_replays_work_from_the_first_kept_block() {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path();
    let flags = ["--keep-history", "1h", "--timestamp-increment", "900"];
    let (program, node) = alone_with(&[], dir, &flags).await;
    pay(&node, 12).await;
    until_oldest(&node, "blocks", 8).await;
    let dump = node.ask("anvil_dumpState", json!([true])).await;
    let url = format!("http://{}@8", node.rpc);
    for (flags, dump) in [(&["--fork-url", &url][..], None), (&[], Some(&dump))] {
        let own = tempfile::tempdir().unwrap();
        let (program, copy) = alone_with(&[], own.path(), flags).await;
        if let Some(dump) = dump {
            copy.ask("anvil_loadState", json!([dump])).await;
            assert_eq!(oldest(&copy, "blocks").await, 8);
            let block = copy.call("eth_getBlockByNumber", json!(["0x7", false]));
            assert_eq!(block.await.unwrap_err().code(), Some(PRUNED));
        }
        pay(&copy, 1).await;
        let balance = copy.ask("eth_getBalance", json!([RECIPIENT, "0x8"]));
        assert_eq!(balance.await, "0x8");
        program.kill().await;
    }
    assert_refused(&run(dir, ["compact", "data"]).await, 1, &["stop it first"]);
    program.signal("TERM");
    program.ended().await;
    for _ in 0..2 {
        let verified = succeeds(dir, ["verify", "data"]).await;
        assert!(verified.contains("5 blocks up to 12"), "{verified}");
        succeeds(dir, ["replay", "data/node1"]).await;
        succeeds(dir, ["compact", "--data-dir", "data"]).await;
    }
    // Without the flag, nothing more is pruned.
    let (program, node) = alone(&[], dir).await;
    pay(&node, 1).await;
    assert_begins_at(&node, 8).await;
    program.kill().await;
}

#[tokio::test]
async fn anvil_s_flags_prune_only_chains_that_this_version_began() {
    let dir = tempfile::tempdir().unwrap();
    let (program, node) = alone(&[], dir.path()).await;
    pay(&node, 10).await;
    program.kill().await;
    let flags = ["--prune-history", "2", "--transaction-block-keeper", "6"];
    let (program, node) = alone_with(&[], dir.path(), &flags).await;
    until_oldest(&node, "blocks", 5).await;
    assert_eq!(oldest(&node, "state").await, 8);
    let balance = node.call("eth_getBalance", json!([RECIPIENT, "0x7"])).await;
    assert_eq!(balance.unwrap_err().code(), Some(PRUNED));
    node.ask("eth_getBlockReceipts", json!(["0x5"])).await;
    program.kill().await;

    let old = tempfile::tempdir().unwrap();
    let golden = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/cluster/golden/ranges.tar.gz");
    unpack(&golden, old.path());
    // The first start upgrades the directory.
    for _ in 0..2 {
        let (program, node) = alone_with(&[], old.path(), &flags).await;
        pay(&node, 1).await;
        assert_eq!(oldest(&node, "state").await, 0);
        let said = program.kill().await;
        assert!(said.stderr.contains("`--keep-history`"), "{}", said.stderr);
    }
    let (program, node) = alone_with(&[], old.path(), &["--keep-history", "1"]).await;
    let head = quantity(&node.head().await["number"]);
    assert!(eventually(async || oldest(&node, "blocks").await + 64 >= head).await);
    program.kill().await;
}

/// Mines until the node stops, and returns the last block that it has acknowledged.
async fn fill(program: Program, node: &Node) -> u128 {
    let accounts = node.ask("eth_accounts", json!([])).await;
    let data = format!("0x{}", "5a".repeat(60_000));
    let request = json!([{"from": accounts[0], "to": RECIPIENT, "data": data, "gas": "0x700000"}]);
    let mut blocks = 0;
    while node
        .call("eth_sendTransaction", request.clone())
        .await
        .is_ok()
    {
        blocks += 1;
    }
    assert_eq!(program.ended().await.status.code(), Some(1));
    blocks
}

#[tokio::test]
async fn compact_makes_room_on_a_disk_that_has_stopped_the_node() {
    let dir = tempfile::tempdir().unwrap();
    let Some(disk) = SmallDisk::mount(dir.path().join("small"), "40m") else {
        return skip("this user may not mount a small file system");
    };
    let (program, node) = alone(&[], &disk.0).await;
    let acknowledged = fill(program, &node).await;
    let said = succeeds(&disk.0, ["compact", "data"]).await;
    assert!(said.starts_with("Compacted `data/node1` from"), "{said}");
    assert!(!disk.0.join("data/node1/chain.redb").is_symlink());
    let (program, node) = alone_with(&[], &disk.0, &["--keep-history", "10"]).await;
    let head = quantity(&node.head().await["number"]);
    assert!(head >= acknowledged, "{head} of {acknowledged} blocks");
    pay(&node, 1).await;
    until_oldest(&node, "blocks", head - 8).await;
    program.signal("TERM");
    assert!(program.ended().await.status.success());
    succeeds(&disk.0, ["verify", "data"]).await;
}
