//! Tracing and debugging: `debug_*`, `trace_*`, `ots_*` and `testing_*`.

mod call_tree;
mod measured;
pub(crate) mod ots;
mod parity;
mod profile;
mod raw;
pub(crate) mod stack_trace;
mod state;
mod storage_places;
mod testing;
pub(crate) mod trace;

use super::table::Method;

pub(super) static TABLES: &[&[Method]] = &[
    call_tree::METHODS,
    measured::METHODS,
    ots::METHODS,
    parity::METHODS,
    profile::METHODS,
    raw::METHODS,
    stack_trace::METHODS,
    storage_places::METHODS,
    state::METHODS,
    testing::METHODS,
    trace::METHODS,
];
