//! The methods, in one file for each namespace or concern. The table at the top of a file maps method names to
//! functions; [`methods!`](table::methods) explains it.
//!
//! Error codes, JSON text and sockets do not belong here.

mod cluster;
mod debug;
mod dev;
mod eth;
pub(crate) mod forked;
pub(crate) mod table;
mod wallet;

use table::Method;

pub(crate) use cluster::status::status_json;
pub(crate) use eth::{
    filters::{find as find_logs, remove_drained_filter},
    transactions::submit,
};

/// All tables. A constant would compile every method again in each crate that lists them.
static TABLES: &[&[&[Method]]] = &[
    cluster::TABLES,
    debug::TABLES,
    dev::TABLES,
    eth::TABLES,
    wallet::TABLES,
];

/// Returns the methods that act on one chain or on its cluster.
pub(crate) fn all() -> impl Iterator<Item = &'static Method> {
    TABLES.iter().copied().flatten().copied().flatten()
}
