//! `chaos_check`: compares an app's logs with those of the canonical chain.
//!
//! *Invariant.* The chain is read through the methods that clients call, so a fork has its upstream logs here too.

use super::{Provider, seen::Seen};
use crate::{
    context::call::{Call, RpcResult},
    endpoint::registry,
    methods::{find_logs, forked},
    protocol::{
        error::RpcError,
        format::Json,
        params::{Argument, Fields, FilterCriteria, FilterRange, Input},
    },
};
use alloy::{
    eips::BlockNumberOrTag,
    primitives::{B256, U64},
};
use praline_chain::view::View;
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use serde_json::{Value, json, value::RawValue};
use std::{
    collections::{BTreeMap, HashMap},
    ops::RangeInclusive,
};

/// The logs to check: `{filter, seen}`.
#[derive(Debug, Default)]
pub(crate) struct LogCheck {
    criteria: FilterCriteria,
    /// The logs that the app has stored. If `None`, the logs that the provider served are checked.
    seen: Option<Vec<Seen>>,
}

impl Argument for LogCheck {
    fn read(json: Input<'_>) -> Result<Self, String> {
        let fields = Fields::parse(json)?;
        fields.only(&["filter", "seen"])?;
        if let Some(filter) = fields.input(&["filter"]) {
            // Reject unknown keys: a misspelled one would silently check the wrong logs.
            let keys = ["address", "topics", "fromBlock", "toBlock", "blockHash"];
            let known = Fields::parse(filter).and_then(|filter| filter.only(&keys));
            known.map_err(|problem| format!("filter: {problem}"))?;
        }
        Ok(Self {
            criteria: fields.get(&["filter"])?.unwrap_or_default(),
            seen: fields.get(&["seen"])?,
        })
    }
}

#[derive(Serialize)]
struct Report<T> {
    missing: Vec<Box<RawValue>>,
    doubled: Vec<Box<RawValue>>,
    removed: Vec<T>,
}

/// A log that the app has.
struct Kept<T> {
    fields: Seen,
    times: u64,
    /// The log as it appears in the report.
    shown: T,
}

/// Checks the logs of a provider. `call` reads the provider's chain without faults.
pub(crate) async fn check(call: Call, provider: &Provider, check: LogCheck) -> RpcResult {
    let LogCheck { mut criteria, seen } = check;
    let served = match seen {
        Some(_) => None,
        None => provider.ledger.lock().matching(&criteria.filter),
    };
    let (blocks, has_blocks) = resolve(&mut criteria.range, &call.view().await?, seen.is_some());
    let truth = if has_blocks {
        find_logs(call.clone(), criteria).await?
    } else {
        Json::raw("[]")
    };
    if let Some(seen) = seen {
        let kept = seen.into_iter().map(|log| Kept {
            fields: log.clone(),
            times: 1,
            shown: log,
        });
        return report(&call, truth, kept.collect(), blocks).await;
    }
    let served = served.ok_or_else(|| {
        RpcError::server(
            "this URL has served more logs than the node records; pass the app's logs as `seen`",
        )
    })?;
    let kept = served.into_iter().map(|(log, times)| Kept {
        fields: Seen::of(&log),
        times,
        shown: log,
    });
    report(&call, truth, kept.collect(), blocks).await
}

/// Gives a range its default start. Returns the blocks whose logs can count as removed, and whether there are blocks to
/// search.
fn resolve(range: &mut FilterRange, view: &View, has_seen: bool) -> (RangeInclusive<u64>, bool) {
    let FilterRange::Blocks { from, to } = range else {
        return (0..=u64::MAX, true);
    };
    let chain = view.chain();
    let number = |tag: BlockNumberOrTag| match tag {
        BlockNumberOrTag::Earliest if chain.fork().is_some() => 0,
        tag => view.number_of(tag),
    };
    // The first block of a fork belongs to the upstream network.
    let first = chain.spec().genesis.number + u64::from(chain.fork().is_some());
    // The logs of pruned blocks cannot be judged.
    let kept = Some(view.first_block()).filter(|kept| *kept > first);
    let first = kept.unwrap_or(first);
    let has_blocks = from.is_some() || first <= number(to.unwrap_or_default());
    // An app's log may have any number. Without `toBlock`, a revert may have removed blocks above the head.
    let lowest = from.map_or(if has_seen { 0 } else { first }, number);
    let lowest = lowest.max(kept.unwrap_or(0));
    let highest = to.map_or(u64::MAX, number);
    from.get_or_insert(first.into());
    (lowest..=highest, has_blocks)
}

async fn report<T: Serialize + Send + 'static>(
    call: &Call,
    truth: Json,
    kept: Vec<Kept<T>>,
    blocks: RangeInclusive<u64>,
) -> RpcResult {
    let (mut report, mut others) = call.run(move || compare(&truth, kept)).await?;
    others.retain(|kept| {
        let number = kept.fields.block_number;
        number.is_none_or(|number| blocks.contains(&number.to::<u64>()))
    });
    // Each of the others is either outside the filter, or not in the chain.
    let mut by_hash = BTreeMap::<(bool, B256), Vec<usize>>::new();
    for (index, Kept { fields, .. }) in others.iter().enumerate() {
        let key = (fields.transaction_hash.is_some(), fields.hash());
        by_hash.entry(key).or_default().push(index);
    }
    let mut is_removed = vec![false; others.len()];
    for ((is_transaction, hash), indexes) in by_hash {
        let logs = logs_of(call, hash, is_transaction).await?;
        let logs: HashMap<U64, Seen> = logs.into_iter().map(|log| (log.log_index, log)).collect();
        for index in indexes {
            let fields = &others[index].fields;
            is_removed[index] = !logs
                .get(&fields.log_index)
                .is_some_and(|log| fields.is(log));
        }
    }
    let judged = others.into_iter().zip(is_removed);
    let removed = judged.filter_map(|(kept, is_removed)| is_removed.then_some(kept.shown));
    report.removed = removed.collect();
    let limit = call.node.limits().response_bytes;
    call.run(move || Json::of(&report, limit)).await
}

/// Finds the missing and the doubled logs of `truth`, and returns the kept logs that are none of its logs.
fn compare<T>(truth: &Json, kept: Vec<Kept<T>>) -> Result<(Report<T>, Vec<Kept<T>>), RpcError> {
    let texts: Vec<&RawValue> = parse(truth.as_bytes())?;
    let logs = texts.iter().map(|json| parse(json.get().as_bytes()));
    let logs = logs.collect::<Result<Vec<Seen>, _>>()?;
    let mut places = HashMap::new();
    for (index, log) in logs.iter().enumerate() {
        for hash in [log.block_hash, log.transaction_hash].into_iter().flatten() {
            places.insert((hash, log.log_index), index);
        }
    }
    let (mut times, mut others) = (vec![0; logs.len()], Vec::new());
    for kept in kept {
        let fields = &kept.fields;
        match places.get(&(fields.hash(), fields.log_index)) {
            Some(&index) if fields.is(&logs[index]) => times[index] += kept.times,
            _ => others.push(kept),
        }
    }
    let with = |wanted: fn(u64) -> bool| {
        let found = texts
            .iter()
            .zip(&times)
            .filter(|(_, times)| wanted(**times));
        found.map(|(json, _)| (*json).to_owned()).collect()
    };
    let report = Report {
        missing: with(|times| times == 0),
        doubled: with(|times| times > 1),
        removed: Vec::new(),
    };
    Ok((report, others))
}

/// Returns all logs of a transaction or a block; none if the chain lacks it.
async fn logs_of(call: &Call, hash: B256, is_transaction: bool) -> Result<Vec<Seen>, RpcError> {
    #[derive(Deserialize)]
    struct Receipt {
        logs: Vec<Seen>,
    }
    if is_transaction {
        let receipt: Option<Receipt> =
            ask(call, "eth_getTransactionReceipt", json!([hash])).await?;
        return Ok(receipt.map_or_default(|receipt| receipt.logs));
    }
    let block: Value = ask(call, "eth_getBlockByHash", json!([hash, false])).await?;
    if block.is_null() {
        return Ok(Vec::new());
    }
    // A block that a reorg has replaced is still found by its hash.
    let present: Value = ask(
        call,
        "eth_getBlockByNumber",
        json!([block["number"], false]),
    )
    .await?;
    if present["hash"] != block["hash"] {
        return Ok(Vec::new());
    }
    ask(call, "eth_getLogs", json!([{"blockHash": hash}])).await
}

/// Calls a method as a client does.
async fn ask<T: DeserializeOwned>(call: &Call, name: &str, params: Value) -> Result<T, RpcError> {
    let method = registry::all().find(|method| method.names.contains(&name));
    let method = method.ok_or_else(|| RpcError::method_not_found(name))?;
    let params = params.to_string();
    let response = Box::pin(forked::run(method, call.clone(), Some(&params))).await?;
    parse(response.as_bytes())
}

fn parse<'a, T: Deserialize<'a>>(json: &'a [u8]) -> Result<T, RpcError> {
    serde_json::from_slice(json).map_err(|error| RpcError::internal(error.to_string()))
}
