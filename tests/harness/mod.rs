//! The harness for tests of whole clusters: processes, configs, ports, a JSON-RPC client.
//!
//! No function sleeps: all wait for output, for responses or for the end of a process, each with a time limit.

mod cluster;
mod http;
mod ports;
mod process;
mod skip;

pub(crate) use cluster::{Cluster, Node, Options, config, identity, quantity, unpack};
pub(crate) use http::{CallError, Connection};
pub(crate) use ports::free_ports;
pub(crate) use process::{Ended, PATIENCE, Program, program_under_test, run};
pub(crate) use skip::skip;
