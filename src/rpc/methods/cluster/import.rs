//! `cluster_importBlocks`: imports blocks into a running chain.

use crate::{
    context::call::{Call, RpcResult},
    methods::table::{Method, methods},
    protocol::{error::RpcError, format::Json},
};
use alloy::primitives::Bytes;
use praline_chain::import::{BadBlock, RawBlock};
use praline_replica::import::{ImportError, import_blocks};
use std::sync::Arc;

pub(super) const METHODS: &[Method] = methods![
    admin "cluster_importBlocks" => import;
];

/// Imports RLP blocks in the format of `geth export`. Known blocks are skipped. The first invalid block ends the
/// import, and earlier ones stay.
async fn import(call: Call, bytes: Bytes) -> RpcResult {
    let decode = move || {
        let mut rest = &bytes[..];
        let mut blocks = Vec::new();
        while !rest.is_empty() {
            let block = RawBlock::decode(&mut rest).and_then(RawBlock::recover);
            let block = block.map_err(|error| RpcError::invalid_params(error.to_string()))?;
            blocks.push(Arc::new(block));
        }
        Ok(blocks)
    };
    let blocks = call.run(decode).await?;
    let imported = import_blocks(&call.writer()?, &blocks).await?;
    let chain = call.backend.local();
    Ok(Json::object(|o| {
        o.number("imported", imported.added);
        o.number("known", imported.existing);
        o.object("head", |o| {
            o.number("number", chain.head().header.number);
            o.data("hash", chain.head().hash);
        });
    }))
}

impl From<ImportError> for RpcError {
    fn from(error: ImportError) -> Self {
        match error {
            ImportError::Bad(bad) => (*bad).into(),
            ImportError::Write(error) => error.into(),
            ImportError::Store(error) => error.into(),
        }
    }
}

impl From<BadBlock> for RpcError {
    fn from(bad: BadBlock) -> Self {
        Self::bad_block(&bad)
    }
}
