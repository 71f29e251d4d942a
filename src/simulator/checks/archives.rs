//! Compares a node's archive with its chain: the state that a restart would load, and the historical states.

use crate::world::node::Process;
use praline_chain::audit::{audit_reads, audit_states};
use praline_replica::api::Backend as _;

/// The number of newest blocks whose states are read by key.
const READ_BLOCKS_MAX: u64 = 30;

/// Checks the archive of an idle node.
///
/// # Errors
/// The first difference.
pub(crate) fn check(process: &Process) -> Result<(), String> {
    let chain = process.replica.local();
    let archive = process.replica.archive();
    let node = process.owner.node;
    let unreadable = |error| format!("node {node} cannot read its archive: {error}");
    archive.flush().map_err(unreadable)?;
    let loaded = archive.load().map_err(unreadable)?;
    let stored = loaded.map(|(state, _)| state.root());
    if stored != Some(chain.state().root()) {
        return Err(format!(
            "node {node} has another state on its disk than in memory"
        ));
    }
    let wrong = |error| format!("the archive of node {node}: {error}");
    audit_states(&chain, archive, |_| {}).map_err(wrong)?;
    audit_reads(&chain, archive, READ_BLOCKS_MAX).map_err(wrong)
}
