//! Serves the paths for load balancers and Prometheus.

use super::{
    parts::Parts,
    response::{JSON, TEXT, plain, text},
};
use crate::{
    context::{node::Node, report::metrics::Metrics},
    server::{gateway::wire, shared::Shared},
};
use hyper::{Response, StatusCode, header::HeaderValue};
use praline_replica::{api::ClusterStatus, faults::EdgeFault};

/// The path for load balancers.
pub(super) const HEALTH: &str = "/healthz";

/// The path for Prometheus.
pub(super) const METRICS: &str = "/metrics";

/// The path of the readiness probe.
pub(super) const READY: &str = "/readyz";

/// The query for load balancers. A shortage concerns all members, which still serve reads and
/// resets.
const WITHOUT_MEMORY: &str = "exclude=memory";

const OPENMETRICS: HeaderValue =
    HeaderValue::from_static("application/openmetrics-text; version=1.0.0; charset=utf-8");

/// The maximum number of entries by which a ready node may lag.
const READY_LAG_MAX: u64 = 100;

/// Reports whether the node can serve reads and writes: it must have a majority, a leader, few
/// entries left to apply, the chains of its config, memory, and no injected fault.
pub(super) fn ready(shared: &Shared, query: Option<&str>) -> Response<Parts> {
    let context = shared.main();
    let status = context.backend.status();
    let problem = problem_with_cluster(shared, &status);
    if query == Some(wire::PROBE_QUERY) {
        context
            .node
            .journal
            .note_gateway(context.node.host.uptime());
        let leader = status
            .members
            .into_iter()
            .find(|member| Some(member.id) == status.leader);
        let report = wire::Report {
            cluster: context.backend.cluster_id(),
            name: status.name,
            leader: leader.map(|leader| leader.member.name),
            problem,
            clock: Some(shared.leases.clock()),
        };
        return plain(
            StatusCode::OK,
            serde_json::to_vec(&report).unwrap_or_default().into(),
            Some(JSON),
        );
    }

    let shortage = || {
        let shortage = context
            .backend
            .memory_shortage()
            .filter(|_| query != Some(WITHOUT_MEMORY))?;
        Some(format!("writes are blocked, because {shortage}"))
    };
    let creation = || {
        let name = context.backend.chains()?.awaited()?;
        Some(format!("the chain `{name}` is being created"))
    };
    match problem.or_else(creation).or_else(shortage) {
        Some(problem) => plain(
            StatusCode::SERVICE_UNAVAILABLE,
            format!("{problem}\n").into(),
            Some(TEXT),
        ),
        None => text(StatusCode::OK, "ready\n"),
    }
}

fn problem_with_cluster(shared: &Shared, status: &ClusterStatus) -> Option<String> {
    let lag = status.commit_index.saturating_sub(status.applied_index);
    let node = &shared.main().node;
    if let Some(fault) = injected_fault(node) {
        Some(fault)
    } else if let Some(isolation) = node.isolation() {
        Some(isolation.reason)
    } else if status.leader.is_none() || node.peers().is_some_and(|peers| !peers.has_contact()) {
        Some("no leader is known".to_owned())
    } else {
        (lag > READY_LAG_MAX || lacks_filters(shared)).then(|| "catching up".to_owned())
    }
}

/// Describes the injected fault that a client's request would meet.
fn injected_fault(node: &Node) -> Option<String> {
    let faults = node.faults.as_ref()?.faults();
    let effect = match faults.edge() {
        Some(EdgeFault::Status(status)) => format!("answers with status {status}"),
        Some(EdgeFault::CloseWebSockets) => "closes WebSockets".to_owned(),
        _ if faults.hold_clients() => "holds requests back".to_owned(),
        _ => return None,
    };
    Some(format!("an injected fault {effect}"))
}

/// Returns whether a restart of the other members could still end the filters of a named chain.
fn lacks_filters(shared: &Shared) -> bool {
    let main = shared.main();
    main.node.peers().is_some()
        && !shared
            .has_filters_of_chains
            .load(std::sync::atomic::Ordering::Relaxed)
        && main.backend.chains().is_some()
        && main.backend.local().catalogue().iter().next().is_some()
}

pub(super) fn metrics(shared: &Shared) -> Response<Parts> {
    let metrics = shared.main().node.metrics.as_ref();
    match metrics.map(Metrics::page) {
        Some(Ok(page)) => plain(StatusCode::OK, page.into(), Some(OPENMETRICS)),
        _ => text(StatusCode::NOT_FOUND, "This server keeps no metrics.\n"),
    }
}
