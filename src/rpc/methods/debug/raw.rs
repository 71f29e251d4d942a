//! `debug_getRaw*`: consensus encodings (RLP, EIP-2718).

use crate::{
    context::call::{Call, RpcResult},
    methods::table::{Method, methods},
    protocol::{block_size::is_large, error::RpcError, format::Json},
};
use alloy::{eips::BlockId, primitives::B256};
use praline_chain::{block::BlockRecord, l2::encode_receipt, view::View};
use std::sync::Arc;

pub(super) const METHODS: &[Method] = methods![
    read body "debug_getRawBlock" => raw_block;
    read body "debug_getRawHeader" => raw_header;
    read body "debug_getRawReceipts" => raw_receipts;
    read mined "debug_getRawTransaction" => raw_transaction;
    read body "debug_getRawTransactions" => raw_transactions;
    read "debug_getBadBlocks" => bad_blocks;
];

/// Returns a block, or an error if it has no RLP encoding.
async fn sealed_block(call: &Call, id: BlockId) -> Result<Arc<BlockRecord>, RpcError> {
    let block = call.existing_block(id).await?;
    let Some(range) = block.range else {
        return Ok(block);
    };
    Err(RpcError::server(format!(
        "block {} has no RLP: it is in a range of empty blocks from block {} on, whose hashes are not those of their \
         headers. A dump (`anvil_dumpState`) can hold the range",
        block.header.number, range.first
    )))
}

/// Returns a block, or an error if its transactions are deleted, without which its encodings would not fit its header.
fn whole(call: &Call, block: Arc<BlockRecord>) -> Result<Arc<BlockRecord>, RpcError> {
    call.backend.archive().horizon().check_whole(&block)?;
    Ok(block)
}

async fn raw_block(call: Call, block: BlockId) -> RpcResult {
    let block = whole(&call, sealed_block(&call, block).await?)?;
    call.run_if(is_large(&block), move || Ok(Json::data(block.to_rlp())))
        .await
}

async fn raw_header(call: Call, block: BlockId) -> RpcResult {
    let block = sealed_block(&call, block).await?;
    Ok(Json::data(alloy_rlp::encode(&block.header)))
}

async fn raw_receipts(call: Call, block: BlockId) -> RpcResult {
    let block = whole(&call, call.existing_block(block).await?)?;
    call.run_if(is_large(&block), move || {
        let pairs = block.transactions.iter().zip(&block.receipts);
        Ok(Json::data_list(
            pairs.map(|(tx, record)| encode_receipt(tx, record)),
        ))
    })
    .await
}

/// Returns no bytes for an unknown transaction, as geth does. `eth_getRawTransactionByHash` differs.
async fn raw_transaction(view: View, hash: B256) -> RpcResult {
    let raw = crate::methods::eth::transactions::raw(&view, hash)?;
    Ok(Json::data(raw.unwrap_or_default()))
}

/// Encodes the transactions of a block, in order.
async fn raw_transactions(call: Call, block: BlockId) -> RpcResult {
    let block = whole(&call, call.existing_block(block).await?)?;
    call.run_if(is_large(&block), move || {
        let transactions = block.transactions.iter();
        Ok(Json::data_list(transactions.map(|tx| tx.encode_2718())))
    })
    .await
}

/// Returns no blocks: a node stops at an invalid block and never stores it.
async fn bad_blocks(_: Call) -> RpcResult {
    Ok(Json::data_list::<B256>([]))
}
