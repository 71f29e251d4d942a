#![allow(clippy::unwrap_used)]
//! Integration tests: servers on real sockets, in front of three replicas.

mod bad_input;
mod beacon;
mod branches;
mod chain_changes;
mod chaos;
mod cheats;
mod clients;
mod cluster_view;
mod fidelity;
mod gas_profiles;
mod incomplete;
mod known_issues;
mod layers;
mod loaded;
mod method_table;
mod mocks;
mod moving_keys;
mod other_servers;
mod pairs;
mod predictions;
mod profiles;
mod reads;
mod server;
mod tools;
mod traces;

/// An account that is empty in the genesis block.
const EMPTY_ACCOUNT: &str = "0x00000000000000000000000000000000000000ee";
