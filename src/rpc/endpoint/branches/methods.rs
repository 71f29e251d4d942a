//! `branch_*`: in-memory copies of a chain on this node, each with its own URL.

use super::{BranchSet, BranchesError, Origin, PREFIX};
use crate::{
    context::{
        call::{Call, RpcResult, is_pending},
        host::random,
    },
    endpoint::{chains, urls::Urls},
    methods::table::{Method, methods},
    protocol::{
        error::RpcError,
        format::Json,
        params::{Argument, Fields, Input, Number},
    },
};
use alloy::{eips::BlockId, primitives::hex};
use praline_chain::{
    catalogue::{MAIN, UrlName},
    command::{Action, Cheat, Write},
};
use praline_replica::branch::BranchPoint;
use serde_json::{Map, json};
use std::{
    sync::{Arc, Weak},
    time::Duration,
};

pub(crate) const METHODS: &[Method] = methods![
    cheat unreplicated "branch_create" => create;
    cheat unreplicated "branch_reset" => reset;
    cheat unreplicated "branch_delete" => delete;
    read "branch_list" => list;
];

/// The measured memory of a new branch: its tasks, queues and context. `branches_max` bounds the sum.
const NEW_BRANCH_BYTES: usize = 36 << 10;

/// The settings of a new branch.
#[derive(Debug, Default)]
struct BranchOptions {
    name: Option<UrlName>,
    from: Option<UrlName>,
    block: Option<BlockId>,
    /// The idle timeout in seconds; 0 disables it.
    ttl: Option<Number<u64>>,
    /// The further chains that are branched with it.
    chains: Option<Selection>,
}

/// Some chains by name, or all.
#[derive(Debug)]
struct Selection(Option<Vec<String>>);

impl Argument for Selection {
    fn read(json: Input<'_>) -> Result<Self, String> {
        Ok(Self(match json.text {
            "true" => None,
            "false" => Some(Vec::new()),
            _ => Some(Vec::read(json).map_err(|_| "write `true`, or a list of names")?),
        }))
    }
}

impl Argument for BranchOptions {
    fn read(json: Input<'_>) -> Result<Self, String> {
        const KEYS: [&str; 5] = ["name", "from", "block", "ttl", "chains"];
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
            chains: fields.get(&["chains"])?,
        })
    }
}

fn urls(call: &Call) -> Result<Arc<Urls>, BranchesError> {
    Urls::of(&call.context).ok_or(BranchesError::NoServer)
}

/// Creates a branch. Its parent is the chain whose URL received the call, unless `from` names another.
async fn create(call: Call, options: Option<BranchOptions>) -> RpcResult {
    let (urls, options) = (urls(&call)?, options.unwrap_or_default());
    let parent = match options.from {
        Some(from) => urls.branches.get(&from)?.context().clone(),
        None => call.context.clone(),
    };
    let name = match options.name {
        Some(name) => name.into(),
        None => hex::encode(random::<8>(&*call.node.host)?),
    };
    let ttl = options
        .ttl
        .map(|Number(seconds)| Duration::from_secs(seconds));
    let origin = |point, set| Origin {
        point,
        parent: parent.branch.clone(),
        ttl: Some(ttl.unwrap_or(call.node.limits().branch_idle)).filter(|ttl| !ttl.is_zero()),
        set,
    };
    let path = format!("{PREFIX}{name}");
    let mut created = json!({ "name": name, "url": call.url_of(&path) });
    let selection = options.chains.filter(|Selection(names)| {
        cfg!(feature = "server") && names.as_ref().is_none_or(|names| !names.is_empty())
    });
    if let Some(Selection(names)) = selection {
        if options.block.is_some() {
            return Err(RpcError::invalid_params(
                "`block` names a block of one chain, so it excludes `chains`",
            ));
        }
        let mut held = Vec::new();
        let mut all = match (&names, &parent.branch) {
            (None, Some(parent)) => set_of(&call, &urls, parent),
            _ => chains::selected(&call, names, &mut held).await?,
        };
        all.retain(|other| !Arc::ptr_eq(other, &urls));
        all.insert(0, urls);
        let points = points_of(&call, &all, parent.branch.as_deref()).await?;
        let set = Arc::new(BranchSet {
            chains: all.iter().map(Arc::downgrade).collect(),
            used: Arc::default(),
        });
        let mut by_name = Map::new();
        for (done, (urls, point)) in all.iter().zip(points).enumerate() {
            let chain = urls.main.context();
            if let Err(error) =
                urls.branches
                    .create(chain, &name, origin(point, Some(Arc::clone(&set))))
            {
                for urls in &all[..done] {
                    urls.branches.delete(&name);
                }
                return Err(error.into());
            }
            by_name.insert(
                chain.chain_name().unwrap_or(MAIN).to_owned(),
                call.url_at(chain.chain_name(), &path).into(),
            );
        }
        created["chains"] = by_name.into();
    } else {
        let mut point = parent.backend.branch_point().await?;
        if let Some(block) = options.block {
            point = at_block(point, block)?;
        }
        urls.branches.create(&call, &name, origin(point, None))?;
    }
    Ok(Json::raw(created.to_string()))
}

/// Returns the points of several chains at one moment, or those of their branches with one name.
async fn points_of(
    call: &Call,
    all: &[Arc<Urls>],
    branch: Option<&str>,
) -> Result<Vec<BranchPoint>, RpcError> {
    let Some(branch) = branch else {
        let named: Vec<_> = all
            .iter()
            .map(|urls| urls.main.context().named.clone())
            .collect();
        return Ok(chains::of(call)?.branch_points(&named).await?);
    };
    let mut points = Vec::new();
    for urls in all {
        points.push(
            urls.branches
                .get(branch)?
                .context()
                .backend
                .branch_point()
                .await?,
        );
    }
    Ok(points)
}

/// Returns the chains of a branch's set that the caller reaches, or else the branch's own chain.
pub(crate) fn set_of(call: &Call, urls: &Arc<Urls>, branch: &str) -> Vec<Arc<Urls>> {
    let Some(set) = urls.branches.set_of(branch) else {
        return vec![Arc::clone(urls)];
    };
    let is_reached = |urls: &Arc<Urls>| {
        call.caller
            .check_chain(urls.main.context().chain_name())
            .is_ok()
    };
    let is_member = |urls: &Arc<Urls>| {
        urls.branches
            .set_of(branch)
            .is_some_and(|own| Arc::ptr_eq(&own, &set))
    };
    set.chains
        .iter()
        .filter_map(Weak::upgrade)
        .filter(is_reached)
        .filter(is_member)
        .collect()
}

/// Returns the point from which to branch at the given block.
fn at_block(head: BranchPoint, id: BlockId) -> Result<BranchPoint, RpcError> {
    let block = if is_pending(id) {
        None
    } else {
        head.view().block(id)?
    };
    let chain = head.chain();
    let (first, last) = (chain.spec().genesis.number, chain.head().header.number);
    match block.map(|block| block.header.number) {
        Some(number) if number == last => Ok(head),
        Some(number) if number >= first => Ok(head.earlier(last - number)?),
        _ => Err(RpcError::server(format!(
            "header not found: a branch can begin at blocks {first} to {last}"
        ))),
    }
}

/// Resets a branch and its chaos URLs to their initial state, with the others of its set.
async fn reset(call: Call, name: UrlName) -> RpcResult {
    let all = set_of(&call, &urls(&call)?, &name);
    for urls in &all {
        let chain = urls.branches.get(&name)?.context().backend.local();
        chain.check_keeps_baseline(&Action::Write(Write::Cheat(Cheat::Reset)))?;
    }
    for urls in all {
        let reset = || {
            urls.branches.reset(urls.main.context(), &name)?;
            Ok(Arc::clone(urls.branches.get(&name)?.context()))
        };
        for provider in urls.providers.across_reset(&name, reset)? {
            provider.resume().await?;
        }
    }
    Ok(Json::bool(true))
}

/// Removes a branch with the others of its set, and returns whether it existed. A missing branch is not an error,
/// because it may expire before a test's cleanup runs.
async fn delete(call: Call, name: UrlName) -> RpcResult {
    let all = set_of(&call, &urls(&call)?, &name);
    Ok(Json::bool(
        all.iter()
            .filter(|urls| urls.branches.delete(&name))
            .count()
            > 0,
    ))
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
