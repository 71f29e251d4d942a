//! Reads block identifiers: numbers, tags, hashes and EIP-1898's objects.

use super::{Argument, Fields, Input};
use alloy::{
    eips::{BlockId, BlockNumberOrTag, RpcBlockHash},
    primitives::B256,
};

/// Reads a number, a tag, a hash, or EIP-1898's object.
impl Argument for BlockId {
    fn read(json: Input<'_>) -> Result<Self, String> {
        if json.starts_with('{') {
            return block_object(json);
        }
        // A quantity of 64 digits is a hash.
        if json.len() == 68 && json.starts_with("\"0x") {
            return B256::read(json).map(Self::from);
        }
        BlockNumberOrTag::read(json).map(Self::Number)
    }
}

fn block_object(json: Input<'_>) -> Result<BlockId, String> {
    let fields = Fields::parse(json)?;
    let number: Option<BlockNumberOrTag> = fields.get(&["blockNumber"])?;
    let hash: Option<B256> = fields.get(&["blockHash"])?;
    let canonical: Option<bool> = fields.get(&["requireCanonical"])?;
    match (number, hash) {
        (Some(number), None) => Ok(BlockId::Number(number)),
        (None, Some(hash)) => Ok(BlockId::Hash(RpcBlockHash::from_hash(hash, canonical))),
        (Some(_), Some(_)) => {
            Err("cannot specify both blockHash and blockNumber, choose one or the other".to_owned())
        }
        (None, None) => Err("a block object needs blockNumber or blockHash".to_owned()),
    }
}
