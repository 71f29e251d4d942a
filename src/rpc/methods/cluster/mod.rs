//! Praline's own `cluster_*` methods, and their `raft_*` forms.

mod artifacts;
mod contracts;
mod decode;
mod dev_keys;
mod faults;
mod import;
mod members;
mod parse;
mod raft;
mod restart;
mod settings;
pub(crate) mod status;
mod tokens;
mod values;

use super::table::Method;

pub(super) static TABLES: &[&[Method]] = &[
    artifacts::METHODS,
    contracts::METHODS,
    decode::METHODS,
    dev_keys::METHODS,
    faults::METHODS,
    import::METHODS,
    members::METHODS,
    parse::METHODS,
    raft::METHODS,
    restart::METHODS,
    settings::METHODS,
    status::METHODS,
    tokens::METHODS,
    values::METHODS,
];
