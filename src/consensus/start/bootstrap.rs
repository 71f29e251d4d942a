//! Bootstraps a new cluster, or joins an existing one, for a member without a log.
//!
//! *New or lost?* A member with an empty log may belong to a new cluster, or have lost its disk. So it probes its
//! peers. If all respond and none has ever had a leader, the cluster is new, and they agree on its id (see `identity`).
//! Each initial member stores the id before it votes, and the first of them starts an election. An unreachable member
//! may be the only one with data of an existing cluster. So the bootstrap waits for all members, unless the user
//! accepts a majority.
//!
//! *Recovery.* If the cluster has had a leader, the member recovers its log from the current one. It neither votes nor
//! campaigns until that leader's log is on its disk, because it could contradict a vote that was lost with its log.
//!
//! *Disks lost during bootstrap.* Each initial member stores the id before the first leader is elected. A member with
//! the id and an unused log (see [`PriorState::Unused`]) has lost nothing, and votes at once.
//!
//! A restored backup counts as an empty log. The member with the longest log starts the cluster.
//!
//! *Peers.* The member probes the peers in its config and those that they report, because the membership may have
//! changed.
//!
//! A member that was added later never starts a cluster. Its id shows that it was added.
//!
//! *Leaders to follow.* Before it lost its log, the member may have voted for a newer leader, and then must not follow
//! an older one. So it first probes half of the voters, rounded up, who intersect every majority that its vote could
//! have completed. It rejects leaders older than the newest one that they have voted for. Any newer leader is elected
//! without this member, by a majority that has every committed entry. The recovery is marked on disk (see
//! `recovery_marker`), because a crash may interrupt it.
//!
//! *Limit.* The loss of a majority of the logs cannot be detected.

mod probes;

use super::{
    identity::{ClusterId, Identity, is_same_cluster},
    known_leaders::{newest_leader, renumbered, with_latest_membership},
    prior_state::PriorState,
    recovery_marker::RecoveryMarker,
    restored::{is_restored_entry, is_unused_backup},
    waiting::{Waiting, WaitingFor},
};
use crate::{
    adapter::StateMachine,
    failure::Failure,
    leader::voting::{Follows, VotingState},
    membership::is_initial_member,
    network::{
        message::{PROBE_TIMEOUT, Probe, Request, encode},
        peers::{MessageKind, Transport},
    },
    type_config::{LeaderId, TypeConfig},
};
use futures::future::join_all;
use openraft::{
    AsyncRuntime, Instant as _, Raft,
    async_runtime::WatchReceiver,
    errors::{InitializeError, RaftError},
};
use parking_lot::Mutex;
use praline_types::{
    LogIndex, Member, MemberId, Term,
    failpoint::{self, Failpoint},
    task::block_in_place,
};
use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
    io,
    sync::Arc,
    time::Duration,
};

/// The pause between two rounds of probes.
const ROUND_PAUSE: Duration = Duration::from_millis(5);
/// The pause before the next attempt to write to a failing disk.
const MARK_PAUSE: Duration = Duration::from_millis(100);
/// The time that a majority waits for the other members before it starts the cluster without them.
const MAJORITY_START_DELAY: Duration = Duration::from_millis(500);
/// The timeout for catching up with the leader's log, after which the leader is looked up again.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(2);
/// A cluster with at most this many entries has just started, so recovering from it needs no warning.
const FEW_ENTRIES: LogIndex = 16;

/// The message with which a member stops if its restored backup is older than the running cluster.
pub const BACKUP_SUPERSEDED: &str = "the cluster is running, so the restored backup is not needed: start this node \
    again, and it gets everything from the other members";

/// The oldest leader that a member without its log may follow.
enum LeaderFloor {
    /// The member follows this leader and newer ones.
    At(LeaderId),
    /// No cluster has started yet.
    Unstarted,
    /// openraft has stopped.
    Stopped,
}

/// Brings a member into its cluster.
pub(super) struct Bootstrap<RT: AsyncRuntime> {
    pub(super) raft: Raft<TypeConfig<RT>, StateMachine>,
    pub(super) transport: Arc<dyn Transport>,
    pub(super) id: MemberId,
    /// The members of the config.
    pub(super) members: BTreeMap<MemberId, Member>,
    pub(super) marker: Arc<dyn RecoveryMarker>,
    pub(crate) voting: VotingState,
    pub(crate) failure: Failure,
    pub(crate) identity: Identity,
    pub(super) prior: PriorState,
    /// Whether a majority of the initial members may start a new cluster.
    pub(super) majority_starts: bool,
    pub(crate) waiting: WaitingFor,
    /// The duration of a lease that this member may have granted before it lost its log.
    pub(crate) lease: Option<Duration>,
    /// The members that peers have reported.
    pub(super) named_members: Mutex<BTreeMap<MemberId, Member>>,
}

impl<RT: AsyncRuntime> Bootstrap<RT> {
    /// Starts a new cluster with the others, or joins an existing one. The future ends when the member may vote, or
    /// when openraft has stopped.
    pub(super) async fn run(self) {
        self.raft.runtime_config().elect(false);
        // A restored cluster has all members of its config from the beginning.
        let may_bootstrap = is_initial_member(self.id) || self.is_restored();
        let mut joins = self.prior == PriorState::Lost || !may_bootstrap;
        loop {
            let switches = if joins {
                self.recover().await
            } else {
                self.bootstrap().await
            };
            if !switches {
                return;
            }
            joins = !joins;
        }
    }

    /// Starts a new cluster with the other initial members. Returns `true` if a cluster already exists, which this
    /// member must join instead.
    async fn bootstrap(&self) -> bool {
        let start = RT::Instant::now();
        loop {
            let peers = self.probe_all(|peers| self.must_join(peers)).await;
            let Some(has_participated) = self.has_participated().await else {
                return false;
            };
            if has_participated && self.voting.can_vote() {
                // A leader or a candidate has already reached this member.
                self.enable_elections();
                return false;
            }
            let is_led = peers.iter().any(|(_, peer)| peer.led());
            if is_led && !self.voting.can_vote() && !self.is_unused_member(&peers) {
                if !self.is_restored() {
                    return true;
                }
                if self.must_join(&peers) {
                    self.remove_backup().await;
                    return false;
                }
                self.waiting.set(Some(self.lacking(&peers)));
                RT::sleep(ROUND_PAUSE).await;
                continue;
            }
            let is_complete = !is_led && self.is_complete(&peers, start.elapsed());
            // Without a leader, only a restored log has more than the first entry.
            let initial = peers.into_iter().filter(|(id, peer)| {
                is_initial_member(*id) || peer.status.last_log_index > Some(0)
            });
            let initial: Vec<(MemberId, Probe)> = initial.collect();
            let is_agreed = is_complete && self.agree(&initial).await;
            if (is_led || is_agreed) && !self.voting.can_vote() {
                if !self.settle().await || !self.store_marker(false).await {
                    return false;
                }
                self.voting.enable();
                continue;
            }
            if is_agreed && self.is_first(&initial) {
                self.initialize().await;
                return false;
            }
            RT::sleep(ROUND_PAUSE).await;
        }
    }

    /// Returns whether a cluster exists that this member must join. A restored backup is kept until enough voters have
    /// confirmed that the running cluster supersedes it.
    fn must_join(&self, peers: &[(MemberId, Probe)]) -> bool {
        if self.is_restored() {
            return self.newest_in_cluster(peers).is_some();
        }
        peers.iter().any(|(_, peer)| peer.led())
    }

    /// Returns whether this member belongs to the running cluster, but has never voted or followed a leader there. Such
    /// a member has nothing to recover.
    fn is_unused_member(&self, peers: &[(MemberId, Probe)]) -> bool {
        let Some(stored) = self.identity.record().cluster() else {
            return false;
        };
        let mut led = peers.iter().filter(|(_, peer)| peer.led());
        let is_own = led.all(|(_, peer)| peer.details.cluster == Some(stored));
        if self.prior == PriorState::Unused && is_own {
            self.identity.propose(stored);
            return true;
        }
        false
    }

    /// Returns whether this member has ever voted or received entries; `None` if openraft has stopped.
    async fn has_participated(&self) -> Option<bool> {
        let is_initialized = self.raft.is_initialized().await.ok()?;
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        Some(
            is_initialized && !is_unused_backup(Some(&metrics.vote), metrics.last_applied.as_ref()),
        )
    }

    fn is_restored(&self) -> bool {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        metrics.last_applied.as_ref().is_some_and(is_restored_entry)
    }

    /// Stops a member whose backup is older than the running cluster. openraft cannot undo applied entries,
    /// so the next start removes the backup (see [`is_superseded`](crate::is_superseded)).
    async fn remove_backup(&self) {
        if self.store_marker(true).await {
            self.failure.set(BACKUP_SUPERSEDED.to_owned());
            // openraft may have stopped already.
            let _ = self.raft.shutdown().await;
        }
    }

    /// Returns whether enough members have responded to start a cluster.
    fn is_complete(&self, peers: &[(MemberId, Probe)], waited: Duration) -> bool {
        let missing = self.missing(peers);
        let all = self.members.len();
        let is_majority = all.saturating_sub(missing.len()) * 2 > all;
        let is_complete = missing.is_empty()
            || (self.majority_starts && is_majority && waited >= MAJORITY_START_DELAY);
        self.waiting
            .set((!is_complete).then_some(Waiting::Members { missing }));
        is_complete
    }

    /// Returns the names of the config's members that have not responded.
    fn missing(&self, peers: &[(MemberId, Probe)]) -> Vec<String> {
        let has_responded =
            |id: &MemberId| *id == self.id || peers.iter().any(|(peer, _)| peer == id);
        let missing = self.members.iter().filter(|(id, _)| !has_responded(id));
        missing.map(|(_, member)| member.name.clone()).collect()
    }

    /// Returns whether no member has had a leader, although this member began a recovery from one. That leader lost its
    /// first entry before it was replicated.
    fn is_unstarted(&self, peers: &[(MemberId, Probe)]) -> bool {
        is_initial_member(self.id)
            && self.last_log_index() <= Some(0)
            && self.missing(peers).is_empty()
            && peers.iter().all(|(_, peer)| !peer.led())
    }

    /// Returns whether all members have the same id for the new cluster. The proposer draws an id, unless a peer that
    /// can already vote has one.
    async fn agree(&self, peers: &[(MemberId, Probe)]) -> bool {
        let is_proposer = self.is_proposer(peers);
        let taken = peers.iter().find(|(_, peer)| peer.status.votes);
        if let Some(cluster) = taken.and_then(|(_, peer)| peer.details.cluster) {
            self.identity.propose(cluster);
        } else if is_proposer && self.identity.cluster().is_none() {
            self.identity.propose(self.identity.record().draw());
        }
        let Some(own) = self.identity.cluster() else {
            return false;
        };
        let differ = peers
            .iter()
            .filter(|(_, peer)| peer.details.cluster != Some(own));
        let differ: Vec<MemberId> = differ.map(|(id, _)| *id).collect();
        if is_proposer {
            let proposals = differ.iter().map(|id| {
                let request = encode(&Request::Propose(own), 40);
                let response = self.transport.send(*id, MessageKind::Consensus, request);
                RT::timeout(PROBE_TIMEOUT, response)
            });
            // The next round shows which members have accepted the id.
            join_all(proposals).await;
        }
        differ.is_empty()
    }

    /// Returns the term of this member's vote.
    fn term(&self) -> Term {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        metrics.vote.leader_id.term
    }

    fn last_log_index(&self) -> Option<LogIndex> {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        metrics.last_log_index
    }

    /// Returns whether this member has the longest log; ties go to the lowest id. A member that has voted but has no
    /// entry ranks last, because openraft cannot initialize a cluster on it.
    fn is_proposer(&self, peers: &[(MemberId, Probe)]) -> bool {
        let rank = |id: MemberId, last: Option<LogIndex>, term: Term| {
            (last, last.is_some() || term == 0, Reverse(id))
        };
        let own = rank(self.id, self.last_log_index(), self.term());
        peers.iter().all(|(id, peer)| {
            let status = &peer.status;
            rank(*id, status.last_log_index, status.vote.leader_id.term) < own
        })
    }

    /// Returns whether this member has to start the cluster, and all others would vote for it.
    fn is_first(&self, peers: &[(MemberId, Probe)]) -> bool {
        self.is_proposer(peers) && peers.iter().all(|(_, peer)| peer.status.votes)
    }

    /// Initializes the cluster. Several members may do so safely, because they use the same membership.
    async fn initialize(&self) {
        self.voting.follow(Follows::AnyLeader);
        let initial_members: BTreeMap<MemberId, Member> = self
            .members
            .iter()
            .filter(|(id, _)| is_initial_member(**id))
            .map(|(id, member)| (*id, member.clone()))
            .collect();
        match self.raft.initialize(initial_members).await {
            Ok(()) => self.enable_elections(),
            Err(RaftError::APIError(InitializeError::NotAllowed(_))) => {
                self.enable_elections();
                if self.members.len() == 1 {
                    // A restored vote names no member, so openraft would wait for its timer, which is slow for a single node.
                    // A failure shows as a stopped consensus.
                    let _ = self.raft.trigger().elect(true).await;
                }
            }
            Err(error) => tracing::error!("cannot bootstrap the cluster: {error}"),
        }
    }

    /// Enables elections on this member.
    fn enable_elections(&self) {
        self.waiting.set(None);
        self.voting.enable();
        self.raft.runtime_config().elect(true);
    }

    /// Recovers the log from the leader of an existing cluster. Returns `true` if no cluster has started yet, so that
    /// this member has to start one with the others.
    async fn recover(&self) -> bool {
        tracing::info!("local log is missing but the cluster exists; syncing from the leader");
        // Probe the config's members too: the log may have only early entries, which lack members added later.
        let mut configured = self.members.clone();
        configured.remove(&self.id);
        self.named_members.lock().extend(configured);
        if !failpoint::is_enabled(Failpoint::RecoveryNotMarked) && !self.store_marker(true).await {
            return false;
        }
        let floor = match self.newest_leader().await {
            LeaderFloor::At(leader) => leader,
            LeaderFloor::Unstarted => {
                self.identity.forget();
                return true;
            }
            LeaderFloor::Stopped => return false,
        };
        if !self.settle().await {
            return false;
        }
        self.voting
            .follow(if failpoint::is_enabled(Failpoint::FollowsAfterDataLoss) {
                Follows::AnyLeader
            } else {
                Follows::From(floor)
            });
        loop {
            if failpoint::is_enabled(Failpoint::VotesAfterDataLoss) {
                break;
            }
            let target = |peers: &[(MemberId, Probe)]| {
                let mut peers = peers.iter().map(|(_, peer)| &peer.status);
                let leader = peers.find(|status| status.leads && status.vote.leader_id >= floor);
                leader.and_then(|status| status.last_log_index)
            };
            let peers = self.probe_all(|peers| target(peers).is_some()).await;
            if let Some(target) = target(&peers)
                && self.catches_up(target).await
            {
                if target > FEW_ENTRIES {
                    tracing::warn!(
                        entries = target,
                        "this node had no data and copied the chain of a running cluster. If it has another data \
                         directory, remove that one before it starts again: it may lack acknowledged writes. For a \
                         chain of your own, use another config"
                    );
                }
                break;
            }
            if self.is_unstarted(&peers) {
                // The other members have lost their disks too, or had disks of another cluster.
                self.identity.forget();
                return true;
            }
            if self.raft.is_initialized().await.is_err() {
                return false;
            }
            RT::sleep(ROUND_PAUSE).await;
        }
        // An earlier leader may still rely on a lease from this member.
        RT::sleep(self.lease.unwrap_or_default()).await;
        if self.store_marker(false).await {
            self.enable_elections();
            tracing::info!("caught up; voting enabled");
        }
        false
    }

    /// Stores the cluster's id. Returns `false` if openraft has stopped.
    async fn settle(&self) -> bool {
        let Some(cluster) = self.identity.cluster() else {
            return true;
        };
        self.identity.settled().is_some()
            || self
                .store("the cluster's id", || self.identity.settle(cluster))
                .await
    }

    /// Stores or removes the recovery marker. Returns `false` if openraft has stopped.
    async fn store_marker(&self, recovering: bool) -> bool {
        self.store("the recovery marker", || self.marker.set(recovering))
            .await
    }

    /// Repeats a write to the disk until it succeeds, because the disk may be full for a while. Returns `false` if
    /// openraft has stopped.
    async fn store(&self, what: &str, write: impl Fn() -> io::Result<()>) -> bool {
        let mut is_reported = false;
        while let Err(error) = block_in_place(&write) {
            // Log nothing if the data directory was removed: the program reports that and exits.
            let is_removed = error.kind() == io::ErrorKind::NotFound;
            if !is_removed && !std::mem::replace(&mut is_reported, true) {
                tracing::error!("voting stays disabled: cannot store {what}: {error}");
            }
            if self.raft.is_initialized().await.is_err() {
                return false;
            }
            RT::sleep(MARK_PAUSE).await;
        }
        true
    }

    /// Finds the newest leader that this member may have voted for, and proposes the cluster's id.
    async fn newest_leader(&self) -> LeaderFloor {
        loop {
            let peers = self
                .probe_all(|peers| self.newest_in_cluster(peers).is_some())
                .await;
            if let Some((cluster, newest)) = self.newest_in_cluster(&peers) {
                self.identity.propose(cluster);
                self.waiting.set(None);
                return LeaderFloor::At(newest);
            }
            if self.is_unstarted(&peers) {
                return LeaderFloor::Unstarted;
            }
            self.waiting.set(Some(self.lacking(&peers)));
            if self.raft.is_initialized().await.is_err() {
                return LeaderFloor::Stopped;
            }
            RT::sleep(ROUND_PAUSE).await;
        }
    }

    /// Returns the newest leader within one cluster: this member's own, or else the only one that the peers report.
    fn newest_in_cluster(&self, peers: &[(MemberId, Probe)]) -> Option<(ClusterId, LeaderId)> {
        let cluster = self.identity.settled().or_else(|| {
            let led = peers.iter().filter(|(_, peer)| peer.led());
            let clusters: BTreeSet<ClusterId> =
                led.filter_map(|(_, peer)| peer.details.cluster).collect();
            let first = clusters.first().copied()?;
            (clusters.len() == 1).then_some(first)
        })?;
        let is_in = |peer: &Probe| is_same_cluster(Some(cluster), peer.details.cluster);
        let of_cluster = peers.iter().filter(|(_, peer)| is_in(peer));
        let of_cluster: Vec<_> = of_cluster.cloned().collect();
        Some((cluster, newest_leader(&self.renumbered(&of_cluster))?))
    }

    /// Returns the peers under their ids in the latest membership.
    fn renumbered(&self, peers: &[(MemberId, Probe)]) -> Vec<(MemberId, Probe)> {
        let named_members = self.named_members.lock();
        let metrics = self.raft.server_metrics();
        let metrics = metrics.borrow_watched();
        // The log may have ids that are neither in the config nor reported by a peer.
        let known = metrics.membership_config.nodes().chain(&*named_members);
        let known = known.chain(&self.members);
        renumbered(
            peers,
            &known.map(|(id, member)| (*id, member.public_key)).collect(),
        )
    }

    /// Describes what this member waits for.
    fn lacking(&self, peers: &[(MemberId, Probe)]) -> Waiting {
        let peers = &self.renumbered(peers)[..];
        let voters: BTreeSet<MemberId> = match with_latest_membership(peers) {
            Some(peer) if !peer.status.voters.is_empty() => peer.status.voters.clone(),
            _ => self.members.keys().copied().collect(),
        };
        let has_vote_state = |id: &MemberId| {
            let mut peers = peers.iter();
            peers.any(|(peer, probe)| peer == id && probe.status.votes)
        };
        let missing: Vec<MemberId> = voters
            .iter()
            .copied()
            .filter(|id| *id != self.id && !has_vote_state(id))
            .collect();
        let others = voters.iter().filter(|id| **id != self.id).count();
        let needed = voters.len().div_ceil(2);
        let has_responded = |id: &MemberId| peers.iter().any(|(peer, _)| peer == id);
        let are_empty = !missing.is_empty() && missing.iter().all(has_responded);
        let named_members = self.named_members.lock();
        let name = |id: &MemberId| {
            let member = self.members.get(id).or_else(|| named_members.get(id));
            member.map_or_else(|| format!("member {id}"), |member| member.name.clone())
        };
        Waiting::Voters {
            missing: missing.iter().map(name).collect(),
            needed: needed.saturating_sub(others - missing.len()).max(1),
            are_empty,
        }
    }

    /// Waits until the log is applied and durable up to `target`; returns `false` on timeout. Both are checked, because
    /// entries can be applied before they are synced.
    async fn catches_up(&self, target: LogIndex) -> bool {
        let caught_up = async {
            let mut applied = self.raft.watch_apply_progress();
            let applied = applied.wait_until(|log_id| log_id.is_some_and(|id| id.index >= target));
            let applied = applied.await.ok()?;
            let mut synced = self.raft.watch_log_progress();
            let synced = synced.wait_until(|point| {
                point
                    .as_ref()
                    .is_some_and(|point| point.last_log_id >= applied)
                    || failpoint::is_enabled(Failpoint::RecoveryNotSynced)
            });
            synced.await.ok()
        };
        matches!(RT::timeout(CATCH_UP_TIMEOUT, caught_up).await, Ok(Some(_)))
    }
}
