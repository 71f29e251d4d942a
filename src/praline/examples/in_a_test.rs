//! A cluster inside a Rust test. It runs as long as the test does, at ports of its own, so tests can run side by side.
//!
//! ```sh
//! cargo test --example in_a_test
//! ```

#![allow(clippy::print_stdout, missing_docs, unreachable_pub)] // an example prints its steps

use praline::Cluster;

#[tokio::test]
async fn acknowledged_writes_are_visible_on_every_node() -> Result<(), praline::Error> {
    use praline::jsonrpsee::core::client::ClientT as _;
    use serde_json::{Value, json};

    let cluster = Cluster::builder().nodes(3).spawn().await?;
    let (client, accounts) = (cluster.node(1).client(), cluster.node(1).accounts());
    let payment = json!({"from": accounts[0].address, "to": accounts[1].address, "value": "0x1"});
    let hash: String = client.request("eth_sendTransaction", [payment]).await?;
    for node in cluster.nodes() {
        let receipt = node.client().request("eth_getTransactionReceipt", [&hash]);
        let receipt: Value = receipt.await?;
        assert_eq!(receipt["status"], "0x1", "at {}", node.name());
    }
    Ok(())
}

#[tokio::main]
pub async fn main() -> Result<(), praline::Error> {
    let cluster = Cluster::builder().nodes(1).spawn().await?;
    let url = cluster.node(0).http_url();
    println!("A chain at {url}. The test is what matters here: `cargo test --example in_a_test`");
    Ok(())
}
