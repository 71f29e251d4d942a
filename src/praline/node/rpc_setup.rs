//! Prepares a member's RPC server from the config.

use super::output::NodeOutput;
use crate::config::{Config, MemberConfig};
use praline_chain::spec::Measures;
use praline_rpc::{ClientMemory, ClusterIdentity, Listen, OnRequest, RpcConfig};
use std::{collections::BTreeMap, net::TcpListener, sync::Arc};

/// The arguments of a member's RPC server.
#[derive(derive_more::Debug)]
#[debug("RpcSetup(config: {:?})", config)]
pub(super) struct RpcSetup {
    pub(super) config: RpcConfig,
    pub(super) measures: Measures,
    pub(super) client_memory: Option<Arc<ClientMemory>>,
    pub(super) on_request: OnRequest,
    pub(super) copied: BTreeMap<String, serde_json::Value>,
    pub(super) compared: BTreeMap<String, String>,
    pub(super) gateway_port: Option<u16>,
}

/// Adds the member's own sockets, files and printers to the config of its server.
pub(super) fn rpc_setup(
    config: &Config,
    me: &MemberConfig,
    (listener, more_listeners): (TcpListener, Vec<TcpListener>),
    output: &NodeOutput,
) -> RpcSetup {
    RpcSetup {
        client_memory: None,
        config: RpcConfig {
            console: output.console(),
            traces: output.traces(),
            stack_traces: output.stack_traces(),
            ipc: config.ipc_path(me),
            artifacts: config.files.artifacts.clone(),
            more_listeners,
            identity: Some(ClusterIdentity {
                cluster_id: config.cluster_id(),
                founders: config.initial_members_digest(),
                genesis_timestamp: config.chain.genesis.timestamp,
            }),
            ..config.serve_on(Listen::Bound(listener))
        },
        measures: config.local.measures.clone(),
        on_request: output.requests(),
        copied: config.copied_keys(),
        compared: config.compared_keys(),
        gateway_port: config.gateway.map(|address| address.port()),
    }
}
