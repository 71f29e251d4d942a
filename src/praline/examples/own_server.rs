//! A jsonrpsee server with a node's methods, and one of its own.
//!
//! ```sh
//! cargo run --example own_server
//! ```

#![allow(clippy::print_stdout, missing_docs, unreachable_pub)] // an example prints its steps

use jsonrpsee::{
    RpcModule,
    server::{RandomStringIdProvider, Server, ServerConfig, ServerHandle},
};
use praline::{Cluster, Node};
use std::{error::Error, net::SocketAddr};

/// Serves HTTP and WebSockets at a free port, until the handle is dropped.
pub async fn serve(node: &Node) -> Result<(SocketAddr, ServerHandle), Box<dyn Error>> {
    let mut methods = RpcModule::new(());
    methods.register_method("shop_greeting", |_, (), _| "hello")?;
    methods.merge(node.rpc_module())?;
    // Ethereum clients expect a subscription's id to be a string.
    let config = ServerConfig::builder().set_id_provider(RandomStringIdProvider::new(32));
    let server = Server::builder().set_config(config.build());
    let server = server.build("127.0.0.1:0").await?;
    Ok((server.local_addr()?, server.start(methods)))
}

#[tokio::main]
pub async fn main() -> Result<(), Box<dyn Error>> {
    let cluster = Cluster::builder().nodes(3).spawn().await?;
    let (address, server) = serve(cluster.node(0)).await?;
    println!("Serving `eth_*` and `shop_greeting` at http://{address}");
    server.stopped().await;
    Ok(())
}
