#![allow(clippy::unwrap_used)]
//! Servers over real sockets, in front of three replicas.

mod bad_input;
mod branches;
mod chain_changes;
mod chaos;
mod cheats;
mod clients;
mod cluster_view;
#[cfg(unix)]
mod endpoints;
mod fidelity;
mod hostile;
mod known_issues;
mod limits;
mod method_table;
mod page;
mod profiles;
mod protocol;
mod reads;
mod subscriptions;
mod tokens;
mod tools;
mod traces;
mod untrusted;

/// An account that is empty in the genesis block.
const EMPTY_ACCOUNT: &str = "0x00000000000000000000000000000000000000ee";
