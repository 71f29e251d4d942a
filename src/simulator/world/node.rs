//! Starts a member on simulated disks, network and clocks.
//!
//! Everything else is the code of a native node.

use super::{
    disk::{Disk, SimDir, SimMarker, SimRecord},
    executor::{self, Owner, Timer},
    forked_network::SimUpstream,
    network::{Network, SimTransport},
    runtime::Simulated,
    store::{self, SimStore},
};
use crate::{
    checks::invariants::{Invariants, RecordedApplier},
    newest_blocks::NewestBlocks,
};
use futures::future::{BoxFuture, FutureExt};
use praline_chain::{
    archive::{Archive, MemoryStore, Store, StoreError},
    pruning::{KeepHistory, Window},
    spec::ChainSpec,
};
use praline_consensus::{
    Application as _, ClusterId, ClusterRecord as _, Consensus, ConsensusConfig, MemorySpool,
    RecoveryMarker, SnapshotSpool, Workers,
    disk::{DiskLog, Sizes},
};
use praline_replica::{
    MemberParts, MemberSettings, MembersChange, Replica,
    assemble::{AssembleError, ConsensusSetup, MemberStorage, OpenedMember},
    environment::Environment,
};
use praline_types::{Member, MemberId, PublicKey, RequestId};
use std::{
    collections::BTreeMap,
    io,
    sync::{
        Arc,
        atomic::{AtomicI64, AtomicU64, Ordering},
    },
    time::Duration,
};

/// The interval at which the archive is flushed.
const FLUSH_INTERVAL: Duration = Duration::from_millis(400);

/// The settings that all nodes of a run share.
#[derive(Clone, Debug)]
pub(crate) struct Common {
    pub(crate) spec: Arc<ChainSpec>,
    pub(crate) consensus: ConsensusConfig,
    pub(crate) sizes: Sizes,
    pub(crate) timeout_ms: u64,
    /// The number of blocks that the first member keeps as the leader. Others keep one or two more.
    pub(crate) kept_blocks: Option<u64>,
    /// The time that members keep instead. It is longer than a run, so only a wrong clock could prune a block.
    pub(crate) kept_seconds: Option<u64>,
    /// Whether members serve named chains.
    pub(crate) has_chains: bool,
    /// The newest blocks, for `view`.
    pub(crate) newest: NewestBlocks,
}

impl Common {
    fn settings(&self, id: MemberId, members: BTreeMap<MemberId, Member>) -> MemberSettings {
        let blocks = self
            .kept_blocks
            .map(|count| Window::Blocks(count + (id - 1) % 3));
        let window = self.kept_seconds.map(Window::Seconds).or(blocks);
        MemberSettings {
            consensus: self.consensus.clone(),
            timeout_ms: self.timeout_ms,
            keep: Some(KeepHistory::new(window, None)),
            chains: self
                .has_chains
                .then(|| crate::workload::chains::settings(id)),
            ..MemberSettings::new(id, members, Arc::clone(&self.spec))
        }
    }
}

/// The parts of a node that outlive its processes.
#[derive(Clone, Debug)]
pub(crate) struct Hardware {
    pub(crate) id: MemberId,
    pub(crate) disk: Disk,
    pub(crate) tables: Arc<MemoryStore>,
    /// The skew of the wall clock in milliseconds.
    pub(crate) clock_ms: Arc<AtomicI64>,
    /// The execution time of the next entry, in milliseconds.
    pub(crate) work_ms: Arc<AtomicU64>,
}

impl Hardware {
    pub(crate) fn new(id: MemberId) -> Self {
        Self {
            id,
            disk: Disk::default(),
            tables: Arc::default(),
            clock_ms: Arc::default(),
            work_ms: Arc::default(),
        }
    }

    /// Returns the same node with a copy of its current disk.
    pub(crate) fn copy(&self) -> Result<Self, StoreError> {
        Ok(Self {
            disk: self.disk.copy(),
            tables: store::copy(&self.tables)?,
            ..self.clone()
        })
    }
}

/// A running process of a member.
#[derive(Clone, Debug)]
pub(crate) struct Process {
    pub(crate) owner: Owner,
    pub(crate) replica: Replica,
    pub(crate) consensus: Consensus<Simulated>,
}

/// Returns the member with an id.
pub(crate) fn member(id: MemberId) -> Member {
    let mut key = [0; 32];
    key[..8].copy_from_slice(&id.to_be_bytes());
    Member {
        name: format!("node{id}"),
        public_key: PublicKey(key),
        peer_address: format!("node{id}:1"),
        rpc_address: format!("node{id}:2"),
    }
}

/// The storage of a simulated member.
#[derive(Debug)]
struct SimStorage {
    hardware: Hardware,
    sizes: Sizes,
    owner: Owner,
}

impl SimStorage {
    fn dir(&self) -> SimDir {
        SimDir::new(self.hardware.disk.clone(), self.owner)
    }
}

impl MemberStorage<Simulated> for SimStorage {
    fn chain_name(&self) -> String {
        "the stored chain".to_owned()
    }

    fn open_chain(&self) -> Result<Arc<dyn Store>, AssembleError> {
        Ok(Arc::new(SimStore {
            tables: Arc::clone(&self.hardware.tables),
            disk: self.hardware.disk.clone(),
            owner: self.owner,
        }))
    }

    fn has_log(&self) -> bool {
        true
    }

    fn cluster(&self) -> io::Result<Option<ClusterId>> {
        Ok(self.dir().cluster())
    }

    fn open_log(&self) -> Result<Option<DiskLog<Simulated>>, AssembleError> {
        Ok(Some(DiskLog::open_on(Arc::new(self.dir()), self.sizes)?))
    }

    fn remove_log(&self) -> io::Result<()> {
        self.hardware.disk.lose_log();
        Ok(())
    }

    fn remove_all(&self) -> io::Result<()> {
        let nothing = self.hardware.tables.replace_all(&mut std::iter::empty());
        nothing.map_err(io::Error::other)?;
        self.remove_log()
    }

    fn mark(&self) -> Arc<dyn RecoveryMarker> {
        Arc::new(SimMarker(self.dir()))
    }

    fn spool(&self) -> io::Result<Arc<dyn SnapshotSpool>> {
        Ok(Arc::new(MemorySpool))
    }
}

/// Starts a process from the node's disk. The error is the message that an operator would see.
pub(crate) async fn start(
    common: Common,
    hardware: Hardware,
    members: BTreeMap<MemberId, Member>,
    owner: Owner,
    network: Network,
    invariants: Invariants,
) -> Result<Process, String> {
    let text = |error: AssembleError| error.to_string();
    hardware.disk.attach(owner);
    let storage = SimStorage {
        hardware: hardware.clone(),
        sizes: common.sizes,
        owner,
    };
    let newest = common.newest.clone();
    let opened = OpenedMember::<Simulated>::open(
        Arc::new(common.settings(hardware.id, members.clone())),
        Arc::new(storage),
        Box::new(move |event| newest.record(&event)),
        None,
    );
    let opened = opened.await.map_err(text)?;
    let applier = opened.prepared().applier();
    invariants.check_position(
        owner,
        applier.applied_state().position,
        &applier.chain(),
        "after its start",
    );
    network.join(owner, members.keys().copied().collect());
    let cluster = SimRecord {
        dir: SimDir::new(hardware.disk.clone(), owner),
        network: network.clone(),
    };
    if let Some(known) = cluster.cluster().filter(|_| opened.is_member()) {
        network.set_cluster(owner, Some(known));
    }
    let setup = ConsensusSetup {
        transport: Arc::new(SimTransport {
            network: network.clone(),
            owner,
        }),
        cluster: Arc::new(cluster),
        workers: Workers::default(),
    };
    let application = Box::new(RecordedApplier {
        applier,
        owner,
        invariants,
        work_ms: hardware.work_ms,
    });
    let started = opened.start_consensus(setup, application).await;
    let started = started.map_err(text)?;
    let environment: Arc<dyn Environment> = Arc::new(SimEnvironment {
        owner,
        clock_ms: hardware.clock_ms,
        requests: AtomicU64::new(0),
    });
    let on_change = move |change: MembersChange| {
        network.set_members(owner, &change.connected.into_keys().collect());
    };
    let parts = MemberParts {
        upstream: Some(Arc::new(SimUpstream::new(hardware.id))),
        ..MemberParts::new(environment)
    };
    let running = started.run(parts, on_change);
    running.replica.complete(None);
    executor::spawn(flush(running.archive, owner));
    executor::spawn(watch(running.consensus.clone(), owner));
    Ok(Process {
        owner,
        replica: running.replica,
        consensus: running.consensus,
    })
}

/// Flushes the archive periodically.
async fn flush(archive: Arc<Archive>, owner: Owner) {
    loop {
        Timer::after(FLUSH_INTERVAL).await;
        if let Err(error) = archive.flush() {
            return executor::fail(owner, format!("the archive: {error}"));
        }
    }
}

/// Kills the process when its consensus stops.
async fn watch(consensus: Consensus<Simulated>, owner: Owner) {
    if let Some(reason) = consensus.stopped().await {
        executor::fail(owner, reason);
    }
}

/// The environment of a simulated replica.
#[derive(Debug)]
struct SimEnvironment {
    owner: Owner,
    clock_ms: Arc<AtomicI64>,
    requests: AtomicU64,
}

/// Returns the number of the client operation that is encoded in a request id.
pub(crate) fn operation_of(request: RequestId) -> u64 {
    let (operation, _) = request.0.split_first_chunk().unwrap_or((&[0; 8], &[]));
    u64::from_be_bytes(*operation)
}

impl Environment for SimEnvironment {
    fn now_ms(&self) -> u64 {
        let passed = i64::try_from(executor::now().as_millis()).unwrap_or(i64::MAX);
        let wrong = self.clock_ms.load(Ordering::Relaxed);
        executor::START_MS.saturating_add_signed(passed.saturating_add(wrong))
    }

    fn monotonic_ms(&self) -> u64 {
        u64::try_from(executor::now().as_millis()).unwrap_or(u64::MAX)
    }

    fn request_id(&self) -> RequestId {
        let (_, operation) = executor::current();
        let count = self.requests.fetch_add(1, Ordering::Relaxed);
        let [.., l2, l1, l0] = self.owner.process.to_be_bytes();
        let [.., n0] = self.owner.node.to_be_bytes();
        let [.., c3, c2, c1, c0] = count.to_be_bytes();
        let mut id = [0; 16];
        id[..8].copy_from_slice(&operation.to_be_bytes());
        id[8..].copy_from_slice(&[n0, l2, l1, l0, c3, c2, c1, c0]);
        RequestId(id)
    }

    fn sleep(&self, duration: Duration) -> BoxFuture<'static, ()> {
        Timer::after(duration).boxed()
    }

    fn spawn(&self, task: BoxFuture<'static, ()>) {
        executor::spawn(task);
    }
}
