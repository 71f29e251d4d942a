//! Connects a member's server with those of the other members.

use crate::{
    api::ChainEvent,
    contact::Contact,
    members::Members,
    message::{self, Request, Response},
    shared::Shared,
};
use alloy::primitives::Bytes;
use futures::{
    StreamExt as _,
    future::{BoxFuture, ready},
    stream::FuturesUnordered,
};
use praline_types::{LogIndex, MemberId, Term};
use std::{
    sync::{Arc, Weak},
    time::Duration,
};

pub use crate::contact::Isolation;

/// A server, as its member calls it. No method may block.
pub trait Listener: Send + Sync {
    /// Receives each entry before any client can see it: its events, and its message if it is a notice.
    fn applied(&self, index: LogIndex, events: &[ChainEvent], notice: Option<&[u8]>);
    /// Learns that a snapshot has replaced the entries up to this one.
    fn replaced(&self, index: LogIndex);
    /// Responds to the server of another member.
    fn respond(self: Arc<Self>, message: Bytes) -> BoxFuture<'static, Bytes>;
}

/// Another member, as this one hears it.
#[derive(Clone, Debug)]
pub struct Peer {
    /// Its id.
    pub id: MemberId,
    /// Its name.
    pub name: String,
    /// Whether it responds at present.
    pub responds: bool,
}

/// The other members of a cluster.
#[derive(Clone, Debug)]
pub struct Peers {
    pub(crate) members: Members,
    pub(crate) contact: Arc<Contact>,
    pub(crate) shared: Arc<Shared>,
}

/// The leader of a term.
#[derive(Debug)]
pub struct KnownLeader {
    /// The term.
    pub term: praline_types::Term,
    /// The leader's name.
    pub name: String,
}

impl Peers {
    /// Returns the id of this member.
    pub fn own(&self) -> MemberId {
        self.members.log.id()
    }

    /// Returns whether this member is the leader.
    pub fn leads(&self) -> bool {
        self.members.log.view().leads()
    }

    /// Returns the leader that this member knows.
    pub fn leader(&self) -> Option<KnownLeader> {
        let view = self.members.log.view();
        let member = self.members.membership().members.remove(&view.leader?)?;
        Some(KnownLeader {
            term: view.term,
            name: member.name,
        })
    }

    /// Returns the last entry that this member has applied.
    pub fn applied(&self) -> LogIndex {
        self.shared.applied.applied().unwrap_or_default()
    }

    /// Returns the leader that this member knows, and its own term.
    pub fn leadership(&self) -> (Option<MemberId>, Term) {
        let view = self.members.log.view();
        (view.leader, view.term)
    }

    /// Returns the other members, by id.
    pub fn all(&self) -> Vec<Peer> {
        let members = self.members.membership().members.into_iter();
        let peer = |(id, member): (MemberId, praline_types::Member)| Peer {
            id,
            name: member.name,
            responds: self.contact.hears(id),
        };
        members
            .filter(|(id, _)| *id != self.own())
            .map(peer)
            .collect()
    }

    /// Returns whether another member is lost. The last pulses may predate a crash or a recovery,
    /// so this asks all connected members again, and waits for at most one election timeout.
    pub async fn is_any_lost(&self) -> bool {
        let log = &self.members.log;
        let peers = self.all();
        if peers.iter().any(|peer| !log.reachable(peer.id)) {
            return true;
        }

        let limit = log.election_timeout();
        let asked = peers
            .iter()
            .map(|peer| self.contact.answers(peer.id, limit));
        let asked: FuturesUnordered<_> = asked.collect();
        asked.any(|has_answered| ready(!has_answered)).await
    }

    /// Returns why this node is cut off, if it has lost a contact that it had.
    pub fn isolation(&self) -> Option<Isolation> {
        self.contact.isolation()
    }

    /// Returns whether this node has contact with a majority.
    pub fn has_contact(&self) -> bool {
        self.contact.has_begun() && !self.contact.is_cut_off()
    }

    /// Returns by how much a member's clock is ahead of the cluster's time, milliseconds; `None` if it is not known.
    pub fn clock_offset_ms(&self, member: MemberId) -> Option<i64> {
        self.contact.clock_offsets().get(&member).copied()
    }

    /// Sets the server of this member. A second call has no effect.
    pub fn listen(&self, listener: Weak<dyn Listener>) {
        self.shared.listener.get_or_init(|| listener);
    }

    /// Sends a message to the server of another member. The response is empty if that has none, and `None` if it does not
    /// come within `limit`.
    pub async fn ask(&self, member: MemberId, message: Bytes, limit: Duration) -> Option<Bytes> {
        let request = message::encode(&Request::Server(message)).ok()?;
        let response = self.members.log.call(member, request, limit).await.ok()?;
        match message::decode(&response) {
            Ok(Response::Server(response)) => Some(response),
            _ => Some(Bytes::new()),
        }
    }
}
