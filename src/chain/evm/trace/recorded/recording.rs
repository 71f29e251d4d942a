//! Finds the traces of a block for a dump: the loaded ones, or those of a new execution.

use super::{
    super::{
        Stopwatch, TraceError, TraceLimits, TracedBlock,
        calls::{CallRecorder, CallTracerOptions},
        limits::LimitedInspector,
        mined::with_block,
        replay::{Replay, transaction_environment},
    },
    Encoder, Trace, decode,
};
use crate::{
    archive::{Archive, StoreError},
    block::BlockRecord,
    view::View,
};
use alloy::primitives::Bytes;

/// The size of a transaction's trace as JSON above which it is not recorded, bytes.
const TRANSACTION_BYTES_MAX: usize = 16 << 20;

/// Returns the trace that a dump has brought for each transaction of a block.
pub(crate) fn loaded(
    archive: &Archive,
    block: &BlockRecord,
) -> Result<Vec<Option<Trace>>, StoreError> {
    let stored = if block.from_dump && !block.transactions.is_empty() {
        archive.loaded_traces(block.header.number)?
    } else {
        None
    };
    let traces = stored.and_then(|bytes| decode(&bytes, block.hash));
    let mut traces = traces.unwrap_or_default();
    traces.resize(block.transactions.len(), None);
    Ok(traces)
}

/// Does the same, and executes the block for the other traces while `stopwatch` allows it. `cache` keeps them.
pub(crate) fn loaded_or_recorded(
    view: &View,
    cache: &Archive,
    block: &BlockRecord,
    stopwatch: &dyn Stopwatch,
) -> Result<Vec<Option<Trace>>, StoreError> {
    let (archive, number) = (view.archive(), block.header.number);
    let mut traces = loaded(archive, block)?;
    if traces.iter().all(Option::is_some) {
        return Ok(traces);
    }
    let cached = cache.cached_traces(number);
    let mut recorded = cached.and_then(|bytes| decode(&bytes, block.hash));
    if recorded.is_none() {
        if let Ok(bytes) = record(view, block, stopwatch) {
            recorded = decode(&bytes, block.hash);
            cache.cache_traces(number, bytes);
        } else {
            // The EVM hides the store's error in its own. This read fails, too, if the chain was reverted meanwhile.
            let chain = view.chain();
            archive.rewind(chain.state(), chain.version(), chain.version())?;
        }
    }
    for (trace, recorded) in traces.iter_mut().zip(recorded.unwrap_or_default()) {
        *trace = trace.take().or(recorded);
    }
    Ok(traces)
}

/// Executes a block, and returns its encoded traces.
fn record(
    view: &View,
    block: &BlockRecord,
    stopwatch: &dyn Stopwatch,
) -> Result<Bytes, TraceError> {
    let limits = TraceLimits {
        bytes: TRANSACTION_BYTES_MAX,
        stopwatch,
        memory: None,
    };
    limits.next_transaction()?;
    with_block(view, block, |traced| {
        let (mut replay, mut encoder) = (Replay::new(traced)?, Encoder::default());
        for index in 0..block.receipts.len() {
            limits.next_transaction()?;
            let trace = record_next(&mut replay, traced, index, block.from_dump, limits)?;
            encoder.push(trace.as_ref());
        }
        Ok(encoder.finish(block.hash))
    })
}

/// Executes the next transaction. Returns no trace if it is too large, or contradicts the receipt of a dump.
fn record_next(
    replay: &mut Replay<'_>,
    block: &TracedBlock<'_>,
    index: usize,
    from_dump: bool,
    limits: TraceLimits<'_>,
) -> Result<Option<Trace>, TraceError> {
    let transaction = block.transaction(index)?;
    let recorder = CallRecorder::new(CallTracerOptions {
        with_log: true,
        ..CallTracerOptions::default()
    });
    let inspector = LimitedInspector::new(recorder, limits, 0);
    let (outcome, inspector) = match replay.inspect(transaction, inspector) {
        Err(TraceError::TooLarge { .. }) => return replay.run(transaction).map(|()| None),
        inspected => inspected?,
    };
    let (result, receipt) = (&outcome.result, &block.receipts[index]);
    // The dumped chain may have had other rules.
    let is_faithful = !from_dump || result.tx_gas_used() == receipt.gas_used;
    let has_state_gas = block.spec.rules(block.header).has_state_gas();
    let gas = result.gas();
    let gas_by_kind = has_state_gas.then(|| {
        [
            gas.block_regular_gas_used(),
            gas.block_state_gas_used(),
            gas.final_refunded(),
        ]
    });
    let environment = transaction_environment(transaction);
    let trace = inspector.tracer.into_trace(&environment);
    if index + 1 < block.receipts.len() {
        replay.commit(outcome);
    }
    Ok(trace.filter(|_| is_faithful).map(|trace| Trace {
        gas_by_kind,
        ..trace
    }))
}
