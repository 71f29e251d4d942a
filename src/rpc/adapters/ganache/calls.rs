//! Translates the parameters and results in which ganache differs.

use crate::{
    adapters::hardhat::calls::metadata,
    adapters::{Exchange, Translation, persona::ByMethod, translations},
    context::call::RpcResult,
    methods::forked,
    protocol::{error::RpcError, format::Json, params::Number},
};
use alloy::primitives::B256;
use praline_chain::command::Extension;

pub(super) const TRANSLATIONS: ByMethod<Translation> = translations![
    "eth_sendTransaction" | "personal_sendTransaction" => send;
    "eth_signTransaction" | "personal_signTransaction" => sign;
    "eth_call" | "eth_estimateGas" => call;
    "eth_getBalance" | "eth_getCode" | "eth_getTransactionCount" | "eth_getProof" | "evm_addAccount"
        | "evm_setAccountBalance" | "evm_setAccountCode" | "evm_setAccountNonce" | "evm_setAccountStorageAt"
        | "miner_setEtherbase" => with_short::<ADDRESS_DIGITS>;
    "eth_getTransactionReceipt" | "eth_getTransactionByHash" | "eth_getBlockByHash" => with_short::<HASH_DIGITS>;
    "eth_getStorageAt" => storage_at;
    "eth_getLogs" => logs;
    // ganache lacks this method, so OpenZeppelin's plugins read any result as Hardhat's.
    "hardhat_metadata" => metadata;
    "web3_sha3" => sha3;
    "eth_accounts" | "personal_listAccounts" => accounts;
    "eth_feeHistory" => fee_history;
    "eth_mining" => is_mining;
    "net_version" => network_id;
    "miner_setGasPrice" => set_default_price;
];

/// The methods that have a constant result in ganache. Most belong to Whisper, Swarm and other retired parts of Ethereum.
#[rustfmt::skip]
pub(super) const CONSTANTS: ByMethod<&str> = &[
    (&["bzz_hive", "bzz_info", "eth_getCompilers", "shh_getFilterChanges"], "[]"),
    (&["db_putHex", "db_putString", "shh_addToGroup", "shh_getMessages", "shh_hasIdentity", "shh_newFilter", "shh_post", "shh_uninstallFilter"], "false"),
    (&["db_getHex", "shh_newGroup", "shh_newIdentity"], r#""0x00""#),
    (&["db_getString"], r#""""#),
    (&["shh_version"], r#""2""#),
    (&["eth_protocolVersion"], r#""0x3f""#),
    (&["rpc_modules"], r#"{"eth":"1.0","net":"1.0","rpc":"1.0","web3":"1.0","evm":"1.0","personal":"1.0"}"#),
];

const ADDRESS_DIGITS: usize = 40;
const HASH_DIGITS: usize = 64;

/// Returns a hex value with leading zeros, if it is too short.
fn padded(text: Option<String>, width: usize) -> Option<Json> {
    let text = text?;
    let digits = text
        .strip_prefix("0x")
        .filter(|digits| (1..width).contains(&digits.len()))?;
    Some(Json::text(&format!("0x{digits:0>width$}")))
}

fn pad_field(exchange: &mut Exchange<'_>, name: &str, width: usize) {
    if let Some(value) = padded(exchange.field(name), width) {
        exchange.set_field(name, &value);
    }
}

/// Accepts an address or a hash without its leading zeros as the first parameter.
async fn with_short<const DIGITS: usize>(mut exchange: Exchange<'_>) -> RpcResult {
    if let Some(value) = padded(exchange.param(0), DIGITS) {
        exchange.set_param(0, &value);
    }
    exchange.pass().await
}

/// Accepts an odd number of digits.
async fn sha3(mut exchange: Exchange<'_>) -> RpcResult {
    let text = exchange.param::<String>(0);
    let width = text
        .as_ref()
        .map_or(0, |text| text.len().saturating_sub(2).next_multiple_of(2));
    if let Some(value) = padded(text, width) {
        exchange.set_param(0, &value);
    }
    exchange.pass().await
}

/// Accepts short addresses in a transaction. A passphrase that is not text counts as the empty one.
fn loosen_transaction(exchange: &mut Exchange<'_>) {
    pad_field(exchange, "from", ADDRESS_DIGITS);
    pad_field(exchange, "to", ADDRESS_DIGITS);
    if exchange.call.method.starts_with("personal_") && exchange.param::<String>(1).is_none() {
        exchange.set_param(1, &Json::text(""));
    }
}

/// Sends a transaction without a price with dynamic fees, even if it names an older type.
pub(in crate::adapters) async fn send(mut exchange: Exchange<'_>) -> RpcResult {
    if !exchange.has_field(&["from"]) {
        return Err(RpcError::server("from not found; is required"));
    }
    loosen_transaction(&mut exchange);
    if exchange
        .field::<u64>("type")
        .is_some_and(|tx_type| tx_type < 2)
        && !exchange.has_field(&["gasPrice", "maxFeePerGas"])
        && exchange
            .call
            .backend
            .local()
            .head()
            .header
            .base_fee_per_gas
            .is_some()
    {
        exchange.set_field("type", &Json::null());
    }
    // web3.js 1 adds its default tip to any fee cap. The lower tip costs the same.
    if let Some(cap) = exchange.field::<u128>("maxFeePerGas")
        && exchange.field("maxPriorityFeePerGas") > Some(cap)
    {
        exchange.set_field("maxPriorityFeePerGas", &Json::quantity(cap));
    }
    exchange.pass().await
}

async fn sign(mut exchange: Exchange<'_>) -> RpcResult {
    loosen_transaction(&mut exchange);
    exchange.signed_bytes().await
}

/// Runs a call, which ignores its `gasPrice` and so needs no ether for it.
pub(in crate::adapters) async fn call(mut exchange: Exchange<'_>) -> RpcResult {
    loosen_transaction(&mut exchange);
    if exchange.has_field(&["gasPrice"]) {
        exchange.set_field("gasPrice", &Json::null());
    }
    exchange.pass().await
}

/// Reads the slot that the last 32 bytes of the position name. An empty slot has no bytes.
pub(in crate::adapters) async fn storage_at(mut exchange: Exchange<'_>) -> RpcResult {
    if let Some(position) = exchange.param::<String>(1)
        && position.len() > "0x".len() + HASH_DIGITS
        && let Some(slot) = position.get(position.len() - HASH_DIGITS..)
    {
        exchange.set_param(1, &Json::text(&format!("0x{slot}")));
    }
    let value = with_short::<ADDRESS_DIGITS>(exchange).await?;
    let is_empty = value.as_bytes() == Json::data(B256::ZERO).as_bytes();
    Ok(if is_empty { Json::text("0x") } else { value })
}

/// Finds no logs in an unknown block. A fork may lack the block for other reasons, so it keeps the error.
async fn logs(mut exchange: Exchange<'_>) -> RpcResult {
    // ganache finds no criteria in a list.
    if exchange.is_list(0) {
        exchange.set_param(0, &Json::raw("{}"));
    }
    pad_field(&mut exchange, "blockHash", HASH_DIGITS);
    if let Some(hash) = exchange.field::<B256>("blockHash")
        && exchange.call.backend.local().fork().is_none()
        && exchange
            .call
            .block_or_replaced(hash.into())
            .await?
            .is_none()
    {
        return Ok(Json::raw("[]"));
    }
    exchange.pass().await
}

/// Also lists the addresses of `--unlock`.
async fn accounts(exchange: Exchange<'_>) -> RpcResult {
    let chain = exchange.call.chain().await?;
    let unlocked = chain
        .spec()
        .dev
        .unlocked
        .iter()
        .filter(|address| chain.settings().is_impersonated(address));
    let unlocked: Vec<serde_json::Value> = unlocked
        .map(|address| format!("{address:#x}").into())
        .collect();
    exchange
        .edit_result(|listed| {
            let Some(listed) = listed.as_array_mut() else {
                return;
            };
            for address in unlocked {
                if !listed.contains(&address) {
                    listed.push(address);
                }
            }
        })
        .await
}

/// Lists at least one block.
async fn fee_history(mut exchange: Exchange<'_>) -> RpcResult {
    if exchange.param(0) == Some(0_u64) {
        exchange.set_param(0, &Json::quantity(1_u64));
    }
    exchange.pass().await
}

async fn is_mining(exchange: Exchange<'_>) -> RpcResult {
    let chain = exchange.call.chain().await?;
    Ok(Json::bool(
        chain.settings().automine || chain.settings().interval_mining_ms > 0,
    ))
}

/// A fork keeps the id of its network, under which Truffle's artifacts store the deployed addresses.
async fn network_id(exchange: Exchange<'_>) -> RpcResult {
    let chain = exchange.call.chain().await?;
    let network = chain.fork().and_then(|fork| fork.base.network.as_ref());
    let Some(network) = network.filter(|network| network.network_id.is_none()) else {
        return exchange.pass().await;
    };
    // An offline fork knows only the chain id, which public networks also use as their network id.
    let upstream = forked::pass(&exchange.call, "net_version", "[]".to_owned()).await;
    Ok(upstream.unwrap_or_else(|_| Json::text(&network.chain_id.to_string())))
}

/// Sets the price of transactions that name none, instead of a minimum.
async fn set_default_price(exchange: Exchange<'_>) -> RpcResult {
    let Some(Number(price)) = exchange.param(0) else {
        return Err(RpcError::invalid_argument(
            0,
            "a gas price is a number of wei below 2^64",
        ));
    };
    exchange
        .call
        .write(Extension::SetDefaultGasPrice(price))
        .await?;
    Ok(Json::bool(true))
}
