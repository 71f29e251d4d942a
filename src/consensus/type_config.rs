//! Defines the types for openraft.
//!
//! *Invariant.* Only the runtime is a parameter. Entries, votes and memberships are the same types in every process, so
//! that all nodes can read them.

use futures::channel::oneshot;
use openraft::{
    AsyncRuntime, OptionalSend, RaftTypeConfig,
    impls::{BoxedErrorSource, InlineBatch, leader_id_adv},
    raft::responder::Responder,
};
use praline_types::{Member, MemberId, Payload, Term};
use std::{cmp::Ordering, marker::PhantomData};

/// A leader and its term. Leaders of one term are ordered by their ids, so that two candidates of a term do not block
/// each other (openraft's "advanced" mode).
pub type LeaderId = leader_id_adv::LeaderId<Term, MemberId>;
/// The term, leader and index of an entry.
pub type LogId = openraft::LogId<LeaderId>;
/// A member's vote.
pub type Vote = openraft::impls::Vote<LeaderId>;
/// The members and the voter sets, as an entry has them.
pub(crate) type RaftMembership = openraft::Membership<MemberId, Member>;
/// The content of an entry: a payload, a membership, or nothing.
pub type EntryContent = openraft::EntryPayload<Payload, RaftMembership>;
/// An entry of the log.
pub type Entry = openraft::Entry<LeaderId, EntryContent>;
/// A membership and the entry that set it.
pub type StoredMembership = openraft::StoredMembership<LeaderId, RaftMembership>;

/// openraft's type configuration, for the runtime `RT`.
#[derive(derive_more::Debug)]
#[debug("TypeConfig")]
pub struct TypeConfig<RT>(PhantomData<fn() -> RT>);

impl<RT: AsyncRuntime> RaftTypeConfig for TypeConfig<RT> {
    type D = Payload;
    type R = ();
    type NodeId = MemberId;
    type Node = Member;
    type Membership = RaftMembership;
    type MembershipEdit = openraft::ChangeMembers<MemberId, Member>;
    type Term = Term;
    type LeaderId = LeaderId;
    type Vote = Vote;
    type Payload = EntryContent;
    type Entry = Entry;
    type AsyncRuntime = RT;
    type Responder<T>
        = Answer<T>
    where
        T: OptionalSend + 'static;
    type Batch<T>
        = InlineBatch<T>
    where
        T: OptionalSend + 'static;
    type ErrorSource = BoxedErrorSource;
}

/// openraft's responder: sends the result of a proposal to its receiver, unless that was dropped.
#[derive(Debug)]
pub struct Answer<T>(oneshot::Sender<T>);

impl<T> Answer<T> {
    /// Creates a responder and its receiver.
    pub fn new() -> (Self, oneshot::Receiver<T>) {
        let (sender, receiver) = oneshot::channel();
        (Self(sender), receiver)
    }
}

impl<RT: AsyncRuntime, T: OptionalSend + 'static> Responder<TypeConfig<RT>, T> for Answer<T> {
    fn on_complete(self, result: T) {
        // The receiver may have timed out.
        let _ = self.0.send(result);
    }
}

// A derived implementation would require `RT: Clone`.
impl<RT> Clone for TypeConfig<RT> {
    fn clone(&self) -> Self {
        *self
    }
}
impl<RT> Copy for TypeConfig<RT> {}
impl<RT> Default for TypeConfig<RT> {
    fn default() -> Self {
        Self(PhantomData)
    }
}
impl<RT> PartialEq for TypeConfig<RT> {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}
impl<RT> Eq for TypeConfig<RT> {}
impl<RT> PartialOrd for TypeConfig<RT> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}
impl<RT> Ord for TypeConfig<RT> {
    fn cmp(&self, _: &Self) -> Ordering {
        Ordering::Equal
    }
}
