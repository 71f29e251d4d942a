//! `baseline_*`: a saved point to which chains return as often as wanted.

use super::chains;
use crate::{
    context::{
        Context,
        call::{Call, RpcResult},
    },
    methods::{
        baseline_fields,
        table::{Method, methods},
    },
    protocol::{
        error::RpcError,
        format::{Json, Object},
        params::{Argument, Fields, Input},
    },
};
use praline_chain::{
    baseline::{BaselineChange, BaselinePoint},
    catalogue::MAIN,
};
use praline_replica::baselines;
use serde_json::json;
use std::sync::Arc;

pub(super) const METHODS: &[Method] = methods![
    cheat "baseline_save" => save;
    cheat "baseline_restore" => restore;
    read "baseline_get" => get;
    cheat "baseline_drop" => drop_baseline;
];

/// The parameter of `baseline_save`.
#[derive(Clone, Copy, Debug, Default)]
struct SaveOptions {
    replaces: bool,
}

impl Argument for SaveOptions {
    fn read(json: Input<'_>) -> Result<Self, String> {
        let fields = Fields::parse(json)?;
        fields.only(&["replace"])?;
        let replaces = fields.flag("replace")?;
        Ok(Self { replaces })
    }
}

async fn save(call: Call, options: Option<SaveOptions>) -> RpcResult {
    let replaces = options.unwrap_or_default().replaces;
    change(&call, BaselineChange::save(replaces)).await
}

async fn restore(call: Call) -> RpcResult {
    change(&call, BaselineChange::Restore).await
}

async fn drop_baseline(call: Call) -> RpcResult {
    change(&call, BaselineChange::Drop).await
}

/// Returns the names of the chains that the change has affected.
async fn change(call: &Call, change: BaselineChange) -> RpcResult {
    let covered = covered(call).await?;
    let backend = match &covered[..] {
        [only] => &only.backend,
        _ => &call.backend,
    };
    let writer = call.writer_of(Arc::clone(backend))?;
    let names: Vec<_> = covered.iter().map(|chain| name_of(chain)).collect();
    let affected = baselines::change(&writer, &names, change).await?;
    Ok(Json::raw(json!(affected).to_string()))
}

/// Returns `null` if a restore would find no baseline.
async fn get(call: Call) -> RpcResult {
    let covered = covered(&call).await?;
    let mut all = read_all(&covered).await?;
    // A change of all chains may have come between two of these reads.
    while covered.len() > 1
        && let again = read_all(&covered).await?
        && again != all
    {
        all = again;
    }
    if all.first().is_some_and(|(name, _)| *name != name_of(&call)) {
        // A token for some chains never reaches the main chain. One with a baseline stands in.
        all.sort_by_key(|(_, point)| point.is_none());
    }
    let Some(&(_, Some(first))) = all.first() else {
        return Ok(Json::null());
    };
    Ok(Json::object(|o| {
        baseline_fields(o, &first);
        o.list("chains", |list| {
            for (name, point) in &all {
                Object::write(list.next(), |o| {
                    o.text("name", name);
                    match point {
                        Some(point) => baseline_fields(o, point),
                        None => o.null("blockNumber"),
                    }
                });
            }
        });
    }))
}

async fn read_all(chains: &[Arc<Context>]) -> Result<Vec<(&str, Option<BaselinePoint>)>, RpcError> {
    let mut all = Vec::new();
    for chain in chains {
        all.push((name_of(chain), chain.chain().await?.baseline()));
    }
    Ok(all)
}

fn name_of(chain: &Context) -> &str {
    let branch = chain.branch.as_deref();
    branch.or(chain.chain_name()).unwrap_or(MAIN)
}

/// Returns the chains that a call covers, with its own one first. At the main chain's URL, the
/// configured chains that the caller may access follow. These never sleep, so nothing holds them.
async fn covered(call: &Call) -> Result<Vec<Arc<Context>>, RpcError> {
    let own = (call.caller.check_chain(call.chain_name())).map(|()| Arc::clone(&call.context));
    let is_main = call.branch.is_none() && call.named.is_none();
    // Another member's config may have added a chain that this member has not applied yet.
    call.chain().await?;
    let mut configured = Vec::new();
    if is_main && let Ok(named) = chains::of(call) {
        for name in named.configured() {
            if call.caller.check_chain(Some(&name)).is_ok() {
                let (urls, _) = chains::open(&named, call, &name).await?;
                configured.push(Arc::clone(urls.main.context()));
            }
        }
    }
    // A token for some chains never reaches the main chain.
    if own.is_ok() || configured.is_empty() {
        configured.insert(0, own?);
    }
    Ok(configured)
}
