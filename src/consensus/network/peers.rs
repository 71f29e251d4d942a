//! Defines the connections to other members, as the consensus and the replica use them.
//!
//! *Invariants.* Requests of one kind arrive at a peer in the order of sending; responses may arrive in any order. The
//! transport has verified each peer's key.

use alloy::primitives::Bytes;
use futures::future::{BoxFuture, FutureExt};
use openraft::AsyncRuntime;
use praline_types::{Member, MemberId};
use std::{collections::BTreeMap, marker::PhantomData, sync::Arc, time::Duration};

/// The service that handles a message at the peer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum MessageKind {
    /// Votes and appends of the consensus.
    Consensus,
    /// Large messages of the consensus: chunks of snapshots.
    Bulk,
    /// Messages of the application above the consensus.
    Application,
    /// Commands for fault injection, which injected faults do not affect.
    Fault,
}

/// The reason why a request got no response.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PeerError {
    /// There is no connection; the request was not sent.
    #[error("member {0} is not reachable")]
    Unreachable(MemberId),
    /// The connection ended before the response; the request may have taken effect.
    #[error("the connection to member {0} was lost")]
    Lost(MemberId),
    /// There was no response in time; the request may have taken effect.
    #[error("member {0} did not answer within {1:?}")]
    TimedOut(MemberId, Duration),
    /// The queue of this member or of the peer is full; the request had no effect.
    #[error("member {0} has too many unanswered requests")]
    Overloaded(MemberId),
    /// The peer has no service for this kind of request at the moment.
    #[error("member {0} does not serve such requests at the moment")]
    Refused(MemberId),
    /// The request exceeds the size limit of a message.
    #[error("the message has {bytes} bytes, and the limit is {limit_bytes}")]
    TooLarge {
        /// The size of the request, in bytes.
        bytes: usize,
        /// The limit, in bytes.
        limit_bytes: usize,
    },
}

impl PeerError {
    /// Returns whether the request may have taken effect without a response.
    pub fn may_have_happened(&self) -> bool {
        matches!(self, Self::Lost(_) | Self::TimedOut(..))
    }
}

/// Connects this member to the others.
pub trait Transport: Send + Sync + 'static {
    /// Queues a request; calls for one peer keep their order. The future waits for the response, without a timeout.
    fn send(
        &self,
        to: MemberId,
        kind: MessageKind,
        request: Bytes,
    ) -> BoxFuture<'static, Result<Bytes, PeerError>>;

    /// Returns whether there is a live connection to the member.
    fn reachable(&self, id: MemberId) -> bool;

    /// Returns whether the member's machine refused the last attempt to connect, so that the member does not run.
    fn is_stopped(&self, _id: MemberId) -> bool {
        false
    }

    /// Returns the names of the members that are refused because their version is too old.
    fn outdated(&self) -> Vec<String> {
        Vec::new()
    }

    /// Sets the service for requests of a kind; `None` removes it.
    fn serve(&self, kind: MessageKind, service: Option<Arc<dyn PeerService>>);

    /// Connects to additional members that a peer has reported.
    fn connect_members(&self, _members: &BTreeMap<MemberId, Member>) {}
}

/// Handles requests from peers.
pub trait PeerService: Send + Sync + 'static {
    /// Handles a request. Calls and first polls happen in the order of arrival.
    fn handle(&self, from: MemberId, request: Bytes) -> BoxFuture<'static, Bytes>;
}

/// Sends application messages to members.
pub trait PeerCalls: Send + Sync + 'static {
    /// Sends a request to a member.
    fn call(
        &self,
        to: MemberId,
        request: Bytes,
        timeout: Duration,
    ) -> BoxFuture<'static, Result<Bytes, PeerError>>;
    /// Returns whether there is a live connection to the member.
    fn reachable(&self, id: MemberId) -> bool;
    /// Returns whether the member's machine refused the last attempt to connect, so that the member does not run.
    fn is_stopped(&self, _id: MemberId) -> bool {
        false
    }
}

/// Implements [`PeerCalls`] with the runtime's clock.
#[derive(derive_more::Debug)]
#[debug("TimedCalls")]
pub struct TimedCalls<RT> {
    transport: Arc<dyn Transport>,
    runtime: PhantomData<fn() -> RT>,
}

impl<RT> TimedCalls<RT> {
    /// Creates calls over a transport.
    pub fn new(transport: Arc<dyn Transport>) -> Self {
        Self {
            transport,
            runtime: PhantomData,
        }
    }
}

impl<RT: AsyncRuntime> PeerCalls for TimedCalls<RT> {
    fn call(
        &self,
        to: MemberId,
        request: Bytes,
        timeout: Duration,
    ) -> BoxFuture<'static, Result<Bytes, PeerError>> {
        let response = self.transport.send(to, MessageKind::Application, request);
        async move {
            RT::timeout(timeout, response)
                .await
                .unwrap_or(Err(PeerError::TimedOut(to, timeout)))
        }
        .boxed()
    }

    fn reachable(&self, id: MemberId) -> bool {
        self.transport.reachable(id)
    }

    fn is_stopped(&self, id: MemberId) -> bool {
        self.transport.is_stopped(id)
    }
}
