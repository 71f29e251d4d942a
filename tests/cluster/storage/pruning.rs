//! Tests `--keep-history`, anvil's flags for it, and `praline compact`.

use crate::harness::{
    CallError, Cluster, Connection, Node, Options, Program, Running, SmallDisk, alone, alone_with,
    assert_refused, eventually, node_at, quantity, run, skip, unpack,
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
    until_oldest(&node, "receipts", 5).await;
    until_oldest(&node, "state", 8).await;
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

/// Wake passes these flags by default.
#[tokio::test]
async fn the_keeper_deletes_transactions_and_neither_headers_nor_states() {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path();
    let flags = [
        "--prune-history=100",
        "--transaction-block-keeper=10",
        "--state=state.json",
    ];
    let (mut program, mut node) = alone_with(&[], dir, &flags).await;
    node.ask("anvil_setCode", json!([RECIPIENT, "0x5f5fa0"]))
        .await;
    let early = pay(&node, 10).await;
    let header = node.head().await;
    pay(&node, 30).await;
    for _ in 0..2 {
        until_oldest(&node, "logs", 31).await;
        let block = node
            .ask("eth_getBlockByNumber", json!(["0xa", false]))
            .await;
        assert_eq!(
            (&block["hash"], &block["transactions"]),
            (&header["hash"], &json!([]))
        );
        assert_eq!(
            node.ask("eth_getBalance", json!([RECIPIENT, "0xa"])).await,
            "0xa"
        );
        assert_eq!(
            node.ask("eth_getTransactionReceipt", json!([early])).await,
            Value::Null
        );
        let logs = node.ask("eth_getLogs", json!([{"fromBlock": "0x0"}])).await;
        assert_eq!(logs.as_array().unwrap().len(), 10);
        let raw = node.call("debug_getRawBlock", json!(["0xa"])).await;
        assert_eq!(raw.unwrap_err().code(), Some(PRUNED));
        let kept = node.ask("eth_capabilities", json!([])).await;
        assert_eq!(
            kept["blocks"],
            json!({"disabled": false, "oldestBlock": "0x0"})
        );
        assert_eq!(
            kept["tx"]["deleteStrategy"],
            json!({"type": "window", "retentionBlocks": "0xa"})
        );
        let url = format!("http://{}", node.rpc);
        for file in ["chain.backup", "blocks.rlp"] {
            let _ = fs::remove_file(dir.join(file));
        }
        succeeds(dir, ["backup", "chain.backup", "--url", &url]).await;
        succeeds(dir, ["verify", "chain.backup"]).await;
        succeeds(dir, ["export", "blocks.rlp", "--url", &url]).await;
        program.signal("TERM");
        program.ended().await;
        succeeds(dir, ["compact", "data"]).await;
        succeeds(dir, ["verify", "data"]).await;
        (program, node) = alone_with(&[], dir, &flags).await;
    }
    program.kill().await;
    let mut loaded = Running::start(dir, 1, &["--ephemeral", "--load-state=state.json"]).await;
    let block = loaded
        .ask("eth_getBlockByNumber", json!(["0xa", false]))
        .await;
    assert_eq!(block["hash"], header["hash"]);
    assert_eq!(
        loaded.ask("eth_getBalance", json!([RECIPIENT])).await,
        "0x28"
    );
    until_oldest(&node_at(loaded.port), "tx", 31).await;
    loaded.kill().await;
}

#[tokio::test]
async fn a_pruned_dump_keeps_the_hashes_of_earlier_blocks() {
    let dir = tempfile::tempdir().unwrap();
    let flags = ["--ephemeral", "--keep-history=10", "--state=state.json"];
    let (mut hash, call) = (Value::Null, json!([{"data": "0x6032405f5260205ff3"}]));
    // The last start loads the dump of a loaded dump.
    for start in 0..3 {
        let mut running = Running::start(dir.path(), 1, &flags).await;
        if start == 0 {
            running.ask("anvil_mine", json!([50])).await;
            hash = running
                .ask("eth_getBlockByNumber", json!(["0x32", false]))
                .await["hash"]
                .take();
            running.ask("anvil_mine", json!([50])).await;
        }
        until_oldest(&node_at(running.port), "blocks", 91).await;
        assert_eq!(
            running.ask("eth_call", call.clone()).await,
            hash,
            "start {start}"
        );
        running.stop().await;
    }
    // On a used chain, the dump's history replaces the chain's own.
    let dump = alloy::hex::encode_prefixed(fs::read(dir.path().join("state.json")).unwrap());
    for own in [1, 60, 90, 200] {
        let mut running = Running::start(dir.path(), 1, &["--ephemeral"]).await;
        running.ask("anvil_mine", json!([own, 7])).await;
        for _ in 0..2 {
            running.ask("anvil_loadState", json!([dump])).await;
            let id = running.ask("evm_snapshot", json!([])).await;
            running.ask("anvil_mine", json!([300])).await;
            running.ask("evm_revert", json!([id])).await;
            assert_eq!(
                running.ask("eth_call", call.clone()).await,
                hash,
                "{own} blocks"
            );
            let first = node_at(running.port)
                .call("eth_getBlockByNumber", json!(["0x1", false]))
                .await;
            assert_eq!(first.unwrap_err().code(), Some(PRUNED), "{own} blocks");
        }
        running.kill().await;
    }
}

#[tokio::test]
async fn safe_and_finalized_name_kept_blocks() {
    let dir = tempfile::tempdir().unwrap();
    let (program, node) = alone_with(
        &[],
        dir.path(),
        &["--keep-history=20", "--slots-in-an-epoch=4"],
    )
    .await;
    let assert_kept = async || {
        for tag in ["safe", "finalized"] {
            node.ask("eth_getBlockByNumber", json!([tag, false])).await;
            node.ask("eth_getBalance", json!([RECIPIENT, tag])).await;
        }
    };
    node.ask("anvil_mine", json!([10])).await;
    let id = node.ask("evm_snapshot", json!([])).await;
    node.ask("anvil_mine", json!([50])).await;
    until_oldest(&node, "blocks", 41).await;
    node.ask("anvil_rollback", json!([15])).await;
    assert_kept().await;
    node.ask("evm_revert", json!([id])).await;
    assert_kept().await;
    node.ask("anvil_mine", json!([20])).await;
    node.ask("chaos_setFinality", json!([{"halted": true}]))
        .await;
    let finalized = node
        .ask("eth_getBlockByNumber", json!(["finalized", false]))
        .await;
    node.ask("anvil_mine", json!([60])).await;
    until_oldest(&node, "blocks", quantity(&finalized["number"])).await;
    assert_eq!(
        node.ask("eth_getBlockByNumber", json!(["finalized", false]))
            .await,
        finalized
    );
    program.kill().await;
}

#[tokio::test]
async fn a_loaded_block_is_not_traced_on_the_state_before_the_load() {
    let dir = tempfile::tempdir().unwrap();
    let mut source = Running::start(dir.path(), 1, &["--ephemeral"]).await;
    source
        .ask("anvil_setCode", json!([RECIPIENT, "0x60015f55"]))
        .await;
    let hash = pay(&node_at(source.port), 3).await;
    let dump = source.ask("anvil_dumpState", json!([])).await;
    source.kill().await;
    let (program, node) = alone_with(&[], dir.path(), &["--keep-history=5"]).await;
    node.ask("anvil_loadState", json!([dump])).await;
    let id = node.ask("evm_snapshot", json!([])).await;
    node.ask("anvil_mine", json!([20])).await;
    until_oldest(&node, "blocks", 19).await;
    node.ask("evm_revert", json!([id])).await;
    let error = node
        .call("debug_traceTransaction", json!([hash]))
        .await
        .unwrap_err();
    assert!(
        error.to_string().contains("--preserve-historical-states"),
        "{error}"
    );
    program.kill().await;
}

#[tokio::test]
async fn a_revert_across_the_horizon_ends_only_filters_that_owe_a_removal() {
    let dir = tempfile::tempdir().unwrap();
    let (program, node) = alone_with(&[], dir.path(), &["--keep-history=5"]).await;
    node.ask("anvil_setCode", json!([RECIPIENT, "0x5f5fa0"]))
        .await;
    let changes = async |id: &Value| node.call("eth_getFilterChanges", json!([id])).await;
    let id = node.ask("evm_snapshot", json!([])).await;
    let blocks = node.ask("eth_newBlockFilter", json!([])).await;
    let early = node.ask("eth_newFilter", json!([{}])).await;
    pay(&node, 1).await;
    let late = node.ask("eth_newFilter", json!([{}])).await;
    node.ask("anvil_mine", json!([20])).await;
    pay(&node, 1).await;
    until_oldest(&node, "blocks", 18).await;
    for filter in [&blocks, &early, &late] {
        changes(filter).await.unwrap();
    }
    node.ask("evm_revert", json!([id])).await;
    node.ask("evm_mine", json!([])).await;
    assert_eq!(
        changes(&blocks).await.unwrap(),
        json!([node.head().await["hash"]])
    );
    assert_eq!(changes(&late).await.unwrap()[0]["removed"], true);
    let error = changes(&early).await.unwrap_err().to_string();
    assert!(
        error.contains("filter not found") && error.contains("pruned"),
        "{error}"
    );
    program.kill().await;
}

#[tokio::test]
async fn a_branch_traces_the_pruned_block_to_which_it_reverts() {
    let dir = tempfile::tempdir().unwrap();
    let (program, node) = alone_with(&[], dir.path(), &["--keep-history=5"]).await;
    node.ask("anvil_mine", json!([300])).await;
    let hash = pay(&node, 1).await;
    // The result begins with a zero, because a creation fails if its code begins with 0xef.
    let oldest_hash = json!([{"data": "0x61010043034060015260215ff3"}]);
    let wanted = node.ask("eth_call", oldest_hash.clone()).await;
    let id = node.ask("evm_snapshot", json!([])).await;
    node.ask("anvil_mine", json!([300])).await;
    until_oldest(&node, "blocks", 597).await;
    node.ask("branch_create", json!([{"name": "b"}])).await;
    for path in ["/branch/b", "/"] {
        let mut chain = Connection::open(node.rpc)
            .await
            .unwrap()
            .at(path.to_owned());
        assert_eq!(chain.ask("evm_revert", json!([id])).await, true);
        chain.ask("debug_traceTransaction", json!([hash])).await;
        assert_eq!(
            chain.ask("eth_call", oldest_hash.clone()).await,
            wanted,
            "{path}"
        );
    }
    program.kill().await;
}

#[cfg(unix)]
#[tokio::test]
async fn a_chain_that_a_killed_compact_has_left_elsewhere_comes_home() {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path();
    let (program, node) = alone(&[], dir).await;
    pay(&node, 3).await;
    program.signal("TERM");
    program.ended().await;
    let (link, temporary) = (
        dir.join("data/node1/chain.redb"),
        dir.join("praline-compact-00000000000000aa"),
    );
    let strand = || {
        fs::create_dir(&temporary).unwrap();
        fs::rename(&link, temporary.join("chain.redb")).unwrap();
        std::os::unix::fs::symlink(temporary.join("chain.redb"), &link).unwrap();
    };
    strand();
    succeeds(dir, ["compact", "data"]).await;
    assert!(!link.is_symlink() && !temporary.exists());
    strand();
    let unfinished = dir.join("data/node1/compacting");
    fs::create_dir(&unfinished).unwrap();
    let (program, node) = alone(&[], dir).await;
    assert!(!link.is_symlink() && !temporary.exists() && !unfinished.exists());
    assert_eq!(node.balance(RECIPIENT).await, 3);
    let said = program.kill().await.stderr;
    assert!(said.contains("temporary directory"), "{said}");
    strand();
    fs::remove_dir_all(&temporary).unwrap();
    for command in [
        &["--nodes=1", "--port=0", "--data-dir=data"][..],
        &["compact", "data"],
    ] {
        assert_refused(&run(dir, command).await, 1, &["praline compact", "is gone"]);
    }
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
