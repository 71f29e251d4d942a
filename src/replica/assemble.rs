//! Assembles a member from its storage, its chain, the consensus and the replica.
//!
//! Native nodes, the simulator and browser tabs all pass [`MemberSettings`] to it, with their own
//! runtime, storage and transport:
//!
//! ```text
//! OpenedMember::open   reads the stored chain, the log, and the record of the member's cluster
//! start_consensus      needs a transport, whose handshake may depend on what was read
//! StartedMember::run   starts the replica and serves other members
//! ```
//!
//! *Invariant.* The log is read before the consensus starts. Afterwards a lost log would look like a purged one.

use crate::{
    EventSink, MemberParts, MemberSettings, MembersChange, Prepared, RaftLog, Replica, Siblings,
    StartError, members::follow::follow_members, prepare,
};
use alloy::primitives::Bytes;
use futures::future::BoxFuture;
use openraft::AsyncRuntime;
use praline_chain::archive::{Archive, Store};
use praline_consensus::{
    Application, BACKUP_SUPERSEDED, ClusterId, ClusterRecord, Consensus, ConsensusError,
    ConsensusParts, MemoryLog, MessageKind, PeerService, PriorState, RecoveryMarker, SnapshotSpool,
    TimedCalls, Transport, Workers,
    disk::{AnyLog, DiskLog, LogError},
    has_gap_after_state, is_mixed, is_superseded, recreate_restored_log,
};
use praline_types::MemberId;
use std::{error::Error, io, sync::Arc};

/// The error of a member's start.
#[derive(Debug, thiserror::Error)]
pub enum AssembleError {
    /// The stored chain cannot be opened.
    #[error(transparent)]
    Store(Box<dyn Error + Send + Sync>),
    /// The stored chain cannot be read.
    #[error(transparent)]
    Chain(#[from] StartError),
    /// The log cannot be opened.
    #[error(transparent)]
    Log(#[from] LogError),
    /// The storage failed.
    #[error(transparent)]
    Io(#[from] io::Error),
    /// The only member of a cluster has lost its chain, and the log is too short to rebuild it.
    #[error(
        "`{0}` is missing, and the log does not reach back to the first block: put the file back, or restore a backup into \
         another `--data-dir`"
    )]
    ChainMissing(String),
    /// The member was restored from a backup, but the cluster has continued without that backup.
    #[error("{BACKUP_SUPERSEDED}")]
    BackupSuperseded,
    /// The consensus could not be started.
    #[error(transparent)]
    Consensus(#[from] ConsensusError),
}

/// The storage of one member.
pub trait MemberStorage<RT: AsyncRuntime>: Send + Sync + 'static {
    /// Returns the name of the stored chain, for errors.
    fn chain_name(&self) -> String;
    /// Opens the store of the chain, or creates it.
    fn open_chain(&self) -> Result<Arc<dyn Store>, AssembleError>;
    /// Returns whether there is a log from an earlier start.
    fn has_log(&self) -> bool;
    /// Opens the log, or creates it; `None`: the member keeps its log in memory.
    fn open_log(&self) -> Result<Option<DiskLog<RT>>, AssembleError>;
    /// Removes the log, which is closed.
    fn remove_log(&self) -> io::Result<()>;
    /// Removes the stored chain and the log, which are closed.
    fn remove_all(&self) -> io::Result<()>;
    /// Returns the recovery marker.
    fn mark(&self) -> Arc<dyn RecoveryMarker>;
    /// Returns the stored id of the member's cluster.
    fn cluster(&self) -> io::Result<Option<ClusterId>>;
    /// Returns the storage for incoming snapshots.
    fn spool(&self) -> io::Result<Arc<dyn SnapshotSpool>>;
}

/// A member whose storage is open.
#[derive(derive_more::Debug)]
#[debug("OpenedMember(prepared: {:?}, prior: {:?})", prepared, prior)]
pub struct OpenedMember<RT: AsyncRuntime> {
    settings: Arc<MemberSettings>,
    storage: Arc<dyn MemberStorage<RT>>,
    archive: Arc<Archive>,
    prepared: Prepared,
    log: Option<DiskLog<RT>>,
    prior: PriorState,
}

/// The parts of a member's consensus that depend on its environment.
#[derive(derive_more::Debug)]
#[debug("ConsensusSetup")]
pub struct ConsensusSetup {
    /// The connections to the other members.
    pub transport: Arc<dyn Transport>,
    /// The record of the cluster's id.
    pub cluster: Arc<dyn ClusterRecord>,
    /// The threads for the application.
    pub workers: Workers,
}

/// A member whose consensus runs.
#[derive(derive_more::Debug)]
#[debug("StartedMember(consensus: {:?})", consensus)]
pub struct StartedMember<RT: AsyncRuntime> {
    settings: Arc<MemberSettings>,
    consensus: Consensus<RT>,
    log: Option<DiskLog<RT>>,
    archive: Arc<Archive>,
    prepared: Prepared,
    transport: Arc<dyn Transport>,
}

/// A running member.
#[derive(Debug)]
pub struct RunningMember<RT: AsyncRuntime> {
    /// The replica, which serves clients.
    pub replica: Replica,
    /// The consensus.
    pub consensus: Consensus<RT>,
    /// The log, which must be closed at the end; `None`: it is in memory.
    pub log: Option<DiskLog<RT>>,
    /// The stored chain, which must be flushed regularly.
    pub archive: Arc<Archive>,
}

impl<RT: AsyncRuntime> OpenedMember<RT> {
    /// Opens a member's storage, or begins a new chain in it. The member shares the memory of its
    /// state with its `siblings`.
    pub async fn open(
        settings: Arc<MemberSettings>,
        storage: Arc<dyn MemberStorage<RT>>,
        events: EventSink,
        siblings: Option<&Siblings>,
    ) -> Result<Self, AssembleError> {
        discard_backup(&*storage).await?;
        let archive = Arc::new(Archive::new(storage.open_chain()?));
        let mut spec = Arc::clone(&settings.spec);
        Arc::make_mut(&mut spec).local = settings.local;
        if let Some(siblings) = siblings {
            siblings.lend_state(&archive);
        }
        let prepared = prepare(spec, Arc::clone(&archive), events)?;
        if let Some(siblings) = siblings {
            // The next member may open its storage before this one has applied anything.
            siblings.unite(prepared.chain());
        }
        prepared.configure(&settings);
        // This check comes before any change of the log, which may be intact and belong to this cluster.
        if is_mixed(storage.cluster()?, prepared.applied_state()) {
            return Err(ConsensusError::Mixed.into());
        }
        let is_alone = settings.members.len() == 1;
        let (log, prior) = open_log(&*storage, &prepared, is_alone).await?;
        Ok(Self {
            settings,
            storage,
            archive,
            prepared,
            log,
            prior,
        })
    }

    /// Returns the stored chain.
    pub fn prepared(&self) -> &Prepared {
        &self.prepared
    }

    /// Returns the log; `None`: it is in memory.
    pub fn log(&self) -> Option<&DiskLog<RT>> {
        self.log.as_ref()
    }

    /// Returns whether the member has taken part in its cluster before.
    pub fn is_member(&self) -> bool {
        self.prior.is_member()
    }

    /// Starts the consensus. `application` applies the log's entries, as [`Prepared::applier`] does.
    pub async fn start_consensus(
        self,
        setup: ConsensusSetup,
        application: Box<dyn Application>,
    ) -> Result<StartedMember<RT>, AssembleError> {
        self.start_consensus_by(setup, application, Consensus::start)
            .await
    }

    /// Starts the consensus through `start_raft`, so that another crate can compile Raft.
    pub async fn start_consensus_by<F>(
        self,
        setup: ConsensusSetup,
        application: Box<dyn Application>,
        start_raft: impl FnOnce(ConsensusParts<AnyLog<RT>>) -> F,
    ) -> Result<StartedMember<RT>, AssembleError>
    where
        F: Future<Output = Result<Consensus<RT>, ConsensusError>>,
    {
        let transport = Arc::clone(&setup.transport);
        let in_memory = || AnyLog::Memory(MemoryLog::default());
        let parts = ConsensusParts {
            config: self.settings.consensus.clone(),
            id: self.settings.id,
            members: self.settings.members.clone(),
            log: self.log.clone().map_or_else(in_memory, AnyLog::Disk),
            transport: setup.transport,
            spool: self.storage.spool()?,
            marker: self.storage.mark(),
            cluster: setup.cluster,
            application,
            workers: setup.workers,
        };
        let consensus = start_raft(parts).await?;
        Ok(StartedMember {
            settings: self.settings,
            consensus,
            log: self.log,
            archive: self.archive,
            prepared: self.prepared,
            transport,
        })
    }
}

impl<RT: AsyncRuntime> StartedMember<RT> {
    /// Starts the replica, which serves clients and other members. `on_change` gets each change of
    /// the members.
    pub fn run(
        self,
        parts: MemberParts,
        on_change: impl Fn(MembersChange) + Send + Sync + 'static,
    ) -> RunningMember<RT> {
        let settings = Arc::clone(&self.settings);
        follow_members(&self.consensus, settings, &parts.environment, on_change);
        let peers = TimedCalls::<RT>::new(Arc::clone(&self.transport));
        let log = RaftLog::new(self.consensus.clone(), Arc::new(peers));
        let replica = self.prepared.start(self.settings, Arc::new(log), parts);
        let service = Arc::new(PeerRequests(replica.clone()));
        self.transport
            .serve(MessageKind::Application, Some(service));
        RunningMember {
            replica,
            consensus: self.consensus,
            log: self.log,
            archive: self.archive,
        }
    }
}

/// Removes a restored backup if its cluster has continued without it.
async fn discard_backup<RT: AsyncRuntime>(
    storage: &dyn MemberStorage<RT>,
) -> Result<(), AssembleError> {
    let marker = storage.mark();
    if !marker.is_set() || !storage.has_log() {
        return Ok(());
    }
    let Some(mut log) = storage.open_log()? else {
        return Ok(());
    };
    let is_superseded = is_superseded(&mut log, &*marker).await?;
    log.close();
    if is_superseded {
        storage.remove_all()?;
    }
    Ok(())
}

/// Opens a member's log and reads its prior state. If the chain is lost and the log's start is purged, the log is
/// removed, and the member recovers from the others.
async fn open_log<RT: AsyncRuntime>(
    storage: &dyn MemberStorage<RT>,
    prepared: &Prepared,
    is_alone: bool,
) -> Result<(Option<DiskLog<RT>>, PriorState), AssembleError> {
    let Some(mut log) = storage.open_log()? else {
        return Ok((None, PriorState::New));
    };
    let (marker, stored) = (storage.mark(), prepared.applied_state());
    if has_gap_after_state(&mut log, stored).await? {
        if is_alone {
            return Err(AssembleError::ChainMissing(storage.chain_name()));
        }
        tracing::warn!("the stored chain is missing; syncing from the other members");
        marker.set(true)?;
        log.close();
        storage.remove_log()?;
        let Some(new) = storage.open_log()? else {
            return Ok((None, PriorState::Lost));
        };
        log = new;
    }
    if !is_alone && recreate_restored_log(&mut log, stored).await? && marker.is_set() {
        log.close();
        // The next start removes it.
        return Err(AssembleError::BackupSuperseded);
    }
    let prior = PriorState::read(&mut log, stored, &*marker).await?;
    Ok((Some(log), prior))
}

/// Passes requests of other members to the replica.
#[derive(Debug)]
struct PeerRequests(Replica);

impl PeerService for PeerRequests {
    fn handle(&self, _from: MemberId, request: Bytes) -> BoxFuture<'static, Bytes> {
        self.0.serve_peer(request)
    }
}
