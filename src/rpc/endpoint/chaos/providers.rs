//! Keeps the chaos URLs of a node by name, and ends each with its branch, its token or its `ttl`.
//!
//! *Invariant.* A URL that has ended is never returned, whether or not [`Providers::tick`] has removed it.

use super::{Origin, Provider, Usage, ledger::Ledger, script::Script, unknown};
use crate::{
    context::{Context, host::random},
    protocol::{error::RpcError, limits::Group},
};
use parking_lot::{Mutex, MutexGuard};
use praline_chain::chaos::UrlId;
use praline_types::ByteBudget;
use std::{
    collections::BTreeMap,
    sync::{Arc, Weak, atomic::AtomicBool},
};
use tokio::sync::watch;

/// The memory for the served logs of all providers, in bytes.
const MEMORY_BYTES: usize = 64 << 20;

type ByName = BTreeMap<String, Arc<Provider>>;

/// The providers of a chain and its branches.
#[derive(Debug)]
pub(crate) struct Providers {
    by_name: Mutex<ByName>,
    memory: ByteBudget,
    /// Those of all the node's chains, which have one limit.
    of_node: Arc<Mutex<Vec<Weak<Provider>>>>,
}

impl Default for Providers {
    fn default() -> Self {
        Self {
            by_name: Mutex::default(),
            memory: ByteBudget::new(MEMORY_BYTES),
            of_node: Arc::default(),
        }
    }
}

impl Providers {
    /// Creates an empty set for another chain, within the same limits.
    pub(crate) fn beside(&self) -> Self {
        Self {
            by_name: Mutex::default(),
            memory: self.memory.clone(),
            of_node: Arc::clone(&self.of_node),
        }
    }

    /// Locks the list of the node's providers, without those that have ended.
    fn of_node(&self) -> MutexGuard<'_, Vec<Weak<Provider>>> {
        let mut all = self.of_node.lock();
        all.retain(|provider| {
            provider
                .upgrade()
                .is_some_and(|provider| !provider.has_ended())
        });
        all
    }

    pub(super) fn add(
        &self,
        name: String,
        chain: &Arc<Context>,
        origin: Origin,
        script: Script,
    ) -> Result<Arc<Provider>, RpcError> {
        let mut by_name = self.by_name.lock();
        remove_ended(&mut by_name);
        if by_name.contains_key(&name) {
            return Err(RpcError::server(format!(
                "the chaos URL \"{name}\" exists; change it with chaos_set, or delete it first"
            )));
        }
        let limit = chain.node.limits().chaos_urls(Group::Local);
        limit.check(self.of_node().len() + 1, "chaos URLs")?;
        let provider = self.start(name.clone(), chain, origin, script)?;
        by_name.insert(name, Arc::clone(&provider));
        Ok(provider)
    }

    fn start(
        &self,
        name: String,
        chain: &Arc<Context>,
        origin: Origin,
        script: Script,
    ) -> Result<Arc<Provider>, RpcError> {
        let id = UrlId {
            node: chain.backend.status().node,
            number: u64::from_be_bytes(random(&*origin.host)?),
        };
        let provider = Arc::new(Provider {
            name,
            branch: chain.branch.clone(),
            id,
            chain: Arc::downgrade(chain),
            usage: Mutex::new(Usage {
                clients: 0,
                last: origin.host.uptime(),
            }),
            origin,
            script: Mutex::new(script),
            ledger: Mutex::new(Ledger::new(self.memory.clone())),
            is_planned: AtomicBool::new(false),
            is_deleted: watch::Sender::new(false),
        });
        let weak: Weak<Provider> = Arc::downgrade(&provider);
        self.of_node().push(weak.clone());
        chain.backend.add_chaos_url(id.number, weak);
        Ok(provider)
    }

    /// Finds a provider, which counts as a use.
    pub(crate) fn get(&self, name: &str) -> Result<Arc<Provider>, RpcError> {
        let by_name = self.by_name.lock();
        let found = by_name.get(name).filter(|provider| !provider.has_ended());
        let provider = found.ok_or_else(|| unknown(name))?;
        provider.usage.lock().last = provider.origin.host.uptime();
        Ok(Arc::clone(provider))
    }

    /// Removes a provider, ends its sockets, and returns it if it existed.
    pub(super) fn remove(&self, name: &str) -> Option<Arc<Provider>> {
        let mut by_name = self.by_name.lock();
        remove_ended(&mut by_name);
        let provider = by_name.remove(name)?;
        provider.is_deleted.send_replace(true);
        Some(provider)
    }

    /// Returns all providers, by name.
    pub(crate) fn all(&self) -> Vec<Arc<Provider>> {
        let mut by_name = self.by_name.lock();
        remove_ended(&mut by_name);
        by_name.values().cloned().collect()
    }

    /// Removes the providers that have ended, and restores the reorgs that a leader has dropped. Called periodically.
    pub(crate) fn tick(&self) {
        for provider in self.all() {
            provider.restore_reorgs();
        }
    }

    /// Runs `reset`, which returns the new chain of a branch, and replaces the branch's providers by new ones with the
    /// same faults and seeds. Each of these must [resume](Provider::resume).
    pub(crate) fn across_reset(
        &self,
        branch: &str,
        reset: impl FnOnce() -> Result<Arc<Context>, RpcError>,
    ) -> Result<Vec<Arc<Provider>>, RpcError> {
        // The lock keeps others from taking the reset for a deletion.
        let mut by_name = self.by_name.lock();
        remove_ended(&mut by_name);
        let chain = reset()?;
        let mut renewed = Vec::new();
        for old in by_name.values_mut() {
            if old.branch.as_deref() == Some(branch) {
                let script = old.script.lock().restarted();
                *old = self.start(old.name.clone(), &chain, old.origin.clone(), script)?;
                renewed.push(Arc::clone(old));
            }
        }
        Ok(renewed)
    }
}

/// Removes the providers that have ended, and ends their sockets.
fn remove_ended(by_name: &mut ByName) {
    for (_, provider) in by_name.extract_if(.., |_, provider| provider.has_ended()) {
        provider.is_deleted.send_replace(true);
    }
}
