//! `raft_*`: the `cluster_*` methods under the names and in the formats of `GoQuorum`.

use super::{
    members::{MemberKey, NewMember, add, promote_member, public_key, remove_member},
    status::leader_of,
};
use crate::{
    context::call::{Call, RpcResult},
    methods::table::{Method, methods},
    protocol::{
        error::RpcError,
        format::{Json, List, Object},
    },
};
use praline_replica::api::ClusterStatus;
use praline_types::Role;

pub(super) const METHODS: &[Method] = methods![
    read "raft_role" => role;
    read "raft_leader" => leader;
    read "raft_cluster" => cluster;
    read "raft_getRaftId" => raft_id;
    admin "raft_addPeer" => add_peer;
    admin "raft_addLearner" => add_learner;
    admin "raft_promoteToPeer" => promote_member;
    admin "raft_removePeer" => remove_peer;
];

/// Returns the `GoQuorum` name of a role. It has no name for a candidate.
fn role_name(role: Option<Role>) -> &'static str {
    match role {
        Some(Role::Leader) => "minter",
        Some(Role::Follower) => "verifier",
        Some(Role::Learner) => "learner",
        Some(Role::Candidate) | None => "",
    }
}

async fn role(status: ClusterStatus) -> RpcResult {
    Ok(Json::text(role_name(status.leader.map(|_| status.role))))
}

/// Returns the leader's public key, which is its node id in `GoQuorum`.
async fn leader(status: ClusterStatus) -> RpcResult {
    let leader =
        leader_of(&status).ok_or_else(|| RpcError::server("no leader is currently elected"))?;
    Ok(Json::text(&leader.member.public_key.to_string()))
}

async fn cluster(status: ClusterStatus) -> RpcResult {
    Ok(Json::build(|out| {
        List::write(out, |list| {
            for member in &status.members {
                let address = member.member.peer_address.as_str();
                let (host, port) = address.rsplit_once(':').unwrap_or((address, ""));
                let port: u64 = port.parse().unwrap_or_default();
                Object::write(list.next(), |o| {
                    o.number("raftId", member.id);
                    o.text("nodeId", &member.member.public_key.to_string());
                    o.number("p2pPort", port);
                    o.number("raftPort", port);
                    o.text("hostname", host.trim_matches(['[', ']']));
                    o.text("role", role_name(member.role));
                    o.bool("nodeActive", member.reachable);
                });
            }
        });
    }))
}

/// Returns the id of the member with a key or an enode; without one, that of this node.
async fn raft_id(status: ClusterStatus, key: Option<String>) -> RpcResult {
    let Some(text) = key else {
        return Ok(Json::number(status.node));
    };
    let key = text.strip_prefix("enode://").unwrap_or(&text);
    let key = key.split('@').next().unwrap_or(key);
    let key = public_key(key).map_err(|problem| RpcError::invalid_argument(0, problem))?;
    let member = status
        .members
        .iter()
        .find(|peer| peer.member.public_key == key);
    let member = member.ok_or_else(|| RpcError::invalid_argument(0, "no member has this key"))?;
    Ok(Json::number(member.id))
}

/// Adds a voter, and returns its id.
async fn add_peer(call: Call, member: NewMember) -> RpcResult {
    Ok(Json::number(add(&call, member, true).await?.0))
}

/// Adds a learner, and returns its id.
async fn add_learner(call: Call, member: NewMember) -> RpcResult {
    Ok(Json::number(add(&call, member, false).await?.0))
}

async fn remove_peer(call: Call, member: MemberKey) -> RpcResult {
    remove_member(call, member).await?;
    Ok(Json::null())
}

#[cfg(test)]
mod tests {
    use crate::testing::Servers;
    use serde_json::json;

    #[tokio::test(flavor = "multi_thread")]
    async fn the_cluster_has_goquorums_form() {
        let servers = Servers::start().await;
        assert_eq!(servers.call(1, "raft_role", json!([])).await, "minter");
        assert_eq!(servers.call(2, "raft_role", json!([])).await, "verifier");
        let leader = servers.call(2, "raft_leader", json!([])).await;
        assert_eq!(leader, "01".repeat(32));
        let cluster = servers.call(2, "raft_cluster", json!([])).await;
        assert_eq!(cluster[0]["role"], "minter");
        assert_eq!(cluster[2]["raftId"], 3);
        assert_eq!(cluster[2]["hostname"], "127.0.0.1");
        assert_eq!(servers.call(2, "raft_getRaftId", json!([])).await, 2);
        let modules = servers.call(1, "rpc_modules", json!([])).await;
        assert_eq!(modules["raft"], "1.0");
        for (method, wrong) in [
            ("raft_getRaftId", json!("xyz")),
            ("raft_removePeer", json!(9)),
        ] {
            assert_eq!(servers.error(1, method, json!([wrong])).await.0, -32602);
        }
    }
}
