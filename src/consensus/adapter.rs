//! Connects openraft's state machine to an [`Application`].
//!
//! *Invariants.* The application runs on its own threads ([`Workers`]), never in openraft's tasks. Entries are applied
//! one by one, in order, and a proposer gets its response only after its entry is applied. After the first error or
//! panic of the application, nothing is applied or acknowledged.

use crate::{
    application::{Application, ApplicationError, AppliedState, SnapshotSource},
    failure::Failure,
    log::compaction::Parts,
    progress::Progress,
    runtime::workers::Workers,
    start::identity::{ClusterId, Identity, stamp_of},
    type_config::{Entry, EntryContent, LogId, StoredMembership, TypeConfig},
};
use futures::{Stream, StreamExt};
use openraft::{
    AsyncRuntime, OptionalSend, RaftSnapshotBuilder,
    storage::{ApplyResponder, EntryResponder, RaftStateMachine, Snapshot, SnapshotMeta},
};
use praline_types::{
    LogPosition, Member, MemberId, Payload,
    failpoint::{self, Failpoint},
    task::{block_in_place, panic_message, yield_now},
};
use std::{
    io,
    panic::{AssertUnwindSafe, catch_unwind},
    sync::{Arc, Mutex, TryLockError},
};

type Meta = SnapshotMeta<crate::LeaderId, crate::type_config::RaftMembership>;
type RaftSnapshot = Snapshot<crate::LeaderId, crate::type_config::RaftMembership, SnapshotData>;

/// The maximum number of entries that are applied in one batch.
const BATCH_MAX: usize = 64;

/// A snapshot of the application's state.
#[derive(Clone, Debug)]
pub struct SnapshotData(pub Arc<dyn SnapshotSource>);

/// The state that the state machine and the snapshot builder share.
struct Shared {
    application: Mutex<Box<dyn Application>>,
    failure: Failure,
    progress: Progress,
}

/// Applies entries for openraft.
#[derive(derive_more::Debug)]
#[debug("StateMachine(applied: {:?})", applied)]
pub struct StateMachine {
    shared: Arc<Shared>,
    workers: Workers,
    applied: Option<LogId>,
    membership: StoredMembership,
    /// The encoded membership, cached because it changes rarely and is stored with every applied entry.
    membership_bytes: Vec<u8>,
    identity: Identity,
    parts: Parts,
}

/// Builds snapshots while the state machine keeps applying entries.
#[derive(derive_more::Debug)]
#[debug("SnapshotBuilder")]
pub struct SnapshotBuilder {
    shared: Arc<Shared>,
    workers: Workers,
}

/// An entry to apply, with the channel to its proposer.
struct Work<RT: AsyncRuntime> {
    at: LogPosition,
    record: Arc<Vec<u8>>,
    payload: Option<Payload>,
    responder: Option<ApplyResponder<TypeConfig<RT>>>,
}

impl StateMachine {
    /// Creates a state machine that resumes from the application's stored state.
    ///
    /// # Errors
    /// The stored record cannot be read.
    pub(super) fn new(
        application: Box<dyn Application>,
        identity: Identity,
        failure: Failure,
        progress: Progress,
        workers: Workers,
        parts: Parts,
    ) -> Result<Self, Box<dyn std::error::Error + Send + Sync>> {
        let stored = application.applied_state();
        let (applied, membership) = if stored.position.is_some() {
            decode_record(&stored.record)?
        } else {
            (None, StoredMembership::default())
        };
        if let Some(applied) = &applied {
            progress.advance(applied.index);
        }
        Ok(Self {
            shared: Arc::new(Shared {
                application: Mutex::new(application),
                failure,
                progress,
            }),
            workers,
            applied,
            membership_bytes: postcard::to_vec(&membership)?,
            membership,
            identity,
            parts,
        })
    }

    /// Creates a state machine for the tests of log stores.
    #[cfg(any(test, feature = "test-utils"))]
    #[allow(clippy::missing_panics_doc)]
    pub fn for_test(application: impl Application) -> Self {
        Self::new(
            Box::new(application),
            Identity::new(Arc::new(crate::MemoryRecord::default())),
            Failure::default(),
            Progress::default(),
            Workers::default(),
            Parts::new(u64::MAX).0,
        )
        .unwrap_or_else(|error| panic!("{error}"))
    }

    /// Returns whether this member is the only voter, by the stored membership.
    pub(super) fn has_only_voter(&self, id: MemberId) -> bool {
        self.membership.membership().voter_ids().eq([id])
    }

    /// Converts an entry for the application.
    fn prepare<RT: AsyncRuntime>(
        &mut self,
        entry: Entry,
        responder: Option<ApplyResponder<TypeConfig<RT>>>,
    ) -> io::Result<Work<RT>> {
        if let EntryContent::Membership(membership) = &entry.payload {
            self.membership = StoredMembership::new(Some(entry.log_id), membership.clone());
            self.membership_bytes = postcard::to_vec(&self.membership).map_err(io::Error::other)?;
        }
        if let EntryContent::Normal(payload) = &entry.payload {
            self.parts.add(entry.log_id.index, payload.0.len());
        }
        let record = Arc::new(self.record(&entry.log_id)?);
        Ok(Work {
            at: position(&entry.log_id),
            record,
            payload: match entry.payload {
                EntryContent::Normal(payload) => Some(payload),
                EntryContent::Blank | EntryContent::Membership(_) => None,
            },
            responder,
        })
    }

    /// Encodes `(Some(log id), membership)`, followed by the cluster id. Release 9bdc5ad neither writes nor reads the
    /// id.
    fn record(&self, log_id: &LogId) -> io::Result<Vec<u8>> {
        let cluster = self.identity.settled();
        let mut record = Vec::with_capacity(self.membership_bytes.len() + 56);
        record =
            postcard::serialize_with_flavor(&Some(log_id), record).map_err(io::Error::other)?;
        record.extend_from_slice(&self.membership_bytes);
        record.extend_from_slice(cluster.as_ref().map_or(&[], |id| id.as_slice()));
        Ok(record)
    }
}

impl Shared {
    /// Runs `work` on the application. An error or a panic stops the node.
    fn with<T>(
        &self,
        work: impl FnOnce(&mut dyn Application) -> Result<T, ApplicationError>,
    ) -> io::Result<T> {
        if let Some(reason) = self.failure.get() {
            return Err(io::Error::other(reason.to_owned()));
        }
        let application = match self.application.try_lock() {
            // Another thread holds the lock to begin a checkpoint.
            Err(TryLockError::WouldBlock) => block_in_place(|| self.application.lock()),
            Err(TryLockError::Poisoned(broken)) => Err(broken),
            Ok(application) => Ok(application),
        };
        match application {
            Ok(mut application) => self.guarded(|| work(application.as_mut())),
            Err(_) => {
                self.guarded(|| Err(ApplicationError("the application's lock is broken".into())))
            }
        }
    }

    /// Runs application code, and stops the node if it fails or panics.
    fn guarded<T>(&self, work: impl FnOnce() -> Result<T, ApplicationError>) -> io::Result<T> {
        let result = catch_unwind(AssertUnwindSafe(work))
            .unwrap_or_else(|panic| Err(ApplicationError(panic_text(panic.as_ref()))));
        result.map_err(|error| {
            self.failure.set(error.0.clone());
            self.progress.end();
            io::Error::other(error.0)
        })
    }

    fn apply(
        &self,
        position: LogPosition,
        record: Arc<Vec<u8>>,
        payload: Option<&Payload>,
    ) -> io::Result<()> {
        self.with(|application| application.apply(position, record, payload))?;
        self.progress.advance(position.index);
        Ok(())
    }

    /// Applies entries and responds to their proposers.
    async fn apply_all<RT: AsyncRuntime>(&self, batch: Vec<Work<RT>>) -> io::Result<()> {
        for (index, work) in batch.into_iter().enumerate() {
            if index > 0 {
                // Let the proposer of the previous entry run before this one is applied.
                yield_now().await;
            }
            let (at, payload) = (work.at, work.payload.as_ref());
            self.apply(at, Arc::clone(&work.record), payload)?;
            if failpoint::is_enabled(Failpoint::AppliedTwice) && at.index % 7 == 3 {
                self.apply(at, work.record, payload)?;
            }
            if let Some(responder) = work.responder {
                responder.send(());
            }
        }
        Ok(())
    }

    /// Creates a snapshot of the current state.
    fn snapshot(&self) -> io::Result<RaftSnapshot> {
        let work = self.with(|application| Ok(application.begin_checkpoint()))?;
        let (stored, source) = self.guarded(work)?;
        let (last_log_id, last_membership) = match stored.position {
            Some(_) => decode_record(&stored.record).map_err(io::Error::other)?,
            // No entry was ever applied.
            None => (None, StoredMembership::default()),
        };
        Ok(RaftSnapshot {
            meta: Meta {
                last_log_id,
                last_membership,
            },
            snapshot: SnapshotData(source),
        })
    }
}

fn panic_text(panic: &(dyn std::any::Any + Send)) -> String {
    let text = panic_message(panic);
    format!("the application panicked while applying the log: {text}")
}

/// Reads the cluster's id from a stored record.
pub(super) fn cluster_in(record: &[u8]) -> Option<ClusterId> {
    let (_, rest) = postcard::take_from_bytes::<(Option<LogId>, StoredMembership)>(record).ok()?;
    stamp_of(rest)
}

/// Reads a member from a stored record.
pub fn member_in(record: &[u8], id: MemberId) -> Option<Member> {
    let (_, membership) = decode_record(record).ok()?;
    membership.membership().get_node(&id).cloned()
}

pub(super) fn decode_record(
    record: &[u8],
) -> Result<(Option<LogId>, StoredMembership), crate::DecodeError> {
    postcard::from_bytes(record)
}

fn position(log_id: &LogId) -> LogPosition {
    LogPosition {
        term: log_id.leader_id.term,
        index: log_id.index,
    }
}

impl<RT: AsyncRuntime> RaftSnapshotBuilder<TypeConfig<RT>> for SnapshotBuilder {
    type SnapshotData = SnapshotData;

    async fn build_snapshot(&mut self) -> Result<RaftSnapshot, io::Error> {
        let shared = Arc::clone(&self.shared);
        self.workers.run(async move { shared.snapshot() }).await?
    }
}

impl<RT: AsyncRuntime> RaftStateMachine<TypeConfig<RT>> for StateMachine {
    type SnapshotData = SnapshotData;
    type SnapshotBuilder = SnapshotBuilder;

    async fn applied_state(&mut self) -> Result<(Option<LogId>, StoredMembership), io::Error> {
        Ok((self.applied, self.membership.clone()))
    }

    async fn apply<S>(&mut self, entries: S) -> Result<(), io::Error>
    where
        S: Stream<Item = Result<EntryResponder<TypeConfig<RT>>, io::Error>> + Unpin + OptionalSend,
    {
        let mut batches = entries.ready_chunks(BATCH_MAX);
        while let Some(entries) = batches.next().await {
            let (mut batch, mut last) = (Vec::with_capacity(entries.len()), self.applied);
            for entry in entries {
                let (entry, responder) = entry?;
                last = Some(entry.log_id);
                batch.push(self.prepare(entry, responder)?);
            }
            let shared = Arc::clone(&self.shared);
            let applied = async move { shared.apply_all(batch).await };
            self.workers.run(applied).await??;
            self.applied = last;
        }
        Ok(())
    }

    async fn get_snapshot_builder(&mut self) -> SnapshotBuilder {
        SnapshotBuilder {
            shared: Arc::clone(&self.shared),
            workers: self.workers.clone(),
        }
    }

    async fn install_snapshot(
        &mut self,
        meta: &Meta,
        snapshot: SnapshotData,
    ) -> Result<(), io::Error> {
        let Some(last) = meta.last_log_id else {
            return Ok(());
        };
        let membership_bytes = postcard::to_vec(&meta.last_membership).map_err(io::Error::other)?;
        self.membership = meta.last_membership.clone();
        self.membership_bytes = membership_bytes;
        let stored = AppliedState {
            position: Some(position(&last)),
            record: self.record(&last)?,
        };
        let shared = Arc::clone(&self.shared);
        let install = move || shared.with(|application| application.install(stored, snapshot.0));
        self.workers.run(async move { install() }).await??;
        self.applied = Some(last);
        self.shared.progress.advance(last.index);
        Ok(())
    }

    async fn get_current_snapshot(&mut self) -> Result<Option<RaftSnapshot>, io::Error> {
        if self.applied.is_none() {
            return Ok(None);
        }
        let shared = Arc::clone(&self.shared);
        let snapshot = self.workers.run(async move { shared.snapshot() }).await?;
        snapshot.map(Some)
    }
}
