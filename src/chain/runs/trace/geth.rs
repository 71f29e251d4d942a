//! Implements `debug_trace*`: traces transactions, blocks and calls with geth's tracers.

use super::{
    super::call::{CallContext, CallError, WithConsole, executor::CallExecutor},
    TraceError, TracedBlock,
    calls::TransactionPosition,
    limits::{LimitedInspector, TraceLimits},
    replay::{Replay, transaction_environment},
    tracer::{TraceContext, Tracer, TracerOptions},
};
use alloy::rpc::types::{BlockOverrides, TransactionRequest, state::StateOverride};
use praline_chain_core::{
    evm::console::{self, ConsoleRecorder},
    transaction::SignedTransaction,
};
use std::{fmt::Write as _, sync::Arc};

/// Traces a transaction of a block (`debug_traceTransaction`), as JSON.
pub fn trace_transaction(
    block: &TracedBlock<'_>,
    index: usize,
    options: &TracerOptions,
    limits: TraceLimits<'_>,
) -> Result<String, TraceError> {
    let mut replay = Replay::new(block)?;
    replay.advance(block, index, limits)?;
    limits.stopwatch.restart();
    one(&mut replay, block, index, options, limits, 0)
}

/// Traces all transactions of a block (`debug_traceBlock…`), as a JSON list of `{txHash, result}`.
pub fn trace_block(
    block: &TracedBlock<'_>,
    options: &TracerOptions,
    limits: TraceLimits<'_>,
) -> Result<String, TraceError> {
    let mut replay = Replay::new(block)?;
    list_of_block(block.transactions, limits, &mut |index, bytes| {
        one(&mut replay, block, index, options, limits, bytes)
    })
}

/// Returns a JSON list of `{txHash, result}`. `trace` gets a transaction's index and the size of the list so far.
pub(super) fn list_of_block(
    transactions: &[Arc<SignedTransaction>],
    limits: TraceLimits<'_>,
    trace: &mut dyn FnMut(usize, usize) -> Result<String, TraceError>,
) -> Result<String, TraceError> {
    let mut out = String::from("[");
    for (index, transaction) in transactions.iter().enumerate() {
        limits.next_transaction()?;
        let (member, text) = match trace(index, out.len()) {
            Ok(text) => ("result", text),
            // As in geth, a script that fails for one transaction still traces the others.
            Err(TraceError::JavaScript(problem)) => ("error", serde_json::to_string(&problem)?),
            Err(error) => return Err(error),
        };
        let comma = if index == 0 { "" } else { "," };
        let hash = transaction.hash();
        // Writing to a String cannot fail.
        let _ = write!(out, r#"{comma}{{"txHash":"{hash}","{member}":{text}}}"#);
        limits.check(out.len())?;
    }
    out.push(']');
    Ok(out)
}

/// Traces a transaction and applies its changes.
fn one(
    replay: &mut Replay<'_>,
    block: &TracedBlock<'_>,
    index: usize,
    options: &TracerOptions,
    limits: TraceLimits<'_>,
    bytes_before: usize,
) -> Result<String, TraceError> {
    let transaction = block.transaction(index)?;
    let tracer = Tracer::new(options, replay.logs)?;
    let limited = LimitedInspector::new(tracer, limits, bytes_before);
    let (outcome, limited) = replay.inspect(transaction, limited)?;
    let (environment, database) = replay.parts();
    let text = limited.tracer.finish(&TraceContext {
        outcome: &outcome,
        transaction: &transaction_environment(transaction),
        block: &environment.block_env,
        has_state_gas: block.spec.rules(block.header).has_state_gas(),
        database,
        position: TransactionPosition {
            block_hash: block.hash,
            block_number: block.header.number,
            transaction_hash: Some(*transaction.hash()),
            transaction_index: index as u64,
        },
        limits,
    });
    replay.commit(outcome);
    let text = text?;
    limits.check(bytes_before + text.len())?;
    Ok(text)
}

/// A call to trace, with overrides.
#[derive(Clone, Debug, Default)]
pub struct TracedCall {
    /// The call.
    pub request: TransactionRequest,
    /// Overridden accounts.
    pub state: Option<StateOverride>,
    /// Overridden fields of the block.
    pub block: Option<BlockOverrides>,
}

/// Prepares a call, which may run before the transaction with an index in a block. Also returns the
/// number of logs before it.
pub(super) fn executor_before<'a>(
    context: &'a CallContext<'a>,
    call: &TracedCall,
    before: Option<(&TracedBlock<'a>, u64)>,
    limits: TraceLimits<'_>,
) -> Result<(CallExecutor<'a>, u64), TraceError> {
    limits.stopwatch.restart();
    let (state, block) = (call.state.as_ref(), call.block.as_ref());
    let Some((traced, index)) = before else {
        return Ok((CallExecutor::new(context, &call.request, state, block)?, 0));
    };
    let count = usize::try_from(index).unwrap_or(usize::MAX);
    if count >= traced.transactions.len() && index > 0 {
        return Err(traced.no_transaction(index));
    }
    let mut replay = Replay::new(traced)?;
    replay.advance(traced, count, limits)?;
    let logs = replay.logs;
    let executor =
        CallExecutor::with_database(replay.into_database(), context, &call.request, state, block)?;
    Ok((executor, logs))
}

/// Traces a call (`debug_traceCall`), as JSON. `before`: the block and the index of the transaction before which the
/// call runs; by default it runs on the state of `context`.
pub fn trace_call(
    context: &CallContext<'_>,
    call: &TracedCall,
    before: Option<(&TracedBlock<'_>, u64)>,
    options: &TracerOptions,
    limits: TraceLimits<'_>,
) -> Result<WithConsole<String>, TraceError> {
    let (mut executor, first_log) = executor_before(context, call, before, limits)?;
    let gas = context.gas_limit(&call.request);
    let mut limited = LimitedInspector::new(Tracer::new(options, first_log)?, limits, 0);
    let outcome = executor.inspect_changes(gas, &mut limited);
    let outcome = outcome.map(|(outcome, _)| outcome);
    if let Some(error) = limited.error() {
        return Err(error);
    }
    let outcome = outcome.map_err(failed)?;
    let mut console = Vec::new();
    if console::is_touched(&outcome.state) {
        let (_, recorder) = executor.inspect(gas, ConsoleRecorder::default())?;
        console = recorder.into_lines();
    }
    let number = context.header.number;
    let has_state_gas = executor.rules.has_state_gas();
    let (block, transaction, database) = executor.parts();
    let mut transaction = transaction.clone();
    transaction.gas_limit = gas;
    let text = limited.tracer.finish(&TraceContext {
        outcome: &outcome,
        transaction: &transaction,
        block,
        has_state_gas,
        database,
        position: TransactionPosition {
            block_number: number,
            ..TransactionPosition::default()
        },
        limits,
    })?;
    limits.check(text.len())?;
    Ok(WithConsole {
        result: text,
        console,
    })
}

/// Converts the error of a call that cannot be executed.
pub(super) fn failed(error: CallError) -> TraceError {
    match error {
        CallError::Rejected(rejection) => TraceError::Execution(rejection.to_string()),
        other => TraceError::Call(other),
    }
}
