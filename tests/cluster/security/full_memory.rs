//! Fills a node that may use 384 MiB in each way that a client can, and expects a refusal instead of an abort.

use crate::harness::{
    Cluster, Connection, Options, Running, eventually, lacks_linux, network::DEV, run,
};
use alloy::primitives::{B256, keccak256};
use serde_json::{Value, json};

const LIMITED: [&str; 4] = ["sh", "-c", r#"ulimit -d 393216; exec "$@""#, "sh"];
const REWRITER: &str = "0x00000000000000000000000000000000000c0de0";

/// Writes large codes until the chain refuses one, and returns the error.
async fn fill(chain: &mut Connection) -> String {
    fill_with(chain, &"7f".repeat(500_000)).await
}

async fn fill_with(chain: &mut Connection, digits: &str) -> String {
    for index in 1..2_000 {
        let code = format!("0x{index:08x}{digits}");
        if let Err(error) = chain
            .call(
                "anvil_setCode",
                json!([format!("{:#042x}", 0x1000 + index), code]),
            )
            .await
        {
            return error.to_string();
        }
    }
    panic!("all codes were accepted");
}

/// Rewrites a thousand slots between snapshots until the chain refuses, and returns the error.
async fn fill_snapshots(chain: &mut Connection) -> String {
    // Stores the block's number in the slots 1000 to 1.
    chain
        .ask(
            "anvil_setCode",
            json!([REWRITER, "0x6103e85b438155600190038060035700"]),
        )
        .await;
    let rewrite = json!([{"from": DEV[0], "to": REWRITER, "gas": "0x1800000"}]);
    for (method, params) in [
        ("eth_sendTransaction", rewrite),
        ("evm_snapshot", json!([])),
    ]
    .iter()
    .cycle()
    .take(10_000)
    {
        if let Err(error) = chain.call(method, params.clone()).await {
            return error.to_string();
        }
    }
    panic!("all snapshots were accepted");
}

#[tokio::test]
async fn three_nodes_trace_a_long_call_within_a_limit_on_their_address_space() {
    if lacks_linux("a limit on the address space") {
        return;
    }
    let dir = tempfile::tempdir().unwrap();
    let limited = ["sh", "-c", r#"ulimit -v 1048576; exec "$@""#, "sh"].map(str::to_owned);
    let mut cluster = Running::start_through(&limited, dir.path(), 3, &[]).await;
    // Counts down from 20,000, and then reverts.
    let code = "0x614e205b60019003806003575f5ffd";
    cluster.ask("anvil_setCode", json!([REWRITER, code])).await;

    let call = json!({"to": REWRITER});
    for node in &mut cluster.nodes {
        node.call("eth_call", json!([call])).await.unwrap_err();
        let trace = node.ask("debug_traceCall", json!([call, "latest"])).await;
        assert!(trace["structLogs"].as_array().unwrap().len() > 100_000);
    }
    cluster.stop().await;
}

async fn created(node: &mut Running, kind: &str) -> Connection {
    node.ask(&format!("{kind}_create"), json!([{"name": "a"}]))
        .await;
    Connection::open(([127, 0, 0, 1], node.port).into())
        .await
        .unwrap()
        .at(format!("/{kind}/a"))
}

#[tokio::test]
async fn a_full_main_chain_still_reads_backs_up_and_resets() {
    if crate::harness::lacks_linux("a limit on memory") {
        return;
    }

    for nodes in [1, 3] {
        let dir = tempfile::tempdir().unwrap();
        let mut node =
            Running::start_through(&LIMITED.map(str::to_owned), dir.path(), nodes, &[]).await;
        let refusal = fill(&mut node.nodes[0]).await;
        assert!(refusal.contains("short of memory"), "{refusal}");
        let warnings = node.ask("cluster_status", json!([])).await["warnings"].to_string();
        assert!(warnings.contains("its limit is 384 MiB"), "{warnings}");
        assert_ne!(
            node.ask("eth_getCode", json!([format!("{:#042x}", 0x1001)]))
                .await,
            "0x"
        );
        let url = format!("http://127.0.0.1:{}", node.port);
        let backup = run(dir.path(), ["backup", "--url", &url, "saved"]).await;
        assert!(dir.path().join("saved").exists(), "{backup:?}");
        node.ask("anvil_reset", json!([])).await;
        assert!(eventually(async || node.nodes[0].call("evm_mine", json!([])).await.is_ok()).await);
        assert!(node.stop().await.contains("its limit is 384 MiB"));
    }
}

/// Pieces of this size leave the most memory mapped but unused.
#[tokio::test]
async fn three_nodes_can_be_filled_again_with_small_random_codes() {
    if crate::harness::lacks_linux("a limit on memory") {
        return;
    }

    let dir = tempfile::tempdir().unwrap();
    let mut node = Running::start_through(&LIMITED.map(str::to_owned), dir.path(), 3, &[]).await;
    let words = std::iter::successors(Some(B256::ZERO), |word| Some(keccak256(word)));
    let code: String = words.take(3_000).map(alloy::hex::encode).collect();
    for _ in 0..2 {
        let refusal = fill_with(&mut node.nodes[0], &code).await;
        assert!(refusal.contains("short of memory"), "{refusal}");
        node.ask("anvil_reset", json!([])).await;
        assert!(eventually(async || node.nodes[0].call("evm_mine", json!([])).await.is_ok()).await);
    }
}

#[tokio::test]
async fn full_branches_and_named_chains_leave_room_for_the_main_chain() {
    if crate::harness::lacks_linux("a limit on memory") {
        return;
    }

    for (kind, with_snapshots, limit) in [
        ("branch", false, "branch_bytes_max"),
        ("branch", true, "branch_bytes_max"),
        ("chain", false, "chains_memory_bytes_max"),
        ("chain", true, "chains_memory_bytes_max"),
    ] {
        let dir = tempfile::tempdir().unwrap();
        let mut node =
            Running::start_through(&LIMITED.map(str::to_owned), dir.path(), 1, &[]).await;
        let mut chain = created(&mut node, kind).await;
        let refusal = if with_snapshots {
            fill_snapshots(&mut chain).await
        } else {
            fill(&mut chain).await
        };
        assert!(refusal.contains(limit), "{kind}: {refusal}");
        assert!(eventually(async || node.nodes[0].call("evm_mine", json!([])).await.is_ok()).await);
    }
}

#[tokio::test]
async fn a_revert_frees_the_memory_of_snapshots() {
    if crate::harness::lacks_linux("a limit on memory") {
        return;
    }

    let dir = tempfile::tempdir().unwrap();
    let mut node = Running::start_through(&LIMITED.map(str::to_owned), dir.path(), 1, &[]).await;
    let first = node.ask("evm_snapshot", json!([])).await;
    let refusal = fill_snapshots(&mut node.nodes[0]).await;
    assert!(refusal.contains("short of memory"), "{refusal}");
    assert_eq!(
        node.ask("evm_revert", json!([first])).await,
        Value::Bool(true)
    );
    assert!(eventually(async || node.nodes[0].call("evm_mine", json!([])).await.is_ok()).await);
}

#[tokio::test]
async fn the_leader_refuses_for_a_smaller_follower() {
    if crate::harness::lacks_linux("a limit on memory") {
        return;
    }

    let mut cluster = Cluster::planned(&Options::default());
    cluster.nodes[2].start_through(&LIMITED);
    let cluster = cluster.started().await;
    cluster.lead(0).await;
    let refusal = fill(&mut Connection::open(cluster.nodes[0].rpc).await.unwrap()).await;
    assert!(refusal.contains("node3 is short of memory"), "{refusal}");
    assert!(refusal.contains("is taken by the chains"), "{refusal}");
    cluster.nodes[2].ask("anvil_reset", json!([])).await;
}
