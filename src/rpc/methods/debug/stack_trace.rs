//! `debug_stackTrace` and related methods: Solidity stack traces. They show parts of a project that may be private, so
//! they need the same rights as its artifacts.

use crate::{
    context::call::{Call, RpcResult},
    debugger::{
        explanations::finish_due,
        failures::{Depth, of_call, of_transaction},
    },
    methods::{
        eth::call_defaults::complete_call,
        forked::with_facts,
        table::{Method, methods},
    },
    protocol::{
        format::{self, Json},
        params::{Argument, CallRequest, Fields, Input},
    },
};
use alloy::{
    eips::BlockId,
    primitives::{B256, Bytes},
};
use praline_chain::evm::trace::TracedCall;
use praline_solidity::{Cause, locate};
use std::sync::Arc;

pub(super) const METHODS: &[Method] = methods![
    names beside_reads own "debug_stackTrace" => stack_trace;
    names beside_reads "cluster_failedCalls" => failed_calls;
    names beside_reads "cluster_sourceLines" => source_lines;
];

/// The hash of a transaction, or a call.
pub(super) enum HashOrCall {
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

struct StackOptions {
    depth: Depth,
    with_items: bool,
}

impl Argument for StackOptions {
    fn read(json: Input<'_>) -> Result<Self, String> {
        let fields = Fields::parse(json)?;
        let with_check = fields.get(&["check"])?.unwrap_or(true);
        let with_caught = fields.flag("caught")?;
        let with_items = fields.flag("items")? || with_caught;
        let depth = if with_caught {
            Depth::Caught
        } else if with_check || with_items {
            Depth::Values
        } else {
            Depth::Stack
        };
        Ok(Self { depth, with_items })
    }
}

/// Returns a failure's stack trace, or `null` for a success. `block` applies only to a call.
///
/// A fork fetches facts, but never forwards this call, because the upstream node lacks the artifacts.
async fn stack_trace(
    call: Call,
    run: HashOrCall,
    block: Option<BlockId>,
    options: Option<StackOptions>,
) -> RpcResult {
    let with_items = options.as_ref().is_some_and(|options| options.with_items);
    let depth = options.map_or(Depth::Values, |options| options.depth);
    let trace = match run {
        HashOrCall::Hash(hash) => {
            with_facts(&call, |call| async move {
                of_transaction(&call, hash, depth).await
            })
            .await?
        }
        HashOrCall::Call(request) => {
            let traced = &TracedCall {
                request: request.0,
                ..TracedCall::default()
            };
            let id = block.unwrap_or_default();
            let explain = |call| async move {
                let traced = complete_call(&call, traced.clone(), id).await?;
                Ok(of_call(&call, Arc::new(traced), id, depth)
                    .await?
                    .map(|(trace, _)| trace))
            };
            with_facts(&call, explain).await?
        }
    };
    Ok(trace
        .as_ref()
        .filter(|trace| with_items || trace.cause != Cause::FailedItems)
        .map_or_else(Json::null, format::solidity::stack_trace))
}

/// Lists the newest failed calls and estimates of this node, the newest first.
async fn failed_calls(call: Call) -> RpcResult {
    finish_due(&call).await;
    Ok(call.context.printer.failed_calls.json())
}

/// Returns `{file, line, excerpt}` or `null` for each program counter in a code or init code.
async fn source_lines(call: Call, code: Bytes, is_creation: bool, counters: Vec<u64>) -> RpcResult {
    let limit = call.node.limits().source_positions(call.group());
    limit.check(counters.len(), "instructions")?;
    let contracts = Arc::clone(&call.node.debugger.contracts);
    let find = move || Ok(locate(&contracts.project(), &code, is_creation, &counters));
    Ok(format::solidity::locations(&call.run(find).await?))
}
