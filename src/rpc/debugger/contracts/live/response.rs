//! Checks and reads Sourcify's response about a contract.

use alloy::primitives::{Address, Bytes, hex};
use praline_solidity::{Bundle, source_map_text};
use serde::Deserialize;
use serde_json::{Value, value::RawValue};
use std::collections::BTreeMap;

pub(super) const FIELDS: &str = "abi,compilation,metadata,sources,sourceIds,storageLayout,runtimeBytecode.sourceMap,runtimeBytecode.onchainBytecode";
/// The limit on the ABI, the metadata and the storage layout, bytes. Parsed, they take up to 32 times as much.
const PART_BYTES_MAX: usize = 1 << 20;
const SOURCES_MAX: usize = 4_096;

/// What was asked for: a code at an address of a network.
pub(super) type Subject = (u64, Address, Bytes);

/// Why a response is of no use.
#[derive(Debug, thiserror::Error)]
pub(super) enum ResponseError {
    #[error("the response is not that of Sourcify's API; the URL may be that of its site")]
    Foreign,
    #[error("the response is about another contract")]
    Other,
    #[error(
        "the response has more than {SOURCES_MAX} sources, or a part of more than {PART_BYTES_MAX} bytes"
    )]
    TooLarge,
    #[error("{0}")]
    Unfit(&'static str),
    #[error("a field of the response has an unknown form, in line {}, column {}", .0.line(), .0.column())]
    Malformed(serde_json::Error),
}

impl ResponseError {
    /// Returns whether the server is at fault, and not what it has about one contract.
    pub(super) fn is_of_server(&self) -> bool {
        matches!(self, Self::Foreign | Self::Other)
    }
}

/// The fields that say which contract a response is about.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Identity<'a> {
    #[serde(borrow)]
    chain_id: &'a RawValue,
    address: Address,
}

/// The used fields. Sourcify writes `null` for what it lacks.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Verified<'a> {
    #[serde(rename = "match")]
    kind: Option<String>,
    #[serde(borrow)]
    abi: Option<&'a RawValue>,
    #[serde(borrow)]
    metadata: Option<&'a RawValue>,
    #[serde(borrow)]
    storage_layout: Option<&'a RawValue>,
    compilation: Option<Compilation>,
    runtime_bytecode: Option<Runtime>,
    source_ids: Option<BTreeMap<String, Id>>,
    sources: Option<BTreeMap<String, Content>>,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Compilation {
    name: Option<String>,
    fully_qualified_name: Option<String>,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Runtime {
    #[serde(default, deserialize_with = "source_map_text")]
    source_map: Option<String>,
    onchain_bytecode: Option<Bytes>,
}

#[derive(Deserialize)]
struct Id {
    id: Option<u32>,
}

#[derive(Deserialize)]
struct Content {
    content: String,
}

/// Returns the contract of a response; `None` if it is not verified.
pub(super) fn bundle(
    text: &str,
    (network, address, code): &Subject,
) -> Result<Option<Bundle>, ResponseError> {
    let identity: Identity<'_> = serde_json::from_str(text).map_err(|_| ResponseError::Foreign)?;
    if identity.chain_id.get().trim_matches('"').parse() != Ok(*network)
        || identity.address != *address
    {
        return Err(ResponseError::Other);
    }

    let verified: Verified<'_> = serde_json::from_str(text).map_err(ResponseError::Malformed)?;
    let (runtime, compilation) = (
        verified.runtime_bytecode.unwrap_or_default(),
        verified.compilation.unwrap_or_default(),
    );
    // The address may have had another code at the fork's block.
    if verified.kind.is_none()
        || runtime
            .onchain_bytecode
            .is_some_and(|verified| verified != *code)
    {
        return Ok(None);
    }
    let (sources, ids) = (
        verified.sources.unwrap_or_default(),
        verified.source_ids.unwrap_or_default(),
    );
    let parts = [verified.abi, verified.metadata, verified.storage_layout]
        .map(|part| part.map_or("", RawValue::get));
    if sources.len() > SOURCES_MAX || parts.iter().any(|part| part.len() > PART_BYTES_MAX) {
        return Err(ResponseError::TooLarge);
    }
    let [abi, metadata, storage_layout] =
        parts.map(|part| serde_json::from_str::<Value>(part).unwrap_or_default());
    let mut bundle = Bundle::default();
    let record = &mut bundle.record;
    record.name = compilation.name.unwrap_or_default();
    record.source = (compilation.fully_qualified_name)
        .and_then(|name| Some(name.rsplit_once(':')?.0.to_owned()));
    (record.abi, record.storage_layout, record.is_live) = (abi, storage_layout, true);
    record.deployed_bytecode = hex::encode_prefixed(code);
    record.deployed_source_map = runtime.source_map;
    record.metadata = metadata.is_object().then(|| metadata.to_string());
    for (path, Content { content }) in sources {
        let id = ids.get(&path).and_then(|source| source.id);
        bundle.add_source(path, id, content);
    }
    match bundle.record.fault() {
        Some(fault) => Err(ResponseError::Unfit(fault)),
        None => Ok(Some(bundle)),
    }
}
