//! Sends JSON-RPC to one server, and adapts to its limits without depending on its error messages.
//!
//! | a request returns | next step |
//! |---|---|
//! | some results | the other calls are sent again; this does not count as an attempt |
//! | no result for several calls | half of them are sent at once; the batch size grows again after successes |
//! | no result for one call | exponential backoff, up to `--retries` times |
//!
//! *Invariant.* A server's message is truncated, and parts of the URL and of the headers are removed from it, before it
//! leaves this module.

mod dropped;
mod forward;
mod identity;
mod merge;
mod recent;
mod search;
mod tries;

use super::{
    Options,
    batch::{Reply, body, replies},
    fault::{Fault, Kind},
    http::{Http, HttpResponse, TransportError},
    pace::Pace,
    secrets::Secrets,
    url::UpstreamUrl,
    websocket::Sockets,
};
use crate::outage::Outage;
use alloy::primitives::{B256, Bytes, bytes};
use futures::{StreamExt as _, future::BoxFuture, stream::FuturesUnordered};
use merge::OpenRequest;
use parking_lot::Mutex;
use praline_replica::upstream::{HistoryProof, Portion, UpstreamError};
use recent::RecentBlock;
use serde::de::DeserializeOwned;
use serde_json::value::RawValue;
use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicUsize, Ordering::Relaxed},
    },
    time::Duration,
};
use tokio::{
    sync::{Notify, Semaphore},
    task::JoinSet,
};
use tries::Tries;

pub(crate) use identity::Identity;

/// The largest batch, calls.
const BATCH_MAX: u64 = 100;
/// The largest sum of the responses that are read for one request, bytes.
const RESPONSES_BYTES_MAX: usize = 128 << 20;
/// The number of concurrent requests.
const REQUESTS_MAX: usize = 16;
/// The number of concurrent requests for one list of calls. The rest are not queued yet, so that a long
/// list does not delay short ones.
pub(crate) const LIST_REQUESTS_MAX: usize = REQUESTS_MAX / 2;
/// The timeout of a question about what a server is or supports. Without an answer, reads still
/// work.
const PROBE_LIMIT: Duration = Duration::from_secs(5);
/// The number of characters of a server's message that are shown.
const SHOWN_CHARS_MAX: usize = 200;

/// A call.
#[derive(Clone, Debug)]
pub(crate) struct RpcCall {
    pub(crate) method: String,
    /// JSON.
    pub(crate) params: String,
    pub(crate) need: Need,
}

/// What counts as the result of a call in a list.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Need {
    /// A value. A server that returns `null` lags behind.
    Value,
    /// A value at a block that is named by its hash (EIP-1898), which not all servers understand.
    ByHash,
    /// Anything: an error counts as `null`.
    Optional,
}

impl RpcCall {
    pub(crate) fn new(method: &str, params: &serde_json::Value) -> Self {
        Self {
            method: method.to_owned(),
            params: params.to_string(),
            need: Need::Value,
        }
    }

    pub(crate) fn needing(self, need: Need) -> Self {
        Self { need, ..self }
    }
}

/// A server.
#[derive(Debug)]
pub(crate) struct Endpoint {
    pub(crate) url: UpstreamUrl,
    pub(crate) options: Options,
    pub(crate) outage: Outage,
    /// Tells that a retry has failed too, so that the next server is asked meanwhile.
    pub(crate) failed_again: Notify,
    history: HistoryProof,
    searches: search::SearchLimits,
    /// Whether a closed port is tried again before the first answer. A configured server may start
    /// together with this node, but a client that names one waits for the response.
    pub(crate) may_start_late: bool,
    http: Arc<Http>,
    sockets: Arc<Sockets>,
    secrets: Secrets,
    /// When the next request may begin, where the config limits them.
    pace: Arc<Pace>,
    /// Requests that may begin now.
    permits: Arc<Semaphore>,
    open_request: Mutex<OpenRequest>,
    /// Calls in a batch.
    batch: Mutex<Portion>,
    /// The largest batch that it has served in full. A smaller one does not fail because of its size.
    proven: AtomicUsize,
    /// The number of requests that have brought results.
    served: AtomicUsize,
    /// Whether the last request failed after all retries. Later requests are not retried until one succeeds.
    is_failing: AtomicBool,
    /// Whether it has returned `null` for a state, so that its nonces of 0 may be wrong.
    has_dropped_state: AtomicBool,
    identity: Mutex<Option<Identity>>,
    first_question: tokio::sync::OnceCell<Option<Identity>>,
    /// Whether it has read the state by hash.
    pub(crate) knows_hashes: AtomicBool,
    /// Whether it reads the state by number alone.
    pub(crate) refuses_hashes: AtomicBool,
    /// Whether it has `eth_getStorageValues`, once that was tried.
    pub(crate) reads_many_slots: Mutex<Option<bool>>,
    /// The last fork block that the server was verified to have.
    pub(crate) checked: Mutex<B256>,
    /// The hash of a fork's block, with the blocks up to it that some of its servers may lack.
    recent: Mutex<Option<(B256, Arc<[RecentBlock]>)>>,
}

type Results = [Option<Box<RawValue>>];

/// A request that left calls without a result.
struct Failed {
    /// The number of its calls, if none has a result.
    refused: Option<usize>,
    /// The first call without one, and the reason.
    call: usize,
    fault: Fault,
}

impl Endpoint {
    pub(crate) fn new(url: UpstreamUrl, options: Options) -> Self {
        Self {
            secrets: Secrets::new(&url, &options.headers),
            http: Arc::new(Http::new(&url, &options.headers)),
            url,
            options,
            outage: Outage::default(),
            failed_again: Notify::new(),
            history: HistoryProof::default(),
            searches: search::SearchLimits::default(),
            may_start_late: true,
            sockets: Arc::default(),
            pace: Arc::default(),
            permits: Arc::new(Semaphore::new(REQUESTS_MAX)),
            open_request: Mutex::default(),
            batch: Mutex::new(Portion::new(BATCH_MAX)),
            proven: AtomicUsize::new(0),
            served: AtomicUsize::new(0),
            is_failing: AtomicBool::new(false),
            has_dropped_state: AtomicBool::new(false),
            identity: Mutex::default(),
            first_question: tokio::sync::OnceCell::new(),
            knows_hashes: AtomicBool::new(false),
            refuses_hashes: AtomicBool::new(false),
            reads_many_slots: Mutex::default(),
            checked: Mutex::default(),
            recent: Mutex::default(),
        }
    }

    /// Calls one method that has a result.
    pub(crate) async fn call(&self, call: RpcCall) -> Result<Box<RawValue>, UpstreamError> {
        let mut results = self.call_all(&[call]).await?;
        Ok(results.pop().unwrap_or_else(null))
    }

    /// Calls several methods, in as few requests as the server allows. Returns all results, or the error of a call that
    /// has failed alone.
    pub(crate) async fn call_all(
        &self,
        calls: &[RpcCall],
    ) -> Result<Vec<Box<RawValue>>, UpstreamError> {
        let mut results = vec![None; calls.len()];
        let mut tries = Tries::new(self);
        // After a request without results, one smaller request probes the server.
        let mut probe: Option<usize> = None;
        // The batch size to restore if the smaller requests fail, too.
        let mut resume: Option<Portion> = None;
        let mut most = usize::MAX;
        loop {
            let mut open = open_calls(&results);
            let before = open.len();
            if before == 0 {
                let results = results.into_iter().flatten();
                if !self.has_dropped_state.load(Relaxed) {
                    return Ok(results.collect());
                }
                let confirmed: Vec<_> = calls
                    .iter()
                    .zip(results)
                    .map(|(call, json)| self.confirmed(call, json))
                    .collect();
                return futures::future::try_join_all(confirmed).await;
            }
            open.truncate(probe.unwrap_or(before));
            let failed = self.send_open(calls, &open, &mut most, &mut results).await;
            if responses_bytes(&results) > RESPONSES_BYTES_MAX {
                return Err(
                    self.failed(format!("its responses exceed {RESPONSES_BYTES_MAX} bytes"))
                );
            }
            let has_progress = open_calls(&results).len() < before;
            if has_progress {
                (tries, probe, resume) = (Tries::new(self), None, None);
            }
            let Some(Failed {
                refused,
                call,
                fault,
            }) = failed
            else {
                continue;
            };
            let may_be_size = !matches!(fault.kind, Kind::Down | Kind::Denied);
            if let Some(size) = refused.filter(|size| *size > 1 && may_be_size) {
                most = self.halve(size, &fault, &mut resume);
                probe = Some(most);
                tries.after_batch(&fault).await;
            } else if has_progress {
                tries.after_progress(&fault).await;
            } else {
                if let Some(portion) = &resume {
                    *self.batch.lock() = portion.clone();
                }
                (probe, most) = (Some(1), usize::MAX);
                // The caller asks by number instead.
                let is_untried =
                    calls[call].need == Need::ByHash && !self.knows_hashes.load(Relaxed);
                if is_untried && fault.error.is_some() && fault.kind != Kind::Limit {
                    return Err(self.error(&fault));
                }
                tries.after_call(&fault).await?;
            }
        }
    }

    /// Returns the size of the batch after one without results.
    fn halve(&self, size: usize, fault: &Fault, resume: &mut Option<Portion>) -> usize {
        // Each attempt of this kind takes the whole timeout.
        let is_slow = fault.kind == Kind::Slow;
        let size = if is_slow { size.div_ceil(2) } else { size };
        let mut batch = self.batch.lock();
        if is_slow || size > self.proven.load(Relaxed) {
            batch.refused(size as u64);
        }
        resume.get_or_insert_with(|| batch.clone());
        (size / 2).max(1)
    }

    /// Calls methods once, without retries. Returns the results that arrive within a short time.
    pub(crate) async fn call_once(&self, calls: &[RpcCall]) -> Vec<Option<Box<RawValue>>> {
        let (mut results, mut most) = (vec![None; calls.len()], usize::MAX);
        let open = open_calls(&results);
        let round = self.send_open(calls, &open, &mut most, &mut results);
        let _ = tokio::time::timeout(PROBE_LIMIT, round).await;
        results
    }

    pub(crate) fn failed(&self, reason: impl std::fmt::Display) -> UpstreamError {
        let reason = self.secrets.hidden(&reason.to_string());
        UpstreamError::Failed(format!("{} cannot be read: {reason}", self.url))
    }

    /// Adds the host to a server's own error.
    pub(crate) fn named(&self, error: UpstreamError) -> UpstreamError {
        match error.refusal() {
            Some(message) => self.failed(message),
            None => error,
        }
    }

    /// Truncates a server's message, and removes parts that may be keys.
    pub(crate) fn redacted(&self, words: &str) -> String {
        let shown: String = words
            .chars()
            .filter(|character| !character.is_control())
            .collect();
        let shown = self.secrets.hidden(&shown);
        shown.chars().take(SHOWN_CHARS_MAX).collect()
    }

    /// Returns a fault as clients may see it.
    fn error(&self, fault: &Fault) -> UpstreamError {
        let Some(error) = &fault.error else {
            return self.failed(self.redacted(&fault.reason));
        };
        let (code, message) = (error.code, self.redacted(&error.message));
        let data = error.data.as_ref().map(|data| data.get());
        // The bytes of a revert are the contract's, and must stay as they are.
        let data = data.map(|data| match serde_json::from_str::<Bytes>(data) {
            Ok(_) if data.starts_with("\"0x") => data.to_owned(),
            _ => self.secrets.hidden(data),
        });
        UpstreamError::Refused { code, message }.with_data(data)
    }

    /// Sends open calls in batches of up to `most`, until one fails, and stores the results, up to
    /// [`RESPONSES_BYTES_MAX`].
    async fn send_open(
        &self,
        calls: &[RpcCall],
        mut unsent: &[usize],
        most: &mut usize,
        results: &mut Results,
    ) -> Option<Failed> {
        let mut sent = FuturesUnordered::new();
        let mut failed: Option<Failed> = None;
        let mut bytes = responses_bytes(results);
        while bytes <= RESPONSES_BYTES_MAX {
            while failed.is_none() && !unsent.is_empty() && sent.len() < LIST_REQUESTS_MAX {
                let size = (self.batch.lock().size() as usize).min(*most);
                let (part, rest) = unsent.split_at(size.min(unsent.len()));
                unsent = rest;
                sent.push(async move { (part, self.send_shared(calls, part).await) });
            }
            let Some((part, replies)) = sent.next().await else {
                break;
            };
            let is_own = part.len() == 1 || replies.iter().any(Result::is_ok);
            let (mut first, mut served) = (None, 0);
            for (at, reply) in part.iter().zip(replies) {
                match self.result(&calls[*at], reply, is_own) {
                    Ok(json) => {
                        bytes += json.get().len();
                        results[*at] = Some(json);
                        served += 1;
                    }
                    Err(fault) => first = first.or(Some((*at, fault))),
                }
            }
            if served > 0 {
                self.record_success();
            }
            let Some((call, fault)) = first else {
                self.proven.fetch_max(part.len(), Relaxed);
                self.batch.lock().answered(part.len() as u64);
                *most = most.saturating_mul(2);
                continue;
            };
            failed = failed.or(Some(Failed {
                refused: (served == 0).then_some(part.len()),
                call,
                fault,
            }));
        }
        failed
    }

    fn record_success(&self) {
        self.is_failing.store(false, Relaxed);
        self.served.fetch_add(1, Relaxed);
    }

    /// Applies a call's [`Need`] to its reply. `is_own`: an error belongs to this call, not to the whole batch.
    fn result(&self, call: &RpcCall, reply: Reply, is_own: bool) -> Reply {
        match (call.need, reply) {
            (_, Ok(json)) if json.get() == "null" && dropped::reads_state(&call.method) => {
                self.has_dropped_state.store(true, Relaxed);
                Err(dropped::fault())
            }
            (Need::Optional, Err(fault)) if is_own && fault.kind != Kind::Limit => Ok(null()),
            (Need::Value | Need::ByHash, Ok(json)) if json.get() == "null" => {
                Err(Fault::new(Kind::Behind, NO_VALUE))
            }
            (Need::ByHash, Ok(json)) => {
                self.knows_hashes.store(true, Relaxed);
                Ok(json)
            }
            (_, reply) => reply,
        }
    }

    /// Sends a request as soon as the pace allows it and there is a permit; `None` after a timeout.
    fn exchange<F: FnOnce() -> bytes::Bytes + Send>(
        &self,
        body: F,
    ) -> impl Future<Output = Option<Result<HttpResponse, TransportError>>> + Send + use<F> {
        let (is_websocket, limit) = (self.url.is_websocket(), self.options.timeout);
        let (http, sockets) = (Arc::clone(&self.http), Arc::clone(&self.sockets));
        let permits = Arc::clone(&self.permits);
        let (pace, interval) = (Arc::clone(&self.pace), self.options.request_interval);
        async move {
            if let Some(interval) = interval {
                pace.wait(|| interval).await;
            }
            // The semaphore is never closed.
            let _permit = permits.acquire().await;
            let response: BoxFuture<'_, _> = if is_websocket {
                Box::pin(sockets.send(&http, body()))
            } else {
                Box::pin(http.post(body()))
            };
            tokio::time::timeout(limit, response).await.ok()
        }
    }

    /// Sends calls in one request, and returns a reply for each.
    async fn send(&self, calls: &[RpcCall], open: &[usize]) -> Vec<Reply> {
        // A task holds the permit, because a caller that is no longer polled would keep it from other requests. The
        // task is aborted when the `JoinSet` is dropped.
        let mut task = JoinSet::new();
        let body = body(calls, open);
        task.spawn(self.exchange(move || body));
        let all = match task.join_next().await.and_then(Result::ok).flatten() {
            Some(Ok(response)) => replies(&response, open),
            Some(Err(error)) => Err(error.into()),
            None => {
                let seconds = self.options.timeout.as_secs_f32();
                let reason = format!("no response within {seconds} s");
                Err(Fault::new(Kind::Slow, reason))
            }
        };
        let mut replies = all.unwrap_or_else(|fault| vec![Err(fault); open.len()]);
        if let Some(proxy) = self.http.route.proxy() {
            // Only an error of JSON-RPC is certain to come from the server.
            let faults = replies.iter_mut().filter_map(|reply| reply.as_mut().err());
            for fault in faults.filter(|fault| fault.error.is_none()) {
                fault.reason = format!("through the proxy {proxy}: {}", fault.reason);
            }
        }
        replies
    }
}

/// The reason for a `null` in place of a value.
pub(crate) const NO_VALUE: &str = "block not found";

fn open_calls(results: &Results) -> Vec<usize> {
    let all = 0..results.len();
    all.filter(|at| results[*at].is_none()).collect()
}

fn responses_bytes(results: &Results) -> usize {
    results.iter().flatten().map(|json| json.get().len()).sum()
}

fn null() -> Box<RawValue> {
    RawValue::NULL.to_owned()
}

/// Reads the result of a call.
pub(crate) fn read<T: DeserializeOwned>(
    endpoint: &Endpoint,
    json: &RawValue,
) -> Result<T, UpstreamError> {
    serde_json::from_str(json.get()).map_err(|error| {
        let error = endpoint.redacted(&error.to_string());
        endpoint.failed(format!("a response is malformed: {error}"))
    })
}
