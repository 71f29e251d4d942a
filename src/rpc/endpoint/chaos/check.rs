//! `chaos_check`: compares an app's logs with those of the canonical chain.

use super::{
    Provider,
    ledger::{LogId, Seen, Served},
};
use crate::{
    context::call::{Call, RpcResult},
    methods::find_logs,
    protocol::{
        error::RpcError,
        format::Json,
        params::{Argument, Fields, FilterCriteria, FilterRange, Input},
    },
};
use alloy::{
    eips::{BlockId, BlockNumberOrTag},
    primitives::U64,
};
use praline_chain::view::View;
use serde::Serialize;
use serde_json::value::RawValue;
use std::{collections::HashMap, ops::RangeInclusive};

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
struct Report<'a, T> {
    missing: Vec<&'a RawValue>,
    doubled: Vec<&'a RawValue>,
    removed: Vec<T>,
}

/// A log that the app has.
struct Kept<T> {
    /// `None` if its transaction is not in the chain.
    place: Option<LogId>,
    block_number: Option<U64>,
    times: u64,
    /// The log as it appears in the report.
    log: T,
}

/// Checks the logs of a provider. `call` reads the provider's chain without faults.
pub(crate) async fn check(call: Call, provider: &Provider, check: LogCheck) -> RpcResult {
    let LogCheck { mut criteria, seen } = check;
    let view = call.view().await?;
    let mut blocks = 0..=u64::MAX;
    if let FilterRange::Blocks { from, to } = &mut criteria.range {
        let first = view.chain().spec().genesis.number;
        // The first block of a fork belongs to the upstream network.
        let first = first + u64::from(view.chain().fork().is_some());
        let first = first.max(view.first_block());
        let last = view.number_of(to.unwrap_or_default());
        let start = from.map_or(first.min(last), |tag| view.number_of(tag));
        // Without `toBlock`, include blocks above the head: their logs were removed by a revert.
        blocks = start..=to.map_or(u64::MAX, |_| last);
        *from = Some(BlockNumberOrTag::Number(start));
        *to = Some(BlockNumberOrTag::Number(last));
    }
    let served = provider.ledger.lock().matching(&criteria.filter);
    let truth = find_logs(call.clone(), criteria).await?;
    let limit = call.node.limits.response_bytes;
    call.run(move || {
        let truth = Truth {
            logs: &truth,
            view: &view,
            blocks,
        };
        match (seen, served) {
            (Some(seen), _) => {
                let kept = seen.into_iter().map(|log| kept_by_app(log, &view));
                truth.compare(kept.collect::<Result<_, _>>()?, limit)
            }
            (None, Some(served)) => {
                let kept = served.into_iter().map(|(log, times)| Kept {
                    place: Some(log.place()),
                    block_number: Some(log.block_number),
                    times,
                    log,
                });
                truth.compare(kept.collect(), limit)
            }
            (None, None) => Err(RpcError::server(
                "this URL has served more logs than the node records; pass the app's logs as `seen`",
            )),
        }
    })
    .await
}

fn kept_by_app(log: Seen, view: &View) -> Result<Kept<Seen>, RpcError> {
    let block = match (log.block_hash, log.transaction_hash) {
        (None, Some(hash)) => view.transaction(hash)?.map(|(block, _)| block.hash),
        (hash, _) => hash,
    };
    Ok(Kept {
        place: block.map(|hash| (hash, log.log_index.to())),
        block_number: log.block_number,
        times: 1,
        log,
    })
}

/// The logs of the canonical chain that match a filter.
struct Truth<'a> {
    logs: &'a Json,
    view: &'a View,
    blocks: RangeInclusive<u64>,
}

impl Truth<'_> {
    fn compare<T: Serialize>(&self, kept: Vec<Kept<T>>, limit: usize) -> RpcResult {
        let defect = |error: serde_json::Error| RpcError::internal(error.to_string());
        let mut report = Report {
            missing: Vec::new(),
            doubled: Vec::new(),
            removed: Vec::new(),
        };
        let mut times = HashMap::<LogId, u64>::new();
        for entry in &kept {
            if let Some(place) = entry.place {
                *times.entry(place).or_default() += entry.times;
            }
        }
        let logs: Vec<&RawValue> = serde_json::from_slice(self.logs.as_bytes()).map_err(defect)?;
        for json in logs {
            let log: Served = serde_json::from_str(json.get()).map_err(defect)?;
            match times.remove(&log.place()) {
                None => report.missing.push(json),
                Some(1) => {}
                Some(_) => report.doubled.push(json),
            }
        }
        for entry in kept {
            let is_true = entry.place.is_some_and(|place| !times.contains_key(&place));
            if !is_true && self.is_removed(&entry)? {
                report.removed.push(entry.log);
            }
        }
        Json::of(&report, limit).map_err(|_| crate::protocol::response::too_large(limit))
    }

    /// Returns whether a log was removed from the chain, as opposed to merely being outside the filter.
    fn is_removed<T>(&self, kept: &Kept<T>) -> Result<bool, RpcError> {
        let number = kept.block_number.map(|number| number.to::<u64>());
        if number.is_some_and(|number| !self.blocks.contains(&number)) {
            return Ok(false);
        }
        let Some((hash, index)) = kept.place else {
            return Ok(true);
        };
        let block = self.view.block(BlockId::from(hash))?;
        let receipts = block.iter().flat_map(|block| &block.receipts);
        let logs: usize = receipts.map(|record| record.receipt.logs().len()).sum();
        Ok(index >= logs as u64)
    }
}
