//! `branch_*`: in-memory copies of a chain on this node, each with its own URL.

use super::{BranchName, BranchesError, Origin, PREFIX};
use crate::{
    context::{
        call::{Call, RpcResult, is_pending},
        host::random,
    },
    endpoint::urls::Urls,
    methods::table::{Method, methods},
    protocol::{
        error::RpcError,
        format::Json,
        params::{Argument, Fields, Input, Number},
    },
};
use alloy::{eips::BlockId, primitives::hex};
use praline_replica::branch::BranchPoint;
use serde_json::json;
use std::{sync::Arc, time::Duration};

pub(crate) const METHODS: &[Method] = methods![
    cheat "branch_create" => create;
    cheat "branch_reset" => reset;
    cheat "branch_delete" => delete;
    read "branch_list" => list;
];

/// The measured memory of a new branch: its tasks, queues and context. `branches_max` bounds the sum.
const NEW_BRANCH_BYTES: usize = 36 << 10;

/// The settings of a new branch.
#[derive(Debug, Default)]
struct BranchOptions {
    name: Option<BranchName>,
    from: Option<BranchName>,
    block: Option<BlockId>,
    /// The idle timeout in seconds; 0 disables it.
    ttl: Option<Number<u64>>,
}

impl Argument for BranchOptions {
    fn read(json: Input<'_>) -> Result<Self, String> {
        const KEYS: [&str; 4] = ["name", "from", "block", "ttl"];
        let fields = Fields::parse(json)?;
        // Reject unknown keys: a misspelled `from` or `block` would silently give a test the wrong chain.
        if fields.iter().any(|(key, _)| !KEYS.contains(&key)) {
            return Err(format!("unknown key; there are {}", KEYS.join(", ")));
        }
        Ok(Self {
            name: fields.get(&["name"])?,
            from: fields.get(&["from"])?,
            block: fields.get(&["block"])?,
            ttl: fields.get(&["ttl"])?,
        })
    }
}

fn urls(call: &Call) -> Result<Arc<Urls>, BranchesError> {
    Urls::of(&call.node).ok_or(BranchesError::NoServer)
}

/// Creates a branch. Its parent is the chain whose URL received the call, unless `from` names another.
async fn create(call: Call, options: Option<BranchOptions>) -> RpcResult {
    let (urls, options) = (urls(&call)?, options.unwrap_or_default());
    let parent = match options.from {
        Some(BranchName(from)) => urls.branches.get(&from)?.context().clone(),
        None => call.context.clone(),
    };
    let mut point = parent.backend.branch_point().await?;
    if let Some(block) = options.block {
        point = at_block(point, block).await?;
    }
    let name = match options.name {
        Some(BranchName(name)) => name,
        None => hex::encode(random::<8>(&*call.node.host)?),
    };
    let ttl = options
        .ttl
        .map(|Number(seconds)| Duration::from_secs(seconds));
    let origin = Origin {
        point,
        parent: parent.branch.clone(),
        ttl: Some(ttl.unwrap_or(call.node.limits.branch_idle)).filter(|ttl| !ttl.is_zero()),
    };
    urls.branches.create(&call, &name, origin)?;
    let url = call.url_of(&format!("{PREFIX}{name}"));
    Ok(Json::raw(json!({ "name": name, "url": url }).to_string()))
}

/// Returns the point from which to branch at the given block.
async fn at_block(head: BranchPoint, id: BlockId) -> Result<BranchPoint, RpcError> {
    let block = if is_pending(id) {
        None
    } else {
        head.view().block(id)?
    };
    let chain = head.chain();
    let (first, last) = (chain.spec().genesis.number, chain.head().header.number);
    match block.map(|block| block.header.number) {
        Some(number) if number == last => Ok(head),
        Some(number) if number >= first => Ok(head.earlier(last - number).await?),
        _ => Err(RpcError::server(format!(
            "header not found: a branch can begin at blocks {first} to {last}"
        ))),
    }
}

/// Resets a branch and its chaos URLs to their initial state.
async fn reset(call: Call, name: BranchName) -> RpcResult {
    let urls = urls(&call)?;
    let reset = || {
        urls.branches.reset(&call, &name.0)?;
        Ok(Arc::clone(urls.branches.get(&name.0)?.context()))
    };
    for provider in urls.providers.across_reset(&name.0, reset)? {
        provider.resume().await?;
    }
    Ok(Json::bool(true))
}

/// Removes a branch, and returns whether it existed. A missing branch is not an error, because it may expire before a
/// test's cleanup runs.
async fn delete(call: Call, name: BranchName) -> RpcResult {
    Ok(Json::bool(urls(&call)?.branches.delete(&name.0)))
}

async fn list(call: Call) -> RpcResult {
    let prefix = call.url_of(PREFIX);
    let branches = urls(&call)?.branches.map(|name, origin, context| {
        json!({
            "name": name,
            "url": format!("{prefix}{name}"),
            "from": origin.parent,
            "block": origin.point.chain().head().header.number,
            "head": context.backend.local().head().header.number,
            "bytes": NEW_BRANCH_BYTES + context.branch_bytes(),
            "ttl": origin.ttl.map_or(0, |ttl| ttl.as_secs()),
        })
    });
    Ok(Json::raw(json!(branches).to_string()))
}
