//! Queries the upstream node of a fork, and merges its responses with local results.

use crate::{
    context::call::Call,
    protocol::{error::RpcError, format::Json, params::Params},
};
use alloy::primitives::U64;
use praline_chain::{
    ForkPoint, RetryInput,
    facts::{Certainty, MissingFacts, Speculation},
    view::View,
};
use serde::Deserialize;
use serde_json::{Value, json};

/// The maximum number of rounds without progress. A fetch shared with another call may end early, but not repeatedly.
const REPEATS_MAX: usize = 8;

/// Retries a read, fetching its missing facts in between, until none is missing.
pub(crate) async fn with_facts<T, F: Future<Output = Result<T, RpcError>>>(
    call: &Call,
    read: impl Fn(Call) -> F,
) -> Result<T, RpcError> {
    let limit = call.node.limits().fork_facts(call.group());
    let (mut speculation, mut repeats, mut last) = (Speculation::new(limit.value), 0, Vec::new());
    let mut retry = None;
    let mut version = 0;
    let error = loop {
        let missing = MissingFacts::default();
        let result = read(call.collecting(&missing, retry.as_ref())).await;
        let keys = missing.take();
        if keys.is_empty() {
            return result;
        }

        // The result was computed with placeholder values.
        drop(result);
        repeats = if keys == last { repeats + 1 } else { 0 };
        if repeats > REPEATS_MAX {
            break RpcError::server(format!("cannot read {} as it was at that block", keys[0]));
        }
        if speculation.is_worth_comparing(&keys) {
            let control = MissingFacts::with_other_guesses();
            drop(read(call.collecting(&control, retry.as_ref())).await);
            speculation.compare(&keys, &control.take());
        }
        let Some(round) = speculation.next_round(&keys) else {
            break RpcError::server(format!(
                "the call needs more new accounts and slots of the live network, and one call may fetch {limit}; split it \
                 into smaller calls"
            ));
        };
        last = keys;
        let _turn = call.upstream_turn().await;
        if let Err(error) = call.backend.fetch_facts(round, Certainty::Guessed).await {
            break error.into();
        }

        // An earlier chain is of no use without its history, or if its facts no longer arrive.
        let archive = call.backend.archive();
        if retry.is_none()
            || repeats > 0
            || archive.is_reverted_since(version)
            || archive.is_pruned_since(version)
        {
            retry = Some(RetryInput::default());
            version = call.backend.local().version();
        }
    };

    let missing = MissingFacts::without_refinements();
    let result = read(call.collecting(&missing, retry.as_ref())).await;
    if missing.is_empty() {
        result
    } else {
        Err(error)
    }
}

/// Returns the block from which the chain forks, if it does.
pub(super) fn fork_of(view: &View) -> Option<ForkPoint> {
    view.chain().fork().map(|fork| fork.point())
}

/// Forwards a call. The parameters are passed as text, which uses less memory while waiting than parsed JSON.
pub(crate) async fn pass(call: &Call, method: &str, params: String) -> Result<Json, RpcError> {
    let _turn = call.upstream_turn().await;
    let asked = call.backend.call_upstream(method.to_owned(), params);
    Ok(Json::raw(asked.await?))
}

/// Returns the parameters as values; those that are missing are `null`.
pub(super) fn values(params: &Params<'_>) -> Vec<Value> {
    let all = (0..params.len()).map(|index| params.raw(index).unwrap_or("null"));
    all.map(|json| serde_json::from_str(json).unwrap_or_default())
        .collect()
}

/// Returns the parameters as a JSON list, optionally with one of them replaced.
pub(super) fn text(params: &Params<'_>, replaced: Option<(usize, &str)>) -> String {
    let all = (0..params.len()).map(|index| match replaced {
        Some((place, json)) if place == index => json,
        _ => params.raw(index).unwrap_or("null"),
    });
    format!("[{}]", all.collect::<Vec<_>>().join(","))
}

/// Returns a number as a quantity.
pub(super) fn hex(number: u64) -> Value {
    json!(format!("{number:#x}"))
}

/// The block number of an upstream block or mined transaction.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct BlockNumberFields {
    block_number: Option<U64>,
    number: Option<U64>,
}

/// Returns whether the upstream node has this block or transaction at or before the fork block.
pub(super) async fn is_before(
    call: &Call,
    params: &Value,
    method: &str,
    fork: ForkPoint,
) -> Result<bool, RpcError> {
    Ok(
        params[0] == json!(fork.hash) && method == "eth_getBlockByHash"
            || is_up_to(look_up(call, method, params).await?.as_bytes(), fork),
    )
}

/// Looks up a hash that the chain does not know. An offline fork finds nothing.
pub(super) async fn look_up(call: &Call, method: &str, params: &Value) -> Result<Json, RpcError> {
    let _turn = call.upstream_turn().await;
    // A member that is down may be the one with the URL.
    let is_offline = || {
        call.node
            .peers()
            .is_none_or(|peers| peers.all().iter().all(|peer| peer.responds))
    };
    match call
        .backend
        .call_upstream(method.to_owned(), params.to_string())
        .await
    {
        Err(praline_replica::upstream::UpstreamError::NoUrl) if is_offline() => Ok(Json::null()),
        found => Ok(Json::raw(found?)),
    }
}

/// Returns whether an upstream block, transaction or receipt is at or before the fork block.
pub(super) fn is_up_to(json: &[u8], fork: ForkPoint) -> bool {
    let found: Option<BlockNumberFields> = serde_json::from_slice(json).unwrap_or_default();
    let number = found.and_then(|found| found.block_number.or(found.number));
    number.is_some_and(|number| number.to::<u64>() <= fork.number)
}
