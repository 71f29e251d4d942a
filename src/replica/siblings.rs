//! Lets the members of one process keep equal states in memory once.
//!
//! *Invariant.* A member takes a sibling's trie only after it has applied the entry itself, and found both equal.
//! So a difference between members shows as it does between processes.

use parking_lot::RwLock;
use praline_chain::{Chain, archive::Archive};
use praline_types::MemberId;
use std::{
    collections::BTreeMap,
    sync::{Arc, Weak},
};

/// The members of one cluster that run in this process. Clones share them. The references are weak, because a killed
/// member must release its files.
#[derive(Clone, Debug, Default)]
pub struct Siblings(Arc<RwLock<BTreeMap<MemberId, Weak<Archive>>>>);

impl Siblings {
    pub(crate) fn insert(&self, member: MemberId, archive: &Arc<Archive>) {
        self.0.write().insert(member, Arc::downgrade(archive));
    }

    /// Returns whether a member runs in this process.
    pub(crate) fn has(&self, member: MemberId) -> bool {
        let members = self.0.read();
        let archive = members.get(&member);
        archive.is_some_and(|archive| archive.strong_count() > 0)
    }

    /// Replaces the trie of a chain that a member has just computed by that of a sibling which was faster.
    pub(crate) fn share(&self, chain: &mut Chain, own: &Arc<Archive>) {
        let state = (self.0.read().values())
            .filter(|other| other.as_ptr() != Arc::as_ptr(own))
            .find_map(|other| other.upgrade()?.recent_state(chain.version()));
        if let Some(state) = state {
            chain.share_state(&state);
        }
    }
}
