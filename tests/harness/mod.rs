//! The harness for tests of whole clusters: processes, configs, ports, a JSON-RPC client, and the chains and loads that
//! several tests share.
//!
//! Every wait is for an event, and has a time limit. [`eventually`] polls for what no event signals.

mod anvil;
pub(crate) mod chains;
mod cluster;
pub(crate) mod heavy_work;
mod http;
pub(crate) mod load;
pub(crate) mod network;
mod node;
mod ports;
mod preload;
mod process;
mod raw;
mod running;
mod skip;
mod small_disk;
pub(crate) mod tls;
mod wait;

pub(crate) use anvil::Anvil;
pub(crate) use cluster::{Cluster, Options, config, identity, quantity, unpack};
pub(crate) use http::{CallError, Connection};
pub(crate) use node::{Node, node_at};
pub(crate) use ports::free_ports;
pub(crate) use preload::preloaded;
pub(crate) use process::{Ended, PATIENCE, Program, assert_refused, program_under_test, run};
pub(crate) use raw::raw_request;
pub(crate) use running::{Running, alone, alone_with, listening, refused_start, single};
pub(crate) use skip::{lacks_linux, skip};
pub(crate) use small_disk::SmallDisk;
pub(crate) use wait::{eventually, eventually_before};
