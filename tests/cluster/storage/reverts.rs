//! Tests reverts beside the sweep of a pruned history, and requests beside reverts.

use crate::harness::{Cluster, Connection, Node, Options, Running, eventually, node_at, quantity};
use serde_json::{Value, json};
use std::cell::Cell;

const CONTRACT: &str = "0x00000000000000000000000000000000000000aa";
/// Stores the block's number in 250 slots of its own.
const FILLING: &str = "0x60fa5b43814360081b01556001900380600257";
const SENDER: &str = "0xf39fd6e51aad88f6f4ce6ab8827279cfffb92266";

fn fill() -> Value {
    json!([{"from": SENDER, "to": CONTRACT, "gas": "0x700000"}])
}

async fn oldest(node: &Node) -> u128 {
    quantity(&node.ask("eth_capabilities", json!([])).await["blocks"]["oldestBlock"])
}

/// The leader prunes once a second, so each round takes that long, and then reverts to each of its snapshots.
async fn revert_across_the_horizon(rounds: u64, snapshots: usize) {
    let options = Options {
        storage: "keep_history = 4",
        ..Options::default()
    };
    let cluster = Cluster::start(&options).await;
    let node = &cluster.nodes[cluster.leader().await];
    node.ask("anvil_setCode", json!([CONTRACT, FILLING])).await;
    for round in 0..rounds {
        let mut points = Vec::new();
        for _ in 0..snapshots {
            node.ask("eth_sendTransaction", fill()).await;
            points.push((node.ask("evm_snapshot", json!([])).await, node.head().await));
        }
        // A member has the states of its 64 newest entries in memory.
        for _ in 0..70 {
            node.ask("evm_mine", json!([])).await;
        }
        let last = quantity(&points[snapshots - 1].1["number"]);
        assert!(eventually(async || oldest(node).await > last).await);
        // The sweep begins after the next flush, within a second.
        tokio::time::sleep(std::time::Duration::from_millis(round * 370 % 1000)).await;
        for (id, head) in points.into_iter().rev() {
            assert_eq!(node.ask("evm_revert", json!([id])).await, true);
            assert_eq!(node.head().await, head);
        }
        // The next block's root shows that all members have the same state.
        node.ask("evm_mine", json!([])).await;
        cluster.agree().await;
    }
}

#[tokio::test]
async fn reverts_beside_the_sweep_stop_no_member() {
    revert_across_the_horizon(3, 20).await;
}

#[tokio::test]
#[ignore = "takes minutes"]
async fn a_thousand_reverts_beside_the_sweep_stop_no_member() {
    revert_across_the_horizon(50, 20).await;
}

#[tokio::test]
async fn latest_exists_while_another_client_reverts() {
    let dir = tempfile::tempdir().unwrap();
    let mut running = Running::start(dir.path(), 1, &["--ephemeral"]).await;
    let transfer = json!({"from": SENDER, "to": CONTRACT, "value": "0x1"});
    running.ask("eth_sendTransaction", json!([transfer])).await;
    let reads = [
        ("eth_feeHistory", json!([5, "latest", [50]])),
        (
            "eth_simulateV1",
            json!([{"blockStateCalls": [{"calls": [transfer]}]}, "latest"]),
        ),
        ("debug_traceCall", json!([transfer, "latest"])),
        ("debug_traceBlockByNumber", json!(["latest"])),
        ("trace_block", json!(["latest"])),
        ("eth_getBlockReceipts", json!(["latest"])),
        ("eth_getProof", json!([CONTRACT, [], "latest"])),
        ("eth_getBlockByNumber", json!(["pending", true])),
        ("anvil_dumpState", json!([])),
    ];
    let calls = reads.iter().cycle().take(45).enumerate();
    let calls = calls.map(|(id, (method, params))| json!({"jsonrpc": "2.0", "id": id, "method": method, "params": params}));
    let (batch, is_done) = (calls.collect::<Value>().to_string(), Cell::new(false));
    let mut reader = Connection::open(node_at(running.port).rpc).await.unwrap();
    let reading = async {
        for _ in 0..30 {
            let responses: Vec<Value> =
                serde_json::from_slice(&reader.post(&batch).await.unwrap()).unwrap();
            for (response, (method, _)) in responses.iter().zip(reads.iter().cycle()) {
                assert!(!response["result"].is_null(), "{method}: {response}");
            }
        }
        is_done.set(true);
    };
    let reverting = async {
        while !is_done.get() {
            let id = running.ask("evm_snapshot", json!([])).await;
            for _ in 0..2 {
                running.ask("eth_sendTransaction", json!([transfer])).await;
            }
            running.ask("evm_revert", json!([id])).await;
            running.ask("eth_sendTransaction", json!([transfer])).await;
            running.ask("anvil_rollback", json!([1])).await;
        }
    };
    tokio::join!(reading, reverting);
    running.kill().await;
}
