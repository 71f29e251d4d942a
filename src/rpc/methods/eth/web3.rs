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

/// Returns the node's name and version, after those of the client that it emulates.
pub(crate) fn version(call: &Call) -> String {
    format!(
        "{}/praline/v{}/{}-{}/rust",
        call.node.persona().client,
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
