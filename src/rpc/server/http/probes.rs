//! Serves the paths for load balancers and Prometheus.

use super::{
    parts::Parts,
    response::{TEXT, plain, text},
};
use crate::{context::report::metrics::Metrics, server::shared::Shared};
use hyper::{Response, StatusCode, header::HeaderValue};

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
/// entries left to apply, and memory.
pub(super) fn ready(shared: &Shared, query: Option<&str>) -> Response<Parts> {
    let status = shared.main().backend.status();
    let lag = status.commit_index.saturating_sub(status.applied_index);
    let node = &shared.main().node;
    if let Some(isolation) = node.isolation() {
        plain(
            StatusCode::SERVICE_UNAVAILABLE,
            format!("{}\n", isolation.reason).into(),
            Some(TEXT),
        )
    } else if status.leader.is_none() || node.peers().is_some_and(|peers| !peers.has_contact()) {
        text(StatusCode::SERVICE_UNAVAILABLE, "no leader is known\n")
    } else if lag > READY_LAG_MAX || lacks_filters(shared) {
        text(StatusCode::SERVICE_UNAVAILABLE, "catching up\n")
    } else if query != Some(WITHOUT_MEMORY)
        && let Some(shortage) = shared.main().backend.memory_shortage()
    {
        plain(
            StatusCode::SERVICE_UNAVAILABLE,
            format!("writes are blocked, because {shortage}\n").into(),
            Some(TEXT),
        )
    } else {
        text(StatusCode::OK, "ready\n")
    }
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
