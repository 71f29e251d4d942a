//! Executes mined blocks again for traces, on a blocking thread, within limits of time and memory.

use crate::{
    context::{call::Call, execution::with_context, host::Host},
    protocol::{
        error::{Cause, RpcError},
        limits::{CallGas, Limits},
    },
};
use alloy::{eips::BlockId, primitives::B256};
use praline_chain::{
    archive::StoreError,
    block::BlockRecord,
    cancel::CancelFlag,
    evm::trace::{RecordedBlock, Stopwatch, TraceError, TraceLimits, TraceMemory, TracedBlock},
    state::{State, StateError, StateRead},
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
    let host = Arc::clone(&call.node.host);
    let mut limits = call.node.limits().clone();
    limits.call_gas = limits.call_gas.of(call.group());
    let budget = call.memory().traces.clone();
    let (replays, archive) = (
        Arc::clone(&call.node.debugger.replays),
        Arc::downgrade(call.backend.archive()),
    );
    call.run_on_view(move |view| {
        let stopwatch = Deadline::new(host, &limits, timeout, view.cancel_flag().clone());
        // The reservation is released once the result is serialized.
        let memory = TraceMemory::new(budget).sharing(replays, archive);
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
        let (block, index) = find_transaction(view, hash, limits)?;
        with_block(view, &block, |block| {
            trace(block, index, limits).map_err(Into::into)
        })
    })
    .await
}

/// Traces the calls of a mined transaction; see [`with_calls`]. Both functions get the transaction's index.
pub(crate) async fn trace_calls<T: Send + 'static>(
    call: &Call,
    hash: B256,
    executed: fn(&TracedBlock<'_>, usize, TraceLimits<'_>) -> Result<T, TraceError>,
    recorded: fn(&RecordedBlock<'_>, usize, TraceLimits<'_>) -> Result<T, TraceError>,
) -> Result<T, RpcError> {
    run_traced(call, None, move |view, limits, _| {
        let (block, index) = find_transaction(view, hash, limits)?;
        with_calls(
            view,
            &block,
            Tolerance::None,
            |block| executed(block, index, limits),
            |block| recorded(block, index, limits),
        )
    })
    .await
}

/// The failures of a block's execution after which a search continues with the block's receipts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Tolerance {
    /// None, because the request is about this block alone.
    None,
    /// A transaction that is invalid under this chain's rules.
    Rules,
    /// Also a transaction that exceeds the limits of a trace.
    Limits,
}

impl Tolerance {
    fn covers(self, error: &TraceError) -> bool {
        match error {
            TraceError::Execution(_) => self != Self::None,
            TraceError::Timeout | TraceError::TooLarge { .. } | TraceError::TooMuchState { .. } => {
                self == Self::Limits
            }
            _ => false,
        }
    }
}

/// Traces the calls of a block. They come from the traces of a dump if it has brought all of them, else from an
/// execution. Without the state for that, receipts stand in for missing traces.
pub(crate) fn with_calls<T>(
    view: &View,
    block: &BlockRecord,
    tolerance: Tolerance,
    executed: impl FnOnce(&TracedBlock<'_>) -> Result<T, TraceError>,
    recorded: impl FnOnce(&RecordedBlock<'_>) -> Result<T, TraceError>,
) -> Result<T, RpcError> {
    let stored = RecordedBlock::read(view, block)?;
    // Only a load can warn that traces are incomplete, so a request about a pruned block gets its error.
    let is_strict = tolerance == Tolerance::None && !block.from_dump;
    if !stored.is_complete() && (is_strict || has_state_before(view, block)?) {
        match with_block(view, block, |block| Ok(executed(block)))? {
            Err(error) if tolerance.covers(&error) => {
                let number = block.header.number;
                tracing::debug!(%error, number, "a search uses the receipts of a block");
            }
            traced => return Ok(traced?),
        }
    }
    Ok(recorded(&stored)?)
}

/// Returns the state on which a block was executed, unless it is absent.
fn state_before(
    view: &View,
    block: &BlockRecord,
) -> Result<Arc<dyn StateRead + Send + Sync>, TraceError> {
    let state = view.state_before(block).map_err(StateError::from)?;
    let state = state.ok_or(TraceError::Genesis)?;
    // Check this first, because the EVM would wrap the error in its own message.
    match state.account(block.header.beneficiary) {
        Err(unknown @ StateError::Unknown(_)) => Err(unknown.into()),
        _ => Ok(state),
    }
}

/// Returns whether a block can be executed again.
pub(crate) fn has_state_before(view: &View, block: &BlockRecord) -> Result<bool, RpcError> {
    match state_before(view, block) {
        Ok(_) => Ok(true),
        Err(TraceError::Genesis) => Ok(false),
        Err(TraceError::State(error)) if is_absent(&error) => Ok(false),
        Err(error) => Err(error.into()),
    }
}

/// Returns whether a read failed because its state was never loaded, or is pruned.
pub(crate) fn is_absent(error: &StateError) -> bool {
    match error {
        StateError::Unknown(_) => true,
        StateError::Store(error) => matches!(error, StoreError::Pruned { .. }),
        StateError::Missing(_) => false,
    }
}

/// Returns the whole state on which a block was executed, with its trie.
pub(crate) fn whole_state_before(view: &View, block: &BlockRecord) -> Result<State, RpcError> {
    state_before(view, block)?;
    Ok(view.whole_state_before(block)?.ok_or(TraceError::Genesis)?)
}

/// Calls `run` with a block and the state before it.
pub(crate) fn with_block<T>(
    view: &View,
    block: &BlockRecord,
    run: impl FnOnce(&TracedBlock<'_>) -> Result<T, RpcError>,
) -> Result<T, RpcError> {
    let state = state_before(view, block)?;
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
            spec: &view.chain().spec_of(block),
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
        .because(Cause::UnknownBlock)
    })
}

/// Returns a mined transaction's block and index, or geth's error. The replay of the transactions before it is kept.
pub(crate) fn find_transaction(
    view: &View,
    hash: B256,
    limits: TraceLimits<'_>,
) -> Result<(Arc<BlockRecord>, usize), RpcError> {
    let (block, index) = view
        .transaction(hash)?
        .ok_or_else(|| RpcError::unknown_transaction(hash))?;
    if index > 0 {
        limits.keep_replay(view.chain(), &block);
    }
    Ok((block, index))
}
