//! Continues a chain above the one that its port has served before (`--keep-wallets`).

use crate::{
    node::{NodeError, assemble::Member, dir::user_state_dir, nodes::Shared},
    telemetry::NodeRow,
};
use praline_replica::api::Backend as _;
use praline_rpc::ClientMemory;
use std::{io, sync::Arc};

/// Returns the memory for the members' servers, if this process runs all members.
pub(super) async fn resume(
    shared: &Shared,
    (member, row): (&Member, &NodeRow),
    continues: bool,
) -> Result<Option<Arc<ClientMemory>>, NodeError> {
    if !shared.config.keeps_wallets() || shared.root.is_none() {
        return Ok(None);
    }

    // A wallet knows a network by its URL and its chain id. A node with a path of its own is
    // usually behind another server, such as `hardhat node`, and has another port in each run.
    let chain_id = member.backend().local().settings().chain_id;
    let is_hidden = shared.config.is_written("server", "rpc_endpoint");
    let port = if is_hidden { 0 } else { row.rpc.port() };
    let state = user_state_dir()
        .ok_or_else(|| io::Error::other("`--keep-wallets` needs XDG_STATE_HOME or HOME"))
        .map_err(NodeError::io("find", "~"))?;
    let dir = state.join("wallets");
    let memory = ClientMemory::open(&dir, &format!("{port}-{chain_id}"))
        .map_err(NodeError::io("write", dir))?;

    let continued = if continues {
        memory.resume_chain(member.backend()).await
    } else {
        memory.continue_chain(member.backend()).await
    };
    continued.map_err(|error| NodeError::Start {
        member: row.name.clone(),
        source: Box::new(error),
    })?;
    Ok(Some(Arc::new(memory)))
}
