//! Manages the cluster id, which is drawn at random when the cluster is bootstrapped.
//!
//! Copies of one config have the same members and keys, so only the id tells two such clusters apart.
//!
//! *Invariants.* Members with different ids reject each other's messages. A member stores its id before it votes or
//! accepts an entry, and keeps a second copy with the application's state. A new member adopts the id of the cluster
//! that it joins.
//!
//! *Format.* The id is appended to each consensus request as 32 trailing bytes.
//! A cluster that release 9bdc5ad started keeps the digest of its config as id.

use crate::network::{
    peers::{MessageKind, PeerError, PeerService, Transport},
    protocol::KnownProtocols,
};
use alloy::primitives::{B256, Bytes, bytes::BytesMut};
use futures::future::BoxFuture;
use parking_lot::Mutex;
use praline_types::{
    Member, MemberId,
    failpoint::{self, Failpoint},
};
use std::{collections::BTreeMap, fmt, io, sync::Arc};

/// The id of a cluster.
pub type ClusterId = B256;

/// Returns whether two members may exchange messages: their ids are equal, or one of them belongs to no cluster yet.
pub fn is_same_cluster(own: Option<ClusterId>, theirs: Option<ClusterId>) -> bool {
    match (own, theirs) {
        _ if failpoint::is_enabled(Failpoint::ClustersMixed) => true,
        (Some(own), Some(theirs)) => own == theirs,
        _ => true,
    }
}

/// Stores the id of a member's cluster.
pub trait ClusterRecord: Send + Sync + fmt::Debug + 'static {
    /// Returns the stored id.
    fn cluster(&self) -> Option<ClusterId>;
    /// Stores the id durably; the network refuses members of other clusters from then on.
    fn join(&self, cluster: ClusterId) -> io::Result<()>;
    /// Removes the id from memory and from the network, until the member joins another cluster.
    fn leave(&self);
    /// Returns a random id for a new cluster.
    fn draw(&self) -> ClusterId;
    /// Returns the stored versions of the other members.
    fn protocols(&self) -> KnownProtocols {
        KnownProtocols::default()
    }
    /// Stores these versions durably. By default they end with the process.
    fn store_protocols(&self, _known: &KnownProtocols) -> io::Result<()> {
        Ok(())
    }
}

/// Stores an id in memory.
#[derive(Debug, Default)]
pub struct MemoryRecord {
    cluster: Mutex<Option<ClusterId>>,
    drawn: ClusterId,
}

impl MemoryRecord {
    /// Creates the record of a new member; `drawn` is the id to use if this member bootstraps a cluster.
    pub fn new(drawn: ClusterId) -> Self {
        Self {
            cluster: Mutex::default(),
            drawn,
        }
    }
}

impl ClusterRecord for MemoryRecord {
    fn cluster(&self) -> Option<ClusterId> {
        *self.cluster.lock()
    }

    fn join(&self, cluster: ClusterId) -> io::Result<()> {
        *self.cluster.lock() = Some(cluster);
        Ok(())
    }

    fn leave(&self) {
        *self.cluster.lock() = None;
    }

    fn draw(&self) -> ClusterId {
        self.drawn
    }
}

/// The cluster id of a running member. Clones share it.
#[derive(Clone, Debug)]
pub(crate) struct Identity(Arc<Inner>);

#[derive(Debug)]
struct Inner {
    record: Arc<dyn ClusterRecord>,
    state: Mutex<State>,
}

#[derive(Clone, Copy, Debug)]
struct State {
    cluster: Option<ClusterId>,
    /// Whether the id is settled: stored, sent with requests, and checked.
    settled: bool,
}

impl Identity {
    /// Loads the stored id as a proposal, which takes effect with [`Identity::settle`].
    pub(crate) fn new(record: Arc<dyn ClusterRecord>) -> Self {
        let state = State {
            cluster: record.cluster(),
            settled: false,
        };
        Self(Arc::new(Inner {
            record,
            state: Mutex::new(state),
        }))
    }

    /// Returns the id, if it is settled.
    pub(crate) fn settled(&self) -> Option<ClusterId> {
        let state = *self.0.state.lock();
        state.cluster.filter(|_| state.settled)
    }

    /// Returns the id, settled or proposed.
    pub(crate) fn cluster(&self) -> Option<ClusterId> {
        self.0.state.lock().cluster
    }

    /// Accepts a proposed id, unless one is settled.
    pub(crate) fn propose(&self, cluster: ClusterId) {
        let mut state = self.0.state.lock();
        if !state.settled {
            state.cluster = Some(cluster);
        }
    }

    /// Stores an id durably and marks it as settled.
    pub(super) fn settle(&self, cluster: ClusterId) -> io::Result<()> {
        self.0.record.join(cluster)?;
        *self.0.state.lock() = State {
            cluster: Some(cluster),
            settled: true,
        };
        Ok(())
    }

    /// Clears the id of a cluster that has ceased to exist, so that the member can bootstrap another one.
    pub(super) fn forget(&self) {
        self.0.record.leave();
        *self.0.state.lock() = State {
            cluster: None,
            settled: false,
        };
    }

    pub(crate) fn record(&self) -> &dyn ClusterRecord {
        &*self.0.record
    }
}

/// A transport that appends the cluster id to each consensus request.
pub(super) struct Stamped {
    inner: Arc<dyn Transport>,
    identity: Identity,
}

impl Stamped {
    pub(super) fn wrap(inner: Arc<dyn Transport>, identity: &Identity) -> Arc<dyn Transport> {
        let identity = identity.clone();
        Arc::new(Self { inner, identity })
    }
}

impl Transport for Stamped {
    fn send(
        &self,
        to: MemberId,
        kind: MessageKind,
        request: Bytes,
    ) -> BoxFuture<'static, Result<Bytes, PeerError>> {
        let request = match self.identity.settled() {
            Some(cluster) if matches!(kind, MessageKind::Consensus | MessageKind::Bulk) => {
                stamp(request, cluster)
            }
            _ => request,
        };
        self.inner.send(to, kind, request)
    }

    fn reachable(&self, id: MemberId) -> bool {
        self.inner.reachable(id)
    }

    fn serve(&self, kind: MessageKind, service: Option<Arc<dyn PeerService>>) {
        self.inner.serve(kind, service);
    }

    fn outdated(&self) -> Vec<String> {
        self.inner.outdated()
    }

    fn connect_members(&self, members: &BTreeMap<MemberId, Member>) {
        self.inner.connect_members(members);
    }
}

/// Appends the id, without a copy where the request has room for it.
fn stamp(request: Bytes, cluster: ClusterId) -> Bytes {
    let mut bytes = BytesMut::from(request.0);
    bytes.extend_from_slice(&cluster.0);
    bytes.freeze().into()
}

/// Reads the id from the trailing bytes of a request.
pub(crate) fn stamp_of(rest: &[u8]) -> Option<ClusterId> {
    ClusterId::try_from(rest).ok()
}

#[cfg(test)]
mod tests;
