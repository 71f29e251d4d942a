//! Handles calls on a chain that forks an upstream network. Requests for data from before the fork are forwarded, and
//! missing facts are fetched on demand.
//!
//! | request | at or before the fork block | after it |
//! |---|---|---|
//! | blocks, transactions, receipts, traces | upstream | local |
//! | accounts, code, slots, calls | upstream, but local at the fork block | local |
//! | logs, fees, searches by account | both, merged | local |
//!
//! A method's row in its table selects one of these cases.
//!
//! *Invariant.* No upstream data from after the fork block is used. Tags are replaced with numbers, and lookups by hash
//! discard later results. A call at or after the fork block never reaches the provider, which sees
//! only the keys that it reads. No request with code, overrides or signed transactions reaches it.

mod accounts;
mod blocks;
pub(crate) mod logs;
mod network;
mod privacy;
mod traces;

use super::table::{Concurrency, Method, Reach};
use crate::{
    context::{
        Context,
        access::Access,
        call::{Call, RpcResult},
    },
    protocol::{
        error::RpcError,
        format::Json,
        params::{Argument as _, Params, check_values},
    },
};
use alloy::{eips::BlockNumberOrTag, primitives::B256};
use network::{fork_of, hex, is_before, is_up_to, text, values};
use praline_chain::{Rejection, transaction::fill};
use praline_replica::upstream::UpstreamError;
use serde_json::{Value, json};
use std::sync::Arc;

pub(crate) use network::{pass, with_facts};

/// The advice for a transaction that names the chain id of a fork's network.
pub(crate) const KEEP_CHAIN_ID: &str = "this fork has a chain id of its own; to give a new fork its network's id, start Praline with \
     `--fork-keep-chain-id`";

/// Returns whether a request was refused because it names the chain id of the fork's network.
pub(crate) fn is_signed_for_network(error: &RpcError, context: &Context) -> bool {
    let chain = context.backend.local();
    let Some(network) = chain.fork().map(|fork| fork.base.network_chain_id()) else {
        return false;
    };
    match error.rejection() {
        Some(Rejection::WrongChainId { got, .. }) => *got == network,
        Some(other) => *other == fill::other_chain_id(network, chain.settings().chain_id),
        None => false,
    }
}

fn changes_nothing(method: &Method) -> bool {
    matches!(method.access, Access::Read | Access::Sign) && method.concurrency == Concurrency::Reads
}

/// Handles a call on a fork.
async fn run_on_fork(method: &Method, call: Call, params: Option<&str>) -> RpcResult {
    if !changes_nothing(method) {
        return method.call(call, params).await;
    }
    // The method itself reports invalid parameters.
    let budget = call.budget();
    if let (Some(reach), Ok(parsed)) = (method.reach, Params::parse(params, &budget)) {
        let limit = call.node.limits().fork_search_bytes(call.group());
        let too_large = check_values(params.unwrap_or_default(), limit, "a search on a fork").err();
        let passed = match reach {
            Reach::Own => None,
            Reach::State | Reach::Body => blocks::earlier(method, &call, &parsed).await?,
            Reach::Mined => earlier_transaction(method, &call, &parsed).await?,
            _ if too_large.is_some() => {
                return Err(RpcError::invalid_params(too_large.unwrap_or_default()));
            }
            Reach::Fees => fee_history(method, &call, &parsed).await?,
            Reach::Traces => traces::filter(method, &call, &parsed).await?,
            Reach::Accounts => accounts::search(method, &call, &parsed).await?,
        };
        if let Some(response) = passed {
            return Ok(response);
        }
    }
    with_facts(&call, |call| method.call(call, params)).await
}

/// Resolves `earliest`: the upstream network's first block, unless pruning has cut the chain off from it.
fn earliest(view: &praline_chain::view::View) -> u64 {
    let first = view.first_block();
    if first > view.chain().spec().genesis.number {
        first
    } else {
        0
    }
}

/// Forwards a request about a transaction from before the fork. Returns `None` if it must be served locally.
async fn earlier_transaction(
    method: &Method,
    call: &Call,
    params: &Params<'_>,
) -> Result<Option<Json>, RpcError> {
    let name = method.names[0];
    let Some(Ok(hash)) = params.input(0).map(B256::read) else {
        return Ok(None);
    };
    let view = call.view().await?;
    let Some(fork) = fork_of(&view) else {
        return Ok(None);
    };
    if view.chain().pool().get(&hash).is_some() || view.transaction(hash)?.is_some() {
        return Ok(None);
    }
    // These responses name their block themselves.
    if matches!(
        name,
        "eth_getTransactionByHash" | "eth_getTransactionReceipt"
    ) {
        let found = network::look_up(call, name, &json!([hash])).await?;
        return Ok(is_up_to(found.as_bytes(), fork).then_some(found));
    }
    if !is_before(call, &json!([hash]), "eth_getTransactionByHash", fork).await? {
        return Ok(None);
    }
    privacy::check(method, params)?;
    pass(call, name, text(params, None)).await.map(Some)
}

/// Merges the fee histories from before and after the fork.
async fn fee_history(
    method: &Method,
    call: &Call,
    params: &Params<'_>,
) -> Result<Option<Json>, RpcError> {
    let mut list = values(params);
    let (Some(Ok(count)), Some(Ok(newest))) = (
        params.input(0).map(u64::read),
        params.input(1).map(BlockNumberOrTag::read),
    ) else {
        return Ok(None);
    };
    let view = call.view().await?;
    let Some(fork) = fork_of(&view) else {
        return Ok(None);
    };
    let newest = match newest {
        BlockNumberOrTag::Earliest => earliest(&view),
        tag => view.number_of(tag),
    };
    let count = count.min(call.node.limits().fee_history_blocks);
    let oldest = newest.saturating_add(1).saturating_sub(count);
    if count == 0 || oldest > fork.number || newest > view.chain().head().header.number + 1 {
        return Ok(None);
    }
    let last = newest.min(fork.number);
    list[0] = hex(last + 1 - oldest);
    list[1] = hex(last);
    let earlier = Value::Array(list.clone()).to_string();
    let asked = async {
        let _turn = call.upstream_turn().await;
        call.backend
            .call_upstream("eth_feeHistory".to_owned(), earlier)
            .await
    };
    let before = match asked.await {
        // Offline, the history begins with the fork's block. Clients ask for it before each transaction.
        Err(UpstreamError::NoUrl) if newest >= fork.number => return Ok(None),
        response => Json::raw(response?),
    };
    if newest <= fork.number {
        return Ok(Some(before));
    }
    list[0] = hex(newest - fork.number);
    let is_pending = newest > view.chain().head().header.number;
    list[1] = if is_pending {
        json!("pending")
    } else {
        hex(newest)
    };
    let own = Value::Array(list).to_string();
    let after = method.call(call.clone(), Some(&own)).await?;
    Ok(joined_fees(&before, &after))
}

/// Joins two consecutive fee histories.
fn joined_fees(before: &Json, after: &Json) -> Option<Json> {
    let parse = |json: &Json| serde_json::from_slice::<Value>(json.as_bytes()).ok();
    let (mut before, mut after) = (parse(before)?, parse(after)?);
    for name in [
        "baseFeePerGas",
        "baseFeePerBlobGas",
        "gasUsedRatio",
        "blobGasUsedRatio",
        "reward",
    ] {
        let (Some(Value::Array(first)), Some(Value::Array(second))) =
            (before.get_mut(name), after.get_mut(name))
        else {
            continue;
        };
        // The last fee is that of the next block, with which the second list begins.
        if name.starts_with("baseFee") {
            first.pop();
        }
        first.append(second);
    }
    Some(Json::raw(before.to_string()))
}

/// Runs a method. A read sees one state of the chain.
pub(crate) async fn run(method: &Method, call: Call, params: Option<&str>) -> RpcResult {
    let may_repeat = matches!(method.access, Access::Read | Access::Sign | Access::Names);
    if may_repeat && method.concurrency == Concurrency::Reads {
        call.in_one_view(|call| run_once(method, call, params))
            .await
    } else {
        run_on_fork(method, call, params).await
    }
}

/// Runs a read, and falls back to the upstream node on a fork.
async fn run_once(method: &Method, call: Call, params: Option<&str>) -> RpcResult {
    let is_fork = |call: &Call| call.backend.local().fork().is_some();
    if is_fork(&call) || !changes_nothing(method) {
        return run_on_fork(method, call, params).await;
    }
    let context = Arc::clone(&call.context);
    let again = call.clone();
    let result = method.call(call, params).await;
    // This node may have learned of the fork only during that read.
    if result.is_err() && context.backend.local().fork().is_some() {
        return run_on_fork(method, again, params).await;
    }
    result
}
