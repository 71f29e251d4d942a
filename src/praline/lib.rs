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
//!
//! [`Cluster`], [`api`] and [`chaos`] are the library. The hidden modules are the parts of the program.

pub mod api;
pub mod chaos;
mod cluster;
#[rustfmt::skip] // a list of names, which would be several times as long
mod compat;

pub use cluster::{Branch, Builder, Cluster, Error, Node};
pub use jsonrpsee;
pub use praline_chain::accounts::DevAccount;

#[doc(hidden)]
pub use compat::{chain, consensus, net, replica, replica::faults, rpc, types};

#[doc(hidden)]
pub mod browser;
#[doc(hidden)]
pub mod cli;
#[doc(hidden)]
pub mod config;
#[cfg(any(test, feature = "fuzzing"))]
#[doc(hidden)]
pub mod fuzzing;
#[doc(hidden)]
pub mod node;
#[doc(hidden)]
pub mod telemetry;
