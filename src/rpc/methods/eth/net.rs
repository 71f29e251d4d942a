//! `net_*`: the network of the cluster.

use crate::{
    context::call::{Call, RpcResult},
    methods::table::{Method, methods},
    protocol::format::Json,
};
use praline_chain::Chain;
use praline_replica::api::ClusterStatus;
use std::sync::Arc;

pub(super) const METHODS: &[Method] = methods![
    read "net_version" | "eth_networkId" => version;
    read "net_listening" => listening;
    read "net_peerCount" => peer_count;
];

/// Returns the network id as decimal text. If it is the chain id, `anvil_setChainId` changes it, too.
async fn version(chain: Arc<Chain>) -> RpcResult {
    let spec = chain.spec();
    let id = if spec.network_id == spec.chain_id {
        chain.settings().chain_id
    } else {
        spec.network_id
    };
    Ok(Json::text(&id.to_string()))
}

async fn listening(_: Call) -> RpcResult {
    Ok(Json::bool(true))
}

/// Returns the number of connected members.
async fn peer_count(status: ClusterStatus) -> RpcResult {
    let peers = status
        .members
        .iter()
        .filter(|member| member.reachable && member.id != status.node)
        .count();
    Ok(Json::quantity(peers))
}
