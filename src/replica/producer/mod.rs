//! Turns writes into log entries. The leader executes them ahead on a copy of the chain (the [`tip::Tip`]).
//!
//! Each node has one producer task, which is active while the node leads. All waiting writes are processed together, so
//! blocks fill up under load: writes gather while [`PIPELINE_MAX`] entries are in flight. *Invariant.* Entries are
//! proposed in the order of their execution on the tip. The tip restarts from the applied chain with a new leadership,
//! and whenever no entry is in flight.

mod admission;
mod branch;
mod chaos;
mod cheats;
mod forking;
mod import;
mod kv;
pub(crate) mod mine;
mod nonce_gaps;
mod panics;
mod propose;
mod prune;
mod refusals;
mod retries;
mod rewind;
mod room;
mod rules;
mod start;
mod steps;
mod submission;
mod tip;
mod transactions;

use crate::{
    environment::Environment,
    log::ReplicatedLog,
    message::Submitted,
    pace::{IntervalTurn, Pace},
    shared::Shared,
};
use futures::{FutureExt, StreamExt, future::BoxFuture, stream::FuturesUnordered};
use panics::Panics;
use praline_chain::{
    Chain, Rejection,
    chaos::ChaosStep,
    command::{Cheat, Command, Extension, Write},
    evm::time_limit::TimeLimit,
    facts::FactKey,
    limits::NodeLimits,
};
use praline_consensus::{MAX_ENTRY_BYTES, ProposeError};
use praline_types::{
    RequestId, Term,
    failpoint::{self, Failpoint},
    task::panic_message,
};
use refusals::Refusals;
use std::{
    collections::{HashMap, VecDeque},
    panic::AssertUnwindSafe,
    sync::Arc,
    time::Duration,
};
use submission::{Queue, Reply, Submission};
use tip::Tip;

pub(super) use forking::MissingLists;
pub(super) use submission::Submissions;

/// The number of entries in flight before writes have to wait.
const PIPELINE_MAX: usize = 4;
/// The number of writes that are processed together.
const BATCH_MAX: usize = 4096;
/// The maximum age of a majority's acknowledgement. Without it, an isolated leader could accept writes that take effect
/// long after they were refused.
const QUORUM_AGE: Duration = Duration::from_millis(20);
/// A write's timeout divided by this is the time for building a block. Followers need as long to execute it.
pub(super) const BUILD_SHARE: u64 = 2;
/// The timeout of a majority's acknowledgement.
const QUORUM_TIMEOUT: Duration = Duration::from_secs(1);
/// The size of the transactions in a full entry. With the largest block on top, the entry is still below
/// [`MAX_ENTRY_BYTES`].
const BATCH_BYTES: usize = 1 << 20;
/// The pause before a new leader reads its chain again, if that took too long.
const TIP_PAUSE: Duration = Duration::from_millis(100);

/// Starts the producer's task. A panic outside the processing of a write (see `panics`) stops the node, which would
/// otherwise keep the leadership and serve no write.
pub(super) fn start(
    log: Arc<dyn ReplicatedLog>,
    environment: &Arc<dyn Environment>,
    shared: Arc<Shared>,
    config: &crate::config::ReplicaConfig,
    pace: Option<Arc<Pace>>,
) -> (Submissions, MissingLists) {
    let (submissions, queue) = Submissions::new();
    let (missing, missing_lists) = forking::missing_lists();
    let producer = Producer {
        missing,
        awaited: Vec::new(),
        fact_rounds: 0,
        log: Arc::clone(&log),
        environment: environment.clone(),
        shared,
        build_ms: config.timeout_ms / BUILD_SHARE,
        outcome_ms: crate::outcomes::retention_ms(config.timeout_ms),
        limits: Arc::clone(&config.limits),
        tip: None,
        in_flight: FuturesUnordered::new(),
        next_interval_ms: None,
        next_probe_ms: 0,
        lacked_protocol: 0,
        pace,
        interval_turn: None,
        refusals: submissions.refusals(),
        refused: Vec::new(),
        postponed: VecDeque::new(),
        panics: Panics::default(),
        pruning: prune::LastCheck::default(),
        chaos: chaos::ChaosWork::default(),
        nonce_gaps: nonce_gaps::NonceGaps::default(),
        retries: retries::Retries::default(),
    };
    let running = AssertUnwindSafe(producer.run(queue)).catch_unwind();
    environment.spawn_producer(Box::pin(running.map(move |ended| {
        if let Err(panic) = ended {
            let text = panic_message(panic.as_ref());
            log.stop(format!("the block producer panicked: {text}"));
        }
    })));
    (submissions, missing_lists)
}

/// An entry in flight.
type Proposal = BoxFuture<'static, Result<(), ProposeError>>;

struct Producer {
    /// Receives the keys of facts that no client waits for.
    missing: forking::MissingSender,
    /// The facts that pooled transactions lack, a list for each.
    awaited: Vec<Vec<FactKey>>,
    /// The attempts to mine them since the last block.
    fact_rounds: u32,
    log: Arc<dyn ReplicatedLog>,
    environment: Arc<dyn Environment>,
    shared: Arc<Shared>,
    /// The time limit for executing a block.
    build_ms: u64,
    /// The time after which no one repeats a request.
    outcome_ms: u64,
    limits: Arc<NodeLimits>,
    /// The chain after all entries in flight; `None` without leadership.
    tip: Option<Tip>,
    in_flight: FuturesUnordered<Proposal>,
    /// The time of the next interval block, on the monotonic clock.
    next_interval_ms: Option<u64>,
    /// The time from which members are asked for their versions again, on the monotonic clock.
    next_probe_ms: u64,
    /// The protocol that a member lacked at the last probe.
    lacked_protocol: u32,
    /// `None` for a branch, which has no followers.
    pace: Option<Arc<Pace>>,
    /// The turn for which the overdue block of a named chain waits.
    interval_turn: Option<IntervalTurn>,
    refusals: Refusals,
    /// The refused transactions of the current group.
    refused: Vec<(Reply, Rejection)>,
    /// Requests for many blocks that have mined some. They continue between the other writes.
    postponed: VecDeque<Submission>,
    panics: Panics,
    pruning: prune::LastCheck,
    chaos: chaos::ChaosWork,
    nonce_gaps: nonce_gaps::NonceGaps,
    retries: retries::Retries,
}

impl Producer {
    async fn run(mut self, mut queue: Queue) {
        let mut was_busy = false;
        loop {
            let changed = self.log.changed();
            self.follow_leadership().await;
            let timer = futures::future::select(self.next_timer(), self.prune_timer());
            let timer = futures::future::select(timer, self.gap_timer());
            let timer = futures::future::select(timer, self.hold_timer());
            let full = self.in_flight.len() >= PIPELINE_MAX;
            let mut batch = Vec::new();
            if self.postponed.is_empty() {
                let timer = self.until_url_check(timer);
                let mut next = async {
                    if full {
                        futures::future::pending().await
                    } else {
                        queue.next().await
                    }
                }
                .boxed()
                .fuse();
                futures::select_biased! {
                    done = self.in_flight.select_next_some() => self.finished(&done),
                    submission = next => match submission {
                        Some(submission) => batch.push(submission),
                        // All senders are dropped, because the node stops or the chain closes. The queue no longer waits.
                        None => match self.in_flight.next().await {
                            Some(done) => self.finished(&done),
                            None => return,
                        },
                    },
                    () = timer.fuse() => {}
                    () = changed.fuse() => {}
                }
            }
            let may_mine =
                !batch.is_empty() || !self.postponed.is_empty() || self.next_interval_ms.is_some();
            let lead = may_mine.then(|| self.lead()).flatten();
            if was_busy && !batch.is_empty() {
                // Several clients write. A block costs more than a transfer, so their writes should share one.
                self.environment.yield_to_requests().await;
            }
            if !batch.is_empty() || !self.postponed.is_empty() {
                while batch.len() < BATCH_MAX
                    && let Some(submission) = queue.try_next()
                {
                    batch.push(submission);
                }
            }
            let _turn = self.turn(&batch).await;
            self.catch_up(!batch.is_empty()).await;
            if !batch.is_empty() {
                was_busy = batch.len() > 1;
                self.process(batch).await;
            }
            self.resume_mining().await;
            let timed_work = async {
                self.attend_to_hold().await;
                self.close_nonce_gaps().await;
                self.mine_on_time().await;
            };
            let mined = AssertUnwindSafe(timed_work).catch_unwind().await;
            self.recover(&[], mined);
            self.warn_of_lead(lead);
            self.prune_if_due().await;
            self.free_codes_if_due().await;
            self.drop_outcomes_if_due().await;
        }
    }

    /// Drops the tip after a lost leadership, and creates one for a new leadership. A leader then does what is due for
    /// chaos URLs.
    async fn follow_leadership(&mut self) {
        let view = self.log.view();
        let leads = view.leads();
        if self.tip.is_some()
            && (failpoint::is_enabled(Failpoint::SpeculativeChainKept)
                || failpoint::is_enabled(Failpoint::StaleEntryApplied))
        {
            return;
        }
        if self
            .tip
            .as_ref()
            .is_some_and(|tip| !leads || tip.term != view.term)
        {
            self.tip = None;
            self.next_interval_ms = None;
        }
        if !leads {
            return;
        }
        if self.tip.is_none() {
            self.tip = self.first_tip(view.term).await;
            // A new branch takes over from no leader, and keeps its parent's pool as it is.
            if self.shared.branch.is_none() {
                let mined = AssertUnwindSafe(self.mine_waiting()).catch_unwind().await;
                self.recover(&[], mined);
                self.catch_up_named().await;
            }
        } else if self.in_flight.is_empty()
            && let Some(tip) = &mut self.tip
        {
            // The applied chain is authoritative, and differs from the tip if an entry was skipped.
            tip.settle(&self.shared.head());
        }
        self.check_urls().await;
        self.finish_chaos().await;
    }

    /// Returns the tip of a new leadership, with all entries of earlier leaders applied.
    async fn first_tip(&mut self, term: Term) -> Option<Tip> {
        // This node's proposals of an earlier term must be decided first.
        while let Some(done) = self.in_flight.next().await {
            self.finished(&done);
        }
        let index = with_timeout(&self.environment, self.log.read_index())
            .await?
            .ok()?;
        let shared = self.shared.clone();
        let applied = async move { shared.applied.wait(index).await }.boxed();
        with_timeout(&self.environment, applied).await?.ok()?;
        if let Some(contact) = self.shared.contact.get() {
            contact.compare_clocks().await;
        }
        let view = self.log.view();
        (view.leads() && view.term == term).then(|| Tip::new(&self.shared.head(), term))
    }

    /// Returns whether a majority supports this leader. An old confirmation is renewed.
    async fn leads_a_majority(&mut self) -> bool {
        if self.tip.is_none() {
            return false;
        }
        if self.log.quorum_is_fresh(QUORUM_AGE) {
            return true;
        }
        matches!(
            with_timeout(&self.environment, self.log.read_index()).await,
            Some(Ok(_))
        )
    }

    async fn process(&mut self, batch: Vec<Submission>) {
        if !self.leads_a_majority().await {
            let leader = self
                .log
                .view()
                .leader
                .filter(|leader| *leader != self.log.id());
            for submission in batch {
                let refused = Submitted::NotLeader {
                    leader,
                    may_happen: false,
                };
                submission.reply.send(refused);
            }
            return;
        }
        self.check_all_urls().await;
        if self.shared.is_named && self.log.check_room().is_err() {
            // A follower may have acknowledged a reset that is still in flight here.
            self.settle().await;
        }
        let mut group = Vec::new();
        for submission in deduplicated(batch) {
            let Some(submission) = self.skip_decided(submission) else {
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
                    if *count > mine::BLOCKS_PER_ENTRY_MAX && !self.postponed.is_empty() =>
                {
                    self.postponed.push_back(submission);
                }
                _ => {
                    self.guarded_group(std::mem::take(&mut group)).await;
                    self.guarded_single(submission).await;
                }
            }
        }
        self.guarded_group(group).await;
    }

    /// Processes a write by itself.
    async fn process_single(&mut self, submission: Submission) {
        if submission.command.has_steps() {
            Box::pin(self.take_steps(submission)).await;
        } else {
            self.process_plain(submission).await;
        }
    }

    /// Processes a write that has no steps.
    async fn process_plain(&mut self, submission: Submission) {
        let command = match &*submission.command {
            Command::Extension(Extension::Ruled(ruled)) => Arc::new(ruled.plain()),
            _ => Arc::clone(&submission.command),
        };
        if let Err(rejection) = self.check_first_data(&submission) {
            return submission.reply.send(Submitted::Rejected(rejection));
        }
        let write = match &*command {
            Command::Write(write) => write,
            Command::Extension(Extension::Chaos(ChaosStep::Send { url, write, blocks })) => {
                return self.delay(submission, *url, write, *blocks).await;
            }
            Command::Extension(extension) => {
                return self.propose_extension(submission, extension).await;
            }
        };
        match write {
            Write::Transaction(_) | Write::Unsigned(_) | Write::Permitted { .. } => {
                self.transactions(vec![submission]).await;
            }
            Write::Cheat(Cheat::Rollback { depth }) => self.roll_back(submission, *depth).await,
            Write::Cheat(Cheat::Reset) => self.reset(submission).await,
            Write::Cheat(cheat) => self.cheat(submission, cheat.clone()).await,
            Write::Mine {
                count,
                interval_seconds,
                timestamp,
            }
            | Write::MineRange {
                count,
                interval_seconds,
                timestamp,
            } => {
                let mut plan = mine::MiningPlan::new(*count, *interval_seconds, *timestamp);
                plan.has_ranges = matches!(*write, Write::MineRange { .. });
                self.mine(Some(submission), plan).await;
            }
            Write::Import(blocks) => self.import(submission, blocks).await,
            Write::Reorg {
                depth,
                transactions,
            } => self.reorg(submission, *depth, transactions, None).await,
            Write::Remine { depth, earlier } => self.remine(submission, *depth, *earlier).await,
            Write::Load(part) | Write::LoadFirst { part, .. } => {
                self.load(submission, Arc::clone(part)).await;
            }
            Write::Fork { base, .. } => self.fork(submission, Arc::clone(base)).await,
            Write::Start(step) => self.start_step(submission, Arc::clone(step)).await,
            Write::Facts(facts) => self.add_facts(submission, Arc::clone(facts)).await,
            Write::Replay => self.replay(submission).await,
            Write::Token(change) => self.change_token(submission, change.clone()).await,
            Write::KvPut { key, value } => {
                self.put_kv(submission, key.clone(), value.clone()).await;
            }
        }
    }

    /// Returns the write if it is still to be done. A retry may be completed or refused already.
    fn skip_decided(&mut self, submission: Submission) -> Option<Submission> {
        // The client's error says that the write did not happen, so it must not take effect.
        if submission.reply.is_canceled() {
            return None;
        }
        let submission = self.skip_completed(submission)?;
        if let Some(rejection) = self.panics.refusal(&submission.request) {
            submission.reply.send(Submitted::Rejected(rejection));
            return None;
        }
        // An entry in the log takes precedence over a refusal by this leader.
        let has_begun = self
            .tip_chain()
            .is_some_and(|chain| chain.sessions().get(&submission.request).is_some());
        if !has_begun && let Some(rejection) = self.refusals.get(&submission.request) {
            submission.reply.send(Submitted::Rejected(rejection));
            return None;
        }
        if !has_begun && let Err(refusal) = self.check_room_for(&submission.command) {
            submission.reply.send(refusal);
            return None;
        }
        Some(submission)
    }

    /// Responds to the retry of a request that is completed, or whose session may be evicted. Returns any other
    /// request.
    fn skip_completed(&mut self, submission: Submission) -> Option<Submission> {
        let tip = self.tip.as_ref()?;
        if failpoint::is_enabled(Failpoint::RetryNotDeduplicated) {
            return Some(submission);
        }
        let sessions = tip.chain().sessions();
        match sessions.get(&submission.request) {
            Some(session) if session.complete => {
                let applied = self.shared.head();
                let settled = applied.sessions().outcome(&submission.request).is_some();
                let response = if settled {
                    Submitted::Done
                } else {
                    Submitted::NotLeader {
                        leader: Some(self.log.id()),
                        may_happen: true,
                    }
                };
                submission.reply.send(response);
                None
            }
            None if submission
                .anchor
                .is_some_and(|anchor| !sessions.has_all_since(anchor)) =>
            {
                // An earlier attempt may have taken effect. A sender without such an attempt retries with a newer
                // anchor.
                refuse_unproposed(vec![submission.reply]);
                None
            }
            _ => Some(submission),
        }
    }

    /// Waits until fewer than `most` entries are in flight.
    async fn wait_for_slot(&mut self, most: usize) {
        while self.in_flight.len() >= most
            && let Some(done) = self.in_flight.next().await
        {
            self.finished(&done);
        }
    }

    /// Starts the time limit for a block; the closure returns whether it is over.
    fn time_to_build(&self) -> impl Fn() -> bool + use<> {
        let environment = Arc::clone(&self.environment);
        let end_ms = environment.monotonic_ms().saturating_add(self.build_ms);
        move || environment.monotonic_ms() >= end_ms
    }

    /// Returns the limits of a block whose time is that of [`Self::time_to_build`].
    fn block_limit<'a>(&'a self, is_over: &'a (dyn Fn() -> bool + Sync)) -> TimeLimit<'a> {
        let limit = TimeLimit::new(is_over).within(&self.limits);
        limit.lasting(self.build_ms)
    }

    /// Collects the results of decided entries before an execution, which would delay their responses.
    async fn take_finished(&mut self) {
        if self.environment.producer_blocks_log() {
            self.wait_for_slot(1).await;
        }
        while let Some(Some(done)) = self.in_flight.next().now_or_never() {
            self.finished(&done);
        }
    }

    /// Returns the chain on which the producer works.
    fn tip_chain(&self) -> Option<&Chain> {
        self.tip.as_ref().map(Tip::chain)
    }

    fn finished(&mut self, result: &Result<(), ProposeError>) {
        let kept = failpoint::is_enabled(Failpoint::SpeculativeChainKept)
            || failpoint::is_enabled(Failpoint::StaleEntryApplied);
        if result.is_err() && !kept {
            self.tip = None;
        }
    }
}

/// Removes repeated requests, which follow a lost connection. The last duplicate is kept; the senders of the others
/// retry.
fn deduplicated(batch: Vec<Submission>) -> Vec<Submission> {
    let last: HashMap<RequestId, usize> = batch
        .iter()
        .enumerate()
        .map(|(place, submission)| (submission.request, place))
        .collect();
    if last.len() == batch.len() || failpoint::is_enabled(Failpoint::DuplicateInBatch) {
        return batch;
    }
    let numbered = batch.into_iter().enumerate();
    numbered
        .filter(|(place, submission)| last.get(&submission.request) == Some(place))
        .map(|(_, submission)| submission)
        .collect()
}

/// Returns the result of a future, if it resolves within [`QUORUM_TIMEOUT`].
async fn with_timeout<T>(
    environment: &Arc<dyn Environment>,
    future: BoxFuture<'static, T>,
) -> Option<T> {
    let timer = environment.sleep(QUORUM_TIMEOUT);
    match futures::future::select(future, timer).await {
        futures::future::Either::Left((value, _)) => Some(value),
        futures::future::Either::Right(_) => None,
    }
}

/// Returns the refusal of a write that needs too large an entry.
pub(super) fn too_large(bytes: usize) -> Rejection {
    Rejection::InvalidValue(format!(
        "the write has {bytes} bytes, and an entry of the cluster's log takes at most {MAX_ENTRY_BYTES}; split it"
    ))
}

/// Refuses requests whose entry was not proposed.
fn refuse_unproposed(replies: Vec<Reply>) {
    refuse_without_leader(replies, false);
}

/// Refuses requests whose entry was not proposed. With `may_happen`, an earlier entry of the request was.
fn refuse_without_leader(replies: Vec<Reply>, may_happen: bool) {
    for reply in replies {
        reply.send(Submitted::NotLeader {
            leader: None,
            may_happen,
        });
    }
}
