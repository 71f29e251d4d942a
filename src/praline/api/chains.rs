//! The `chain_` methods, typed.

use jsonrpsee::proc_macros::rpc;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// The methods for the named chains of a cluster; see `docs/chains.md`.
#[rpc(client, namespace = "chain")]
pub trait ChainApi {
    /// Creates a chain. The same options again return the same chain.
    #[method(name = "create")]
    async fn create_chain(&self, options: &ChainOptions) -> RpcResult<CreatedChain>;

    /// Lists the named chains, without waking them.
    #[method(name = "list")]
    async fn chains(&self) -> RpcResult<Vec<ChainInfo>>;

    /// Deletes a chain, and returns whether it existed.
    #[method(name = "delete")]
    async fn delete_chain(&self, name: &str) -> RpcResult<bool>;

    /// Moves the clocks of some chains, by default of all, and returns their names. The main chain's is `main`.
    #[method(name = "increaseTime")]
    async fn increase_chain_time(
        &self,
        seconds: u64,
        names: Option<&[&str]>,
    ) -> RpcResult<Vec<String>>;
}

/// The settings of a new chain.
#[derive(Clone, Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
#[must_use]
pub struct ChainOptions {
    name: String,
    fork: Option<Fork>,
    from: Option<String>,
    chain_id: Option<u64>,
    hardfork: Option<String>,
    block_time: Option<f64>,
    ttl: Option<u64>,
}

#[derive(Clone, Debug, Serialize)]
struct Fork {
    network: String,
    block: Option<u64>,
}

impl ChainOptions {
    /// Returns the options of an empty chain.
    pub fn new(name: impl Into<String>) -> Self {
        Self {
            name: name.into(),
            ..Self::default()
        }
    }

    /// Forks a [network](crate::Builder::network), by default at its newest block.
    pub fn fork(mut self, network: impl Into<String>, block: Option<u64>) -> Self {
        self.fork = Some(Fork {
            network: network.into(),
            block,
        });
        self
    }

    /// Copies `main`, a named chain, or `NAME/branch/BRANCH`.
    pub fn copy_of(mut self, source: impl Into<String>) -> Self {
        self.from = Some(source.into());
        self
    }

    /// Sets the chain id.
    pub fn chain_id(mut self, id: u64) -> Self {
        self.chain_id = Some(id);
        self
    }

    /// Sets the hardfork, by its name.
    pub fn hardfork(mut self, name: impl Into<String>) -> Self {
        self.hardfork = Some(name.into());
        self
    }

    /// Mines a block at this interval, instead of one for each transaction.
    pub fn block_time(mut self, interval: Duration) -> Self {
        self.block_time = Some(interval.as_secs_f64());
        self
    }

    /// Deletes the chain after this many seconds without clients; 0: never.
    pub fn ttl(mut self, seconds: u64) -> Self {
        self.ttl = Some(seconds);
        self
    }
}

/// A chain that was just created.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct CreatedChain {
    /// Its name.
    pub name: String,
    /// Its URL at the node that was asked.
    pub url: String,
    /// Its chain id.
    pub chain_id: u64,
}

/// A named chain as it is at present.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct ChainInfo {
    /// Its name.
    pub name: String,
    /// Its URL at the node that was asked.
    pub url: String,
    /// Its chain id.
    pub chain_id: u64,
    /// The network that it forks.
    pub network: Option<String>,
    /// The block of that network.
    pub fork_block: Option<u64>,
    /// The number of its newest block.
    pub block_number: u64,
    /// Its stored size.
    pub bytes: u64,
    /// The time at which it is deleted unless a client uses it, Unix seconds.
    pub expires_at: Option<u64>,
    /// Whether a member's config names it.
    pub configured: bool,
    /// Whether it is not in that node's memory.
    pub asleep: bool,
    /// Its estimated memory at that node.
    pub memory_bytes: Option<u64>,
    /// The calls that that node has served for it since its start.
    pub requests: Option<u64>,
    /// The gas of its blocks since then.
    pub gas_used: Option<u64>,
    /// The values and responses that that node has asked its network for since then.
    pub upstream_calls: Option<u64>,
    /// The name of the token that has created it.
    pub creator: Option<String>,
}
