//! Takes and drops snapshots, and reverts to them.

use super::outcome::{flag, unexpected};
use crate::{
    context::call::{Call, RpcResult},
    methods::table::{Method, methods},
    protocol::{
        format::Json,
        params::{Argument, Fields, Input, Number},
    },
};
use praline_chain::{
    DROP_SNAPSHOTS, SNAPSHOTS_MAX,
    command::{Cheat, Intent, Outcome},
};

pub(super) const METHODS: &[Method] = methods![
    cheat "evm_snapshot" | "anvil_snapshot" => snapshot;
    cheat "evm_revert" | "anvil_revert" => revert;
    cheat "evm_dropSnapshot" => drop_snapshot;
];

async fn snapshot(call: Call) -> RpcResult {
    let count = call.backend.local().snapshot_count();
    call.node
        .limits()
        .snapshots(call.group())
        .check(count + 1, "snapshots")
        .map_err(|exceeded| exceeded.advising(DROP_SNAPSHOTS))?;
    let cheat = if count < SNAPSHOTS_MAX {
        Cheat::Snapshot
    } else {
        Cheat::FurtherSnapshot
    };
    match call.cheat(cheat).await? {
        Outcome::Snapshot(id) => Ok(Json::quantity(id)),
        outcome => Err(unexpected(&outcome)),
    }
}

/// Returns `false` for an unknown id.
async fn revert(call: Call, Number(id): Number<u64>) -> RpcResult {
    flag(call.cheat(Cheat::Revert { id }).await?)
}

/// The options of `evm_dropSnapshot`.
#[derive(Clone, Copy, Debug, Default)]
struct DropOptions {
    before: bool,
}

impl Argument for DropOptions {
    fn read(json: Input<'_>) -> Result<Self, String> {
        let fields = Fields::parse(json)?;
        fields.only(&["before"])?;
        let before = fields.flag("before")?;
        Ok(Self { before })
    }
}

/// Returns `false` if there is nothing to drop.
async fn drop_snapshot(
    call: Call,
    Number(id): Number<u64>,
    options: Option<DropOptions>,
) -> RpcResult {
    let (first, last) = if options.unwrap_or_default().before {
        (0, id.saturating_sub(1))
    } else {
        (id, id)
    };
    flag(call.write(Intent::DropSnapshots(first, last)).await?)
}
