//! Accounts and state: balances, nonces, code, storage and proofs.

use crate::{
    context::call::{Call, RpcResult, is_pending},
    methods::{
        forked,
        table::{FromParam, Method, Parameter, methods},
    },
    protocol::{
        error::{Cause, RpcError},
        format::{Json, Object, write_data},
        params::{Argument, Fields, Input, Params, ProofKey, Slot},
        response::make_room,
    },
};
use alloy::{
    consensus::constants::EMPTY_ROOT_HASH,
    eips::BlockId,
    primitives::{Address, B256, Bytes, KECCAK256_EMPTY, U64, U256, hex},
};
use praline_chain::{
    Chain,
    facts::FactKey,
    state::{AccountInfo, AccountProof, StateRead},
    view::{View, ViewError},
};
use praline_types::memory::{BUDGET, User};
use serde::Deserialize;
use serde_json::json;
use std::sync::Arc;

/// The nodes that prove a slot of a large contract, and the JSON of its other fields.
const SLOT_PROOF_BYTES: usize = 2 << 10;
const SLOT_FIELDS_BYTES: usize = 200;

pub(super) const METHODS: &[Method] = methods![
    read "eth_accounts" | "personal_listAccounts" | "eth_requestAccounts" => accounts;
    read state "eth_getBalance" => balance;
    read state "eth_getTransactionCount" => transaction_count;
    read state "eth_getCode" => code;
    read state "eth_getStorageAt" => storage_at;
    read state "eth_getStorageValues" => storage_values;
    read body "eth_getProof" => proof;
    read state "eth_getAccount" => account;
    read state "eth_getAccountInfo" => account_info;
];

/// The values of an account that does not exist.
const NO_ACCOUNT: AccountInfo = AccountInfo {
    nonce: 0,
    balance: U256::ZERO,
    code_hash: KECCAK256_EMPTY,
};

/// Lists the accounts whose keys the node has, then those of `anvil_impersonateAccount`.
async fn accounts(chain: Arc<Chain>) -> RpcResult {
    let known = chain.accounts();
    let listed = chain.settings().listed.iter();
    let impersonated = listed.filter(|address| !known.contains(address));
    Ok(Json::data_list(known.iter().chain(impersonated)))
}

fn info(state: &dyn StateRead, address: Address) -> Result<AccountInfo, RpcError> {
    Ok(state.account(address)?.unwrap_or(NO_ACCOUNT))
}

async fn balance(call: Call, address: Address, block: Option<BlockId>) -> RpcResult {
    let read = move |state: &dyn StateRead| Ok(info(state, address)?.balance);
    Ok(Json::quantity(call.read_state(block, read).await?))
}

/// Returns the next nonce. With `pending`, pooled transactions count up to the first nonce gap.
async fn transaction_count(call: Call, address: Address, block: Option<BlockId>) -> RpcResult {
    if block.is_some_and(is_pending) {
        let chain = call.chain().await?;
        let mined = info(chain.state(), address)?.nonce;
        return Ok(Json::quantity(chain.pool().free_nonce(address, mined)));
    }
    let read = move |state: &dyn StateRead| Ok(info(state, address)?.nonce);
    Ok(Json::quantity(call.read_state(block, read).await?))
}

fn code_of(state: &dyn StateRead, address: Address) -> Result<Bytes, RpcError> {
    let hash = info(state, address)?.code_hash;
    if hash == KECCAK256_EMPTY {
        return Ok(Bytes::new());
    }
    Ok(state.code(hash)?.original_bytes())
}

async fn code(call: Call, address: Address, block: Option<BlockId>) -> RpcResult {
    let read = move |state: &dyn StateRead| code_of(state, address);
    Ok(Json::data(call.read_state(block, read).await?))
}

/// A slot whose errors do not name the parameter, as in geth.
struct StorageKey(U256);

impl FromParam for StorageKey {
    const PARAMETER: Parameter = Slot::PARAMETER;

    fn from_param(params: &Params<'_>, index: usize) -> Result<Self, RpcError> {
        let json = params.input(index);
        let json = json.ok_or_else(|| RpcError::missing_argument(index))?;
        let slot = Slot::read(json).map_err(|problem| {
            RpcError::invalid_params(&problem).because(Cause::InvalidArgument { index, problem })
        })?;
        Ok(Self(slot.0))
    }
}

async fn storage_at(
    call: Call,
    address: Address,
    StorageKey(slot): StorageKey,
    block: Option<BlockId>,
) -> RpcResult {
    let read = move |state: &dyn StateRead| Ok(state.storage(address, slot)?);
    let value = call.read_state(block, read).await?;
    Ok(Json::data(B256::from(value)))
}

/// The slots of several accounts.
struct SlotsByAccount(Vec<(Address, Vec<Slot>)>);

impl Argument for SlotsByAccount {
    fn read(json: Input<'_>) -> Result<Self, String> {
        let fields = Fields::parse(json)?;
        let accounts = fields.iter().map(|(address, slots)| {
            Ok((Address::read_key(address, json.budget)?, Vec::read(slots)?))
        });
        accounts.collect::<Result<_, String>>().map(Self)
    }
}

async fn storage_values(
    call: Call,
    SlotsByAccount(wanted): SlotsByAccount,
    block: Option<BlockId>,
) -> RpcResult {
    match wanted.iter().map(|(_, slots)| slots.len()).sum() {
        0 => return Err(RpcError::invalid_params("empty request")),
        count => call
            .node
            .limits()
            .slots(call.group())
            .check(count, "slots")?,
    }
    call.read_state(block, move |state| {
        let mut accounts = Vec::new();
        for (address, slots) in wanted {
            let values = slots.iter().map(|slot| state.storage(address, slot.0));
            accounts.push((address, values.collect::<Result<Vec<U256>, _>>()?));
        }
        Ok(Json::object(|o| {
            for (address, values) in accounts {
                o.list(&hex::encode_prefixed(address), |list| {
                    for value in values {
                        write_data(list.next(), B256::from(value).as_slice());
                    }
                });
            }
        }))
    })
    .await
}

/// Proves an account and some of its slots (EIP-1186).
async fn proof(
    call: Call,
    address: Address,
    keys: Option<Vec<ProofKey>>,
    block: Option<BlockId>,
) -> RpcResult {
    let keys = keys.unwrap_or_default();
    call.node
        .limits()
        .slots(call.group())
        .check(keys.len(), "slots")?;
    let slots: Vec<U256> = keys.iter().map(|key| key.slot).collect();
    let mut memory =
        BUDGET.reserve_small_objects(User::Responses, slots.len() * SLOT_PROOF_BYTES)?;
    let proof = prove(&call, block, address, slots).await?;
    memory.settle();

    let nodes = proof.storage.iter().flat_map(|(.., nodes)| nodes);
    let node_bytes: usize = nodes
        .chain(&proof.proof)
        .map(|node| 2 * node.len() + r#""0x","#.len())
        .sum();
    let mut out = Vec::new();
    let bytes = node_bytes + (keys.len() + 2) * SLOT_FIELDS_BYTES;
    make_room(&mut out, bytes, call.node.limits().response_bytes)?;

    let account = proof.account.unwrap_or(NO_ACCOUNT);
    Object::write(&mut out, |o| {
        o.data("address", address);
        o.quantity("balance", account.balance);
        o.data("codeHash", account.code_hash);
        o.quantity("nonce", account.nonce);
        o.data("storageHash", proof.storage_root);
        o.list("accountProof", |list| {
            for node in &proof.proof {
                write_data(list.next(), node);
            }
        });
        o.list("storageProof", |list| {
            for ((slot, value, nodes), key) in proof.storage.iter().zip(&keys) {
                Object::write(list.next(), |o| {
                    if key.full {
                        o.data("key", B256::from(*slot));
                    } else {
                        o.quantity("key", *slot);
                    }
                    o.quantity("value", *value);
                    o.list("proof", |list| {
                        for node in nodes {
                            write_data(list.next(), node);
                        }
                    });
                });
            }
        });
    });
    Ok(Json::raw(out))
}

/// Proves an account and some slots at a block, using the head's trie or one rolled back to that block.
async fn prove(
    call: &Call,
    block: Option<BlockId>,
    address: Address,
    slots: Vec<U256>,
) -> Result<AccountProof, RpcError> {
    let id = block.unwrap_or_default();
    let chain = call.chain().await?;
    if chain.fork().is_some() {
        return call
            .run_on_view(move |view| prove_known(view, id, address, &slots))
            .await;
    }
    if id == BlockId::latest() || is_pending(id) {
        return Ok(chain.state().proof(address, &slots));
    }
    call.run_on_view(move |view| {
        let (_, state) = view.block_and_whole_state(id)?;
        Ok(state.proof(address, &slots))
    })
    .await
}

/// Proves an account and some slots on a fork, whose state roots cover only the facts fetched so far.
fn prove_known(
    view: &View,
    id: BlockId,
    address: Address,
    slots: &[U256],
) -> Result<AccountProof, RpcError> {
    // Unknown slots are fetched, and can be proven from the next block on.
    let head = view.chain().state();
    head.account(address)?;
    for slot in slots {
        head.storage(address, *slot)?;
    }
    let now = head.proof(address, slots);
    if is_pending(id) {
        return Ok(now);
    }
    let block = view.block(id)?;
    let block = block.ok_or(ViewError::HeaderNotFound)?;
    let state = view.rooted_state(&block)?;
    let keys = slots.iter().map(|slot| FactKey::Slot(address, *slot));
    let keys = std::iter::once(FactKey::Account(address)).chain(keys);
    if let Some(key) = { keys }.find(|key| !state.covers(key)) {
        return Err(RpcError::server(format!(
            "the state root of block {} does not cover {key}, which this fork has read since; mine a block and try again",
            block.header.number
        )));
    }
    let proof = state.proof(address, slots);
    let values = |proof: &AccountProof| {
        let slots = proof.storage.iter().map(|(slot, value, _)| (*slot, *value));
        (proof.account, slots.collect::<Vec<_>>())
    };
    // As on any chain, include cheats applied after the latest block, although no header has their state root.
    let is_newest = block.hash == view.chain().head().hash;
    Ok(if is_newest && values(&proof) != values(&now) {
        now
    } else {
        proof
    })
}

/// Implements geth's and anvil's `eth_getAccount`.
async fn account(call: Call, address: Address, block: Option<BlockId>) -> RpcResult {
    let read = move |view: &View| {
        let (block, state) = view.block_and_base(block.unwrap_or_default())?;
        let fork = view.chain().fork().map(|fork| fork.point());
        let fork = fork.filter(|fork| fork.hash == block.hash);
        Ok((state.account(address)?, state.storage_root(address), fork))
    };
    let (Some(account), mut storage_root, fork) = call.run_on_view(read).await? else {
        return Ok(Json::null());
    };
    // The fork knows only the slots that it has read.
    if let Some(fork) = fork
        && account.code_hash != KECCAK256_EMPTY
        && let Some(root) = network_storage_root(&call, address, fork.number).await?
    {
        storage_root = root;
    }
    Ok(Json::object(|o| {
        o.data("codeHash", account.code_hash);
        o.data("storageRoot", storage_root);
        o.quantity("balance", account.balance);
        o.quantity("nonce", account.nonce);
    }))
}

/// Asks a fork's network for the root of an account's storage; `None` if that is empty there.
/// Fewer providers have `eth_getAccount` than `eth_getProof`.
async fn network_storage_root(
    call: &Call,
    address: Address,
    block: u64,
) -> Result<Option<B256>, RpcError> {
    #[derive(Deserialize)]
    #[serde(rename_all = "camelCase")]
    struct Proof {
        storage_hash: B256,
    }
    let params = json!([address, [], U64::from(block)]).to_string();
    let answer = forked::pass(call, "eth_getProof", params).await?;
    let proof: Proof = serde_json::from_slice(answer.as_bytes())
        .map_err(|error| RpcError::server(format!("the network's proof is invalid: {error}")))?;
    // geth gives zero for an account that does not exist.
    Ok(Some(proof.storage_hash).filter(|root| ![B256::ZERO, EMPTY_ROOT_HASH].contains(root)))
}

/// Returns balance, nonce and code together.
async fn account_info(call: Call, address: Address, block: Option<BlockId>) -> RpcResult {
    let read = move |state: &dyn StateRead| Ok((info(state, address)?, code_of(state, address)?));
    let (account, code) = call.read_state(block, read).await?;
    Ok(Json::object(|o| {
        o.quantity("balance", account.balance);
        o.quantity("nonce", account.nonce);
        o.data("code", code);
    }))
}
