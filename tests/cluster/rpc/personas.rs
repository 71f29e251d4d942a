//! Tests what suites for other dev nodes expect of loads, calls and estimates. `tests/projects/like` compares further
//! habits with the real nodes.

use crate::harness::{
    Running, alone_with, eventually,
    network::{DEV, word},
    quantity, run,
};
use serde_json::{Value, json};

const OTHER: &str = "0x1212121212121212121212121212121212121212";

async fn transfer(node: &mut Running, value: u64) -> Value {
    let transfer = json!({"from": DEV[0], "to": OTHER, "value": format!("{value:#x}")});
    node.ask("eth_sendTransaction", json!([transfer])).await
}

/// Returns the head, and three slots of [`OTHER`].
async fn observe(node: &mut Running) -> (Value, Vec<u128>) {
    let mut slots = Vec::new();
    for slot in 1..=3 {
        slots.push(quantity(
            &node
                .ask("eth_getStorageAt", json!([OTHER, word(slot)]))
                .await,
        ));
    }
    (
        node.ask("eth_getBlockByNumber", json!(["latest", false]))
            .await,
        slots,
    )
}

#[tokio::test]
async fn like_anvil_dumps_merge_and_a_revert_undoes_them_after_a_restart() {
    let dir = tempfile::tempdir().unwrap();
    let (mut plain, mut dumps) = (Running::start(dir.path(), 1, &[]).await, Vec::new());
    for (slot, blocks) in [(1, 5), (2, 2)] {
        plain.ask("anvil_reset", json!([])).await;
        plain.ask("anvil_mine", json!([blocks])).await;
        plain
            .ask("anvil_setStorageAt", json!([OTHER, word(slot), word(slot)]))
            .await;
        let hash = transfer(&mut plain, slot).await;
        dumps.push((plain.ask("anvil_dumpState", json!([slot == 2])).await, hash));
    }
    plain.ask("anvil_loadState", json!([dumps[0].0])).await;
    assert_eq!(observe(&mut plain).await.1, [1, 0, 0]);

    let flags = ["--like=anvil", "--data-dir=data"];
    let mut node = Running::start(dir.path(), 1, &flags).await;
    transfer(&mut node, 9).await;
    node.ask("anvil_setStorageAt", json!([OTHER, word(3), word(3)]))
        .await;
    let first = (
        observe(&mut node).await,
        node.ask("evm_snapshot", json!([])).await,
    );
    for (dump, hash) in &dumps {
        node.ask("anvil_loadState", json!([dump])).await;
        assert_eq!(
            node.ask("eth_getTransactionReceipt", json!([hash])).await["status"],
            "0x1"
        );
    }
    let (head, slots) = observe(&mut node).await;
    assert_eq!((quantity(&head["number"]), slots), (3, vec![1, 2, 3]));
    // This snapshot is above all blocks of the dump.
    node.ask("anvil_mine", json!([9])).await;
    node.ask("anvil_setStorageAt", json!([OTHER, word(1), word(8)]))
        .await;
    let second = (
        observe(&mut node).await,
        node.ask("evm_snapshot", json!([])).await,
    );
    node.ask("anvil_loadState", json!([dumps[0].0])).await;
    assert_eq!(
        observe(&mut node).await,
        (second.0.0.clone(), vec![1, 2, 3])
    );
    for (seen, id) in [second, first] {
        node.stop().await;
        let verified = run(dir.path(), ["verify", "data/node1"]).await;
        assert!(verified.status.success(), "{}", verified.stderr);
        node = Running::start(dir.path(), 1, &flags).await;
        assert_eq!(node.ask("evm_revert", json!([id])).await, true);
        assert_eq!(observe(&mut node).await, seen);
    }
    assert!(
        node.ask("eth_getTransactionReceipt", json!([dumps[1].1]))
            .await
            .is_null()
    );
}

#[tokio::test]
async fn estimates_need_no_sender_and_traces_see_the_pending_block() {
    let dir = tempfile::tempdir().unwrap();
    let mut node = Running::start(dir.path(), 1, &["--no-mining"]).await;
    let payment = json!([{"to": OTHER, "value": "0x7"}]);
    assert_eq!(node.ask("eth_estimateGas", payment.clone()).await, "0x5208");
    let priced = json!([{"to": OTHER, "value": "0x7", "maxFeePerGas": "0xffffffff"}]);
    assert_eq!(node.ask("eth_estimateGas", priced).await, "0x5208");
    let filled = node.ask("eth_fillTransaction", payment).await;
    node.ask("eth_sendTransaction", json!([filled["tx"]])).await;
    // Returns the sender's balance.
    let call = json!({"from": OTHER, "data": "0x33315f5260205ff3"});
    for (block, balance) in [("latest", 0), ("pending", 7)] {
        assert_eq!(
            node.ask("debug_traceCall", json!([call, block])).await["returnValue"],
            word(balance)
        );
    }
    node.ask("anvil_mine", json!([3])).await;
    assert!(
        node.nodes[0]
            .call("debug_setHead", json!(["0x4"]))
            .await
            .is_err()
    );
    node.ask("debug_setHead", json!(["0x1"])).await;
    assert_eq!(node.ask("eth_blockNumber", json!([])).await, "0x1");
}

#[tokio::test]
async fn like_anvil_an_interval_of_zero_keeps_the_fixed_step() {
    let dir = tempfile::tempdir().unwrap();
    let mut node = Running::start(dir.path(), 1, &["--like=anvil", "--timestamp=4096"]).await;
    node.ask("anvil_setBlockTimestampInterval", json!([256]))
        .await;
    node.ask("anvil_mine", json!(["0x2", "0x0"])).await;
    let block = node
        .ask("eth_getBlockByNumber", json!(["latest", false]))
        .await;
    assert_eq!(block["timestamp"], "0x1200");
}

#[tokio::test]
async fn without_like_the_clock_warns_and_runs_on_when_it_is_set_back() {
    let dir = tempfile::tempdir().unwrap();
    let (program, node) = alone_with(&[], dir.path(), &["--share-timestamps"]).await;
    for (cheat, value) in [
        ("evm_setTime", 1_544_572_800),
        ("evm_increaseTime", -86_400),
    ] {
        let before = quantity(&node.head().await["timestamp"]);
        node.ask(cheat, json!([value])).await;
        let has_moved = async || {
            node.ask("evm_mine", json!([])).await;
            quantity(&node.head().await["timestamp"]) > before
        };
        assert!(eventually(has_moved).await, "{cheat}");
    }
    program.signal("TERM");
    let ended = { program }.ended().await;
    assert_eq!(
        (ended.stdout + &ended.stderr)
            .matches("the clock cannot go back")
            .count(),
        2
    );
}

#[tokio::test]
async fn like_hardhat_a_reset_gives_a_new_genesis_block_that_survives_a_kill() {
    let dir = tempfile::tempdir().unwrap();
    let (program, node) = alone_with(&[], dir.path(), &["--like=hardhat"]).await;
    let first = quantity(&node.head().await["timestamp"]);
    let is_renewed = async || {
        node.ask("evm_mine", json!([])).await;
        node.ask("hardhat_reset", json!([])).await;
        quantity(&node.head().await["timestamp"]) > first
    };
    assert!(eventually(is_renewed).await);
    let genesis = node.head().await;
    assert_eq!(genesis["number"], "0x0");
    program.kill().await;
    let (_program, node) = alone_with(&[], dir.path(), &["--like=hardhat"]).await;
    node.ask(
        "eth_sendTransaction",
        json!([{"from": DEV[0], "to": OTHER}]),
    )
    .await;
    assert_eq!(node.head().await["parentHash"], genesis["hash"]);
}

#[tokio::test]
async fn like_hardhat_an_old_hardfork_has_its_fields_prices_and_errors() {
    let dir = tempfile::tempdir().unwrap();
    let (_program, node) = alone_with(
        &[],
        dir.path(),
        &["--like=hardhat", "--hardfork=istanbul", "--gas-price=20"],
    )
    .await;
    assert_eq!(
        quantity(&node.ask("eth_gasPrice", json!([])).await),
        8_000_000_000
    );
    let with = |name: &str, value: Value| json!([{"from": DEV[0], "to": OTHER, "gas": "0x5208", name: value}]);
    #[rustfmt::skip]
    let refusals = [
        ("eth_sendTransaction", with("gasPrice", json!("0xa")), "gas price is 10, which is below the minimum of 20"),
        ("eth_sendTransaction", with("chainId", json!("0x1")), "Invalid chainId 1 provided, expected 31337"),
        ("eth_sendTransaction", with("maxFeePerGas", json!("0xff")), "EIP-1559 style fee params"),
        ("eth_sendTransaction", with("accessList", json!([])), "Access list received"),
        ("eth_call", with("maxFeePerGas", json!("0xff")), "EIP-1559 style fee params"),
        ("eth_call", with("accessList", json!([])), "Access list received"),
        ("hardhat_setBalance", json!(["0x12", "0x1"]), "supplied to : ADDRESS"),
        ("hardhat_setNonce", json!([OTHER, "many"]), "supplied to : QUANTITY"),
        ("evm_mine", json!(["soon"]), "Timestamp must be a non-negative number"),
    ];
    for (method, params, words) in refusals {
        let error = node.call(method, params).await.unwrap_err().to_string();
        assert!(error.contains(words), "{error}");
    }
    node.ask("evm_setAutomine", json!([false])).await;
    let hash = node
        .ask("eth_sendTransaction", with("gasPrice", json!("0xa")))
        .await;
    node.ask("evm_mine", json!([])).await;
    assert_eq!(node.head().await["transactions"], json!([]));
    node.ask("hardhat_setMinGasPrice", json!(["0xa"])).await;
    node.ask("evm_mine", json!([])).await;
    let receipt = node.ask("eth_getTransactionReceipt", json!([hash])).await;
    assert_eq!(
        (&receipt["status"], receipt.get("type")),
        (&json!("0x1"), None)
    );
    // This creation returns the gas that it has left.
    let left = node
        .ask(
            "eth_call",
            json!([{"data": "0x5a60005260206000f3", "gas": "0x3b9aca00"}]),
        )
        .await;
    assert!(quantity(&left) > 999_000_000);
}

#[tokio::test]
async fn an_export_warns_about_a_block_that_is_older_than_its_parent() {
    let dir = tempfile::tempdir().unwrap();
    let mut node = Running::start(dir.path(), 1, &["--like=anvil"]).await;
    assert_eq!(node.ask("evm_setTime", json!([1_600_000_000])).await, 0);
    node.ask("evm_mine", json!([])).await;
    let url = format!("--url=http://127.0.0.1:{}", node.port);
    let export = crate::harness::run(dir.path(), ["export", "chain.rlp", &url]).await;
    let printed = export.stdout + &export.stderr;
    assert!(
        printed.contains("block 1 is older than its parent"),
        "{printed}"
    );
}
