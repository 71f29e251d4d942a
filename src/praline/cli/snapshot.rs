//! `praline snapshot`: lists and drops the snapshots that `evm_snapshot` has left in a running chain.

use super::{
    CliError,
    client::{RequestError, call},
    flags::SnapshotAction,
    start,
};
use crate::telemetry::Printer;
use alloy::primitives::{B256, U64};
use serde::Deserialize;
use serde_json::json;
use std::collections::BTreeMap;

/// Why a snapshot command failed.
#[derive(Debug, thiserror::Error)]
pub(super) enum SnapshotError {
    #[error(transparent)]
    Request(#[from] RequestError),
    #[error("there is no snapshot {0:#x}; `praline snapshot list` shows the ids")]
    Unknown(U64),
}

/// The used part of `anvil_metadata`.
#[derive(Deserialize)]
struct Metadata {
    /// The number and the hash of each snapshot's newest block.
    snapshots: BTreeMap<U64, (u64, B256)>,
}

pub(super) fn run(action: &SnapshotAction, printer: &Printer) -> Result<(), CliError> {
    start::block_on(ask(action, printer))
}

async fn ask(action: &SnapshotAction, printer: &Printer) -> Result<(), SnapshotError> {
    match action {
        SnapshotAction::List { node } => {
            let Metadata { snapshots } = call(&node.url, "anvil_metadata", json!([])).await?;
            for (id, (number, hash)) in snapshots {
                printer.text(format!("{id:#x}  block {number}"));
                printer.json(&json!({"id": id, "blockNumber": number, "blockHash": hash}));
            }
        }
        SnapshotAction::Drop { id, before, node } => {
            let params = json!([id, {"before": before}]);
            let dropped: bool = call(&node.url, "evm_dropSnapshot", params).await?;
            printer.text(match (before, dropped) {
                (true, true) => format!("Dropped all snapshots before {id:#x}"),
                (true, false) => format!("There is no snapshot before {id:#x}"),
                (false, true) => format!("Dropped the snapshot {id:#x}"),
                (false, false) => return Err(SnapshotError::Unknown(*id)),
            });
            printer.json(&json!({"id": id, "before": before, "dropped": dropped}));
        }
    }
    Ok(())
}
