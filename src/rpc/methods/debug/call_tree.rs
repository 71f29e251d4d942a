//! `debug_callTree`: what happened inside an execution, for the explorer and for `praline trace`.
//! It shows the sources of a project that may be private, so it needs the same rights as the
//! artifacts.

use super::stack_trace::HashOrCall;
use crate::{
    context::{
        call::{Call, RpcResult, is_pending},
        execution::{at, call_gas},
        writers::{Start, Writers, version_at},
    },
    debugger::{
        failures::may_have_failure,
        kept_failures::{FailedCall, FailureId},
        traces::{find_transaction, run_traced, with_block},
    },
    methods::{
        eth::call_defaults::complete_call,
        forked::with_facts,
        table::{Method, methods},
    },
    protocol::{
        error::RpcError,
        format::{self, Json, Object, call_tree::tree_fields, tree_text::tree_text},
        limits::CallGas,
        params::{Argument, Fields, Input},
    },
};
use alloy::{eips::BlockId, primitives::B256};
use praline_chain::{
    evm::{
        call::CallContext,
        trace::{
            TraceLimits, TracedCall,
            costs::Costs,
            effects::{self, FrameEffects},
            failed_run::{self, Detail},
        },
    },
    view::View,
};
use praline_solidity::{Cause, Decoder, Narrative, Project, StackTrace, call_tree::call_tree};
use std::sync::Arc;

/// The choice keeps the tree's code out of the node for tabs. An early return would not, because
/// the compiler keeps all states of an async function.
pub(super) const METHODS: &[Method] = if cfg!(feature = "server") {
    methods![names beside_reads own "debug_callTree" => tree;]
} else {
    methods![names beside_reads own "debug_callTree" => refuse_in_tab;]
};

const NOT_OF_FORK: &str = "transaction not found in the fork's own blocks; to trace one of the upstream node, start with `--fork-transaction-hash`";

enum Execution {
    Kept(FailureId),
    Given(HashOrCall),
}

impl Argument for Execution {
    fn read(json: Input<'_>) -> Result<Self, String> {
        FailureId::read(json)
            .map(Self::Kept)
            .or_else(|_| HashOrCall::read(json).map(Self::Given))
    }
}

#[derive(Default)]
struct TreeOptions {
    /// The overrides of a call, without its request.
    overrides: TracedCall,
    tx_index: Option<u64>,
    width: Option<u64>,
    shows_libraries: bool,
    with_caught: bool,
}

impl Argument for TreeOptions {
    fn read(json: Input<'_>) -> Result<Self, String> {
        let fields = Fields::parse(json)?;
        Ok(Self {
            overrides: TracedCall {
                state: fields.get(&["stateOverrides"])?,
                block: fields.get(&["blockOverrides"])?,
                ..TracedCall::default()
            },
            tx_index: fields.get(&["txIndex"])?,
            width: fields.get(&["width"])?,
            shows_libraries: fields.flag("libraries")?,
            with_caught: fields.flag("caught")?,
        })
    }
}

async fn refuse_in_tab(
    _: Call,
    _: Execution,
    _: Option<BlockId>,
    _: Option<TreeOptions>,
) -> RpcResult {
    Err(RpcError::server(
        "a node in a browser tab does not trace internal functions",
    ))
}

async fn tree(
    call: Call,
    execution: Execution,
    block: Option<BlockId>,
    options: Option<TreeOptions>,
) -> RpcResult {
    let TreeOptions {
        overrides,
        tx_index,
        width,
        shows_libraries,
        with_caught,
    } = options.unwrap_or_default();
    let tree = match execution {
        Execution::Given(_) if with_caught => {
            return Err(RpcError::invalid_argument(
                2,
                "`caught` applies only to the id of a failure; use `debug_stackTrace`",
            ));
        }
        Execution::Given(HashOrCall::Call(request)) => {
            let (asked, block) = (
                TracedCall {
                    request: request.0,
                    ..overrides
                },
                block.unwrap_or_default(),
            );
            with_facts(&call, |call| of_call(call, asked.clone(), block, tx_index)).await?
        }
        _ if overrides.state.is_some() || overrides.block.is_some() || tx_index.is_some() => {
            return Err(RpcError::invalid_argument(
                2,
                "overrides and `txIndex` apply only to a call",
            ));
        }
        Execution::Given(HashOrCall::Hash(hash)) => {
            with_facts(&call, |call| of_transaction(call, hash)).await?
        }
        Execution::Kept(id) => with_facts(&call, |call| of_failure(call, id, with_caught)).await?,
    };
    let Some(width) = width else { return Ok(tree) };
    call.run(move || {
        let text = tree_text(
            tree.as_bytes(),
            usize::try_from(width).unwrap_or(usize::MAX),
            shows_libraries,
        );
        let text = Json::text(&text.map_err(|error| RpcError::internal(error.to_string()))?);
        Ok(Json::raw(
            [br#"{"text":"#, text.as_bytes(), b",", &tree.as_bytes()[1..]].concat(),
        ))
    })
    .await
}

async fn of_transaction(call: Call, hash: B256) -> RpcResult {
    let lookup = call.lookup();
    run_traced(&call, None, move |view, limits, _| {
        if view.chain().fork().is_some() && view.transaction(hash)?.is_none() {
            return Err(RpcError::server(NOT_OF_FORK));
        }
        let (record, index) = find_transaction(view, hash, limits)?;
        let has_failed = may_have_failure(&record, index);
        let (recorded, failure) = with_block(view, &record, |block| {
            let failure = has_failed
                .then(|| failed_run::of_transaction(Detail::Values, block, index, limits));
            Ok((
                effects::of_transaction(block, index, limits)?,
                failure.and_then(Result::ok).flatten(),
            ))
        })?;
        // A proxy may have had another implementation then.
        at(view, record.hash.into(), CallGas::default(), |context| {
            let (project, start) = (lookup.project(view), Start::Transaction(&record, index));
            let trace = failure
                .map(|frame| explain_in((view, limits), context, start, &frame, &project, false));
            Ok(json(&recorded, view, context, &project, |o| {
                stack_trace_field(o, trace);
            }))
        })
    })
    .await
}

async fn of_call(call: Call, asked: TracedCall, id: BlockId, tx_index: Option<u64>) -> RpcResult {
    if is_pending(id) && tx_index.is_some() {
        return Err(RpcError::server(
            "`txIndex` needs a mined block, not `pending`",
        ));
    }
    let asked = complete_call(&call, asked, id).await?;
    let (lookup, call_gas) = (call.lookup(), call_gas(&call, asked.request.gas));
    run_traced(&call, None, move |view, limits, _| {
        at(view, id, call_gas, |context| {
            let project = lookup.project(view);
            let Some(index) = tx_index else {
                return with_stack_trace(
                    (&asked, version_at(view, id)),
                    (view, limits),
                    context,
                    &project,
                    None,
                );
            };
            let recorded = with_block(view, &view.block_and_state(id)?.block, |block| {
                Ok(effects::of_call(
                    context,
                    &asked,
                    Some((block, index)),
                    limits,
                )?)
            })?;
            Ok(json(&recorded, view, context, &project, |_| {}))
        })
    })
    .await
}

async fn of_failure(call: Call, id: FailureId, with_caught: bool) -> RpcResult {
    let (lookup, failure) = (
        call.lookup(),
        call.node.debugger.kept_failures.get(id, &call.caller)?,
    );
    let archive = Arc::clone(call.backend.archive());
    run_traced(&call, None, move |view, limits, _| {
        failure.context.restore(view, |context| {
            let asked = (&*failure.call, failure.version_in(&archive));
            with_stack_trace(
                asked,
                (view, limits),
                context,
                &lookup.project(view),
                Some((&failure, with_caught)),
            )
        })
    })
    .await
}

/// Returns the tree of a call on a version of the state, with its stack trace if it fails.
fn with_stack_trace(
    (asked, version): (&TracedCall, Option<u64>),
    (view, limits): (&View, TraceLimits<'_>),
    context: &CallContext<'_>,
    project: &Project,
    kept: Option<(&FailedCall, bool)>,
) -> RpcResult {
    let with_caught = kept.is_some_and(|(_, with_caught)| with_caught);
    let kept = kept.map(|(kept, _)| kept);
    let recorded = effects::of_call(context, asked, None, limits)?;
    let failure = failed_run::of_call(Detail::Values, context, asked, limits)?;
    let trace = failure.map(|frame| {
        let mut trace = explain_in(
            (view, limits),
            context,
            Start::Call(asked, version),
            &frame,
            project,
            with_caught,
        );
        // Units and writers come from a state that may be gone.
        if let Some(printed) = kept
            .map(|kept| &kept.trace)
            .filter(|it| it.named_cause.is_some())
        {
            trace.named_cause.clone_from(&printed.named_cause);
            if let (Some(check), Some(earlier)) = (&mut trace.check, &printed.check) {
                check.take_units(earlier);
            }
            trace.caused_by.clone_from(&printed.caused_by);
            if version.is_none() {
                trace.check.clone_from(&printed.check);
                trace.enclosed_by.clone_from(&printed.enclosed_by);
                trace.decided_by.clone_from(&printed.decided_by);
            }
        }
        trace
    });
    Ok(json(&recorded, view, context, project, |o| {
        if let Some(kept) = kept {
            o.text("method", kept.method);
            o.number("time", kept.at_ms);
        }
        stack_trace_field(o, trace);
    }))
}

fn explain_in(
    (view, limits): (&View, TraceLimits<'_>),
    context: &CallContext<'_>,
    start: Start<'_>,
    frame: &failed_run::Frame,
    project: &Project,
    with_caught: bool,
) -> StackTrace {
    let accounts = view.chain().accounts();
    let names = Narrative::new(Decoder::new(project, context), &accounts);
    Writers::new(view, limits, start).explain(frame, project, &names, with_caught)
}

fn stack_trace_field(o: &mut Object<'_>, trace: Option<StackTrace>) {
    if let Some(trace) = trace {
        o.key(if trace.cause == Cause::FailedItems {
            "failedItems"
        } else {
            "stackTrace"
        })
        .extend_from_slice(format::solidity::stack_trace(&trace).as_bytes());
    }
}

fn json(
    (costs, effects): &(Costs, Vec<FrameEffects>),
    view: &View,
    context: &CallContext<'_>,
    project: &Project,
    more_fields: impl FnOnce(&mut Object<'_>),
) -> Json {
    let (tree, accounts) = (call_tree(costs, effects, project), view.chain().accounts());
    let names = Narrative::new(Decoder::new(project, context), &accounts).of_tree(&tree);
    Json::object(|o| {
        o.quantity("blockNumber", context.header.number);
        tree_fields(o, &tree, &names);
        more_fields(o);
    })
}
