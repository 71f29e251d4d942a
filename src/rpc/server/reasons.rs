//! Determines why a mined transaction failed, for code that follows the chain without a client's request.

use super::Tokio;
use crate::{
    context::{failures::reason_in, traces::Deadline},
    protocol::limits::Limits,
};
use praline_chain::{
    block::BlockRecord, cancel::NEVER_CANCELLED, evm::trace::TraceLimits, view::View,
};
use praline_replica::api::Backend;
use std::sync::Arc;

/// Returns the reason with anvil's text; `None` if it is not available. The transaction is executed again on this
/// thread.
pub fn failure_reason(backend: &dyn Backend, block: &BlockRecord, index: usize) -> Option<String> {
    let view = View::new(
        backend.local(),
        Arc::clone(backend.archive()),
        backend.now_ms(),
    );
    let limits = Limits::default();
    let stopwatch = Deadline::new(
        Arc::new(Tokio::default()),
        &limits,
        None,
        NEVER_CANCELLED.clone(),
    );
    let trace_limits = TraceLimits {
        bytes: limits.response_bytes,
        stopwatch: &stopwatch,
        memory: None,
    };
    reason_in(&view, block, index, trace_limits).ok()?
}
