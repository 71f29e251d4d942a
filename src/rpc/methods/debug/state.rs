//! `debug_*` for the state: accounts and slots inside a block, codes by hash, changes between two blocks, and the
//! witness for a stateless client.

use crate::{
    context::{
        call::{Call, RpcResult, is_pending},
        execution::block_hash_in,
    },
    debugger::traces::{find_block, run_traced, whole_state_before, with_block},
    methods::table::{Method, methods},
    protocol::{
        error::{Cause, RpcError},
        format::{Json, Object, write_data},
        params::{Argument, Number},
        response::reserve_response,
    },
};
use alloy::{
    eips::{BlockId, BlockNumberOrTag},
    primitives::{Address, B256, Bytes, hex},
};
use praline_chain::{
    Chain,
    block::BlockRecord,
    evm::{execute::ExecutionError, time_limit::TimeLimit, trace::position, witness::witness},
    state::StateError,
    view::View,
};
use std::sync::Arc;

/// The JSON of a slot with its hash and its value.
const SLOT_JSON_BYTES: usize = 220;

pub(super) const METHODS: &[Method] = methods![
    read body "debug_accountInfoAt" => account_info_at;
    read body "debug_storageRangeAt" => storage_range_at;
    read state "debug_codeByHash" => code_by_hash;
    read "debug_dbGet" => db_get;
    read accounts "debug_getModifiedAccountsByNumber" => modified::<BlockNumberOrTag>;
    read accounts "debug_getModifiedAccountsByHash" => modified::<B256>;
    read body "debug_executionWitness" => execution_witness;
    read "debug_freeOSMemory" => free_memory;
];

/// Returns balance, nonce and code after the transaction with an index, as reth does; `null` without an account.
async fn account_info_at(call: Call, block: BlockId, index: u64, address: Address) -> RpcResult {
    run_traced(&call, None, move |view, limits, _| {
        let block = find_block(view, block)?;
        let account = with_block(view, &block, |block| {
            Ok(position::account_after(block, index, address, limits)?)
        })?;
        Ok(account.map_or_else(Json::null, |(account, code)| {
            Json::object(|o| {
                o.quantity("balance", account.balance);
                o.quantity("nonce", account.nonce);
                o.data("code", code);
            })
        }))
    })
    .await
}

/// Returns slots before the transaction with an index, ordered by their hashes, as geth does.
async fn storage_range_at(
    call: Call,
    block: BlockId,
    index: u64,
    address: Address,
    first: Bytes,
    Number(limit): Number<u64>,
) -> RpcResult {
    if first.len() > 32 {
        let problem = format!("{} bytes, a key has at most 32", first.len());
        return Err(RpcError::invalid_argument(3, problem));
    }
    let first = B256::right_padding_from(&first);
    let limit =
        usize::try_from(limit.min(call.node.limits().storage_page_slots)).unwrap_or(usize::MAX);
    run_traced(&call, None, move |view, limits, _| {
        let block = find_block(view, block)?;
        let before = whole_state_before(view, &block)?;
        if view.chain().state().has_unread_slots(address) {
            return Err(RpcError::server(format!(
                "this fork has read a part of the storage of {address}; ask the live network for all of it"
            )));
        }
        let range = with_block(view, &block, |block| {
            let stored = before.storage_from(address, first);
            let page = (first, limit);
            Ok(position::storage_before(
                block, index, address, stored, page, limits,
            )?)
        })?;
        let _memory = reserve_response(range.slots.len() * SLOT_JSON_BYTES, limits.bytes)?;
        Ok(Json::object(|o| {
            o.object("storage", |o| {
                for (hash, slot, value) in &range.slots {
                    o.object(&hash.to_string(), |o| {
                        o.data("key", B256::from(*slot));
                        o.data("value", B256::from(*value));
                    });
                }
            });
            o.data_or_null("nextKey", range.next);
        }))
    })
    .await
}

/// Returns the code with the given hash, or `null` if no account ever had it. The block is ignored.
async fn code_by_hash(chain: Arc<Chain>, hash: B256, _block: Option<BlockId>) -> RpcResult {
    code(&chain, hash)
}

fn code(chain: &Chain, hash: B256) -> RpcResult {
    let state = chain.state();
    if !state.has_code(&hash) {
        return Ok(Json::null());
    }
    let code = praline_chain::state::StateRead::code(state, hash)?;
    Ok(Json::data(code.original_bytes()))
}

/// geth's prefix for the keys of codes.
const CODE_PREFIX: u8 = b'c';

/// Returns a code by its raw key, as anvil does: `c` and the hash, in hex or as bytes. There are no other raw keys.
async fn db_get(chain: Arc<Chain>, key: String) -> RpcResult {
    let bytes = match key.strip_prefix("0x") {
        Some(digits) => hex::decode(digits)
            .map_err(|_| RpcError::invalid_argument(0, "not an even number of hex digits"))?,
        None => key.into_bytes(),
    };
    match bytes.split_first() {
        Some((&CODE_PREFIX, hash)) if hash.len() == 32 => code(&chain, B256::from_slice(hash)),
        _ => Err(RpcError::server(
            "not found: this node has raw keys for code alone, the byte 0x63 before the code's hash",
        )),
    }
}

/// Lists the accounts that changed in a block, or after it up to a second block.
async fn modified<B: Argument + Into<BlockId>>(
    call: Call,
    first: B,
    second: Option<B>,
) -> RpcResult {
    let (first, second) = (first.into(), second.map(Into::into));
    call.run_on_view(move |view| {
        let first = mined(view, first)?;
        let (from, to) = if let Some(second) = second {
            (first, mined(view, second)?)
        } else {
            let parent = view.block(BlockId::from(first.header.parent_hash))?;
            let parent = parent.ok_or_else(|| {
                RpcError::server(format!("block {:#x} has no parent", first.hash))
            })?;
            (parent, first)
        };
        let (low, high) = (from.header.number, to.header.number);
        if low >= high {
            return Err(RpcError::server(format!(
                "start block height ({low}) must be less than end block height ({high})"
            )));
        }
        if let Some(block) = [&from, &to].into_iter().find(|block| !block.has_state()) {
            return Err(StateError::Unknown(block.header.number).into());
        }
        Ok(Json::data_list(view.modified_accounts(&from, &to)?))
    })
    .await
}

/// Returns a mined block.
fn mined(view: &View, id: BlockId) -> Result<Arc<BlockRecord>, RpcError> {
    if is_pending(id) {
        return Err(RpcError::server("block #pending not found").because(Cause::UnknownBlock));
    }
    find_block(view, id)
}

/// Returns the trie nodes, codes, keys and headers for executing a block without a state.
async fn execution_witness(call: Call, block: BlockId) -> RpcResult {
    call.run_on_view(move |view| {
        let block = mined(view, block)?;
        if block.range.is_some() {
            return Err(RpcError::server(format!(
                "block {} was not executed: it is in a range of empty blocks",
                block.header.number
            )));
        }
        let before = whole_state_before(view, &block)?;
        let chain = view.chain();
        let witness = witness(
            chain.spec(),
            chain.settings().chain_id,
            &chain.settings().signatures,
            &block,
            &before,
            &|number| block_hash_in(view, number),
            TimeLimit::new(&|| view.cancel_flag().is_cancelled())
                .within(view.cancel_flag().limits()),
        )
        .map_err(|error: ExecutionError| RpcError::internal(error.to_string()))?;
        let mut headers = Vec::new();
        for number in witness.oldest_block..block.header.number {
            if let Some(ancestor) = view.block(BlockId::from(number))? {
                headers.push(Bytes::from(alloy_rlp::encode(&ancestor.header)));
            }
        }
        Ok(Json::object(|o| {
            list(o, "state", &witness.nodes);
            list(o, "codes", &witness.codes);
            list(o, "keys", &witness.keys);
            list(o, "headers", &headers);
        }))
    })
    .await
}

fn list(o: &mut Object<'_>, name: &str, values: &[Bytes]) {
    o.list(name, |list| {
        for value in values {
            write_data(list.next(), value);
        }
    });
}

/// Does nothing: the allocator releases memory by itself.
async fn free_memory(_: Call) -> RpcResult {
    Ok(Json::null())
}
