//! The methods, in one directory per group of namespaces. The table at the top of each file maps method names to
//! functions; see [`methods!`](table::methods).
//!
//! Error codes, JSON text and sockets do not belong here.

mod cluster;
mod debug;
pub(crate) mod dev;
pub(crate) mod eth;
pub(crate) mod forked;
pub(crate) mod table;
mod wallet;

pub(crate) use cluster::status::{baseline_fields, status_json};
pub(crate) use eth::filters::{find as find_logs, remove_drained_filter};

use table::Method;

/// All tables. This is a `static`, because a `const` would compile every method again in each crate that lists them.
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
