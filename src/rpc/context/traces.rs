//! Executes mined blocks again for traces, on a blocking thread, within limits of time and memory.

use super::{call::Call, execution::with_context, host::Host};
use crate::protocol::{
    error::RpcError,
    limits::{CallGas, Limits},
};
use alloy::{eips::BlockId, primitives::B256};
use praline_chain::{
    block::BlockRecord,
    cancel::CancelFlag,
    evm::trace::{Stopwatch, TraceError, TraceLimits, TraceMemory, TracedBlock},
    state::{StateError, StateRead},
    view::View,
};
use std::{cell::Cell, sync::Arc, time::Duration};

/// The time limits of traces.
#[derive(Debug)]
pub(crate) struct Deadline {
    host: Arc<dyn Host>,
    begun: Duration,
    restarted: Cell<Duration>,
    per_transaction: Duration,
    all: Duration,
    cancel: CancelFlag,
}

impl Deadline {
    /// Starts the clock. `timeout` applies to each transaction, and `cancel` makes the deadline expire at once.
    pub(crate) fn new(
        host: Arc<dyn Host>,
        limits: &Limits,
        timeout: Option<Duration>,
        cancel: CancelFlag,
    ) -> Self {
        let now = host.uptime();
        Self {
            host,
            begun: now,
            restarted: Cell::new(now),
            per_transaction: timeout.unwrap_or(limits.trace_transaction),
            all: limits.run,
            cancel,
        }
    }
}

impl Stopwatch for Deadline {
    fn restart(&self) {
        self.restarted.set(self.host.uptime());
    }

    fn is_over(&self) -> bool {
        let now = self.host.uptime();
        self.cancel.is_cancelled()
            || now.saturating_sub(self.restarted.get()) >= self.per_transaction
            || now.saturating_sub(self.begun) >= self.all
    }
}

/// Runs traces on a blocking thread.
pub(crate) async fn run_traced<T: Send + 'static>(
    call: &Call,
    timeout: Option<Duration>,
    run: impl FnOnce(&View, TraceLimits<'_>, &Limits) -> Result<T, RpcError> + Send + 'static,
) -> Result<T, RpcError> {
    let (host, mut limits) = (Arc::clone(&call.node.host), call.node.limits.clone());
    limits.call_gas = limits.call_gas.of(call.group());
    let budget = call.memory().traces.clone();
    call.run_on_view(move |view| {
        let stopwatch = Deadline::new(host, &limits, timeout, view.cancel_flag().clone());
        // The reservation is released once the result is serialized.
        let memory = TraceMemory::new(budget);
        let trace_limits = TraceLimits {
            bytes: limits.response_bytes,
            stopwatch: &stopwatch,
            memory: Some(&memory),
        };
        run(view, trace_limits, &limits)
    })
    .await
}

/// Traces a mined transaction. `trace` receives the re-executed block and the transaction's index.
pub(crate) async fn trace_mined<T: Send + 'static, E: Into<RpcError>>(
    call: &Call,
    timeout: Option<Duration>,
    hash: B256,
    trace: impl FnOnce(&TracedBlock<'_>, usize, TraceLimits<'_>) -> Result<T, E> + Send + 'static,
) -> Result<T, RpcError> {
    run_traced(call, timeout, move |view, limits, _| {
        let (block, index) = find_transaction(view, hash)?;
        with_block(view, &block, |block| {
            trace(block, index, limits).map_err(Into::into)
        })
    })
    .await
}

/// Calls `run` with a block and the state before it.
pub(crate) fn with_block<T>(
    view: &View,
    block: &BlockRecord,
    run: impl FnOnce(&TracedBlock<'_>) -> Result<T, RpcError>,
) -> Result<T, RpcError> {
    let state = view.state_before(block)?.ok_or(TraceError::Genesis)?;
    // Check this first, because the EVM would wrap the error in its own message.
    if let Err(unknown @ StateError::Unknown(_)) = state.account(block.header.beneficiary) {
        return Err(unknown.into());
    }
    on_state(view, block, Some(block.hash), state.as_ref(), run)
}

pub(crate) fn on_state<T>(
    view: &View,
    block: &BlockRecord,
    hash: Option<B256>,
    state: &dyn StateRead,
    run: impl FnOnce(&TracedBlock<'_>) -> Result<T, RpcError>,
) -> Result<T, RpcError> {
    let call_gas = CallGas::default();
    with_context(view, &block.header, state, call_gas, |context| {
        run(&TracedBlock {
            spec: context.spec,
            chain_id: context.chain_id,
            header: &block.header,
            hash,
            transactions: &block.transactions,
            receipts: &block.receipts,
            state,
            block_hash: context.block_hash,
            signatures: context.signatures,
            cancel: context.cancel,
        })
    })
}

/// Returns a block, or geth's error.
pub(crate) fn find_block(view: &View, id: BlockId) -> Result<Arc<BlockRecord>, RpcError> {
    view.block(id)?.ok_or_else(|| {
        RpcError::server(match id {
            BlockId::Number(tag) => format!("block #{} not found", view.number_of(tag)),
            BlockId::Hash(hash) => format!("block {} not found", hash.block_hash),
        })
    })
}

/// Returns a mined transaction's block and index, or geth's error.
pub(crate) fn find_transaction(
    view: &View,
    hash: B256,
) -> Result<(Arc<BlockRecord>, usize), RpcError> {
    view.transaction(hash)?
        .ok_or_else(|| RpcError::unknown_transaction(hash))
}
