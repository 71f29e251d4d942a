//! Reads the metrics of the chain, the pool and the cluster at scrape time.

use crate::context::report::usage::{Usage, first_block};
use praline_replica::{
    api::{Backend, ClusterStatus},
    peers::Peers,
};
use praline_types::Role;
use prometheus_client::{
    collector::Collector,
    encoding::{DescriptorEncoder, EncodeMetric as _},
    metrics::gauge::ConstGauge,
};
use std::{fmt, sync::Arc};

/// Collects the metrics of a backend.
#[derive(Debug)]
pub(super) struct ChainCollector(pub(super) Arc<dyn Backend>);

/// Converts to the format's signed 64-bit numbers.
pub(super) fn number(value: u64) -> i64 {
    i64::try_from(value).unwrap_or(i64::MAX)
}

pub(super) fn count(value: usize) -> i64 {
    i64::try_from(value).unwrap_or(i64::MAX)
}

impl Collector for ChainCollector {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let chain = self.0.local();
        let head = number(chain.head().header.number);
        let pending = chain.pool().pending_len();
        let queued = chain.pool().len() - pending;
        let status = self.0.status();
        for (name, help, value) in [
            ("chain_head_block", "The number of the newest block", head),
            (
                "chain_safe_block",
                "The number of the block `safe`",
                number(chain.safe_number()),
            ),
            (
                "chain_finalized_block",
                "The number of the block `finalized`",
                number(chain.finalized_number()),
            ),
            (
                "txpool_pending",
                "Transactions that the next block may include",
                count(pending),
            ),
            (
                "txpool_queued",
                "Transactions that wait for an earlier nonce",
                count(queued),
            ),
            (
                "consensus_term",
                "The current term of this node",
                number(status.term),
            ),
            (
                "consensus_commit_index",
                "The commit index of this node",
                number(status.commit_index),
            ),
            (
                "consensus_applied_index",
                "The last index that this node has applied",
                number(status.applied_index),
            ),
            (
                "consensus_has_leader",
                "1 if this node has a leader",
                i64::from(status.leader.is_some()),
            ),
        ] {
            gauge(&mut encoder, name, help, value)?;
        }
        let first = number(first_block(&*self.0));
        gauge(
            &mut encoder,
            "chain_first_block",
            "The number of the first kept block",
            first,
        )?;
        let snapshots = count(chain.snapshot_count());
        gauge(
            &mut encoder,
            "chain_snapshots",
            "Snapshots to which the chain can revert",
            snapshots,
        )?;
        contact(&mut encoder, &status, &*self.0)?;
        roles(&mut encoder, &status)?;
        members(&mut encoder, &status)
    }
}

/// Collects what a node uses beside its chain.
#[derive(Debug)]
pub(super) struct UsageCollector(pub(super) Arc<Usage>);

impl Collector for UsageCollector {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let (disk, branches) = (self.0.disk(), self.0.branches());
        let used = disk.map(|disk| number(disk.used_bytes));
        let free = disk.and_then(|disk| disk.free_bytes).map(number);
        let is_low = disk.map(|disk| i64::from(disk.is_low));
        for (name, help, value) in [
            (
                "branches",
                "The branches of this node",
                Some(count(branches.count)),
            ),
            (
                "branch_bytes",
                "The memory of all branches",
                Some(count(branches.bytes)),
            ),
            ("disk_used_bytes", "The size of the data directory", used),
            ("disk_free_bytes", "The room on its file system", free),
            ("disk_low", "1 if the node warns of too little room", is_low),
        ] {
            if let Some(value) = value {
                gauge(&mut encoder, name, help, value)?;
            }
        }
        Ok(())
    }
}

pub(super) fn gauge(
    encoder: &mut DescriptorEncoder<'_>,
    name: &str,
    help: &str,
    value: i64,
) -> fmt::Result {
    let gauge = ConstGauge::new(value);
    let metric = encoder.encode_descriptor(name, help, None, gauge.metric_type())?;
    gauge.encode(metric)
}

fn contact(
    encoder: &mut DescriptorEncoder<'_>,
    status: &ClusterStatus,
    backend: &dyn Backend,
) -> fmt::Result {
    let (warnings, peers) = (count(backend.warnings().len()), backend.peers());
    gauge(
        encoder,
        "warnings",
        "Wrong clocks, low memory, and pruning that waits after a jump of time",
        warnings,
    )?;
    let peers = peers.as_ref();
    let has_contact = i64::from(peers.is_none_or(Peers::has_contact));
    gauge(
        encoder,
        "consensus_has_majority",
        "1 if this node has contact with a majority",
        has_contact,
    )?;
    let (kind, help) = (
        ConstGauge::new(0_i64).metric_type(),
        "By how much the member's clock is ahead of the cluster's time",
    );
    let mut family = encoder.encode_descriptor("clock_offset_seconds", help, None, kind)?;
    for member in &status.members {
        if let Some(offset_ms) = peers.and_then(|peers| peers.clock_offset_ms(member.id)) {
            let gauge = ConstGauge::new(offset_ms.saturating_add(500).div_euclid(1000));
            gauge.encode(family.encode_family(&[("peer", member.member.name.as_str())])?)?;
        }
    }
    Ok(())
}

/// Writes one metric for each role, with 1 for the current one, so that graphs show changes.
fn roles(encoder: &mut DescriptorEncoder<'_>, status: &ClusterStatus) -> fmt::Result {
    let kind = ConstGauge::new(0_i64).metric_type();
    let mut family =
        encoder.encode_descriptor("consensus_role", "The role of this node", None, kind)?;
    for (role, name) in [
        (Role::Leader, "leader"),
        (Role::Follower, "follower"),
        (Role::Candidate, "candidate"),
        (Role::Learner, "learner"),
    ] {
        let gauge = ConstGauge::new(i64::from(status.role == role));
        gauge.encode(family.encode_family(&[("role", name)])?)?;
    }
    Ok(())
}

fn members(encoder: &mut DescriptorEncoder<'_>, status: &ClusterStatus) -> fmt::Result {
    let kind = ConstGauge::new(0_i64).metric_type();
    let help = "1 if this node has a live connection to the member";
    let mut family = encoder.encode_descriptor("consensus_peer_reachable", help, None, kind)?;
    for member in &status.members {
        let gauge = ConstGauge::new(i64::from(member.reachable));
        let name = member.member.name.as_str();
        gauge.encode(family.encode_family(&[("peer", name)])?)?;
    }
    let help = "The highest index that the member has confirmed; only the leader has this value";
    let kind = ConstGauge::new(0_i64).metric_type();
    let mut family = encoder.encode_descriptor("consensus_peer_match_index", help, None, kind)?;
    for member in &status.members {
        if let Some(index) = member.match_index {
            let gauge = ConstGauge::new(number(index));
            let name = member.member.name.as_str();
            gauge.encode(family.encode_family(&[("peer", name)])?)?;
        }
    }
    Ok(())
}
