//! Lets the members of one process do equal, pure work once, and keep equal states in memory once.
//!
//! *Invariant.* A member takes a sibling's trie, with its hashes, only after it has executed the entry itself and found
//! all values equal. So a difference between members shows as it does between processes.

use crate::shared::Built;
use alloy::primitives::B256;
use parking_lot::{Mutex, RwLock};
use praline_chain::{
    Chain,
    archive::{Archive, SharedRows},
    command::{Body, Entry},
    state::State,
};
use praline_types::{MemberId, Payload};
use std::{
    collections::{BTreeMap, VecDeque},
    sync::{Arc, Weak},
};

/// The number of entries whose work is kept. A sibling that is further behind does it again.
const OFFERS_MAX: usize = 16;

/// The members of one cluster that run in this process. Clones share them. The references are weak, because a killed
/// member must release its files.
#[derive(Clone, Debug, Default)]
pub struct Siblings(Arc<Inner>);

#[derive(Debug, Default)]
struct Inner {
    members: RwLock<BTreeMap<MemberId, Weak<Archive>>>,
    /// The leader's work, each with the number of siblings that have yet to take it.
    offers: Mutex<VecDeque<(Arc<Work>, usize)>>,
    rows: SharedRows,
}

/// What the leader has computed for an entry.
#[derive(Debug)]
pub(crate) struct Work {
    payload: Payload,
    pub(crate) digest: B256,
    /// The decoded entry, if it is a part of a dump.
    pub(crate) load: Option<Entry>,
    /// The state after each of its blocks, by number.
    pub(crate) states: Arc<BTreeMap<u64, State>>,
}

impl Siblings {
    pub(crate) fn insert(&self, member: MemberId, archive: &Arc<Archive>) {
        archive.share_rows(self.0.rows.clone());
        self.0
            .members
            .write()
            .insert(member, Arc::downgrade(archive));
    }

    /// Returns whether a member runs in this process.
    pub(crate) fn has(&self, member: MemberId) -> bool {
        let members = self.0.members.read();
        members
            .get(&member)
            .is_some_and(|archive| archive.strong_count() > 0)
    }

    /// Keeps the leader's work on an entry for the other members.
    pub(crate) fn offer(&self, built: &Built) {
        let running = self
            .0
            .members
            .read()
            .values()
            .filter(|archive| archive.strong_count() > 0)
            .count();
        if running < 2 {
            return;
        }
        let work = Work {
            payload: built.payload.clone(),
            digest: built.digest,
            load: matches!(built.entry.body, Body::Load(_)).then(|| built.entry.clone()),
            states: Arc::new(
                built
                    .blocks
                    .iter()
                    .map(praline_chain::BuiltBlock::numbered_state)
                    .collect(),
            ),
        };
        let mut offers = self.0.offers.lock();
        if offers.len() == OFFERS_MAX {
            offers.pop_front();
        }
        offers.push_back((Arc::new(work), running - 1));
    }

    /// Returns the leader's work on an entry with exactly these bytes.
    pub(crate) fn take(&self, payload: &Payload) -> Option<Arc<Work>> {
        let mut offers = self.0.offers.lock();
        let place = offers
            .iter()
            .position(|(work, _)| work.payload == *payload)?;
        let (work, takers) = &mut offers[place];
        let work = Arc::clone(work);
        *takers -= 1;
        if *takers == 0 {
            // All siblings are past the earlier entries, too.
            offers.drain(..=place);
        }
        Some(work)
    }

    /// Replaces the trie of a chain that a member has just computed by that of a sibling which was faster.
    pub(crate) fn share(&self, chain: &mut Chain, own: &Arc<Archive>) {
        let state = (self.0.members.read().values())
            .filter(|other| other.as_ptr() != Arc::as_ptr(own))
            .find_map(|other| other.upgrade()?.recent_state(chain.version()));
        if let Some(state) = state {
            chain.share_state(&state);
        }
    }
}
