//! Records the logs that a provider has served to its clients, for comparison with the canonical chain.

use crate::protocol::params::LogFilter;
use alloy::primitives::{Address, B256, Bytes, Log, U64};
use praline_types::{ByteBudget, Reservation};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, btree_map::Entry};

/// The memory of one recorded log, with four topics, in bytes.
const LOG_BYTES: usize = 400;

/// Identifies a log by block hash and log index. If a transaction moves to another block, its logs count as new ones.
type LogId = (B256, u64);

/// A log in a response, without its data.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Served {
    pub(super) block_number: U64,
    pub(super) block_hash: B256,
    pub(super) transaction_hash: B256,
    pub(super) log_index: U64,
    address: Address,
    topics: Vec<B256>,
    /// Whether the response marks the log as removed.
    #[serde(default, skip_serializing)]
    removed: bool,
}

impl Served {
    fn place(&self) -> LogId {
        (self.block_hash, self.log_index.to())
    }

    fn matches(&self, filter: &LogFilter) -> bool {
        filter.matches(&Log::new_unchecked(
            self.address,
            self.topics.clone(),
            Bytes::new(),
        ))
    }
}

/// The kind of response that contained a log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Source {
    /// A search, a filter or a subscription.
    Logs,
    /// A receipt. Apps read receipts in addition to logs, so this does not count as a duplicate.
    Receipt,
}

/// The logs that were served to clients, and not reported as removed since.
#[derive(Debug)]
pub(super) struct Ledger {
    /// Each log with the number of times that it came from [`Source::Logs`].
    logs: BTreeMap<LogId, (Served, u64, Reservation)>,
    budget: ByteBudget,
    /// Whether a log could not be recorded for lack of memory.
    has_gaps: bool,
}

impl Ledger {
    pub(super) fn new(budget: ByteBudget) -> Self {
        Self {
            logs: BTreeMap::new(),
            budget,
            has_gaps: false,
        }
    }

    pub(super) fn record(&mut self, logs: impl IntoIterator<Item = Served>, source: Source) {
        let times = u64::from(source == Source::Logs);
        for log in logs {
            match self.logs.entry(log.place()) {
                Entry::Occupied(known) if log.removed => drop(known.remove()),
                Entry::Occupied(mut known) => known.get_mut().1 += times,
                Entry::Vacant(_) if log.removed => {}
                Entry::Vacant(place) => match self.budget.reserve(LOG_BYTES) {
                    Some(memory) => drop(place.insert((log, times, memory))),
                    None => self.has_gaps = true,
                },
            }
        }
    }

    /// Returns the logs that match a filter, each with its delivery count, or `None` if the record is incomplete.
    pub(super) fn matching(&self, filter: &LogFilter) -> Option<Vec<(Served, u64)>> {
        let logs = self.logs.values().filter(|entry| entry.0.matches(filter));
        (!self.has_gaps).then(|| {
            logs.map(|entry| (entry.0.clone(), entry.1.max(1)))
                .collect()
        })
    }
}
