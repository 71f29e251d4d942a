//! Passes proposals to openraft.
//!
//! *Invariants.* Proposals keep their order without waiting for each other, and their number is bounded.

use crate::{
    adapter::StateMachine,
    failure::Failure,
    type_config::{Answer, TypeConfig},
};
use futures::{
    channel::oneshot,
    future::{BoxFuture, FutureExt},
    task::noop_waker_ref,
};
use openraft::{
    AsyncRuntime, Raft,
    errors::{ClientWriteError, ForwardToLeader},
    raft::ClientWriteResult,
};
use parking_lot::Mutex;
use praline_types::{LogIndex, LogPosition, MemberId, Payload};
use std::{
    collections::VecDeque,
    pin::Pin,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    task::{Context, Poll},
};

/// The reason why a proposal or a leader's read failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ProposeError {
    /// This node does not lead; the payload was not proposed.
    #[error("this node is not the leader")]
    NotLeader {
        /// The current leader, if known.
        leader: Option<MemberId>,
    },
    /// This node lost its leadership with the entry in its log. Another leader may still commit the entry.
    #[error(
        "this node lost its leadership before the entry was committed; another leader may still commit it"
    )]
    Unknown {
        /// The current leader, if known.
        leader: Option<MemberId>,
    },
    /// A majority did not confirm the leadership.
    #[error("a majority of the members cannot be reached")]
    NoQuorum,
    /// Too many proposals are in progress; the payload was not proposed.
    #[error("{limit} proposals are in progress, which is the limit; try again")]
    Overloaded {
        /// The limit.
        limit: usize,
    },
    /// The node has stopped, for this reason.
    #[error("the node has stopped: {0}")]
    Stopped(String),
}

impl ProposeError {
    pub(super) fn not_leader<RT: AsyncRuntime>(forward: &ForwardToLeader<TypeConfig<RT>>) -> Self {
        Self::NotLeader {
            leader: forward.leader_id,
        }
    }
}

type Submission = BoxFuture<'static, ()>;

/// Proposals that wait because openraft's queue is full.
#[derive(Default)]
struct Backlog {
    waiting: VecDeque<Submission>,
    /// Whether a task is sending them.
    is_draining: bool,
}

/// Sends proposals to openraft. Clones share the queue.
pub(super) struct Proposals<RT: AsyncRuntime> {
    raft: Raft<TypeConfig<RT>, StateMachine>,
    failure: Failure,
    backlog: Arc<Mutex<Backlog>>,
    in_flight: Arc<AtomicUsize>,
    limit: usize,
}

impl<RT: AsyncRuntime> Clone for Proposals<RT> {
    fn clone(&self) -> Self {
        Self {
            raft: self.raft.clone(),
            failure: self.failure.clone(),
            backlog: Arc::clone(&self.backlog),
            in_flight: Arc::clone(&self.in_flight),
            limit: self.limit,
        }
    }
}

impl<RT: AsyncRuntime> Proposals<RT> {
    pub(super) fn new(
        raft: Raft<TypeConfig<RT>, StateMachine>,
        failure: Failure,
        limit: usize,
    ) -> Self {
        Self {
            raft,
            failure,
            backlog: Arc::default(),
            in_flight: Arc::default(),
            limit,
        }
    }

    /// Sends a payload to openraft.
    pub(super) fn propose(&self, payload: Payload) -> ProposalFuture<RT> {
        let permit = Permit::take(&self.in_flight, self.limit);
        let (responder, receiver) = Answer::new();
        let state = match permit {
            Some(permit) => {
                self.submit(payload, responder);
                State::Waiting {
                    receiver,
                    _permit: permit,
                }
            }
            None => State::Refused(ProposeError::Overloaded { limit: self.limit }),
        };
        ProposalFuture {
            state,
            failure: self.failure.clone(),
        }
    }

    fn submit(&self, payload: Payload, responder: Answer<ClientWriteResult<TypeConfig<RT>>>) {
        let raft = self.raft.clone();
        let submission = async move {
            // If openraft has stopped, the responder is dropped, and its receiver gets an error.
            let _ = raft.client_write_ff(payload, Some(responder)).await;
        };
        self.enqueue(submission.boxed());
    }

    /// Queues later proposals, in order, until the guard is dropped. Returns the index of the last entry before them.
    pub(super) async fn pause(&self) -> (Pause, Option<LogIndex>) {
        let (release, released) = oneshot::channel();
        let (report, last) = oneshot::channel();
        let raft = self.raft.clone();
        let barrier = async move {
            // The metrics lack the proposals in openraft's queue, while this request follows them.
            let last = raft.with_raft_state(|state| state.log_ids.last().map(|id| id.index));
            let _ = report.send(last.await.ok().flatten());
            let _ = released.await;
        };
        self.enqueue(barrier.boxed());
        let pause = Pause {
            _released_by_drop: release,
        };
        (pause, last.await.ok().flatten())
    }

    fn enqueue(&self, mut submission: Submission) {
        let mut backlog = self.backlog.lock();
        if !backlog.is_draining {
            let mut context = Context::from_waker(noop_waker_ref());
            if submission.poll_unpin(&mut context).is_ready() {
                return;
            }
            // openraft's queue is full, or tokio's cooperative budget is used up. A task sends the rest in order.
            backlog.is_draining = true;
            drop(RT::spawn(drain(Arc::clone(&self.backlog))));
        }
        backlog.waiting.push_back(submission);
    }
}

/// Pauses proposals; see [`Proposals::pause`].
#[must_use = "proposals are held back until the guard is dropped"]
pub(super) struct Pause {
    _released_by_drop: oneshot::Sender<()>,
}

async fn drain(backlog: Arc<Mutex<Backlog>>) {
    loop {
        let next = {
            let mut backlog = backlog.lock();
            let next = backlog.waiting.pop_front();
            backlog.is_draining = next.is_some();
            next
        };
        match next {
            Some(submission) => submission.await,
            None => return,
        }
    }
}

/// One slot of the limit on in-flight proposals.
#[derive(Debug)]
struct Permit(Arc<AtomicUsize>);

impl Permit {
    fn take(in_flight: &Arc<AtomicUsize>, limit: usize) -> Option<Self> {
        in_flight
            .try_update(Ordering::Relaxed, Ordering::Relaxed, |count| {
                (count < limit).then_some(count + 1)
            })
            .ok()
            .map(|_| Self(Arc::clone(in_flight)))
    }
}

impl Drop for Permit {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}

enum State<RT: AsyncRuntime> {
    Waiting {
        receiver: oneshot::Receiver<ClientWriteResult<TypeConfig<RT>>>,
        /// Released when the future is dropped.
        _permit: Permit,
    },
    Refused(ProposeError),
}

/// Resolves when the entry is committed and applied on this node. Dropping the future does not cancel the entry.
#[must_use = "the outcome of a proposal is only known from its future"]
#[derive(derive_more::Debug)]
#[debug("ProposalFuture")]
pub struct ProposalFuture<RT: AsyncRuntime> {
    state: State<RT>,
    failure: Failure,
}

impl<RT: AsyncRuntime> Future for ProposalFuture<RT> {
    type Output = Result<LogPosition, ProposeError>;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        let this = &mut *self;
        let outcome = match &mut this.state {
            State::Refused(error) => return Poll::Ready(Err(error.clone())),
            State::Waiting { receiver, .. } => match receiver.poll_unpin(cx) {
                Poll::Pending => return Poll::Pending,
                Poll::Ready(outcome) => outcome,
            },
        };
        Poll::Ready(match outcome {
            Ok(Ok(written)) => Ok(LogPosition {
                term: written.log_id.leader_id.term,
                index: written.log_id.index,
            }),
            Ok(Err(error)) => Err(refusal(&error)),
            Err(oneshot::Canceled) => Err(ProposeError::Stopped(
                this.failure
                    .get()
                    .unwrap_or("shutdown was requested")
                    .to_owned(),
            )),
        })
    }
}

fn refusal<RT: AsyncRuntime>(error: &ClientWriteError<TypeConfig<RT>>) -> ProposeError {
    match error {
        ClientWriteError::ForwardToLeader(forward) => ProposeError::not_leader(forward),
        ClientWriteError::LogEntryDiscarded(forward) => ProposeError::Unknown {
            leader: forward.leader_id,
        },
        // Both errors concern changes of the membership, which are not proposed here.
        ClientWriteError::ChangeMembershipError(_) | ClientWriteError::PreconditionFailed(_) => {
            ProposeError::NotLeader { leader: None }
        }
    }
}
