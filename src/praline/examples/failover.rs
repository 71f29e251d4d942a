//! A failover test: the leader is killed between payments. None is lost, and none happens twice.
//!
//! ```sh
//! cargo run --example failover
//! ```

#![allow(clippy::print_stdout, missing_docs, unreachable_pub)] // an example prints its steps

use praline::{
    Cluster,
    jsonrpsee::{core::client::ClientT as _, rpc_params},
};
use serde_json::json;

const SHOP: &str = "0x0000000000000000000000000000000000005409";

#[tokio::main]
pub async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let cluster = Cluster::builder().nodes(3).spawn().await?;
    let leader = cluster.leader().await?;
    // The client uses a node that stays.
    let node = cluster.node((leader + 1) % 3);
    let (client, buyer) = (node.client(), node.accounts()[0].address);
    for payment in 1..=20 {
        if payment == 10 {
            cluster.kill(leader).await?;
        }
        let transaction = rpc_params![json!({"from": buyer, "to": SHOP, "value": "0x1"})];
        let _hash: String = client.request("eth_sendTransaction", transaction).await?;
    }
    let received: String = client.request("eth_getBalance", [SHOP, "latest"]).await?;
    assert_eq!(received, "0x14", "20 payments");
    let killed = cluster.node(leader).name();
    println!("{killed} was killed after 9 payments; all 20 arrived, each once.");
    Ok(())
}
