//! Compares forks with those of anvil, and reads its cache.

use super::*;
use crate::harness::Anvil;

/// Waits for a receipt; anvil returns the hash before it mines.
async fn receipt(chain: &mut Chain, hash: &Value) -> Value {
    let is_mined = eventually(async || chain.is_mined(hash).await);
    assert!(is_mined.await, "no receipt of {hash}");
    chain.call("eth_getTransactionReceipt", json!([hash])).await
}

/// The same calls and transactions on forks of the same block.
#[tokio::test]
async fn anvil_has_the_same_results_on_the_same_fork() {
    let dir = tempfile::tempdir().unwrap();
    let (network, network_port) = start_upstream(dir.path()).await;
    let url = format!("http://127.0.0.1:{network_port}");
    let flags = ["--fork-url", &url, "--fork-block-number", "3"];
    let Some(anvil) = Anvil::start(dir.path(), &flags).await else {
        return;
    };
    let own = [
        "--ephemeral",
        "--fork-keep-chain-id",
        "--fork-url",
        &url,
        "--fork-block-number",
        "3",
    ];
    let (forked, port) = program(dir.path(), "3", &own).await;
    let mut chains = [Chain::at(anvil.port()).await, Chain::at(port + 1).await];
    let mut seen = Vec::new();
    for chain in &mut chains {
        let mut responses = vec![chain.sum().await];
        for value in [5, 0, 5] {
            let request = json!({"from": FIRST, "to": WRITER, "data": format!("{value:#066x}"), "gas": "0x20000"});
            let hash = chain.call("eth_sendTransaction", json!([request])).await;
            let receipt = receipt(chain, &hash).await;
            for field in ["gasUsed", "status", "blockNumber", "to"] {
                responses.push(receipt[field].clone());
            }
            for field in ["topics", "data", "address"] {
                responses.push(receipt["logs"][0][field].clone());
            }
            responses.push(chain.slot(WRITER, "0x0").await);
        }
        for (method, params) in [
            ("eth_chainId", json!([])),
            ("eth_getBalance", json!([FUNDED, "latest"])),
            ("eth_getTransactionCount", json!([FIRST, "latest"])),
            ("eth_getStorageAt", json!([WRITER, "0x0", "0x2"])),
            ("eth_getStorageAt", json!([WRITER, "0x0", "0x3"])),
        ] {
            responses.push(chain.call(method, params).await);
        }
        seen.push(responses);
    }
    assert_eq!(seen[0], seen[1]);
    drop(chains);
    drop(anvil);
    stop(forked).await;
    stop(network).await;
}

#[tokio::test]
async fn what_anvil_has_read_is_enough_without_the_network() {
    let dir = tempfile::tempdir().unwrap();
    let (network, network_port) = start_upstream(dir.path()).await;
    let url = format!("http://127.0.0.1:{network_port}");
    let flags = ["--fork-url", &url, "--fork-block-number", "4"];
    let Some(anvil) = Anvil::start(dir.path(), &flags).await else {
        return;
    };
    let sum = Chain::at(anvil.port()).await.sum().await;
    // anvil writes its cache when it exits.
    anvil.stop().await;
    let file = ".foundry/cache/rpc/777/4/storage.json";
    let online = ["--ephemeral", "--fork-url", &url, "--fork-facts", file];
    let proxy_free = [
        "--ephemeral",
        "--fork-offline",
        "--fork-chain-id",
        "777",
        "--fork-facts",
        file,
    ];
    let (first, port) = program(dir.path(), "1", &online).await;
    assert_eq!(Chain::at(port).await.sum().await, sum);
    first.kill().await;
    stop(network).await;
    let (second, port) = program(dir.path(), "1", &proxy_free).await;
    let mut chain = Chain::at(port).await;
    assert_eq!(chain.call("eth_chainId", json!([])).await, "0x7a69");
    assert_eq!(chain.call("eth_blockNumber", json!([])).await, "0x4");
    assert_eq!(chain.sum().await, sum);
    chain.send(json!({"from": FIRST, "to": CONTRACTS[0]})).await;
    chain
        .error(
            "eth_getBalance",
            json!(["0x00000000000000000000000000000000000000bb"]),
        )
        .await;
    // The facts of a running chain are exported in Praline's own format.
    let url = format!("http://127.0.0.1:{port}");
    let ended = Program::start(dir.path(), ["fork", "export", "own.json", "--url", &url]);
    let ended = ended.ended().await;
    assert_eq!(ended.status.code(), Some(0), "{}", ended.stderr);
    drop(chain);
    second.kill().await;
    let own = ["--ephemeral", "--fork-offline", "--fork-facts", "own.json"];
    let (third, port) = program(dir.path(), "3", &own).await;
    assert_eq!(Chain::at(port + 2).await.sum().await, sum);
    stop(third).await;
}

/// anvil's hash of an impersonated transaction is not that of its bytes.
#[tokio::test]
async fn all_members_know_a_replayed_transaction_by_the_network_s_hash() {
    let dir = tempfile::tempdir().unwrap();
    let Some(anvil) = Anvil::start(dir.path(), &["--auto-impersonate"]).await else {
        return;
    };
    let mut network = Chain::at(anvil.port()).await;
    network
        .call("anvil_setBalance", json!([FUNDED, "0xffffffffffffffff"]))
        .await;
    let sent = json!([{"from": FUNDED, "to": WRITER, "value": "0x5"}]);
    let hash = network.call("eth_sendTransaction", sent).await;
    receipt(&mut network, &hash).await;
    let url = format!("http://127.0.0.1:{}", anvil.port());
    let flags = [
        "--ephemeral",
        "--fork-url",
        &url,
        "--fork-transaction-hash",
        hash.as_str().unwrap(),
    ];
    let (forked, port) = program(dir.path(), "3", &flags).await;
    let mut seen = Vec::new();
    for index in 0..3 {
        let mut node = Chain::at(port + index).await;
        let block = node
            .call("eth_getBlockByNumber", json!(["latest", false]))
            .await;
        let receipt = node.call("eth_getTransactionReceipt", json!([hash])).await;
        assert_eq!(receipt["transactionHash"], block["transactions"][0]);
        assert_eq!(receipt["status"], "0x1");
        seen.push((block, receipt));
    }
    assert!(seen.iter().all(|other| *other == seen[0]), "{seen:?}");
    stop(forked).await;
}

#[tokio::test]
async fn a_name_from_foundrys_config_is_forked() {
    let dir = tempfile::tempdir().unwrap();
    let (_network, port) = start_upstream(dir.path()).await;
    let config = "[rpc_endpoints]\nstaging = 'http://${STAGING_HOST}:${STAGING_PORT}'\n\
                  table = { endpoint = '${STAGING_URL}', retries = 3 }";
    std::fs::write(dir.path().join("foundry.toml"), config).unwrap();
    std::fs::write(dir.path().join(".env"), "STAGING_HOST=127.0.0.1").unwrap();
    let inner = dir.path().join("script");
    std::fs::create_dir(&inner).unwrap();
    let (number, url) = (port.to_string(), format!("http://127.0.0.1:{port}"));
    let variables = [("STAGING_PORT", &*number), ("STAGING_URL", &*url)];
    for (name, block) in [("staging@2", "0x2"), ("table@3", "0x3")] {
        let flags = [
            "--ephemeral",
            "--fork-state-by-number",
            "--no-bal",
            "--fork-url",
            name,
        ];
        let (_forked, port) = listening(&[], &inner, 1, &flags, &variables).await;
        let mut chain = Chain::at(port).await;
        assert_eq!(chain.call("eth_chainId", json!([])).await, "0x7a69");
        assert_eq!(chain.call("eth_blockNumber", json!([])).await, block);
    }
    for (name, words) in [
        ("staging", "needs the variable STAGING_PORT"),
        ("secret", "which has staging, table"),
    ] {
        let ended = crate::harness::run(&inner, ["--fork-url", name]).await;
        crate::harness::assert_refused(&ended, 2, &[words]);
        assert!(!ended.stderr.contains("secret"), "{}", ended.stderr);
    }
}
