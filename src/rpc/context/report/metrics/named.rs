//! Reads the metrics of the named chains at scrape time.
//!
//! *Invariant.* Clients choose the names of chains, so only the most expensive ones get series of their own.

use super::chain::{count, gauge, number};
use praline_replica::{api::Backend, chains::ChainCost};
use prometheus_client::{
    collector::Collector,
    encoding::{DescriptorEncoder, EncodeMetric as _, MetricEncoder},
    metrics::{MetricType, counter::ConstCounter, gauge::ConstGauge},
};
use std::{cmp::Reverse, fmt, sync::Arc};

/// The number of chains with a series in each metric.
const SERIES_MAX: usize = 32;

/// A metric's name after its prefix, its help, its type and its value.
type Measure = (
    &'static str,
    &'static str,
    MetricType,
    fn(&ChainCost) -> u64,
);

#[rustfmt::skip]
const MEASURES: [Measure; 5] = [
    ("memory_bytes", "The estimated memory", MetricType::Gauge, |cost| cost.memory_bytes),
    ("disk_bytes", "The stored size", MetricType::Gauge, |cost| cost.disk_bytes),
    ("requests", "The calls to this node", MetricType::Counter, |cost| cost.requests),
    ("gas_used", "The gas in the blocks", MetricType::Counter, |cost| cost.gas_used),
    ("upstream_calls", "The reads from upstream networks", MetricType::Counter, |cost| cost.upstream_calls),
];

/// Collects the metrics of the named chains beside a main chain.
#[derive(Debug)]
pub(super) struct NamedCollector(pub(super) Arc<dyn Backend>);

impl Collector for NamedCollector {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let Some(chains) = self.0.chains() else {
            return Ok(());
        };
        let (totals, mut costs) = (chains.totals(), Vec::from_iter(chains.costs()));
        for (name, help, value) in [
            ("named_chains", "The named chains", count(totals.count)),
            (
                "named_chains_awake",
                "The named chains in this node's memory",
                count(totals.awake),
            ),
            (
                "named_chains_memory_limit_bytes",
                "The budget for their memory",
                number(totals.memory_bytes_max),
            ),
            (
                "named_chains_disk_limit_bytes",
                "The budget for their stored size",
                number(totals.disk_bytes_max),
            ),
        ] {
            gauge(&mut encoder, name, help, value)?;
        }
        for (name, help, kind, of) in MEASURES {
            let write = |cost: &ChainCost, metric: MetricEncoder<'_>| match kind {
                MetricType::Counter => ConstCounter::new(of(cost)).encode(metric),
                _ => ConstGauge::new(number(of(cost))).encode(metric),
            };
            let (sum, each) = (
                format!("named_chains_{name}"),
                format!("named_chain_{name}"),
            );
            write(
                &totals.cost,
                encoder.encode_descriptor(
                    &sum,
                    &format!("{help}, for all named chains"),
                    None,
                    kind,
                )?,
            )?;
            let help = format!("{help}, for the {SERIES_MAX} named chains with the most");
            let mut family = encoder.encode_descriptor(&each, &help, None, kind)?;
            costs.sort_by_key(|(_, (cost, _))| Reverse(of(cost)));
            for (chain, (cost, _)) in costs.iter().take(SERIES_MAX) {
                write(cost, family.encode_family(&[("chain", chain.as_str())])?)?;
            }
        }
        Ok(())
    }
}
