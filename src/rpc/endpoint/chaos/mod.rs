//! Chaos URLs: additional URLs of a chain that simulate the faults of real RPC providers on demand.
//!
//! ```text
//! words, faults     a provider's faults
//! dialect           the form of its errors
//! rate              the rate limit
//! dice, script      choose the fault of each call, socket and block: pure, from a seed
//! layer, follow     apply that to calls, and to the chain
//! journal, ledger   record the applied faults, and the served logs
//! check             compares logs with the canonical chain
//! ```
//!
//! *Invariants.* A provider lives in the memory of one node. Only its reorgs and delayed transactions change the chain,
//! as ordinary writes. Requests to the plain URL bypass this code.

mod check;
mod dialect;
mod dice;
mod faults;
mod follow;
mod journal;
mod layer;
mod ledger;
pub(super) mod methods;
mod orders;
mod rate;
mod script;
#[cfg(test)]
mod tests;
mod words;

pub(crate) use check::{LogCheck, check};
pub(crate) use layer::ChaosLayer;
pub(crate) use orders::{Change, Creation, Order};
pub use words::{Dialect, Fault, PastHead, Profile};

use crate::{
    context::Context,
    protocol::{
        error::RpcError,
        format::{Json, Object},
    },
};
use follow::{Follower, Held};
use ledger::Ledger;
use parking_lot::Mutex;
use praline_types::ByteBudget;
use script::Script;
use std::{collections::BTreeMap, sync::Arc};
use tokio::sync::watch;

/// The path of a provider's URL, before its name.
pub(crate) const PREFIX: &str = "/chaos/";
/// The memory for the served logs and the delayed transactions of all providers, in bytes.
const MEMORY_BYTES: usize = 64 << 20;

/// Returns whether a method is exempt from faults, so that a test can control a chaos URL through that same URL.
fn is_exempt(method: &str) -> bool {
    ["chaos_", "cluster_", "branch_"]
        .iter()
        .any(|prefix| method.starts_with(prefix))
}

/// A URL with faults.
#[derive(derive_more::Debug)]
#[debug("Provider({name})")]
pub(crate) struct Provider {
    pub(crate) name: String,
    /// The branch that it serves, or `None` for the main chain.
    pub(crate) branch: Option<String>,
    script: Mutex<Script>,
    ledger: Mutex<Ledger>,
    held: Mutex<Vec<Held>>,
    follower: Mutex<Option<Follower>>,
    memory: ByteBudget,
    is_deleted: watch::Sender<bool>,
}

impl Provider {
    /// Waits until the provider is deleted.
    pub(crate) async fn deleted(&self) {
        // The sender lives as long as `self`.
        let _ = self
            .is_deleted
            .subscribe()
            .wait_for(|is_deleted| *is_deleted)
            .await;
    }

    /// Writes its settings and counts.
    pub(crate) fn describe(&self, o: &mut Object<'_>) {
        let script = self.script.lock();
        o.text("name", &self.name);
        o.number("seed", script.dice.seed());
        for (key, value) in [
            ("profile", script.faults.profile.map(Profile::name)),
            ("branch", self.branch.as_deref()),
        ] {
            match value {
                Some(value) => o.text(key, value),
                None => o.null(key),
            }
        }
        o.object("faults", |o| script.faults.write(o));
        o.number("calls", script.calls);
        o.number("injected", script.journal.count());
    }

    /// Returns its newest faults.
    pub(crate) fn journal(&self) -> Json {
        self.script.lock().journal.json()
    }
}

/// The providers of a node.
#[derive(Debug)]
pub(crate) struct Providers {
    by_name: Mutex<BTreeMap<String, Arc<Provider>>>,
    memory: ByteBudget,
}

impl Default for Providers {
    fn default() -> Self {
        Self {
            by_name: Mutex::default(),
            memory: ByteBudget::new(MEMORY_BYTES),
        }
    }
}

impl Providers {
    fn add(
        &self,
        name: String,
        chain: &Context,
        script: Script,
    ) -> Result<Arc<Provider>, RpcError> {
        let mut by_name = self.by_name.lock();
        if by_name.contains_key(&name) {
            return Err(RpcError::server(format!(
                "the chaos URL \"{name}\" exists; change it with chaos_set, or delete it first"
            )));
        }
        let limit = chain
            .node
            .limits
            .chaos_urls(crate::protocol::limits::Group::Local);
        limit.check(by_name.len() + 1, "chaos URLs")?;
        let provider = Arc::new(Provider {
            name: name.clone(),
            branch: chain.branch.clone(),
            script: Mutex::new(script),
            ledger: Mutex::new(Ledger::new(self.memory.clone())),
            held: Mutex::default(),
            follower: Mutex::default(),
            memory: self.memory.clone(),
            is_deleted: watch::Sender::new(false),
        });
        by_name.insert(name, Arc::clone(&provider));
        Ok(provider)
    }

    /// Finds a provider.
    pub(crate) fn get(&self, name: &str) -> Result<Arc<Provider>, RpcError> {
        self.by_name
            .lock()
            .get(name)
            .cloned()
            .ok_or_else(|| unknown(name))
    }

    /// Deletes a provider with its delayed transactions, and ends its sockets. Returns whether it existed.
    pub(crate) fn delete(&self, name: &str) -> bool {
        let removed = self.by_name.lock().remove(name);
        let ended = removed.inspect(|provider| {
            provider.is_deleted.send_replace(true);
            *provider.follower.lock() = None;
        });
        ended.is_some()
    }

    /// Returns all providers, by name.
    pub(crate) fn all(&self) -> Vec<Arc<Provider>> {
        self.by_name.lock().values().cloned().collect()
    }
}

fn unknown(name: &str) -> RpcError {
    RpcError::server(format!(
        "this node has no chaos URL \"{name:.80}\"; each lives on the node that made it, until that node stops"
    ))
}
