//! Holds what plans can see, and what they remember from one entry to the next.

use super::{Need, Refusal};
use crate::{
    environment::Environment,
    log::ReplicatedLog,
    pace::Pace,
    producer::{
        drafts::Drafts,
        submission::{Gathered, Submission},
    },
    shared::Shared,
};
use praline_chain::{
    Chain,
    archive::Archive,
    command::{Command, Growth},
    evm::time_limit::TimeLimit,
    facts::FactKey,
    limits::NodeLimits,
};
use praline_types::RequestId;
use std::{collections::BTreeMap, sync::Arc};

/// A leader at the moment of one decision.
pub(in crate::producer) struct Leader<'a> {
    /// The chain after all entries in flight.
    pub(in crate::producer) chain: &'a Chain,
    pub(in crate::producer) node: &'a Node,
    pub(in crate::producer) notes: &'a mut Notes,
    pub(in crate::producer) in_flight: usize,
    /// The unanswered requests of the running task.
    pub(in crate::producer) requests: &'a BTreeMap<RequestId, Submission>,
}

/// The parts of the node that the producer uses.
pub(in crate::producer) struct Node {
    pub(in crate::producer) log: Arc<dyn ReplicatedLog>,
    pub(in crate::producer) environment: Arc<dyn Environment>,
    pub(in crate::producer) shared: Arc<Shared>,
    pub(in crate::producer) limits: Arc<NodeLimits>,
    /// See [`Leader::keeps_wallets`].
    pub(in crate::producer) keeps_wallets: bool,
    /// The reason for which no baseline is saved, if there is one.
    pub(in crate::producer) baseline_refusal: Option<String>,
    /// The time limit for executing a block.
    pub(in crate::producer) build_ms: u64,
    /// `None` for a branch, which has no followers.
    pub(in crate::producer) pace: Option<Arc<Pace>>,
}

/// What a leader knows beside the chain. The next leader can do without all of it.
pub(in crate::producer) struct Notes {
    pub(in crate::producer) drafts: Drafts,
    /// The time of the next interval block, on the monotonic clock.
    pub(in crate::producer) next_interval_ms: Option<u64>,
    /// The time that the wall clock shows while a missed block is mined.
    pub(in crate::producer) stopped_clock_ms: Option<u64>,
    /// The facts that the due work of a chaos URL has asked for.
    pub(in crate::producer) chaos_keys: Vec<FactKey>,
    /// The number of times that delayed transactions were released into the pool.
    pub(in crate::producer) releases: u64,
    /// Whether an entry of this producer has been committed.
    pub(in crate::producer) has_committed: bool,
    /// The parts of the running task's joint entry.
    pub(in crate::producer) gathered: Option<Gathered>,
}

impl<'a> Leader<'a> {
    pub(in crate::producer) fn now_ms(&self) -> u64 {
        self.notes.now_ms(self.node)
    }

    /// Returns the old blocks and states, once the archive has all entries of the chain.
    pub(in crate::producer) fn history(&self) -> Result<&'a Archive, Refusal> {
        self.with_fewer_in_flight(1)?;
        if self.chain.position() != self.node.shared.head().position() {
            return Err(Refusal::Unavailable);
        }
        Ok(&self.node.shared.archive)
    }

    pub(super) fn with_fewer_in_flight(&self, count: usize) -> Result<(), Refusal> {
        if self.in_flight >= count {
            return Err(Refusal::NotYet(Need::FewerInFlight(count)));
        }
        Ok(())
    }

    /// Lets the entries in flight go first, if they could not while this thread executes a block.
    pub(super) fn before_execution(&self) -> Result<(), Refusal> {
        if self.node.environment.producer_blocks_log() {
            self.with_fewer_in_flight(1)?;
        }
        Ok(())
    }

    /// Returns whether a request's client has an error, which says that the write did not happen.
    pub(super) fn is_canceled(&self, request: &RequestId) -> bool {
        let submission = self.requests.get(request);
        submission.is_some_and(|submission| submission.reply.is_canceled())
    }

    /// Returns whether a request's entry is to become a part of a joint entry.
    pub(super) fn is_part(&self, request: &RequestId) -> bool {
        let submission = self.requests.get(request);
        submission.is_some_and(|submission| submission.part.is_some())
    }

    /// Returns whether the chain allows for clients that remember an earlier one.
    pub(in crate::producer) fn keeps_wallets(&self) -> bool {
        self.node.keeps_wallets && self.node.shared.branch.is_none() && !self.node.shared.is_named
    }
}

impl Node {
    pub(in crate::producer) fn monotonic_ms(&self) -> u64 {
        self.environment.monotonic_ms()
    }

    /// Starts the time for building a block. The closure returns whether that time is over.
    pub(in crate::producer) fn time_to_build(&self) -> impl Fn() -> bool + Send + Sync + use<> {
        let environment = Arc::clone(&self.environment);
        let end_ms = environment.monotonic_ms().saturating_add(self.build_ms);
        move || environment.monotonic_ms() >= end_ms
    }

    /// Runs `build` with the limits of one block.
    pub(in crate::producer) fn limited<T>(
        &self,
        build: impl FnOnce(Option<TimeLimit<'_>>) -> T,
    ) -> T {
        let is_over = self.time_to_build();
        let limit = TimeLimit::new(&is_over).within(&self.limits);
        build(Some(limit.lasting(self.build_ms)))
    }

    /// Checks that the chain may get another block. Only the leader refuses for a lack of room: a
    /// member applies a committed entry whatever its memory.
    pub(in crate::producer) fn check_room(&self) -> Result<(), Refusal> {
        self.log.check_room()?;
        self.check_memory()
    }

    pub(in crate::producer) fn check_room_for(&self, command: &Command) -> Result<(), Refusal> {
        let growth = command.growth();
        if growth != Growth::Frees {
            self.log.check_room_for(command)?;
        }
        if growth == Growth::Adds {
            self.check_memory()?;
        }
        Ok(())
    }

    /// The router of a refused write waits for the shortage to pass, so that the writes that free
    /// memory are not held up here.
    fn check_memory(&self) -> Result<(), Refusal> {
        match self.shared.memory_shortage(&*self.environment) {
            None => Ok(()),
            Some(_) => Err(Refusal::Busy),
        }
    }
}

impl Notes {
    pub(in crate::producer) fn new(drafts: Drafts) -> Self {
        Self {
            drafts,
            next_interval_ms: None,
            stopped_clock_ms: None,
            chaos_keys: Vec::new(),
            releases: 0,
            has_committed: false,
            gathered: None,
        }
    }

    pub(in crate::producer) fn now_ms(&self, node: &Node) -> u64 {
        (self.stopped_clock_ms).unwrap_or_else(|| node.environment.now_ms())
    }

    pub(in crate::producer) fn end_task(&mut self) {
        self.stopped_clock_ms = None;
    }

    pub(in crate::producer) fn end_leadership(&mut self) {
        self.drafts.clear();
        self.next_interval_ms = None;
    }
}
