//! Keeps the endpoints of a server: the main chain, its branches and its chaos URLs.

use super::{
    Endpoint,
    branches::{Branches, BranchesError},
    chaos::{ChaosLayer, Provider, Providers},
};
use crate::{
    context::{Context, node::Node},
    methods::status_json,
};
use std::sync::{Arc, Weak};

/// All endpoints of a server. The server owns them, so branches and chaos URLs stop with it.
#[derive(Debug)]
pub(crate) struct Urls {
    pub(crate) main: Arc<Endpoint>,
    pub(crate) branches: Branches,
    pub(crate) providers: Providers,
}

impl Urls {
    /// Creates the URLs of a node. `main` makes the context of its main chain.
    pub(crate) fn new(mut node: Node, main: impl FnOnce(Node) -> Context) -> Arc<Self> {
        Arc::new_cyclic(|urls: &Weak<Self>| {
            node.urls = urls.clone();
            Self {
                branches: Branches::new(&node.limits),
                providers: Providers::default(),
                main: Arc::new(Endpoint::new(Arc::new(main(node)))),
            }
        })
    }

    /// Returns the URLs of a node; `None` if it has no server, as in a browser tab.
    pub(crate) fn of(node: &Node) -> Option<Arc<Self>> {
        node.urls.upgrade()
    }

    /// Returns the plain endpoint of a branch, or of the main chain.
    pub(crate) fn chain(&self, branch: Option<&str>) -> Result<Arc<Endpoint>, BranchesError> {
        match branch {
            Some(name) => self.branches.get(name),
            None => Ok(Arc::clone(&self.main)),
        }
    }

    /// Returns the endpoint of a chaos URL. It is built per request, because a reset replaces the underlying branch.
    pub(crate) fn chaos(&self, provider: Arc<Provider>) -> Result<Arc<Endpoint>, BranchesError> {
        let plain = self.chain(provider.branch.as_deref())?;
        Ok(Arc::new(
            plain.with_layer(Arc::new(ChaosLayer::new(provider))),
        ))
    }

    /// Sends the cluster's status to its subscribers on all chains, if it has changed. Returns whether there are any.
    pub(crate) fn publish_status(&self) -> bool {
        let node = self.main.node();
        let is_isolated = node.isolation().is_some();
        node.is_isolated
            .send_if_modified(|known| std::mem::replace(known, is_isolated) != is_isolated);
        // The status counts the branches, so their lock must be free.
        let branches = self.branches.map(|_, _, branch| Arc::clone(branch));
        let mut is_subscribed = false;
        for chain in branches.iter().chain([self.main.context()]) {
            is_subscribed |= chain.cluster.update(|| status_json(chain));
        }
        is_subscribed
    }

    /// Removes expired filters, branches and chaos URLs, and frees what subscribers of branches have left.
    pub(crate) fn tick(&self) {
        self.main.context().filters.tick();
        self.branches
            .map(|_, _, branch| branch.events.free_unused());
        self.branches.expire(self.main.node().host.uptime());
        self.providers.tick();
    }
}
