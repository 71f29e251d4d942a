//! `anvil_reorg`, `anvil_rollback`, `debug_setHead` and `anvil_reset`: revert the chain on all nodes.

use crate::{
    context::{
        access::{Access, FOR_THE_OWNER},
        call::{Call, RpcResult},
    },
    methods::table::{Method, methods},
    protocol::{
        error::RpcError,
        format::Json,
        params::{Argument, Fields, Input, Number, json_kind},
    },
};
use alloy::{primitives::Bytes, rpc::types::TransactionRequest};
use praline_chain::{
    command::{Cheat, Intent, ReorgTransaction, Write},
    transaction::SignedTransaction,
};
use praline_replica::{
    api::{Backend as _, WriteError},
    upstream::{ForkTarget, UpstreamError},
};
use serde_json::value::RawValue;
use std::sync::Arc;

pub(super) const METHODS: &[Method] = methods![
    cheat object "anvil_reorg" => reorg;
    cheat "anvil_rollback" => rollback;
    cheat "debug_setHead" => set_head;
    cheat secret_url "anvil_reset" | "hardhat_reset" => reset;
    admin secret unreplicated "anvil_setRpcUrl" => set_rpc_url;
];

/// The transactions of the replacement blocks, each with the index of its block.
#[derive(Debug, Default)]
struct Pairs(Vec<(ReorgTransaction, u64)>);

impl Argument for Pairs {
    fn read(json: Input<'_>) -> Result<Self, String> {
        if !json.starts_with('[') {
            return Err(format!(
                "{} where a list of [transaction, index of the block] is expected",
                json_kind(json.text)
            ));
        }
        let pairs: Vec<(&RawValue, &RawValue)> = serde_json::from_str(json.text)
            .map_err(|_| "each element must be [transaction, index of the block]".to_owned())?;
        json.budget.count_list::<TransactionRequest>(pairs.len())?;
        let pair = |(transaction, index): (&RawValue, &RawValue)| {
            let index = Number::read(json.budget.input(index.get()))?.0;
            Ok((transaction_of(json.budget.input(transaction.get()))?, index))
        };
        Ok(Self(
            pairs.into_iter().map(pair).collect::<Result<_, String>>()?,
        ))
    }
}

/// Reads raw bytes or a transaction request.
fn transaction_of(json: Input<'_>) -> Result<ReorgTransaction, String> {
    if json.starts_with('{') {
        let request = TransactionRequest::read(json)?;
        return Ok(ReorgTransaction::Unsigned(Box::new(request)));
    }
    let bytes = Bytes::read(json)?;
    let signed = SignedTransaction::decode_network(&bytes).map_err(|error| error.to_string())?;
    Ok(ReorgTransaction::Signed(Arc::new(signed)))
}

/// The number of replaced blocks, or alloy's object with the number and the transactions.
struct Branch {
    depth: u64,
    transactions: Option<Pairs>,
}

impl Argument for Branch {
    fn read(json: Input<'_>) -> Result<Self, String> {
        if !json.starts_with('{') {
            return Ok(Self {
                depth: Number::read(json)?.0,
                transactions: None,
            });
        }
        let fields = Fields::parse(json)?;
        let Number(depth) = fields.need("depth")?;
        Ok(Self {
            depth,
            transactions: fields.get(&["tx_block_pairs", "txBlockPairs"])?,
        })
    }
}

async fn reorg(call: Call, branch: Branch, transactions: Option<Pairs>) -> RpcResult {
    let Pairs(transactions) = branch.transactions.or(transactions).unwrap_or_default();
    if transactions
        .iter()
        .any(|(transaction, _)| transaction.has_blobs())
    {
        crate::methods::eth::transactions::load_kzg_setup(&call).await;
    }
    let write = Write::Reorg {
        depth: branch.depth,
        transactions,
    };
    call.write(write).await?;
    Ok(Json::null())
}

/// Removes the last `depth` blocks, by default one.
async fn rollback(call: Call, depth: Option<Number<u64>>) -> RpcResult {
    let depth = depth.map_or(1, |depth| depth.0);
    call.done(Cheat::Rollback { depth }).await
}

/// Removes the blocks after `number`.
async fn set_head(call: Call, Number(number): Number<u64>) -> RpcResult {
    call.write(Intent::SetHead(number)).await?;
    Ok(Json::null())
}

/// The options of `anvil_reset`.
#[derive(Default)]
struct ResetOptions {
    /// The fork target, or `None` to reset without forking.
    target: Option<ForkTarget>,
    keeps_changes: bool,
    is_dry: bool,
}

impl Argument for ResetOptions {
    fn read(json: Input<'_>) -> Result<Self, String> {
        let fields = Fields::parse(json)?;
        // Other keys are ignored, as in Hardhat. But ignoring a misplaced or misspelled one of these would lose work.
        let is_own = |key: &str| {
            let key = key.to_lowercase();
            key.starts_with("keep") || key.starts_with("dry")
        };
        if fields.iter().any(|(key, _)| is_own(key)) {
            fields.only(&["forking", "keepChanges", "dryRun"])?;
        }
        let target = |forking| {
            let fields = Fields::parse(forking)?;
            if fields.iter().any(|(key, _)| is_own(key)) {
                return Err(
                    "`keepChanges` and `dryRun` stand beside `forking`, not in it".to_owned(),
                );
            }
            // The value is a number, a quantity, a tag or a hash.
            let block = fields.raw(&["blockNumber"]);
            Ok(ForkTarget {
                url: fields.get(&["jsonRpcUrl"])?,
                block: block.map(|json| json.trim_matches('"').to_owned()),
                ..ForkTarget::default()
            })
        };
        let forking = fields
            .input(&["forking"])
            .filter(|forking| forking.text != "false");
        let options = Self {
            target: forking.map(target).transpose()?,
            keeps_changes: fields.flag("keepChanges")?,
            is_dry: fields.flag("dryRun")?,
        };
        if options.is_dry && !options.keeps_changes {
            return Err("`dryRun` needs `keepChanges`".to_owned());
        }
        Ok(options)
    }
}

/// Reverts to the genesis block, or creates a new fork.
async fn reset(call: Call, options: Option<ResetOptions>) -> RpcResult {
    let options = options.unwrap_or_default();
    let is_dry = options.is_dry;
    let highest = call.highest_blocks();
    let result = replace_chain(call.clone(), options).await?;
    // The leader has done this for a plain reset, unless a revert had lowered the head before.
    if !is_dry && let Some(highest) = highest {
        crate::context::wallets::continue_above(&*call.backend, &highest).await?;
    }
    Ok(result)
}

async fn replace_chain(call: Call, mut options: ResetOptions) -> RpcResult {
    // Scripts for anvil name the URL that is in use, also where they may not choose one.
    if let Some((target, upstream)) = options.target.as_mut().zip(call.backend.upstream()) {
        target
            .url
            .take_if(|url| upstream.uses(url) && check_url(&call, call.method).is_err());
    }
    if options.keeps_changes {
        return super::refresh::refresh(&call, options.target.unwrap_or_default(), options.is_dry)
            .await;
    }
    let Some(target) = options.target else {
        return call.done(Cheat::Reset).await;
    };
    if let Some(url) = &target.url {
        check_url(&call, "anvil_reset with `jsonRpcUrl`")?;
        refuse_own_url(&call, url).await?;
    }
    // viem's `reset()` always sends `forking`, even if it is empty.
    let names_nothing = target.url.is_none() && target.block.is_none();
    let may_stay_plain = names_nothing && call.chain().await?.fork().is_none();
    match call.writer()?.fork(target, None).await {
        Err(WriteError::Rejected(rejection))
            if may_stay_plain && UpstreamError::NoUrl.has_caused(&rejection) =>
        {
            call.done(Cheat::Reset).await
        }
        forked => Ok(forked.map(|()| call.nothing())?),
    }
}

/// Checks that the client may set the upstream URL, which also receives the API keys of `--fork-header`.
fn check_url(call: &Call, what: &str) -> Result<(), RpcError> {
    call.check_access_for(what, Access::Admin)?;
    let upstream = call.backend.upstream();
    if upstream.is_some_and(|upstream| upstream.sends_keys_anywhere()) && !call.caller.is_owner {
        return Err(RpcError::unauthorized(format!(
            "with `--fork-header` and no `--fork-url`, {what} {FOR_THE_OWNER}"
        )));
    }
    Ok(())
}

/// Refuses a URL that leads back to this chain, where each read of a missing value would wait for itself.
async fn refuse_own_url(call: &Call, url: &str) -> Result<(), RpcError> {
    // Other chains refuse every new URL, and must not contact it.
    let is_main = call.branch.is_none() && call.named.is_none();
    let Some(upstream) = call
        .backend
        .upstream()
        .filter(|upstream| is_main && !upstream.uses(url))
    else {
        return Ok(());
    };
    let chain = call.chain().await?;
    // The branch of a fork fetches its values through the URL of its parent.
    let parent = url
        .split_once("/branch/")
        .filter(|_| chain.fork().is_some())
        .map_or(url, |(parent, _)| parent);
    if upstream.instance_at(parent.to_owned()).await == Some(super::info::instance_id(call, &chain))
    {
        return Err(RpcError::invalid_params(
            "this URL leads to the chain itself, which cannot be its own upstream network; to return to an earlier state, use `evm_snapshot` and `evm_revert`, or `anvil_reset` without `jsonRpcUrl`",
        ));
    }
    Ok(())
}

/// Changes the URL of the upstream node.
async fn set_rpc_url(call: Call, url: String) -> RpcResult {
    check_url(&call, "anvil_setRpcUrl")?;
    refuse_own_url(&call, &url).await?;
    call.backend.set_upstream_url(url).await?;
    Ok(Json::null())
}
