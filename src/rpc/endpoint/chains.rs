//! `chain_*`: further chains of the cluster, each with its own URL at every node.

use super::{
    branches::{self, methods::set_of},
    urls::Urls,
};
use crate::{
    context::{
        Context,
        call::{Call, RpcResult},
        caller::Caller,
    },
    debugger::traces::Deadline,
    methods::table::{Method, methods},
    protocol::{
        error::RpcError,
        format::{Json, Limited, shortage_in},
        params::{Argument, Fields, Input, Number},
    },
};
use praline_chain::{
    catalogue::{MAIN, Recipe},
    command::Cheat,
    dump::{self, Dump, DumpError},
};
use praline_replica::{
    chains::{ChainCost, ChainError, ChainSummary, Chains, HeldChain, NewChain},
    load::LoadError,
};
use praline_types::memory::{BUDGET, User};
use serde_json::{Value, json};
use std::{io::ErrorKind, sync::Arc};

pub(super) const METHODS: &[Method] = methods![
    cheat "chain_create" => create;
    cheat "chain_delete" => delete;
    read "chain_list" => list;
    cheat "chain_increaseTime" => increase_time;
];

/// The greatest chain id that JavaScript clients do not round.
const CHAIN_ID_MAX: u64 = (1 << 53) - 1;
/// The longest time between blocks, as in the config.
const BLOCK_SECONDS_MAX: f64 = 86_400.0;
/// The limits that unused chains take up, as their refusals name them.
const BUDGETS: [&str; 2] = ["`cluster.chains_max`", "`cluster.chains_disk_bytes_max`"];
const IDLE_CHAINS_SHOWN: usize = 5;
/// The methods of a chain's URL that show or change what all chains share.
const OF_CLUSTER: [&str; 5] = [
    "cluster_publish",
    "cluster_coverage",
    "cluster_gas",
    "debug_coverage",
    "debug_gasReport",
];

impl From<ChainError> for RpcError {
    fn from(error: ChainError) -> Self {
        match error {
            ChainError::Write(error) => error.into(),
            ChainError::Pending(_) => Self::stalled(error.to_string()),
            _ => Self::server(error.to_string()),
        }
    }
}

/// Adds to the refusal by a budget which chains the caller could delete. The leader does not know
/// which names the caller's token may see.
pub(super) fn naming_idle_chains(error: RpcError, context: &Context, caller: &Caller) -> RpcError {
    let is_of_budget = BUDGETS.iter().any(|key| error.message().contains(key));
    let (true, Ok(chains)) = (is_of_budget, of(context)) else {
        return error;
    };
    let mut names = chains.idle_longest();
    names.retain(|name| caller.check_chain(Some(name)).is_ok());
    names.truncate(IDLE_CHAINS_SHOWN);
    if names.is_empty() {
        return error;
    }
    error.noting(&format!(
        "these chains have been idle longest, and `praline chain delete` removes them: {}",
        names.join(", ")
    ))
}

/// Refuses a method that a token for some chains does not reach at this URL. The methods for
/// several chains check each one themselves.
pub(super) fn check_scope(
    method: &str,
    context: &Context,
    caller: &Caller,
) -> Result<(), RpcError> {
    if caller.scope().is_none() || method.starts_with("chain_") || method.starts_with("baseline_") {
        return Ok(());
    }
    caller.check_chain(
        context
            .chain_name()
            .filter(|_| !OF_CLUSTER.contains(&method)),
    )
}

/// Returns the named chains of a node.
pub(crate) fn of(context: &Context) -> Result<Chains, RpcError> {
    // The constant keeps named chains out of the node for tabs.
    let main = context
        .node
        .urls
        .upgrade()
        .filter(|_| cfg!(feature = "server"));
    let chains = main.and_then(|main| main.main.context().backend.chains());
    chains.ok_or_else(|| RpcError::server("this node has one chain, because it has no server, as in a browser tab; named chains need the program `praline`"))
}

/// Returns the URLs of a named chain or of the main chain, and wakes it.
pub(crate) async fn open(
    chains: &Chains,
    context: &Context,
    name: &str,
) -> Result<(Arc<Urls>, Option<HeldChain>), ChainError> {
    let main = context.node.urls.upgrade();
    let urls = match (name, main) {
        (MAIN, main) => main.map(|main| (main, None)),
        (_, main) => {
            let chain = chains.hold(name).await?;
            main.and_then(|main| Some((main.named(&chain)?, Some(chain))))
        }
    };
    urls.ok_or_else(|| ChainError::Pending(name.to_owned()))
}

/// Returns the URLs of some chains; without names, of all that the caller reaches, with the main chain. The chains
/// stay awake while the caller keeps `held`.
pub(super) async fn selected(
    call: &Call,
    names: Option<Vec<String>>,
    held: &mut Vec<HeldChain>,
) -> Result<Vec<Arc<Urls>>, RpcError> {
    let chains = of(call)?;
    let mut all = chains.names().await?;
    all.insert(0, MAIN.to_owned());
    all.retain(|name| call.caller.check_chain(Some(name)).is_ok());
    let mut selected: Vec<Arc<Urls>> = Vec::new();
    for name in names.unwrap_or(all) {
        call.caller.check_chain(Some(&name))?;
        let (urls, chain) = open(&chains, call, &name).await?;
        if !selected.iter().any(|earlier| Arc::ptr_eq(earlier, &urls)) {
            held.extend(chain);
            selected.push(urls);
        }
    }
    Ok(selected)
}

/// The parameter of `chain_create`.
#[derive(Debug)]
struct ChainOptions(NewChain);

impl Argument for ChainOptions {
    fn read(json: Input<'_>) -> Result<Self, String> {
        let fields = Fields::parse(json)?;
        fields.only(&[
            "name",
            "fork",
            "from",
            "chainId",
            "hardfork",
            "blockTime",
            "ttl",
        ])?;
        let number = |fields: &Fields<'_>, key| {
            Ok::<_, String>(fields.get(&[key])?.map(|Number::<u64>(number)| number))
        };
        let (name, hardfork): (String, Option<String>) =
            (fields.need("name")?, fields.get(&["hardfork"])?);
        let mut recipe = Recipe {
            from: fields.get(&["from"])?,
            chain_id: number(&fields, "chainId")?,
            hardfork: hardfork
                .map(|name| name.parse().map_err(|error| format!("hardfork: {error}")))
                .transpose()?,
            ..Recipe::default()
        };
        if let Some(fork) = fields.input(&["fork"]) {
            let fork = Fields::parse(fork)
                .map_err(|problem| format!("fork: {problem}; write {{\"network\": NAME}}"))?;
            fork.only(&["network", "block"])?;
            (recipe.network, recipe.block) = (Some(fork.need("network")?), number(&fork, "block")?);
        }
        if recipe.from.is_some() && (recipe.network.is_some() || recipe.hardfork.is_some()) {
            return Err("a copy has the network and the rules of its source, so `from` excludes `fork` and `hardfork`".to_owned());
        }
        if recipe.from.is_none() && recipe.network.is_none() {
            recipe.chain_id = recipe.chain_id.or(name.parse().ok());
        }
        if recipe
            .chain_id
            .is_some_and(|id| !(1..=CHAIN_ID_MAX).contains(&id))
        {
            return Err(format!(
                "a chain id is between 1 and {CHAIN_ID_MAX}; set `chainId`"
            ));
        }
        let seconds: f64 = fields.get(&["blockTime"])?.unwrap_or_default();
        if !(0.0..=BLOCK_SECONDS_MAX).contains(&seconds) {
            return Err(format!(
                "`blockTime` is between 0 and {BLOCK_SECONDS_MAX} seconds"
            ));
        }
        recipe.interval_ms = std::time::Duration::from_secs_f64(seconds)
            .as_micros()
            .div_ceil(1000) as u64;
        let ttl_ms = number(&fields, "ttl")?.map(|seconds| seconds.saturating_mul(1000));
        Ok(Self(NewChain {
            name,
            recipe,
            ttl_ms,
            copied: None,
        }))
    }
}

/// Returns `{name, url, chainId}`. The same call again returns the same chain.
async fn create(call: Call, ChainOptions(mut new): ChainOptions) -> RpcResult {
    let (chains, name) = (of(&call)?, new.name.clone());
    call.caller.check_chain(Some(&name))?;
    let mut copying = None;
    if let Some(from) = new.recipe.from.clone() {
        // The source of an existing copy may be gone.
        let earlier = chains
            .names()
            .await?
            .contains(&name)
            .then(|| chains.find(&name))
            .transpose()?;
        if let Some((_, listing)) = earlier {
            (new.recipe.network, new.recipe.hardfork) =
                (listing.recipe.network.clone(), listing.recipe.hardfork);
            new.recipe.chain_id = new.recipe.chain_id.or(listing.recipe.chain_id);
        } else {
            copying = call.node.workers.copies.acquire().await.ok();
            copy(&call, &chains, &from, &mut new).await?;
        }
    }
    chains
        .create_for(call.caller.grant.as_ref().map(|grant| grant.name()), new)
        .await?;
    drop(copying);
    let created = json!({"name": name, "url": call.url_at(Some(&name), ""), "chainId": chains.summary(&name)?.chain_id});
    Ok(Json::raw(created.to_string()))
}

/// Gives a new chain the dump, the network and the rules of `NAME` or `NAME/branch/BRANCH`.
async fn copy(
    call: &Call,
    chains: &Chains,
    from: &str,
    new: &mut NewChain,
) -> Result<(), RpcError> {
    let (name, branch) = from
        .split_once(branches::PREFIX)
        .map_or((from, None), |(name, branch)| (name, Some(branch)));
    call.caller.check_chain(Some(name))?;
    let (urls, _held) = open(chains, call, name).await?;
    let source = urls.chain(branch)?;
    let view = source.context().backend.branch_point().await?.view();
    let (chain, recipe) = (Arc::clone(view.chain()), &mut new.recipe);
    recipe.chain_id = recipe.chain_id.or(Some(chain.settings().chain_id));
    (recipe.network, recipe.hardfork) = match name {
        MAIN => (chain.fork().map(|_| MAIN.to_owned()), None),
        _ => chains
            .find(name)
            .map(|(_, listing)| (listing.recipe.network.clone(), listing.recipe.hardfork))?,
    };
    let (limit, cancel) = (
        call.node.limits().dump_bytes(call.group()),
        call.cancel_flag().clone(),
    );
    let (view, host) = (
        view.cancelled_by(cancel.clone()),
        Arc::clone(&call.node.host),
    );
    // The request's own time limit cancels the copy, so that no copy silently lacks some traces.
    let mut limits = call.node.limits().clone();
    limits.run = std::time::Duration::MAX;
    let scratch = host.scratch();
    let work = move || {
        let stopwatch = Deadline::new(host, &limits, Some(limits.run), cancel);
        let mut json = Limited::new(User::Dumps, limit.value);
        let options = dump::Options::default();
        match dump::write_traced(&view, options, &stopwatch, &mut json) {
            Ok(()) => Ok(Dump::read(&mut &json.bytes[..], scratch).map_err(LoadError::from)?),
            Err(DumpError::Write(error)) if error.kind() == ErrorKind::OutOfMemory => {
                let too_large = format!("the dump of the source has more bytes than {limit}");
                Err(shortage_in(&error).map_or(RpcError::server(too_large), RpcError::from))
            }
            Err(error) => Err(RpcError::server(error.to_string())),
        }
    };
    let dump = call.run(work).await?;
    // The load asks again, but only after the new chain has begun.
    let is_in_memory = chains.main().archive().is_in_memory();
    BUDGET.reserve_load(dump.state_bytes(), dump.entry_bytes(), is_in_memory)?;
    new.copied = Some((dump, chain.configured_spec().genesis.timestamp));
    Ok(())
}

/// Removes a chain, and returns whether it existed.
async fn delete(call: Call, name: String) -> RpcResult {
    call.caller.check_chain(Some(&name))?;
    if name == MAIN {
        return Err(RpcError::server(
            "the main chain stays; `anvil_reset` empties it",
        ));
    }
    let chains = of(&call)?;
    let main = call.writer_of(chains.main())?;
    Ok(Json::bool(chains.delete_through(&main, &name).await?))
}

/// Lists the named chains that the caller reaches, without waking them.
async fn list(call: Call) -> RpcResult {
    let Ok(chains) = of(&call) else {
        return Ok(Json::raw("[]"));
    };
    let mut names = chains.names().await?;
    names.retain(|name| call.caller.check_chain(Some(name)).is_ok());
    let mut costs = chains.costs();
    let read = move || {
        let summaries = names.iter().map(|name| chains.summary(name));
        Ok(summaries
            .filter(|summary| !matches!(summary, Err(ChainError::Unknown(_))))
            .collect::<Result<Vec<_>, _>>()?)
    };
    let summaries = call.run(read).await?;
    let listed = summaries.iter().map(|summary| {
        summary_json(
            &call,
            summary,
            costs.remove(&summary.listing.name).unwrap_or_default(),
        )
    });
    Ok(Json::raw(listed.collect::<Value>().to_string()))
}

fn summary_json(
    call: &Call,
    summary: &ChainSummary,
    (cost, creator): (ChainCost, Option<String>),
) -> Value {
    let listing = &summary.listing;
    json!({
        "name": listing.name,
        "url": call.url_at(Some(&listing.name), ""),
        "chainId": summary.chain_id,
        "network": listing.recipe.network,
        "forkBlock": summary.fork_block,
        "blockNumber": summary.head,
        "bytes": summary.bytes,
        "expiresAt": (listing.ttl_ms > 0 && !summary.is_configured).then_some(listing.expires_at_ms / 1000),
        "configured": summary.is_configured,
        "asleep": summary.is_asleep,
        "memoryBytes": cost.memory_bytes,
        "requests": cost.requests,
        "gasUsed": cost.gas_used,
        "upstreamCalls": cost.upstream_calls,
        // The name of a token may be a person's address.
        "creator": creator.filter(|_| call.caller.guest.is_none()),
    })
}

/// Moves the clocks of several chains, and returns their names. At the URL of a branch, it moves those of its set.
async fn increase_time(
    call: Call,
    Number(seconds): Number<u64>,
    names: Option<Vec<String>>,
) -> RpcResult {
    let mut held = Vec::new();
    let all = match (&call.branch, Urls::of(&call), &names) {
        (Some(branch), Some(urls), None) => set_of(&call, &urls, branch),
        _ => selected(&call, names, &mut held).await?,
    };
    let chains = all
        .iter()
        .map(|urls| urls.chain(call.branch.as_deref()))
        .collect::<Result<Vec<_>, _>>()?;
    let mut moved = Vec::new();
    for chain in &chains {
        let mut own = call.clone();
        own.context = Arc::clone(chain.context());
        let written = own
            .cheat(Cheat::IncreaseTime {
                seconds: seconds.into(),
            })
            .await;
        written.map_err(|error| match moved.join(", ") {
            names if names.is_empty() => error,
            names => error.noting(&format!("the time has moved on {names}")),
        })?;
        moved.push(chain.context().chain_name().unwrap_or(MAIN));
    }
    Ok(Json::raw(json!(moved).to_string()))
}
