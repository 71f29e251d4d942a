//! `cluster_artifacts` and related methods: the contracts in the directory of `--artifacts`. Web pages need a token,
//! because the project may be private.

use crate::{
    context::call::{Call, RpcResult},
    methods::table::{Method, methods},
    protocol::{
        error::RpcError,
        format::{self, Json},
    },
};
use praline_solidity::{ArtifactError, Directories};

pub(super) const METHODS: &[Method] = methods![
    names "cluster_artifacts" => list;
    names "cluster_artifact" => artifact;
    names beside_reads "cluster_artifactSources" => sources;
];

impl From<ArtifactError> for RpcError {
    fn from(error: ArtifactError) -> Self {
        Self::server(error.to_string())
    }
}

/// Lists artifacts as `[{path, modified}]`, with `modified` in Unix milliseconds; empty without a directory.
async fn list(call: Call) -> RpcResult {
    let listed = match call.node.contracts.directories().cloned() {
        Some(artifacts) => call.run(move || Ok(artifacts.list())).await?,
        None => Vec::new(),
    };
    Ok(format::solidity::artifact_list(&listed))
}

/// Returns an artifact as `{path, name, source, abi, bytecode, storageLayout}`.
async fn artifact(call: Call, path: String) -> RpcResult {
    read(&call, path, Directories::read, format::solidity::artifact).await
}

/// Returns solc's source maps of the creation code and the runtime code, with their sources: `{creation, runtime,
/// sources: {number: {path, text}}}`.
async fn sources(call: Call, path: String) -> RpcResult {
    read(&call, path, Directories::sources, format::solidity::sources).await
}

async fn read<T: 'static>(
    call: &Call,
    path: String,
    read: fn(&Directories, &str) -> Result<T, ArtifactError>,
    write: fn(&T) -> Json,
) -> RpcResult {
    let artifacts = call.node.contracts.directories().cloned().ok_or_else(|| {
        RpcError::server("this node has no artifacts; start it with `--artifacts DIR`")
    })?;
    call.run(move || Ok(write(&read(&artifacts, &path)?))).await
}
