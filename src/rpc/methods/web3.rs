//! `web3_*` and `rpc_modules`: the identity of the node.

use super::all;
use crate::{
    call::{Answer, Call},
    format::Json,
    method::{Method, methods},
};
use alloy::primitives::{Bytes, keccak256};
use std::collections::BTreeSet;

pub(super) const METHODS: &[Method] = methods![
    read "web3_clientVersion" => client_version;
    read "web3_sha3" => sha3;
    read "rpc_modules" => modules;
];

/// Returns the node's name and version, behind those of the node that it stands in for.
pub(super) fn version(call: &Call) -> String {
    format!(
        "{}/praline/v{}/{}-{}/rust",
        call.persona().client,
        env!("CARGO_PKG_VERSION"),
        std::env::consts::OS,
        std::env::consts::ARCH
    )
}

async fn client_version(call: Call) -> Answer {
    Ok(Json::text(&version(&call)))
}

async fn sha3(_: Call, data: Bytes) -> Answer {
    Ok(Json::data(keccak256(data)))
}

/// Returns the namespaces, each with the version `1.0`, as geth does.
async fn modules(_: Call) -> Answer {
    let namespaces: BTreeSet<&str> = all()
        .flat_map(|method| method.names)
        .filter_map(|name| name.split('_').next())
        .collect();
    Ok(Json::object(|o| {
        for namespace in namespaces {
            o.text(namespace, "1.0");
        }
    }))
}
