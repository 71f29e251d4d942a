//! Reads the state at one block: keys become calls, and their responses facts.
//!
//! *Invariant.* All values are of one block. Ancestors are read by number, and on some servers the state is too. A list
//! with such calls also asks for the block's hash, which detects a reorg and another network.

mod many_slots;

use super::{
    fault::{NO_BLOCK, NO_STATE, says},
    rpc::{Endpoint, Need, RpcCall, read},
};
use alloy::primitives::{Address, B256, Bytes, KECCAK256_EMPTY, U64, U256, keccak256};
use futures::future::join;
use praline_chain::{
    ForkPoint,
    facts::{FactKey, Facts},
    state::AccountInfo,
};
use praline_replica::upstream::UpstreamError;
use serde::Deserialize;
use serde_json::{Value, json, value::RawValue};
use std::{collections::BTreeSet, sync::atomic::Ordering};

/// The remedies for errors of nodes without a state or block.
const REMEDIES: [(&[&str], &str); 2] = [
    (
        NO_STATE,
        "it only keeps the state of recent blocks: move the fork to a newer block with `praline fork refresh`, which keeps your changes, or use the URL of an archive node",
    ),
    (
        NO_BLOCK,
        "the block has left the live network's chain, or this server lags behind: move the fork to a newer block with `praline fork refresh`, which keeps your changes",
    ),
];

fn at_block(endpoint: &Endpoint, at: ForkPoint) -> Value {
    if endpoint.refuses_hashes.load(Ordering::Relaxed) {
        json!(format!("{:#x}", at.number))
    } else {
        json!({ "blockHash": at.hash })
    }
}

/// Returns the calls that read a value.
fn requests(key: &FactKey, block: &Value) -> Vec<RpcCall> {
    let need = if block.is_string() {
        Need::Value
    } else {
        Need::ByHash
    };
    match key {
        FactKey::Account(address) => {
            let params = json!([address, block]);
            ["eth_getBalance", "eth_getTransactionCount", "eth_getCode"]
                .map(|method| RpcCall::new(method, &params).needing(need))
                .to_vec()
        }
        FactKey::Slot(address, slot) => {
            let params = json!([address, format!("{slot:#x}"), block]);
            vec![RpcCall::new("eth_getStorageAt", &params).needing(need)]
        }
        FactKey::BlockHash(number) => {
            let params = json!([format!("{number:#x}"), false]);
            vec![RpcCall::new("eth_getBlockByNumber", &params)]
        }
    }
}

/// Reads values at a block, all of them or none.
pub(crate) async fn facts(
    endpoint: &Endpoint,
    at: ForkPoint,
    keys: &[FactKey],
) -> Result<Facts, UpstreamError> {
    let block = at_block(endpoint, at);
    let facts = match facts_at(endpoint, at, &block, keys).await {
        Err(error) if error.refusal().is_some() && !block.is_string() => {
            let number = json!(format!("{:#x}", at.number));
            let facts = facts_at(endpoint, at, &number, keys).await;
            if facts.is_ok() {
                learn_hashes(endpoint, &block).await;
            }
            facts
        }
        facts => facts,
    };
    facts.map_err(|error| with_remedy(endpoint, at, error))
}

/// Finds out whether a server that has just served a read by number refuses hashes, or had only lagged behind.
async fn learn_hashes(endpoint: &Endpoint, block: &Value) {
    let calls = requests(&FactKey::Slot(Address::ZERO, U256::ZERO), block);
    endpoint.call_once(&calls).await;
    let knows = endpoint.knows_hashes.load(Ordering::Relaxed);
    endpoint.refuses_hashes.store(!knows, Ordering::Relaxed);
}

/// Adds the host, and the remedy for a missing state.
fn with_remedy(endpoint: &Endpoint, at: ForkPoint, error: UpstreamError) -> UpstreamError {
    let message = match (error.refusal(), &error) {
        (Some(message), _) => format!(
            "{} does not give the state of block {}: {message}",
            endpoint.url, at.number
        ),
        (None, UpstreamError::Failed(message)) => message.clone(),
        _ => return error,
    };
    let mut remedies = REMEDIES.iter();
    UpstreamError::Failed(match remedies.find(|(known, _)| says(&message, known)) {
        Some((_, remedy)) => format!("{message}; {remedy}"),
        None => message,
    })
}

/// Checks after a forwarded call that the server still has the block from which the chain forks. `known`: that
/// block, if it came in the call's own batch.
pub(crate) async fn check_again(
    endpoint: &Endpoint,
    at: ForkPoint,
    known: Option<Box<RawValue>>,
) -> Result<(), UpstreamError> {
    if let Some(block) = known {
        return check_block(endpoint, at, &block);
    }
    let params = json!([format!("{:#x}", at.number), false]);
    let call = RpcCall::new("eth_getBlockByNumber", &params);
    let block = endpoint.call(call).await;
    let block = block.map_err(|error| with_remedy(endpoint, at, endpoint.named(error)))?;
    check_block(endpoint, at, &block)
}

/// Checks that a block of the network is still the one from which the chain forks.
fn check_block(endpoint: &Endpoint, at: ForkPoint, block: &RawValue) -> Result<(), UpstreamError> {
    if read::<Block>(endpoint, block)?.hash == at.hash {
        return Ok(());
    }
    let cause = match *endpoint.checked.lock() {
        hash if hash == at.hash => "after a reorganisation",
        B256::ZERO => "after a reorganisation or a change of the URL",
        _ => "because the URL, which all chains of a node share, serves another fork",
    };
    Err(endpoint.failed(format!(
        "block {} is another one there now, {cause}; `praline fork refresh` moves the fork to a newer block and keeps your changes, while `anvil_reset` discards them",
        at.number
    )))
}

#[derive(Deserialize)]
struct Block {
    hash: B256,
}

async fn facts_at(
    endpoint: &Endpoint,
    at: ForkPoint,
    block: &Value,
    keys: &[FactKey],
) -> Result<Facts, UpstreamError> {
    let slots = many_slots::among(keys);
    if !slots.is_empty() && *endpoint.reads_many_slots.lock() == Some(true) {
        let mut others = keys.to_vec();
        others.retain(|key| !matches!(key, FactKey::Slot(..)));
        let mut calls = many_slots::calls(&slots, block);
        let count = calls.len();
        calls.extend(others.iter().flat_map(|key| requests(key, block)));
        match call_at(endpoint, at, block, calls).await {
            Ok(mut responses) => {
                let facts = to_facts(endpoint, at, &others, responses.split_off(count))?;
                if let Some(slots) = many_slots::values(&slots, &responses) {
                    return Ok(Facts { slots, ..facts });
                }
            }
            Err(error) if says(&error.to_string(), &["limit"]) => {}
            Err(error) => return Err(error),
        }
        // Behind a load balancer, only some servers may have the method, and a provider may limit its lists.
        *endpoint.reads_many_slots.lock() = Some(false);
    }
    let calls = keys.iter().flat_map(|key| requests(key, block)).collect();
    let (responses, ()) = join(
        call_at(endpoint, at, block, calls),
        many_slots::probe(endpoint, &slots, block),
    )
    .await;
    to_facts(endpoint, at, keys, responses?)
}

/// Sends calls, and checks that those which name blocks by number have read the chain of `at`.
async fn call_at(
    endpoint: &Endpoint,
    at: ForkPoint,
    block: &Value,
    calls: Vec<RpcCall>,
) -> Result<Vec<Box<RawValue>>, UpstreamError> {
    let has_ancestors = calls
        .iter()
        .any(|call| call.method == "eth_getBlockByNumber");
    let is_by_number = has_ancestors || block.is_string();
    // An ancestor is read between two checks, because the network may also return to the block meanwhile.
    let check = requests(&FactKey::BlockHash(at.number), block).pop();
    let mut all = Vec::from_iter(check.clone().filter(|_| has_ancestors));
    all.extend(calls);
    all.extend(check.filter(|_| is_by_number));
    let mut responses = endpoint.call_all(&all).await?;
    if is_by_number && let Some(block) = responses.pop() {
        check_block(endpoint, at, &block)?;
    }
    if has_ancestors && !responses.is_empty() {
        check_block(endpoint, at, &responses.remove(0))?;
    }
    Ok(responses)
}

/// Reads the responses to the [`requests`] of `keys`.
fn to_facts(
    endpoint: &Endpoint,
    at: ForkPoint,
    keys: &[FactKey],
    responses: Vec<Box<RawValue>>,
) -> Result<Facts, UpstreamError> {
    let mut responses = responses.into_iter();
    let mut facts = Facts {
        block: at.hash,
        ..Facts::default()
    };
    let mut codes = BTreeSet::new();
    for key in keys {
        let mut next = || responses.next().unwrap_or_default();
        match key {
            FactKey::Account(address) => {
                let results = [next(), next(), next()];
                let (info, code) = account(endpoint, results)?;
                if !code.is_empty() && codes.insert(info.code_hash) {
                    facts.codes.push(code);
                }
                let exists = info != AccountInfo::default();
                facts.accounts.push((*address, exists.then_some(info)));
            }
            FactKey::Slot(address, slot) => {
                let value: U256 = read(endpoint, &next())?;
                facts.slots.push((*address, *slot, value));
            }
            FactKey::BlockHash(number) => {
                let block: Block = read(endpoint, &next())?;
                facts.block_hashes.push((*number, block.hash));
            }
        }
    }
    Ok(facts)
}

fn account(
    endpoint: &Endpoint,
    [balance, nonce, code]: [Box<RawValue>; 3],
) -> Result<(AccountInfo, Bytes), UpstreamError> {
    let nonce: U64 = read(endpoint, &nonce)?;
    let code: Bytes = read(endpoint, &code)?;
    let info = AccountInfo {
        nonce: nonce.to(),
        balance: read(endpoint, &balance)?,
        code_hash: if code.is_empty() {
            KECCAK256_EMPTY
        } else {
            keccak256(&code)
        },
    };
    Ok((info, code))
}
