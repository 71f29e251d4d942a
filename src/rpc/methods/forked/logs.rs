//! Finds logs on both sides of the fork: upstream up to the fork block, and locally after it.
//!
//! Providers limit the block range and the number of logs per query, so a search takes many pages.
//!
//! *Invariant.* Either all logs are found, or the call fails.

use super::network::{fork_of, hex, is_before};
use crate::{
    context::call::Call,
    protocol::{
        error::RpcError,
        format::{Json, joined},
        params::{FilterCriteria, FilterRange, LogFilter},
        response::{count_unfinished, make_room},
    },
};
use alloy::eips::{BlockId, BlockNumberOrTag};
use futures::future::join_all;
use praline_chain::view::View;
use praline_replica::upstream::{PageSize, UpstreamError};
use praline_types::Reservation;
use serde_json::{Value, json};
use std::{sync::Arc, time::Duration};

/// After this many requests, the provider's range limit is known well enough to reject a search that would need too
/// many.
const TRIAL_REQUESTS: u64 = 64;
/// The pause between two reports on a long search.
const PROGRESS_PAUSE: Duration = Duration::from_secs(3);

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
    let mut filter = LogFilter::clone(&criteria.filter);
    filter
        .addresses
        .retain(|address| !view.chain().has_created(*address));
    let (logs, counted) = if filter.addresses.is_empty() && !criteria.filter.addresses.is_empty() {
        (Json::raw("[]"), None)
    } else {
        within(call, &filter, (from, to.min(fork.number))).await?
    };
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
    (first, last): (u64, u64),
) -> Result<(Json, Option<Reservation>), RpcError> {
    let limit = call.node.limits().fork_log_requests(call.group());
    let (mut found, mut counted) = (Json::raw("[]"), None);
    let mut size = PageSize::default();
    let (mut from, mut sent, mut widest) = (first, 0, 1);
    let mut reported_at = call.node.host.uptime();
    while from <= last {
        let left = (limit.value as u64).saturating_sub(sent);
        // Pages without logs can only have met a limit on the range.
        let knows_limit =
            sent >= TRIAL_REQUESTS || (size.is_confirmed() && found.as_bytes() == b"[]");
        if left == 0 || (knows_limit && (last - from) / widest >= left) {
            return Err(RpcError::server(format!(
                "the live network searches about {widest} blocks at once, so blocks {first} to \
                 {last} take more requests than {limit}; pass a later `fromBlock`, such as the \
                 block in which the contract was deployed"
            )));
        }
        if call.node.host.uptime() >= reported_at + PROGRESS_PAUSE {
            reported_at = call.node.host.uptime();
            tracing::warn!(
                "searching the logs of the live network: block {from} of {last} after {sent} \
                 requests; a later `fromBlock` needs fewer"
            );
        }
        let mut pages = size.next_pages(from, last);
        pages.truncate(left as usize);
        let answers = join_all(pages.iter().map(|page| ask_page(call, filter, *page))).await;
        sent += pages.len() as u64;
        for ((start, end), answer) in pages.into_iter().zip(answers) {
            let Some(logs) = answer? else {
                size.note_refusal(end - start + 1);
                break;
            };
            let mut text = found.into_bytes();
            make_room(
                &mut text,
                logs.as_bytes().len(),
                call.node.limits().response_bytes,
            )?;
            found = joined(Json::raw(text), logs);
            drop(counted.take());
            counted = Some(count_unfinished(
                &call.memory().responses,
                found.as_bytes().len(),
            )?);
            size.note_answer(end - start + 1);
            (from, widest) = (end + 1, widest.max(end - start + 1));
        }
    }
    Ok((found, counted))
}

/// Returns the logs of some blocks, or `None` if the provider may answer a smaller request.
async fn ask_page(
    call: &Call,
    filter: &LogFilter,
    (from, to): (u64, u64),
) -> Result<Option<Json>, RpcError> {
    let mut filter = filter_json(filter);
    filter["fromBlock"] = hex(from);
    filter["toBlock"] = hex(to);
    match ask(call, &filter).await {
        Ok(logs) if logs.as_bytes().starts_with(b"[") => Ok(Some(logs)),
        Err(error) if error.refusal().is_none() || from == to => Err(error.into()),
        _ if from < to => Ok(None),
        _ => Err(RpcError::server(format!(
            "the live network has no list of the logs of block {from}"
        ))),
    }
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
