//! Branches: a chain for each test, from one cluster.

use super::{Cluster, Connector, Error, Node};
use jsonrpsee::{core::client::ClientT as _, http_client::HttpClient, rpc_params};
use serde::Deserialize;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use tokio::runtime::Handle;

/// A copy of a chain at a URL of its own, in the memory of one node. Dropping it deletes it.
#[derive(derive_more::Debug)]
#[debug("Branch({url})")]
pub struct Branch {
    name: String,
    url: String,
    /// The URLs of its set, by the names of their chains.
    chains: BTreeMap<String, String>,
    client: HttpClient,
    /// The client of its node's main chain.
    node: HttpClient,
    connector: Connector,
}

impl Cluster {
    /// Makes a branch of the chain at the first running node.
    pub async fn branch(&self) -> Result<Branch, Error> {
        Branch::create(self.any_running()?, &self.nodes[0].connector, None, false).await
    }

    /// Makes branches of the main chain and of all named chains at one moment; see [`Branch::chain_url`].
    pub async fn branch_chains(&self) -> Result<Branch, Error> {
        Branch::create(self.any_running()?, &self.nodes[0].connector, None, true).await
    }
}

impl Node {
    /// Makes a branch of the chain, which ends when this node is killed.
    pub async fn branch(&self) -> Result<Branch, Error> {
        Branch::create(&self.client, &self.connector, None, false).await
    }
}

impl Branch {
    async fn create(
        node: &HttpClient,
        connector: &Connector,
        from: Option<&str>,
        is_set: bool,
    ) -> Result<Self, Error> {
        #[derive(Deserialize)]
        struct Created {
            name: String,
            url: String,
            #[serde(default)]
            chains: BTreeMap<String, String>,
        }
        let options = json!({ "from": from, "chains": is_set });
        let Created { name, url, chains } =
            node.request("branch_create", rpc_params![options]).await?;
        Ok(Self {
            client: connector.client(&url)?,
            connector: connector.clone(),
            name,
            url,
            chains,
            node: node.clone(),
        })
    }

    /// Returns its name in `branch_list`.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Returns its URL for JSON-RPC over HTTP.
    pub fn http_url(&self) -> String {
        self.url.clone()
    }

    /// Returns its URL for WebSockets.
    pub fn ws_url(&self) -> String {
        self.url.replacen("http", "ws", 1)
    }

    /// Returns the URL of a named chain's branch, if [`Cluster::branch_chains`] has made this one.
    pub fn chain_url(&self, name: &str) -> Option<&str> {
        self.chains.get(name).map(String::as_str)
    }

    /// Returns a client of it.
    pub fn client(&self) -> &HttpClient {
        &self.client
    }

    /// Makes a branch of this one, which outlives it.
    pub async fn branch(&self) -> Result<Self, Error> {
        Self::create(
            &self.node,
            &self.connector,
            Some(&self.name),
            !self.chains.is_empty(),
        )
        .await
    }

    /// Resets it to its state at creation. Its filters end, and its WebSockets are closed.
    pub async fn reset(&self) -> Result<(), Error> {
        let _: Value = self
            .node
            .request("branch_reset", rpc_params![&self.name])
            .await?;
        Ok(())
    }
}

impl Drop for Branch {
    /// Deletes the branch in a task. If the runtime ends before, the branch expires or ends with its node.
    fn drop(&mut self) {
        let (node, name) = (self.node.clone(), std::mem::take(&mut self.name));
        if let Ok(runtime) = Handle::try_current() {
            runtime.spawn(async move {
                // The node may have stopped, which also deletes the branch.
                let _ = node
                    .request::<Value, _>("branch_delete", rpc_params![name])
                    .await;
            });
        }
    }
}
