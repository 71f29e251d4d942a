//! Tests whole clusters of real processes, with real sockets and disks.
//!
//! All modules are one binary, because each binary links all crates again. `clients/` tests a healthy chain with real
//! client libraries.

#![cfg(unix)]
#![allow(clippy::unwrap_used, clippy::print_stderr)]

mod cli;
#[path = "../harness/mod.rs"]
mod harness;
mod manual;
mod replication;
mod rpc;
mod security;
mod storage;

mod chains;
mod fork;
mod golden;
mod model;
