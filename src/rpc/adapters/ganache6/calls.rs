//! Translates the parameters and results in which ganache 6 differs from ganache 7.

use crate::{
    adapters::{
        Exchange, Translation, ganache::calls as ganache7, persona::ByMethod, translations,
    },
    context::call::RpcResult,
    protocol::{
        error::{Cause, Failures},
        format::Json,
    },
};
use alloy::primitives::Bytes;

pub(super) const TRANSLATIONS: ByMethod<Translation> = translations![
    "eth_sendTransaction" | "personal_sendTransaction" => send;
    "eth_call" => call;
    "eth_getStorageAt" => storage_at;
    "eth_getFilterChanges" | "eth_getFilterLogs" => poll_filter;
    "eth_sign" => sign;
    "eth_accounts" | "personal_listAccounts" => accounts;
    "eth_coinbase" => coinbase;
];

fn bytes_of(result: &Json) -> Bytes {
    serde_json::from_slice(result.as_bytes()).unwrap_or_default()
}

/// Leaves out the addresses of `--unlock`, which ganache 7 lists.
async fn accounts(exchange: Exchange<'_>) -> RpcResult {
    exchange.pass().await
}

/// Ignores the fields that came with later hardforks.
async fn send(mut exchange: Exchange<'_>) -> RpcResult {
    // A fork may have dynamic fees, but ganache 6 always pays its configured price.
    let chain = exchange.call.backend.local();
    if let Some(price) = chain.spec().dev.default_gas_price
        && chain.head().header.base_fee_per_gas == Some(0)
        && !exchange.has_field(&["gasPrice"])
    {
        exchange.set_field("gasPrice", &Json::quantity(price));
    }
    for name in [
        "chainId",
        "type",
        "maxFeePerGas",
        "maxPriorityFeePerGas",
        "accessList",
    ] {
        if exchange.has_field(&[name]) {
            exchange.set_field(name, &Json::null());
        }
    }
    ganache7::send(exchange).await
}

/// Without `vmErrorsOnRPCResponse`, the data of a revert is the call's result.
async fn call(exchange: Exchange<'_>) -> RpcResult {
    let hides_failures = exchange.call.node.settings.failures == Failures::InReceipts;
    ganache7::call(exchange).await.or_else(|error| {
        error
            .failure_data()
            .filter(|_| hides_failures)
            .map(Json::data)
            .ok_or(error)
    })
}

/// Leaves out a slot's leading zero bytes.
async fn storage_at(exchange: Exchange<'_>) -> RpcResult {
    let word = bytes_of(&ganache7::storage_at(exchange).await?);
    Ok(match word.iter().position(|byte| *byte != 0) {
        Some(first) => Json::data(&word[first..]),
        None => Json::text("0x0"),
    })
}

/// Ends a signature with 0 or 1. Tests add the 27 themselves.
async fn sign(exchange: Exchange<'_>) -> RpcResult {
    let mut signature = bytes_of(&exchange.pass().await?).to_vec();
    if let Some(parity) = signature.last_mut() {
        *parity %= 27;
    }
    Ok(Json::data(signature))
}

/// Names the first account, although blocks do not pay it.
async fn coinbase(exchange: Exchange<'_>) -> RpcResult {
    match exchange.call.chain().await?.accounts().first() {
        Some(account) => Ok(Json::data(account)),
        None => exchange.pass().await,
    }
}

/// An unknown filter has no changes, so a last poll after its removal is harmless.
async fn poll_filter(exchange: Exchange<'_>) -> RpcResult {
    match exchange.pass().await {
        Err(error) if error.cause() == Some(&Cause::UnknownFilter) => Ok(Json::raw("[]")),
        result => result,
    }
}
