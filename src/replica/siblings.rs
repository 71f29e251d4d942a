//! Lets the members of one process execute each entry once, and keep each chain in memory once.
//!
//! *Invariant.* A member takes a sibling's work only for the same bytes on a chain with the same
//! [position](Chain::position). It still applies each entry in its own turn, and to its own store.

use crate::{results::Executed, shared::Shared};
use parking_lot::{Mutex, RwLock};
use praline_chain::{
    Chain,
    archive::{Archive, SharedRows},
};
use praline_types::MemberId;
use std::{
    collections::BTreeMap,
    sync::{Arc, Weak},
};

/// The members of one cluster that run in this process, on one of its chains. Clones share them.
#[derive(Clone, Debug, Default)]
pub struct Siblings(Arc<Inner>);

/// The references are weak, because a killed member must release its files and its memory.
#[derive(Debug, Default)]
struct Inner {
    members: RwLock<BTreeMap<MemberId, Weak<Shared>>>,
    /// The head of the member that is furthest ahead.
    newest: Mutex<Weak<Chain>>,
    rows: SharedRows,
    /// The same members on the named chains, by their numbers.
    named: Mutex<BTreeMap<u64, Weak<Self>>>,
}

impl Siblings {
    /// Returns the members that have a named chain in memory.
    pub(crate) fn of_named_chain(&self, number: u64) -> Self {
        let mut named = self.0.named.lock();
        named.retain(|_, siblings| siblings.strong_count() > 0);
        let siblings = named.get(&number).and_then(Weak::upgrade);
        let siblings = siblings.unwrap_or_default();
        named.insert(number, Arc::downgrade(&siblings));
        Self(siblings)
    }

    pub(crate) fn insert(&self, member: MemberId, shared: &Arc<Shared>) {
        shared.archive.share_rows(self.0.rows.clone());
        let mut members = self.0.members.write();
        members.insert(member, Arc::downgrade(shared));
    }

    /// Returns whether a member runs in this process.
    pub(crate) fn has(&self, member: MemberId) -> bool {
        let members = self.0.members.read();
        members
            .get(&member)
            .is_some_and(|shared| shared.strong_count() > 0)
    }

    /// Gives the leader's result of an entry to all members, including the leader.
    pub(crate) fn offer(&self, executed: &Arc<Executed>) {
        for shared in self.0.members.read().values().filter_map(Weak::upgrade) {
            shared.results.put(Arc::clone(executed));
        }
    }

    /// Lets a member that is about to read its store share the state of the newest head.
    pub(crate) fn lend_state(&self, archive: &Archive) {
        let newest = self.0.newest.lock().upgrade();
        // Building on a genesis state would only be slower.
        if let Some(chain) = newest.filter(|chain| chain.version() > 0) {
            archive.lend_state(chain.state());
        }
    }

    /// Returns a sibling's head if it is the same chain, and otherwise this one.
    pub(crate) fn unite(&self, own: Arc<Chain>) -> Arc<Chain> {
        let mut newest = self.0.newest.lock();
        match newest.upgrade() {
            Some(other) if other.position() == own.position() => other,
            Some(other) if other.version() > own.version() => own,
            _ => {
                *newest = Arc::downgrade(&own);
                own
            }
        }
    }
}
