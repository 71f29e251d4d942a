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
use praline_chain::{baseline::BaselineChange, catalogue::MAIN};
use praline_replica::{
    api::Backend,
    baselines::{Stopped, change_all},
};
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
    let save = BaselineChange::Save {
        replaces: options.unwrap_or_default().replaces,
        is_along: false,
    };
    change(&call, save).await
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
    let writers = (covered.iter())
        .map(|chain| call.writer_of(Arc::clone(&chain.backend)))
        .collect::<Result<Vec<_>, _>>()?;
    let named: Vec<_> = (covered.iter().zip(&writers))
        .map(|(chain, writer)| (name_of(chain), writer as &dyn Backend))
        .collect();
    match change_all(&named, change).await {
        Ok(names) => Ok(Json::raw(json!(names).to_string())),
        Err(Stopped { at, error, changed }) => {
            let mut error = RpcError::from(error);
            if at != name_of(call) {
                error = error.noting(&format!("this concerns the chain `{at}`"));
            }
            if !changed.is_empty() {
                let names = changed.join(", ");
                error = error.noting(&format!("{names} changed, so repeat the call"));
            }
            Err(error)
        }
    }
}

/// Returns `null` if the first chain has no baseline.
async fn get(call: Call) -> RpcResult {
    let covered = covered(&call).await?;
    let mut all = Vec::new();
    for chain in &covered {
        all.push((name_of(chain), chain.chain().await?.baseline()));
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
    if own.is_err() && !configured.is_empty() {
        // A token for some chains never reaches the main chain. One with a baseline stands in.
        configured.sort_by_key(|chain| chain.backend.local().baseline().is_none());
    } else {
        configured.insert(0, own?);
    }
    Ok(configured)
}
