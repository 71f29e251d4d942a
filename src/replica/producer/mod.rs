//! Turns writes into log entries. The leader executes them ahead on a copy of the chain, the
//! [`tip::Tip`].
//!
//! Each chain of a node has one producer, which is active while the node leads. The functions in
//! [`plan`] decide what a request becomes, and the jobs in [`upkeep`] what is due without one.
//! Neither waits or replies: the loop in this file hands their tasks to [`commit`], which does.
//!
//! All waiting writes are processed together, so blocks fill up under load: writes gather while
//! [`PIPELINE_MAX`] entries are in flight.
//!
//! *Invariant.* Entries are proposed in the order of their execution on the tip. The tip restarts
//! from the applied chain with a new leadership, and whenever no entry is in flight.

mod commit;
mod drafts;
mod lead;
mod panics;
mod plan;
mod refusals;
mod submission;
mod tip;
mod upkeep;
mod wanted;

use crate::{environment::Environment, log::ReplicatedLog, pace::Pace, shared::Shared};
use commit::Committer;
use drafts::Drafts;
use futures::{FutureExt as _, future::select_all};
use lead::Lead;
use panics::Panics;
use plan::{Node, Refusal, Sends};
use praline_chain::{Rejection, command::Write};
use praline_consensus::MAX_ENTRY_BYTES;
use praline_types::{
    RequestId,
    failpoint::{self, Failpoint},
    task::panic_message,
};
use std::{collections::BTreeMap, panic::AssertUnwindSafe, sync::Arc, time::Duration};
use submission::{Queue, Submission};
use upkeep::Job;

pub use plan::MINE_COUNT_MAX;
pub(super) use {submission::Submissions, wanted::WantedFacts};

/// The number of entries in flight before writes have to wait.
const PIPELINE_MAX: usize = 4;
/// The number of writes that are processed together.
const BATCH_MAX: usize = 4096;
/// A write's timeout divided by this is the time for building a block. Followers need as long to execute it.
pub(super) const BUILD_SHARE: u64 = 2;
/// The pause before a new leader reads its chain again, if that took too long.
const TIP_PAUSE: Duration = Duration::from_millis(100);

/// Starts the producer's task. A panic outside the processing of a write (see `panics`) stops the node, which would
/// otherwise keep the leadership and serve no write.
pub(super) fn start(
    log: Arc<dyn ReplicatedLog>,
    environment: &Arc<dyn Environment>,
    shared: Arc<Shared>,
    config: &crate::config::MemberSettings,
    pace: Option<Arc<Pace>>,
) -> (Submissions, WantedFacts) {
    let (submissions, queue) = Submissions::new();
    let (wants, wanted) = wanted::channel();
    let node = Node {
        log: Arc::clone(&log),
        environment: Arc::clone(environment),
        shared,
        limits: Arc::clone(&config.limits),
        keeps_wallets: config.keeps_wallets,
        baseline_refusal: config.baseline_refusal.clone(),
        build_ms: config.timeout_ms / BUILD_SHARE,
        pace,
    };
    let producer = Producer {
        committer: Committer::new(node, Drafts::new(wants), submissions.refusals()),
        jobs: upkeep::jobs(config),
        panics: Panics::default(),
    };

    let running = AssertUnwindSafe(producer.run(queue)).catch_unwind();
    environment.spawn_producer(Box::pin(running.map(move |ended| {
        if let Err(panic) = ended {
            let text = panic_message(panic.as_ref());
            log.stop(format!("the block producer panicked: {text}"));
        }
    })));
    (submissions, wanted)
}

struct Producer {
    committer: Committer,
    jobs: Vec<Box<dyn Job>>,
    panics: Panics,
}

impl Producer {
    async fn run(mut self, mut queue: Queue) {
        let mut was_busy = false;
        loop {
            let changed = self.committer.node.log.changed();
            self.follow_leadership().await;

            let mut batch = Vec::new();
            if self.committer.postponed.is_empty() {
                let timer = self.timer(changed);
                if !self.committer.idle(&mut queue, timer, &mut batch).await {
                    return;
                }
            }
            if was_busy && !batch.is_empty() {
                // Several clients write. A block costs more than a transfer, so their writes should
                // share one.
                self.committer.node.environment.yield_to_requests().await;
            }
            let has_writes = !batch.is_empty() || !self.committer.postponed.is_empty();
            if has_writes {
                batch.extend(std::iter::from_fn(|| queue.try_next()).take(BATCH_MAX - 1));
            }
            if !batch.is_empty() {
                was_busy = batch.len() > 1;
            }
            self.work(batch, has_writes).await;
        }
    }

    /// Does one round of work: the new writes, a part of a long request, and what is due.
    async fn work(&mut self, batch: Vec<Submission>, has_writes: bool) {
        let may_mine = has_writes || self.committer.notes.next_interval_ms.is_some();
        let lead = match self.committer.leader() {
            Some(leader) if may_mine => Some(Lead::of(&leader)),
            _ => None,
        };
        let _turn = self.committer.turn(&batch).await;
        let leader = self.committer.leader();
        if let Some(mut missed) =
            leader.and_then(|mut it| upkeep::missed_by_branch(&mut it, has_writes))
        {
            self.committer.run_own(&mut missed).await;
        }

        self.process(batch).await;
        if let Some(submission) = self.committer.postponed.pop_front() {
            Box::pin(self.resume(submission)).await;
        }

        // The jobs come before the writes that have waited, one of which may begin the next pause.
        let waited = self.end_pause_if_over().await;
        for job in &mut self.jobs {
            if let Some(mut task) = self.committer.leader().and_then(|it| job.begin(it)) {
                self.committer.run_own(&mut *task).await;
            }
        }
        self.release(waited).await;

        if let Some((before, leader)) = lead.zip(self.committer.leader()) {
            before.warn_of_growth(&leader);
        }
    }

    /// Returns a future that ends with the first timer of a job, or when the leadership changes.
    fn timer(&mut self, changed: upkeep::Timer) -> impl Future<Output = ()> + use<> {
        let mut timers = vec![changed];
        if let Some(mut leader) = self.committer.leader() {
            timers.extend(
                self.jobs
                    .iter_mut()
                    .filter_map(|job| job.timer(&mut leader)),
            );
        } else if self.committer.node.log.view().leads() || !self.committer.parked.is_empty() {
            timers.push(self.committer.node.environment.sleep(TIP_PAUSE));
        }
        select_all(timers).map(drop)
    }

    /// Follows a change of the leadership. A new leader first mines what its predecessor has left.
    async fn follow_leadership(&mut self) {
        let is_new = self.committer.follow_leadership().await;
        // A new branch takes over from no leader, and keeps its parent's pool as it is.
        if is_new && self.committer.node.shared.branch.is_none() {
            if let Some(mut sends) = self.committer.chain().and_then(Sends::left_over) {
                self.committer.run(&mut sends, Vec::new()).await;
            }
            if let Some(mut missed) = self
                .committer
                .leader()
                .as_ref()
                .and_then(upkeep::missed_by_named)
            {
                self.committer.run_own(&mut missed).await;
            }
        }
        self.committer.check_urls().await;
        self.committer.finish_chaos().await;
    }

    /// Processes writes in their order. Consecutive transactions form one task.
    async fn process(&mut self, batch: Vec<Submission>) {
        if batch.is_empty() {
            return;
        }
        let mut group = Vec::new();
        for submission in deduplicated(self.committer.receive(batch).await) {
            let Some(submission) = self.committer.undecided(submission, &self.panics) else {
                continue;
            };
            match submission.command.as_write() {
                Some(Write::Transaction(_) | Write::Unsigned(_) | Write::Permitted { .. })
                    if !self.panics.is_suspect(&submission.request)
                        && !submission.command.has_steps() =>
                {
                    group.push(submission);
                }
                // Long requests take turns.
                Some(Write::Mine { count, .. })
                    if *count > plan::BLOCKS_PER_ENTRY_MAX
                        && !self.committer.postponed.is_empty() =>
                {
                    self.committer.postponed.push_back(submission);
                }
                _ => {
                    self.serve_sends(std::mem::take(&mut group)).await;
                    self.serve(submission).await;
                }
            }
        }
        self.serve_sends(group).await;
    }

    /// Continues a request for many blocks.
    async fn resume(&mut self, submission: Submission) {
        for submission in self.committer.receive(vec![submission]).await {
            if let Some(submission) = self.committer.undecided(submission, &self.panics) {
                self.serve(submission).await;
            }
        }
    }

    async fn serve(&mut self, submission: Submission) {
        let Submission { request, .. } = submission;
        let leader = self.committer.leader();
        if leader.is_some_and(|it| {
            it.notes
                .drafts
                .holds(request, &submission.command, it.chain)
        }) {
            return self.committer.refuse(submission, Refusal::Paused);
        }
        let mut task = plan::task_for(request, request, Arc::clone(&submission.command));
        self.committer.finish_chaos().await;
        if let Some(panic) = self.committer.run(&mut *task, vec![submission]).await {
            self.panics.record(&[request], &panic);
        }
    }

    async fn serve_sends(&mut self, group: Vec<Submission>) {
        if group.is_empty() {
            return;
        }
        let requests: Vec<_> = group.iter().map(|send| send.request).collect();
        let commands = group.iter().map(|send| Arc::clone(&send.command));
        let mut task = Sends::new(requests.iter().copied().zip(commands));
        self.committer.finish_chaos().await;
        if let Some(panic) = self.committer.run(&mut task, group).await {
            self.panics.record(&requests, &panic);
        }
    }

    /// Mines the block for which a fork has paused, once its facts are there or its time is up.
    /// Returns the other writes that have waited.
    async fn end_pause_if_over(&mut self) -> Vec<Submission> {
        let Some(mut waited) = self.committer.review_pause() else {
            return Vec::new();
        };
        let drafts = &self.committer.notes.drafts;
        let moved = waited.extract_if(.., |write| drafts.has_moved(write.request));
        let moved = moved.collect();
        self.release(moved).await;

        if let Some(mut task) = self
            .committer
            .leader()
            .as_ref()
            .and_then(upkeep::end_of_pause)
        {
            self.committer.run_own(&mut *task).await;
        }
        if let Some(leader) = self.committer.leader() {
            leader.notes.drafts.follow(leader.chain, true);
        }
        waited
    }

    /// Processes writes that have waited for a pause. They do not wait for another one.
    async fn release(&mut self, waited: Vec<Submission>) {
        if !waited.is_empty() {
            self.committer.notes.drafts.is_releasing = true;
            Box::pin(self.process(waited)).await;
            self.committer.notes.drafts.is_releasing = false;
        }
    }
}

/// Removes repeated requests, which follow a lost connection. The last duplicate is kept; the senders of the others
/// retry.
fn deduplicated(mut batch: Vec<Submission>) -> Vec<Submission> {
    if batch.len() > 1 && !failpoint::is_enabled(Failpoint::DuplicateInBatch) {
        let mut copies = BTreeMap::<RequestId, usize>::new();
        for submission in &batch {
            *copies.entry(submission.request).or_default() += 1;
        }
        batch.retain(|submission| {
            let left = copies.entry(submission.request).or_default();
            *left -= 1;
            *left == 0
        });
    }
    batch
}

/// Returns the refusal of a write that needs too large an entry.
pub(super) fn too_large(bytes: usize) -> Rejection {
    Rejection::InvalidValue(format!(
        "the write has {bytes} bytes, and an entry of the cluster's log takes at most {MAX_ENTRY_BYTES}; split it"
    ))
}
