//! Logs and filters.

use super::whole_transactions::{self, marked, unmarked};
use crate::{
    context::{
        Context,
        call::{Call, RpcResult},
        filters::{FilterKind, shared},
        logs::{Search, Step},
    },
    methods::{
        forked::logs::{Earlier, earlier},
        table::{Method, methods},
    },
    protocol::{
        error::RpcError,
        format::{Json, joined},
        jsonrpc::Request,
        params::{Anything, FilterCriteria, FilterRange},
    },
};
use alloy::eips::BlockNumberOrTag;
use praline_chain::view::View;
use praline_replica::peers::Peers;
use std::sync::Arc;

pub(super) const METHODS: &[Method] = methods![
    read "eth_getLogs" => find;
    read alone "eth_newFilter" => new_filter;
    read alone "eth_newBlockFilter" => new_block_filter;
    read alone "eth_newPendingTransactionFilter" => new_transaction_filter;
    read alone drains "eth_getFilterChanges" => filter_changes;
    read "eth_getFilterLogs" => filter_logs;
    read alone "eth_uninstallFilter" => uninstall_filter;
];

/// Finds logs. On a fork, this includes upstream logs.
pub(crate) async fn find(call: Call, mut criteria: FilterCriteria) -> RpcResult {
    criteria
        .filter
        .check(call.node.limits().log_alternatives(call.group()))?;
    let view = call.view().await?;
    if let FilterRange::Blocks { from, to } = &mut criteria.range
        && call.node.conventions.shortens_log_ranges
    {
        let head = view.chain().head().header.number;
        let last = view.number_of(to.unwrap_or_default()).min(head);
        if view.number_of(from.unwrap_or_default()) > last {
            return Ok(Json::raw("[]"));
        }
        *to = Some(last.into());
    }
    let Some(Earlier {
        logs,
        rest,
        counted: _counted,
    }) = earlier(&call, &view, &criteria).await?
    else {
        return find_own(call, view, criteria).await;
    };
    match rest {
        None => Ok(logs),
        Some(rest) => Ok(joined(logs, find_own(call, view, rest).await?)),
    }
}

/// Finds logs in local blocks. Many or large blocks are searched in steps, on a blocking thread.
async fn find_own(call: Call, view: View, criteria: FilterCriteria) -> RpcResult {
    let max_bytes = call.node.limits().response_bytes;
    let mut search = Search::new(view, criteria, max_bytes, &call.memory().responses)?;
    loop {
        let is_long = search.is_long();
        match call.run_if(is_long, move || search.step()).await? {
            Step::Done(logs) => return Ok(logs),
            Step::More(rest) => search = *rest,
        }
    }
}

/// Creates a filter. It reads the chain first, so that the filter gets no events of writes acknowledged earlier.
async fn create(call: &Call, kind: FilterKind) -> RpcResult {
    Ok(Json::text(&id_of_new(call, kind).await?))
}

async fn id_of_new(call: &Call, kind: FilterKind) -> Result<String, RpcError> {
    call.chain().await?;
    if let Some(peers) = peers(call)
        && let Some(id) = Box::pin(shared::create(call, peers, &kind)).await?
    {
        call.note_new_filter(&id, kind);
        return Ok(id);
    }
    create_local(call, kind)
}

fn create_local(call: &Call, kind: FilterKind) -> Result<String, RpcError> {
    let id = call.filters.new_id(&call.node.conventions)?;
    let id = call.filters.create_as(id, kind.clone(), &call.caller)?;
    call.note_new_filter(&id, kind);
    Ok(id)
}

/// Returns the members with which a chain shares its filters.
fn peers(context: &Context) -> Option<&Peers> {
    context.peers().filter(|_| context.branch.is_none())
}

/// Returns those members, unless the filter is a local one.
fn peers_of<'a>(context: &'a Context, id: &str) -> Option<&'a Peers> {
    peers(context).filter(|_| !context.filters.has(id))
}

async fn new_filter(call: Call, criteria: Option<FilterCriteria>) -> RpcResult {
    let criteria = criteria.unwrap_or_default();
    criteria
        .filter
        .check(call.node.limits().log_alternatives(call.group()))?;
    let FilterRange::Blocks {
        from: Some(from),
        to,
    } = criteria.range
    else {
        return create(&call, FilterKind::Logs(criteria)).await;
    };
    if !call.node.conventions.filters_look_back {
        return create(&call, FilterKind::Logs(criteria)).await;
    }
    // The filter comes before the search, so that no block falls between them. Only this node has the found logs.
    call.chain().await?;
    let id = create_local(&call, FilterKind::Logs(criteria.clone()))?;
    if let Err(error) = look_back(&call.pinned(), &id, criteria, (from, to)).await {
        call.filters.remove(&id);
        return Err(error);
    }
    Ok(Json::text(&id))
}

/// Gives a new filter the logs of the blocks in its range that are mined already.
async fn look_back(
    call: &Call,
    id: &str,
    criteria: FilterCriteria,
    (from, to): (BlockNumberOrTag, Option<BlockNumberOrTag>),
) -> Result<(), RpcError> {
    let view = call.view().await?;
    let head = view.chain().head().header.number;
    let (first, last) = (
        view.number_of(from),
        to.map_or(head, |to| view.number_of(to).min(head)),
    );
    if first > last {
        return Ok(());
    }
    let range = FilterRange::Blocks {
        from: Some(from),
        to: Some(last.into()),
    };
    let logs = find(call.clone(), FilterCriteria { range, ..criteria }).await?;
    call.filters
        .begin_with(id, logs, first..=last, call.group())
}

async fn new_block_filter(call: Call) -> RpcResult {
    create(&call, FilterKind::Blocks).await
}

/// Creates a filter for pending transactions. With `true`, it returns whole transactions instead of hashes.
async fn new_transaction_filter(call: Call, full: Option<Anything>) -> RpcResult {
    let id = id_of_new(&call, FilterKind::Transactions).await?;
    let is_full = full.is_some_and(|Anything(text)| text == "true");
    Ok(Json::text(&if is_full { marked(&id) } else { id }))
}

/// Returns the changes since the last poll, including those of all writes acknowledged before this call.
async fn filter_changes(call: Call, id: String) -> RpcResult {
    let Some(id) = unmarked(&id) else {
        return stored_changes(call, id).await;
    };
    let hashes = stored_changes(call.clone(), id.clone()).await?;
    let transactions = whole_transactions::of_hashes(&call, &hashes).await;
    // After an outage, a poll with the same key gets the same hashes at another member.
    let is_repeatable = |error: &RpcError| {
        call.key.is_some() && error.may_happen().is_some() && peers_of(&call, &id).is_some()
    };
    if transactions
        .as_ref()
        .is_err_and(|error| !is_repeatable(error))
    {
        // The hashes are read, and a filter must have no gap.
        uninstall_filter(call, id).await?;
    }
    transactions
}

async fn stored_changes(call: Call, id: String) -> RpcResult {
    let context = Arc::clone(&call.context);
    let changes = poll(call, id.clone()).await;
    changes.map_err(|error| context.filters.explain_loss(&id, error))
}

async fn poll(call: Call, id: String) -> RpcResult {
    let chain = call.chain().await?;
    if let Some(memory) = call.client_memory() {
        memory.note_poll(&id);
    }
    if let Some(peers) = peers_of(&call, &id) {
        let lag = call
            .node
            .faults
            .as_ref()
            .and_then(|control| control.faults().lag());
        let head = lag.map_or(u64::MAX, |_| chain.head().header.number);
        return Box::pin(shared::changes(&call, peers, id, head)).await;
    }
    let (is_long, context) = (call.filters.is_long(&id), Arc::clone(&call.context));
    call.run_if(is_long, move || context.filters.changes(&id))
        .await
}

/// Removes a filter whose changes were read but cannot be sent, because a filter must have no gap. The refusal
/// waits for this, or the client's next poll could come first.
pub(crate) async fn remove_drained_filter(context: &Context, request: &Request<'_>) {
    if let Some(params) = request.params
        && let Ok(params) = serde_json::from_str::<Vec<Option<String>>>(params)
        && let Some(Some(id)) = params.first()
    {
        let id = &unmarked(id).unwrap_or_else(|| id.clone());
        if let Some(peers) = peers_of(context, id) {
            drop(shared::remove(context, peers, id.clone()).await);
        }
        context.filters.remove(id);
    }
}

async fn filter_logs(call: Call, id: String) -> RpcResult {
    if let Some(peers) = peers_of(&call, &id) {
        call.chain().await?;
        call.filters.until_copied(peers).await?;
    }
    let criteria = call.filters.criteria(&id)?;
    find(call, criteria).await
}

async fn uninstall_filter(call: Call, id: String) -> RpcResult {
    let id = unmarked(&id).unwrap_or(id);
    if let Some(peers) = peers_of(&call, &id) {
        call.chain().await?;
        return Ok(Json::bool(
            Box::pin(shared::remove(&call, peers, id)).await?,
        ));
    }
    Ok(Json::bool(call.filters.remove(&id)))
}
