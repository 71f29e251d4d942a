//! Tests what `--like` changes inside the EVM, and the gas that calls and sends get.

use crate::harness::{
    Running,
    network::{DEV, word},
    quantity, run,
};
use alloy::eips::{eip4788::BEACON_ROOTS_ADDRESS, eip7002::WITHDRAWAL_REQUEST_PREDEPLOY_ADDRESS};
use serde_json::{Value, json};

const CONTRACT: &str = "0x00000000000000000000000000000000000c0de0";
/// Stores CHAINID in slot 0, and returns it.
const STORES_CHAIN_ID: &str = "0x468060005560005260206000f3";
/// Adds one to slot 0, and returns the sum.
const COUNTS: &str = "0x5f54600101805f555f5260205ff3";
/// Fails unless it has more gas than its input says.
const NEEDS_GAS: &str = "0x5f355a11600857fe5b";

/// Sends a transaction, and returns its output as a trace finds it.
async fn traced_output(node: &mut Running, to: Value) -> u128 {
    let from = node.ask("eth_accounts", json!([])).await[0].take();
    let hash = node
        .ask(
            "eth_sendTransaction",
            json!([{"from": from, "to": to, "gas": 300_000}]),
        )
        .await;
    quantity(
        &node
            .ask(
                "debug_traceTransaction",
                json!([hash, {"tracer": "callTracer"}]),
            )
            .await["output"],
    )
}

#[tokio::test]
async fn like_ganache_6_contracts_see_chain_1_unless_an_id_was_chosen() {
    for (flags, reported, inside) in [(&[][..], 1337, 1), (&["--chainId", "5"], 5, 5)] {
        let (dir, like) = (
            tempfile::tempdir().unwrap(),
            ["--like=ganache-6", "--data-dir=data"],
        );
        for flags in [flags, &[]] {
            let mut node = Running::start(dir.path(), 3, &[&like, flags].concat()).await;
            for cheat in ["evm_mine", "anvil_reset"] {
                assert_eq!(
                    quantity(&node.ask("eth_chainId", json!([])).await),
                    reported
                );
                node.ask(cheat, json!([])).await;
                node.ask("anvil_setCode", json!([CONTRACT, STORES_CHAIN_ID]))
                    .await;
                assert_eq!(traced_output(&mut node, json!(CONTRACT)).await, inside);
                for member in &mut node.nodes {
                    assert_eq!(
                        member
                            .ask("eth_getStorageAt", json!([CONTRACT, "0x0"]))
                            .await,
                        format!("{inside:#04x}")
                    );
                }
            }
            node.stop().await;
        }
        // Without `--like`, the log alone must lead to the same blocks.
        let verified = run(dir.path(), ["verify", "data/node2"]).await;
        assert!(verified.status.success(), "{verified:?}");
    }
}

#[tokio::test]
async fn like_anvil_and_hardhat_blocks_do_not_call_mocked_system_contracts() {
    for (flags, is_called) in [
        (&["--like=anvil"][..], false),
        (&["--like=hardhat"], false),
        (&[], true),
    ] {
        let dir = tempfile::tempdir().unwrap();
        let mut node = Running::start(dir.path(), 3, flags).await;
        node.ask("anvil_setCode", json!([BEACON_ROOTS_ADDRESS, COUNTS]))
            .await;
        let count = traced_output(&mut node, json!(BEACON_ROOTS_ADDRESS)).await;
        assert_eq!(count, 1 + u128::from(is_called));
        assert_eq!(
            quantity(
                &node.nodes[2]
                    .ask("eth_getStorageAt", json!([BEACON_ROOTS_ADDRESS, word(0)]))
                    .await
            ),
            count
        );
        node.ask(
            "anvil_setCode",
            json!([WITHDRAWAL_REQUEST_PREDEPLOY_ADDRESS, "0x5f5ffd"]),
        )
        .await;
        assert_eq!(
            node.nodes[0].call("evm_mine", json!([])).await.is_err(),
            is_called
        );
    }
}

#[tokio::test]
async fn like_anvil_traces_and_estimates_get_the_gas_of_a_call() {
    let dir = tempfile::tempdir().unwrap();
    let mut upstream = Running::start(dir.path(), 1, &["--like=anvil"]).await;
    upstream
        .ask("anvil_setCode", json!([CONTRACT, NEEDS_GAS]))
        .await;
    upstream.ask("evm_mine", json!([])).await;
    let call = json!({"to": CONTRACT, "gas": 100_000_000, "data": word(95_000_000)});
    let trace = upstream
        .ask("debug_traceCall", json!([call, "latest"]))
        .await;
    assert_eq!(trace["failed"], false);
    let trace = upstream.ask("trace_call", json!([call, ["trace"]])).await;
    assert_eq!(trace["trace"][0]["result"]["output"], "0x");
    assert_eq!(
        upstream.ask("debug_stackTrace", json!([call])).await,
        Value::Null
    );

    let url = format!("http://127.0.0.1:{}", upstream.port);
    let flags = [
        "--like=anvil",
        "--gas-limit=200000000",
        "--no-storage-caching",
        "--fork-url",
        &url,
    ];
    let mut fork = Running::start(dir.path(), 1, &flags).await;
    for reset in [
        json!([]),
        json!([{"forking": {"jsonRpcUrl": url, "blockNumber": 1}}]),
    ] {
        fork.ask("anvil_reset", reset).await;
        fork.ask("anvil_setCode", json!([CONTRACT, NEEDS_GAS]))
            .await;
        let estimate = fork
            .ask(
                "eth_estimateGas",
                json!([{"to": CONTRACT, "data": word(40_000_000)}, "latest"]),
            )
            .await;
        assert_eq!(quantity(&estimate) / 1_000_000, 40);
    }
}

#[tokio::test]
async fn too_low_a_gas_limit_names_its_key() {
    let dir = tempfile::tempdir().unwrap();
    let mut node = Running::start(dir.path(), 1, &[]).await;
    node.ask("anvil_setCode", json!([CONTRACT, COUNTS])).await;
    for key in ["gas", "gasLimit"] {
        let send = |gas: u64| json!([{"from": DEV[0], "to": CONTRACT, key: gas}]);
        let refusal = node.nodes[0]
            .call("eth_sendTransaction", send(1_000))
            .await
            .unwrap_err()
            .to_string();
        assert_eq!(
            refusal.contains("`gasLimit`"),
            key == "gasLimit",
            "{refusal}"
        );
        node.ask("eth_sendTransaction", send(22_000)).await;
    }
    let output = node.stop().await;
    assert_eq!(
        output
            .matches("ran out of gas; the request's key `gasLimit`")
            .count(),
        1,
        "{output}"
    );
}

#[tokio::test]
async fn like_ganache_an_estimate_may_exceed_the_blocks_gas() {
    for (like, is_estimated) in [("--like=ganache", true), ("--like=anvil", false)] {
        let dir = tempfile::tempdir().unwrap();
        let mut node = Running::start(dir.path(), 1, &[like]).await;
        node.ask("anvil_setCode", json!([CONTRACT, NEEDS_GAS]))
            .await;
        let call = json!([{"to": CONTRACT, "data": word(40_000_000)}]);
        assert_eq!(
            node.nodes[0].call("eth_estimateGas", call).await.is_ok(),
            is_estimated
        );
    }
}
