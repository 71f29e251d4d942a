//! Keeps the endpoints of a replicated chain: its own, and those of its branches and chaos URLs.

use super::{
    Endpoint,
    branches::{Branches, BranchesError},
    chaos::{ChaosLayer, Provider, Providers},
};
use crate::{
    context::{Context, node::Node},
    methods::status_json,
    protocol::limits::Group,
};
use parking_lot::Mutex;
use praline_replica::chains::NamedChain;
use std::{
    collections::BTreeMap,
    sync::{Arc, Weak},
};

/// All endpoints of a replicated chain. The server owns those of the main chain, so branches and chaos URLs stop with it.
#[derive(Debug)]
pub(crate) struct Urls {
    pub(crate) main: Arc<Endpoint>,
    pub(crate) branches: Branches,
    pub(crate) providers: Providers,
    /// The main chain has those of the named chains in memory, by their numbers.
    named: Mutex<BTreeMap<u64, Arc<Self>>>,
}

impl Urls {
    /// Creates the URLs of a node. `main` makes the context of its main chain.
    pub(crate) fn new(mut node: Node, main: impl FnOnce(Node) -> Context) -> Arc<Self> {
        Arc::new_cyclic(|urls: &Weak<Self>| {
            node.urls = urls.clone();
            Self {
                branches: Branches::new(node.limits()),
                providers: Providers::default(),
                named: Mutex::default(),
                main: Arc::new(Endpoint::new(Arc::new(main(node)))),
            }
        })
    }

    /// Returns the URLs to which a chain or a branch belongs; `None` without a server, as in a browser tab.
    pub(crate) fn of(context: &Context) -> Option<Arc<Self>> {
        context.urls.upgrade()
    }

    /// Adds the URLs of a named chain to those of the main chain.
    pub(crate) fn add_named(&self, chain: &Arc<NamedChain>) -> Option<Arc<Self>> {
        let backend = Arc::new(chain.replica().ok()?);
        let urls = Arc::new_cyclic(|urls: &Weak<Self>| Self {
            main: Arc::new(Endpoint::new(Arc::new(self.main.context().for_named(
                chain,
                backend,
                urls.clone(),
            )))),
            branches: self.branches.beside(),
            providers: self.providers.beside(),
            named: Mutex::default(),
        });
        let context = Arc::downgrade(urls.main.context());
        chain.send_events_to(Box::new(move |event| {
            if let Some(context) = context.upgrade() {
                context.deliver(event);
            }
        }));
        self.named.lock().insert(chain.number(), Arc::clone(&urls));
        Some(urls)
    }

    /// Ends the URLs of a named chain, with their sockets.
    pub(crate) fn remove_named(&self, chain: &NamedChain) {
        let removed = self.named.lock().remove(&chain.number());
        if let Some(urls) = removed {
            urls.branches.clear();
            urls.main.context().close();
        }
    }

    /// Returns the URLs of a named chain in memory.
    pub(crate) fn named(&self, chain: &NamedChain) -> Option<Arc<Self>> {
        self.named.lock().get(&chain.number()).cloned()
    }

    fn all_named(&self) -> Vec<Arc<Self>> {
        self.named.lock().values().cloned().collect()
    }

    /// Returns whether a client holds anything of this chain: a request, a socket, a branch, a chaos URL or a filter.
    fn is_held(&self) -> bool {
        Arc::strong_count(&self.main) > 1 || self.has_belongings(|_| true)
    }

    /// Returns whether this chain has a branch, a chaos URL, or a filter in use whose group `counts`.
    pub(crate) fn has_belongings(&self, counts: impl Fn(Group) -> bool) -> bool {
        !self.branches.is_empty()
            || !self.providers.all().is_empty()
            || self.main.context().filters.is_used_by(counts)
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
        self.all_named()
            .iter()
            .fold(is_subscribed, |is_subscribed, named| {
                named.publish_status() | is_subscribed
            })
    }

    /// Removes expired filters, branches and chaos URLs, and frees what subscribers of branches
    /// have left, and whatever has to be evicted because memory is short.
    pub(crate) fn tick(&self) {
        let node = self.main.node();
        node.journal.tick(node.host.uptime());
        node.debugger.kept_failures.tick();
        self.main.context().filters.tick();
        self.branches
            .map(|_, _, branch| branch.events.free_unused());
        self.branches.expire(self.main.node().host.uptime());
        self.providers.tick();
        // The constant keeps named chains out of the node for tabs.
        if cfg!(feature = "server")
            && let Some(chains) = self.main.context().backend.chains()
        {
            chains.report_watched();
        }
        for urls in self.all_named() {
            urls.tick();
            let context = urls.main.context();
            context.events.free_unused();
            if let Some(chain) = context.named.as_ref().filter(|_| urls.is_held()) {
                chain.touch();
            }
        }
    }
}
