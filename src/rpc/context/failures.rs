//! Finds out why a call or a transaction failed by executing it again, so successful executions pay no overhead.

use super::{
    Context,
    call::Call,
    execution::{at, call_gas},
    host::random,
    meter,
    report::{
        kept_failures::{FailedCall, FailureId, KeptContext},
        narration::{debug_link, explanation, local_view, names_in},
    },
    traces::{find_transaction, run_traced, with_block},
    writers::{Start, Writers, version_at},
};
use crate::protocol::error::RpcError;
use alloy::{consensus::Transaction as _, eips::BlockId, primitives::B256};
use praline_chain::{
    block::BlockRecord,
    command::Write,
    evm::{
        bundle::Failures,
        call::call_with_console,
        trace::{
            self, TracedCall, batches,
            failed_run::{self, Detail, End},
        },
    },
    view::View,
};
use praline_solidity::{Cause, Project, StackTrace, explain};
use std::sync::Arc;

/// Whether a failed check is explained. The constant keeps that code out of the node for tabs.
const HAS_VALUES: bool = cfg!(feature = "server");

fn detail(with_values: bool) -> Detail {
    if HAS_VALUES && with_values {
        Detail::Values
    } else {
        Detail::Path
    }
}

/// Returns whether a mined transaction has failed, or may have run a batch with a failed item.
pub(crate) fn may_have_failure(block: &BlockRecord, index: usize) -> bool {
    let receipt = &block.receipts[index].receipt;
    !receipt.status()
        || batches::may_have_failed_item(block.transactions[index].envelope.input(), receipt.logs())
}

/// Returns the stack trace of a mined transaction, or `None` if it and all its items succeeded.
pub(crate) async fn of_transaction(
    call: &Call,
    hash: B256,
    with_values: bool,
) -> Result<Option<StackTrace>, RpcError> {
    let (lookup, own) = (call.lookup(), Arc::clone(&call.context));
    run_traced(call, None, move |view, limits, _| {
        let (record, index) = find_transaction(view, hash, limits)?;
        if !may_have_failure(&record, index) {
            return Ok(None);
        }
        let frame = with_block(view, &record, |block| {
            Ok(failed_run::of_transaction_with(
                detail(with_values),
                block,
                index,
                limits,
            )?)
        })?;
        let Some(frame) = frame else { return Ok(None) };
        let writers = Writers::new(view, limits, Start::Transaction(&record, index));
        trace_of(
            &own,
            &frame,
            &lookup.project(view),
            Some(record.hash),
            writers,
        )
        .map(Some)
    })
    .await
}

/// Does the same for a call, and also returns what it needs to run again.
pub(crate) async fn of_call(
    call: &Call,
    traced: Arc<TracedCall>,
    id: BlockId,
    with_values: bool,
) -> Result<Option<(StackTrace, KeptContext)>, RpcError> {
    let (lookup, own) = (call.lookup(), Arc::clone(&call.context));
    let call_gas = call_gas(call, traced.request.gas);
    run_traced(call, None, move |view, limits, _| {
        at(view, id, call_gas, |context| {
            let version = version_at(view, id);
            let (frame, kept) = KeptContext::record(view, version, context, |context| {
                failed_run::of_call_with(detail(with_values), context, &traced, limits)
            });
            let Some(frame) = frame? else { return Ok(None) };
            let writers = Writers::new(view, limits, Start::Call(&traced, version));
            let is_older = with_values && version != Some(view.chain().version());
            let block = is_older.then(|| Some(view.block(id).ok()??.hash)).flatten();
            Ok(Some((
                trace_of(&own, &frame, &lookup.project(view), block, writers)?,
                kept,
            )))
        })
    })
    .await
}

/// Returns the stack trace of a frame, with its values if they were recorded. Their names are those
/// after a block, and come from the local state, so that a fork fetches nothing for them.
fn trace_of(
    context: &Context,
    frame: &failed_run::Frame,
    project: &Project,
    block: Option<B256>,
    writers: Writers<'_>,
) -> Result<StackTrace, RpcError> {
    if !HAS_VALUES || (frame.operations.is_none() && frame.end != End::Success) {
        return Ok(explain(frame, project));
    }
    names_in(context, &local_view(context), project, block, |names| {
        Ok(writers.explain(frame, project, names))
    })
}

/// Measures a call that failed with `error`, and prints and keeps its stack trace. Returns the
/// error with its cause.
pub(crate) async fn report_call(
    call: &Call,
    traced: Arc<TracedCall>,
    id: BlockId,
    error: RpcError,
) -> RpcError {
    let Some(data) = error.failure_data().filter(|_| call.explains_failures()) else {
        return error;
    };
    meter::count_call(call, &traced, id, true).await;
    match report_failure(call, traced, id, &data).await {
        Some((trace, logged)) => error.explained(shown_cause(call, &trace), logged),
        None => error,
    }
}

/// Does the same for a transaction whose gas the node could not estimate. It will never be mined,
/// so its `console.log` is printed here.
pub(crate) async fn report_estimate(
    call: &Call,
    traced: Arc<TracedCall>,
    error: RpcError,
) -> RpcError {
    let (id, printer) = (BlockId::pending(), call.printer());
    if printer.wants_console() && error.failure_data().is_some() {
        let (asked, call_gas) = (Arc::clone(&traced), call_gas(call, None));
        let lines = call.run_on_view(move |view| {
            at(view, id, call_gas, |context| {
                Ok(call_with_console(context, &asked.request, None, None, true).console)
            })
        });
        printer.print_console(&lines.await.unwrap_or_default());
    }
    report_call(call, traced, id, error).await
}

/// Reports the `console.log` and the failed calls of a sequence, whose request as a whole succeeds.
pub(crate) async fn report_sequence(call: &Call, mut failures: Failures, id: BlockId) {
    call.printer().print_console(&failures.take_console_lines());
    for (traced, data) in failures.calls {
        let traced = Arc::new(traced);
        meter::count_call(call, &traced, id, true).await;
        let reported = report_failure(call, traced, id, &data).await;
        if let (Some(narrator), Some((_, Some(text)))) = (&call.printer().narrator, reported) {
            narrator.explained(call.method, "[…]", "a call has failed", &text);
        }
    }
}

/// Reports the failed items of a batch, such as the reads that wagmi sends through Multicall3.
pub(crate) async fn report_items(call: &Call, traced: Arc<TracedCall>, id: BlockId) {
    if call.printer().prints_failures()
        && let Some((_, Some(text))) = report_failure(call, traced, id, &[]).await
        && let Some(narrator) = &call.printer().narrator
    {
        narrator.explained(call.method, "[…]", "a call has failed", &text);
    }
}

/// Returns the stack trace of a call that has returned `data`, with the text that is still to be logged.
async fn report_failure(
    call: &Call,
    traced: Arc<TracedCall>,
    id: BlockId,
    data: &[u8],
) -> Option<(Arc<StackTrace>, Option<String>)> {
    // The chain may have changed between the two runs.
    let found = of_call(
        call,
        Arc::clone(&traced),
        id,
        call.printer().prints_failures(),
    )
    .await
    .ok()?;
    let (trace, context) = found.filter(|(trace, _)| trace.data[..] == *data)?;
    let trace = Arc::new(trace);
    let failed = Arc::new(FailedCall {
        method: call.method,
        chain: call.chain_name().map(str::to_owned),
        at_ms: call.backend.now_ms(),
        call: Arc::clone(&traced),
        context,
        archive: Arc::downgrade(call.backend.archive()),
        trace: Arc::clone(&trace),
    });
    let kept = call.printer().failed_calls.add(&failed, |earlier| {
        earlier.inspect(|id| call.node.kept_failures.remove(*id));
        let id = earlier.or_else(|| random(&*call.node.host).ok().map(FailureId::new))?;
        // A node in a tab builds no call trees.
        (cfg!(feature = "server") && call.node.kept_failures.add(id, &failed)).then_some(id)
    });
    let link = kept.map(|id| debug_link(call, format_args!("failure/{id}")));
    let logged = explanation(call, traced, &trace, link.unwrap_or_default()).await;
    Some((trace, logged))
}

/// Returns the cause for the caller's error. Without the right to names, it is what the data alone says.
pub(crate) fn shown_cause(call: &Call, trace: &StackTrace) -> Option<Cause> {
    // Whether the node prints must not change an error.
    call.node.contracts.may_know().then(|| match &trace.cause {
        Cause::CustomError { .. } if !call.may_read_names() => Cause::of_revert(&trace.data),
        cause => cause.clone(),
    })
}

/// Returns the call that estimates a write's gas, if it has no limit and its failure is reported.
pub(crate) fn estimated_call(call: &Call, write: &Write) -> Option<Arc<TracedCall>> {
    let (Write::Unsigned(request) | Write::Permitted { request, .. }) = write else {
        return None;
    };
    estimate_of(call, request)
}

/// Does the same for a transaction that is only filled in or signed.
pub(crate) fn estimate_of(
    call: &Call,
    request: &alloy::rpc::types::TransactionRequest,
) -> Option<Arc<TracedCall>> {
    let traced = || TracedCall {
        request: request.clone(),
        ..TracedCall::default()
    };
    let is_reported = call.explains_failures() || call.printer().wants_console();
    (is_reported && request.gas.is_none()).then(|| Arc::new(traced()))
}

/// Returns how a mined transaction failed; `None` if it succeeded or is not mined.
pub(crate) async fn failure_of(
    call: &Call,
    hash: B256,
) -> Result<Option<trace::failure::Failure>, RpcError> {
    run_traced(call, None, move |view, limits, _| {
        let Some((record, index)) = view.transaction(hash)? else {
            return Ok(None);
        };
        if record.receipts[index].receipt.status() {
            return Ok(None);
        }
        with_block(view, &record, |block| {
            Ok(trace::failure::transaction_failure(block, index, limits)?)
        })
    })
    .await
}

/// Returns the reason for a transaction's failure, worded as in anvil.
pub(crate) fn reason_in(
    view: &View,
    record: &BlockRecord,
    index: usize,
    limits: trace::TraceLimits<'_>,
) -> Result<Option<String>, RpcError> {
    with_block(view, record, |block| {
        let failure = trace::failure::transaction_failure(block, index, limits)?;
        Ok(failure.map(|failure| failure.anvil_message()))
    })
}
