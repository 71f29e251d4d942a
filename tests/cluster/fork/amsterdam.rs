//! Tests forks of a network that has Amsterdam's gas prices.

use super::{Chain, FIRST, FUNDED, WRITER, program, stop};
use serde_json::json;

#[tokio::test]
async fn default_gas_is_enough_and_too_little_gas_is_explained() {
    let dir = tempfile::tempdir().unwrap();
    let (_network, port) = program(dir.path(), "1", &["--ephemeral", "--hardfork=amsterdam"]).await;
    let url = format!("--fork-url=http://127.0.0.1:{port}");
    for like in ["ganache", "hardhat", "anvil"] {
        let (mut fork, port) =
            program(dir.path(), "1", &["--data-dir", like, "--like", like, &url]).await;
        let mut node = Chain::at(port).await;
        node.send(json!({"from": FIRST, "to": FUNDED, "value": "0x1"}))
            .await;
        for failing in [
            json!({"from": FIRST, "data": "0x5b5f56", "gas": "0x50000"}),
            json!({"from": FIRST, "to": WRITER, "value": "0x1", "gas": "0x5208"}),
        ] {
            let sent = node.0.call("eth_sendTransaction", json!([failing])).await;
            assert_eq!(sent.is_err(), like == "hardhat", "{sent:?}");
        }
        fork.until_printed("    Block Number: 3", 1).await;
        let output = stop(fork).await;
        assert_eq!(output.matches("--hardfork osaka").count(), 1, "{output}");
    }
}
