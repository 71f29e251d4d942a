//! Finds logs on both sides of the fork: upstream up to the fork block, and locally after it.
//!
//! Providers limit the block range and the number of logs per query. After a rejection the range is halved, and after
//! successful queries it grows again.
//!
//! *Invariant.* Either all logs are found, or the call fails.

use super::network::{fork_of, hex, is_before};
use crate::{
    context::call::Call,
    protocol::{
        error::RpcError,
        format::{Json, joined},
        params::{FilterCriteria, FilterRange, LogFilter},
        response::{count_unfinished, too_large},
    },
};
use alloy::eips::{BlockId, BlockNumberOrTag};
use praline_chain::view::View;
use praline_replica::upstream::{Portion, UpstreamError};
use praline_types::Reservation;
use serde_json::{Value, json};
use std::sync::Arc;

/// After this many requests, the provider's range limit is known well enough to reject a search that would need too
/// many.
const TRIAL_REQUESTS: u64 = 64;

/// The logs up to the fork block.
pub(crate) struct Earlier {
    /// The list.
    pub(crate) logs: Json,
    /// The criteria for the remaining local search, if there is one.
    pub(crate) rest: Option<FilterCriteria>,
    /// Reserves the list's memory during the local search.
    pub(crate) counted: Option<Reservation>,
}

/// Finds a filter's logs on the upstream node. Returns `None` if the filter matches later blocks only.
pub(crate) async fn earlier(
    call: &Call,
    view: &View,
    criteria: &FilterCriteria,
) -> Result<Option<Earlier>, RpcError> {
    let Some(fork) = fork_of(view) else {
        return Ok(None);
    };
    let (from, to) = match criteria.range {
        FilterRange::Hash(hash) => {
            let is_own = hash != fork.hash && view.block(BlockId::from(hash))?.is_some();
            let block = json!([hash, false]);
            if is_own || !is_before(call, &block, "eth_getBlockByHash", fork).await? {
                return Ok(None);
            }
            let mut filter = filter_json(&criteria.filter);
            filter["blockHash"] = json!(hash);
            let logs = ask(call, &filter).await?;
            return Ok(Some(Earlier {
                logs,
                rest: None,
                counted: None,
            }));
        }
        FilterRange::Blocks { from, to } => (from, to),
    };
    let head = view.chain().head().header.number;
    let number = |tag: Option<BlockNumberOrTag>| match tag.unwrap_or_default() {
        BlockNumberOrTag::Earliest => super::earliest(view),
        BlockNumberOrTag::Pending => head,
        tag => view.number_of(tag),
    };
    let (from, to) = (number(from), number(to));
    // The chain's own search returns the error for an invalid range.
    if from > fork.number || from > to || to > head {
        return Ok(None);
    }
    let (logs, counted) = within(call, &criteria.filter, (from, to.min(fork.number))).await?;
    let rest = (to > fork.number).then(|| FilterCriteria {
        filter: Arc::clone(&criteria.filter),
        range: FilterRange::Blocks {
            from: Some((fork.number + 1).into()),
            to: Some(to.into()),
        },
    });
    Ok(Some(Earlier {
        logs,
        rest,
        counted,
    }))
}

/// Fetches the upstream logs in a block range, in as many requests as the provider requires. Returns them with their
/// memory reservation.
async fn within(
    call: &Call,
    filter: &LogFilter,
    range: (u64, u64),
) -> Result<(Json, Option<Reservation>), RpcError> {
    let named = call.node.limits.fork_log_requests(call.group());
    let limit = named.value as u64;
    let (mut found, mut bytes) = (Json::raw("[]"), 0);
    let mut counted: Option<Reservation> = None;
    let (mut from, last) = range;
    let mut portion = Portion::new((last - from).saturating_add(1));
    let mut widest = 1;
    for sent in 0..limit {
        if sent >= TRIAL_REQUESTS && (last - from) / widest > limit - sent {
            break;
        }
        let to = from.saturating_add(portion.size() - 1).min(last);
        let blocks = (to - from).saturating_add(1);
        let mut filter = filter_json(filter);
        filter["fromBlock"] = hex(from);
        filter["toBlock"] = hex(to);
        match ask(call, &filter).await {
            Ok(logs) if logs.as_bytes().starts_with(b"[") => {
                bytes += logs.as_bytes().len();
                if bytes > call.node.limits.response_bytes {
                    return Err(too_large(call.node.limits.response_bytes));
                }
                drop(counted.take());
                counted = Some(count_unfinished(&call.memory().responses, bytes)?);
                found = joined(found, logs);
                if to == last {
                    return Ok((found, counted));
                }
                portion.answered(blocks);
                (from, widest) = (to + 1, widest.max(blocks));
            }
            Ok(_) if from < to => portion.refused(blocks),
            Ok(_) => {
                return Err(RpcError::server(format!(
                    "the live network has no list of the logs of block {from}"
                )));
            }
            Err(error) if error.refusal().is_some() && from < to => portion.refused(blocks),
            Err(error) => return Err(error.into()),
        }
    }
    Err(RpcError::server(format!(
        "the live network searches {widest} blocks at once, so blocks {} to {last} take more requests than {named}; ask \
         for fewer blocks at once",
        range.0
    )))
}

async fn ask(call: &Call, filter: &Value) -> Result<Json, UpstreamError> {
    let params = json!([filter]).to_string();
    let _turn = call.upstream_turn().await;
    let asked = call.backend.call_upstream("eth_getLogs".to_owned(), params);
    asked.await.map(Json::raw)
}

fn filter_json(filter: &LogFilter) -> Value {
    let any = |topics: &Vec<_>| {
        if topics.is_empty() {
            Value::Null
        } else {
            json!(topics)
        }
    };
    let topics: Vec<Value> = filter.topics.iter().map(any).collect();
    let mut json = json!({ "topics": topics });
    if !filter.addresses.is_empty() {
        json["address"] = json!(filter.addresses);
    }
    json
}
