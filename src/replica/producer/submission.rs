//! Passes writes to the producer, and its responses back.
//!
//! *Invariant.* The queue holds a write only weakly: if the client disconnects, its memory is freed.

use super::refusals::Refusals;
use crate::message::Submitted;
use futures::channel::oneshot;
use praline_chain::{Rejection, command::Command, session::Anchor};
use praline_types::{Payload, RequestId, Term};
use std::sync::{Arc, Weak};
use tokio::sync::mpsc;

/// The number of writes that may wait for the producer.
const QUEUE_MAX: usize = 65_536;

/// A write for the producer.
pub(super) struct Submission {
    pub(super) request: RequestId,
    /// `None`: the sender runs release 9bdc5ad.
    pub(super) anchor: Option<Anchor>,
    pub(super) command: Arc<Command>,
    pub(super) reply: Reply,
    /// Takes the write's entry in place of the log, if that is a part of a joint entry.
    pub(super) part: Option<PartSender>,
}

pub(super) type PartSender = oneshot::Sender<Part>;

/// A named chain's part of a joint entry.
pub(super) struct Part {
    /// The term in which the chain's producer has planned it.
    pub(super) term: Term,
    pub(super) payload: Payload,
    /// Whether the write has found something to do.
    pub(super) has_effect: bool,
    /// The chain's producer waits until this is dropped.
    pub(super) _pause: oneshot::Sender<()>,
}

/// All parts of a joint entry.
pub(super) struct Gathered {
    pub(super) term: Term,
    /// Each part follows the number of its chain.
    pub(super) parts: Vec<(u64, Part)>,
    /// Keeps the chains in memory, because a chain that wakes again gets a new producer.
    pub(super) _awake: Box<dyn Send + Sync>,
}

/// The channel for the response to a write.
pub(super) struct Reply {
    request: RequestId,
    sender: oneshot::Sender<Submitted>,
    refusals: Refusals,
    /// Whether earlier entries have done a part of the write.
    pub(super) has_begun: bool,
}

impl Reply {
    /// Responds to the client, which may have disconnected.
    pub(super) fn send(self, response: Submitted) {
        match response {
            Submitted::Rejected(rejection) if !matches!(rejection, Rejection::MissingFacts(_)) => {
                let response = (self.sender, self.has_begun);
                self.refusals.refuse(self.request, rejection, response);
            }
            response => {
                let _ = self.sender.send(response);
            }
        }
    }

    /// Returns whether the client has disconnected.
    pub(super) fn is_canceled(&self) -> bool {
        self.sender.is_canceled()
    }
}

/// A write that waits for the producer.
struct Queued {
    request: RequestId,
    anchor: Option<Anchor>,
    command: Weak<Command>,
    reply: Reply,
    part: Option<PartSender>,
}

impl Queued {
    /// Returns the write, unless its client has disconnected.
    fn submission(self) -> Option<Submission> {
        Some(Submission {
            command: self.command.upgrade()?,
            request: self.request,
            anchor: self.anchor,
            reply: self.reply,
            part: self.part,
        })
    }
}

/// The writes that wait for the producer.
pub(super) struct Queue(mpsc::Receiver<Queued>);

impl Queue {
    /// Waits for a write; `None` when the node stops.
    pub(super) async fn next(&mut self) -> Option<Submission> {
        loop {
            if let Some(submission) = self.0.recv().await?.submission() {
                return Some(submission);
            }
        }
    }

    /// Returns the next write, if there is one.
    pub(super) fn try_next(&mut self) -> Option<Submission> {
        loop {
            if let Some(submission) = self.0.try_recv().ok()?.submission() {
                return Some(submission);
            }
        }
    }
}

/// Sends writes to the producer.
#[derive(Clone, derive_more::Debug)]
#[debug("Submissions")]
pub(in super::super) struct Submissions {
    queue: mpsc::Sender<Queued>,
    refusals: Refusals,
}

impl Submissions {
    /// Creates the queue.
    pub(super) fn new() -> (Self, Queue) {
        let (queue, receiver) = mpsc::channel(QUEUE_MAX);
        let refusals = Refusals::default();
        (Self { queue, refusals }, Queue(receiver))
    }

    pub(super) fn refusals(&self) -> Refusals {
        self.refusals.clone()
    }

    /// Sends a write to this node's producer. The future resolves when it is committed and applied here, or refused.
    pub(in super::super) async fn submit(
        &self,
        request: RequestId,
        anchor: Option<Anchor>,
        command: Arc<Command>,
    ) -> Submitted {
        self.enqueue(request, anchor, command, None).await
    }

    /// Lets this producer plan a write as its part of a joint entry. The error is its refusal.
    pub(super) async fn ask_for_part(
        self,
        request: RequestId,
        command: Command,
    ) -> Result<Part, Submitted> {
        let (sender, part) = oneshot::channel();
        let command = Arc::new(command);
        // A write that has become a part gets no response, which ends this wait as well.
        let response = self.enqueue(request, None, command, Some(sender)).await;
        part.await.map_err(|_canceled| response)
    }

    async fn enqueue(
        &self,
        request: RequestId,
        anchor: Option<Anchor>,
        command: Arc<Command>,
        part: Option<PartSender>,
    ) -> Submitted {
        let (sender, receiver) = oneshot::channel();
        let reply = Reply {
            request,
            sender,
            refusals: self.refusals.clone(),
            has_begun: false,
        };
        let queued = Queued {
            request,
            anchor,
            command: Arc::downgrade(&command),
            reply,
            part,
        };
        if self.queue.try_send(queued).is_err() {
            return Submitted::NotLeader {
                leader: None,
                may_happen: false,
            };
        }
        let response = receiver.await;
        drop(command);
        response.unwrap_or(Submitted::NotLeader {
            leader: None,
            may_happen: true,
        })
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use super::*;
    use futures::FutureExt as _;
    use praline_chain::command::Write;

    fn write() -> Arc<Command> {
        Arc::new(Write::Replay.into())
    }

    #[test]
    fn a_write_whose_client_hangs_up_takes_no_memory() {
        let (submissions, mut queue) = Submissions::new();
        let write = write();
        let kept = Arc::downgrade(&write);
        let mut submitted = Box::pin(submissions.submit(RequestId([1; 16]), None, write));
        assert!((&mut submitted).now_or_never().is_none());
        assert!(kept.upgrade().is_some());
        drop(submitted);
        assert!(kept.upgrade().is_none());
        assert!(queue.try_next().is_none());
    }

    #[test]
    fn a_full_queue_takes_no_further_write() {
        let (submissions, mut queue) = Submissions::new();
        let submit = || Box::pin(submissions.submit(RequestId([1; 16]), None, write()));
        let mut waiting = Vec::new();
        for _ in 0..QUEUE_MAX {
            let mut submitted = submit();
            assert!((&mut submitted).now_or_never().is_none());
            waiting.push(submitted);
        }
        let refused = submit().now_or_never();
        assert!(matches!(
            refused,
            Some(Submitted::NotLeader {
                may_happen: false,
                ..
            })
        ));
        assert!(queue.try_next().is_some());
        assert!(submit().now_or_never().is_none());
    }
}
