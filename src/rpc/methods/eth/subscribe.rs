//! `eth_subscribe` and `eth_unsubscribe`, for WebSocket and the IPC socket.

use crate::{
    context::{
        call::{Call, RpcResult},
        session::{Session, Topic},
    },
    methods::table::{FromCall as _, Method, methods},
    protocol::{
        error::RpcError,
        format::Json,
        params::{Anything, Argument, Fields, FilterCriteria, FilterRange, Input},
    },
};
use alloy::primitives::B256;
use std::sync::Arc;

pub(super) const METHODS: &[Method] = methods![
    read alone unreplicated "eth_subscribe" => subscribe;
    read alone unreplicated "eth_unsubscribe" => unsubscribe;
];

async fn subscribe(call: Call, topic: String, options: Option<Anything>) -> RpcResult {
    let session = Arc::<Session>::from_call(call.clone()).await?;
    let recorded = call.caller.attempt.as_ref().map(|attempt| {
        let options = options.as_ref().map_or("null", |Anything(json)| json);
        (attempt, format!(r#"["{topic}",{options}]"#))
    });
    let topic = match topic.as_str() {
        "newHeads" => Topic::Heads,
        "logs" => logs(&call, options)?,
        "transactionReceipts" => receipts(&call, options)?,
        "newPendingTransactions" if read(&call, options)? == Some(true) => Topic::Transactions,
        "newPendingTransactions" => Topic::TransactionHashes,
        "syncing" => Topic::Syncing,
        "cluster" => {
            let subscription = call.cluster.subscription();
            call.cluster.update(|| crate::methods::status_json(&call));
            Topic::Cluster(subscription)
        }
        "entries" => Topic::Entries,
        _ => {
            return Err(RpcError::method_not_found_in(
                &format!("\"{topic}\" subscription"),
                "eth",
            ));
        }
    };
    if let Topic::Logs(filter) = &topic {
        filter.check(call.node.limits().log_alternatives(call.group()))?;
    }
    let reservation = call.filters.reserve(topic.bytes(), call.group())?;
    if call.branch.is_some() {
        // The blocks that a branch has missed precede the subscription.
        call.context.chain().await?;
    }
    let held = (reservation, call.watch());
    let id = session.subscribe(topic, held)?;
    if let Some((attempt, params)) = recorded {
        attempt.note_subscription(id.clone(), Some(params));
    }
    Ok(Json::text(&id))
}

/// Reads the options, whose type depends on the topic.
fn read<T: Argument>(call: &Call, options: Option<Anything>) -> Result<Option<T>, RpcError> {
    let budget = call.budget();
    let options = options
        .map(|Anything(json)| T::read(budget.input(&json)))
        .transpose();
    options.map_err(|problem| RpcError::invalid_argument(1, problem))
}

/// Ignores a range of blocks, because only future logs matter. A single block is refused.
fn logs(call: &Call, options: Option<Anything>) -> Result<Topic, RpcError> {
    let criteria: FilterCriteria = read(call, options)?.unwrap_or_default();
    if let FilterRange::Hash(_) = criteria.range {
        return Err(RpcError::invalid_argument(
            1,
            "blockHash: a subscription is about blocks to come",
        ));
    }
    Ok(Topic::Logs(Arc::unwrap_or_clone(criteria.filter)))
}

/// The options of `transactionReceipts`: the hashes of the wanted transactions.
#[derive(Default)]
struct ReceiptsQuery(Vec<B256>);

impl Argument for ReceiptsQuery {
    fn read(json: Input<'_>) -> Result<Self, String> {
        let hashes = Fields::parse(json)?.get(&["transactionHashes"])?;
        Ok(Self(hashes.unwrap_or_default()))
    }
}

fn receipts(call: &Call, options: Option<Anything>) -> Result<Topic, RpcError> {
    let ReceiptsQuery(hashes) = read(call, options)?.unwrap_or_default();
    let limit = call.node.limits().log_alternatives(call.group());
    limit.check(hashes.len(), "transaction hashes")?;
    Ok(Topic::Receipts(hashes.into_iter().collect()))
}

async fn unsubscribe(call: Call, id: String) -> RpcResult {
    let existed = Arc::<Session>::from_call(call.clone())
        .await?
        .unsubscribe(&id);
    if let Some(attempt) = call.caller.attempt.as_ref().filter(|_| existed) {
        attempt.note_subscription(id, None);
    }
    Ok(Json::bool(existed))
}
