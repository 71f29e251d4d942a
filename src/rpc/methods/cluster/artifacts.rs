//! `cluster_artifacts` and related methods: the contracts in the node's directories, and those that the cluster
//! remembers. Web pages need a token to read them, because the project may be private.

use crate::{
    context::call::{Call, RpcResult},
    debugger::contracts::remembered::Additions,
    methods::table::{Method, methods},
    protocol::{
        error::RpcError,
        format::{self, Json},
        params::{Argument, Input},
    },
};
use praline_chain::{archive::ContractsChange, command::Extension};
use praline_replica::api::Backend;
use praline_solidity::{Artifact, ArtifactError, Compiled, Directories, Publication};
use std::sync::Arc;

pub(super) const METHODS: &[Method] = methods![
    names "cluster_artifacts" => list;
    names "cluster_artifact" => artifact;
    names beside_reads "cluster_artifactSources" => sources;
    cheat "cluster_publish" => publish;
    admin "cluster_forgetContracts" => forget;
];

impl From<ArtifactError> for RpcError {
    fn from(error: ArtifactError) -> Self {
        Self::server(error.to_string())
    }
}

/// Lists artifacts as `[{path, modified}]`, with `modified` in Unix milliseconds; empty without a directory.
async fn list(call: Call) -> RpcResult {
    let listed = match call.node.debugger.contracts.directories().cloned() {
        Some(artifacts) => call.run(move || Ok(artifacts.list())).await?,
        None => Vec::new(),
    };
    Ok(format::solidity::artifact_list(&listed))
}

/// Returns an artifact as `{path, name, source, abi, bytecode, storageLayout}`.
async fn artifact(call: Call, path: String) -> RpcResult {
    read(&call, path, read_with_enums, |(artifact, compiled)| {
        format::solidity::artifact(artifact, compiled.as_deref())
    })
    .await
}

/// Reads an artifact. Only the sources name the members of enums, so this also finds the compiled
/// contract if its constructor takes one.
fn read_with_enums(
    directories: &Directories,
    path: &str,
) -> Result<(Artifact, Option<Arc<Compiled>>), ArtifactError> {
    let artifact = directories.read(path)?;
    let mut items = artifact.abi.as_array().into_iter().flatten();
    let constructor = items.find(|item| item["type"] == "constructor");
    if !constructor.is_some_and(|item| item.to_string().contains("\"enum ")) {
        return Ok((artifact, None));
    }
    let index = directories.listed_index();
    let mut contracts = index.contracts().iter();
    let own = contracts.find(|own| own.name == artifact.name && own.source == artifact.source);
    Ok((artifact, own.cloned()))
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
    let artifacts = call
        .node
        .debugger
        .contracts
        .directories()
        .cloned()
        .ok_or_else(|| {
            RpcError::server("this node has no artifacts; start it with `--artifacts DIR`")
        })?;
    call.run(move || Ok(write(&read(&artifacts, &path)?))).await
}

impl Argument for Publication {
    fn read(json: Input<'_>) -> Result<Self, String> {
        let read = serde_json::from_str(&json).ok();
        read.filter(|_| json.starts_with('{')).ok_or_else(|| {
            "an object is expected, with a list of `contracts` and a list of the texts of their `sources`".to_owned()
        })
    }
}

/// Returns the backend whose log has the remembered contracts, also for a call to a branch.
fn main_chain(call: &Call) -> Result<Arc<dyn Backend>, RpcError> {
    let main = call.node.debugger.contracts.main();
    main.ok_or_else(|| RpcError::server("the node is stopping"))
}

/// Lets the cluster remember contracts, and returns `{added}`: how many were new.
async fn publish(call: Call, mut publication: Publication) -> RpcResult {
    let main = main_chain(&call)?;
    // An earlier request may have sent a source through another node.
    main.read().await?;
    let archive = Arc::clone(main.archive());
    let contracts = Arc::clone(&call.node.debugger.contracts);
    let select = move || {
        // The newest version is used, so one that lacks sources would hide a complete one.
        let known = contracts.remembered();
        (publication.contracts).retain(|record| !known.has_more_of(record));
        Additions::of(&publication, &archive)
    };
    let additions = call.run(select).await?;
    let added = additions.contracts();
    additions.write(&call.writer_of(main)?).await?;
    Ok(Json::object(|o| o.number("added", added)))
}

/// Removes all remembered contracts, and returns `{removed}`: their number.
async fn forget(call: Call) -> RpcResult {
    let main = main_chain(&call)?;
    main.read().await?;
    let removed = main.archive().remembered_size()?.contracts;
    let change = Arc::new(ContractsChange::Forget);
    call.writer_of(main)?
        .submit(Extension::Contracts(change).into(), None)
        .await?;
    Ok(Json::object(|o| o.number("removed", removed)))
}
