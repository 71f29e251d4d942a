//! Translates the parameters and results in which anvil differs.

use crate::{
    adapters::{Exchange, Translation, persona::ByMethod, translations},
    context::call::RpcResult,
    methods::dev::info::rules_name,
    protocol::{
        error::Cause,
        format::Json,
        params::{Number, Seconds},
    },
};
use alloy::{eips::BlockId, primitives::U64};
use praline_chain::command::Rule;
use serde_json::Value;

pub(super) const TRANSLATIONS: ByMethod<Translation> = translations![
    "anvil_nodeInfo" => node_info;
    "debug_getRawTransaction" => raw_transaction;
    "debug_traceTransaction" => |exchange| unless_unknown(exchange, EMPTY_TRACE);
    "erigon_getHeaderByNumber" => header_with_body;
    "eth_createAccessList" => access_list;
    "eth_getBlockByNumber" | "eth_getHeaderByNumber" => pending_block;
    "eth_signTransaction" => Exchange::signed_bytes;
    "eth_simulateV1" => simulate;
    "evm_setTime" | "anvil_setTime" => set_time;
    "ots_getTransactionError" | "debug_codeByHash" => |exchange| unless_unknown(exchange, "\"0x\"");
    "tenderly_setBalance" | "tenderly_addBalance" | "evm_setAccountNonce" => without_result;
    "hardhat_addBalance" | "hardhat_autoImpersonateAccount" | "hardhat_clearMockedCalls"
        | "hardhat_dealERC20" | "hardhat_dropAllTransactions" | "hardhat_dropTransaction"
        | "hardhat_mine" | "hardhat_mockCall" | "hardhat_mockCallRevert" | "hardhat_reset"
        | "hardhat_setBalance" | "hardhat_setCode" | "hardhat_setCoinbase"
        | "hardhat_setLoggingEnabled" | "hardhat_setMinGasPrice"
        | "hardhat_setNextBlockBaseFeePerGas" | "hardhat_setNonce" | "hardhat_setPrevRandao"
        | "hardhat_stopImpersonatingAccount" => under_anvils_name;
    "hardhat_impersonateAccount" => without_result;
    "evm_setIntervalMining" | "anvil_setIntervalMining" => set_interval_mining;
    "evm_snapshot" | "anvil_snapshot" => snapshot;
    "evm_revert" | "anvil_revert" | "evm_dropSnapshot" => with_snapshot_id;
    "anvil_metadata" | "hardhat_metadata" => metadata;
    "trace_block" | "trace_transaction" | "trace_replayBlockTransactions" | "ots_traceTransaction" => |exchange| unless_unknown(exchange, "[]");
    // These methods are newer than 1.7.1, and follow Foundry's main branch.
    "debug_getRawTransactions" => |exchange| unless_unknown(exchange, "[]");
    "trace_get" | "trace_transactionOpcodeGas" => |exchange| unless_unknown(exchange, "null");
];

pub(super) const CONSTANTS: ByMethod<&str> = &[(&["eth_protocolVersion"], "1")];

/// titanoboa traces the zero hash to find out whether a node can trace at all.
const EMPTY_TRACE: &str = r#"{"failed":false,"gas":0,"returnValue":"0x","structLogs":[]}"#;

/// Returns `empty` for a block, a transaction or a code that does not exist. Pruned history keeps its error.
async fn unless_unknown(exchange: Exchange<'_>, empty: &'static str) -> RpcResult {
    let result = exchange.pass().await;
    let is_unknown = match &result {
        Ok(json) => json.as_bytes() == b"null",
        Err(error) => matches!(
            error.cause(),
            Some(Cause::UnknownTransaction(_) | Cause::UnknownHeader | Cause::UnknownBlock)
        ),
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
    exchange.answer("null").await
}

/// Returns the result of a method's twin in `anvil_`.
async fn under_anvils_name(mut exchange: Exchange<'_>) -> RpcResult {
    exchange.call.method = exchange.method.names[0];
    exchange.pass().await
}

/// An interval of 0 also switches automine off.
async fn set_interval_mining(mut exchange: Exchange<'_>) -> RpcResult {
    if matches!(exchange.param(0), Some(Seconds(0))) {
        exchange.call = exchange.call.with_rule(Rule::StopsAllMining);
    }
    exchange.pass().await
}

/// Converts a snapshot's id. The chain counts from 1, and anvil from 0.
fn shown_snapshot_id(id: &str) -> String {
    format!(
        "{:#x}",
        id.parse::<U64>()
            .unwrap_or_default()
            .saturating_sub(U64::ONE)
    )
}

async fn snapshot(exchange: Exchange<'_>) -> RpcResult {
    exchange
        .edit_result(|id| *id = id.as_str().map(shown_snapshot_id).into())
        .await
}

async fn with_snapshot_id(mut exchange: Exchange<'_>) -> RpcResult {
    if let Some(Number::<u64>(id)) = exchange.param(0) {
        exchange.set_param(0, &Json::quantity(id.saturating_add(1)));
    }
    exchange.pass().await
}

async fn metadata(exchange: Exchange<'_>) -> RpcResult {
    let convert_ids = |metadata: &mut Value| {
        if let Value::Object(snapshots) = metadata["snapshots"].take() {
            let shown = snapshots
                .into_iter()
                .map(|(id, block)| (shown_snapshot_id(&id), block));
            metadata["snapshots"] = shown.collect();
        }
    };
    exchange.edit_result(convert_ids).await
}
