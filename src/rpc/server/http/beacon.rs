//! Serves the parts of the beacon API that tools for blobs use: `GET /eth/v1/beacon/…`, as anvil does.
//!
//! `blob_sidecars` is refused as in anvil 1.7, because `blobs` has replaced it.

use crate::{
    context::call::Call,
    protocol::{
        error::RpcError,
        format::{Json, List, write_data},
        params::Argument as _,
    },
};
use alloy::{
    eips::{BlockId, BlockNumberOrTag},
    primitives::{B256, hex},
};
use hyper::{StatusCode, Uri};
use praline_chain::block::BlockRecord;

/// The prefix of all paths.
pub(super) const PREFIX: &str = "/eth/v1/beacon/";

/// An error of the beacon API.
type BeaconError = (StatusCode, String);

/// Handles a request below [`PREFIX`], and returns a status and JSON.
pub(super) async fn respond(uri: &Uri, call: &Call) -> (StatusCode, Vec<u8>) {
    let path = uri.path().strip_prefix(PREFIX).unwrap_or_default();
    let result = match path.split_once('/') {
        None if path == "genesis" => genesis(call).await,
        Some(("blobs", id)) => blobs(call, id, uri.query().unwrap_or_default()).await,
        Some(("blob_sidecars", _)) => Err((
            StatusCode::GONE,
            "`blob_sidecars` is deprecated in the beacon API; use `GET /eth/v1/beacon/blobs/{block_id}`"
                .to_owned(),
        )),
        _ => Err((
            StatusCode::NOT_FOUND,
            "only `blobs/{block_id}` and `genesis` of the beacon API are supported".to_owned(),
        )),
    };
    match result {
        Ok(json) => (StatusCode::OK, json.into_bytes()),
        Err((status, message)) => {
            let json = Json::object(|o| {
                o.number("code", status.as_u16());
                o.text("message", &message);
            });
            (status, json.into_bytes())
        }
    }
}

async fn genesis(call: &Call) -> Result<Json, BeaconError> {
    let chain = call.chain().await.map_err(|error| unavailable(&error))?;
    Ok(Json::object(|o| {
        o.object("data", |o| {
            let time = chain.spec().genesis.timestamp;
            o.text("genesis_time", &time.to_string());
            o.data("genesis_validators_root", B256::ZERO);
            o.text("genesis_fork_version", "0x00000000");
        });
    }))
}

/// Returns the blobs of a block in order, or those with the hashes in the query.
async fn blobs(call: &Call, id: &str, query: &str) -> Result<Json, BeaconError> {
    let id = block_id(call, id)?;
    let wanted = versioned_hashes(query)?;
    let view = call.view().await.map_err(|error| unavailable(&error))?;
    let block = view.block(id).map_err(|error| unavailable(&error.into()))?;
    let block = block.ok_or_else(|| (StatusCode::NOT_FOUND, "Block not found".to_owned()))?;
    let limit = call.node.limits.response_bytes;
    let json = Json::object(|o| {
        o.bool("execution_optimistic", false);
        o.bool(
            "finalized",
            block.header.number <= view.chain().finalized_number(),
        );
        write_blobs(o.key("data"), &block, wanted.as_deref());
    });
    if json.as_bytes().len() > limit {
        let message = format!(
            "the blobs take more than {limit} bytes (`server.response_bytes_max`); name some in `versioned_hashes`"
        );
        return Err((StatusCode::PAYLOAD_TOO_LARGE, message));
    }
    Ok(json)
}

fn write_blobs(out: &mut Vec<u8>, block: &BlockRecord, wanted: Option<&[B256]>) {
    List::write(out, |list| {
        for transaction in &block.transactions {
            let Some(sidecar) = &transaction.sidecar else {
                continue;
            };
            for (hash, blob) in transaction.sidecar_hashes().iter().zip(sidecar.blobs()) {
                if wanted.is_none_or(|wanted| wanted.contains(hash)) {
                    write_data(list.next(), blob.as_slice());
                }
            }
        }
    });
}

/// Reads a slot (the block's number), a root (its hash) or a name.
fn block_id(call: &Call, text: &str) -> Result<BlockId, BeaconError> {
    let refuse = || (StatusCode::BAD_REQUEST, format!("Invalid block ID: {text}"));
    Ok(match text {
        "head" | "latest" => BlockId::latest(),
        "finalized" => BlockId::finalized(),
        "justified" | "safe" => BlockId::safe(),
        "genesis" | "earliest" => BlockId::Number(BlockNumberOrTag::Earliest),
        _ if text.starts_with("0x") => {
            BlockId::read(call.budget().input(&format!("\"{text}\""))).map_err(|_| refuse())?
        }
        _ => BlockId::from(text.parse::<u64>().map_err(|_| refuse())?),
    })
}

/// Reads `versioned_hashes=A,B`, or repeated parameters.
fn versioned_hashes(query: &str) -> Result<Option<Vec<B256>>, BeaconError> {
    let mut hashes = Vec::new();
    for pair in query.split('&') {
        let Some(("versioned_hashes", values)) = pair.split_once('=') else {
            continue;
        };
        for text in values.replace("%2C", ",").split(',') {
            let mut hash = B256::ZERO;
            hex::decode_to_slice(text, hash.as_mut_slice()).map_err(|_| {
                let message = format!("Invalid versioned hash: {text}");
                (StatusCode::BAD_REQUEST, message)
            })?;
            hashes.push(hash);
        }
    }
    Ok((!hashes.is_empty()).then_some(hashes))
}

fn unavailable(error: &RpcError) -> BeaconError {
    (StatusCode::SERVICE_UNAVAILABLE, error.message().to_owned())
}
