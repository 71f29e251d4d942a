//! Tests that a call of a network's own precompile names it, and that mocks can answer for it.

use super::{Chain, FIRST, program, stop};
use serde_json::json;

#[tokio::test]
async fn a_networks_own_precompile_reverts_with_its_name_until_it_is_mocked() {
    let [oracle, transfer, unused] = [0x807, 0xfd, 0x7ff].map(|number| format!("{number:#042x}"));
    let token = "0xb200000000000000000000aaaaaaaaaaaaaaaaaa";
    for (chain_id, address, name) in [
        ("999", &*oracle, "HyperEVM's precompile oraclePx"),
        ("42220", &*transfer, "Celo's precompile transfer"),
        ("8453", token, "Base's native token (B20)"),
    ] {
        let dir = tempfile::tempdir().unwrap();
        let (_network, port) = program(dir.path(), "1", &["--chain-id", chain_id]).await;
        let mut origin = Chain::at(port).await;
        origin.call("anvil_setCode", json!([token, "0xef"])).await;
        origin.call("evm_mine", json!([])).await;
        let url = format!("--fork-url=http://127.0.0.1:{port}");
        // The second start reads the cache, and the third one the facts file.
        for source in [
            [&url, "--fork-cache-path=cache", "--chain-id=5"],
            [&url, "--fork-cache-path=cache", "--fork-facts=facts.json"],
            ["--fork-offline", "--ephemeral", "--fork-facts=facts.json"],
        ] {
            let (running, port) = program(dir.path(), "3", &source).await;
            let mut fork = Chain::at(port + 1).await;
            let call = json!([{"from": FIRST, "to": address, "data": "0x01"}]);
            for method in ["eth_call", "eth_sendTransaction"] {
                let error = fork.error(method, call.clone()).await;
                assert!(
                    error.contains(name) && error.contains("anvil_mockCall"),
                    "{error}"
                );
            }
            assert_eq!(fork.call("eth_call", json!([{"to": unused}])).await, "0x");
            fork.call("anvil_mockCall", json!([address, "0x01", "0x2a"]))
                .await;
            assert_eq!(fork.call("eth_call", call).await, "0x2a");
            stop(running).await;
        }
    }
}
