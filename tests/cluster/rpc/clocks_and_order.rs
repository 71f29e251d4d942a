//! Tests the time and the order of blocks after cheats and under `--like`.

use crate::harness::{Running, network::DEV, quantity};
use serde_json::json;

#[tokio::test]
async fn time_moves_on_from_the_newest_block_once_blocks_follow_the_clock_again() {
    let dir = tempfile::tempdir().unwrap();
    let mut node = Running::start(dir.path(), 1, &["--ephemeral", "--like=anvil"]).await;
    let mine = async |node: &mut Running| {
        node.ask("evm_mine", json!([])).await;
        let head = node
            .ask("eth_getBlockByNumber", json!(["latest", false]))
            .await;
        quantity(&head["timestamp"])
    };
    node.ask("anvil_setBlockTimestampInterval", json!([86_400]))
        .await;
    let skipped_to = mine(&mut node).await;
    assert_eq!(
        node.ask("anvil_removeBlockTimestampInterval", json!([]))
            .await,
        true
    );
    assert!(crate::harness::eventually(async || mine(&mut node).await > skipped_to).await);
    assert!(mine(&mut node).await < skipped_to + 600);
}

#[tokio::test]
async fn only_the_imitation_of_anvil_orders_a_block_by_fee_caps() {
    let dir = tempfile::tempdir().unwrap();
    for (flags, first) in [(&["--like=anvil"][..], DEV[1]), (&[], DEV[0])] {
        let flags = [&["--ephemeral", "--no-mining"], flags].concat();
        let mut node = Running::start(dir.path(), 1, &flags).await;
        for (from, cap) in [(DEV[0], 2_000_000_000_u64), (DEV[1], 5_000_000_000)] {
            let payment = json!([{
                "from": from, "to": DEV[2], "maxFeePerGas": format!("{cap:#x}"), "maxPriorityFeePerGas": "0x1",
            }]);
            node.ask("eth_sendTransaction", payment).await;
        }
        let pending = node
            .ask("eth_getBlockByNumber", json!(["pending", true]))
            .await;
        node.ask("evm_mine", json!([])).await;
        let mined = node
            .ask("eth_getBlockByNumber", json!(["latest", true]))
            .await;
        for block in [pending, mined] {
            assert_eq!(block["transactions"][0]["from"], first, "{flags:?}");
        }
    }
}
