//! Tracing and debugging: `debug_*`, `trace_*`, `ots_*` and `testing_*`.

pub(crate) mod ots;
mod parity;
mod raw;
pub(crate) mod stack_trace;
mod state;
mod testing;
pub(crate) mod trace;

use super::table::Method;

pub(super) static TABLES: &[&[Method]] = &[
    ots::METHODS,
    parity::METHODS,
    raw::METHODS,
    stack_trace::METHODS,
    state::METHODS,
    testing::METHODS,
    trace::METHODS,
];
