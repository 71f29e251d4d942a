//! Read-only calls: `eth_call`, `eth_estimateGas`, `eth_createAccessList`.

use super::call_defaults;
use crate::{
    context::{
        call::{Call, RpcResult},
        execution::{at, call_gas},
    },
    debugger::{
        failures::{print_inside_success, report_call, report_items},
        meter, missing_code,
        narration::{local_view, with_names},
        printer::CAN_PRINT,
    },
    methods::table::{FromParam, Method, Parameter, methods},
    protocol::{
        error::{Cause, RpcError},
        format::{Json, access_list},
        params::{CallRequest, Fields, Params},
    },
};
use alloy::{
    eips::BlockId,
    primitives::TxKind,
    rpc::types::{BlockOverrides, TransactionRequest, state::StateOverride},
};
use praline_chain::{
    Chain,
    evm::{
        call::{self, CallContext, CallError, CallResult, LaterBlocks},
        trace::{
            TracedCall, batches::call_has_failed_item, failure::call_failure, tree::call_with_tree,
        },
    },
};
use std::sync::Arc;

pub(super) const METHODS: &[Method] = methods![
    read state "eth_call" => eth_call;
    read state "eth_estimateGas" => estimate_gas;
    read state "eth_createAccessList" => create_access_list;
];

/// The block overrides of a call. Two of them are allowed in `eth_simulateV1` only, as in geth.
struct CallBlock(Option<BlockOverrides>);

impl FromParam for CallBlock {
    const PARAMETER: Parameter = <Option<BlockOverrides> as FromParam>::PARAMETER;

    fn from_param(params: &Params<'_>, index: usize) -> Result<Self, RpcError> {
        let overrides = params.optional(index)?;
        let fields = params
            .input(index)
            .and_then(|json| Fields::parse(json).ok());
        for name in ["beaconRoot", "withdrawals"] {
            let fields = fields.as_ref();
            if fields.is_some_and(|fields| fields.raw(&[name]).is_some()) {
                return Err(RpcError::server(format!(
                    "block override \"{name}\" is not supported for this RPC method"
                )));
            }
        }
        Ok(Self(overrides))
    }
}

/// Runs [`at`] on a blocking thread.
async fn run_at<T: Send + 'static>(
    call: &Call,
    id: BlockId,
    named_gas: Option<u64>,
    run: impl FnOnce(&CallContext<'_>) -> Result<T, RpcError> + Send + 'static,
) -> Result<T, RpcError> {
    let call_gas = call_gas(call, named_gas);
    call.run_on_view(move |view| at(view, id, call_gas, run))
        .await
}

/// The low-gas fast path: runs a call on this thread, because a thread switch takes longer than most calls. Returns
/// `None` for a call that may take long, such as one that reads old states or block hashes from disk.
async fn run_low_gas(
    call: &Call,
    id: BlockId,
    request: &TransactionRequest,
    state: Option<&StateOverride>,
    block: Option<&BlockOverrides>,
) -> Result<Option<CallResult>, RpcError> {
    if id != BlockId::latest() || block.is_some() || call.printer().tree_style().is_some() {
        return Ok(None);
    }
    let view = call.view().await?;
    let result = at(&view, id, call_gas(call, request.gas), |context| {
        Ok(call::call_briefly(context, request, state))
    })?;
    Ok(result.transpose()?)
}

async fn eth_call(
    call: Call,
    CallRequest(request): CallRequest,
    id: Option<BlockId>,
    state: Option<StateOverride>,
    CallBlock(block): CallBlock,
) -> RpcResult {
    call_defaults::check_call(&call, &request).await?;
    let asked = TracedCall {
        request,
        state,
        block,
    };
    let id = id.unwrap_or_default();
    let asked = Arc::new(call_defaults::complete_call(&call, asked, id).await?);
    match run_call(&call, Arc::clone(&asked), id).await {
        Err(error) => Err(report_call(&call, asked, id, error).await),
        Ok(result) => {
            meter::count_call(&call, &asked, id, false).await;
            if result.output.is_empty() && id.is_latest() && asked.state.is_none() {
                warn_without_code(&call, &asked.request, result.gas_used).await;
            }
            let input = asked.request.input.input().map_or(&[][..], |input| input);
            if call_has_failed_item(input, &result.output) {
                Box::pin(report_items(&call, asked, id)).await;
            }
            Ok(Json::data(result.output))
        }
    }
}

async fn warn_without_code(call: &Call, request: &TransactionRequest, gas_used: u64) {
    if let (Some(TxKind::Call(to)), Some(input)) = (request.to, request.input.input())
        && missing_code::is_suspect(call, to, input, request.value.unwrap_or_default(), gas_used)
        && let view = local_view(call)
        && missing_code::lacks_code(&view, BlockId::latest(), to)
    {
        let (own, input) = (call.clone(), input.clone());
        let warn = move || {
            missing_code::warn(&own, &view, to, &input);
            Ok(())
        };
        // The call has its result whether or not the node has room for this work.
        let _ = Box::pin(call.run(warn)).await;
    }
}

async fn run_call(
    call: &Call,
    asked: Arc<TracedCall>,
    id: BlockId,
) -> Result<CallResult, RpcError> {
    let (state, block) = (asked.state.as_ref(), asked.block.as_ref());
    if let Some(result) = run_low_gas(call, id, &asked.request, state, block).await? {
        return Ok(result);
    }
    let (style, console) = (call.printer().tree_style(), call.printer().wants_console());
    let named = style.map(|style| (style, call.clone()));
    let (called, tree) = run_at(call, id, asked.request.gas, move |context| {
        let (request, state, block) = (&asked.request, asked.state.as_ref(), asked.block.as_ref());
        if let (true, Some((style, named))) = (CAN_PRINT, named) {
            let (called, tree) = with_names(&named, None, |names| {
                let run = call_with_tree(context, request, (state, block), style, Some(names));
                Ok(run?)
            })?;
            return Ok((called, Some(tree)));
        }
        let called = call::call(context, request, state, block, console);
        Ok((called, None))
    })
    .await?;
    call.printer()
        .print_tree(tree.as_deref(), called.result.is_err());
    call.printer().print_console(&called.console);
    Ok(called.result?)
}

/// Estimates at the pending block by default, as anvil and Hardhat do. So the estimate sees the next block's timestamp
/// and base fee, and pooled transactions.
async fn estimate_gas(
    call: Call,
    CallRequest(mut request): CallRequest,
    id: Option<BlockId>,
    state: Option<StateOverride>,
    CallBlock(block): CallBlock,
) -> RpcResult {
    call_defaults::check_call(&call, &request).await?;
    call_defaults::default_sender(&call, &mut request);
    if request.from.is_none() && request.value.is_some_and(|value| !value.is_zero()) {
        // A price would limit the estimate to the sender's balance, and the client has not chosen a sender yet.
        request.gas_price = None;
        (request.max_fee_per_gas, request.max_priority_fee_per_gas) = (None, None);
    }
    let id = id.unwrap_or(BlockId::pending());
    if request.gas.is_none() && block.is_none() {
        request.gas = call_defaults::raised_estimate_gas(&call, id).await?;
    }
    let block = match block {
        None if id.is_pending() => call.backend.local().lowered_fee_for(&request),
        block => block,
    };
    let asked = Arc::new(TracedCall {
        request,
        state,
        block,
    });
    match estimate(&call, Arc::clone(&asked), id).await {
        Err(error) => Err(report_call(&call, asked, id, error).await),
        result => result,
    }
}

async fn estimate(call: &Call, asked: Arc<TracedCall>, id: BlockId) -> RpcResult {
    let conventions = call.node.conventions;
    let wants_failure = conventions.locates_failures;
    let console = call.printer().wants_console();
    let (call_gas, now_ms) = (call_gas(call, asked.request.gas), call.now_ms());
    let run = move |chain: &Chain, context: &CallContext<'_>| {
        let (request, state, block) = (&asked.request, asked.state.as_ref(), asked.block.as_ref());
        if !conventions.estimates_unfunded {
            call_defaults::check_value(context, request, state)?;
        }
        // Some clients name the latest block when they estimate a transaction that they will send.
        let later = (id.is_pending() || id.is_latest()).then_some(LaterBlocks { chain, now_ms });
        let (precision, overrides) = (conventions.estimates, (state, block));
        let estimated = call::estimate_gas(precision, context, request, overrides, later, console);
        let failure = match estimated.result {
            Err(CallError::Reverted { .. } | CallError::Halted(_)) if wants_failure => {
                call_failure(context, request, state, block)?
            }
            _ => None,
        };
        Ok((estimated, failure))
    };
    let (estimated, failure) = call
        .run_on_view(move |view| at(view, id, call_gas, |context| run(view.chain(), context)))
        .await?;
    call.printer().print_console(&estimated.console);
    if let Some(failure) = failure {
        return Err(RpcError::failed(&failure).because(Cause::Located(failure)));
    }
    Ok(Json::quantity(estimated.result?))
}

async fn create_access_list(
    call: Call,
    CallRequest(request): CallRequest,
    id: Option<BlockId>,
    state: Option<StateOverride>,
    _block: CallBlock,
) -> RpcResult {
    let (id, asked) = (
        id.unwrap_or_default(),
        Arc::new(TracedCall {
            request,
            state,
            block: None,
        }),
    );
    let (own, console) = (Arc::clone(&asked), call.printer().wants_console());
    let listed = run_at(&call, id, asked.request.gas, move |context| {
        Ok(call::create_access_list(
            context,
            &own.request,
            own.state.as_ref(),
            console,
        ))
    })
    .await?;
    let (list, gas, failure) = listed.result?;
    // The failure is only a text here. A report needs its data, and that run prints by itself.
    if failure.is_none() || !call.explains_failures() {
        call.printer().print_console(&listed.console);
    } else if let Err(error) = run_call(&call, Arc::clone(&asked), id).await {
        // The log explains only errors, and this request succeeds.
        let error = report_call(&call, asked, id, error).await;
        print_inside_success(&call, error.explanation(), error.message().to_owned()).await;
    }
    Ok(Json::object(|o| {
        access_list(o.key("accessList"), &list);
        if let Some(failure) = &failure {
            o.text("error", failure);
        }
        o.quantity("gasUsed", gas);
    }))
}
