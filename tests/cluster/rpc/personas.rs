//! Tests what suites for other dev nodes expect of loads, calls and estimates. `tests/projects/like` compares further
//! habits with the real nodes.

use crate::harness::{
    Running,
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
