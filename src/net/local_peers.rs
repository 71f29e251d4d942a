//! Passes requests directly between members of one process.
//!
//! *Invariants.* Two members of one process connect like any others: they dial, prove their keys, and lose the
//! connection when one of them stops or is removed. Only requests and responses bypass the socket, in the same order
//! and within the same limits. This saves system calls, encryption and wakeups; [`super::NetMetrics`] does not count
//! the bytes.

use super::Shared;
use parking_lot::Mutex;
use praline_consensus::{MessageKind, PeerError, PeerService};
use praline_types::{MemberId, PublicKey};
use std::{
    collections::HashMap,
    fmt,
    sync::{Arc, Weak},
};

/// The networks of all members in this process, by key. Clones share them.
#[derive(Clone, Default)]
pub struct LocalPeers(Arc<Mutex<HashMap<PublicKey, Weak<Shared>>>>);

impl fmt::Debug for LocalPeers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.0.lock().keys()).finish()
    }
}

impl LocalPeers {
    /// Adds a weak reference to a network.
    pub(super) fn insert(&self, key: PublicKey, network: &Arc<Shared>) {
        self.0.lock().insert(key, Arc::downgrade(network));
    }

    /// Returns the member with this key, for requests of `from`, if it is in this process.
    pub(super) fn get(&self, key: PublicKey, from: MemberId) -> Option<LocalPeer> {
        let to = self.0.lock().get(&key).cloned()?;
        (to.strong_count() > 0).then_some(LocalPeer { from, to })
    }
}

/// A member in this process, at the other end of a connection.
pub(super) struct LocalPeer {
    /// The member at this end.
    pub(super) from: MemberId,
    to: Weak<Shared>,
}

impl LocalPeer {
    /// Returns the peer's service for a kind of request. `member` is the peer's id, for errors.
    pub(super) fn service(
        &self,
        kind: MessageKind,
        member: MemberId,
    ) -> Result<Arc<dyn PeerService>, PeerError> {
        let network = self.to.upgrade().ok_or(PeerError::Unreachable(member))?;
        let service = network.services.get(kind);
        service.ok_or(PeerError::Refused(member))
    }
}
