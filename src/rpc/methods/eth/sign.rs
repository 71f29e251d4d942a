//! Signs messages, typed data and transactions with the node's keys.

use super::{call_defaults::check_value, transactions::with_blob_proofs};
use crate::{
    context::{
        call::{Call, RpcResult},
        execution::at,
    },
    debugger::failures,
    methods::table::{Method, methods},
    protocol::{
        error::RpcError,
        format::{self, Json},
        jsonrpc,
        params::{Anything, Argument, Input, Message, TypedDataHash},
        response::reserve_response,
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
    command::{Permission, Rule, SendRule},
    evm::call::{LaterBlocks, default_gas, estimate_gas},
    keyring::passphrase_hash,
    view::View,
};
use praline_types::memory::MemoryReservation;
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
    call.check_signer(&chain, address)?;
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

/// Asks for the memory of a response that has the transaction twice, in hex.
fn reserve_for(call: &Call, request: &TransactionRequest) -> Result<MemoryReservation, RpcError> {
    let listed = request.access_list.as_ref().map_or(0, AccessList::size);
    let input = request.input.input().map_or(0, |input| input.len());
    reserve_response(4 * (listed + input), call.node.limits().response_bytes)
}

/// Completes a request as `eth_sendTransaction` would: nonce, gas and fees.
async fn complete(
    call: &Call,
    request: TransactionRequest,
) -> Result<(Arc<Chain>, Address, TypedTransaction), RpcError> {
    let mut request = with_blob_proofs(call, request).await?;
    let call_gas = call.node.limits().call_gas.of(call.group());
    let (rules, now_ms) = (call.rules.clone(), call.now_ms());
    // A signed transaction may be meant for a later time.
    let checks_value =
        !call.node.conventions.estimates_unfunded && call.method == "eth_fillTransaction";
    let estimated = failures::estimate_of(call, &request);
    let work = move |view: &View| {
        let chain = view.chain();
        let sender = *request.from.insert(chain.sender_of(&request));
        request
            .nonce
            .get_or_insert(chain.pool().free_nonce(sender, chain.nonce(sender)?));
        let estimate = |precision| {
            at(view, BlockId::pending(), call_gas, |context| {
                if checks_value {
                    check_value(context, &request, None)?;
                }
                let later = Some(LaterBlocks { chain, now_ms });
                let estimated =
                    estimate_gas(precision, context, &request, (None, None), later, false);
                Ok(estimated.result?)
            })
        };
        if request.gas.is_none() {
            let is_failure = |error: &RpcError| error.failure_data().is_some();
            request.gas = Some(default_gas(chain, &rules, now_ms, estimate, is_failure)?);
        }
        let transaction = chain.complete_transaction(request, chain.pool(), &rules, now_ms)?;
        Ok((Arc::clone(chain), sender, transaction))
    };
    match (call.run_on_view(work).await, estimated) {
        (Err(error), Some(asked)) => Err(failures::report_estimate(call, asked, error).await),
        (completed, _) => completed,
    }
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
    let _memory = reserve_for(&call, &request)?;
    let (chain, sender, transaction) = complete(&call, request).await?;
    call.check_signer(&chain, sender)?;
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
    // viem calls this method in place of `eth_estimateGas`.
    let call = call.with_rule(Rule::Send(SendRule::ServesAsEstimate));
    let _memory = reserve_for(&call, &request)?;
    let (_, sender, transaction) = complete(&call, request).await?;
    Ok(Json::object(|o| {
        o.data("raw", signing_payload(&transaction));
        format::typed_transaction(o.key("tx"), transaction, sender);
    }))
}
