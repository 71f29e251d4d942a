//! `debug_callTree`: what happened inside an execution, for the explorer and for `praline trace`.
//! It shows the sources of a project that may be private, so it needs the same rights as the
//! artifacts.

use super::stack_trace::HashOrCall;
use crate::{
    context::{
        call::{Call, RpcResult, is_pending},
        execution::{at, call_gas},
        report::kept_failures::FailureId,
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
            failed_run,
        },
    },
    view::View,
};
use praline_solidity::{Decoder, Narrative, Project, call_tree::call_tree, explain};

pub(super) const METHODS: &[Method] = methods![
    names beside_reads own "debug_callTree" => tree;
];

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
        })
    }
}

async fn tree(
    call: Call,
    execution: Execution,
    block: Option<BlockId>,
    options: Option<TreeOptions>,
) -> RpcResult {
    // The constant keeps this code out of the node for tabs.
    if !cfg!(feature = "server") {
        return Err(RpcError::server(
            "a node in a browser tab does not trace internal functions",
        ));
    }
    let TreeOptions {
        overrides,
        tx_index,
        width,
        shows_libraries,
    } = options.unwrap_or_default();
    let tree = match execution {
        Execution::Given(HashOrCall::Call(request)) => {
            let (asked, block) = (
                TracedCall {
                    request: request.0,
                    ..overrides
                },
                block.unwrap_or_default(),
            );
            with_facts(&call, None, |call| {
                of_call(call, asked.clone(), block, tx_index)
            })
            .await?
        }
        _ if overrides.state.is_some() || overrides.block.is_some() || tx_index.is_some() => {
            return Err(RpcError::invalid_argument(
                2,
                "overrides and `txIndex` apply only to a call",
            ));
        }
        Execution::Given(HashOrCall::Hash(hash)) => {
            with_facts(&call, None, |call| of_transaction(call, hash)).await?
        }
        Execution::Kept(id) => with_facts(&call, None, |call| of_failure(call, id)).await?,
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
        let recorded = with_block(view, &record, |block| {
            Ok(effects::of_transaction(block, index, limits)?)
        })?;
        // A proxy may have had another implementation then.
        at(view, record.hash.into(), CallGas::default(), |context| {
            Ok(json(
                &recorded,
                view,
                context,
                &lookup.project(view),
                |_| {},
            ))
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
                return with_stack_trace(&asked, (view, limits), context, &project, |_| {});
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

async fn of_failure(call: Call, id: FailureId) -> RpcResult {
    let (lookup, failure) = (
        call.lookup(),
        call.node.kept_failures.get(id, &call.caller)?,
    );
    run_traced(&call, None, move |view, limits, _| {
        failure.context.restore(view, |context| {
            with_stack_trace(
                &failure.call,
                (view, limits),
                context,
                &lookup.project(view),
                |o| {
                    o.text("method", failure.method);
                    o.number("time", failure.at_ms);
                },
            )
        })
    })
    .await
}

/// Returns the tree of a call, with its stack trace if it fails.
fn with_stack_trace(
    asked: &TracedCall,
    (view, limits): (&View, TraceLimits<'_>),
    context: &CallContext<'_>,
    project: &Project,
    more_fields: impl FnOnce(&mut Object<'_>),
) -> RpcResult {
    let recorded = effects::of_call(context, asked, None, limits)?;
    let failure = failed_run::of_call(context, asked, limits)?;
    Ok(json(&recorded, view, context, project, |o| {
        more_fields(o);
        if let Some(frame) = failure {
            let trace = format::solidity::stack_trace(&explain(&frame, project));
            o.key("stackTrace").extend_from_slice(trace.as_bytes());
        }
    }))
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
