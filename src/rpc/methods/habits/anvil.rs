//! The habits of anvil 1.7.1. `tests/projects/like/allowed.mjs` lists those that Praline does not imitate.

use super::{Exchange, Habit, ganache::signed_bytes, habits, wording};
use crate::{context::call::RpcResult, methods::dev::info::rules_name, protocol::format::Json};
use alloy::eips::BlockId;
use serde_json::Value;

pub(super) static HABITS: &[Habit] = habits![
    "anvil_nodeInfo" => node_info;
    "debug_getRawTransaction" => raw_transaction;
    "debug_traceTransaction" => |exchange| unless_unknown(exchange, EMPTY_TRACE);
    "erigon_getHeaderByNumber" => header_with_body;
    "eth_createAccessList" => access_list;
    "eth_getBlockByNumber" | "eth_getHeaderByNumber" => pending_block;
    "eth_signTransaction" => sign;
    "eth_simulateV1" => simulate;
    "evm_setTime" | "anvil_setTime" => set_time;
    "ots_getTransactionError" | "debug_codeByHash" => |exchange| unless_unknown(exchange, "\"0x\"");
    "tenderly_setBalance" | "tenderly_addBalance" => without_result;
    "trace_block" | "trace_transaction" | "trace_replayBlockTransactions" | "ots_traceTransaction" => |exchange| unless_unknown(exchange, "[]");
    // These methods are newer than 1.7.1, and follow Foundry's main branch.
    "debug_getRawTransactions" => |exchange| unless_unknown(exchange, "[]");
    "trace_get" | "trace_transactionOpcodeGas" => |exchange| unless_unknown(exchange, "null");
];

pub(super) const CONSTANTS: &[(&[&str], &str)] = &[(&["eth_protocolVersion"], "1")];

/// titanoboa traces the zero hash to find out whether a node can trace at all.
const EMPTY_TRACE: &str = r#"{"failed":false,"gas":0,"returnValue":"0x","structLogs":[]}"#;

/// Returns `empty` for a block, a transaction or a code that does not exist. Pruned history keeps its error.
async fn unless_unknown(exchange: Exchange<'_>, empty: &'static str) -> RpcResult {
    let result = exchange.pass().await;
    let is_unknown = match &result {
        Ok(json) => json.as_bytes() == b"null",
        Err(error) => {
            error.message() == "transaction not found" || wording::is_unknown_block(error)
        }
    };
    if is_unknown {
        Ok(Json::raw(empty))
    } else {
        result
    }
}

/// Capitalizes the hardfork, from whose name Wake chooses the type of its transactions.
async fn node_info(exchange: Exchange<'_>) -> RpcResult {
    let (_, hardfork) = rules_name(&*exchange.call.chain().await?);
    exchange
        .edit_result(|info| info["hardFork"] = hardfork.into())
        .await
}

async fn raw_transaction(exchange: Exchange<'_>) -> RpcResult {
    exchange.pass_to("eth_getRawTransactionByHash").await
}

async fn header_with_body(exchange: Exchange<'_>) -> RpcResult {
    exchange.pass_to("eth_getBlockByNumber").await
}

/// Fails as the call itself does, instead of naming the failure in the result.
async fn access_list(mut exchange: Exchange<'_>) -> RpcResult {
    let mut has_failed = false;
    let list = exchange
        .edit_result(|list| has_failed = list.get("error").is_some())
        .await?;
    if has_failed {
        // The method has already reported the failure.
        exchange.call.caller.is_quiet = true;
        exchange.pass_to("eth_call").await?;
    }
    Ok(list)
}

/// Shows the pending block as if it were sealed.
async fn pending_block(exchange: Exchange<'_>) -> RpcResult {
    if exchange.param::<String>(0).as_deref() != Some("pending") {
        return exchange.pass().await;
    }
    let Ok(Some(pending)) = exchange.call.block(BlockId::pending()).await else {
        return exchange.pass().await;
    };
    let header = &pending.header;
    exchange
        .edit_result(|block| {
            block["hash"] = header.hash_slow().to_string().into();
            block["miner"] = format!("{:#x}", header.beneficiary).into();
            block["nonce"] = header.nonce.to_string().into();
        })
        .await
}

/// Gives a transaction whose estimate fails the gas of a whole block.
async fn sign(mut exchange: Exchange<'_>) -> RpcResult {
    match signed_bytes(exchange.clone()).await {
        Err(error) if error.failure_data().is_some() => {
            let gas_limit = exchange.call.backend.local().settings().block_gas_limit;
            exchange.set_field("gas", &Json::quantity(gas_limit));
            signed_bytes(exchange).await
        }
        result => result,
    }
}

/// Also returns the data of a revert as the call's `returnData`.
async fn simulate(exchange: Exchange<'_>) -> RpcResult {
    let copy_reverts = |blocks: &mut Value| {
        let blocks = blocks.as_array_mut().into_iter().flatten();
        for call in blocks
            .filter_map(|block| block.get_mut("calls")?.as_array_mut())
            .flatten()
        {
            if let Some(data) = call.pointer("/error/data").cloned() {
                call["returnData"] = data;
            }
        }
    };
    exchange.edit_result(copy_reverts).await
}

/// Returns 0 instead of a negative number, which alloy could not read.
async fn set_time(exchange: Exchange<'_>) -> RpcResult {
    let change = exchange.pass().await?;
    Ok(if change.as_bytes().starts_with(b"-") {
        Json::number(0)
    } else {
        change
    })
}

async fn without_result(exchange: Exchange<'_>) -> RpcResult {
    exchange.pass().await.map(|_| Json::null())
}
