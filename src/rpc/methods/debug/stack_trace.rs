//! `debug_stackTrace` and related methods: Solidity stack traces. They show parts of a project that may be private, so
//! they need the same rights as its artifacts.
//!
//! A failure is explained by a second run, so that runs that succeed cost nothing.

use super::trace::{find_transaction, run_traced, with_block};
use crate::{
    context::{
        call::{Call, RpcResult},
        failed_calls::FailedCall,
    },
    methods::{
        eth::call::at,
        forked::with_facts,
        table::{Method, methods},
    },
    protocol::{
        error::{ErrorProfile, RpcError},
        format::{self, Json},
        params::{Argument, CallRequest, Input},
    },
};
use alloy::{
    eips::BlockId,
    primitives::{B256, Bytes},
};
use praline_chain::{
    command::Write,
    evm::trace::{TracedCall, failed_run},
};
use praline_solidity::{Artifacts, Project, StackTrace, explain, locate};
use std::sync::Arc;

pub(super) const METHODS: &[Method] = methods![
    admin beside_reads own "debug_stackTrace" => stack_trace;
    admin beside_reads "cluster_failedCalls" => failed_calls;
    admin beside_reads "cluster_sourceLines" => source_lines;
];

/// The hash of a transaction, or a call.
enum HashOrCall {
    Hash(B256),
    Call(Box<CallRequest>),
}

impl Argument for HashOrCall {
    fn read(json: Input<'_>) -> Result<Self, String> {
        if json.starts_with('{') {
            Argument::read(json).map(|call| Self::Call(Box::new(call)))
        } else {
            Argument::read(json).map(Self::Hash)
        }
    }
}

/// Returns `{kind, message, text, frames, data}`, or `null` for a success. The block is that of a call.
///
/// A fork fetches facts, but never forwards this call, because the upstream node lacks the artifacts.
async fn stack_trace(call: Call, run: HashOrCall, block: Option<BlockId>) -> RpcResult {
    let trace = match run {
        HashOrCall::Hash(hash) => {
            with_facts(&call, None, |call| async move {
                of_transaction(&call, hash).await
            })
            .await?
        }
        HashOrCall::Call(request) => {
            let traced = &Arc::new(TracedCall {
                request: request.0,
                ..TracedCall::default()
            });
            let id = block.unwrap_or_default();
            let explain = |call| async move { of_call(&call, Arc::clone(traced), id).await };
            with_facts(&call, None, explain).await?
        }
    };
    Ok(trace
        .as_ref()
        .map_or_else(Json::null, format::solidity::stack_trace))
}

/// Lists the newest failed calls and estimates of this node, the newest first.
async fn failed_calls(call: Call) -> RpcResult {
    Ok(call.context.printer.failed_calls.json())
}

/// Returns `{file, line, excerpt}` or `null` for each program counter in a code or init code.
async fn source_lines(call: Call, code: Bytes, is_creation: bool, counters: Vec<u64>) -> RpcResult {
    let limit = call.node.limits.source_positions(call.group());
    limit.check(counters.len(), "instructions")?;
    let artifacts = call.node.artifacts.clone();
    let find = move || {
        Ok(locate(
            &project(artifacts.as_ref()),
            &code,
            is_creation,
            &counters,
        ))
    };
    Ok(format::solidity::locations(&call.run(find).await?))
}

fn project(artifacts: Option<&Artifacts>) -> Arc<Project> {
    artifacts.map(Artifacts::project).unwrap_or_default()
}

/// Explains a mined transaction; `None`: it succeeded.
pub(crate) async fn of_transaction(
    call: &Call,
    hash: B256,
) -> Result<Option<StackTrace>, RpcError> {
    let artifacts = call.node.artifacts.clone();
    run_traced(call, None, move |view, limits, _| {
        let (record, index) = find_transaction(view, hash)?;
        let frame = with_block(view, &record, |block| {
            Ok(failed_run::of_transaction(block, index, limits)?)
        })?;
        Ok(frame.map(|frame| explain(&frame, &project(artifacts.as_ref()))))
    })
    .await
}

async fn of_call(
    call: &Call,
    traced: Arc<TracedCall>,
    id: BlockId,
) -> Result<Option<StackTrace>, RpcError> {
    let artifacts = call.node.artifacts.clone();
    run_traced(call, None, move |view, limits, server| {
        let frame = at(view, id, server.call_gas, |context| {
            Ok(failed_run::of_call(context, &traced, limits)?)
        })?;
        Ok(frame.map(|frame| explain(&frame, &project(artifacts.as_ref()))))
    })
    .await
}

/// Prints and keeps the stack trace of a call that failed with `error`, if the node has artifacts. Returns the error
/// with its cause.
pub(crate) async fn report_call(
    call: &Call,
    traced: Arc<TracedCall>,
    id: BlockId,
    error: RpcError,
) -> RpcError {
    let Some(data) = error
        .failure_data()
        .filter(|_| call.node.artifacts.is_some())
    else {
        return error;
    };
    // The chain may have changed between the two runs.
    let trace = of_call(call, Arc::clone(&traced), id).await.ok().flatten();
    let Some(trace) = trace.filter(|trace| trace.data == data) else {
        return error;
    };
    let request = &traced.request;
    let failed = FailedCall {
        method: call.method,
        at_ms: call.backend.now_ms(),
        from: request.from,
        to: request.to.and_then(|to| to.to().copied()),
        input: request.input.input().cloned().unwrap_or_default(),
    };
    call.printer().failed_calls.add(&failed, &trace);
    call.printer().print_stack_trace(&trace);
    error.explained(trace.cause)
}

/// Returns the call that estimates a write's gas, if the write has no gas limit and the node has artifacts.
pub(crate) fn estimated_call(call: &Call, write: &Write) -> Option<Arc<TracedCall>> {
    let (Write::Unsigned(request) | Write::Permitted { request, .. }) = write else {
        return None;
    };
    let traced = || TracedCall {
        request: (**request).clone(),
        ..TracedCall::default()
    };
    (call.node.artifacts.is_some() && request.gas.is_none()).then(|| Arc::new(traced()))
}

/// Adds the cause to the error of a mined transaction, if the error profile shows it.
pub(crate) async fn with_cause(call: &Call, hash: B256, error: RpcError) -> RpcError {
    if call.node.errors != ErrorProfile::Hardhat || call.node.artifacts.is_none() {
        return error;
    }
    match of_transaction(call, hash).await {
        Ok(Some(trace)) => error.explained(trace.cause),
        _ => error,
    }
}
