//! Translates the parameters and results in which Hardhat differs.

use crate::{
    adapters::{Exchange, Translation, persona::ByMethod, translations},
    context::{
        call::RpcResult,
        filters::{self, FilterKind},
    },
    protocol::{
        error::RpcError,
        format::Json,
        params::{Number, Seconds},
    },
};
use alloy::primitives::{Address, B256, Bytes, keccak256};
use praline_chain::{
    Rejection,
    command::{Outcome, Rule},
    spec::Hardfork,
};
use serde_json::Value;

pub(super) const TRANSLATIONS: ByMethod<Translation> = translations![
    "eth_sendTransaction" | "eth_sendRawTransaction" => send;
    "eth_getTransactionByHash" | "eth_getTransactionByBlockHashAndIndex" | "eth_getTransactionByBlockNumberAndIndex"
        | "eth_getTransactionReceipt" => without_later_fields;
    "eth_getBlockByNumber" => pending_block;
    "eth_gasPrice" => gas_price;
    "eth_newBlockFilter" => new_block_filter;
    "eth_newFilter" => new_log_filter;
    "eth_getFilterChanges" | "eth_getFilterLogs" => poll_filter;
    "evm_increaseTime" | "anvil_increaseTime" => increase_time;
    "evm_mine" => |exchange| Exchange::answer(exchange, "\"0\"");
    "evm_setAutomine" => |exchange| Exchange::answer(exchange, "true");
    "evm_setIntervalMining" => set_interval_mining;
    "evm_setNextBlockTimestamp" => set_next_timestamp;
    "hardhat_dropTransaction" => drop_transaction;
    "hardhat_metadata" => metadata;
    "hardhat_setNonce" => set_nonce;
    "hardhat_stopImpersonatingAccount" => stop_impersonating;
];

/// The result of `eth_gasPrice` before London, in wei.
const LEGACY_GAS_PRICE: u128 = 8_000_000_000;

/// Explains a refused transaction as Hardhat does, which checks the fee fields first.
async fn send(exchange: Exchange<'_>) -> RpcResult {
    let error = match exchange.pass().await {
        Err(error) if !error.is_outage() => error,
        result => return result,
    };
    let chain = exchange.call.backend.local();
    let fee = |name| exchange.field(name).map(|Number::<u128>(fee)| fee);
    let message = match (
        fee("gasPrice"),
        fee("maxFeePerGas"),
        fee("maxPriorityFeePerGas"),
        error.rejection(),
    ) {
        (Some(_), Some(_), ..) => "Cannot send both gasPrice and maxFeePerGas params".to_owned(),
        (Some(_), _, Some(_), _) => "Cannot send both gasPrice and maxPriorityFeePerGas".to_owned(),
        (_, Some(max_fee), Some(tip), _) if tip > max_fee => {
            let address = exchange.field("from").unwrap_or_default();
            return Err(Rejection::TipAboveFeeCap {
                address,
                tip,
                max_fee,
            }
            .into());
        }
        (.., Some(Rejection::NonceTooLow { next, got })) if !chain.settings().automine => {
            format!("Nonce too low. Expected nonce to be at least {next} but got {got}.")
        }
        (.., Some(Rejection::ExceedsBlockGasLimit))
            if let Some(gas) = exchange.field::<u64>("gas") =>
        {
            let limit = chain.settings().block_gas_limit;
            format!("Transaction gas limit is {gas} and exceeds block gas limit of {limit}")
        }
        (
            price,
            ..,
            Some(Rejection::FeeCapTooLow {
                max_fee, base_fee, ..
            }),
        ) => {
            let has_price = price.is_some()
                || super::errors::raw_type(&exchange).is_some_and(|tx_type| tx_type < 2);
            let name = if has_price {
                "gasPrice"
            } else {
                "maxFeePerGas"
            };
            format!(
                "Transaction {name} ({max_fee}) is too low for the next block, which has a \
                 baseFeePerGas of {base_fee}"
            )
        }
        (.., Some(Rejection::AlreadyKnown)) => {
            let place = exchange
                .field::<Address>("from")
                .zip(exchange.field("nonce"));
            let pooled = place
                .and_then(|(sender, nonce)| Some(*chain.pool().by_nonce(sender, nonce)?.hash()));
            let hash = pooled.or_else(|| exchange.param::<Bytes>(0).map(keccak256));
            format!("Known transaction: {}", hash.ok_or(error)?)
        }
        _ => return Err(error),
    };
    Err(RpcError::server(message))
}

/// Leaves out the fields of a transaction or a receipt that came after the chain's hardfork.
async fn without_later_fields(exchange: Exchange<'_>) -> RpcResult {
    let chain = exchange.call.backend.local();
    let hardfork = chain.spec().rules(&chain.head().header).fork;
    if hardfork >= Hardfork::London {
        return exchange.pass().await;
    }
    exchange
        .edit_result(|result| {
            if result["type"] == "0x0" {
                remove(result, "chainId");
            }
            if hardfork < Hardfork::Berlin {
                remove(result, "type");
            }
            remove(result, "effectiveGasPrice");
        })
        .await
}

fn remove(object: &mut Value, name: &str) {
    if let Some(fields) = object.as_object_mut() {
        fields.remove(name);
    }
}

/// Shows the miner of the pending block, but not its PREVRANDAO.
async fn pending_block(exchange: Exchange<'_>) -> RpcResult {
    if exchange.param::<String>(0).as_deref() != Some("pending") {
        return exchange.pass().await;
    }
    let miner = exchange.call.chain().await?.settings().coinbase;
    exchange
        .edit_result(|block| {
            block["miner"] = format!("{miner:#x}").into();
            block["mixHash"] = Value::Null;
        })
        .await
}

async fn gas_price(exchange: Exchange<'_>) -> RpcResult {
    let chain = exchange.call.chain().await?;
    if chain.head().header.base_fee_per_gas.is_some() || chain.chosen_gas_price().is_some() {
        return exchange.pass().await;
    }
    Ok(Json::quantity(
        LEGACY_GAS_PRICE.max(chain.settings().min_gas_price),
    ))
}

/// Returns whether other members serve this chain's filters. They could not serve one that begins in the past.
fn shares_filters(exchange: &Exchange<'_>) -> bool {
    exchange.call.branch.is_none() && exchange.call.backend.status().members.len() > 1
}

/// Begins a block filter with the newest block.
async fn new_block_filter(exchange: Exchange<'_>) -> RpcResult {
    if shares_filters(&exchange) {
        return exchange.pass().await;
    }
    let call = &exchange.call;
    let id = call.filters.create_as(
        call.filters.new_id(&call.node.conventions)?,
        FilterKind::Blocks,
        &call.caller,
    )?;
    let chain = call.backend.local();
    let (hash, number) = (chain.head().hash, chain.head().header.number);
    if let Err(error) =
        call.filters
            .begin_with(&id, Json::data_list([hash]), number..=number, call.group())
    {
        call.filters.remove(&id);
        return Err(error);
    }
    Ok(Json::text(&id))
}

/// Begins a log filter without `fromBlock` with the newest block.
async fn new_log_filter(mut exchange: Exchange<'_>) -> RpcResult {
    let has_start = exchange.has_field(&["fromBlock", "blockHash"]);
    if !has_start && !shares_filters(&exchange) {
        exchange.set_field("fromBlock", &Json::text("latest"));
    }
    exchange.pass().await
}

/// Returns `null` for an unknown filter. Reading a filter's logs counts as a poll, because web3j
/// does both and would get the earlier logs twice.
async fn poll_filter(exchange: Exchange<'_>) -> RpcResult {
    let mut result = exchange.pass().await;
    if result.is_ok() && exchange.call.method == "eth_getFilterLogs" {
        result = exchange.pass_to("eth_getFilterChanges").await;
    }
    match result {
        Err(error) if error == filters::not_found() => Ok(Json::null()),
        result => result,
    }
}

/// Leaves out `forkedNetwork` unless the chain is a fork.
pub(in crate::adapters) async fn metadata(exchange: Exchange<'_>) -> RpcResult {
    exchange
        .edit_result(|metadata| {
            if metadata["forkedNetwork"].is_null() {
                remove(metadata, "forkedNetwork");
            }
        })
        .await
}

/// Returns the offset as a decimal text.
async fn increase_time(exchange: Exchange<'_>) -> RpcResult {
    Ok(Json::text(&String::from_utf8_lossy(
        exchange.pass().await?.as_bytes(),
    )))
}

/// Reads a single number as milliseconds, as the method does with the bounds of a range.
async fn set_interval_mining(mut exchange: Exchange<'_>) -> RpcResult {
    if let Some(Seconds(thousandths)) = exchange.param(0) {
        let ms = thousandths.div_ceil(1000);
        exchange.set_param(0, &Json::raw(format!("[{ms},{ms}]")));
    }
    exchange.answer("true").await
}

/// Returns the timestamp as a decimal text.
async fn set_next_timestamp(exchange: Exchange<'_>) -> RpcResult {
    let result = exchange.pass().await?;
    Ok(exchange
        .param(0)
        .map_or(result, |Number::<u64>(timestamp)| {
            Json::text(&timestamp.to_string())
        }))
}

/// Refuses to drop a transaction that is mined.
async fn drop_transaction(mut exchange: Exchange<'_>) -> RpcResult {
    let hash: B256 = exchange.param(0).unwrap_or_default();
    exchange.call = exchange.call.with_rule(Rule::UnlessMined(hash));
    exchange
        .pass()
        .await
        .map_err(|error| match error.rejection() {
            Some(Rejection::AlreadyKnown) => RpcError::invalid_params(format!(
                "Transaction {hash} cannot be dropped because it's already mined"
            )),
            _ => error,
        })
}

/// Explains the refusals of [`Rule::NonceOnlyRises`].
async fn set_nonce(exchange: Exchange<'_>) -> RpcResult {
    exchange
        .pass()
        .await
        .map_err(|error| match error.rejection() {
            Some(Rejection::NonceTooLow { next, got }) => RpcError::server(format!(
                "New nonce ({got}) must not be smaller than the existing nonce ({next})"
            )),
            Some(Rejection::InvalidTransaction(_)) => RpcError::internal(
                "Cannot set account nonce when the transaction pool is not empty",
            ),
            _ => error,
        })
}

/// Returns whether the account was impersonated.
async fn stop_impersonating(exchange: Exchange<'_>) -> RpcResult {
    exchange.pass().await?;
    Ok(Json::bool(
        exchange.call.outcome() != Some(Outcome::Flag(false)),
    ))
}
