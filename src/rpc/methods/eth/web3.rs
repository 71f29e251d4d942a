//! `web3_*`: the identity of the node.

use crate::{
    context::call::{Call, RpcResult},
    methods::table::{Method, methods},
    protocol::format::Json,
};
use alloy::primitives::{Bytes, keccak256};

pub(super) const METHODS: &[Method] = methods![
    read "web3_clientVersion" => client_version;
    read "web3_sha3" => sha3;
];

/// The chain ids by which `@openzeppelin/upgrades-core` knows a dev chain. With any other, the version must have
/// exactly a dev node's name before its first slash.
const DEV_CHAIN_IDS: [u64; 2] = [1337, 31337];

/// Returns the node's name and version, after those of the client that it emulates.
pub(crate) fn version(call: &Call) -> String {
    let client = call.node.conventions.client;
    let chain_id = call.backend.local().settings().chain_id;
    let client = match client.split_once('-') {
        Some(("anvil", rest)) if !DEV_CHAIN_IDS.contains(&chain_id) => format!("anvil/{rest}"),
        _ => client.to_owned(),
    };
    format!(
        "{client}/praline/v{}/{}-{}/rust",
        env!("CARGO_PKG_VERSION"),
        std::env::consts::OS,
        std::env::consts::ARCH
    )
}

async fn client_version(call: Call) -> RpcResult {
    Ok(Json::text(&version(&call)))
}

async fn sha3(_: Call, data: Bytes) -> RpcResult {
    Ok(Json::data(keccak256(data)))
}
