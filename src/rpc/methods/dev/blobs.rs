//! `anvil_getBlob*`: the blobs of mined transactions (EIP-4844). The chain keeps all of them.

use crate::{
    context::call::RpcResult,
    methods::table::{Method, methods},
    protocol::format::Json,
};
use alloy::primitives::B256;
use praline_chain::view::View;

pub(super) const METHODS: &[Method] = methods![
    read "anvil_getBlobByHash" => by_hash;
    read "anvil_getBlobsByTransactionHash" => by_transaction;
];

/// Finds a blob by its versioned hash; `null` if no mined transaction has it.
async fn by_hash(view: View, hash: B256) -> RpcResult {
    let carrier = view.archive().blob_carrier(hash)?;
    let sidecar = carrier.and_then(|transaction| transaction.sidecar.clone());
    let blob = sidecar
        .as_ref()
        .and_then(|sidecar| sidecar.blob_by_versioned_hash(&hash));
    Ok(blob.map_or_else(Json::null, Json::data))
}

/// Lists the blobs of a transaction; `null` if it is not mined or has none.
async fn by_transaction(view: View, hash: B256) -> RpcResult {
    let found = view.transaction(hash)?;
    let transaction = found.and_then(|(block, index)| block.transactions.get(index).cloned());
    let Some(sidecar) = transaction.and_then(|transaction| transaction.sidecar.clone()) else {
        return Ok(Json::null());
    };
    Ok(Json::data_list(sidecar.blobs()))
}
