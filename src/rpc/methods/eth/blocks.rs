//! Blocks, their receipts and uncles, and properties of the chain.

use crate::{
    context::{
        Context,
        call::{Call, RpcResult, is_pending},
    },
    methods::table::{Method, methods},
    protocol::{
        block_size::{is_large, reserve_block},
        error::RpcError,
        format::{self, BlockBody, Json},
        params::Argument,
        response::reserve_response,
    },
};
use alloy::{
    eips::{BlockId, BlockNumberOrTag},
    primitives::{B256, Bytes, U256},
};
use praline_chain::{Chain, block::BlockRecord};
use std::sync::Arc;

pub(super) const METHODS: &[Method] = methods![
    read "eth_chainId" => chain_id;
    read "eth_blockNumber" => block_number;
    read "eth_coinbase" => coinbase;
    read "eth_syncing" | "eth_mining" => returns_false;
    read "eth_hashrate" => hashrate;
    read "eth_getWork" => work;
    read "eth_submitWork" => submit_work;
    read "eth_submitHashrate" => submit_hashrate;
    read "eth_protocolVersion" => protocol_version;
    read body "eth_getBlockByNumber" => block::<BlockNumberOrTag>;
    read body "eth_getBlockByHash" => block::<B256>;
    read body "eth_getHeaderByNumber" | "erigon_getHeaderByNumber" => header::<BlockNumberOrTag>;
    read body "eth_getHeaderByHash" => header::<B256>;
    read body "eth_getBlockTransactionCountByNumber" => transaction_count::<BlockNumberOrTag>;
    read body "eth_getBlockTransactionCountByHash" => transaction_count::<B256>;
    read body "eth_getBlockReceipts" => receipts;
    read body "eth_getUncleCountByBlockNumber" => uncle_count::<BlockNumberOrTag>;
    read body "eth_getUncleCountByBlockHash" => uncle_count::<B256>;
    read body "eth_getUncleByBlockNumberAndIndex" => uncle::<BlockNumberOrTag>;
    read body "eth_getUncleByBlockHashAndIndex" => uncle::<B256>;
];

async fn chain_id(chain: Arc<Chain>) -> RpcResult {
    Ok(Json::quantity(chain.settings().chain_id))
}

async fn block_number(chain: Arc<Chain>) -> RpcResult {
    Ok(Json::quantity(chain.head().header.number))
}

async fn coinbase(chain: Arc<Chain>) -> RpcResult {
    Ok(Json::data(chain.settings().coinbase))
}

/// Returns `false`: the node responds only when it is up to date, and there is no proof of work.
async fn returns_false(_: Call) -> RpcResult {
    Ok(Json::bool(false))
}

async fn hashrate(_: Call) -> RpcResult {
    Ok(Json::quantity(0_u64))
}

/// Returns ganache's result, because there is no proof of work.
async fn work(_: Call) -> RpcResult {
    Ok(Json::data_list::<B256>([]))
}

/// Returns ganache's result, because proofs of work have no effect.
async fn submit_work(_: Call, _nonce: Bytes, _sealed: Bytes, _mix_hash: Bytes) -> RpcResult {
    Ok(Json::bool(false))
}

/// Returns ganache's result, because the hash rate has no effect.
async fn submit_hashrate(_: Call, _rate: U256, _miner: Bytes) -> RpcResult {
    Ok(Json::bool(false))
}

/// Returns eth/68, the newest protocol with pooled blob transactions.
async fn protocol_version(_: Call) -> RpcResult {
    Ok(Json::quantity(68_u64))
}

/// Returns a block; `null` if it does not exist.
async fn show(call: &Call, id: BlockId, show: impl FnOnce(&BlockRecord) -> Json) -> RpcResult {
    let block = call.block_or_replaced(id).await?;
    Ok(block.map_or_else(Json::null, |block| show(&block)))
}

/// Formats a block with its transactions or receipts. A large block is formatted on a blocking thread.
async fn show_whole(
    call: &Call,
    id: BlockId,
    show: impl FnOnce(&BlockRecord) -> RpcResult + Send + 'static,
) -> RpcResult {
    let Some(block) = call.block_or_replaced(id).await? else {
        return Ok(Json::null());
    };
    call.run_if(is_large(&block), move || show(&block)).await
}

pub(crate) async fn block<B: Argument + Into<BlockId>>(
    call: Call,
    block: B,
    full: Option<bool>,
) -> RpcResult {
    let id = block.into();
    let Some(block) = call.block_or_replaced(id).await? else {
        return Ok(Json::null());
    };
    let (body, is_long) = match full {
        Some(true) => (BlockBody::Transactions, is_large(&block)),
        _ => (BlockBody::Hashes, false),
    };
    let total = total_difficulty(&call, &block).await?;
    let context = Arc::clone(&call.context);
    let write = move || {
        let _memory = is_long.then(|| reserve_block(&block)).transpose()?;
        let json = Json::object(|o| {
            format::block_fields(o, &block, body, is_pending(id));
            o.quantity_if("totalDifficulty", total);
        });
        Ok(in_network(&context, &block, json))
    };
    call.run_if(is_long, write).await
}

/// Returns the total difficulty at a block, if the node shows it.
async fn total_difficulty(call: &Call, block: &Arc<BlockRecord>) -> Result<Option<U256>, RpcError> {
    if !call.node.conventions.shows_total_difficulty {
        return Ok(None);
    }
    let (view, block) = (call.view().await?, Arc::clone(block));
    // Before the merge, this has to read all later blocks.
    let is_long = !view.chain().head().total_difficulty.is_zero();
    call.run_if(is_long, move || Ok(Some(view.total_difficulty(&block)?)))
        .await
}

/// Adds network-specific (L2) fields to a block or a header.
fn in_network(context: &Context, block: &BlockRecord, shown: Json) -> Json {
    let family = context.backend.local().spec().forks.family;
    format::with_l1_block(shown, family, block.header.number)
}

async fn header<B: Argument + Into<BlockId>>(call: Call, block: B) -> RpcResult {
    let id = block.into();
    show(&call, id, |record| {
        let header = format::header(&record.header, (!is_pending(id)).then_some(&record.hash));
        in_network(&call.context, record, header)
    })
    .await
}

async fn transaction_count<B: Argument + Into<BlockId>>(call: Call, block: B) -> RpcResult {
    show(&call, block.into(), |record| {
        Json::quantity(record.transactions.len())
    })
    .await
}

async fn receipts(call: Call, block: BlockId) -> RpcResult {
    let context = Arc::clone(&call.context);
    show_whole(&call, block, move |record| {
        let limit = context.node.limits().response_bytes;
        let _memory = reserve_response(format::receipts_bytes(&record.receipts), limit)?;
        let chain = context.backend.local();
        Ok(format::receipts(
            record,
            format::Pricing::of(chain.spec(), record)
                .extended(context.node.conventions.extends_receipts),
        ))
    })
    .await
}

async fn uncle_count<B: Argument + Into<BlockId>>(call: Call, block: B) -> RpcResult {
    show(&call, block.into(), |record| {
        Json::quantity(record.ommers.len())
    })
    .await
}

/// Returns an ommer as a block without transactions.
async fn uncle<B: Argument + Into<BlockId>>(call: Call, block: B, index: u64) -> RpcResult {
    show(&call, block.into(), |block| {
        let index = usize::try_from(index).unwrap_or(usize::MAX);
        let Some(header) = block.ommers.get(index) else {
            return Json::null();
        };
        let record = BlockRecord {
            header: header.clone(),
            hash: header.hash_slow(),
            transactions: Vec::new(),
            ommers: Vec::new(),
            withdrawals: None,
            receipts: Vec::new(),
            version: block.version,
            from_dump: false,
            range: None,
            access_list: None,
        };
        format::block(&record, BlockBody::Hashes, false)
    })
    .await
}
