//! Finds logs on both sides of the fork: those up to the fork block on the live network, and later ones on the chain.
//!
//! Networks limit the blocks and the logs of one search. A refused search is repeated in two halves.
//!
//! *Invariant.* Either all logs are found, or the answer is an error.

use super::network::{fork_of, hex, is_before, joined};
use crate::{
    answers::{count_unfinished, too_large},
    call::Call,
    error::RpcError,
    format::Json,
    params::{FilterCriteria, FilterRange, LogFilter},
};
use alloy::eips::{BlockId, BlockNumberOrTag};
use praline_chain::view::View;
use praline_replica::upstream::UpstreamError;
use praline_types::Reservation;
use serde_json::{Value, json};
use std::sync::Arc;

/// The number of requests to the live network for one search.
const REQUESTS_MAX: usize = 64;

/// The logs up to the fork block.
pub(crate) struct Earlier {
    /// The list.
    pub(crate) logs: Json,
    /// The search on the chain; `None`: there is none.
    pub(crate) rest: Option<FilterCriteria>,
    /// Counts the list while the chain is searched.
    pub(crate) counted: Option<Reservation>,
}

/// Finds a filter's logs on the live network. Returns `None` if the filter matches later blocks only.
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
        BlockNumberOrTag::Earliest => 0,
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

/// Finds the live network's logs in a range of blocks, in as many parts as it requires. Returns them with their
/// reserved memory.
async fn within(
    call: &Call,
    filter: &LogFilter,
    range: (u64, u64),
) -> Result<(Json, Option<Reservation>), RpcError> {
    let mut found = Json::raw("[]");
    let (mut open, mut bytes) = (vec![range], 0);
    let mut counted: Option<Reservation> = None;
    for _ in 0..REQUESTS_MAX {
        let Some((from, to)) = open.pop() else {
            return Ok((found, counted));
        };
        let mut filter = filter_json(filter);
        filter["fromBlock"] = hex(from);
        filter["toBlock"] = hex(to);
        match ask(call, &filter).await {
            Ok(logs) => {
                bytes += logs.as_bytes().len();
                if bytes > call.limits.response_bytes {
                    return Err(too_large(call.limits.response_bytes));
                }
                drop(counted.take());
                counted = Some(count_unfinished(&call.memory().answers, bytes)?);
                found = joined(found, logs);
            }
            Err(UpstreamError::Refused { .. }) if from < to => {
                let middle = from + (to - from) / 2;
                open.extend([(middle + 1, to), (from, middle)]);
            }
            Err(error) => return Err(error.into()),
        }
    }
    if open.is_empty() {
        return Ok((found, counted));
    }
    Err(RpcError::limit_exceeded(format!(
        "the live network does not search blocks {} to {} within {REQUESTS_MAX} requests; ask for fewer blocks at once",
        range.0, range.1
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
