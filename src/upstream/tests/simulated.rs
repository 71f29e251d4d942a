//! Providers without a socket, so that tests can use the default timers in virtual time.

use super::{calls, respond};
use crate::{
    UpstreamUrl,
    http::{HttpResponse, TransportError},
};
use alloy::primitives::{Address, B256, Bloom, U64, U256};
use parking_lot::Mutex;
use serde::Deserialize as _;
use serde_json::{Value, json};
use std::{
    cell::{Cell, RefCell},
    collections::BTreeSet,
    sync::Arc,
    time::Duration,
};
use tokio::time::{Instant, sleep};

thread_local! {
    /// Whether all lists of phrases count as empty.
    pub(crate) static IGNORES_PHRASES: Cell<bool> = const { Cell::new(false) };
    static PROVIDERS: RefCell<Vec<(UpstreamUrl, Arc<Provider>)>> = RefCell::default();
}

/// The credits of a search and of any other call, as on Infura's free plan.
const SEARCH_CREDITS: f64 = 255.0;
const CALL_CREDITS: f64 = 80.0;

pub(crate) fn provider_at(url: &UpstreamUrl) -> Option<Arc<Provider>> {
    let find = |all: &Vec<(UpstreamUrl, Arc<Provider>)>| {
        Some(Arc::clone(&all.iter().find(|(known, _)| known == url)?.1))
    };
    PROVIDERS.with_borrow(find)
}

/// Replaces this thread's providers, and returns their URLs.
pub(super) fn install(network: &Network, plans: &[Plan]) -> Vec<UpstreamUrl> {
    let url = |index| {
        format!("http://127.0.0.1:1/provider-{index}")
            .parse()
            .unwrap()
    };
    let urls: Vec<UpstreamUrl> = (0..plans.len()).map(url).collect();
    let providers = plans.iter().map(|plan| {
        Arc::new(Provider {
            network: network.clone(),
            plan: plan.clone(),
            start: Instant::now(),
            usage: Mutex::default(),
        })
    });
    PROVIDERS.set(urls.iter().cloned().zip(providers).collect());
    urls
}

/// Returns the hash of a block, which is also the hash of its only transaction.
pub(super) fn hash_of(number: u64) -> B256 {
    U256::from(number).into()
}

#[derive(Clone, Debug)]
pub(super) struct Network {
    pub(super) head: u64,
    /// The blocks with a log.
    pub(super) logs: BTreeSet<u64>,
    /// The first block from which on all blocks have a transaction.
    pub(super) busy_from: u64,
}

#[derive(Clone, Copy, Debug, Default)]
pub(super) enum Limiter {
    #[default]
    None,
    /// These credits flow back each second.
    Bucket(f64),
    /// These credits are available in each window of some seconds.
    Window(f64, f64),
    /// Refused requests use the credits of each second too.
    ChargingWindow(f64),
    /// This many searches may run at once.
    Concurrency(usize),
}

/// An HTTP status, and the error in the body, which is `null` if there is none.
pub(super) type Refusal = (u16, Value);

/// How a provider behaves.
#[derive(Clone, Debug, Default)]
pub(super) struct Plan {
    /// The oldest block with receipts, and the oldest one with a state.
    pub(super) receipts_from: u64,
    pub(super) states_from: u64,
    /// The error for pruned blocks; `None`: they are left out silently.
    pub(super) when_pruned: Option<Refusal>,
    /// Whether a search without an address is refused.
    pub(super) needs_address: bool,
    pub(super) range: Option<u64>,
    pub(super) when_too_large: Refusal,
    pub(super) limiter: Limiter,
    pub(super) when_too_fast: Refusal,
    pub(super) search_time: Duration,
    /// The time until which the provider is out of order.
    pub(super) down_for: Duration,
    /// The response during that time. Status 0 is a closed port, and status 1 no response at all.
    pub(super) when_down: Refusal,
}

#[derive(Debug, Default)]
pub(super) struct Usage {
    pub(super) requests: u64,
    credits: f64,
    counted_at: f64,
    search_ends: Vec<f64>,
}

#[derive(Debug)]
pub(crate) struct Provider {
    network: Network,
    plan: Plan,
    start: Instant,
    pub(super) usage: Mutex<Usage>,
}

impl Provider {
    pub(crate) async fn respond(&self, body: &[u8]) -> Result<HttpResponse, TransportError> {
        let (request, plan): (Value, _) = (serde_json::from_slice(body).unwrap(), &self.plan);
        let is_search = calls(&request)[0]["method"] == "eth_getLogs";
        self.usage.lock().requests += 1;
        let refusal = if self.start.elapsed() < plan.down_for {
            match plan.when_down.0 {
                0 => return Err(TransportError::Connect("connection refused".to_owned())),
                1 => std::future::pending().await,
                _ => Some(&plan.when_down),
            }
        } else if self.admits(is_search, calls(&request).len()) {
            sleep(plan.search_time * u32::from(is_search)).await;
            None
        } else {
            Some(&plan.when_too_fast)
        };
        sleep(Duration::from_millis(20)).await;
        let (status, has_body) = (Cell::new(200), Cell::new(true));
        let body = respond(&request, |call| {
            match refusal.map_or_else(|| self.answer(call), |refusal| Err(refusal.clone())) {
                Ok(result) => json!({"id": call["id"], "result": result}),
                Err((code, error)) => {
                    status.set(code);
                    has_body.set(!error.is_null());
                    json!({"id": call["id"], "error": error})
                }
            }
        });
        Ok(HttpResponse {
            status: status.get().try_into().unwrap(),
            retry_after: None,
            body: if has_body.get() { body } else { String::new() }.into(),
        })
    }

    fn admits(&self, is_search: bool, calls: usize) -> bool {
        let (now, mut usage) = (self.start.elapsed().as_secs_f64(), self.usage.lock());
        let first = if is_search {
            SEARCH_CREDITS
        } else {
            CALL_CREDITS
        };
        let cost = first + CALL_CREDITS * f64::from(calls as u32 - 1);
        let before = std::mem::replace(&mut usage.counted_at, now);
        let window = |credits: f64, seconds: f64| {
            let is_new = (now / seconds).floor() > (before / seconds).floor();
            (credits, if is_new { f64::MAX } else { 0.0 })
        };
        let (credits, refund) = match self.plan.limiter {
            Limiter::None => return true,
            Limiter::Bucket(credits) => (credits, credits * (now - before)),
            Limiter::Window(credits, seconds) => window(credits, seconds),
            Limiter::ChargingWindow(credits) => window(credits, 1.0),
            Limiter::Concurrency(most) => {
                usage.search_ends.retain(|end| *end > now);
                let has_room = usage.search_ends.len() < most;
                if is_search && has_room {
                    usage
                        .search_ends
                        .push(now + self.plan.search_time.as_secs_f64());
                }
                return has_room || !is_search;
            }
        };
        usage.credits = (usage.credits - refund).max(0.0);
        let is_admitted = usage.credits + cost <= credits;
        if is_admitted || matches!(self.plan.limiter, Limiter::ChargingWindow(_)) {
            usage.credits += cost;
        }
        is_admitted
    }

    fn answer(&self, call: &Value) -> Result<Value, Refusal> {
        let (network, plan, params) = (&self.network, &self.plan, &call["params"]);
        let number = |json: &Value| U256::deserialize(json).map_or(0, |number| number.to::<u64>());
        let block = number(&params[0]);
        let has_log = network.logs.contains(&block);
        let is_busy = has_log || (network.busy_from..=network.head).contains(&block);
        let has_receipt = is_busy && block >= plan.receipts_from;
        let logs = Vec::from_iter(has_log.then(|| json!({"address": Address::ZERO})));
        let located = |block: u64| json!({"blockNumber": U64::from(block), "logs": logs});
        Ok(match call["method"].as_str().unwrap() {
            "eth_blockNumber" => json!(U64::from(network.head + 100)),
            "eth_getBlockByNumber" => json!({
                "number": U64::from(block),
                "hash": hash_of(block),
                "logsBloom": Bloom::repeat_byte(has_log.into()),
                "transactions": Vec::from_iter(is_busy.then(|| hash_of(block))),
            }),
            "eth_getBalance" if number(&params[1]) >= plan.states_from => json!("0x0"),
            "eth_getBalance" => return Err((200, json!({"code": -32000, "message": "gone"}))),
            // This is the worst case: pruned receipts look like those of an empty block.
            "eth_getBlockReceipts" => has_receipt.then(|| located(block)).into_iter().collect(),
            "eth_getTransactionReceipt" | "eth_getTransactionByHash" if has_receipt => {
                located(block)
            }
            "eth_getLogs" if plan.needs_address && params[0]["address"].is_null() => {
                return Err((
                    200,
                    json!({"code": -32701, "message": "specify an address"}),
                ));
            }
            "eth_getLogs" => {
                let [first, last] = ["fromBlock", "toBlock"].map(|key| number(&params[0][key]));
                if plan.range.is_some_and(|range| last - first >= range) {
                    return Err(plan.when_too_large.clone());
                }
                if let Some(error) = plan
                    .when_pruned
                    .clone()
                    .filter(|_| first < plan.receipts_from)
                {
                    return Err(error);
                }
                let logs = network.logs.range(first..=last).copied();
                logs.filter(|block| *block >= plan.receipts_from)
                    .map(located)
                    .collect()
            }
            _ => Value::Null,
        })
    }
}
