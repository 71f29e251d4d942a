//! Searches one page of logs, and finds out by experiment why a server refuses it.
//!
//! | observation | cause | remedy |
//! |---|---|---|
//! | the same page works after a pause | too fast | searches get a slower pace |
//! | the page's first block alone works | too large | a refusal, so that the caller divides it |
//! | that block fails too | pruned, or an outage | a failure, so that a fallback is asked |
//!
//! The control is itself a search, because a cheaper call passes a rate limit that a search fails.

use super::{Endpoint, RpcCall, tries::Tries};
use crate::{
    batch::Reply,
    fault::{Fault, Kind, LIMIT_EXCEEDED, NO_BLOCK, says},
    pace::Pace,
};
use alloy::{primitives::U64, rpc::types::Filter};
use parking_lot::Mutex;
use praline_chain::ForkPoint;
use praline_replica::upstream::UpstreamError;
use serde_json::{Value, json, value::RawValue};
use std::{sync::atomic::Ordering::Relaxed, time::Duration};

/// How often a page is repeated while the server serves nothing else, before its size is doubted.
const REPEATS: u32 = 2;
/// How often a page is refused at most before it is divided, however busy the server is.
const REFUSALS_MAX: u32 = 32;

/// What a server has shown about the searches that it accepts.
#[derive(Debug, Default)]
pub(super) struct SearchLimits {
    pace: Pace,
    learned: Mutex<Learned>,
}

#[derive(Clone, Copy, Debug, Default)]
struct Learned {
    /// The time between two searches, which shrinks again with each success.
    interval: Duration,
    /// The most blocks, and the oldest block, that a successful search has had.
    widest: u64,
    oldest: Option<u64>,
}

/// Returns the first and the last block of a search for logs.
pub(super) fn range_of(call: &RpcCall) -> Option<(u64, u64)> {
    let params = (call.method == "eth_getLogs").then_some(&call.params)?;
    let [filter]: [Filter; 1] = serde_json::from_str(params).ok()?;
    let range = filter.get_from_block().zip(filter.get_to_block());
    range.filter(|(first, last)| first <= last)
}

impl Endpoint {
    /// Returns a page's logs. `block` is as in [`Self::forward`].
    pub(super) async fn search(
        &self,
        call: &RpcCall,
        (first, last): (u64, u64),
        at: ForkPoint,
        block: &mut Option<Box<RawValue>>,
    ) -> Result<Box<RawValue>, UpstreamError> {
        let (mut tries, mut repeats, mut refusals) = (Tries::new(self), 0, 0);
        let mut proven_interval = self.searches.learned.lock().interval;
        let fault = loop {
            let (known, served) = (*self.searches.learned.lock(), self.served.load(Relaxed));
            let fault = match self.send_search(call, (first, last), at, block).await {
                Ok(logs) => return Ok(logs),
                Err(fault) => fault,
            };
            let is_unreachable = matches!(fault.kind, Kind::Down | Kind::Denied);
            let is_lag = fault.kind == Kind::Behind && says(&fault.reason, NO_BLOCK);
            let code = fault.error.as_ref().map(|error| error.code);
            let may_be_rate = match fault.kind {
                Kind::Limit if code != Some(LIMIT_EXCEEDED) => true,
                Kind::Limit | Kind::Unknown => last - first < known.widest.max(1),
                _ => false,
            };
            if may_be_rate {
                self.slow_down(known.interval);
            }
            refusals += 1;
            if first == last || is_unreachable || is_lag {
                tries.after_call(&fault).await?;
                continue;
            }
            if may_be_rate && repeats < REPEATS && refusals < REFUSALS_MAX {
                tries.pause(&fault).await;
                repeats += u32::from(self.served.load(Relaxed) == served);
                continue;
            }
            if !may_be_rate && known.oldest.is_some_and(|oldest| oldest <= first) {
                break fault;
            }
            let had_to_wait = self.search_one_block(call, first, at).await?;
            if !had_to_wait {
                // The size was at fault, so the slower pace was not needed.
                self.searches.learned.lock().interval = proven_interval;
            }
            if !had_to_wait || !may_be_rate || repeats > REPEATS {
                break fault;
            }
            (repeats, proven_interval) = (REPEATS + 1, self.searches.learned.lock().interval);
        };
        Err(match self.error(&fault) {
            UpstreamError::Failed(message) => UpstreamError::Refused {
                code: LIMIT_EXCEEDED,
                message,
            },
            refusal => refusal,
        })
    }

    /// Searches only a page's first block, and returns whether that has needed a retry.
    async fn search_one_block(
        &self,
        page: &RpcCall,
        first: u64,
        at: ForkPoint,
    ) -> Result<bool, UpstreamError> {
        // A pruned node keeps the genesis block.
        let number = first.max(1);
        let mut params: Value = serde_json::from_str(&page.params).unwrap_or_default();
        for key in ["fromBlock", "toBlock"] {
            params[0][key] = json!(U64::from(number));
        }
        let (call, mut tries) = (RpcCall::new(&page.method, &params), Tries::new(self));
        let mut had_to_wait = false;
        while let Err(fault) = self.send_search(&call, (first, first), at, &mut None).await {
            if !had_to_wait && matches!(fault.kind, Kind::Limit | Kind::Unknown) {
                let interval = self.searches.learned.lock().interval;
                self.slow_down(interval);
            }
            had_to_wait = true;
            tries.after_call(&fault).await.map_err(|error| match error.refusal() {
                Some(message) => UpstreamError::Failed(format!(
                    "{} refuses to search block {number}: {message}; pass a later `fromBlock`, or use an archive node",
                    self.url
                )),
                None => error,
            })?;
        }
        Ok(had_to_wait)
    }

    /// Sends a search at the server's pace, and learns from a success.
    async fn send_search(
        &self,
        call: &RpcCall,
        (first, last): (u64, u64),
        at: ForkPoint,
        block: &mut Option<Box<RawValue>>,
    ) -> Reply {
        let interval = || self.searches.learned.lock().interval;
        self.searches.pace.wait(interval).await;
        let reply;
        (reply, *block) = match self.send_with_block(call, at).await {
            Some(both) => both,
            None => (self.send_one(call).await, None),
        };
        let logs = reply?;
        if !logs.get().starts_with('[') {
            return Err(Fault::new(Kind::Unknown, "its logs are no list"));
        }
        self.record_success();
        let mut learned = self.searches.learned.lock();
        learned.interval = learned.interval * 15 / 16;
        learned.widest = learned.widest.max((last - first).saturating_add(1));
        learned.oldest = Some(learned.oldest.map_or(first, |oldest| oldest.min(first)));
        Ok(logs)
    }

    /// Doubles the interval at which a search was refused, so that parallel refusals count once.
    fn slow_down(&self, refused_at: Duration) {
        let (backoff, mut learned) = (self.options.backoff, self.searches.learned.lock());
        let slower = (refused_at * 2).clamp(backoff / 2, backoff * 2);
        learned.interval = learned.interval.max(slower);
    }
}
