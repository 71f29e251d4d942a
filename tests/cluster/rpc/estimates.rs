//! A property test: a transaction succeeds with the node's own estimate, however the node is set
//! up.

use crate::harness::{Node, alone_with, eventually, quantity};
use serde_json::{Value, json};

const PERSONAS: [&str; 5] = [
    "",
    "--like=anvil",
    "--like=hardhat",
    "--like=ganache",
    "--share-timestamps",
];
const MINING: [&str; 3] = ["", "--no-mining", "--block-time=0.05"];
const HARDFORKS: [&str; 3] = [
    "--hardfork=shanghai",
    "--hardfork=osaka",
    "--hardfork=amsterdam",
];
const GAS_SWITCHES: [&str; 4] = [
    "",
    "--geth-limits",
    "--enable-tx-gas-limit",
    "--disable-block-gas-limit",
];

const INVALID: &str = "0x000000000000000000000000000000000000c0fe";
/// Writes a new slot in each new second, as a contract that accrues interest does.
const BY_SECOND: (&str, &str) = ("0x000000000000000000000000000000000000c001", "0x60014255");
/// Writes a new slot in each new block.
const BY_BLOCK: (&str, &str) = ("0x000000000000000000000000000000000000c002", "0x60014355");
/// Calls [`INVALID`] with all of its gas, and ignores the failure.
const BURNER: (&str, &str) = (
    "0x000000000000000000000000000000000000c003",
    "0x5f5f5f5f5f61c0fe5af1",
);

/// Deploys the contracts, and returns an account.
async fn prepare(node: &Node) -> Value {
    for contract in [BY_SECOND, BY_BLOCK, BURNER, (INVALID, "0xfe")] {
        node.ask("anvil_setCode", json!(contract)).await;
    }
    node.ask("eth_accounts", json!([])).await[0].take()
}

/// Sends a transaction, which is mined a second after its estimate, and returns its status.
async fn status_of(node: &Node, request: &Value, mining: &str) -> Value {
    node.ask("evm_increaseTime", json!([1])).await;
    let hash = node.ask("eth_sendTransaction", json!([request])).await;
    if mining == "--no-mining" {
        node.ask("evm_mine", json!([])).await;
    }
    let receipt = || node.ask("eth_getTransactionReceipt", json!([hash]));
    assert!(eventually(async || receipt().await.is_object()).await);
    receipt().await["status"].take()
}

#[tokio::test]
async fn a_send_with_the_nodes_estimate_succeeds() {
    // These cases contain each pair of values from two of the four lists.
    for case in 0..20 {
        let (persona, switch) = (case / 4, case % 4);
        let mining = MINING[(persona + switch) % 3];
        let hardfork = HARDFORKS[(persona + 2 * switch) % 3];
        let mut flags = vec![PERSONAS[persona], GAS_SWITCHES[switch], mining, hardfork];
        flags.retain(|flag| !flag.is_empty());
        let dir = tempfile::tempdir().unwrap();
        let (_program, node) = alone_with(&[], dir.path(), &flags).await;
        let from = prepare(&node).await;
        for (to, _) in [BY_SECOND, BY_BLOCK, BURNER] {
            for block in [None, Some("pending"), Some("latest")] {
                let mut request = json!({"from": from, "to": to});
                if let Some(block) = block {
                    request["gas"] = node.ask("eth_estimateGas", json!([request, block])).await;
                }
                let status = status_of(&node, &request, mining).await;
                assert_eq!(
                    status, "0x1",
                    "{flags:?}, estimated at {block:?}: {request}"
                );
            }
        }
    }
}

#[tokio::test]
async fn the_gas_that_the_node_chooses_covers_the_next_second_and_respects_the_cap() {
    let dir = tempfile::tempdir().unwrap();
    let (_program, node) = alone_with(&[], dir.path(), &["--like=anvil"]).await;
    let from = prepare(&node).await;
    let request = json!([{"from": from, "to": BY_SECOND.0}]);
    for _ in 0..4 {
        let hash = node.ask("eth_sendTransaction", request.clone()).await;
        let sent = node.ask("eth_getTransactionByHash", json!([hash])).await;
        let filled = node.ask("eth_fillTransaction", request.clone()).await;
        assert!(quantity(&sent["gas"]).min(quantity(&filled["tx"]["gas"])) > 43_000);
    }
    let burnt = node
        .ask("eth_estimateGas", json!([{"from": from, "to": BURNER.0}]))
        .await;
    assert_eq!(quantity(&burnt), 1 << 24);
}

#[tokio::test]
async fn geth_limits_admit_the_gas_that_anvil_gives_a_failing_send() {
    let dir = tempfile::tempdir().unwrap();
    let (_program, node) = alone_with(&[], dir.path(), &["--like=anvil", "--geth-limits"]).await;
    let request = json!({"from": prepare(&node).await, "to": INVALID});
    assert_eq!(status_of(&node, &request, "").await, "0x0");
}
