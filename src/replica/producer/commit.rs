//! Carries out tasks. This is the only part of the producer that waits, proposes and replies.
//!
//! A request is answered by the entry that completes it, once that entry is decided. Any other
//! ending goes through [`Committer::refuse`], so a lost leadership means the same for every write.

mod chaos;
mod joint;
mod waiting;

use super::{
    PIPELINE_MAX,
    drafts::Drafts,
    panics::{self, Panics},
    plan::{Decision, Leader, Need, Node, Notes, Proposal, Refusal, Task},
    refusals::Refusals,
    submission::{Reply, Submission},
    tip::Tip,
    too_large,
};
use crate::{message::Submitted, pace::Commit, results::Executed};
use alloy::primitives::{Bytes, keccak256};
use futures::{FutureExt as _, future::BoxFuture, stream::FuturesUnordered};
use praline_chain::{
    Chain, Rejection,
    command::{Body, Entry, Envelope, Extension},
    memo::part_of,
};
use praline_consensus::{MAX_ENTRY_BYTES, ProposeError};
use praline_types::{
    Payload, RequestId,
    failpoint::{self, Failpoint},
    task::{block_in_place_if, panic_message, yield_now},
};
use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    panic::AssertUnwindSafe,
    sync::Arc,
};
use tokio::sync::OwnedSemaphorePermit;

/// The number of small writes to the key-value store in flight.
const KV_WRITES_MAX: usize = 256;
/// The size of a small value with its key.
const KV_WRITE_BYTES_MAX: usize = 4096;

pub(super) struct Committer {
    pub(super) node: Node,
    pub(super) notes: Notes,
    /// The chain after all entries in flight; `None` without leadership.
    tip: Option<Tip>,
    in_flight: FuturesUnordered<BoxFuture<'static, Result<(), ProposeError>>>,
    /// The unanswered requests of the running task.
    requests: BTreeMap<RequestId, Submission>,
    /// Requests for many blocks that have mined some. They continue between the other writes.
    pub(super) postponed: VecDeque<Submission>,
    /// The writes that wait for the end of a fork's pause, each with the time of its arrival.
    pub(super) parked: Vec<(Submission, u64)>,
    refusals: Refusals,
    /// The time at which other members were last asked for their chaos URLs.
    urls_asked_ms: Option<u64>,
}

impl Committer {
    pub(super) fn new(node: Node, drafts: Drafts, refusals: Refusals) -> Self {
        Self {
            node,
            notes: Notes::new(drafts),
            tip: None,
            in_flight: FuturesUnordered::new(),
            requests: BTreeMap::new(),
            postponed: VecDeque::new(),
            parked: Vec::new(),
            refusals,
            urls_asked_ms: None,
        }
    }

    /// Returns what plans and jobs work with, if this node leads.
    pub(super) fn leader(&mut self) -> Option<Leader<'_>> {
        Some(Leader {
            chain: self.tip.as_ref()?.chain(),
            node: &self.node,
            notes: &mut self.notes,
            in_flight: self.in_flight.len(),
            requests: &self.requests,
        })
    }

    pub(super) fn chain(&self) -> Option<&Chain> {
        self.tip.as_ref().map(Tip::chain)
    }

    /// Prepares for new writes, and returns them. Without a majority, it refuses them instead.
    pub(super) async fn receive(&mut self, batch: Vec<Submission>) -> Vec<Submission> {
        if !self.leads_a_majority().await {
            for submission in batch {
                self.refuse(submission, Refusal::Unavailable);
            }
            return Vec::new();
        }

        // A write must see nothing of a chaos URL that had ended before it.
        self.urls_asked_ms = None;
        self.check_urls().await;
        if self.node.shared.is_named && self.node.log.check_room().is_err() {
            // A follower may have acknowledged a reset that is still in flight here.
            self.wait_for_fewer_than(1).await;
        }
        batch
    }

    /// Returns a write if it is still to be done. A retry may be completed or refused already.
    pub(super) fn undecided(
        &mut self,
        mut submission: Submission,
        panics: &Panics,
    ) -> Option<Submission> {
        // The client's error says that the write did not happen, so it must not take effect.
        if submission.reply.is_canceled() {
            return None;
        }
        let request = submission.request;
        let Some(sessions) = self.chain().map(Chain::sessions) else {
            self.refuse(submission, Refusal::Unavailable);
            return None;
        };
        let session = sessions.get(&request);
        submission.reply.has_begun |= session.is_some()
            || (submission.command.has_steps() && sessions.get(&part_of(request, 0)).is_some());

        let deduplicates = !failpoint::is_enabled(Failpoint::RetryNotDeduplicated);
        let may_be_evicted = |anchor| deduplicates && !sessions.has_all_since(anchor);
        let refusal = match session {
            Some(session) if session.complete && deduplicates => {
                let applied = self.node.shared.head();
                if applied.sessions().outcome(&request).is_some() {
                    submission.reply.send(Submitted::Done);
                    return None;
                }
                Some(Refusal::Busy)
            }
            // An entry in the log takes precedence over a refusal by this leader.
            Some(_) => panics.refusal(&request).map(Refusal::from),
            // An earlier attempt may have taken effect. A sender without such an attempt retries
            // with a newer anchor.
            None if submission.anchor.is_some_and(may_be_evicted) => Some(Refusal::Unavailable),
            None => match panics
                .refusal(&request)
                .or_else(|| self.refusals.get(&request))
            {
                Some(rejection) => Some(rejection.into()),
                None => self.node.check_room_for(&submission.command).err(),
            },
        };
        let Some(refusal) = refusal else {
            return Some(submission);
        };
        self.refuse(submission, refusal);
        None
    }

    /// Runs a task that no client has asked for, if a majority supports this leader.
    pub(super) async fn run_own(&mut self, task: &mut dyn Task) {
        if self.leads_a_majority().await {
            Box::pin(self.run(task, Vec::new())).await;
        }
    }

    /// Runs a task to its end, and answers its requests. Returns the message if it has panicked.
    pub(super) async fn run(
        &mut self,
        task: &mut dyn Task,
        requests: Vec<Submission>,
    ) -> Option<String> {
        let work = async {
            for submission in requests {
                panics::panic_at_failpoint(&submission.command);
                self.requests.insert(submission.request, submission);
            }
            self.drive(task).await
        };
        let result = AssertUnwindSafe(work).catch_unwind().await;
        self.notes.end_task();
        self.release_parts().await;

        let refusal = match result {
            Ok(ended) => ended.err().unwrap_or(Refusal::Unavailable),
            Err(panic) => {
                let message = panic_message(panic.as_ref()).to_string();
                tracing::error!(%message, "the block producer panicked, and continues");
                // Without a reply, their nodes send the requests again.
                self.requests.clear();
                return Some(message);
            }
        };
        if refusal.lacks_facts() && self.requests.values().any(|open| open.reply.has_begun) {
            // The client's node must see what was done so far.
            self.wait_for_fewer_than(1).await;
        }
        while let Some((_, submission)) = self.requests.pop_first() {
            self.refuse(submission, refusal.clone());
        }
        None
    }

    async fn drive(&mut self, task: &mut dyn Task) -> Result<(), Refusal> {
        loop {
            if self.due_chaos().is_some() {
                let lacked = Box::pin(self.after_block()).await;
                if !lacked.is_empty() && !task.passes_chaos() {
                    return Err(Rejection::MissingFacts(lacked).into());
                }
            }
            if !self.step(task).await? {
                return Ok(());
            }
        }
    }

    /// Proposes the next entry of a task. Returns `false` if it has no more.
    async fn step(&mut self, task: &mut dyn Task) -> Result<bool, Refusal> {
        loop {
            // The task may execute blocks, which would delay the replies to these entries.
            self.take_finished();
            let mut leader = self.leader().ok_or(Refusal::Unavailable)?;
            match task.next(&mut leader) {
                Ok(Decision::Done) => return Ok(false),
                Ok(Decision::Propose(proposal)) => {
                    return self.propose(proposal).await.map(|()| true);
                }
                Ok(Decision::Refuse(request, refusal)) => {
                    if let Some(submission) = self.requests.remove(&request) {
                        self.refuse(submission, refusal);
                    }
                }
                Err(Refusal::NotYet(need)) => Box::pin(self.provide(need)).await?,
                Err(refusal) => return Err(refusal),
            }
        }
    }

    async fn provide(&mut self, need: Need) -> Result<(), Refusal> {
        match need {
            Need::FewerInFlight(count) => self.wait_for_fewer_than(count).await,
            Need::Entry(extension) => self.propose((*extension).into()).await?,
            Need::Cheat(cheat) => self.propose(Body::Cheat(*cheat).into()).await?,
            Need::Parts(change, named) => self.gather_parts(change, named).await?,
        }
        Ok(())
    }

    /// Ends the work on a request that no entry has completed.
    pub(super) fn refuse(&mut self, submission: Submission, refusal: Refusal) {
        let own = self.node.log.id();
        let not_leader = |leader| Submitted::NotLeader {
            leader,
            may_happen: submission.reply.has_begun,
        };
        let response = match refusal {
            Refusal::Rejected(rejection) => Submitted::Rejected(rejection),
            Refusal::Busy => not_leader(Some(own)),
            Refusal::Unavailable | Refusal::NotYet(_) => {
                not_leader(self.node.log.view().leader.filter(|leader| *leader != own))
            }
            Refusal::Postponed => return self.postponed.push_back(submission),
            Refusal::Paused => return self.parked.push((submission, self.node.monotonic_ms())),
        };
        submission.reply.send(response);
    }

    /// Returns the parked writes if a pause is over. Otherwise it keeps their timeouts from ending.
    pub(super) fn review_pause(&mut self) -> Option<Vec<Submission>> {
        if self.notes.drafts.is_idle() && self.parked.is_empty() {
            return None;
        }
        let parked = self.parked.iter().map(|(write, _)| write.request);
        let parked: BTreeSet<_> = parked.collect();
        let leader = self.leader();
        if leader.is_none_or(|it| it.notes.drafts.review(it.node, it.chain, &parked)) {
            return Some(self.parked.drain(..).map(|(write, _)| write).collect());
        }

        // The sender repeats such a write at once, and its timeout begins anew.
        let now_ms = self.node.monotonic_ms();
        let is_late = |(_, since_ms): &mut (_, u64)| now_ms >= *since_ms + self.node.build_ms / 2;
        for (write, _) in self.parked.extract_if(.., is_late) {
            let again = Rejection::MissingFacts(Vec::new());
            write.reply.send(Submitted::Rejected(again));
        }
        None
    }

    /// Executes an entry on the tip and proposes it, after waiting for room.
    async fn propose(&mut self, proposal: Proposal) -> Result<(), Refusal> {
        let Proposal {
            body,
            extension,
            built,
            answers,
        } = proposal;
        let share = self
            .wait_for_room(in_flight_max(&body), &body, &built)
            .await;
        let tip = self.tip.as_mut().ok_or(Refusal::Unavailable)?;
        let shared = &self.node.shared;
        for answer in &answers {
            tracing::debug!(request = ?answer.request, "proposed a write");
        }
        let entry = Entry {
            base: tip.chain().position(),
            proposed_at_ms: tip.chain().real_time(self.notes.now_ms(&self.node)),
            answers,
            body,
            applied: shared.last_point(),
        };
        let envelope = Envelope { entry, extension };

        let is_long = tip.chain().takes_long(&envelope);
        let bytes = block_in_place_if(is_long, || envelope.encode());
        let bytes = bytes.map_err(|_| Refusal::Unavailable)?;
        if bytes.len() + Envelope::NAMED_BYTES * usize::from(shared.is_named) > MAX_ENTRY_BYTES {
            return self.refuse_entry(&envelope.entry, &too_large(bytes.len()));
        }
        let advanced = block_in_place_if(is_long, || {
            tip.advance(&envelope, built, keccak256(&bytes), &*shared.archive)
        });
        let computed = advanced.map_err(|error| {
            tracing::error!(%error, "cannot execute an entry on the leader's own chain");
            self.tip = None;
            Refusal::Unavailable
        })?;

        let is_push = matches!(envelope.entry.body, Body::KvPut { .. });
        let moves_fork = matches!(envelope.entry.body, Body::Fork(_))
            || matches!(
                envelope.extension,
                Some(Extension::Refresh(_) | Extension::RefreshOnward(_))
            );
        let payload = Payload(Bytes::from(bytes));
        let envelope = Arc::new(envelope);
        if let Some(computed) = computed {
            self.node.shared.offer(Executed {
                payload: payload.clone(),
                envelope: Arc::clone(&envelope),
                computed,
            });
        }
        if let Some(sender) = self.take_part_sender(&envelope.entry) {
            // The other chains need room for their parts, too.
            drop(share);
            Box::pin(self.hand_to_main(&envelope.entry, payload, sender)).await;
            return Ok(());
        }
        self.hand_to_log(&envelope.entry, payload, share);

        if moves_fork {
            // Nodes fetch missing facts for their applied chain, so that must have the new fork
            // before the next write.
            self.wait_for_fewer_than(1).await;
        } else if !is_push {
            // openraft accepts the entry before the next write is executed. Pushes execute nothing,
            // so a row of them reaches it together, and shares its messages and its sync.
            yield_now().await;
        }
        Ok(())
    }

    /// Passes an entry that the tip has executed to the log.
    fn hand_to_log(
        &mut self,
        entry: &Entry,
        payload: Payload,
        share: Option<OwnedSemaphorePermit>,
    ) {
        let replies = self.take_replies(entry);
        let first = entry.answers.first();
        let first = first.map(|answer| (answer.request, answer.complete));
        if let Some(chain) = self.tip.as_ref().map(Tip::chain) {
            self.notes.drafts.note_entry(&entry.body, chain);
        }

        let committed = self.node.log.propose(payload).shared();
        if let Some((pace, share)) = self.node.pace.as_ref().zip(share) {
            pace.hold(committed.clone(), share);
        }
        self.reply_when_decided(committed, first, replies);
    }

    /// Rejects the requests of an entry that cannot be proposed, and ends their task.
    fn refuse_entry(&mut self, entry: &Entry, rejection: &Rejection) -> Result<(), Refusal> {
        let mut rest = Refusal::Rejected(rejection.clone());
        for answer in &entry.answers {
            if let Some(submission) = self.requests.remove(&answer.request) {
                self.refuse(submission, rejection.clone().into());
                // The task's other requests are not at fault.
                rest = Refusal::Unavailable;
            }
        }
        if entry.answers.is_empty() {
            tracing::error!(%rejection, "cannot propose an internal entry");
        }
        Err(rest)
    }

    /// Takes the replies to the requests that an entry completes. An entry that has answers but
    /// completes no request is a part of the task's only one.
    fn take_replies(&mut self, entry: &Entry) -> Vec<Reply> {
        let completed = entry.answers.iter().filter(|answer| answer.complete);
        let completed = completed.filter_map(|answer| self.requests.remove(&answer.request));
        let replies: Vec<_> = completed.map(|submission| submission.reply).collect();
        if replies.is_empty() && !entry.answers.is_empty() {
            for submission in self.requests.values_mut() {
                submission.reply.has_begun = true;
            }
        }
        replies
    }

    /// Replies to the requests of an entry when it is decided. `first` is the request of its first
    /// answer, and whether that is complete.
    fn reply_when_decided(
        &mut self,
        committed: Commit,
        first: Option<(RequestId, bool)>,
        replies: Vec<Reply>,
    ) {
        if failpoint::is_enabled(Failpoint::AnsweredBeforeCommit)
            && let Some((request, _)) = first
            && let Some(session) = self.chain().and_then(|tip| tip.sessions().get(&request))
        {
            let early = vec![(request, session.outcome.clone())];
            self.node.shared.outcomes.resolve(early);
        }

        let shared = Arc::clone(&self.node.shared);
        let own = self.node.log.id();
        let refusals = self.refusals.clone();
        let number = refusals.proposed();
        self.in_flight.push(Box::pin(async move {
            let mut result = committed.await.map(|_| ());
            // If the leadership was lost and won again meanwhile, all nodes skip the entry. Then
            // the tip is wrong, and the request must be sent again.
            if let Some((request, complete)) = first
                && result.is_ok()
                && !is_applied(&shared.head(), &request, complete)
            {
                result = Err(ProposeError::NotLeader { leader: Some(own) });
            }
            for reply in replies {
                let mut response = result.clone().map_or_else(Into::into, |()| Submitted::Done);
                if let Submitted::NotLeader { may_happen, .. } = &mut response {
                    *may_happen |= reply.has_begun;
                }
                reply.send(response);
            }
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

/// Returns whether the chain has applied the entry for `request`. A request of several entries has
/// a session from the first one on, so the last entry requires a complete session.
fn is_applied(chain: &Chain, request: &RequestId, complete: bool) -> bool {
    let session = chain.sessions().get(request);
    session.is_some_and(|session| session.complete || !complete)
}
