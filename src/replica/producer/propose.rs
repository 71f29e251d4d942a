//! Proposes entries, and responds to their requests when they are decided.

use super::{PIPELINE_MAX, Producer, Reply, Submission, refuse_without_leader, too_large};
use crate::{message::Submitted, pace::Commit, shared::Built};
use alloy::primitives::{Bytes, keccak256};
use futures::{FutureExt as _, StreamExt as _};
use praline_chain::{
    Chain, Rejection,
    catalogue::CatalogueChange,
    command::{Answer, Body, Entry, Envelope, Extension, Outcome},
};
use praline_consensus::{MAX_ENTRY_BYTES, ProposeError};
use praline_types::{
    Payload, RequestId,
    failpoint::{self, Failpoint},
    task::{block_in_place, block_in_place_if, yield_now},
};
use std::{pin::pin, sync::Arc};
use tokio::sync::OwnedSemaphorePermit;

/// The number of small writes to the key-value store in flight.
const KV_WRITES_MAX: usize = 256;
/// The size of a small value with its key.
const KV_WRITE_BYTES_MAX: usize = 4096;

impl Producer {
    /// Responds before a majority has the entry (a failpoint).
    fn respond_early(&self, request: Option<RequestId>) {
        let sessions = self.tip.as_ref().map(|tip| tip.chain().sessions());
        if let (Some(request), Some(sessions)) = (request, sessions)
            && let Some(session) = sessions.get(&request)
        {
            let early = vec![(request, session.outcome.clone())];
            self.shared.outcomes.resolve(early);
        }
    }

    /// Executes an entry on the tip and proposes it, after waiting for room.
    pub(super) async fn propose(
        &mut self,
        answers: Vec<Answer>,
        body: Body,
        built: Vec<praline_chain::BuiltBlock>,
        replies: Vec<Reply>,
    ) {
        self.propose_envelope(answers, body, None, built, replies)
            .await;
    }

    /// Checks an extension on the tip and proposes it.
    pub(super) async fn propose_extension(
        &mut self,
        submission: Submission,
        extension: &Extension,
    ) {
        // Pruning reads the archive, which must have all blocks of the tip. Nodes fetch facts for their applied chain.
        let is_refresh = matches!(
            extension,
            Extension::Refresh(_) | Extension::RefreshOnward(_)
        );
        let is_alone = is_refresh || matches!(extension, Extension::Prune { .. });
        if is_alone && !self.settle().await {
            return refuse_without_leader(vec![submission.reply], false);
        }
        let Some(chain) = self.tip_chain() else {
            return refuse_without_leader(vec![submission.reply], false);
        };
        let check = || match extension {
            Extension::Contracts(change) => self.shared.archive.check_contracts(change),
            _ => chain.check_extension(extension),
        };
        if let Err(rejection) = block_in_place(check) {
            return submission.reply.send(Submitted::Rejected(rejection));
        }
        let outcome = match extension {
            // Of two clients that delete a chain at once, only one has found it.
            Extension::Catalogue(change) if let CatalogueChange::Delete(number) = **change => {
                Outcome::Flag(chain.catalogue().get(number).is_some())
            }
            _ => Outcome::Done,
        };
        let answers = vec![Answer {
            request: submission.request,
            outcome: Some(outcome),
            complete: true,
        }];
        let (answers, extension) = match extension {
            Extension::Memo(memo) => (praline_chain::memo::answers(submission.request, memo), None),
            _ => (answers, Some(extension.clone())),
        };
        let body = Body::Admit(Vec::new());
        self.propose_envelope(answers, body, extension, Vec::new(), vec![submission.reply])
            .await;
        if is_refresh {
            self.settle().await;
        }
    }

    pub(super) async fn propose_envelope(
        &mut self,
        mut answers: Vec<Answer>,
        body: Body,
        extension: Option<Extension>,
        built: Vec<praline_chain::BuiltBlock>,
        replies: Vec<Reply>,
    ) {
        take_decided_outcome(&mut answers, &replies);
        self.retries.changes += u64::from(!matches!(body, Body::Facts(_)));
        let is_push = matches!(body, Body::KvPut { .. });
        let share = self.wait_for_room(&body, &built).await;
        let continues =
            continues(&answers, built.len()) || replies.iter().any(|reply| reply.has_begun);
        let Some(tip) = &mut self.tip else {
            return refuse_without_leader(replies, continues);
        };
        let proposed_at_ms = tip.chain().real_time(self.environment.now_ms());
        let first = answers
            .first()
            .map(|answer| (answer.request, answer.complete));
        for answer in &answers {
            tracing::debug!(request = ?answer.request, "proposed a write");
        }
        let entry = Entry {
            base: tip.chain().position(),
            proposed_at_ms,
            answers,
            body,
            applied: self.shared.last_point(),
        };
        let envelope = Envelope { entry, extension };
        let is_long = tip.chain().takes_long(&envelope);
        let Ok(bytes) = block_in_place_if(is_long, || envelope.encode()) else {
            return refuse_without_leader(replies, continues);
        };
        if bytes.len() + Envelope::NAMED_BYTES * usize::from(self.shared.is_named) > MAX_ENTRY_BYTES
        {
            return refuse(replies, &too_large(bytes.len()));
        }
        let history = &*self.shared.archive;
        let (digest, advanced) = block_in_place_if(is_long, || {
            let digest = keccak256(&bytes);
            (digest, tip.advance(&envelope, &built, digest, history))
        });
        let next = match advanced {
            Ok(next) => next,
            Err(error) => {
                tracing::error!(%error, "cannot execute an entry on the leader's own chain");
                self.tip = None;
                return refuse_without_leader(replies, continues);
            }
        };
        let payload = Payload(Bytes::from(bytes));
        if !built.is_empty() || next.is_some() {
            self.shared.put_built(Built {
                payload: payload.clone(),
                digest,
                entry: envelope.entry,
                blocks: built,
                next,
            });
        }
        let committed = self.log.propose(payload).shared();
        if let Some((pace, share)) = self.pace.as_ref().zip(share) {
            pace.hold(committed.clone(), share);
        }
        if failpoint::is_enabled(Failpoint::AnsweredBeforeCommit) {
            self.respond_early(first.map(|(request, _)| request));
        }
        self.wait_for(committed, first, replies, continues);
        // openraft accepts the entry before the next write is executed. Pushes execute nothing, so a row of them reaches
        // it together, and shares its messages and its sync.
        if !is_push {
            yield_now().await;
        }
    }

    /// Waits until the log and the followers can take an entry, and returns its share of their [window](crate::pace).
    async fn wait_for_room(
        &mut self,
        body: &Body,
        built: &[praline_chain::BuiltBlock],
    ) -> Option<OwnedSemaphorePermit> {
        self.wait_for_slot(in_flight_max(body)).await;
        let mut share = pin!(
            self.pace
                .as_ref()?
                .share(body, built, self.shared.is_named)
                .fuse()
        );
        loop {
            futures::select_biased! {
                share = share => return share,
                done = self.in_flight.select_next_some() => self.finished(&done),
            }
        }
    }

    /// Responds to the requests of an entry when it is decided. `first` is the first of them, and whether it is
    /// complete.
    fn wait_for(
        &mut self,
        committed: Commit,
        first: Option<(RequestId, bool)>,
        replies: Vec<Reply>,
        continues: bool,
    ) {
        let (shared, id) = (Arc::clone(&self.shared), self.log.id());
        let refusals = self.refusals.clone();
        let number = refusals.proposed();
        self.in_flight.push(Box::pin(async move {
            let mut result = committed.await.map(|_| ());
            // If the leadership was lost and won again meanwhile, all nodes skip the entry. Then the tip is wrong, and
            // the request must be sent again.
            if let Some((request, complete)) = first
                && result.is_ok()
                && !is_applied(&shared.head(), &request, complete)
            {
                result = Err(ProposeError::NotLeader { leader: Some(id) });
            }
            if let (true, Err(ProposeError::NotLeader { leader })) = (continues, &result) {
                result = Err(ProposeError::Unknown { leader: *leader });
            }
            respond_to_all(replies, &result);
            refusals.decided(number, result.is_ok());
            result
        }));
    }
}

/// Returns how many entries may be in flight before one with this body.
fn in_flight_max(body: &Body) -> usize {
    match body {
        // Small values have a limit of their own, because they are not combined.
        Body::KvPut { key, value } if key.len() + value.len() <= KV_WRITE_BYTES_MAX => {
            KV_WRITES_MAX
        }
        _ => PIPELINE_MAX * 4,
    }
}

fn refuse(replies: Vec<Reply>, rejection: &Rejection) {
    if replies.is_empty() {
        tracing::error!(%rejection, "cannot propose an internal entry");
    }
    for reply in replies {
        reply.send(Submitted::Rejected(rejection.clone()));
    }
}

/// Returns whether the chain has applied the entry for `request`. A request of several entries has a session from the
/// first one on, so the last entry requires a complete session.
fn is_applied(chain: &Chain, request: &RequestId, complete: bool) -> bool {
    let session = chain.sessions().get(request);
    session.is_some_and(|session| session.complete || !complete)
}

/// Returns whether an entry continues a request whose earlier entries have mined a part of its blocks.
fn continues(answers: &[Answer], blocks: usize) -> bool {
    let outcomes = answers.iter().filter_map(|answer| answer.outcome.as_ref());
    outcomes.into_iter().any(|outcome| {
        matches!(outcome, Outcome::Mined { first, last } if last + 1 - first > blocks as u64)
    })
}

fn respond_to_all(replies: Vec<Reply>, result: &Result<(), ProposeError>) {
    for reply in replies {
        let response = match result {
            Ok(()) => Submitted::Done,
            Err(error) => error.clone().into(),
        };
        // The forwarding node may have disconnected. It sends the same request id again.
        reply.send(response);
    }
}

/// Answers a write with the outcome that one of its rules has decided, if there is one.
fn take_decided_outcome(answers: &mut [Answer], replies: &[Reply]) {
    if let ([answer], [reply]) = (answers, replies)
        && reply.outcome.is_some()
    {
        answer.outcome.clone_from(&reply.outcome);
    }
}
