//! Implements `eth_callMany` (Erigon's method, in reth's form): runs calls one after the other, each on the changes of
//! those before it.

use super::Failures;
use crate::{
    call::{CallContext, CallError, executor::CallExecutor, reason::revert_bytes, request},
    database::StateDatabase,
    trace::{TraceError, TraceLimits, TracedBlock, replay_to},
};
use alloy::{
    consensus::Header,
    primitives::Bytes,
    rpc::types::{BlockOverrides, TransactionRequest, state::StateOverride},
};
use praline_chain_core::evm::console;
use revm::{DatabaseCommit as _, context::result::ExecutionResult, inspector::NoOpInspector};

/// Seconds between the blocks of two bundles (reth).
const SECONDS_A_BLOCK: u64 = 12;

/// Calls in one block.
#[derive(Clone, Debug, Default)]
pub struct CallBundle {
    /// The calls.
    pub calls: Vec<TransactionRequest>,
    /// Overridden fields of the block.
    pub block: Option<BlockOverrides>,
}

/// Runs all bundles, and returns the result of each call.
///
/// The first bundle runs in the block of `context`, each further one in the next block. `state`: overrides for all
/// calls. `after`: a block and the number of its transactions that are replayed first; by default the state is that of
/// `context`.
///
/// `failures` receives the calls that fail.
pub fn call_many(
    context: &CallContext<'_>,
    bundles: &[CallBundle],
    state: Option<&StateOverride>,
    after: Option<(&TracedBlock<'_>, usize)>,
    limits: TraceLimits<'_>,
    failures: &mut Failures,
) -> Result<Vec<Vec<Result<Bytes, CallError>>>, TraceError> {
    let mut database = match after {
        Some((block, count)) => replay_to(block, count, limits)?,
        None => StateDatabase::new(context.state, context.block_hash, context.cancel),
    };
    let headers = headers(context.header, bundles.len());
    let (mut overrides, mut bytes) = (state, 0);
    let mut all = Vec::with_capacity(bundles.len());
    for (bundle, header) in bundles.iter().zip(&headers) {
        let context = CallContext { header, ..*context };
        let mut results = Vec::with_capacity(bundle.calls.len());
        for call in &bundle.calls {
            limits.stopwatch.restart();
            if let Err(rejection) = request::transaction(call, context.chain_id) {
                results.push(Err(rejection.into()));
                continue;
            }
            let block = bundle.block.as_ref();
            let mut executor =
                CallExecutor::with_database(database, &context, call, overrides.take(), block)?;
            if let Some(state) = state {
                executor.keep_precompiles(state)?;
            }
            let result = run_call(&mut executor, call, &context, limits, failures);
            database = executor.into_database();
            let (result, changes) = match result {
                Ok((output, changes)) => (Ok(output), Some(changes)),
                Err(Failed::Call(error, changes)) => (Err(*error), changes),
                Err(Failed::All(error)) => return Err(error),
            };
            if let Some(changes) = changes {
                database.commit(changes);
            }
            limits.check_state(&database)?;
            bytes += match &result {
                Ok(output) => 2 * output.len(),
                Err(CallError::Reverted { data, .. }) => revert_bytes(data),
                Err(_) => 0,
            };
            limits.check(bytes)?;
            results.push(result);
        }
        all.push(results);
    }
    Ok(all)
}

/// Returns the headers of `count` blocks, beginning with `first`.
fn headers(first: &Header, count: usize) -> Vec<Header> {
    let next = |header: &Header| {
        let mut header = header.clone();
        header.number = header.number.saturating_add(1);
        header.timestamp = header.timestamp.saturating_add(SECONDS_A_BLOCK);
        header.slot_number = header.slot_number.map(|slot| slot.saturating_add(1));
        Some(header)
    };
    std::iter::successors(Some(first.clone()), next)
        .take(count)
        .collect()
}

type Changes = alloy::primitives::map::AddressMap<revm::state::Account>;

/// An error of one call or of the whole request.
enum Failed {
    /// The call failed. The changes are its nonce and its fees.
    Call(Box<CallError>, Option<Changes>),
    All(TraceError),
}

fn run_call(
    executor: &mut CallExecutor<'_>,
    call: &TransactionRequest,
    context: &CallContext<'_>,
    limits: TraceLimits<'_>,
    failures: &mut Failures,
) -> Result<(Bytes, Changes), Failed> {
    let gas = context.gas_limit(call);
    let outcome = executor.inspect_changes(gas, NoOpInspector {});
    if limits.stopwatch.is_over() {
        return Err(Failed::All(TraceError::Timeout));
    }
    let (outcome, _) = outcome.map_err(|error| match error {
        CallError::State(error) => Failed::All(TraceError::State(error)),
        error => Failed::Call(Box::new(error), None),
    })?;
    if console::is_touched(&outcome.state) {
        // The same run has just succeeded.
        let _ = executor.inspect(gas, &mut failures.console);
    }
    executor.transaction.gas_limit = gas;
    let (block, transaction, _) = executor.parts();
    failures.note(block, transaction, &outcome);
    match outcome.result {
        ExecutionResult::Success { output, .. } => Ok((output.into_data(), outcome.state)),
        failed => {
            let error = executor.failure(failed, gas);
            Err(Failed::Call(Box::new(error), Some(outcome.state)))
        }
    }
}
