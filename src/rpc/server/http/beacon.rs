//! Serves the parts of the beacon API that tools for blobs use: `GET /eth/v1/…`.
//!
//! Blocks may be a second apart, so a slot has one second. anvil takes a block's number for its slot, and so do its
//! tools, while rollups compute the slot from a time. A number is therefore a slot only where it cannot mean a block.
//!
//! `blob_sidecars` is refused as in anvil 1.7, because `blobs` has replaced it.

use super::response::JSON;
use crate::{
    context::call::Call,
    methods::eth::web3,
    protocol::{
        error::RpcError,
        format::{Json, write_data},
        params::Argument as _,
    },
};
use alloy::{
    eips::{BlockId, BlockNumberOrTag},
    primitives::{B256, hex},
};
use hyper::{
    HeaderMap, StatusCode, Uri,
    header::{ACCEPT, HeaderValue},
};
use praline_chain::{block::BlockRecord, view::View};
use std::sync::Arc;

/// The prefix of all paths.
pub(super) const PREFIX: &str = "/eth/v1/";
/// The media type of SSZ.
const SSZ: &str = "application/octet-stream";
/// The slots of an epoch on Ethereum's networks.
const SLOTS_PER_EPOCH: &str = "32";

/// An error of the beacon API.
type BeaconError = (StatusCode, String);

/// A response's media type and body.
type Body = (HeaderValue, Vec<u8>);

fn json(json: Json) -> Body {
    (JSON, json.into_bytes())
}

/// Handles a request below [`PREFIX`].
pub(super) async fn respond(uri: &Uri, headers: &HeaderMap, call: &Call) -> (StatusCode, Body) {
    let path = uri.path().strip_prefix(PREFIX).unwrap_or_default();
    let result = match path.rsplit_once('/') {
        Some(("beacon", "genesis")) => genesis(call).await.map(json),
        Some(("config", "spec")) => spec(call).await.map(json),
        Some(("node", "version")) => Ok(json(Json::object(|o| {
            o.object("data", |o| o.text("version", &web3::version(call)));
        }))),
        Some(("beacon/blobs", id)) => {
            blobs(call, id, uri.query().unwrap_or_default(), prefers_ssz(headers)).await
        }
        Some(("beacon/blob_sidecars", _)) => Err((
            StatusCode::GONE,
            "`blob_sidecars` is deprecated in the beacon API; use `GET /eth/v1/beacon/blobs/{block_id}`"
                .to_owned(),
        )),
        _ => Err((
            StatusCode::NOT_FOUND,
            "only `beacon/blobs/{block_id}`, `beacon/genesis`, `config/spec` and `node/version` of the beacon API are \
             supported"
                .to_owned(),
        )),
    };
    match result {
        Ok(body) => (StatusCode::OK, body),
        Err((status, message)) => {
            let error = Json::object(|o| {
                o.number("code", status.as_u16());
                o.text("message", &message);
            });
            (status, json(error))
        }
    }
}

/// Returns whether `Accept` gives SSZ a higher weight than JSON, or the same one at an earlier place (RFC 9110).
fn prefers_ssz(headers: &HeaderMap) -> bool {
    let lines = headers.get_all(ACCEPT).iter();
    let ranges = lines.flat_map(|line| line.to_str().unwrap_or_default().split(','));
    let (mut is_ssz, mut highest) = (false, 0.0);
    for range in ranges {
        let mut parts = range.split(';').map(str::trim);
        let name = parts.next().unwrap_or_default().to_ascii_lowercase();
        let weight = parts.find_map(|part| part.strip_prefix("q=")?.parse::<f32>().ok());
        let weight = weight.unwrap_or(1.0);
        let is_known = [SSZ, "application/json", "application/*", "*/*"].contains(&name.as_str());
        if is_known && weight > highest {
            (is_ssz, highest) = (name == SSZ, weight);
        }
    }
    is_ssz
}

/// Returns the values of the configuration with which clients compute slots and check the chain.
async fn spec(call: &Call) -> Result<Json, BeaconError> {
    let chain = call.chain().await.map_err(|error| unavailable(&error))?;
    let chain_id = chain.settings().chain_id.to_string();
    Ok(Json::object(|o| {
        o.object("data", |o| {
            o.text("CONFIG_NAME", "praline");
            o.text("SECONDS_PER_SLOT", "1");
            o.text("SLOT_DURATION_MS", "1000");
            o.text("SLOTS_PER_EPOCH", SLOTS_PER_EPOCH);
            o.text("DEPOSIT_CHAIN_ID", &chain_id);
            o.text("DEPOSIT_NETWORK_ID", &chain_id);
        });
    }))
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

/// Returns the blobs of a block or a slot in order, or those with the hashes in the query.
async fn blobs(call: &Call, id: &str, query: &str, is_ssz: bool) -> Result<Body, BeaconError> {
    let id = block_id(call, id)?;
    let wanted = versioned_hashes(query)?;
    let limit = call.node.limits().response_bytes;
    let work = move |view: &View| {
        let blocks = blocks_named(view, id, wanted.as_deref())?;
        let Some(last) = blocks.last() else {
            return Ok(Err((StatusCode::NOT_FOUND, "Block not found".to_owned())));
        };
        let blobs = blocks
            .iter()
            .flat_map(|block| blobs_of(block, wanted.as_deref()));
        let blobs: Vec<&[u8]> = blobs.collect();
        // JSON has two digits for each byte.
        let bytes = blobs.iter().map(|blob| blob.len()).sum::<usize>();
        if bytes * if is_ssz { 1 } else { 2 } > limit {
            let message = format!(
                "the blobs take more than {limit} bytes (`server.response_bytes_max`); name some in `versioned_hashes`"
            );
            return Ok(Err((StatusCode::PAYLOAD_TOO_LARGE, message)));
        }
        if is_ssz {
            // A list of values of one size is their concatenation.
            return Ok(Ok((HeaderValue::from_static(SSZ), blobs.concat())));
        }
        Ok(Ok(json(Json::object(|o| {
            o.bool("execution_optimistic", false);
            o.bool(
                "finalized",
                last.header.number <= view.chain().finalized_number(),
            );
            o.list("data", |list| {
                for blob in &blobs {
                    write_data(list.next(), blob);
                }
            });
        }))))
    };
    let found = call.pinned().run_on_view(work).await;
    found.map_err(|error| unavailable(&error))?
}

/// Returns the blocks that an id names. A number is a slot if no block has it, or if that block lacks wanted blobs.
fn blocks_named(
    view: &View,
    id: BlockId,
    wanted: Option<&[B256]>,
) -> Result<Vec<Arc<BlockRecord>>, RpcError> {
    let block = view.block(id)?;
    let fits =
        |block: &Arc<BlockRecord>| wanted.is_none() || blobs_of(block, wanted).next().is_some();
    if let (Some(slot), false) = (id.as_u64(), block.as_ref().is_some_and(fits)) {
        let time = view.chain().spec().genesis.timestamp.saturating_add(slot);
        let of_slot = blocks_at(view, time)?;
        if !of_slot.is_empty() {
            return Ok(of_slot);
        }
    }
    Ok(block.into_iter().collect())
}

/// Returns the first block with a timestamp, and the further ones that have blobs.
fn blocks_at(view: &View, time: u64) -> Result<Vec<Arc<BlockRecord>>, RpcError> {
    let mut low = view.number_of(BlockNumberOrTag::Earliest);
    let mut high = view.number_of(BlockNumberOrTag::Latest);
    while low < high {
        let middle = low + (high - low) / 2;
        // Blobs exist only after the last gap, because dumps have none.
        let block = view.block(BlockId::from(middle))?;
        if block.is_none_or(|block| block.header.timestamp < time) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    let mut found = Vec::new();
    while let Some(block) = view.block(BlockId::from(low))?
        && block.header.timestamp == time
    {
        if found.is_empty() || blobs_of(&block, None).next().is_some() {
            found.push(block);
        }
        low += 1;
    }
    Ok(found)
}

fn blobs_of<'a>(
    block: &'a BlockRecord,
    wanted: Option<&'a [B256]>,
) -> impl Iterator<Item = &'a [u8]> {
    let carried = block.transactions.iter().flat_map(|transaction| {
        let blobs = transaction
            .sidecar
            .iter()
            .flat_map(|sidecar| sidecar.blobs());
        transaction.sidecar_hashes().iter().zip(blobs)
    });
    carried
        .filter(move |(hash, _)| wanted.is_none_or(|wanted| wanted.contains(hash)))
        .map(|(_, blob)| blob.as_slice())
}

/// Reads a number, a root (a block's hash) or a name.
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
    let pairs = form_urlencoded::parse(query.as_bytes());
    for (_, values) in pairs.filter(|(name, _)| name == "versioned_hashes") {
        for text in values.split(',') {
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
