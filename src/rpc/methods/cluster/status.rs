//! `cluster_*`: the cluster's status.
//!
//! These are not Ethereum methods, so numbers are JSON numbers.

use crate::{
    context::{
        Context,
        call::{Call, RpcResult, is_pending},
        report::usage::{Usage, first_block},
    },
    methods::table::{Method, methods},
    protocol::{
        error::RpcError,
        format::{Json, List, Object, entry, write_text},
    },
};
use alloy::{eips::BlockId, primitives::hex};
use praline_chain::policy::{Policy, history, names};
use praline_chain::{baseline::BaselinePoint, dump::FactsFile};
use praline_replica::{CertificateError, api::ClusterStatus, chains::ChainTotals};
use praline_types::{MemberId, MemberStatus};

pub(super) const METHODS: &[Method] = methods![
    read "cluster_status" => status;
    read "cluster_leader" => leader;
    read "cluster_votes" => votes;
    read "cluster_info" => info;
    read own "cluster_getCertificate" => certificate;
    read "cluster_forkFacts" => fork_facts;
];

fn member(status: &ClusterStatus, id: MemberId) -> Option<&MemberStatus> {
    status.members.iter().find(|member| member.id == id)
}

pub(super) fn leader_of(status: &ClusterStatus) -> Option<&MemberStatus> {
    status.leader.and_then(|id| member(status, id))
}

fn name_or_null(o: &mut Object<'_>, name: &str, member: Option<&MemberStatus>) {
    match member {
        Some(status) => o.text(name, &status.member.name),
        None => o.null(name),
    }
}

/// Returns the cluster's status from this node's log. It contacts no peers, so it works during any outage.
async fn status(call: Call) -> RpcResult {
    Ok(status_json(&call))
}

/// Returns the result of `cluster_status`, which `eth_subscribe("cluster")` also sends.
pub(crate) fn status_json(context: &Context) -> Json {
    let status = context.backend.status();
    let (chain, peers) = (context.backend.local(), context.node.peers());
    Json::object(|o| {
        o.text("node", &status.name);
        o.text("role", status.role.name());
        name_or_null(o, "leader", leader_of(&status));
        o.number("term", status.term);
        o.number("commitIndex", status.commit_index);
        o.number("appliedIndex", status.applied_index);
        o.object("head", |o| {
            o.number("number", chain.head().header.number);
            o.data("hash", chain.head().hash);
        });
        o.list("members", |list| {
            for member in &status.members {
                Object::write(list.next(), |o| {
                    member_fields(o, member);
                    if let Some(offset_ms) =
                        peers.and_then(|peers| peers.clock_offset_ms(member.id))
                    {
                        // Milliseconds would change a subscriber's status all the time.
                        o.key("clockOffsetSeconds").extend(
                            (offset_ms.saturating_add(500).div_euclid(1000))
                                .to_string()
                                .bytes(),
                        );
                    }
                });
            }
        });
        o.bool("canWrite", status.blocked.is_none());
        match &status.blocked {
            Some(reason) => o.text("reason", reason),
            None => o.null("reason"),
        }
        o.bool("isolated", context.node.isolation().is_some());
        o.key("warnings").extend(
            serde_json::Value::from(context.warnings())
                .to_string()
                .bytes(),
        );
        super::faults::own(o, "faults", context.node.faults.as_deref());
        if let Some(port) = context.node.gateway_port {
            o.number("gatewayPort", port);
        }
        o.number("firstBlock", first_block(&*context.backend));
        o.list("history", |list| {
            history_windows(list, chain.policy(), &status);
        });
        o.number("snapshots", chain.snapshot_count());
        if let Some(point) = chain.baseline() {
            o.object("baseline", |o| baseline_fields(o, &point));
        }
        usage_fields(o, &context.node.usage);
        // The constant keeps named chains out of the node for tabs.
        if cfg!(feature = "server")
            && let Some(totals) = context.backend.chains().map(|chains| chains.totals())
            && totals.count > 0
        {
            o.object("chains", |o| chain_fields(o, &totals));
        }
    })
}

pub(crate) fn baseline_fields(o: &mut Object<'_>, point: &BaselinePoint) {
    o.number("blockNumber", point.number);
    o.data("blockHash", point.hash);
    o.number("savedAt", point.saved_at_ms / 1000);
}

/// Lists the windows of history that are in force, each with the members that have set it.
fn history_windows(list: &mut List<'_>, policy: &Policy, status: &ClusterStatus) {
    for (name, value, members) in policy
        .mentioned()
        .filter(|(name, ..)| history::is_window(name))
    {
        if value.is_null() && name != names::KEEP_BLOCKS {
            continue;
        }
        Object::write(list.next(), |o| {
            o.text("setting", name);
            o.text("keeps", value.as_str().unwrap_or("all"));
            o.list("setBy", |list| {
                for member in members.iter().filter_map(|id| member(status, *id)) {
                    write_text(list.next(), &member.member.name);
                }
            });
        });
    }
}

fn chain_fields(o: &mut Object<'_>, totals: &ChainTotals) {
    o.number("count", totals.count);
    o.number("awake", totals.awake);
    o.number("memoryBytes", totals.cost.memory_bytes);
    o.number("memoryBytesMax", totals.memory_bytes_max);
    o.number("diskBytes", totals.cost.disk_bytes);
    o.number("diskBytesMax", totals.disk_bytes_max);
    o.number("requests", totals.cost.requests);
    o.number("gasUsed", totals.cost.gas_used);
    o.number("upstreamCalls", totals.cost.upstream_calls);
}

fn usage_fields(o: &mut Object<'_>, usage: &Usage) {
    let branches = usage.branches();
    o.number("branches", branches.count);
    o.number("branchBytes", branches.bytes);
    let Some(disk) = usage.disk() else {
        return o.null("disk");
    };
    o.object("disk", |o| {
        o.number("usedBytes", disk.used_bytes);
        match disk.free_bytes {
            Some(bytes) => o.number("freeBytes", bytes),
            None => o.null("freeBytes"),
        }
        o.bool("isLow", disk.is_low);
    });
}

/// Returns whether this node votes. A late or new node first recovers the log from the leader.
async fn votes(status: ClusterStatus) -> RpcResult {
    Ok(Json::bool(status.votes))
}

pub(super) fn member_fields(o: &mut Object<'_>, status: &MemberStatus) {
    o.number("id", status.id);
    o.text("name", &status.member.name);
    o.text("publicKey", &status.member.public_key.to_string());
    match status.role {
        Some(role) => o.text("role", role.name()),
        None => o.null("role"),
    }
    o.bool("reachable", status.reachable);
    match status.match_index {
        Some(index) => o.number("matchIndex", index),
        None => o.null("matchIndex"),
    }
    o.text("peerAddress", &status.member.peer_address);
    o.text("rpcAddress", &status.member.rpc_address);
}

/// Returns the leader's name; `null` if it is not known.
async fn leader(status: ClusterStatus) -> RpcResult {
    let leader = leader_of(&status);
    Ok(leader.map_or_else(Json::null, |leader| Json::text(&leader.member.name)))
}

/// Returns the last entry that changed the chain.
async fn info(call: Call) -> RpcResult {
    let chain = call.chain().await?;
    let committed = call.backend.status().commit_index;
    Ok(entry(chain.last_entry(), committed))
}

/// Returns all state that the cluster has fetched from the upstream node, in the format of `--fork-facts`.
async fn fork_facts(call: Call) -> RpcResult {
    let chain = call.chain().await?;
    let limit = call.node.limits().response_bytes;
    call.run(move || {
        let record = chain.fork_record().ok_or_else(|| {
            RpcError::server("this chain forks no live network; start it with `--fork-url`")
        })?;
        Json::of(&FactsFile::from(&record), limit)
    })
    .await
}

/// Returns the signatures of a quorum for a block (number, tag or hash); `null` if there is no such block.
async fn certificate(call: Call, block: Option<BlockId>) -> RpcResult {
    let id = block.unwrap_or_default();
    if is_pending(id) {
        return Err(RpcError::invalid_params(
            "the pending block is not committed and has no certificate; use `latest`",
        ));
    }
    let Some(block) = call.block(id).await? else {
        return Ok(Json::null());
    };
    let certificate = call.backend.certificate(block).await?;
    Ok(Json::object(|o| {
        o.data("clusterId", certificate.cluster_id);
        o.number("index", certificate.index);
        o.number("blockNumber", certificate.block_number);
        o.data("blockHash", certificate.block_hash);
        o.data("stateRoot", certificate.state_root);
        o.list("members", |list| {
            for member in &certificate.members {
                Object::write(list.next(), |o| {
                    o.text("name", &member.name);
                    o.text("publicKey", &member.public_key.to_string());
                });
            }
        });
        o.list("signatures", |list| {
            for signature in &certificate.signatures {
                Object::write(list.next(), |o| {
                    o.text("publicKey", &signature.public_key.to_string());
                    o.text("signature", &hex::encode(signature.signature));
                });
            }
        });
        o.number("quorum", certificate.quorum as u64);
    }))
}

impl From<CertificateError> for RpcError {
    fn from(error: CertificateError) -> Self {
        match error {
            CertificateError::TooFew { .. } => Self::limit_exceeded(error.to_string()),
            CertificateError::Store(error) => error.into(),
            _ => Self::server(error.to_string()),
        }
    }
}
