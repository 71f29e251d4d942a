//! Writes a dump with the traces of its blocks: the loaded ones, or those of a new execution.

use super::super::{
    Stopwatch, TraceError, TraceLimits, TracedBlock,
    calls::{CallRecorder, CallTracerOptions},
    limits::LimitedInspector,
    mined::with_block,
    replay::{Replay, transaction_environment},
};
use alloy::primitives::Bytes;
use praline_chain_core::{
    Chain,
    archive::{Archive, StoreError},
    block::BlockRecord,
    dump::{
        DumpError, Options,
        recorded::{Encoder, Trace, decode, loaded},
        write_buffered,
    },
    view::View,
};
use std::{io::Write, sync::Arc};

/// The size of a transaction's trace as JSON above which it is not recorded, bytes.
const TRANSACTION_BYTES_MAX: usize = 16 << 20;

/// Writes the chain of a view with call traces. Blocks that no earlier dump has traced are executed again; those that
/// remain when `stopwatch` is over get no traces.
pub fn write_traced(
    view: &View,
    options: Options,
    stopwatch: &dyn Stopwatch,
    out: &mut dyn Write,
) -> Result<(), DumpError> {
    let (chain, cancel, cache) = (view.chain(), view.cancel_flag(), view.archive());
    cache.keep_cached_traces(&(view.first_block()..=chain.head().header.number));
    // The time is that of the pending block, which no dump has.
    let pinned = View::new(Arc::clone(chain), Arc::new(cache.pinned()?), 0);
    let pinned = pinned.cancelled_by(cancel.clone());
    let traces = |block: &BlockRecord| loaded_or_recorded(&pinned, cache, block, stopwatch);
    let (chain, archive): (&Chain, &Archive) = (chain, pinned.archive());
    write_buffered((chain, archive, &traces), options, cancel, out)
}

/// Returns the loaded traces of a block, and executes it for the others while `stopwatch` allows it. `cache` keeps them.
fn loaded_or_recorded(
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
