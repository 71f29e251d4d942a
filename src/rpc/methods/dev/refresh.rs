//! `anvil_reset` with `keepChanges`: moves a fork to a newer block of its network.

use crate::{
    context::call::{Call, RpcResult},
    protocol::{error::RpcError, format::Json},
};
use alloy::primitives::{B256, U256};
use praline_chain::refresh::{Conflict, Field};
use praline_replica::api::Backend as _;
use praline_replica::upstream::ForkTarget;
use serde_json::{Value, json};

/// Returns what was kept and what has ended, with the values that both sides have changed.
pub(super) async fn refresh(call: &Call, target: ForkTarget, is_dry: bool) -> RpcResult {
    let is_in_use = |url: &String| {
        call.backend
            .upstream()
            .is_some_and(|upstream| upstream.uses(url))
    };
    if !target.url.as_ref().is_none_or(is_in_use) {
        return Err(RpcError::invalid_params(
            "`keepChanges` stays on the fork's URL; change that with `anvil_setRpcUrl` first",
        ));
    }
    let report = call.writer()?.refresh(target.block, is_dry, None).await?;
    if let Some([from, to]) = report.hardforks.filter(|_| !is_dry) {
        tracing::warn!(
            "the fork's rules have changed from {} to {}",
            from.name(),
            to.name()
        );
    }
    let report = json!({
        "dryRun": is_dry,
        "fromBlock": report.summary.from_block,
        "toBlock": report.summary.to_block,
        "keptAccounts": report.summary.accounts,
        "keptSlots": report.summary.slots,
        "droppedBlocks": report.summary.blocks,
        "droppedTransactions": report.summary.transactions,
        "addedBlocks": report.added_blocks,
        "hardfork": report.hardforks.map(|[from, to]| json!({"from": from.name(), "to": to.name()})),
        "gasLimit": report.gas_limits.map(|[from, to]| json!({"from": from, "to": to})),
        "deployedOnBothSides": report.deployed_twice,
        "conflicts": report.summary.conflicts.iter().map(conflict_json).collect::<Vec<_>>(),
    });
    Ok(Json::raw(report.to_string()))
}

fn conflict_json(conflict: &Conflict) -> Value {
    let (field, slot) = match conflict.field {
        Field::Balance => ("balance", None),
        Field::Nonce => ("nonce", None),
        Field::Code => ("codeHash", None),
        Field::Slot(slot) => ("storage", Some(B256::from(slot))),
    };
    let value = |value: U256| match conflict.field {
        Field::Balance | Field::Nonce => json!(value),
        Field::Code | Field::Slot(_) => json!(B256::from(value)),
    };
    json!({
        "address": conflict.address,
        "field": field,
        "slot": slot,
        "before": value(conflict.before),
        "network": value(conflict.network),
        "kept": value(conflict.kept),
    })
}
