//! Block-level access lists (EIP-7928). They start with Amsterdam, which is not supported. So no block has one, and the
//! answers are those of other clients for older blocks.

use crate::{
    call::{Answer, Call},
    error::RpcError,
    format::Json,
    method::{Method, methods},
    params::Argument,
};
use alloy::{
    eips::{BlockId, BlockNumberOrTag},
    primitives::B256,
};

pub(super) const METHODS: &[Method] = methods![
    read body "eth_getBlockAccessList" | "eth_getBlockAccessListRaw" => list::<BlockId>;
    read body "eth_getBlockAccessListByBlockNumber" => list::<BlockNumberOrTag>;
    read body "eth_getBlockAccessListByBlockHash" => list::<B256>;
    read body "debug_getRawBlockAccessList" => raw_list;
];

/// Returns `null`, as anvil does for blocks before Amsterdam.
async fn list<B: Argument + Into<BlockId>>(call: Call, block: B) -> Answer {
    call.existing_block(block).await?;
    Ok(Json::null())
}

async fn raw_list(call: Call, block: BlockId) -> Answer {
    call.existing_block(block).await?;
    Err(RpcError::server(
        "block access list not available for pre-Amsterdam blocks",
    ))
}
