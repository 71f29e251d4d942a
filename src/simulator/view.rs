//! Describes the state of a run as JSON.
//!
//! *Invariant.* Taking a view does not affect the run: it draws no random number, reads no disk and wakes no task.

use crate::{
    checks::history::Reply,
    world::{
        cluster::Cluster,
        executor::{self, START_TIME},
    },
};
use praline_replica::api::Backend as _;
use praline_types::MemberId;
use serde_json::{Value, json};

/// Returns the state of the cluster. A node has the fields of `cluster_status`; a stopped one is `null`.
pub(super) fn view(cluster: &Cluster) -> Value {
    let ids = cluster.ids();
    let nodes = ids.iter().map(|id| node(cluster, *id, &ids));
    let nodes: Vec<Value> = nodes.collect();
    let newest = cluster.common().newest;
    let blocks = newest.0.lock();
    let blocks = blocks.iter().rev().map(|(number, block)| {
        json!({
            "number": number, "hash": block.hash, "gasUsed": block.gas_used, "transactionCount": block.transactions,
        })
    });
    let records = cluster.history.records();
    let done = records
        .iter()
        .filter(|record| matches!(record.reply, Some((_, Reply::Done(_) | Reply::Read { .. }))));
    json!({
        "seconds": executor::now().saturating_sub(START_TIME).as_secs_f64(),
        "isCalm": cluster.is_healing(),
        "names": ids.iter().map(|id| format!("node{id}")).collect::<Vec<_>>(),
        "nodes": nodes,
        "blocks": blocks.collect::<Vec<_>>(),
        "operations": [records.len(), done.count()],
        "lines": executor::take_lines(),
    })
}

fn node(cluster: &Cluster, id: MemberId, ids: &[MemberId]) -> Value {
    let Some(process) = cluster.process(id) else {
        return Value::Null;
    };
    let status = process.consensus.status();
    let chain = process.replica.local();
    let name = |id: &MemberId| format!("node{id}");
    let is_reachable =
        |other: &MemberId| cluster.process(*other).is_some() && cluster.network.is_open(id, *other);
    let members = status.members.iter().map(|(other, member)| {
        let role = if member.voter { "follower" } else { "learner" };
        json!({
            "name": name(other), "role": role, "rpcAddress": null, "reachable": *other == id || is_reachable(other),
        })
    });
    let members: Vec<Value> = members.collect();
    let cut: Vec<String> = ids
        .iter()
        .filter(|other| **other != id && !cluster.network.is_open(id, **other))
        .map(name)
        .collect();
    let mut faults = Vec::new();
    if executor::is_frozen(id) {
        faults.push(json!({ "fault": "pause" }));
    }
    if !cut.is_empty() {
        faults.push(json!({ "fault": "partition", "peers": cut }));
    }
    json!({
        "node": name(&id),
        "role": status.view.role.name(),
        "leader": status.view.leader.as_ref().map(name),
        "term": status.view.term,
        "commitIndex": status.committed_index,
        "appliedIndex": status.applied_index,
        "head": { "number": chain.head().header.number, "hash": chain.head().hash },
        "members": members,
        "canWrite": true,
        "reason": null,
        "faults": faults,
    })
}
