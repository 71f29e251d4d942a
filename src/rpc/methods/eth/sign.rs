//! Signs messages, typed data and transactions with the node's keys.

use super::{persona_fees::fill_fee_cap, persona_gas::check_value, transactions::with_blob_proofs};
use crate::{
    context::{
        call::{Call, RpcResult},
        execution::at,
        failures,
    },
    methods::table::{Method, methods},
    protocol::{
        error::RpcError,
        format::{self, Json},
        jsonrpc,
        like::Persona,
        limits::CallGas,
        params::{Anything, Argument, Input, Message, TypedDataHash},
        response::too_large,
    },
};
use alloy::{
    consensus::{SignableTransaction as _, TxEip4844Variant, TypedTransaction},
    eips::BlockId,
    primitives::{Address, B256, Bytes, Signature, eip191_hash_message},
    rpc::types::{AccessList, TransactionRequest},
};
use praline_chain::{
    Chain, Rejection,
    accounts::DevAccount,
    command::Permission,
    evm::call::estimate_gas_to,
    keyring::passphrase_hash,
    transaction::fill::{Defaults, fill_with},
    view::View,
};
use std::{borrow::Cow, sync::Arc};

pub(super) const METHODS: &[Method] = methods![
    sign secret "eth_sign" => sign;
    sign secret "personal_sign" => personal_sign;
    read "personal_ecRecover" => ec_recover;
    sign "eth_signTypedData_v4" | "eth_signTypedData_v3" | "eth_signTypedData" => sign_typed_data;
    sign secret "eth_signTransaction" => sign_transaction;
    sign secret "personal_signTransaction" => sign_transaction;
    read "eth_fillTransaction" => fill_transaction;
];

/// Returns an account whose key is available and unlocked.
fn account(chain: &Chain, address: Address, now_ms: u64) -> Result<DevAccount, RpcError> {
    match chain.open_key(address, now_ms) {
        Ok(Some(account)) => Ok(account),
        Ok(None) => Err(RpcError::server("cannot sign data; no private key")),
        Err(rejection) => Err(RpcError::server(rejection.to_string())),
    }
}

/// Returns the account, even if it was just added or unlocked through another node.
async fn account_of(call: &Call, address: Address) -> Result<DevAccount, RpcError> {
    let chain = call.chain().await?;
    account(&chain, address, call.backend.now_ms())
}

/// Signs a message (EIP-191).
async fn sign(
    call: Call,
    address: Address,
    Message(message): Message,
    _passphrase: Option<Anything>,
) -> RpcResult {
    let account = account_of(&call, address).await?;
    Ok(Json::data(account.sign_message(&message)?.as_bytes()))
}

/// Signs with the message as first parameter. The passphrase is ignored.
async fn personal_sign(
    call: Call,
    message: Message,
    address: Address,
    passphrase: Option<Anything>,
) -> RpcResult {
    sign(call, address, message, passphrase).await
}

/// Returns the address that signed a message.
async fn ec_recover(_: Call, Message(message): Message, signature: Bytes) -> RpcResult {
    let signature = Signature::try_from(signature.as_ref())
        .map_err(|_| RpcError::invalid_argument(1, "a signature has 65 bytes"))?;
    let signer = signature
        .recover_address_from_prehash(&eip191_hash_message(&message))
        .map_err(|_| RpcError::invalid_argument(1, "no address has this signature"))?;
    Ok(Json::data(signer))
}

/// Unparsed typed data (EIP-712), because parsing may take long. The value is an object, or its text as older wallets
/// send it.
struct TypedText(String);

impl Argument for TypedText {
    fn read(json: Input<'_>) -> Result<Self, String> {
        let text = jsonrpc::string(json.text).unwrap_or(Cow::Borrowed(json.text));
        Ok(Self(text.into_owned()))
    }
}

async fn sign_typed_data(call: Call, address: Address, TypedText(text): TypedText) -> RpcResult {
    let account = account_of(&call, address).await;
    let quota = std::sync::Arc::clone(&call.caller.quota);
    call.run(move || {
        let TypedDataHash(hash) = TypedDataHash::read(quota.budget().input(&text))
            .map_err(|problem| RpcError::invalid_argument(1, problem))?;
        Ok(Json::data(account?.sign_hash(hash)?.as_bytes()))
    })
    .await
}

/// Completes a request as `eth_sendTransaction` would: nonce, gas and fees.
async fn complete(
    call: &Call,
    request: TransactionRequest,
) -> Result<(Arc<Chain>, Address, TypedTransaction), RpcError> {
    // The response contains the transaction twice, hex-encoded.
    let listed = request.access_list.as_ref().map_or(0, AccessList::size);
    let limit = call.node.limits.response_bytes;
    if listed > limit / 4 {
        return Err(too_large(limit));
    }
    let request = with_blob_proofs(call, request).await?;
    let call_gas = call.node.limits.call_gas.of(call.group());
    let persona = call.node.persona();
    // A signed transaction may be meant for a later time.
    let checks_value = !persona.estimates_unfunded && call.method == "eth_fillTransaction";
    let estimated = failures::estimate_of(call, &request);
    let work = move |view: &View| complete_at(view, request, call_gas, persona, checks_value);
    match (call.run_on_view(work).await, estimated) {
        (Err(error), Some(asked)) => {
            Err(failures::report_call(call, asked, BlockId::pending(), error).await)
        }
        (completed, _) => completed,
    }
}

fn complete_at(
    view: &View,
    mut request: TransactionRequest,
    call_gas: CallGas,
    persona: &Persona,
    checks_value: bool,
) -> Result<(Arc<Chain>, Address, TypedTransaction), RpcError> {
    let chain = view.chain();
    let first = chain.accounts().first().copied();
    let sender = request.from.or(first).unwrap_or_default();
    request.from = Some(sender);
    let nonce = chain.pool().free_nonce(sender, chain.nonce(sender)?);
    request.nonce.get_or_insert(nonce);
    let gas = match request.gas {
        Some(gas) => gas,
        None => at(view, BlockId::pending(), call_gas, |context| {
            if checks_value {
                check_value(context, &request, None)?;
            }
            Ok(estimate_gas_to(persona.estimates, context, &request, None, None, false).result?)
        })?,
    };
    let fork = view.next_rules().fork;
    if let Some(price) = chain.default_gas_price(&request, fork) {
        request.gas_price = Some(price);
    }
    fill_fee_cap(chain, persona, &mut request);
    let defaults = Defaults {
        chain_id: chain.settings().chain_id,
        nonce,
        gas,
        base_fee: chain.next_base_fee(),
        tip: chain.suggested_tip(),
        blob_base_fee: chain.next_blob_base_fee().unwrap_or_default(),
        fork,
    };
    Ok((
        Arc::clone(chain),
        sender,
        fill_with(request, &defaults, chain.habits())?,
    ))
}

/// The hash of a passphrase. Any JSON value is accepted, because an unlocked account ignores it.
struct Passphrase(B256);

impl Argument for Passphrase {
    fn read(json: Input<'_>) -> Result<Self, String> {
        let text = jsonrpc::string(json.text).unwrap_or(Cow::Borrowed(json.text));
        Ok(Self(passphrase_hash(&text)))
    }
}

/// Returns `{raw, tx}`, as execution-apis and geth do. A passphrase opens a locked account for this signature only.
async fn sign_transaction(
    call: Call,
    request: TransactionRequest,
    passphrase: Option<Passphrase>,
) -> RpcResult {
    let (chain, sender, transaction) = complete(&call, request).await?;
    let now_ms = call.backend.now_ms();
    let account = match (chain.open_key(sender, now_ms), passphrase) {
        (Err(Rejection::AccountLocked(_)), Some(Passphrase(hash))) => chain
            .signing_key(sender, Some(Permission::Passphrase(hash)), now_ms)
            .ok_or(Rejection::WrongPassphrase(sender))?,
        _ => account(&chain, sender, now_ms)?,
    };
    let signed = account.sign_transaction(transaction)?;
    Ok(Json::object(|o| {
        o.data("raw", signed.network_encoding());
        format::transaction(o.key("tx"), &signed, None, None);
    }))
}

/// Returns the encoding without a signature, whose hash would be signed.
fn signing_payload(transaction: &TypedTransaction) -> Vec<u8> {
    let mut out = Vec::new();
    match transaction {
        TypedTransaction::Eip4844(TxEip4844Variant::TxEip4844WithSidecar(with)) => {
            with.tx().encode_for_signing(&mut out);
        }
        other => other.encode_for_signing(&mut out),
    }
    out
}

/// Returns `{raw, tx}` of the unsigned transaction. The sender needs no key.
async fn fill_transaction(call: Call, request: TransactionRequest) -> RpcResult {
    let (_, sender, transaction) = complete(&call, request).await?;
    Ok(Json::object(|o| {
        o.data("raw", signing_payload(&transaction));
        format::typed_transaction(o.key("tx"), transaction, sender);
    }))
}
