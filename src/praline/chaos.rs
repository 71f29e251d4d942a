//! The `chaos_*` methods, typed: URLs of a node that misbehave like a real provider, and finality that lags.
//! [`ChaosApiClient`] extends every jsonrpsee client. `docs/chaos.md` explains each fault.
//!
//! ```
//! use praline::chaos::{ChaosApiClient as _, Check, Options, Profile};
//!
//! # #[tokio::main(flavor = "current_thread")]
//! # async fn main() -> Result<(), praline::Error> {
//! let cluster = praline::Cluster::builder().nodes(1).spawn().await?;
//! let node = cluster.node(0).client();
//! let options = Options { profile: Some(Profile::LoadBalanced), seed: Some(7), ..Options::default() };
//! let faulty = node.chaos_create(&options).await?;
//! println!("Run the app at {}", faulty.url);
//!
//! let losses = node.chaos_check(&faulty.name, &Check::default()).await?;
//! assert!(losses.is_empty(), "seed {}: {losses:?}", faulty.seed);
//! # Ok(())
//! # }
//! ```

#[cfg(test)]
mod tests;

#[doc(inline)]
pub use praline_rpc::chaos::{Dialect, Fault, PastHead, Profile};

use alloy::{
    primitives::{B256, U64},
    rpc::types::{Filter, Log},
};
use jsonrpsee::proc_macros::rpc;
use serde::{Deserialize, Serialize};

/// The methods that control chaos URLs. A URL is known only to the node that created it.
#[rpc(client)]
pub trait ChaosApi {
    /// Creates a URL.
    #[method(name = "chaos_create")]
    async fn chaos_create(&self, options: &Options) -> RpcResult<ChaosUrl>;

    /// Creates a URL with a `ttl` of its own; see [`Options::with_ttl`].
    #[method(name = "chaos_create")]
    async fn chaos_create_with_ttl(&self, options: &OptionsWithTtl) -> RpcResult<ChaosUrl>;

    /// Changes the faults that `options` has. A profile replaces all of them first.
    #[method(name = "chaos_set")]
    async fn chaos_set(&self, name: &str, options: &Options) -> RpcResult<ChaosUrl>;

    /// Injects one specific fault.
    #[method(name = "chaos_next")]
    async fn chaos_next(&self, name: &str, order: &Order) -> RpcResult<bool>;

    /// Returns the newest faults, oldest first.
    #[method(name = "chaos_journal")]
    async fn chaos_journal(&self, name: &str) -> RpcResult<Vec<JournalEntry>>;

    /// Compares an app's logs with those of the canonical chain.
    #[method(name = "chaos_check")]
    async fn chaos_check(&self, name: &str, check: &Check) -> RpcResult<Losses>;

    /// Lists the URLs of this node.
    #[method(name = "chaos_list")]
    async fn chaos_list(&self) -> RpcResult<Vec<ChaosUrl>>;

    /// Deletes a URL, and returns whether it existed.
    #[method(name = "chaos_delete")]
    async fn chaos_delete(&self, name: &str) -> RpcResult<bool>;

    /// Changes how `safe` and `finalized` follow the head, on all nodes.
    #[method(name = "chaos_setFinality")]
    async fn chaos_set_finality(&self, change: &FinalityChange) -> RpcResult<Finality>;
}

/// Defines structs whose fields are optional, and are not sent without a value.
macro_rules! options {
    ($(#[$doc:meta] $name:ident { $(#[$about:meta] $field:ident: $type:ty,)* })*) => {$(
        #[$doc]
        #[derive(Clone, Debug, Default, PartialEq, Serialize)]
        #[serde(rename_all = "camelCase")]
        pub struct $name {$(
            #[$about]
            #[serde(skip_serializing_if = "Option::is_none")]
            pub $field: Option<$type>,
        )*}
    )*};
}

options! {
    /// The settings of a URL. Each `f64` here and in its parts is a probability.
    Options {
        /// The last part of the URL; random by default. Only for a new URL.
        name: String,
        /// The branch that it serves. Only for a new URL.
        branch: String,
        /// The faults that the other fields change.
        profile: Profile,
        /// The seed of all random choices; random by default.
        seed: u64,
        /// The provider whose errors it imitates.
        dialect: Dialect,
        /// The methods whose calls have faults; all by default.
        methods: Vec<String>,
        /// The lag of each backend, in blocks.
        backends: Vec<u64>,
        /// A call fails with status 503.
        errors: f64,
        /// The delay of each call.
        latency: Latency,
        /// The limit of calls.
        rate_limit: RateLimit,
        /// The limit of batches.
        batch: Batch,
        /// The faults of `eth_getLogs`.
        logs: Logs,
        /// The faults of sockets with subscriptions, at each new block.
        socket: Socket,
        /// The faults of transactions.
        send: Sending,
        /// Reorgs, which need finality that lags.
        reorg: Reorg,
    }
    /// See [`Options::latency`].
    Latency {
        /// The minimum delay, milliseconds.
        ms: u64,
        /// The maximum additional delay, milliseconds.
        jitter: u64,
    }
    /// See [`Options::rate_limit`].
    RateLimit {
        /// The maximum number of calls per second; the rest get status 429.
        per_second: u64,
    }
    /// See [`Options::batch`].
    Batch {
        /// The maximum number of calls in a batch.
        max: u64,
    }
    /// See [`Options::logs`].
    Logs {
        /// The maximum block range of a query.
        max_range: u64,
        /// The maximum number of logs in a result.
        max_results: u64,
        /// The response for blocks that a backend lacks.
        past_head: PastHead,
    }
    /// See [`Options::socket`].
    Socket {
        /// The subscriptions end without a message.
        mute: f64,
        /// The socket is closed.
        close: f64,
    }
    /// See [`Options::send`].
    Sending {
        /// The transaction gets its hash, and is dropped.
        lose: f64,
        /// The blocks after which it reaches the pool.
        delay_blocks: u64,
        /// It is accepted, and the client gets an error.
        fail_after_accept: f64,
    }
    /// See [`Options::reorg`].
    Reorg {
        /// A new block is followed by a reorg.
        rate: f64,
        /// The blocks that are replaced.
        depth: u64,
    }
    /// The logs to check.
    Check {
        /// The logs that the app wants; by default all, from the first block on.
        filter: Filter,
        /// The logs that it has kept; by default those that the URL has served.
        seen: Vec<Log>,
    }
    /// A change of finality.
    FinalityChange {
        /// The blocks by which `safe` is behind the head, and `finalized` behind `safe`.
        slots_in_an_epoch: u64,
        /// Whether both stay where they are.
        halted: bool,
    }
}

impl Options {
    /// Adds the idle time after which a new URL is deleted, in seconds; 0: never.
    pub fn with_ttl(self, seconds: u64) -> OptionsWithTtl {
        OptionsWithTtl {
            options: self,
            ttl: seconds,
        }
    }
}

/// The result of [`Options::with_ttl`].
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct OptionsWithTtl {
    #[serde(flatten)]
    options: Options,
    ttl: u64,
}

/// One specific fault.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Order {
    /// The fault.
    pub fault: Fault,
    /// The method whose next call it hits; `None`: the next call, socket or block to which it applies.
    pub method: Option<String>,
}

/// A URL with faults.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[non_exhaustive]
pub struct ChaosUrl {
    /// Its name for the other methods.
    pub name: String,
    /// The app's URL. With `ws://` it takes WebSockets.
    pub url: String,
    /// The seed, for a bug report.
    pub seed: u64,
    /// The number of calls so far.
    pub calls: u64,
    /// The number of faults so far.
    pub injected: u64,
    /// The idle time after which it is deleted, in seconds; 0: never.
    #[serde(default)]
    pub ttl: u64,
}

/// A fault that has happened.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[non_exhaustive]
pub struct JournalEntry {
    /// The number of earlier faults.
    pub index: u64,
    /// Its kind, such as `behind`.
    pub fault: String,
    /// What happened.
    pub detail: String,
    /// The method of the call, if it hit one.
    pub method: Option<String>,
    /// The beginning of the call's parameters, as JSON.
    pub params: Option<String>,
    /// The number of equal calls before it.
    pub repetition: Option<u64>,
}

/// The differences between an app's logs and the chain's.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[non_exhaustive]
pub struct Losses {
    /// Canonical logs that it lacks.
    pub missing: Vec<Log>,
    /// Canonical logs that it has more than once.
    pub doubled: Vec<Log>,
    /// Its logs that are not in the chain.
    pub removed: Vec<RemovedLog>,
}

impl Losses {
    /// Returns whether the app has exactly the canonical logs.
    pub fn is_empty(&self) -> bool {
        self.missing.is_empty() && self.doubled.is_empty() && self.removed.is_empty()
    }
}

/// Names a log that has left the chain.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct RemovedLog {
    /// Its block.
    pub block_hash: Option<B256>,
    /// Its transaction.
    pub transaction_hash: Option<B256>,
    /// Its index in the block.
    pub log_index: U64,
}

/// How `safe` and `finalized` follow the head, and where they are.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct Finality {
    /// See [`FinalityChange::slots_in_an_epoch`].
    pub slots_in_an_epoch: u64,
    /// See [`FinalityChange::halted`].
    pub halted: bool,
    /// The number of the safe block.
    pub safe: U64,
    /// The number of the finalized block.
    pub finalized: U64,
}
