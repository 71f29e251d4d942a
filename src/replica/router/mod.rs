//! Sends writes to the leader. A write is retried after a leader change, until it is applied here or times out. The
//! request id makes the attempts idempotent.

mod attempts;
mod branch;
mod chaos;
mod durations;
pub(crate) mod forking;
mod observer;
mod peers;

mod pool_facts;
pub(crate) mod prepare;
mod shortage;

use crate::{
    api::{ReadError, Unavailable, Unfinished, WriteError},
    certificate::collect::Certifier,
    environment::Environment,
    fetcher::{self, Fetcher},
    log::ReplicatedLog,
    members::Members,
    message::{self, Request, Response, Submitted},
    pace::Pace,
    producer::{Submissions, too_large},
    read_index::{ReadIndex, ask, unavailable},
    shared::{PATIENCE_MS, Shared},
    upstream::Upstream,
};
use attempts::Attempts;
use durations::mining_ms;
use futures::{
    FutureExt as _,
    channel::oneshot,
    future::{Either, select},
};
use praline_chain::{
    Rejection,
    command::{Action, Command, Extension, Growth, Outcome, Write},
    facts::{Certainty, FactKey, Speculation},
    limits::NodeLimits,
    session::Anchor,
};
use praline_consensus::{LeaderView, MAX_ENTRY_BYTES};
use praline_types::{
    ByteBudget, MemberId, RequestId,
    failpoint::{self, Failpoint},
};
use std::{
    collections::BTreeMap,
    sync::{Arc, atomic::Ordering::Relaxed},
    time::Duration,
};
use tracing::Instrument as _;

/// The pause before the next attempt without a leader.
const RETRY_MS: u64 = 10;
/// The interval at which a waiting write checks whether this node is cut off.
const CONTACT_CHECK_MS: u64 = 100;
/// The time without Raft's messages that confirms that this node is cut off.
const RAFT_SILENCE: Duration = Duration::from_secs(1);

/// The maximum size of a forwarded write, bytes. JSON uses two digits for each byte.
const FORWARDED_BYTES_MAX: usize = 2 * MAX_ENTRY_BYTES + (64 << 10);
/// The memory for large writes of other nodes, bytes.
pub(super) const FORWARDED_TOTAL_MAX: usize = 256 << 20;
/// The time in which a leader must confirm its leadership, before a client gets the error that its write is unfinished.
const LEADER_CHECK: Duration = Duration::from_millis(300);

/// Sends writes to the leader.
#[derive(Clone, Debug)]
pub(super) struct Router {
    pub(super) log: Arc<dyn ReplicatedLog>,
    pub(super) environment: Arc<dyn Environment>,
    pub(super) shared: Arc<Shared>,
    pub(super) submissions: Submissions,
    pub(super) read_index: ReadIndex,
    pub(super) members: Members,
    pub(super) timeout_ms: u64,
    pub(super) limits: Arc<NodeLimits>,
    pub(super) certifier: Arc<Certifier>,
    pub(super) fetcher: Fetcher,
    /// The networks that named chains may fork, by name.
    pub(super) networks: Arc<BTreeMap<String, Arc<dyn Upstream>>>,
    pub(super) pace: Option<Arc<Pace>>,
    /// The memory for large writes of other nodes, whose clients may have disconnected.
    pub(super) forwarded: ByteBudget,
    /// The router of the main chain, if this is that of a branch.
    pub(super) main: Option<Arc<Self>>,
}

/// Removes a request from the waiters when the client disconnects.
struct Registered<'a> {
    shared: &'a Shared,
    request: RequestId,
}

impl Drop for Registered<'_> {
    fn drop(&mut self) {
        self.shared.outcomes.remove(&self.request);
    }
}

impl Router {
    /// Commits a write; see [`crate::api::Backend::write`]. If a fork lacks facts, this node fetches them first.
    pub(super) async fn write(&self, command: Command) -> Result<Outcome, WriteError> {
        self.mine_missed().await;
        self.write_with_note(command, None, "nothing was changed")
            .await
    }

    /// Commits a write under a given id; see [`crate::api::Backend::submit`].
    pub(super) async fn write_once(
        &self,
        command: Command,
        request: RequestId,
    ) -> Result<Outcome, WriteError> {
        self.mine_missed().await;
        let result = self
            .write_with_note(command, Some(request), "nothing was changed")
            .await;
        if matches!(result, Err(WriteError::Rejected(_))) {
            // The same request through another member may be the reason.
            self.caught_up().await?;
            return self
                .shared
                .head()
                .sessions()
                .outcome(&request)
                .cloned()
                .map_or(result, Ok);
        }
        result
    }

    /// Commits a write. `note` is appended to an upstream error, and says in which state the failure leaves the chain.
    async fn write_with_note(
        &self,
        command: Command,
        request: Option<RequestId>,
        note: &str,
    ) -> Result<Outcome, WriteError> {
        self.check_versions(&command).await?;
        let id = request.unwrap_or_else(|| self.environment.request_id());
        self.commit(&command, id, note).await
    }

    /// Commits a command that all members understand.
    async fn commit(
        &self,
        command: &Command,
        request: RequestId,
        note: &str,
    ) -> Result<Outcome, WriteError> {
        // A delayed earlier attempt may succeed once the facts are there, so all attempts share one request id.
        let mut attempts = Attempts::new(request);
        let mut last_keys = Vec::new();
        // Each round brings new facts, so their number bounds the rounds.
        let limit = self.limits.fork_facts;
        let mut speculation = Speculation::new(limit.value);
        // These name their keys without an execution, so none is a guess.
        let is_exact = (command.has_steps() && command.as_write().is_none())
            || matches!(
                command.action,
                Action::Write(Write::Load(_) | Write::LoadFirst { .. })
                    | Action::Extension(Extension::AccountCheats(_))
            );
        loop {
            let keys = match self.attempt(&attempts, command).await {
                Err(WriteError::Rejected(Rejection::MissingFacts(keys))) => keys,
                Ok(outcome @ Outcome::Transaction(_)) => {
                    self.fetch_for_pool();
                    return Ok(outcome);
                }
                result => return result,
            };

            // The facts of an earlier chain do not arrive if the head has no use for them.
            if !keys.is_empty() && keys == last_keys {
                attempts.estimate.input = None;
            }
            attempts.estimate.input.get_or_insert_default();
            last_keys.clone_from(&keys);

            let fetched = if keys.is_empty() {
                // The leader is keeping the chain still for another write.
                Ok(())
            } else if let Some(round) = speculation.next_round(&keys) {
                if is_exact {
                    self.fetch_facts(keys, Certainty::Exact).await
                } else {
                    self.fetch_facts(round, Certainty::Guessed).await
                }
            } else {
                let reason = format!(
                    "one request may fetch {limit} new accounts and slots of the live network; those so \
                     far are kept, so send it again"
                );
                Err(Rejection::Upstream { reason, keys }.into())
            };
            attempts.set_may_happen(attempts.may_happen() || self.has_begun(&request));
            if fetched.is_err()
                && self
                    .does_without_refinements(command, &mut attempts.estimate)
                    .await
            {
                continue;
            }
            if fetched.is_err() && attempts.may_happen() {
                return Err(self.unknown_outcome());
            }
            fetched.map_err(|error| nothing_done(error, note))?;
        }
    }

    /// Returns whether a part of a write is in the chain.
    fn has_begun(&self, request: &RequestId) -> bool {
        let (head, first_step) = (
            self.shared.head(),
            praline_chain::memo::part_of(*request, 0),
        );
        [request, &first_step]
            .iter()
            .any(|id| head.sessions().get(id).is_some())
    }

    fn unknown_outcome(&self) -> WriteError {
        WriteError::Unavailable(unavailable(&*self.log, &self.shared, true))
    }

    /// Fetches facts of the upstream network and adds them to the log.
    pub(super) async fn fetch_facts(
        &self,
        keys: Vec<FactKey>,
        certainty: Certainty,
    ) -> Result<(), WriteError> {
        // The leader may refuse a write for a fork that this node has not applied yet.
        self.caught_up().await?;
        // A chain that is no longer a fork needs no facts.
        let fork @ Some(_) = self.fetcher.fork_point() else {
            return Ok(());
        };
        let router = self.clone();
        let known = keys.clone();
        let begin = || async move { router.fetch(keys, certainty).await }.boxed();
        let asked = (fork, &known[..]);
        let fetches = &self.fetcher.fetches;
        let fetched = fetches.join(&*self.environment, asked, begin).await;
        if let Err(WriteError::Rejected(_)) = fetched {
            self.caught_up().await?;
            // The chain was replaced, so the next attempt needs other facts.
            if self.fetcher.fork_point() != fork {
                return Ok(());
            }
        }
        fetched
    }

    /// Waits until this node has applied all entries that were committed before.
    async fn caught_up(&self) -> Result<(), WriteError> {
        let ReadError::Unavailable(unavailable) = match self.read_index.wait().await {
            Ok(()) => return Ok(()),
            Err(error) => error,
        };
        Err(WriteError::Unavailable(unavailable))
    }

    async fn fetch(&self, keys: Vec<FactKey>, certainty: Certainty) -> Result<(), WriteError> {
        let lists = match &self.main {
            Some(main) => self.facts_through(main, keys, certainty).await,
            None => self
                .fetcher
                .fetch(keys, certainty)
                .await
                .map(|facts| vec![facts]),
        };
        self.shared.has_failed_fetch.store(lists.is_err(), Relaxed);
        for write in fetcher::writes(lists?) {
            let attempts = Attempts::new(self.environment.request_id());
            self.attempt(&attempts, &write.into()).await?;
        }
        Ok(())
    }

    /// Prepares a write and sends it to the leader.
    async fn attempt(&self, attempts: &Attempts, command: &Command) -> Result<Outcome, WriteError> {
        let request = attempts.request;
        let now_ms = self.environment.monotonic_ms();
        let command = match self.prepared_command(command, &attempts.estimate).await {
            Ok(command) => Arc::new(command),
            // An earlier attempt may have taken effect, and so caused this error.
            Err(error) if attempts.may_happen() && !lacks_facts(&error) => {
                let outcome = self.shared.head().sessions().outcome(&request).cloned();
                return outcome.ok_or_else(|| self.unknown_outcome());
            }
            Err(error) => return Err(error),
        };
        let timeout_ms = self
            .timeout_ms
            .saturating_add(command.as_write().map_or(0, mining_ms));
        let deadline = now_ms.saturating_add(timeout_ms);
        let span = tracing::debug_span!("write", ?request);
        self.write_prepared(attempts, command, (now_ms, deadline))
            .instrument(span)
            .await
    }

    async fn write_prepared(
        &self,
        attempts: &Attempts,
        command: Arc<Command>,
        (began_ms, deadline): (u64, u64),
    ) -> Result<Outcome, WriteError> {
        tracing::debug!("received a write");
        let request = attempts.request;
        let applied = self.shared.outcomes.register(request);
        let _registered = Registered {
            shared: &self.shared,
            request,
        };
        // An earlier attempt may have been applied before this one was registered.
        if let Some(outcome) = self.shared.head().sessions().outcome(&request) {
            return Ok(outcome.clone());
        }
        let time_is_over = Box::pin(self.time_is_over(began_ms, deadline, attempts));
        let submission = Box::pin(self.submit(attempts, &command, deadline));
        let response = Box::pin(outcome_of(applied, submission));
        let waiting = match select(response, time_is_over).await {
            Either::Left((Some(response), _)) => return response,
            Either::Left((None, _)) => None,
            Either::Right(((), response)) => Some(response),
        };
        let may_happen = attempts.may_happen()
            && !self.shared.is_deleted()
            && !failpoint::is_enabled(Failpoint::UnknownOutcomeDenied);
        let fault = unavailable(&*self.log, &self.shared, may_happen);
        let waited_ms = self.environment.monotonic_ms().saturating_sub(began_ms);
        let mut unfinished = None;
        if may_happen {
            let asked = Box::pin(self.unfinished(waited_ms));
            unfinished = match waiting {
                None => asked.await,
                // The write may be applied before the leader responds.
                Some(response) => match select(response, asked).await {
                    Either::Left((Some(response), _)) => return response,
                    Either::Left((None, asked)) => asked.await,
                    Either::Right((unfinished, _)) => unfinished,
                },
            };
        }
        tracing::debug!(may_happen, "a write timed out");
        let unconfirmed = self.members.unconfirmed(fault.known_leader, waited_ms);
        Err(WriteError::Unavailable(Unavailable {
            unfinished: unfinished
                .or(unconfirmed)
                .filter(|_| !self.shared.is_deleted()),
            ..fault
        }))
    }

    /// Waits until the deadline. If no leader has received the write, or this node is cut off, the
    /// allowance for its execution is not waited for.
    async fn time_is_over(&self, began_ms: u64, deadline_ms: u64, attempts: &Attempts) {
        let mut step_ms = PATIENCE_MS;
        for end_ms in [began_ms.saturating_add(self.timeout_ms), deadline_ms] {
            loop {
                let left_ms = end_ms.saturating_sub(self.environment.monotonic_ms());
                let pause_ms = left_ms.min(std::mem::replace(&mut step_ms, CONTACT_CHECK_MS));
                self.environment
                    .sleep(Duration::from_millis(pause_ms))
                    .await;
                let age_ms = self.environment.monotonic_ms().saturating_sub(began_ms);
                if self.shared.gives_up(age_ms, self.timeout_ms) {
                    return;
                }
                if pause_ms == left_ms {
                    break;
                }
            }
            if !attempts.may_happen() {
                return;
            }
        }
    }

    /// Refuses a command that a member is known not to understand.
    async fn check_versions(&self, command: &Command) -> Result<(), Rejection> {
        let requirement = command.requirement();
        let Some(protocol) = requirement.protocol() else {
            return Ok(());
        };
        let outdated = self.log.members_before(protocol).await;
        if outdated.is_empty() {
            return Ok(());
        }
        let names: Vec<_> = outdated
            .into_iter()
            .map(|id| self.members.name(id))
            .collect();
        Err(requirement.rejection(&names))
    }

    /// Returns the leader that has the write, if a majority confirms it.
    async fn unfinished(&self, waited_ms: u64) -> Option<Unfinished> {
        let asked = Box::pin(ask(&*self.log, &self.shared, LEADER_CHECK));
        let timer = self.environment.sleep(LEADER_CHECK);
        let Either::Left((Ok(_), _)) = select(asked, timer).await else {
            return None;
        };
        let leader = self.members.name(self.log.view().leader?);
        Some(Unfinished::Write { leader, waited_ms })
    }

    /// Resolves when the leader has committed or refused the write. Other leaders are tried in turn.
    async fn submit(
        &self,
        attempts: &Attempts,
        command: &Arc<Command>,
        deadline_ms: u64,
    ) -> Result<(), WriteError> {
        if command.growth() == Growth::Frees {
            self.shared.refuses_until_ms.store(0, Relaxed);
        }
        let mut hint = None;
        loop {
            let changed = self.log.changed();
            let left = deadline_ms.saturating_sub(self.environment.monotonic_ms());
            let mut view = self.log.view();
            view.leader = view.leader.or(hint.take());
            let request = (
                attempts.request,
                attempts.anchor(self.shared.head().sessions()),
            );
            let was_uncertain = attempts.may_happen();
            // From here on, a cancelled request has an unknown outcome.
            attempts.set_may_happen(was_uncertain || view.leader.is_some());
            match self.try_leader(request, command, view, left).await {
                Submitted::Done => return Ok(()),
                Submitted::Rejected(rejection) => {
                    attempts.set_may_happen(was_uncertain);
                    return Err(rejection.into());
                }
                Submitted::NotLeader {
                    leader,
                    may_happen: maybe,
                } => {
                    attempts.set_may_happen(was_uncertain || maybe);
                    if !was_uncertain && !maybe && self.shared.outage().is_some() {
                        let fault = unavailable(&*self.log, &self.shared, false);
                        return Err(WriteError::Unavailable(fault));
                    }
                    if command.growth() == Growth::Adds {
                        self.wait_for_memory(deadline_ms, attempts.may_happen())
                            .await?;
                    }
                    hint = leader.filter(|leader| *leader != self.log.id());
                }
            }
            let pause = self.environment.sleep(Duration::from_millis(RETRY_MS));
            select(changed, pause).await;
        }
    }

    async fn try_leader(
        &self,
        (request, anchor): (RequestId, Anchor),
        command: &Arc<Command>,
        view: LeaderView,
        left_ms: u64,
    ) -> Submitted {
        let nowhere = Submitted::NotLeader {
            leader: None,
            may_happen: false,
        };
        if self.is_out_of_contact(view) {
            return nowhere;
        }
        if view.leads() {
            let submitted = self
                .submissions
                .submit(request, Some(anchor), Arc::clone(command));
            let lost = Box::pin(self.wait_leader_lost(self.log.id(), view.term));
            return match select(Box::pin(submitted), lost).await {
                Either::Left((submitted, _)) => submitted,
                Either::Right(_) => Submitted::NotLeader {
                    leader: None,
                    may_happen: true,
                },
            };
        }
        let Some(leader) = view.leader.filter(|leader| *leader != self.log.id()) else {
            return nowhere;
        };
        // The leader does not notice a client that disconnects, so each attempt is short. The next one continues with
        // the remaining blocks.
        let left_ms = match command.as_write() {
            Some(Write::Mine { .. }) => left_ms.min(self.timeout_ms),
            _ => left_ms,
        };
        let forwarded = Request::submit(request, Command::clone(command), left_ms);
        let Ok(encoded) = message::encode(&(forwarded, Some(anchor))) else {
            return nowhere;
        };
        if encoded.len() > FORWARDED_BYTES_MAX {
            return Submitted::Rejected(too_large(encoded.len()));
        }
        // A lost leader is detected by its term. This limit only ends a hanging connection.
        let changed = self.wait_leader_lost(leader, view.term);
        let call = self
            .log
            .call(leader, encoded, Duration::from_millis(left_ms.max(1)));
        match select(call, Box::pin(changed)).await {
            Either::Left((Ok(response), _)) => match message::decode(&response) {
                Ok(Response::Write(submitted)) => submitted,
                _ => nowhere,
            },
            Either::Left((Err(failure), _)) if !failure.may_have_happened => nowhere,
            Either::Left((Err(_), _)) | Either::Right(_) => Submitted::NotLeader {
                leader: None,
                may_happen: true,
            },
        }
    }

    /// Returns whether a write has to wait for contact. Sending it would only make its outcome
    /// unknown. Raft has to agree, so that lost pulses alone stop no write.
    fn is_out_of_contact(&self, view: LeaderView) -> bool {
        self.shared.is_cut_off()
            && if view.leads() {
                !self.log.quorum_is_fresh(RAFT_SILENCE)
            } else {
                self.log.leader_is_silent(RAFT_SILENCE)
            }
    }

    /// Waits until another leader or none is known, or the term is over.
    async fn wait_leader_lost(&self, leader: MemberId, term: praline_types::Term) {
        loop {
            let changed = self.log.changed();
            let view = self.log.view();
            if view.leader != Some(leader) || view.term != term {
                return;
            }
            changed.await;
        }
    }
}

fn lacks_facts(error: &WriteError) -> bool {
    matches!(error, WriteError::Rejected(Rejection::MissingFacts(_)))
}

/// Appends `note` to an upstream error, to say that the write did not happen.
fn nothing_done(error: WriteError, note: &str) -> WriteError {
    match error {
        WriteError::Rejected(Rejection::Upstream { reason, keys }) => {
            WriteError::Rejected(Rejection::Upstream {
                reason: format!("{reason}; {note}"),
                keys,
            })
        }
        // The outcome of the facts' own entry does not matter to the write.
        WriteError::Unavailable(unavailable) => WriteError::Unavailable(Unavailable {
            may_happen: false,
            unfinished: None,
            ..unavailable
        }),
        error @ WriteError::Rejected(_) => error,
    }
}

/// Waits until a write is applied here or refused. Returns `None` if the node stops.
async fn outcome_of(
    applied: oneshot::Receiver<Outcome>,
    submission: impl Future<Output = Result<(), WriteError>> + Unpin,
) -> Option<Result<Outcome, WriteError>> {
    match select(applied, submission).await {
        Either::Left((outcome, _)) => outcome.ok().map(Ok),
        Either::Right((Ok(()), applied)) => applied.await.ok().map(Ok),
        Either::Right((Err(error), _)) => Some(Err(error)),
    }
}
