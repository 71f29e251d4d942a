//! Finds out why a call or a transaction failed by executing it again, so successful executions pay no overhead.

use super::{
    explanations::{self, Failure, FailureDetail},
    kept_failures::KeptContext,
    meter,
    narration::names_in,
    traces::{find_transaction, run_traced, with_block},
};
use crate::{
    context::{
        call::{Call, RpcResult},
        execution::{at, call_gas},
        writers::{Start, Writers, version_at},
    },
    protocol::error::{Explanation, Finding, RpcError},
};
use alloy::{consensus::Transaction as _, eips::BlockId, primitives::B256};
use praline_chain::{
    block::BlockRecord,
    command::Write,
    evm::{
        bundle::Failures,
        call::call as run_call,
        trace::{
            self, TracedCall, batches,
            failed_run::{self, Detail, End, Frame},
        },
    },
    view::View,
};
use praline_solidity::{Cause, Project, StackTrace, explain};
use std::sync::Arc;

/// Whether a failed check is explained. The constant keeps that code out of the node for tabs.
const HAS_VALUES: bool = cfg!(feature = "server");

const PART_FAILED: &str = "a call has failed";

/// How much of a run is explained.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Depth {
    Stack,
    /// Also the values that decided its failure, and the failed items of a batch.
    Values,
    /// Also the failures that it has caught, even if it has succeeded.
    Caught,
}

impl Depth {
    fn detail(self) -> Detail {
        if HAS_VALUES && self != Self::Stack {
            Detail::Values
        } else {
            Detail::Path
        }
    }

    /// Returns whether an outermost frame has something to explain.
    pub(crate) fn concerns(self, root: &Frame) -> bool {
        root.has_failure() || (self == Self::Caught && !root.caught.is_empty())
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
    depth: Depth,
) -> Result<Option<StackTrace>, RpcError> {
    let own = call.clone();
    run_traced(call, None, move |view, limits, _| {
        let (record, index) = find_transaction(view, hash, limits)?;
        if depth != Depth::Caught && !may_have_failure(&record, index) {
            return Ok(None);
        }
        let frame = with_block(view, &record, |block| {
            Ok(failed_run::run_transaction(
                depth.detail(),
                block,
                index,
                limits,
            )?)
        })?;
        let Some(frame) = frame.filter(|frame| depth.concerns(frame)) else {
            return Ok(None);
        };

        let writers = Writers::new(view, limits, Start::Transaction(&record, index));
        let project = own.lookup().project(view);
        trace_of(&own, &frame, &project, Some(record.hash), writers, depth).map(Some)
    })
    .await
}

/// Does the same for a call, and also returns what it needs to run again.
pub(crate) async fn of_call(
    call: &Call,
    traced: Arc<TracedCall>,
    id: BlockId,
    depth: Depth,
) -> Result<Option<(StackTrace, KeptContext)>, RpcError> {
    let own = call.clone();
    let call_gas = call_gas(call, traced.request.gas);
    run_traced(call, None, move |view, limits, _| {
        at(view, id, call_gas, |context| {
            let version = version_at(view, id);
            let (frame, kept) = KeptContext::record(view, version, context, |context| {
                failed_run::run_call(depth.detail(), context, &traced, limits)
            });
            let Some(frame) = frame?.filter(|frame| depth.concerns(frame)) else {
                return Ok(None);
            };

            let writers = Writers::new(view, limits, Start::Call(&traced, version));
            let is_older = depth != Depth::Stack && version != Some(view.chain().version());
            let block = is_older.then(|| Some(view.block(id).ok()??.hash)).flatten();
            let project = own.lookup().project(view);
            Ok(Some((
                trace_of(&own, &frame, &project, block, writers, depth)?,
                kept,
            )))
        })
    })
    .await
}

/// Returns the stack trace of a frame, with its values if they were recorded. Their names are those
/// after a block, and come from the local state, so that a fork fetches no facts for them.
fn trace_of(
    call: &Call,
    frame: &Frame,
    project: &Project,
    block: Option<B256>,
    writers: Writers<'_>,
    depth: Depth,
) -> Result<StackTrace, RpcError> {
    if !HAS_VALUES || (frame.operations.is_none() && frame.end != End::Success) {
        return Ok(explain(frame, project));
    }
    names_in(call, &call.local_view(), project, block, |names| {
        Ok(writers.explain(frame, project, names, depth == Depth::Caught))
    })
}

/// Measures a call that failed with `error`, and begins to explain it. The call waits for that only
/// if its error names the cause.
pub(crate) async fn report_call(
    call: &Call,
    traced: Arc<TracedCall>,
    id: BlockId,
    mut error: RpcError,
) -> RpcError {
    let Some(data) = error.failure_data().filter(|_| call.explains_failures()) else {
        return error;
    };
    meter::count_call(call, &traced, id, true).await;

    let failure = Failure::new(Arc::clone(&traced), id, Some(data.clone()));
    let explanation = match call.first_run() {
        Some(first) => Some(explain_repetition(call, first, failure).await),
        None => report_failure(call, failure).await,
    };
    if names_cause(call) {
        let cause = if let Some(own) = explanation.clone().filter(|it| !it.is_borrowed) {
            match own.finished().await {
                Finding::Explained(explained) => Some(shown_cause(call, &explained.trace)),
                Finding::Prevented(_) | Finding::Nothing => None,
            }
        } else {
            let found = of_call(call, traced, id, Depth::Stack).await.ok().flatten();
            let same = found.filter(|(trace, _)| trace.data == data);
            same.map(|(trace, _)| shown_cause(call, &trace))
        };
        if let Some(cause) = cause {
            error = error.inferring(cause);
        }
    }
    match explanation {
        Some(explanation) => error.explained_by(explanation),
        None => error,
    }
}

/// Explains the failure of a call that a revert has made run again, unless its first run has.
async fn explain_repetition(call: &Call, first: &RpcResult, failure: Failure) -> Explanation {
    let first = first.as_ref().err();
    let same = first.filter(|error| error.failure_data().as_ref() == Some(&failure.data));
    if let Some(earlier) = same.and_then(RpcError::explanation)
        && (earlier.is_borrowed
            || matches!(earlier.clone().finished().await, Finding::Explained(_)))
    {
        return earlier;
    }
    explanations::begin(call, failure).await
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
                Ok(run_call(context, &asked.request, None, None, true).console)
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
        let explanation = report_failure(call, Failure::new(traced, id, Some(data))).await;
        print_inside_success(call, explanation, PART_FAILED.to_owned()).await;
    }
}

/// Reports the failed items of a batch, such as the reads that wagmi sends through Multicall3.
pub(crate) async fn report_items(call: &Call, traced: Arc<TracedCall>, id: BlockId) {
    if call.printer().prints_failures() {
        let explanation = report_failure(call, Failure::new(traced, id, None)).await;
        print_inside_success(call, explanation, PART_FAILED.to_owned()).await;
    }
}

/// Prints a failure inside a request that succeeds, which the log of requests would not show.
pub(crate) async fn print_inside_success(
    call: &Call,
    explanation: Option<Explanation>,
    message: String,
) {
    if let Some(explanation) = explanation
        && call.is_reported()
        && let Some(narrator) = &call.context.printer.narrator
    {
        let method = call.method;
        explanations::print_when_finished(call, narrator, explanation, move |narrator, detail| {
            if let Some(detail @ FailureDetail::Explained(_)) = detail {
                narrator.explained(method, "[…]", &message, detail);
            }
        })
        .await;
    }
}

/// Begins to explain a failure, unless its call is left out of the log.
async fn report_failure(call: &Call, failure: Failure) -> Option<Explanation> {
    if !call.is_reported() {
        return None;
    }
    Some(explanations::begin(call, failure).await)
}

/// Returns whether the errors of calls name the causes that the artifacts give.
pub(crate) fn names_cause(call: &Call) -> bool {
    call.node.conventions.infers_causes && call.node.debugger.contracts.may_know()
}

/// Returns the cause for the caller's error. Without the right to names, it is what the data alone says.
pub(crate) fn shown_cause(call: &Call, trace: &StackTrace) -> Cause {
    match trace.cause_by_abis() {
        Cause::CustomError { .. } if !call.may_read_names() => Cause::of_revert(&trace.data),
        cause => cause,
    }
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
