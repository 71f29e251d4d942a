//! Manages the subscriptions of a connection.

use super::{
    Context,
    delivered::Delivered,
    host::{Host, random_id},
    logs,
};
use crate::protocol::{
    error::RpcError,
    format::{self, Json, List},
    jsonrpc,
    params::LogFilter,
};
use alloy::primitives::B256;
use parking_lot::Mutex;
use praline_chain::{block::BlockRecord, transaction::SignedTransaction};
use praline_replica::api::ChainEvent;
use std::{collections::BTreeSet, fmt::Debug, sync::Arc};

/// The topic of a subscription.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Topic {
    /// New blocks.
    Heads,
    /// New logs, and the logs of removed blocks.
    Logs(LogFilter),
    /// The receipts of new blocks: those of the transactions with these hashes, or all if there are none.
    Receipts(BTreeSet<B256>),
    /// Hashes of new transactions.
    TransactionHashes,
    /// New transactions in full.
    Transactions,
    /// The state of the cluster. [`ClusterWatch`](super::cluster_watch::ClusterWatch) counts these references.
    Cluster(Arc<()>),
    /// Raft log entries that change the chain.
    Entries,
    /// The syncing state. It is always `false`, because a node responds only when it is up to date.
    Syncing,
}

/// A subscription of a connection.
#[derive(Clone, Debug)]
pub(crate) struct Subscription {
    pub(crate) id: String,
    topic: Topic,
    delivered: Arc<Delivered>,
    /// What it holds until its end: the memory of its criteria, and the mining of a branch.
    _held: Arc<dyn Debug + Send + Sync>,
}

impl Topic {
    /// Returns the approximate size of the criteria in memory.
    pub(crate) fn bytes(&self) -> usize {
        match self {
            Self::Logs(filter) => filter.bytes(),
            // The nodes of a tree are at least half full.
            Self::Receipts(hashes) => 2 * size_of::<B256>() * hashes.len(),
            _ => 0,
        }
    }
}

/// The messages for an event, created one at a time.
type Messages<'a> = Box<dyn Iterator<Item = Vec<u8>> + Send + 'a>;

/// The subscriptions of one connection.
#[derive(Debug)]
pub(crate) struct Session {
    subscriptions: Mutex<Arc<Vec<Subscription>>>,
    limit: usize,
    host: Arc<dyn Host>,
}

impl Session {
    /// Creates an empty session for up to `limit` subscriptions.
    pub(crate) fn new(limit: usize, host: Arc<dyn Host>) -> Self {
        Self {
            subscriptions: Mutex::default(),
            limit,
            host,
        }
    }

    /// Adds a subscription that keeps `held` until its end, and returns its id.
    pub(crate) fn subscribe(
        &self,
        topic: Topic,
        held: impl Debug + Send + Sync + 'static,
    ) -> Result<String, RpcError> {
        let id = random_id(&*self.host)?;
        let mut subscriptions = self.subscriptions.lock();
        if subscriptions.len() >= self.limit {
            return Err(RpcError::server(format!(
                "too many subscriptions: at most {} on one connection (`server.subscriptions_per_connection_max`)",
                self.limit
            )));
        }
        Arc::make_mut(&mut subscriptions).push(Subscription {
            id: id.clone(),
            topic,
            delivered: Arc::default(),
            _held: Arc::new(held),
        });
        Ok(id)
    }

    /// Lets the subscription at `index` continue one of another member. Returns whether it exists.
    pub(crate) fn resume(&self, index: usize, id: String, was_notified: bool) -> bool {
        let mut subscriptions = self.subscriptions.lock();
        let Some(subscription) = Arc::make_mut(&mut subscriptions).get_mut(index) else {
            return false;
        };
        subscription.id = id;
        if was_notified && matches!(subscription.topic, Topic::Logs(_)) {
            // The client may have logs of any block.
            subscription.delivered = Arc::new(Delivered::new(0));
        }
        true
    }

    /// Ends a subscription; returns whether it existed.
    pub(crate) fn unsubscribe(&self, id: &str) -> bool {
        let mut subscriptions = self.subscriptions.lock();
        let before = subscriptions.len();
        Arc::make_mut(&mut subscriptions).retain(|subscription| subscription.id != id);
        subscriptions.len() < before
    }

    /// Returns whether an event leaves a subscription with a gap.
    pub(crate) fn has_gap(&self, event: &ChainEvent) -> bool {
        self.subscriptions
            .lock()
            .iter()
            .any(|subscription| subscription.has_gap(event))
    }

    /// Ends those subscriptions, and returns a final `null` notification for each.
    pub(crate) fn end_with_gap(&self, event: &ChainEvent) -> Vec<Vec<u8>> {
        let mut subscriptions = self.subscriptions.lock();
        let (ended, kept): (Vec<_>, Vec<_>) = subscriptions
            .iter()
            .cloned()
            .partition(|subscription| subscription.has_gap(event));
        *subscriptions = Arc::new(kept);
        ended
            .iter()
            .map(|subscription| subscription.message(&Json::null()))
            .collect()
    }

    /// Ends all subscriptions without a message.
    pub(crate) fn mute(&self) {
        *self.subscriptions.lock() = Arc::default();
    }

    /// Returns whether there are subscriptions.
    pub(crate) fn is_subscribed(&self) -> bool {
        !self.subscriptions.lock().is_empty()
    }

    /// Returns whether there is a subscription to events of the chain.
    pub(crate) fn waits_for_chain(&self) -> bool {
        self.has_gap(&ChainEvent::Replaced)
    }

    /// Returns whether there is a subscription to the state of the cluster.
    pub(crate) fn wants_cluster(&self) -> bool {
        self.subscriptions
            .lock()
            .iter()
            .any(Subscription::is_about_cluster)
    }

    /// Returns the messages for a new state of the cluster.
    pub(crate) fn cluster_messages(&self, state: &Json) -> Vec<Vec<u8>> {
        let subscriptions = self.subscriptions();
        let wanting = subscriptions
            .iter()
            .filter(|subscription| subscription.is_about_cluster());
        wanting
            .map(|subscription| subscription.message(state))
            .collect()
    }

    /// Returns the current subscriptions.
    pub(crate) fn subscriptions(&self) -> Arc<Vec<Subscription>> {
        Arc::clone(&self.subscriptions.lock())
    }
}

impl Subscription {
    #[cfg(feature = "server")]
    pub(crate) fn is_about_heads(&self) -> bool {
        self.topic == Topic::Heads
    }

    fn is_about_cluster(&self) -> bool {
        matches!(self.topic, Topic::Cluster(_))
    }

    fn has_gap(&self, event: &ChainEvent) -> bool {
        match event {
            ChainEvent::Replaced => !matches!(self.topic, Topic::Cluster(_) | Topic::Syncing),
            ChainEvent::Removed(blocks) => blocks.is_empty() && self.delivered.has_logs(),
            _ => false,
        }
    }

    fn message(&self, json: &Json) -> Vec<u8> {
        let mut message = Vec::with_capacity(json.as_bytes().len() + 128);
        jsonrpc::write_notification(&mut message, &self.id, json);
        message
    }

    /// Returns the messages for an event.
    pub(crate) fn messages<'a>(&'a self, event: &'a ChainEvent, context: &Context) -> Messages<'a> {
        let one = |json: Json| -> Messages<'a> { Box::new(std::iter::once(self.message(&json))) };
        match (&self.topic, event) {
            (Topic::Heads, ChainEvent::Block(block)) => {
                let header = format::header(&block.header, Some(&block.hash));
                let family = context.backend.local().spec().forks.family;
                one(format::with_l1_block(header, family, block.header.number))
            }
            (Topic::Logs(filter), ChainEvent::Block(block)) => {
                Box::new(self.logs(filter, block, false))
            }
            (Topic::Logs(filter), ChainEvent::Removed(blocks)) => {
                let blocks = blocks.iter();
                Box::new(blocks.flat_map(move |block| self.logs(filter, block, true)))
            }
            (Topic::Receipts(hashes), ChainEvent::Block(block)) => receipts(context, block, hashes)
                .map_or_else(|| Box::new(std::iter::empty()) as _, one),
            (Topic::Entries, ChainEvent::Entry(entry)) => {
                let committed = context.backend.status().commit_index;
                one(format::entry(entry, committed))
            }
            (Topic::TransactionHashes, ChainEvent::Transaction(hash)) => one(Json::data(hash)),
            (Topic::Transactions, ChainEvent::Transaction(hash)) => {
                full_transaction(context, *hash)
                    .map_or_else(|| Box::new(std::iter::empty()) as _, one)
            }
            _ => Box::new(std::iter::empty()),
        }
    }

    /// Returns a message for each log. A transaction may have 60,000 logs, so the messages are serialized lazily.
    fn logs<'a>(
        &'a self,
        filter: &'a LogFilter,
        block: &'a BlockRecord,
        removed: bool,
    ) -> impl Iterator<Item = Vec<u8>> + Send + 'a {
        logs::matching(block, filter, removed)
            .inspect(move |_| self.delivered.note(block, removed))
            .map(|(entry, place)| self.message(&Json::build(|out| format::log(out, entry, &place))))
    }
}

/// Returns a list of a block's wanted receipts, if there are any.
fn receipts(context: &Context, block: &BlockRecord, hashes: &BTreeSet<B256>) -> Option<Json> {
    let is_wanted =
        |index: &usize| hashes.is_empty() || hashes.contains(block.transactions[*index].hash());
    let mut wanted = (0..block.receipts.len()).filter(is_wanted).peekable();
    wanted.peek()?;
    let pricing = format::Pricing::of(context.backend.local().spec(), block)
        .extended(context.node.conventions.extends_receipts);
    Some(Json::build(|out| {
        List::write(out, |list| {
            for index in wanted {
                let receipt = format::receipt(block, index, pricing);
                list.next().extend_from_slice(receipt.as_bytes());
            }
        });
    }))
}

/// Returns a pending transaction, without a block.
fn full_transaction(context: &Context, hash: B256) -> Option<Json> {
    let pending =
        |tx: &SignedTransaction| Json::build(|out| format::transaction(out, tx, None, None));
    if let Some(tx) = context.node.journal.transaction(&hash) {
        return Some(pending(&tx));
    }
    if let Some(tx) = context.backend.local().pool().get(&hash) {
        return Some(pending(tx.as_ref()));
    }
    let archive = context.backend.archive();
    let (number, index) = archive.transaction(hash).ok()??;
    let block = archive.block_by_number(number).ok()??;
    block.transactions.get(index).map(|tx| pending(tx))
}

#[cfg(test)]
mod tests;
