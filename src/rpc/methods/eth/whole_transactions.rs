//! Lets a filter of pending transactions return whole transactions.
//!
//! Such a filter is an ordinary one for hashes. Only its id records the client's wish, so every member can serve it, and
//! it holds no more memory.

use super::transactions::by_hash;
use crate::{
    context::call::{Call, RpcResult},
    protocol::{error::RpcError, format::Json, response::make_room},
};
use alloy::primitives::B256;

/// What replaces the `0x` of the ordinary id. The result still fits the 256 bits in which alloy keeps an id.
const MARK: &str = "0xffffffffffffffff";

/// Returns the id that asks for whole transactions from the filter with this id.
pub(super) fn marked(id: &str) -> String {
    id.replacen("0x", MARK, 1)
}

/// Returns the id of the ordinary filter behind a marked id.
pub(super) fn unmarked(id: &str) -> Option<String> {
    Some(format!("0x{}", id.strip_prefix(MARK)?))
}

/// Replaces a list of hashes with their transactions, leaving out those that have been dropped since.
pub(super) async fn of_hashes(call: &Call, hashes: &Json) -> RpcResult {
    let hashes: Vec<B256> = serde_json::from_slice(hashes.as_bytes())
        .map_err(|_| RpcError::invalid_argument(0, "this is no filter of pending transactions"))?;
    let view = call.view().await?;
    let limit = call.node.limits().response_bytes;

    let mut found = vec![b'['];
    for hash in hashes {
        let transaction = by_hash(view.clone(), hash).await?.into_bytes();
        if transaction == b"null" {
            continue;
        }
        make_room(&mut found, transaction.len() + b",]".len(), limit)?;
        if found.len() > 1 {
            found.push(b',');
        }
        found.extend_from_slice(&transaction);
    }
    found.push(b']');
    Ok(Json::raw(found))
}
