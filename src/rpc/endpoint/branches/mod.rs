//! Keeps the branches of a node by name. Each one has a [`Context`] of its own, so all methods work on it unchanged.
//!
//! *Invariant.* A name resolves to its branch or to an error, never to another chain.

pub(super) mod methods;

use crate::{
    context::Context,
    endpoint::{Endpoint, urls::Urls},
    protocol::{
        error::RpcError,
        limits::Limits,
        params::{Argument, Input},
    },
};
use parking_lot::Mutex;
use praline_chain::catalogue::{NAME_BYTES_MAX, UrlName};
use praline_replica::branch::{BranchError, BranchMemory, BranchPoint};
use std::{
    collections::BTreeMap,
    sync::{
        Arc, OnceLock, Weak,
        atomic::{AtomicUsize, Ordering::Relaxed},
    },
    time::Duration,
};

/// The URL path prefix of all branches.
pub(crate) const PREFIX: &str = "/branch/";

impl Argument for UrlName {
    fn read(json: Input<'_>) -> Result<Self, String> {
        String::read(json)?.try_into()
    }
}

/// Why a branch cannot be found or created.
#[derive(Debug, thiserror::Error)]
pub(crate) enum BranchesError {
    #[error(
        "this node has no branch `{0}`: it was deleted, has expired, or has ended with the node that made it"
    )]
    Unknown(String),
    #[error("the branch `{0}` exists; reset or delete it, or choose another name")]
    Exists(String),
    #[error("this node has {0} branches, which is the limit (`server.branches_max`); delete some")]
    TooMany(usize),
    #[error("a branch needs a URL, and this node has no server")]
    NoServer,
    #[error(transparent)]
    Chain(#[from] BranchError),
}

impl From<BranchesError> for RpcError {
    fn from(error: BranchesError) -> Self {
        match error {
            BranchesError::Chain(error) => error.into(),
            _ => Self::server(error.to_string()),
        }
    }
}

impl From<BranchError> for RpcError {
    fn from(error: BranchError) -> Self {
        match error {
            BranchError::Read(error) => error.into(),
            BranchError::Write(error) => error.into(),
            _ => Self::server(error.to_string()),
        }
    }
}

/// The starting point and settings of a branch, which a reset reuses.
#[derive(Clone, Debug)]
pub(crate) struct Origin {
    pub(crate) point: BranchPoint,
    /// The parent branch, or `None` for the main chain.
    pub(crate) parent: Option<String>,
    /// The idle time after which it is deleted, or `None` to keep it.
    pub(crate) ttl: Option<Duration>,
    /// The set to which it belongs.
    pub(crate) set: Option<Arc<BranchSet>>,
}

/// Branches of several chains with one name, which are reset, are deleted and expire together.
#[derive(Debug)]
pub(crate) struct BranchSet {
    pub(crate) chains: Vec<Weak<Urls>>,
    used: LastUse,
}

/// The last time at which a client used a branch, or one of its set.
type LastUse = Arc<Mutex<Duration>>;

/// A running branch. Its sockets are closed on drop.
#[derive(Debug)]
struct Branch {
    origin: Origin,
    endpoint: Arc<Endpoint>,
    used: LastUse,
    count: Arc<AtomicUsize>,
}

impl Drop for Branch {
    fn drop(&mut self) {
        self.endpoint.context().close();
        self.count.fetch_sub(1, Relaxed);
    }
}

impl Branch {
    /// Returns whether the branch has been idle for its `ttl`. It is in use while a request or a socket holds its
    /// endpoint.
    fn has_expired(&self, now: Duration) -> bool {
        let mut used = self.used.lock();
        if Arc::strong_count(&self.endpoint) > 1 {
            *used = now;
        }
        let idle = now.saturating_sub(*used);
        self.origin.ttl.is_some_and(|ttl| idle >= ttl)
    }
}

/// The branches of a chain. Those of all chains of a node share their limits.
#[derive(Debug)]
pub(crate) struct Branches {
    by_name: Mutex<BTreeMap<String, Branch>>,
    memory: BranchMemory,
    count: Arc<AtomicUsize>,
    count_max: usize,
}

impl Branches {
    /// Creates an empty set of branches.
    pub(crate) fn new(limits: &Limits) -> Self {
        Self {
            by_name: Mutex::default(),
            memory: BranchMemory::new(limits.branch_bytes),
            count: Arc::default(),
            count_max: limits.branches,
        }
    }

    /// Creates an empty set for another chain of the node.
    pub(crate) fn beside(&self) -> Self {
        Self {
            by_name: Mutex::default(),
            memory: self.memory.clone(),
            count: Arc::clone(&self.count),
            count_max: self.count_max,
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.by_name.lock().is_empty()
    }

    /// Removes all branches.
    pub(crate) fn clear(&self) {
        let removed = std::mem::take(&mut *self.by_name.lock());
        drop(removed);
    }

    /// Returns the set of a branch, if it has one.
    pub(crate) fn set_of(&self, name: &str) -> Option<Arc<BranchSet>> {
        self.by_name.lock().get(name)?.origin.set.clone()
    }

    /// Returns the endpoint of a branch, which does not expire while it is held.
    pub(crate) fn get(&self, name: &str) -> Result<Arc<Endpoint>, BranchesError> {
        let by_name = self.by_name.lock();
        let branch = by_name.get(name).ok_or_else(|| unknown(name))?;
        *branch.used.lock() = branch.endpoint.node().host.uptime();
        Ok(Arc::clone(&branch.endpoint))
    }

    /// Adds a branch. `chain` is the chain to which these branches belong, or one of them.
    pub(crate) fn create(
        &self,
        chain: &Context,
        name: &str,
        origin: Origin,
    ) -> Result<(), BranchesError> {
        let branch = self.start(chain, name, origin)?;
        let mut by_name = self.by_name.lock();
        if by_name.contains_key(name) {
            return Err(BranchesError::Exists(name.to_owned()));
        }
        if self.count.load(Relaxed) > self.count_max {
            return Err(BranchesError::TooMany(self.count_max));
        }
        by_name.insert(name.to_owned(), branch);
        Ok(())
    }

    /// Replaces a branch with a new one from the same origin.
    pub(crate) fn reset(&self, chain: &Context, name: &str) -> Result<(), BranchesError> {
        let mut by_name = self.by_name.lock();
        let branch = by_name.get_mut(name).ok_or_else(|| unknown(name))?;
        let fresh = self.start(chain, name, branch.origin.clone())?;
        let old = std::mem::replace(branch, fresh);
        // Release the lock before freeing the old branch's memory.
        drop(by_name);
        drop(old);
        Ok(())
    }

    /// Removes a branch, and returns whether it existed.
    pub(crate) fn delete(&self, name: &str) -> bool {
        let removed = self.by_name.lock().remove(name);
        removed.is_some()
    }

    /// Removes the branches that have been idle for their `ttl`. Called periodically.
    pub(crate) fn expire(&self, now: Duration) {
        let mut by_name = self.by_name.lock();
        let expired = by_name.extract_if(.., |_, branch| branch.has_expired(now));
        let expired: Vec<_> = expired.collect();
        drop(by_name);
        drop(expired);
    }

    /// Counts the branches and their memory.
    #[cfg(feature = "server")]
    pub(crate) fn usage(&self) -> crate::context::report::usage::BranchUsage {
        let (count, bytes) = (self.count.load(Relaxed), self.memory.used());
        crate::context::report::usage::BranchUsage { count, bytes }
    }

    /// Maps each branch with `read`, in name order. This does not reset their idle time.
    pub(crate) fn map<T>(&self, read: impl Fn(&str, &Origin, &Arc<Context>) -> T) -> Vec<T> {
        let by_name = self.by_name.lock();
        let branches = by_name.iter();
        branches
            .map(|(name, branch)| read(name, &branch.origin, branch.endpoint.context()))
            .collect()
    }

    fn start(&self, chain: &Context, name: &str, origin: Origin) -> Result<Branch, BranchError> {
        let own = Arc::<OnceLock<Weak<Context>>>::default();
        let sink = {
            let own = Arc::clone(&own);
            move |event| {
                if let Some(context) = own.get().and_then(Weak::upgrade) {
                    context.deliver(event);
                }
            }
        };
        let (point, runs) = (&origin.point, Some(chain.node.workers.permits()));
        let (backend, handle) = point.start_named(name, Box::new(sink), &self.memory, runs)?;
        let context = Arc::new(chain.for_branch(name, Arc::new(backend), handle));
        own.get_or_init(|| Arc::downgrade(&context));
        let used = origin
            .set
            .as_ref()
            .map_or_default(|set| Arc::clone(&set.used));
        *used.lock() = chain.node.host.uptime();
        self.count.fetch_add(1, Relaxed);
        Ok(Branch {
            origin,
            used,
            count: Arc::clone(&self.count),
            endpoint: Arc::new(Endpoint::new(context)),
        })
    }
}

fn unknown(name: &str) -> BranchesError {
    // Truncate the name, because it may come from a URL path of any length.
    BranchesError::Unknown(name.chars().take(NAME_BYTES_MAX).collect())
}
