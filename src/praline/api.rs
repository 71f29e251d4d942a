//! Praline's own methods, typed. [`ClusterApiClient`], [`ChainApiClient`], [`MockApiClient`] and [`CoverageApiClient`] extend every
//! jsonrpsee client.
//!
//! Members are named as in [`Member::name`]. Faults need `--allow-faults`, and end after `seconds`.

mod chains;

pub use chains::{ChainApiClient, ChainInfo, ChainOptions, CreatedChain};

use alloy::primitives::{Address, B256, Bytes};
use jsonrpsee::proc_macros::rpc;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// The methods that control a cluster.
#[rpc(client, namespace = "cluster")]
pub trait ClusterApi {
    /// Returns the cluster's state as this node sees it. It works during any outage.
    #[method(name = "status")]
    async fn status(&self) -> RpcResult<Status>;

    /// Returns the leader's name, if this node knows one.
    #[method(name = "leader")]
    async fn leader(&self) -> RpcResult<Option<String>>;

    /// Lists the members.
    #[method(name = "members")]
    async fn members(&self) -> RpcResult<Vec<Member>>;

    /// Returns the digests that a new machine's config must match, and on request [`Identity::first_rules`].
    #[method(name = "identity")]
    async fn identity(&self, with_rules: bool) -> RpcResult<Identity>;

    /// Adds a learner.
    #[method(name = "addMember")]
    async fn add_member(&self, member: &NewMember) -> RpcResult<Member>;

    /// Promotes a learner to a voter.
    #[method(name = "promoteMember")]
    async fn promote_member(&self, name: &str) -> RpcResult<bool>;

    /// Removes a member.
    #[method(name = "removeMember")]
    async fn remove_member(&self, name: &str) -> RpcResult<bool>;

    /// Transfers the leadership to a member, or to any one, and returns the new leader.
    #[method(name = "transferLeader")]
    async fn transfer_leader(&self, to: Option<&str>) -> RpcResult<Option<String>>;

    /// Stores a value under a key in the log.
    #[method(name = "push")]
    async fn push(&self, key: &str, value: &Value) -> RpcResult<Note>;

    /// Returns the value under a key.
    #[method(name = "get")]
    async fn get(&self, key: &str) -> RpcResult<Option<Note>>;

    /// Returns the state that a fork has fetched from upstream, as a file for `--fork-facts`.
    #[method(name = "forkFacts")]
    async fn fork_facts(&self) -> RpcResult<Value>;

    /// Partitions the network into groups of members. The others form one more group.
    #[method(name = "partition")]
    async fn partition(&self, groups: &[Vec<String>], seconds: Option<f64>) -> RpcResult<Report>;

    /// Delays all messages between members.
    #[method(name = "delay")]
    async fn delay(&self, milliseconds: u64) -> RpcResult<Report>;

    /// Drops messages between members with a probability.
    #[method(name = "drop")]
    async fn drop_messages(&self, probability: f64) -> RpcResult<Report>;

    /// Suspends a member.
    #[method(name = "pause")]
    async fn pause(&self, name: &str, seconds: Option<f64>) -> RpcResult<Report>;

    /// Resumes a paused member.
    #[method(name = "resume")]
    async fn resume(&self, name: &str) -> RpcResult<Report>;

    /// Ends all faults.
    #[method(name = "heal")]
    async fn heal(&self) -> RpcResult<Report>;

    /// Kills a member, as SIGKILL does.
    #[method(name = "kill")]
    async fn kill(&self, name: &str) -> RpcResult<Report>;

    /// Starts a killed member of the same process.
    #[method(name = "restart")]
    async fn restart(&self, name: &str) -> RpcResult<Report>;
}

/// The methods that mock calls; `docs/mocks.md` says what a mock changes.
#[rpc(client, namespace = "anvil")]
pub trait MockApi {
    /// Makes the calls of an address whose data begins with `prefix` return `output`. The longest prefix wins.
    #[method(name = "mockCall")]
    async fn mock_call(&self, address: Address, prefix: Bytes, output: Bytes) -> RpcResult<()>;

    /// Makes these calls revert with `data`.
    #[method(name = "mockCallRevert")]
    async fn mock_call_revert(&self, address: Address, prefix: Bytes, data: Bytes)
    -> RpcResult<()>;

    /// Removes the mocks of an address, or all.
    #[method(name = "clearMockedCalls")]
    async fn clear_mocked_calls(&self, address: Option<Address>) -> RpcResult<()>;
}

/// The methods that report what a cluster has measured, on all its nodes and branches.
#[rpc(client, namespace = "debug")]
pub trait CoverageApi {
    /// Returns the coverage as the text of an lcov file. It needs [`Builder::coverage`](crate::Builder::coverage).
    #[method(name = "coverage")]
    async fn coverage(&self, options: &CoverageOptions) -> RpcResult<String>;

    /// Returns the gas by contract and function. It needs [`Builder::gas_report`](crate::Builder::gas_report).
    #[method(name = "gasReport")]
    async fn gas_report(&self, options: &GasReportOptions) -> RpcResult<Vec<FunctionGas>>;
}

/// The options of a coverage report.
#[derive(Clone, Debug, Default, Serialize)]
#[must_use]
pub struct CoverageOptions {
    reset: bool,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    include: Vec<Sources>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    exclude: Vec<String>,
}

impl CoverageOptions {
    /// Sets the counts to zero after the report.
    pub fn reset(mut self) -> Self {
        self.reset = true;
        self
    }

    /// Adds sources to the report, in place of those of `measure.coverage_include`.
    pub fn include(mut self, sources: Sources) -> Self {
        self.include.push(sources);
        self
    }

    /// Leaves out the sources that match a glob, in place of those of `measure.exclude`.
    pub fn exclude(mut self, glob: impl Into<String>) -> Self {
        self.exclude.push(glob.into());
        self
    }
}

/// Sources that a coverage report leaves out by default.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub enum Sources {
    /// Installed libraries.
    Dependencies,
    /// The project's tests.
    Tests,
    /// The project's scripts.
    Scripts,
}

/// The options of a gas report.
#[derive(Clone, Debug, Default, Serialize)]
#[must_use]
pub struct GasReportOptions {
    reset: bool,
}

impl GasReportOptions {
    /// Forgets the calls after the report.
    pub fn reset(mut self) -> Self {
        self.reset = true;
        self
    }
}

/// The gas that the calls of a function have used.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[non_exhaustive]
pub struct FunctionGas {
    /// The contract's name.
    pub contract: String,
    /// A signature such as `transfer(address,uint256)`, or `deployment`.
    pub function: String,
    /// The number of calls.
    pub calls: u64,
    /// The gas of the cheapest call.
    pub min: u64,
    /// The median gas.
    pub median: u64,
    /// The gas of the dearest call.
    pub max: u64,
}

/// The state of a cluster, as one node sees it.
#[derive(Clone, Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct Status {
    /// The node's name.
    pub node: String,
    /// Its role: `leader`, `follower`, `candidate` or `learner`.
    pub role: Option<String>,
    /// The leader that it follows.
    pub leader: Option<String>,
    /// Its Raft term.
    pub term: u64,
    /// The last entry that it knows to be committed.
    pub commit_index: u64,
    /// The last entry in its chain.
    pub applied_index: u64,
    /// Its newest block.
    pub head: Head,
    /// The members in its log.
    pub members: Vec<Member>,
    /// Why it cannot write at present.
    pub reason: Option<String>,
    /// Its data directory; `None`: its data is in memory.
    pub disk: Option<Disk>,
    /// The number of the first block that it keeps.
    pub first_block: Option<u64>,
    /// The number of its branches.
    pub branches: Option<u64>,
    /// The number of snapshots to which the chain can revert.
    pub snapshots: Option<u64>,
    /// The chain's baseline, if it has one.
    pub baseline: Option<Baseline>,
    /// Whether it has lost contact with a majority.
    #[serde(default)]
    pub isolated: bool,
    /// What an operator should look at, such as a wrong clock.
    #[serde(default)]
    pub warnings: Vec<String>,
    /// The sums over the named chains, if there are any.
    pub chains: Option<ChainTotals>,
    /// The settings that decide how much history the cluster keeps.
    #[serde(default)]
    pub history: Vec<HistoryWindow>,
}

/// A saved point to which a chain can return as often as wanted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct Baseline {
    /// The number of its newest block.
    pub block_number: u64,
    /// The hash of that block.
    pub block_hash: B256,
    /// When it was saved, in Unix seconds.
    pub saved_at: u64,
}

/// A setting in force that decides how much history a cluster keeps.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct HistoryWindow {
    /// The key in a config, such as `storage.keep_history`.
    pub setting: String,
    /// A number of blocks, a duration, or `all`.
    pub keeps: String,
    /// The members that have set it. It is empty if the value comes from an earlier config.
    pub set_by: Vec<String>,
}

/// What all named chains cost a node. The counts begin with the node's start.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct ChainTotals {
    /// The number of chains.
    pub count: u64,
    /// The number of those in memory.
    pub awake: u64,
    /// Their estimated memory.
    pub memory_bytes: u64,
    /// The budget for that.
    pub memory_bytes_max: u64,
    /// Their stored size.
    pub disk_bytes: u64,
    /// The budget for that.
    pub disk_bytes_max: u64,
    /// The calls that the node has served for them.
    pub requests: u64,
    /// The gas of their blocks.
    pub gas_used: u64,
    /// The values and responses that the node has asked their networks for.
    pub upstream_calls: u64,
}

/// A node's data directory.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct Disk {
    /// The size of its files.
    pub used_bytes: u64,
    /// The room on its file system; `None` on Windows.
    pub free_bytes: Option<u64>,
    /// Whether that room is so small that the node warns.
    pub is_low: bool,
}

/// A node's newest block.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
pub struct Head {
    /// Its number.
    pub number: u64,
    /// Its hash.
    pub hash: B256,
}

/// A member of a cluster.
#[derive(Clone, Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct Member {
    /// Its id, which is never reused.
    pub id: u64,
    /// Its name.
    pub name: String,
    /// Its ed25519 key, in hex.
    pub public_key: String,
    /// Its role, if the queried node knows it.
    pub role: Option<String>,
    /// Whether the queried node has a connection to it.
    #[serde(default)]
    pub reachable: bool,
    /// `host:port` for other members.
    pub peer_address: String,
    /// `host:port` for clients.
    pub rpc_address: String,
}

/// A member that is to be added.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct NewMember {
    /// Its name.
    pub name: String,
    /// Its ed25519 key, in hex.
    pub public_key: String,
    /// `host:port` for other members.
    pub peer: String,
    /// `host:port` for clients.
    pub rpc: String,
}

/// The values that the config of a joining member must match.
#[derive(Clone, Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct Identity {
    /// The digest of the settings that the chain began with.
    pub cluster_id: B256,
    /// The digest of the initial members.
    pub founders: B256,
    /// The time of the genesis block, Unix seconds.
    pub genesis_timestamp: u64,
    /// The initial chain spec, for `first_rules` in the config's `[cluster]`.
    pub first_rules: Option<String>,
    /// The node's access rules and pruning, by their keys in a config; `null`: not set. Only an admin gets them.
    #[serde(default)]
    pub config: std::collections::BTreeMap<String, Value>,
    /// The further keys of the node's config that a new member needs. Only an admin gets them.
    pub member_config: Option<std::collections::BTreeMap<String, Value>>,
    /// The cluster's settings, once its log has them. Only an admin gets them.
    pub settings: Option<std::collections::BTreeMap<String, Value>>,
}

/// A value under a key.
#[derive(Clone, Debug, Deserialize)]
#[non_exhaustive]
pub struct Note {
    /// The value.
    pub value: Value,
    /// The entry of the log that stored it.
    pub index: u64,
    /// That entry's term.
    pub term: u64,
}

/// The members that have executed a command, and the others.
#[derive(Clone, Debug, Deserialize)]
#[non_exhaustive]
pub struct Report {
    /// The members that have executed it.
    pub applied: Vec<String>,
    /// The members that have not responded.
    pub unreachable: Vec<String>,
}
