//! Serves `GET /metrics`: this node's metrics in the text format of `OpenMetrics`, for Prometheus.
//!
//! Calls are counted here; all other values are read at scrape time. Names follow geth and reth (with underscores), and
//! hashicorp/raft for the consensus. Network and Raft log metrics are passed in as [`Collector`]s. Clients cannot
//! raise the number of series without bound.

mod chain;
mod named;

use super::usage::Usage;
use praline_replica::api::Backend;
use prometheus_client::{
    collector::Collector,
    encoding::{EncodeLabelSet, text},
    metrics::{counter::Counter, family::Family, histogram::Histogram},
    registry::Registry,
};
use std::{collections::HashMap, fmt, sync::Arc, time::Duration};

/// Histogram buckets in seconds, from cached responses (a few microseconds) to writes during a fault.
const SECONDS: [f64; 12] = [
    0.000_05, 0.000_2, 0.001, 0.002, 0.005, 0.01, 0.025, 0.1, 0.25, 1.0, 2.5, 10.0,
];

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct OfMethod {
    method: &'static str,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct OfOutcome {
    method: &'static str,
    outcome: &'static str,
}

/// The counters of the methods.
struct MethodMetrics {
    succeeded: Counter,
    failed: Counter,
    seconds: Histogram,
}

/// The metrics of a node.
#[derive(derive_more::Debug)]
#[debug("Metrics")]
pub(crate) struct Metrics {
    registry: Registry,
    methods: HashMap<&'static str, MethodMetrics>,
}

impl Metrics {
    /// Creates the metrics of a server. `names` are the methods, and `more` the metrics of other parts.
    pub(crate) fn new(
        names: impl Iterator<Item = &'static str>,
        backend: Arc<dyn Backend>,
        usage: Arc<Usage>,
        more: Vec<Box<dyn Collector>>,
    ) -> Self {
        let mut registry = Registry::with_prefix("praline");
        let calls = Family::<OfOutcome, Counter>::default();
        let seconds = Family::<OfMethod, Histogram, _>::new_with_constructor(new_histogram);
        let methods = names
            .map(|method| {
                let counter = |outcome| {
                    let labels = OfOutcome { method, outcome };
                    calls.get_or_create(&labels).clone()
                };
                let of_method = MethodMetrics {
                    succeeded: counter("success"),
                    failed: counter("failure"),
                    seconds: seconds.get_or_create(&OfMethod { method }).clone(),
                };
                (method, of_method)
            })
            .collect();
        // The format adds `_total` to counters.
        registry.register("rpc_requests", "Calls, by method and outcome", calls);
        registry.register(
            "rpc_duration_seconds",
            "Time from a call to its response, writes included",
            seconds,
        );
        registry.register_collector(Box::new(named::NamedCollector(Arc::clone(&backend))));
        registry.register_collector(Box::new(chain::ChainCollector(backend)));
        registry.register_collector(Box::new(chain::UsageCollector(usage)));
        for collector in more {
            registry.register_collector(collector);
        }
        Self { registry, methods }
    }

    /// Records a completed call.
    pub(crate) fn called(&self, method: &str, succeeded: bool, took: Duration) {
        let Some(metrics) = self.methods.get(method) else {
            return;
        };
        let counter = if succeeded {
            &metrics.succeeded
        } else {
            &metrics.failed
        };
        counter.inc();
        metrics.seconds.observe(took.as_secs_f64());
    }

    /// Returns the text of all metrics.
    pub(crate) fn page(&self) -> Result<String, fmt::Error> {
        let mut page = String::new();
        text::encode(&mut page, &self.registry)?;
        Ok(page)
    }
}

fn new_histogram() -> Histogram {
    Histogram::new(SECONDS)
}

#[cfg(test)]
mod tests;
