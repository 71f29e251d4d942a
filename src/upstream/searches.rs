//! Keeps the pages of log searches in memory, so that repeating a search costs no request.
//!
//! Empty pages count too. They never reach the disk, because a pruned node also returns them.

use crate::rpc::RpcCall;
use alloy::primitives::{B256, U64, keccak256};
use parking_lot::Mutex;
use praline_types::memory::BUDGET;
use serde_json::{Map, Value};
use std::collections::{BTreeMap, VecDeque};

/// The memory of all pages. The oldest ones are dropped beyond it.
const BYTES_MAX: usize = 32 << 20;
/// The memory of a page without logs.
const PAGE_BYTES: usize = 200;

/// A search for logs in a range of blocks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Search {
    /// The hash of the provider, the fork's block, the addresses and the topics.
    subject: B256,
    first: u64,
    last: u64,
}

impl Search {
    /// Returns the search that a call makes, if it is one. `source` names the provider and the
    /// fork.
    pub(crate) fn of(call: &RpcCall, source: &[u8]) -> Option<Self> {
        let params = (call.method == "eth_getLogs").then_some(&call.params)?;
        let [mut filter]: [Map<String, Value>; 1] = serde_json::from_str(params).ok()?;
        // A search by a block's hash has no range.
        let [first, last] = ["fromBlock", "toBlock"]
            .map(|key| serde_json::from_value::<U64>(filter.remove(key).unwrap_or(0.into())));
        Some(Self {
            subject: keccak256([source, Value::from(filter).to_string().as_bytes()].concat()),
            first: first.ok()?.to(),
            last: last.ok()?.to(),
        })
    }
}

/// The pages that the user's first provider has answered.
#[derive(Debug, Default)]
pub(crate) struct Searches(Mutex<Pages>);

#[derive(Debug, Default)]
struct Pages {
    /// The JSON of each page's logs, without the brackets of the list.
    logs: BTreeMap<Search, String>,
    oldest_first: VecDeque<Search>,
    bytes: usize,
}

impl Searches {
    /// Returns the list of logs, if consecutive pages cover exactly the search's blocks.
    pub(crate) fn get(&self, search: Search) -> Option<String> {
        let (pages, mut rest, mut parts) = (self.0.lock(), search, Vec::new());
        loop {
            let (page, logs) = pages
                .logs
                .range(Search { last: 0, ..rest }..=rest)
                .next_back()?;
            parts.extend((!logs.is_empty()).then_some(logs.as_str()));
            if page.last == search.last {
                return Some(format!("[{}]", parts.join(",")));
            }
            rest.first = page.last + 1;
        }
    }

    pub(crate) fn insert(&self, page: Search, list: &str) {
        let logs = list
            .strip_prefix('[')
            .and_then(|list| list.strip_suffix(']'));
        let Some(logs) = logs
            .map(str::trim)
            .filter(|logs| logs.len() < BUDGET.cache_bytes(BYTES_MAX) && page.first <= page.last)
        else {
            return;
        };
        let mut pages = self.0.lock();
        if pages.logs.contains_key(&page) {
            return;
        }
        pages.logs.insert(page, logs.to_owned());
        pages.oldest_first.push_back(page);
        pages.bytes += PAGE_BYTES + logs.len();
        while pages.bytes > BUDGET.cache_bytes(BYTES_MAX)
            && let Some(oldest) = pages.oldest_first.pop_front()
        {
            pages.bytes -= PAGE_BYTES + pages.logs.remove(&oldest).map_or(0, |logs| logs.len());
        }
    }
}
