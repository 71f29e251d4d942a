//! Chaos URLs: additional URLs of a chain that simulate the faults of real RPC providers on demand.
//!
//! ```text
//! words, faults     a provider's faults
//! dialect           the form of its errors
//! rate              the rate limit
//! dice, script      choose the fault of each call and socket: pure, from a seed
//! layer             applies that to calls
//! steps             hands reorgs to the chain's leader, and records what it has done
//! journal, ledger   record the applied faults, and the served logs
//! seen, check       compare an app's logs with the canonical chain
//! providers         the URLs of a node, and their ends
//! ```
//!
//! *Invariants.* A provider lives in the memory of one node, and for one life of its chain. Its reorgs and delayed
//! transactions are a part of that chain (see [`praline_chain::chaos`]). Requests to the plain URL bypass this code.

mod check;
mod dialect;
mod dice;
mod faults;
mod journal;
mod layer;
mod ledger;
pub(super) mod methods;
mod orders;
mod providers;
mod rate;
mod script;
mod seen;
mod steps;
#[cfg(test)]
mod tests;
mod words;

pub(crate) use check::{LogCheck, check};
pub(crate) use layer::ChaosLayer;
pub(crate) use orders::{Change, Creation, Order};
pub(crate) use providers::Providers;
pub use words::{Dialect, Fault, PastHead, Profile};

use crate::{
    context::{Context, caller::Grant, host::Host},
    protocol::{
        error::RpcError,
        format::{Json, Object},
    },
};
use ledger::Ledger;
use parking_lot::Mutex;
use praline_chain::chaos::UrlId;
use script::Script;
use std::{
    sync::{Arc, Weak, atomic::AtomicBool},
    time::Duration,
};
use tokio::sync::watch;

/// The path of a provider's URL, before its name.
pub(crate) const PREFIX: &str = "/chaos/";

/// Returns whether a method is exempt from faults, so that a test can control a chaos URL through that same URL.
fn is_exempt(method: &str) -> bool {
    ["chaos_", "cluster_", "branch_"]
        .iter()
        .any(|prefix| method.starts_with(prefix))
}

/// The settings of a provider that a reset of its branch keeps, beside its faults and its seed.
#[derive(Clone)]
struct Origin {
    host: Arc<dyn Host>,
    /// The token with which it was made.
    grant: Option<Arc<Grant>>,
    /// The idle time after which it is deleted, or `None` to keep it.
    ttl: Option<Duration>,
}

/// The use of a provider.
#[derive(Clone, Copy)]
struct Usage {
    /// The number of its open requests and sockets.
    clients: usize,
    /// The uptime of the last use.
    last: Duration,
}

/// A URL with faults.
#[derive(derive_more::Debug)]
#[debug("Provider({name})")]
pub(crate) struct Provider {
    pub(crate) name: String,
    /// The branch that it serves, or `None` for the main chain.
    pub(crate) branch: Option<String>,
    id: UrlId,
    chain: Weak<Context>,
    origin: Origin,
    usage: Mutex<Usage>,
    script: Mutex<Script>,
    ledger: Mutex<Ledger>,
    /// Whether the chain got its reorgs.
    is_planned: AtomicBool,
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

    /// Returns whether it was deleted, has expired, or has lost its chain or its token.
    fn has_ended(&self) -> bool {
        let (Origin { host, grant, ttl }, usage) = (&self.origin, *self.usage.lock());
        let idle = host.uptime().saturating_sub(usage.last);
        *self.is_deleted.borrow()
            || (usage.clients == 0 && ttl.is_some_and(|ttl| idle >= ttl))
            || self.chain.upgrade().is_none_or(|chain| chain.is_closed())
            || grant.as_ref().is_some_and(|grant| grant.is_revoked())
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
        o.number("ttl", self.origin.ttl.map_or(0, |ttl| ttl.as_secs()));
        o.object("faults", |o| script.faults.write(o));
        o.number("calls", script.calls);
        o.number("injected", script.journal.count());
    }

    /// Returns its newest faults.
    pub(crate) fn journal(&self) -> Json {
        self.script.lock().journal.json()
    }
}

fn unknown(name: &str) -> RpcError {
    RpcError::server(format!(
        "this node has no chaos URL \"{name:.80}\"; each lives on the node that made it, until that node stops, \
         or until its branch, its token or its ttl ends"
    ))
}
