//! Forks a network through its own chaos URLs.

use super::{Chain, FIRST, FUNDED, WRITER, program, start_upstream, stop};
use serde_json::json;

#[tokio::test]
async fn a_fork_reads_rightly_under_every_profile() {
    let dir = tempfile::tempdir().unwrap();
    let (network, network_port) = start_upstream(dir.path()).await;
    let mut origin = Chain::at(network_port).await;
    // More blocks than one `eth_getLogs` may span, and logs in the newest ones, which some backends lack.
    origin.call("anvil_mine", json!([12])).await;
    for value in 4..=6 {
        let input = format!("{value:#066x}");
        origin
            .send(json!({"from": FIRST, "to": WRITER, "data": input}))
            .await;
    }
    let head = origin.call("eth_blockNumber", json!([])).await;
    let number = crate::harness::quantity(&head).to_string();
    let mut reads = vec![
        ("eth_getBalance", json!([FUNDED, "latest"])),
        ("eth_getTransactionCount", json!([FIRST, "latest"])),
        ("eth_getStorageAt", json!([WRITER, "0x0", "latest"])),
        ("eth_getStorageAt", json!([WRITER, "0x0", "0x12"])),
        ("eth_getBlockByNumber", json!(["0x12", true])),
        ("eth_getBlockReceipts", json!([head])),
    ];
    for from in ["0x0", "0x10", "0x11", "0x12", "0x13"] {
        reads.push(("eth_getLogs", json!([{"fromBlock": from, "toBlock": head}])));
    }
    let block = origin
        .call("eth_getBlockByNumber", json!([head, false]))
        .await;
    reads.push((
        "eth_getTransactionReceipt",
        json!([block["transactions"][0]]),
    ));
    reads.push(("eth_getLogs", json!([{"blockHash": block["hash"]}])));
    for profile in [
        "load-balanced",
        "free-tier",
        "hostile",
        "geth",
        "alchemy",
        "infura",
    ] {
        let made = origin
            .call("chaos_create", json!([{"profile": profile, "seed": 1}]))
            .await;
        let url = made["url"].as_str().unwrap();
        let flags = [
            "--ephemeral",
            "--no-storage-caching",
            "--retries=10",
            "--fork-retry-backoff=20",
            "--fork-url",
            url,
            "--fork-block-number",
            &number,
        ];
        let (forked, port) = program(dir.path(), "1", &flags).await;
        let mut fork = Chain::at(port).await;
        assert_eq!(fork.sum().await, origin.sum().await, "{profile}");
        for (method, params) in &reads {
            let expected = origin.call(method, params.clone()).await;
            assert_eq!(
                fork.call(method, params.clone()).await,
                expected,
                "{profile}: {method} {params}"
            );
        }
        stop(forked).await;
    }
    stop(network).await;
}
