//! Compares the nodes after each applied entry. The first difference ends the run.
//!
//! All nodes must have the same log (positions, contents), and equal chains after equal entries: the same root and
//! digest, and at intervals the same encoding. Leader ids, which openraft orders by term and then by node, must never
//! decrease along the log.

use crate::world::executor::{self, Owner};
use alloy::primitives::B256;
use parking_lot::{Mutex, MutexGuard};
use praline_chain::{
    Chain,
    archive::Checkpoint as _,
    command::{Body, Envelope, Extension, Outcome},
};
use praline_consensus::{Application, ApplicationError, AppliedState, LogId, SnapshotSource};
use praline_replica::Applier;
use praline_types::{LogIndex, LogPosition, MemberId, Payload, RequestId};
use std::{
    collections::BTreeMap,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

/// The number of entries between two comparisons of the chain's full encoding.
const FULL_COMPARISON_INTERVAL: u64 = 8;

/// The effect of an entry on the first node that applied it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct AppliedEntry {
    pub(crate) term: u64,
    /// The leader of the term.
    pub(crate) leader: MemberId,
    /// A digest of the entry's payload; `None` if it has none.
    pub(crate) payload: Option<u64>,
    /// The chain's position after it.
    pub(crate) after: B256,
    pub(crate) root: B256,
    /// Whether the entry changed nothing, because it was built for another chain.
    pub(crate) skipped: bool,
    /// The requests that the entry completed, and their outcomes.
    pub(crate) finished: Vec<(RequestId, Outcome)>,
    /// A digest of the chain's full encoding, if it was compared at this entry.
    pub(crate) chain_digest: Option<u64>,
    /// The first node that applied the entry.
    pub(crate) first: MemberId,
}

/// All applied entries.
#[derive(Clone, Debug, Default)]
pub(crate) struct AppliedLog {
    pub(crate) by_index: BTreeMap<LogIndex, AppliedEntry>,
    /// The entry that first led to a position of the chain.
    pub(crate) index_of: BTreeMap<B256, LogIndex>,
    /// The first violated invariant.
    pub(crate) violation: Option<String>,
    pub(crate) applied: u64,
    pub(crate) skipped: u64,
    pub(crate) installed: u64,
    /// The progress of each node: times and applied indexes.
    reached: BTreeMap<MemberId, Vec<(Duration, LogIndex)>>,
}

impl AppliedLog {
    /// Returns the first time, at or after `after`, at which a node had applied `index`.
    pub(crate) fn applied_at(
        &self,
        node: MemberId,
        index: LogIndex,
        after: Duration,
    ) -> Option<Duration> {
        let reached = self.reached.get(&node)?;
        let first = reached.partition_point(|(at, _)| *at < after);
        let mut later = reached[first..].iter();
        later.find(|(_, last)| *last >= index).map(|(at, _)| *at)
    }
}

/// The record of what all nodes applied. Clones share it.
#[derive(Clone, Debug, Default)]
pub(crate) struct Invariants(Arc<Mutex<AppliedLog>>);

impl Invariants {
    pub(crate) fn log(&self) -> MutexGuard<'_, AppliedLog> {
        self.0.lock()
    }

    /// Returns a copy of the record up to an entry, for nodes whose history diverges from there.
    pub(crate) fn branch(&self, last: LogIndex) -> Self {
        let mut log = self.log().clone();
        log.by_index.retain(|index, _| *index <= last);
        log.index_of.retain(|_, index| *index <= last);
        Self(Arc::new(Mutex::new(log)))
    }

    fn record_progress(&self, node: MemberId, index: LogIndex) {
        let mut log = self.log();
        let reached = log.reached.entry(node).or_default();
        reached.push((executor::now(), index));
    }

    /// Reports a violated invariant. The first report is kept.
    pub(crate) fn violated(&self, what: String) {
        executor::record_event("violated", &[], || what.clone());
        self.log().violation.get_or_insert(what);
    }

    /// Records an applied entry and compares it with that of other nodes.
    fn record(
        &self,
        owner: Owner,
        at: (LogPosition, MemberId),
        payload: Option<&Payload>,
        before: &Chain,
        after: &Chain,
    ) {
        let (at, leader) = at;
        let envelope = payload.and_then(|payload| Envelope::decode(&payload.0).ok());
        // A member's first read logs the habits, under the number of the operation that reads.
        let adopts_habits = envelope
            .as_ref()
            .is_some_and(|envelope| matches!(envelope.extension, Some(Extension::AdoptHabits(..))));
        let entry = envelope.map(|envelope| envelope.entry);
        let skipped = payload.is_some() && before.position() == after.position();
        let finished: Vec<(RequestId, Outcome)> = entry
            .iter()
            .filter(|_| !skipped && !adopts_habits)
            // Skip the facts that a write needs: they are proposed before it, under the same operation number.
            .filter(|entry| !matches!(entry.body, Body::Facts(_)))
            .flat_map(|entry| &entry.answers)
            .filter(|answer| answer.complete)
            .filter_map(|answer| {
                let session = after.sessions().get(&answer.request)?;
                Some((answer.request, session.outcome.clone()))
            })
            .collect();
        let applied = AppliedEntry {
            term: at.term,
            leader,
            payload: payload.map(|payload| executor::digest(&payload.0)),
            after: after.position(),
            root: after.state().root(),
            skipped,
            finished,
            chain_digest: (at.index % FULL_COMPARISON_INTERVAL == 0).then(|| chain_digest(after)),
            first: owner.node,
        };
        executor::record_event(
            "apply",
            &[
                owner.node,
                at.index,
                at.term,
                executor::digest(&applied.after.0),
            ],
            || {
                let body = entry
                    .as_ref()
                    .map_or("nothing", |entry| body_name(&entry.body));
                format!(
                    "node {} process {} applies {} of term {}: {body}{} {:?}",
                    owner.node,
                    owner.process,
                    at.index,
                    at.term,
                    if applied.skipped { " (skipped)" } else { "" },
                    applied.finished,
                )
            },
        );
        self.record_progress(owner.node, at.index);
        let problem = self.compare(owner, at.index, applied, payload.is_some());
        if let Some(problem) = problem {
            self.violated(problem);
        }
    }

    fn compare(
        &self,
        owner: Owner,
        index: LogIndex,
        applied: AppliedEntry,
        counts: bool,
    ) -> Option<String> {
        let mut log = self.log();
        log.applied += 1;
        let before = log.by_index.range(..index).next_back();
        if let Some((earlier, before)) = before
            && (before.term, before.leader) > (applied.term, applied.leader)
        {
            return Some(format!(
                "terms or leaders fall along the log: node {} in term {} at {earlier}, node {} in term {} at {index}",
                before.leader, before.term, applied.leader, applied.term
            ));
        }
        let Some(known) = log.by_index.get_mut(&index) else {
            log.skipped += u64::from(applied.skipped);
            if counts && !applied.skipped {
                log.index_of.entry(applied.after).or_insert(index);
            }
            log.by_index.insert(index, applied);
            return None;
        };
        let both = format!("node {} and node {} before it", owner.node, known.first);
        let same = (known.term, known.leader) == (applied.term, applied.leader);
        if !same || known.payload != applied.payload {
            return Some(format!(
                "logs differ at {index}: {both} applied entries of terms {} and {}",
                applied.term, known.term
            ));
        }
        if known.after != applied.after {
            return Some(format!(
                "chains differ after the same log up to {index}: {both}"
            ));
        }
        if known.root != applied.root {
            return Some(format!("state roots differ after {index}: {both}"));
        }
        match (known.chain_digest, applied.chain_digest) {
            (Some(one), Some(other)) if one != other => Some(format!(
                "the stored forms of equal chains differ after {index}: {both}"
            )),
            (None, Some(_)) => {
                known.chain_digest = applied.chain_digest;
                None
            }
            _ => None,
        }
    }

    /// Checks a node's chain after a start, after a snapshot or at the end, where it was not built by a checked entry.
    pub(crate) fn check_position(
        &self,
        owner: Owner,
        position: Option<LogPosition>,
        chain: &Chain,
        how: &str,
    ) {
        let Some(at) = position else { return };
        let chain_digest = chain_digest(chain);
        executor::record_event("check", &[owner.node, at.index, chain_digest], || {
            format!("node {} at {} {how}", owner.node, at.index)
        });
        let problem = {
            let mut log = self.log();
            match log.by_index.get_mut(&at.index) {
                None => Some(format!(
                    "node {} is at {} ({how}), which no node has applied",
                    owner.node, at.index
                )),
                Some(known) if known.term != at.term || known.after != chain.position() => {
                    Some(format!(
                        "node {} has another chain at {} ({how}) than node {}",
                        owner.node, at.index, known.first
                    ))
                }
                Some(known) if known.root != chain.state().root() => Some(format!(
                    "node {} has another state root at {} ({how}) than node {}",
                    owner.node, at.index, known.first
                )),
                Some(known) => {
                    let other = *known.chain_digest.get_or_insert(chain_digest);
                    (other != chain_digest).then(|| {
                        format!(
                            "node {} has another stored form of the chain at {} ({how}) than node {}",
                            owner.node, at.index, known.first
                        )
                    })
                }
            }
        };
        if let Some(problem) = problem {
            self.violated(problem);
        }
    }
}

/// Returns a digest of everything that the chain stores.
fn chain_digest(chain: &Chain) -> u64 {
    let requests = postcard::to_vec(&chain.sessions().to_list());
    let mut bytes = chain.encode();
    bytes.extend(requests.unwrap_or_default());
    executor::digest(&bytes)
}

fn body_name(body: &Body) -> &'static str {
    match body {
        Body::Blocks(_) => "blocks",
        Body::EmptyBlocks { .. } => "a range of empty blocks",
        Body::Import(_) => "imported blocks",
        Body::Admit(_) => "transactions",
        Body::Cheat(_) => "a cheat",
        Body::KvPut { .. } => "a note",
        Body::Reorg { .. } | Body::Rewind { .. } => "a rollback or a reorg",
        Body::Load(_) => "a part of a dump",
        Body::Fork(_) => "a fork of an upstream network",
        Body::Facts(_) => "facts of an upstream network",
        Body::Replay => "a part of an upstream block",
        Body::Token(_) => "a token",
        Body::Start(_) => "a step of a start",
    }
}

/// Applies entries for a process and records them.
pub(crate) struct RecordedApplier {
    pub(crate) applier: Applier,
    pub(crate) owner: Owner,
    pub(crate) invariants: Invariants,
    /// The execution time of the next entry, in milliseconds.
    pub(crate) work_ms: Arc<AtomicU64>,
}

impl Application for RecordedApplier {
    fn applied_state(&self) -> AppliedState {
        self.applier.applied_state()
    }

    fn apply(
        &mut self,
        position: LogPosition,
        record: Arc<Vec<u8>>,
        payload: Option<&Payload>,
    ) -> Result<(), ApplicationError> {
        // The record begins with the log id, which names the leader.
        let id = postcard::take_from_bytes::<Option<LogId>>(&record);
        let leader = id
            .ok()
            .and_then(|(id, _)| id)
            .map(|id| id.leader_id.node_id);
        let at = (position, leader.unwrap_or_default());
        let work_ms = self.work_ms.swap(0, Ordering::Relaxed);
        executor::work(Duration::from_millis(work_ms));
        let before = self.applier.chain();
        self.applier.apply(position, record, payload)?;
        let after = self.applier.chain();
        self.invariants
            .record(self.owner, at, payload, &before, &after);
        Ok(())
    }

    fn checkpoint(&self) -> Result<(AppliedState, Arc<dyn SnapshotSource>), ApplicationError> {
        self.applier.checkpoint()
    }

    fn install(
        &mut self,
        stored: AppliedState,
        snapshot: Arc<dyn SnapshotSource>,
    ) -> Result<(), ApplicationError> {
        let position = stored.position;
        self.applier.install(stored, snapshot)?;
        self.invariants.log().installed += 1;
        if let Some(position) = position {
            self.invariants
                .record_progress(self.owner.node, position.index);
        }
        self.invariants.check_position(
            self.owner,
            position,
            &self.applier.chain(),
            "by a snapshot",
        );
        Ok(())
    }
}
