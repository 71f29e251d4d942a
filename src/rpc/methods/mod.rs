//! The methods, in one file for each namespace or concern. The table at the top of a file maps method names to
//! functions; [`methods!`](crate::method::methods) explains it.
//!
//! Error codes, JSON text and sockets do not belong here.

mod anvil;
mod artifacts;
mod blobs;
mod block_access_lists;
mod branch;
mod chaos;
mod cluster;
mod contracts;
mod debug;
mod debug_state;
mod debug_trace;
mod deposits;
mod dev_keys;
mod dump;
mod erc20;
mod eth_blocks;
mod eth_bundles;
mod eth_call;
mod eth_conditional;
mod eth_config;
mod eth_fees;
mod eth_filters;
mod eth_sign;
mod eth_simulate;
mod eth_state;
mod eth_subscribe;
mod eth_transactions;
mod evm;
mod faults;
mod import;
mod members;
mod net;
mod ots;
mod outcome;
mod personal;
pub(crate) mod printing;
mod raft;
mod restart;
mod rewind;
mod settings;
mod stack_trace;
mod tenderly;
mod testing;
mod tokens;
mod trace;
mod txpool;
mod wallet;
mod wallet_calls;
mod web3;

use crate::method::Method;
use std::collections::HashMap;

pub(crate) use cluster::status_json;
#[cfg(feature = "server")]
pub(crate) use debug_trace::Deadline;
pub(crate) use eth_filters::{find as find_logs, remove_drained_filter};
pub(crate) use eth_transactions::submit;

/// All tables. A constant would compile every method again in each crate that lists them.
static TABLES: &[&[Method]] = &[
    anvil::METHODS,
    artifacts::METHODS,
    blobs::METHODS,
    block_access_lists::METHODS,
    branch::METHODS,
    chaos::METHODS,
    cluster::METHODS,
    contracts::METHODS,
    debug::METHODS,
    debug_state::METHODS,
    debug_trace::METHODS,
    dev_keys::METHODS,
    dump::METHODS,
    erc20::METHODS,
    eth_blocks::METHODS,
    eth_bundles::METHODS,
    eth_call::METHODS,
    eth_conditional::METHODS,
    eth_config::METHODS,
    eth_fees::METHODS,
    eth_filters::METHODS,
    eth_sign::METHODS,
    eth_simulate::METHODS,
    eth_state::METHODS,
    eth_subscribe::METHODS,
    eth_transactions::METHODS,
    evm::METHODS,
    faults::METHODS,
    import::METHODS,
    members::METHODS,
    net::METHODS,
    ots::METHODS,
    personal::METHODS,
    raft::METHODS,
    restart::METHODS,
    rewind::METHODS,
    settings::METHODS,
    stack_trace::METHODS,
    tenderly::METHODS,
    testing::METHODS,
    tokens::METHODS,
    trace::METHODS,
    txpool::METHODS,
    wallet::METHODS,
    wallet_calls::METHODS,
    web3::METHODS,
];

/// Returns all methods.
pub(crate) fn all() -> impl Iterator<Item = &'static Method> {
    TABLES.iter().copied().flatten()
}

/// Returns all methods by name, with aliases.
pub(crate) fn by_name() -> HashMap<&'static str, &'static Method> {
    let names = |method: &'static Method| method.names.iter().map(move |name| (*name, method));
    all().flat_map(names).collect()
}

#[cfg(test)]
mod tests;
