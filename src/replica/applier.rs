//! Applies the log's entries in order and publishes the chain.
//!
//! *Invariant.* Only this module writes to the chain and the archive.

use crate::{
    api::ChainEvent,
    results::Computed,
    shared::Shared,
    snapshot::{self, StoredChain, WireStored},
};
use alloy::primitives::keccak256;
use praline_chain::{
    Applied, ApplyError, Chain, ChainPoint, Difference, Positions,
    archive::StoreError,
    block::BlockRecord,
    command::{Entry, Envelope, Extension, Outcome},
    session::Sessions,
    spec::ChainSpec,
};
use praline_consensus::{
    Application, ApplicationError, AppliedState, CheckpointWork, SnapshotSource,
};
use praline_types::{
    LogPosition, Payload, Term,
    failpoint::{self, Failpoint},
    task::{block_in_place, block_in_place_if},
};
use std::{
    fmt,
    sync::{Arc, atomic::Ordering},
};

/// The size above which hashing and decoding take some milliseconds.
const LONG_BYTES: usize = 1 << 20;

/// The application behind the log.
#[derive(derive_more::Debug)]
#[debug("Applier(stored: {:?})", stored.position)]
pub struct Applier {
    shared: Arc<Shared>,
    spec: Arc<ChainSpec>,
    stored: AppliedState,
}

impl Applier {
    pub(super) fn new(shared: Arc<Shared>, spec: Arc<ChainSpec>, stored: AppliedState) -> Self {
        if let Some(position) = stored.position {
            shared.applied.advance(position.index);
        }
        Self {
            shared,
            spec,
            stored,
        }
    }

    /// Returns the chain after the last applied entry.
    pub fn chain(&self) -> Arc<Chain> {
        self.shared.head()
    }

    fn run(&self, payload: &Payload, at: LogPosition) -> Result<Applied, ApplicationError> {
        let chain = self.shared.head();
        if let (Some((number, entry)), Some(chains)) =
            (Envelope::named_in(&payload.0), &self.shared.chains)
        {
            self.shared.passed_on.store(at.index, Ordering::SeqCst);
            chains.apply(&self.shared, (number, payload.0.slice_ref(entry)), at.term)?;
            return Ok(chain.skip());
        }
        let (envelope, computed) = match self.shared.results.take(payload) {
            Some(executed) => (executed.envelope, Some(executed.computed)),
            None => (Arc::new(Envelope::decode(&payload.0).map_err(fatal)?), None),
        };
        let entry = &envelope.entry;
        self.check_history(entry)?;
        if let Some(Extension::Joint(joint)) = &envelope.extension
            && joint.term != at.term
        {
            return Ok(chain.skip());
        }

        let is_same_chain = entry.base == chain.position() && is_replicated_whole(&chain);
        let mut applied = match computed {
            Some(Computed::Applied(applied)) if is_same_chain => applied,
            Some(Computed::Blocks(blocks, digest)) => {
                chain.apply_built(entry, blocks, digest).map_err(fatal)?
            }
            _ => self.execute(&chain, &envelope, payload, at)?,
        };
        if !applied.skipped {
            applied.chain.set_log_position(at);
            self.follow_extension(envelope.extension.as_ref(), at)?;
            if let Some(change) = Envelope::contracts_in(&payload.0) {
                let (archive, version) = (&self.shared.archive, applied.chain.version());
                block_in_place(|| archive.change_contracts(&change, version)).map_err(fatal)?;
            }
        }
        Ok(applied)
    }

    /// Executes an entry, and compares its blocks with the leader's.
    fn execute(
        &self,
        chain: &Chain,
        envelope: &Envelope,
        payload: &Payload,
        at: LogPosition,
    ) -> Result<Applied, ApplicationError> {
        let applied = block_in_place_if(chain.takes_long(envelope), || {
            chain.apply_envelope(envelope, keccak256(&payload.0), at, &*self.shared.archive)
        });
        applied.map_err(|error| {
            if let ApplyError::Divergence(divergence) = &error {
                let divergence = Arc::new((**divergence).clone());
                (self.shared.events)(ChainEvent::Diverged(divergence));
            }
            fatal(error)
        })
    }

    /// Makes the changes of an entry that lie outside the chain's value.
    fn follow_extension(
        &self,
        extension: Option<&Extension>,
        at: LogPosition,
    ) -> Result<(), ApplicationError> {
        match (extension, &self.shared.chains) {
            (Some(Extension::Traces(traces)), _) => self.shared.archive.add_traces(traces),
            (Some(Extension::Chaos(step)), _) => self.shared.chaos_urls.applied(step),
            (Some(Extension::Catalogue(change)), Some(chains)) => {
                chains.follow(change, at.index).map_err(fatal)?;
            }
            (Some(Extension::Joint(joint)), Some(chains)) => {
                block_in_place(|| chains.apply_parts(&self.shared, joint, at))?;
            }
            _ => {}
        }
        Ok(())
    }

    /// Applies an entry of a named chain. Only one with an effect counts, so that a repeated entry changes nothing.
    /// Returns whether it has had one.
    pub(super) fn apply_named(
        &mut self,
        payload: &Payload,
        term: Term,
    ) -> Result<bool, ApplicationError> {
        let index = self.stored.position.map_or(0, |last| last.index) + 1;
        let at = LogPosition { term, index };
        let applied = self.run(payload, at)?;
        if applied.skipped {
            return Ok(false);
        }
        self.publish(applied, Some(payload), at, &[])?;
        Ok(true)
    }

    /// Checks that the entry's leader had the same chain as this node. An entry that was built on another chain is
    /// skipped, which is safe only if all members skip it.
    fn check_history(&self, entry: &Entry) -> Result<(), ApplicationError> {
        let leader = entry.applied.as_ref();
        if self.shared.is_named && leader.map(|leader| leader.index) > self.shared.applied.applied()
        {
            return Err(fatal(
                "this node lacks earlier entries, so its store is damaged; if a majority of the other members runs, move its data directory aside and restart it",
            ));
        }
        leader.map_or(Ok(()), |leader| {
            self.shared.check_history(leader).map_err(fatal)
        })
    }

    fn unite_with_siblings(&self, chain: Chain) -> Arc<Chain> {
        let chain = Arc::new(chain);
        match self.shared.siblings.get() {
            Some(siblings) if is_replicated_whole(&chain) => siblings.unite(chain),
            _ => chain,
        }
    }

    fn publish(
        &mut self,
        applied: Applied,
        payload: Option<&Payload>,
        at: LogPosition,
        record: &[u8],
    ) -> Result<(), ApplicationError> {
        let Applied {
            chain,
            mut changes,
            answers,
            admitted,
            skipped,
        } = applied;
        changes.log_index = at.index;
        let chain = self.unite_with_siblings(chain);
        self.stored = AppliedState {
            position: Some(at),
            record: record.to_vec(),
        };
        let mut positions = self.shared.positions();
        positions.put(ChainPoint {
            index: at.index,
            position: chain.position(),
        });
        let checkpoint = StoredChain {
            chain: chain.clone(),
            stored: self.stored.clone(),
            positions: positions.clone(),
            chains: self.shared.chains.clone(),
        };
        let horizon = self.shared.archive.horizon();
        let is_pruned = |first| horizon.check_blocks(first, u64::MAX).is_err();
        let removes_pruned = (changes.revert).is_some_and(|to| is_pruned(to.block_number + 1));
        let publishing = self.shared.publishing.lock();
        let removed = self
            .shared
            .archive
            .append(&changes, chain.state(), Arc::new(checkpoint))
            .map_err(fatal)?;
        self.shared
            .archive
            .note_removed(&changes, removed.as_deref().unwrap_or_default());
        let executable = chain
            .newly_executable(&self.shared.head(), &admitted, &changes)
            .map_err(fatal)?;
        self.shared.show(&chain, &changes.blocks, &answers);
        self.shared.show_failures(&chain, &changes.blocks, &answers);
        let entry = *chain.last_entry();
        let is_new = entry.index != self.shared.head().last_entry().index;
        let removals = removal_events(&chain, &answers, removed, removes_pruned);
        self.shared.head_index.store(at.index, Ordering::SeqCst);
        self.shared.set_head(chain, positions);
        drop(publishing);
        // Events are published first, so that a client that has its response finds them in its filters.
        let events = removals
            .chain(executable.into_iter().map(ChainEvent::Transaction))
            .chain(changes.console_callers.into_iter().map(ChainEvent::Console))
            .chain(changes.blocks.into_iter().map(ChainEvent::Block))
            .chain(is_new.then_some(ChainEvent::Entry(entry)));
        if let Some(listener) = self.shared.listener() {
            let events: Vec<_> = events.collect();
            let notice = payload
                .filter(|_| !skipped)
                .and_then(|payload| Envelope::notice_in(&payload.0));
            listener.applied(at.index, &events, notice.as_ref().map(|notice| &notice[..]));
            events.into_iter().for_each(&self.shared.events);
        } else {
            events.for_each(&self.shared.events);
        }
        self.shared.advance(at.index);
        for (request, _) in &answers {
            tracing::debug!(?request, index = at.index, "applied a write");
        }
        self.shared.outcomes.resolve(answers);
        Ok(())
    }
}

impl Applier {
    /// Continues with the chain of a peer's snapshot, which was announced as `stored`.
    fn take_over(
        &mut self,
        stored: &AppliedState,
        copy: &dyn SnapshotSource,
    ) -> Result<(), ApplicationError> {
        self.replace(copy)?;
        if let Some(siblings) = self.shared.siblings.get() {
            siblings.lend_state(&self.shared.archive);
        }
        let (chain, in_copy, positions) = load(&self.spec, &self.shared)?
            .ok_or_else(|| ApplicationError("the peer's snapshot has no chain".to_owned()))?;
        if in_copy.position != stored.position {
            return Err(ApplicationError(format!(
                "the peer's snapshot ends at {:?}, not at {:?} as announced",
                in_copy.position, stored.position
            )));
        }
        self.stored = in_copy;
        if !failpoint::is_enabled(Failpoint::SnapshotLeavesOldHead) {
            self.shared.set_head(Arc::new(chain), positions);
        }
        Ok(())
    }

    /// Installs a snapshot if its chain continues this node's. Otherwise nothing changes, because this node may be the
    /// only one with some acknowledged writes.
    fn replace(&self, copy: &dyn SnapshotSource) -> Result<(), ApplicationError> {
        let mut difference = None;
        let chunks = copy.chunks().map_err(fatal)?;
        let replaced = self.shared.archive.install_checked(chunks, |checkpoint| {
            let damaged =
                |reason: &dyn fmt::Display| StoreError::DamagedSnapshot(reason.to_string());
            let (wire, positions) =
                WireStored::decode(checkpoint).map_err(|error| damaged(&error))?;
            let sessions = Sessions::read(&wire.chain).map_err(|error| damaged(&error))?;
            difference = self.difference_from(&positions, &sessions);
            difference.map_or(Ok(()), |_| Err(damaged(&"it belongs to another chain")))
        });
        match difference {
            Some(difference) => Err(fatal(self.shared.diverged(&difference))),
            None => replaced.map_err(fatal),
        }
    }

    /// Returns where a later chain diverges from this one. Its positions reveal a divergence in the past, and its
    /// sessions must contain each request that this node has acknowledged.
    fn difference_from(&self, later: &Positions, sessions: &Sessions) -> Option<Difference> {
        let positions = self.shared.positions();
        let last = positions.last()?;
        if failpoint::is_enabled(Failpoint::DivergedHistoryAccepted) {
            return None;
        }
        positions.difference_from(later).or_else(|| {
            let is_other = sessions.lacks_newest_of(self.shared.head().sessions());
            is_other.then_some(Difference {
                index: last.index,
                here: last.position,
                there: None,
            })
        })
    }
}

impl Application for Applier {
    fn applied_state(&self) -> AppliedState {
        self.stored.clone()
    }

    fn apply(
        &mut self,
        position: LogPosition,
        record: Arc<Vec<u8>>,
        payload: Option<&Payload>,
    ) -> Result<(), ApplicationError> {
        let chains = self.shared.chains.clone();
        let applying = chains.as_ref().map(|chains| &chains.applying);
        let _applying = applying.map(|lock| {
            lock.try_lock()
                .unwrap_or_else(|| block_in_place(|| lock.lock()))
        });
        let is_long = payload.is_some_and(|payload| payload.0.len() > LONG_BYTES);
        let applied = block_in_place_if(is_long, || match payload {
            Some(payload) => self.run(payload, position),
            None => Ok(self.shared.head().skip()),
        })?;
        self.publish(applied, payload, position, &record)
    }

    fn checkpoint(&self) -> Result<(AppliedState, Arc<dyn SnapshotSource>), ApplicationError> {
        self.begin_checkpoint()()
    }

    fn begin_checkpoint(&self) -> CheckpointWork {
        let (archive, begun) = (Arc::clone(&self.shared.archive), self.stored.clone());
        Box::new(move || block_in_place(|| snapshot::take(&archive, begun)).map_err(fatal))
    }

    fn install(
        &mut self,
        stored: AppliedState,
        snapshot: Arc<dyn SnapshotSource>,
    ) -> Result<(), ApplicationError> {
        let shared = Arc::clone(&self.shared);
        let _publishing = shared.publishing.lock();
        block_in_place(|| match &shared.chains {
            Some(chains) => chains
                .replacing(&shared.archive, || self.take_over(&stored, &*snapshot))
                .map_err(fatal)?,
            None => self.take_over(&stored, &*snapshot),
        })?;
        if let Some(position) = stored.position {
            if let Some(listener) = self.shared.listener() {
                listener.replaced(position.index);
            }
            self.shared.advance(position.index);
        }
        if failpoint::is_enabled(Failpoint::SnapshotLeavesWritesOpen) {
            return Ok(());
        }
        (self.shared.events)(ChainEvent::Replaced);
        // The entries of these requests are in the snapshot, and will not be applied here.
        let head = self.shared.head();
        self.shared
            .outcomes
            .resolve_done(|request| head.sessions().outcome(request).cloned());
        Ok(())
    }
}

/// Returns the stored chain, its position in the log, and its earlier positions.
fn load(
    spec: &Arc<ChainSpec>,
    shared: &Shared,
) -> Result<Option<(Chain, AppliedState, Positions)>, ApplicationError> {
    snapshot::load(spec, &shared.archive).map_err(fatal)
}

/// Returns whether a sibling's chain can take the place of this one. A directory of version 0.1 has
/// an instance id that other members may lack, until it is in the log.
fn is_replicated_whole(chain: &Chain) -> bool {
    chain.unshared_instance().is_none()
}

fn fatal(error: impl fmt::Display) -> ApplicationError {
    ApplicationError(error.to_string())
}

/// Returns the events for the blocks that an entry has removed, which are `None` if too many.
fn removal_events(
    chain: &Chain,
    answers: &[(praline_types::RequestId, Outcome)],
    removed: Option<Vec<Arc<BlockRecord>>>,
    removes_pruned: bool,
) -> impl Iterator<Item = ChainEvent> + use<> {
    // Of the entries that remove blocks, only a return to a snapshot or a baseline has these
    // outcomes.
    let hides_logs = chain.habits().reverts_silently
        && answers
            .iter()
            .any(|(_, outcome)| matches!(outcome, Outcome::Flag(true) | Outcome::Flags(_)));
    let removed = match removed {
        Some(removed) if removed.is_empty() => None,
        Some(removed) if hides_logs => Some(ChainEvent::Removed(
            removed.iter().map(without_logs).collect(),
        )),
        Some(removed) => Some(ChainEvent::Removed(removed)),
        None => Some(ChainEvent::Replaced),
    };
    removed
        .into_iter()
        .chain((removes_pruned && !hides_logs).then(|| ChainEvent::Removed(Vec::new())))
}

fn without_logs(block: &Arc<BlockRecord>) -> Arc<BlockRecord> {
    let mut block = Arc::clone(block);
    if !block.header.logs_bloom.is_zero() {
        let copy = Arc::make_mut(&mut block);
        copy.header.logs_bloom.fill(0);
        copy.receipts.clear();
    }
    block
}
