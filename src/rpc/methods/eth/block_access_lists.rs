//! Block-level access lists (EIP-7928), in the form of execution-apis.

use crate::{
    context::call::{Call, RpcResult, is_pending},
    methods::table::{Method, methods},
    protocol::{
        error::{AccessListError, RpcError},
        format::{Json, List, Object, write_data},
        params::Argument,
    },
};
use alloy::{
    eips::{
        BlockId, BlockNumberOrTag,
        eip7928::{
            AccountChanges, BlockAccessIndex, BlockAccessList, EMPTY_BLOCK_ACCESS_LIST_HASH,
        },
    },
    primitives::{B256, Bytes},
};

pub(super) const METHODS: &[Method] = methods![
    read body "eth_getBlockAccessList" => list::<BlockId>;
    read body "eth_getBlockAccessListRaw" => raw_list_or_null;
    read body "eth_getBlockAccessListByBlockNumber" => list::<BlockNumberOrTag>;
    read body "eth_getBlockAccessListByBlockHash" => list::<B256>;
    read body "debug_getRawBlockAccessList" => raw_list;
];

/// Returns the RLP of a block's list; `None` for an unknown or pending block.
async fn rlp_of(call: &Call, id: BlockId) -> Result<Option<Bytes>, RpcError> {
    if is_pending(id) {
        return Ok(None);
    }
    let Some(block) = call.block(id).await? else {
        return Ok(None);
    };
    let number = block.header.number;
    match (&block.access_list, block.header.block_access_list_hash) {
        (Some(list), _) => Ok(Some(list.clone())),
        (None, None) => Err(AccessListError::BeforeAmsterdam(number).into()),
        // The genesis block.
        (None, Some(EMPTY_BLOCK_ACCESS_LIST_HASH)) => Ok(Some([alloy_rlp::EMPTY_LIST_CODE].into())),
        (None, Some(_)) => Err(AccessListError::NotExecuted(number).into()),
    }
}

async fn list<B: Argument + Into<BlockId>>(call: Call, block: B) -> RpcResult {
    let Some(rlp) = rlp_of(&call, block.into()).await? else {
        return Ok(Json::null());
    };
    // The list of a full block is megabytes in size.
    call.run(move || {
        let accounts: BlockAccessList = alloy_rlp::decode_exact(&rlp).map_err(|error| {
            RpcError::internal(format!("the access list cannot be decoded: {error}"))
        })?;
        Ok(Json::build(|out| {
            List::write(out, |list| {
                for account in &accounts {
                    Object::write(list.next(), |o| account_fields(o, account));
                }
            });
        }))
    })
    .await
}

async fn raw_list_or_null(call: Call, block: BlockId) -> RpcResult {
    Ok(rlp_of(&call, block)
        .await?
        .map_or_else(Json::null, Json::data))
}

async fn raw_list(call: Call, block: BlockId) -> RpcResult {
    let list = rlp_of(&call, block).await?.map(Json::data);
    Ok(list.ok_or(AccessListError::UnknownBlock)?)
}

fn account_fields(o: &mut Object<'_>, account: &AccountChanges) {
    o.data("address", account.address);
    o.list("storageChanges", |slots| {
        for slot in &account.storage_changes {
            Object::write(slots.next(), |o| {
                o.data("key", B256::from(slot.slot));
                let values = slot
                    .changes
                    .iter()
                    .map(|change| (change.block_access_index, change.new_value));
                changes(o, "changes", values, |o, value| {
                    o.data("value", B256::from(value));
                });
            });
        }
    });
    o.list("storageReads", |slots| {
        for slot in &account.storage_reads {
            write_data(slots.next(), B256::from(*slot).as_slice());
        }
    });
    let balances = account
        .balance_changes
        .iter()
        .map(|change| (change.block_access_index, change.post_balance));
    changes(o, "balanceChanges", balances, |o, balance| {
        o.quantity("value", balance);
    });
    let nonces = account
        .nonce_changes
        .iter()
        .map(|change| (change.block_access_index, change.new_nonce));
    changes(o, "nonceChanges", nonces, |o, nonce| {
        o.quantity("value", nonce);
    });
    let codes = account
        .code_changes
        .iter()
        .map(|change| (change.block_access_index, change.new_code()));
    changes(o, "codeChanges", codes, |o, code| o.data("code", code));
}

/// Writes a list of changes, each with its index and what `value` adds.
fn changes<T>(
    o: &mut Object<'_>,
    name: &str,
    all: impl Iterator<Item = (BlockAccessIndex, T)>,
    value: impl Fn(&mut Object<'_>, T),
) {
    o.list(name, |list| {
        for (index, changed) in all {
            Object::write(list.next(), |o| {
                o.quantity("index", index.get());
                value(o, changed);
            });
        }
    });
}
