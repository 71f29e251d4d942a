//! A cluster inside another program, such as a test.
//!
//! *Invariants.* It has threads of its own, so it also works under a tokio runtime with one thread. It touches no
//! signal, prints nothing and never ends the process.

mod branch;
mod builder;
mod driver;
mod rpc_module;
#[cfg(test)]
mod tests;

pub use branch::Branch;
pub use builder::Builder;

use crate::{
    api::{ClusterApiClient as _, Status},
    config::{Config, ConfigError},
    node::NodeError,
};
use driver::{Driver, Running};
use futures::future::join_all;
use jsonrpsee::{RpcModule, core::ClientError, http_client::HttpClient};
use praline_chain::accounts::DevAccount;
use praline_replica::faults::MAX_LIMIT;
use std::{net::SocketAddr, time::Duration};
use tokio::{sync::watch, time::Instant};

/// The time limit for an election, and the polling interval.
const LEADER_LIMIT: Duration = Duration::from_secs(30);
const LEADER_PAUSE: Duration = Duration::from_millis(10);
/// The timeout of a status request, to which a paused node does not respond.
const STATUS_LIMIT: Duration = Duration::from_secs(1);

/// The reason for which a cluster did not start, or a request to it failed.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// A setting is wrong.
    #[error(transparent)]
    Config(Box<dyn std::error::Error + Send + Sync>),
    /// A node did not start, or did not write its dump.
    #[error(transparent)]
    Node(Box<dyn std::error::Error + Send + Sync>),
    /// A call of a node failed.
    #[error(transparent)]
    Call(#[from] ClientError),
    /// The node index is out of range.
    #[error("the cluster has {count} nodes, so it has none at index {index}")]
    NoSuchNode {
        /// The index.
        index: usize,
        /// The number of nodes.
        count: usize,
    },
    /// A majority has not agreed on a leader.
    #[error("no leader was elected within {} s; a majority of the nodes must run and reach each other", LEADER_LIMIT.as_secs())]
    NoLeader,
    /// The request is invalid in the current state of the nodes.
    #[error("{0}")]
    Refused(String),
}

impl From<ConfigError> for Error {
    fn from(error: ConfigError) -> Self {
        Self::Config(error.into())
    }
}

impl From<NodeError> for Error {
    fn from(error: NodeError) -> Self {
        Self::Node(error.into())
    }
}

/// Nodes that share a chain, in this process. Dropping it stops them.
#[derive(Debug)]
pub struct Cluster {
    nodes: Vec<Node>,
    driver: Driver,
}

/// A node of a [`Cluster`]. Its address stays when it is killed and restarted.
#[derive(Clone, derive_more::Debug)]
#[debug("Node({name} at {address})")]
pub struct Node {
    name: String,
    address: SocketAddr,
    config: Config,
    running: watch::Receiver<Running>,
    client: HttpClient,
    connector: Connector,
}

/// Makes the clients of a cluster, which have the owner's rights.
#[derive(Clone, derive_more::Debug)]
#[debug("Connector")]
struct Connector(hyper::HeaderMap);

impl Connector {
    fn client(&self, url: &str) -> Result<HttpClient, ClientError> {
        let builder = HttpClient::builder().max_response_size(u32::MAX);
        builder.set_headers(self.0.clone()).build(url)
    }
}

impl Cluster {
    /// Returns the settings of three nodes at free ports, with their data in memory.
    pub fn builder() -> Builder {
        Builder::default()
    }

    /// Returns all nodes, also killed ones.
    pub fn nodes(&self) -> &[Node] {
        &self.nodes
    }

    /// Returns a node.
    ///
    /// # Panics
    /// The cluster has no node at this index.
    pub fn node(&self, index: usize) -> &Node {
        &self.nodes[index]
    }

    /// Waits until a majority follows a running leader, and returns that node's index.
    pub async fn leader(&self) -> Result<usize, Error> {
        let end = Instant::now() + LEADER_LIMIT;
        while Instant::now() < end {
            let states = join_all(self.nodes.iter().map(Node::status)).await;
            if let Some(index) = agreed_leader(&states) {
                return Ok(index);
            }
            tokio::time::sleep(LEADER_PAUSE).await;
        }
        Err(Error::NoLeader)
    }

    /// Ends a node without notice to its peers, and returns when its port is closed.
    pub async fn kill(&self, index: usize) -> Result<(), Error> {
        let killing = self.driver.requests().kill(self.name(index)?);
        killing.await.map_err(Error::Refused)
    }

    /// Starts a killed node, and returns when it serves clients. A node without a data directory gets the chain from
    /// the others.
    pub async fn restart(&self, index: usize) -> Result<(), Error> {
        let starting = self.driver.requests().restart(self.name(index)?);
        starting.await.map_err(Error::Refused)?;
        self.nodes[index].until_running().await;
        Ok(())
    }

    /// Cuts the connections between groups of nodes until [`Cluster::heal`], for an hour at most. The other nodes form
    /// one more group.
    pub async fn partition(&self, groups: &[&[usize]]) -> Result<(), Error> {
        let names = |group: &&[usize]| group.iter().map(|index| self.name(*index)).collect();
        let groups: Vec<Vec<String>> = groups.iter().map(names).collect::<Result<_, _>>()?;
        let seconds = Some(MAX_LIMIT.as_secs_f64());
        self.any_running()?.partition(&groups, seconds).await?;
        Ok(())
    }

    /// Ends all partitions and other faults.
    pub async fn heal(&self) -> Result<(), Error> {
        self.any_running()?.heal().await?;
        Ok(())
    }

    /// Stops the nodes as a drop does, but without blocking this thread, and reports a dump that was not written.
    pub async fn stop(self) -> Result<(), Error> {
        self.driver.stop().await
    }

    fn name(&self, index: usize) -> Result<String, Error> {
        let count = self.nodes.len();
        let node = self.nodes.get(index);
        Ok(node.ok_or(Error::NoSuchNode { index, count })?.name.clone())
    }

    fn any_running(&self) -> Result<&HttpClient, Error> {
        let node = self.nodes.iter().find(|node| node.is_running());
        let none = || Error::Refused("all nodes are killed".to_owned());
        node.map(Node::client).ok_or_else(none)
    }
}

/// Returns the node that reports itself as leader, if a majority reports it, too.
fn agreed_leader(states: &[Option<Status>]) -> Option<usize> {
    states.iter().position(|own| {
        own.as_ref().is_some_and(|own| {
            let follows = |status: &&Status| {
                status.term == own.term && status.leader.as_ref() == Some(&own.node)
            };
            follows(&own) && states.iter().flatten().filter(follows).count() > states.len() / 2
        })
    })
}

impl Node {
    /// Returns its name in the cluster: `node1`, `node2`, …
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Returns its URL for JSON-RPC over HTTP.
    pub fn http_url(&self) -> String {
        format!("http://{}", self.address)
    }

    /// Returns its URL for WebSockets.
    pub fn ws_url(&self) -> String {
        format!("ws://{}", self.address)
    }

    /// Returns the URL of a named chain at this node.
    pub fn chain_url(&self, name: &str) -> String {
        format!("{}/chain/{name}", self.http_url())
    }

    /// Returns the funded accounts with their keys.
    pub fn accounts(&self) -> &[DevAccount] {
        &self.config.chain.accounts
    }

    /// Returns a client of it, which [`ClusterApiClient`](crate::api::ClusterApiClient) extends.
    pub fn client(&self) -> &HttpClient {
        &self.client
    }

    /// Returns all its methods and subscriptions, for a jsonrpsee server of your own.
    ///
    /// The module cannot see where a request comes from, so its callers have the rights of another machine. It follows
    /// restarts, and responds with an error while the node is killed.
    pub fn rpc_module(&self) -> RpcModule<Self> {
        rpc_module::of(self.clone())
    }

    /// Returns whether it serves clients.
    pub fn is_running(&self) -> bool {
        self.running.borrow().contains_key(&self.name)
    }

    async fn until_running(&self) {
        let mut running = self.running.clone();
        // The cluster may stop meanwhile.
        let _ = running.wait_for(|all| all.contains_key(&self.name)).await;
    }

    async fn status(&self) -> Option<Status> {
        let request = tokio::time::timeout(STATUS_LIMIT, self.client.status());
        request.await.ok()?.ok()
    }
}
