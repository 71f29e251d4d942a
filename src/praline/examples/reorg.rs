//! A reorg test: an indexer must remove the blocks that leave the chain.
//!
//! ```sh
//! cargo run --example reorg
//! ```

#![allow(clippy::print_stdout, missing_docs, unreachable_pub)] // an example prints its steps

use praline::{
    Cluster, Error, Node,
    jsonrpsee::{core::client::ClientT as _, rpc_params},
};
use serde_json::{Value, json};

/// The state of the indexer under test: the hash of each block that it has read.
#[derive(Default)]
struct Indexer(Vec<String>);

impl Indexer {
    /// Removes the blocks that have left the chain, and reads new ones.
    async fn catch_up(&mut self, node: &Node) -> Result<(), Error> {
        while let Some(last) = self.0.last()
            && hash_at(node, self.0.len() - 1).await?.as_ref() != Some(last)
        {
            self.0.pop();
        }
        while let Some(hash) = hash_at(node, self.0.len()).await? {
            self.0.push(hash);
        }
        Ok(())
    }
}

async fn hash_at(node: &Node, number: usize) -> Result<Option<String>, Error> {
    let at = rpc_params![format!("{number:#x}"), false];
    let block: Value = node.client().request("eth_getBlockByNumber", at).await?;
    Ok(block["hash"].as_str().map(str::to_owned))
}

#[tokio::main]
pub async fn main() -> Result<(), Error> {
    let cluster = Cluster::builder().nodes(1).spawn().await?;
    let (node, mut indexer) = (cluster.node(0), Indexer::default());
    let _: Value = node.client().request("anvil_mine", ["0x5"]).await?;
    indexer.catch_up(node).await?;
    let before = indexer.0.clone();
    // The last three blocks are replaced by others.
    let reorg = rpc_params![3, json!([])];
    let _: Value = node.client().request("anvil_reorg", reorg).await?;
    indexer.catch_up(node).await?;
    let same: Vec<bool> = indexer.0.iter().zip(&before).map(|(a, b)| a == b).collect();
    assert_eq!(same, [true, true, true, false, false, false]);
    println!("The indexer has followed a reorg of 3 blocks.");
    Ok(())
}
