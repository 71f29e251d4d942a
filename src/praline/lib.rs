//! A replicated Ethereum dev chain, for your tests.
//!
//! ```
//! use jsonrpsee::{core::client::ClientT, rpc_params};
//!
//! # #[tokio::main(flavor = "current_thread")]
//! # async fn main() -> Result<(), praline::Error> {
//! // Free ports, data in memory, no output. A drop stops it.
//! let cluster = praline::Cluster::builder().nodes(3).spawn().await?;
//! println!("Point any client at {}", cluster.node(0).http_url());
//!
//! let first = cluster.leader().await?;
//! let _: String = cluster.node(first).client().request("evm_mine", rpc_params![]).await?;
//! cluster.kill(first).await?;
//!
//! let next = cluster.node(cluster.leader().await?);
//! let height: String = next.client().request("eth_blockNumber", rpc_params![]).await?;
//! assert_eq!(height, "0x1");
//! # Ok(())
//! # }
//! ```

pub mod api;
mod browser;
pub mod chaos;
#[doc(hidden)] // the program's entry point
pub mod cli;
mod cluster;
mod config;
#[cfg(any(test, feature = "fuzzing"))]
#[doc(hidden)]
pub mod fuzzing;
mod node;
mod telemetry;

pub use cluster::{Branch, Builder, Cluster, Error, Node};
pub use jsonrpsee;
pub use praline_chain::accounts::DevAccount;
