//! Probes the members, chooses the one that gets the requests, and reports each change.
//!
//! Only a probe decides that a member is frozen or cut off, so a request may take any time. The
//! choice stays until that member fails, because branches and recent failures live in its memory.

use super::{
    attempts::Attempts,
    forward::Route,
    wire::{self, LEASE_TIME, Lease, PROBE_QUERY, Report, Ticket},
};
use alloy::primitives::B256;
use futures::future::join_all;
use http_body_util::{BodyExt as _, Limited};
use praline_types::majority;
use std::{error::Error, io, iter::successors, sync::Arc, time::Duration};
use tokio::{
    sync::watch,
    time::{Instant, timeout},
};

const PROBE_PERIOD: Duration = Duration::from_millis(200);
/// The time after which a member that has not answered a probe counts as frozen.
const PROBE_LIMIT: Duration = Duration::from_millis(1500);
/// The longest round trip at which a lease always arrives in time. A member's reading is up to two
/// round trips and one period old when a request brings it back.
const ROUND_TRIP_MAX: Duration = LEASE_TIME
    .saturating_sub(PROBE_PERIOD)
    .checked_div(2)
    .expect("2 is not 0");
/// The number of probes in a row that must be slower, so that a hiccup is not reported.
const SLOW_PROBES: u32 = 3;
const REPORT_BYTES_MAX: usize = 16 << 10;
/// The time without a ready member after which requests stop waiting for one.
const OUTAGE_AFTER: Duration = Duration::from_secs(5);
/// The time for which the branches and chaos URLs of a frozen member wait for it.
const STALL_LIMIT: Duration = Duration::from_secs(30);

/// The way to a member.
#[derive(Debug)]
pub struct GatewayMember {
    /// Its scheme, host and port.
    pub origin: String,
    /// A client that follows no redirect.
    pub client: reqwest::Client,
}

/// Why a gateway does not start.
#[derive(Debug, thiserror::Error)]
pub enum GatewayError {
    /// Two URLs lead to different chains.
    #[error("{0} and {1} belong to different clusters; name the members of one cluster")]
    DifferentClusters(String, String),
}

/// Why a probe has brought no report.
#[derive(Debug)]
struct ProbeFailure {
    /// The description for the terminal.
    reason: String,
    /// Whether nothing listens at the member's port.
    is_refused: bool,
    is_timeout: bool,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
enum Health {
    Ready,
    /// The member lacks a majority, but can still serve its status, its page and its branches.
    Responding,
    #[default]
    Unusable,
}

#[derive(Clone, Debug, Default)]
struct Observed {
    health: Health,
    name: Option<String>,
    cluster: Option<B256>,
    /// Whether its port is closed.
    is_stopped: bool,
    /// Since when its probes have timed out.
    silent_since: Option<Instant>,
    /// Whether it is silent, but not yet for [`STALL_LIMIT`].
    is_stalled: bool,
    /// Why it could not serve the chain at the last probe.
    problem: Option<String>,
    problem_since: Option<Instant>,
    is_reported_missing: bool,
    /// The number of its last answers that took longer than [`ROUND_TRIP_MAX`].
    slow_probes: u32,
}

#[derive(Debug)]
struct View {
    members: Vec<Observed>,
    cluster: Option<B256>,
    chosen: usize,
    is_choice_reported: bool,
    leader: Option<String>,
    last_ready: Instant,
    is_outage: bool,
}

#[derive(derive_more::Debug)]
pub(super) struct Members {
    pub(super) all: Vec<GatewayMember>,
    /// The attempts at each of these members.
    pub(super) attempts: Vec<Attempts>,
    view: watch::Sender<View>,
    #[debug(skip)]
    print: Box<dyn Fn(&str) + Send + Sync>,
}

impl Members {
    pub(super) async fn start(
        all: Vec<GatewayMember>,
        print: Box<dyn Fn(&str) + Send + Sync>,
    ) -> Result<Arc<Self>, GatewayError> {
        let attempts: Vec<_> = all.iter().map(|_| Attempts::new()).collect();
        let probes = all.iter().zip(&attempts);
        let reports = join_all(probes.map(|(member, attempts)| member.probe(attempts))).await;
        let mut clusters = (all.iter().zip(&reports)).filter_map(|(member, report)| {
            Some((member.origin.clone(), report.as_ref().ok()?.cluster?))
        });
        if let Some((first, cluster)) = clusters.next()
            && let Some((other, _)) = clusters.find(|(_, other)| *other != cluster)
        {
            return Err(GatewayError::DifferentClusters(first, other));
        }

        let view = watch::Sender::new(View {
            members: vec![Observed::default(); all.len()],
            cluster: None,
            chosen: 0,
            is_choice_reported: false,
            leader: None,
            last_ready: Instant::now(),
            is_outage: false,
        });
        let members = Arc::new(Self {
            all,
            attempts,
            view,
            print,
        });
        for (index, report) in reports.into_iter().enumerate() {
            members.observe(index, report);
            let members = Arc::clone(&members);
            tokio::spawn(async move {
                let attempts = &members.attempts[index];
                loop {
                    drop(timeout(PROBE_PERIOD, attempts.wants_probe.notified()).await);
                    let began = Instant::now();
                    let report = members.all[index].probe(attempts).await;
                    let is_slow = report.is_ok() && began.elapsed() > ROUND_TRIP_MAX;
                    members.observe(index, report);
                    members.note_speed(index, is_slow);
                }
            });
        }
        Ok(members)
    }

    fn observe(&self, index: usize, report: Result<Report, ProbeFailure>) {
        let summary = |view: &View| {
            let member = &view.members[index];
            (
                member.health,
                member.is_stalled,
                view.cluster,
                view.is_outage,
            )
        };
        self.view.send_if_modified(|view| {
            let before = summary(view);
            view.members[index].note_silence(report.as_ref().err());
            view.identify(index, report.as_ref().ok(), &self.print);
            let report = report.map_err(|failure| failure.reason);
            view.judge(index, &self.all[index].origin, report, &self.print);
            view.choose(&self.print);
            before != summary(view)
        });
    }

    fn note_speed(&self, index: usize, is_slow: bool) {
        self.view.send_if_modified(|view| {
            let member = &mut view.members[index];
            member.slow_probes = if is_slow {
                member.slow_probes.saturating_add(1)
            } else {
                0
            };
            if member.slow_probes == SLOW_PROBES {
                (self.print)(&too_slow(member.name.as_deref().unwrap_or_default()));
            }
            false
        });
    }

    /// Returns the id of the cluster, once a member has told it.
    pub(super) fn cluster(&self) -> Option<B256> {
        self.view.borrow().cluster
    }

    /// Returns whether no member has been ready for longer than an election takes.
    pub(super) fn is_outage(&self) -> bool {
        self.view.borrow().is_outage
    }

    /// Returns what a running member says about an outage, for the clients' errors.
    pub(super) fn explanation(&self) -> Option<String> {
        let view = self.view.borrow();
        let running = view
            .members
            .iter()
            .filter(|member| member.cluster.is_some());
        let member = running.min_by_key(|member| member.health)?;
        let name = member.name.as_deref()?;
        if member.cluster != view.cluster {
            return Some(other_cluster(name));
        }
        if member.problem.is_none() && member.slow_probes >= SLOW_PROBES {
            return Some(too_slow(name));
        }
        Some(format!("{name} says: {}", member.problem.as_deref()?))
    }

    /// Waits until a member is ready, or the outage is certain.
    pub(super) async fn until_ready_or_outage(&self) {
        let mut views = self.view.subscribe();
        drop(
            views
                .wait_for(|view| view.is_outage || view.first_ready().is_some())
                .await,
        );
    }

    /// Returns whether a member is frozen, and may soon be back with its branches.
    pub(super) fn has_stalled(&self) -> bool {
        self.view
            .borrow()
            .members
            .iter()
            .any(|member| member.is_stalled)
    }

    /// Resolves when it no longer makes sense to wait for a member's branches.
    pub(super) fn gone(&self, index: usize) -> impl Future<Output = ()> + use<> {
        let mut views = self.view.subscribe();
        let is_gone =
            move |view: &View| view.is_lost(index, false) && !view.members[index].is_stalled;
        async move { drop(views.wait_for(is_gone).await) }
    }

    /// Returns the members that are worth a try, the best one first.
    pub(super) fn candidates(&self) -> Vec<usize> {
        let view = self.view.borrow();
        let mut usable: Vec<_> = (0..self.all.len())
            .filter(|index| view.members[*index].health != Health::Unusable)
            .collect();
        usable.sort_by_key(|index| (view.members[*index].health, *index != view.chosen));
        usable
    }

    /// Begins an attempt at a member; see [`Ticket::last_repeated`].
    pub(super) fn route(&self, cluster: B256, member: usize, last_repeated: Option<u64>) -> Route {
        let ticket = Ticket {
            attempt: self.attempts[member].next_number(),
            last_repeated,
            can_move: self.has_ready(),
        };
        Route {
            cluster,
            member,
            ticket,
        }
    }

    /// Gives an attempt up; see [`Attempts::revoke`].
    pub(super) async fn revoke(&self, route: Route, is_disconnected: bool) {
        let attempts = &self.attempts[route.member];
        attempts.revoke(route.ticket.attempt, is_disconnected).await;
    }

    pub(super) fn has_ready(&self) -> bool {
        self.view.borrow().first_ready().is_some()
    }

    /// Returns whether it no longer makes sense to wait for a member.
    pub(super) fn is_lost(&self, index: usize, needs_majority: bool) -> bool {
        self.view.borrow().is_lost(index, needs_majority)
    }

    /// Resolves when a member [is lost](Self::is_lost).
    pub(super) fn lost(
        &self,
        index: usize,
        needs_majority: bool,
    ) -> impl Future<Output = ()> + use<> {
        let mut views = self.view.subscribe();
        let is_lost = move |view: &View| view.is_lost(index, needs_majority);
        async move { drop(views.wait_for(is_lost).await) }
    }
}

impl Observed {
    fn note_silence(&mut self, failure: Option<&ProbeFailure>) {
        self.is_stopped = failure.is_some_and(|failure| failure.is_refused);
        if failure.is_some_and(|failure| failure.is_timeout) {
            let since = self.silent_since.get_or_insert_with(Instant::now);
            self.is_stalled = since.elapsed() < STALL_LIMIT;
        } else {
            self.silent_since = None;
            self.is_stalled = false;
        }
    }
}

fn too_slow(name: &str) -> String {
    format!(
        "{name} takes longer than {} ms to answer the gateway, so requests to it may stall or \
         fail; run the gateway closer to it",
        ROUND_TRIP_MAX.as_millis()
    )
}

fn other_cluster(name: &str) -> String {
    format!(
        "{name} belongs to another cluster; to use that one, restart the gateway with its members"
    )
}

impl View {
    fn is_lost(&self, index: usize, needs_majority: bool) -> bool {
        match self.members[index].health {
            Health::Ready => false,
            Health::Responding => needs_majority && self.first_ready().is_some(),
            Health::Unusable => self.is_outage || self.first_ready().is_some(),
        }
    }

    fn first_ready(&self) -> Option<usize> {
        self.members
            .iter()
            .position(|member| member.health == Health::Ready)
    }

    /// Follows the members to a new cluster, as after a restart without any data. That takes a
    /// majority of them, or a smaller working cluster while all the others are stopped.
    fn identify(&mut self, index: usize, report: Option<&Report>, print: &impl Fn(&str)) {
        let cluster = report.and_then(|report| report.cluster);
        let earlier = std::mem::replace(&mut self.members[index].cluster, cluster);
        self.cluster = self.cluster.or(cluster);
        let Some(report) = report else { return };
        self.members[index].name = Some(report.name.clone());
        if cluster.is_none() || cluster == self.cluster {
            return;
        }

        let (agreeing, others): (Vec<_>, Vec<_>) = self
            .members
            .iter()
            .partition(|member| member.cluster == cluster);
        let is_only_one = report.problem.is_none() && others.iter().all(|other| other.is_stopped);
        if is_only_one || agreeing.len() >= majority(self.members.len()) {
            self.cluster = cluster;
            print("The members have started a new cluster, which the gateway now serves");
        } else if earlier != cluster {
            print(&other_cluster(&report.name));
        }
    }

    fn judge(
        &mut self,
        index: usize,
        origin: &str,
        report: Result<Report, String>,
        print: &impl Fn(&str),
    ) {
        let member = &mut self.members[index];
        let report = report.and_then(|report| match report.cluster {
            None => Err("it is waiting for the other members".to_owned()),
            other if other != self.cluster => Err("it belongs to another cluster".to_owned()),
            _ => Ok(report),
        });
        let (health, problem, leader) = match report {
            Err(problem) => (Health::Unusable, Some(problem), None),
            Ok(report) => {
                let health = report
                    .problem
                    .as_ref()
                    .map_or(Health::Ready, |_| Health::Responding);
                (health, report.problem, report.leader)
            }
        };

        // Every member lacks a leader for a moment during an election, which is no reason to move.
        member.problem.clone_from(&problem);
        let since = member.problem_since.take().unwrap_or_else(Instant::now);
        if problem.is_some() {
            member.problem_since = Some(since);
        }
        let is_brief = since.elapsed() < PROBE_PERIOD;
        if health == Health::Responding && member.health == Health::Ready && is_brief {
            return;
        }
        member.health = health;

        let name = member.name.as_deref().unwrap_or(origin);
        match (
            std::mem::replace(&mut member.is_reported_missing, problem.is_some()),
            problem,
        ) {
            (false, Some(problem)) => print(&format!("{name} is unavailable: {problem}")),
            (true, None) => print(&format!("{name} is ready")),
            _ => {}
        }
        if let Some(leader) =
            leader.filter(|leader| index == self.chosen && self.leader.as_ref() != Some(leader))
        {
            print(&format!("{leader} leads"));
            self.leader = Some(leader);
        }
    }

    fn choose(&mut self, print: &impl Fn(&str)) {
        if let Some(ready) = self.first_ready() {
            self.last_ready = Instant::now();
            if self.members[self.chosen].health != Health::Ready || !self.is_choice_reported {
                self.is_choice_reported = true;
                self.chosen = ready;
                let name = self.members[ready].name.as_deref().unwrap_or_default();
                print(&format!("Requests now go to {name}"));
            }
        }
        self.is_outage = self.last_ready.elapsed() > OUTAGE_AFTER;
    }
}

impl GatewayMember {
    /// Sends the member its lease, and renews that with the member's report.
    async fn probe(&self, attempts: &Attempts) -> Result<Report, ProbeFailure> {
        let lease = attempts.lease();
        let report = self.report(&lease).await;
        match &report {
            Ok(report) => attempts.renew(&lease, report.clock),
            Err(failure) => attempts.note_failed_probe(failure.is_refused),
        }
        report
    }

    async fn report(&self, lease: &Lease) -> Result<Report, ProbeFailure> {
        let request = self
            .client
            .get(format!("{}/readyz?{PROBE_QUERY}", self.origin))
            .header(wire::LEASE, wire::to_header(lease));
        let response = request
            .timeout(PROBE_LIMIT)
            .send()
            .await
            .map_err(|error| ProbeFailure::of(&error))?;
        let status = response.status();
        let body = Limited::new(reqwest::Body::from(response), REPORT_BYTES_MAX)
            .collect()
            .await;
        let body = body.map_err(|error| ProbeFailure::of(&*error))?.to_bytes();
        serde_json::from_slice(&body).map_err(|_| ProbeFailure {
            reason: match status.as_u16() {
                403 => {
                    "it refuses this host name; add the name to its `--allowed-hosts`".to_owned()
                }
                _ => {
                    format!("it answers with status {status}, but not as Praline 0.9 or later does")
                }
            },
            is_refused: false,
            is_timeout: false,
        })
    }
}

impl ProbeFailure {
    fn of(error: &(dyn Error + 'static)) -> Self {
        let causes = successors(Some(error), |&error| error.source());
        let root_cause = causes.last().unwrap_or(error);
        let kind = root_cause.downcast_ref().map(io::Error::kind);
        Self {
            reason: root_cause.to_string(),
            is_refused: kind == Some(io::ErrorKind::ConnectionRefused),
            is_timeout: error.downcast_ref().is_some_and(reqwest::Error::is_timeout),
        }
    }
}
