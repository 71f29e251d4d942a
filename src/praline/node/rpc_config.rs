//! Prepares a member's RPC server from the config.

use super::output::NodeOutput;
use crate::config::{Config, MemberConfig};
use praline_rpc::{ClusterIdentity, Listen, RpcConfig, SharedConfig};
use std::net::TcpListener;

/// Adds the member's own sockets, files and printers to the config of its server.
pub(super) fn rpc_config(
    config: &Config,
    me: &MemberConfig,
    (listener, more_listeners): (TcpListener, Vec<TcpListener>),
    output: &NodeOutput,
) -> RpcConfig {
    RpcConfig {
        console: output.console(),
        traces: output.traces(),
        stack_traces: output.stack_traces(),
        on_request: output.requests(),
        ipc: config.ipc_path(me),
        artifacts: config.files.artifacts.clone(),
        more_listeners,
        identity: Some(ClusterIdentity {
            cluster_id: config.cluster_id(),
            founders: config.initial_members_digest(),
            genesis_timestamp: config.chain.genesis.timestamp,
        }),
        measures: config.measures.clone(),
        shared: SharedConfig {
            copied: config.copied_keys(),
            compared: config.compared_keys(),
        },
        gateway_port: config.gateway.map(|address| address.port()),
        ..config.serve_on(Listen::Bound(listener))
    }
}
