//! Starts a member: inspects its log, starts openraft, and bootstraps or joins the cluster.
//!
//! | module | content |
//! | --- | --- |
//! | `prior_state` | whether the log is new, complete or lost |
//! | `bootstrap`, `known_leaders`, `recovery_marker` | a new cluster; the recovery of a lost log |
//! | `identity` | the cluster id |
//! | `restored` | a log that begins at a restored backup |
//! | `conflict` | the check of the leader's log against applied entries |
//! | `waiting` | the messages for the operator while the cluster is unavailable |
//!
//! *Invariants.* The log is inspected before openraft starts. A member that lost its log does not vote until it has
//! recovered. A restarted member does not vote while a lease that it granted may be valid.

pub(crate) mod bootstrap;
pub(crate) mod conflict;
pub(crate) mod identity;
mod known_leaders;
pub(crate) mod prior_state;
pub(crate) mod recovery_marker;
pub(crate) mod restored;
pub(crate) mod waiting;

use crate::{
    adapter::{StateMachine, cluster_in, decode_record},
    application::{Application, AppliedState},
    config::ConsensusConfig,
    error::ConsensusError,
    failure::Failure,
    handle::Consensus,
    leader::{
        failover::LeaderFailover,
        lease::Lease,
        quorum::{Acks, Quorum},
        silence::Silence,
        tasks::Leadership,
        voting::VotingState,
    },
    log::compaction,
    network::{
        Outgoing, Peers,
        peers::{MessageKind, Transport},
        protocol::Protocols,
        service::RaftService,
        snapshot::SnapshotSpool,
    },
    progress::Progress,
    proposals::Proposals,
    runtime::workers::Workers,
    status::{LeaderWatch, without_contacts},
    type_config::TypeConfig,
};
use bootstrap::Bootstrap;
use futures::future::select;
use identity::{ClusterRecord, Identity, Stamped};
use openraft::{AsyncRuntime, Raft, storage::RaftLogStorage};
use parking_lot::Mutex;
use praline_types::{
    Member, MemberId, Term,
    failpoint::{self, Failpoint},
};
use prior_state::{PriorState, determine, supported_term};
use recovery_marker::RecoveryMarker;
use std::{collections::BTreeMap, pin::pin, sync::Arc, time::Duration};
use waiting::WaitingFor;

/// The inputs of [`Consensus::start`].
#[derive(derive_more::Debug)]
#[debug(
    "ConsensusParts(config: {:?}, id: {:?}, members: {:?})",
    config,
    id,
    members
)]
pub struct ConsensusParts<L> {
    /// Timing and limits.
    pub config: ConsensusConfig,
    /// This member.
    pub id: MemberId,
    /// The members at the first start. Later ones are in the log.
    pub members: BTreeMap<MemberId, Member>,
    /// The log.
    pub log: L,
    /// The connections to the peers. The consensus serves [`MessageKind::Consensus`] and [`MessageKind::Bulk`].
    pub transport: Arc<dyn Transport>,
    /// The storage for incoming snapshots.
    pub spool: Arc<dyn SnapshotSpool>,
    /// The marker of an unfinished recovery.
    pub marker: Arc<dyn RecoveryMarker>,
    /// The storage of the cluster's id.
    pub cluster: Arc<dyn ClusterRecord>,
    /// The state machine to which the log is applied.
    pub application: Box<dyn Application>,
    /// The threads of the application.
    pub workers: Workers,
}

impl<L> ConsensusParts<L> {
    /// Returns openraft's configuration, after checking the members and the timing.
    fn engine(&self) -> Result<openraft::Config, ConsensusError> {
        if !self.members.contains_key(&self.id) {
            return Err(ConsensusError::NotAMember(self.id));
        }
        // The cluster may have grown beyond its config.
        let stored = decode_record(&self.application.applied_state().record);
        let stored = stored.map_or(0, |(_, members)| members.membership().nodes().count());
        let engine = self.config.engine(self.members.len().max(stored));
        engine.map_err(|error| ConsensusError::Config(error.to_string()))
    }
}

impl<RT: AsyncRuntime> Consensus<RT> {
    /// Starts a member: restores the application, serves the peers and, in the background, starts or joins the cluster.
    pub async fn start<L>(parts: ConsensusParts<L>) -> Result<Self, ConsensusError>
    where
        L: RaftLogStorage<TypeConfig<RT>>,
    {
        let (engine, identity) = (parts.engine()?, Identity::new(Arc::clone(&parts.cluster)));
        let (failure, progress) = (Failure::default(), Progress::default());
        let stored = parts.application.applied_state();
        let (applied, ends) = compaction::Parts::new(parts.config.checkpoint_every_bytes);
        let machine = StateMachine::new(
            parts.application,
            identity.clone(),
            failure.clone(),
            progress.clone(),
            parts.workers.clone(),
            applied,
        )
        .map_err(|error| ConsensusError::Record(error.to_string()))?;
        let is_alone = parts.members.len() == 1 && machine.has_only_voter(parts.id);
        let (mut log, own) = (parts.log, (parts.id, is_alone));
        let prior = restore(&mut log, &stored, &*parts.marker, &identity, own).await?;
        let transport = Stamped::wrap(parts.transport, &identity);
        let (lease, acks) = (Lease::new(parts.config.read_lease()), Acks::default());
        let peers = Peers::<RT>::new(Outgoing {
            transport: Arc::clone(&transport),
            id: parts.id,
            heartbeat: parts.config.heartbeat(),
            append_timeout: parts.config.election_timeout_max(),
            advertised: lease.advertised(),
            acks: acks.clone(),
            workers: parts.workers,
            transfers: 0.into(),
            election: None.into(),
        });
        let term = supported_term(&mut log).await?;
        let raft = Raft::new(parts.id, Arc::new(engine), peers, log, machine).await;
        let raft = raft.map_err(|fatal| storage_failure(&failure, &fatal))?;
        let is_complete = prior == PriorState::Complete;
        let earlier_lease = lease.duration().filter(|_| parts.members.len() > 1);
        let votes = is_complete && earlier_lease.is_none();
        raft.runtime_config().elect(votes);
        let applied = stored.position.map(|position| position.index);
        drop(RT::spawn(compaction::compact(raft.clone(), applied, ends)));
        let consensus = Self {
            proposals: Proposals::new(raft.clone(), failure.clone(), parts.config.max_in_flight),
            quorum: Quorum::new(raft.clone(), acks),
            changing: Arc::default(),
            changes: without_contacts::<RT>(raft.server_metrics()),
            raft,
            id: parts.id,
            identity: identity.clone(),
            progress,
            failure,
            voting: VotingState::new(votes, is_complete),
            lease,
            silence: Silence::default(),
            transport,
            waiting: WaitingFor::default(),
            protocols: Protocols::new(parts.cluster),
            read_timeout: parts.config.election_timeout_max(),
        };
        consensus.await_state().await;
        consensus.serve(parts.spool, identity.clone(), parts.members.clone());
        consensus.spawn_leader_tasks(&parts.config, &parts.members);
        if !is_complete {
            consensus.bootstrap(parts.members, parts.marker, identity, prior, &parts.config);
        } else if let Some(lease) = earlier_lease {
            let (raft, voting) = (consensus.raft.clone(), consensus.voting.clone());
            drop(RT::spawn(wait_for_lease(raft, lease, term, voting)));
        } else if parts.members.len() == 1 && consensus.others().is_empty() {
            // The only member need not wait for openraft's timer. A failure shows as a stopped consensus.
            let _ = consensus.raft.trigger().elect(false).await;
        }
        Ok(consensus)
    }

    /// Waits until openraft has published its state. Until then, a member with a log would look like a new one.
    async fn await_state(&self) {
        let _ = self.raft.is_initialized().await;
        self.protocols.assume_earlier(&self.others());
    }

    /// Starts or joins the cluster in the background.
    fn bootstrap(
        &self,
        members: BTreeMap<MemberId, Member>,
        marker: Arc<dyn RecoveryMarker>,
        identity: Identity,
        prior: PriorState,
        config: &ConsensusConfig,
    ) {
        let bootstrap = Bootstrap {
            raft: self.raft.clone(),
            transport: Arc::clone(&self.transport),
            id: self.id,
            members,
            marker,
            voting: self.voting.clone(),
            failure: self.failure.clone(),
            identity,
            prior,
            majority_starts: config.bootstrap_majority
                || failpoint::is_enabled(Failpoint::MajorityBootstraps),
            waiting: self.waiting.clone(),
            lease: self.lease.duration(),
            named_members: Mutex::default(),
        };
        drop(RT::spawn(bootstrap.run()));
    }

    /// Serves the requests of peers.
    fn serve(
        &self,
        spool: Arc<dyn SnapshotSpool>,
        identity: Identity,
        configured: BTreeMap<MemberId, Member>,
    ) {
        let service = Arc::new(RaftService::new(
            self.raft.clone(),
            spool,
            self.voting.clone(),
            (identity, configured),
            (self.quorum.clone(), self.read_timeout),
            (self.failure.clone(), self.progress.clone()),
            self.silence.clone(),
        ));
        self.transport
            .serve(MessageKind::Consensus, Some(service.clone()));
        self.transport.serve(MessageKind::Bulk, Some(service));
    }

    /// Spawns the failover task and the leader's background tasks.
    fn spawn_leader_tasks(&self, config: &ConsensusConfig, members: &BTreeMap<MemberId, Member>) {
        let failover = LeaderFailover {
            raft: self.raft.clone(),
            transport: Arc::clone(&self.transport),
            voting: self.voting.clone(),
            id: self.id,
            configured: members.clone(),
            heartbeat: config.heartbeat(),
            lease: Duration::from_millis(config.lease_ms()),
            silence: self.silence.clone(),
        };
        drop(RT::spawn(failover.run()));
        let leadership = Leadership::new(self.clone(), config);
        drop(RT::spawn(leadership.run()));
    }
}

/// Determines the state of the log, and sets the id of the member's cluster.
async fn restore<RT, L>(
    log: &mut L,
    stored: &AppliedState,
    marker: &dyn RecoveryMarker,
    identity: &Identity,
    own: (MemberId, bool),
) -> Result<PriorState, ConsensusError>
where
    RT: AsyncRuntime,
    L: RaftLogStorage<TypeConfig<RT>>,
{
    let prior = determine(log, stored, marker, identity.cluster(), own).await?;
    restore_identity(prior, identity, stored)?;
    Ok(prior)
}

/// Restores the cluster id from either of its two copies, because one may be lost.
fn restore_identity(
    prior: PriorState,
    identity: &Identity,
    stored: &AppliedState,
) -> Result<(), ConsensusError> {
    if !prior.is_member() {
        return Ok(());
    }
    let cluster = identity.cluster().or_else(|| cluster_in(&stored.record));
    let Some(cluster) = cluster else {
        return Ok(());
    };
    let settled = identity.settle(cluster);
    settled.map_err(|error| ConsensusError::Storage(error.to_string()))
}

/// Enables voting and elections once any lease granted before the restart has expired. A leader of a later term ends
/// the wait early, because the majority that elected it rejects earlier leaders.
async fn wait_for_lease<RT: AsyncRuntime>(
    raft: Raft<TypeConfig<RT>, StateMachine>,
    lease: Duration,
    supported_term: Term,
    voting: VotingState,
) {
    let mut watch = LeaderWatch::<RT>::new(raft.server_metrics());
    let is_over = pin!(RT::sleep(lease));
    let is_obsolete = pin!(async {
        while let Some(view) = watch.leader().await {
            if view.term > supported_term {
                return;
            }
            if watch.changed().await.is_none() {
                break;
            }
        }
        std::future::pending::<()>().await;
    });
    select(is_over, is_obsolete).await;
    voting.enable();
    raft.runtime_config().elect(true);
}

fn storage_failure(failure: &Failure, fatal: &dyn std::error::Error) -> ConsensusError {
    ConsensusError::Storage(
        failure
            .get()
            .map_or_else(|| fatal.to_string(), str::to_owned),
    )
}
