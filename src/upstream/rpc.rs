//! Sends JSON-RPC in batches, repeats refused calls, and keeps a provider's limits.
//!
//! Providers refuse too many calls in several ways: with the status 429, with an error of the whole batch, or with
//! errors of single calls. Only the refused calls are repeated. A server that cannot take batches gets its calls one by
//! one.
//!
//! *Invariant.* A server's message is cut, and parts of the URL and of the headers are removed from it, before it
//! leaves this module.

use super::{
    Options,
    http::{Answer, Connections, TransportError},
    pace::Pace,
    url::UpstreamUrl,
    websocket::Sockets,
};
use alloy::primitives::B256;
use futures::{StreamExt as _, future::BoxFuture, stream::FuturesUnordered};
use hyper::{StatusCode, body::Bytes};
use parking_lot::Mutex;
use praline_replica::upstream::UpstreamError;
use praline_types::parsed_json_bytes;
use serde::{Deserialize, de::DeserializeOwned};
use serde_json::value::RawValue;
use std::{
    fmt::Write as _,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicUsize, Ordering},
    },
    time::Duration,
};
use tokio::{sync::Semaphore, task::JoinSet};

/// The first size of a batch, calls. A quarter of it follows for a server that refuses it.
const BATCH_MAX: usize = 100;
/// The largest sum of the answers that are read for one request, bytes.
const ANSWERS_BYTES_MAX: usize = 128 << 20;
/// The memory of an answer as a tree of values, bytes.
const PARSED_BYTES_MAX: usize = 512 << 20;
/// The number of concurrent requests.
const REQUESTS_MAX: usize = 16;
/// The number of concurrent requests for one list of calls. The others have no place in the queue yet, so that a long
/// list does not delay short ones.
pub(crate) const LIST_REQUESTS_MAX: usize = REQUESTS_MAX / 2;
/// The code of a call that has reverted (EIP-1474).
const REVERTED: i64 = 3;
/// The number of attempts while a server lacks a block.
const BEHIND_TRIES_MAX: u32 = 3;
/// The time limit of a prediction. Without one, more rounds of requests follow.
const PREDICTION_LIMIT: Duration = Duration::from_secs(5);
/// The number of units that most providers charge for a read.
const UNITS_PER_CALL: u64 = 20;
/// The longest pause before a repetition.
const PAUSE_MAX: Duration = Duration::from_secs(30);
/// The number of characters of a server's message that are shown.
const SHOWN_CHARS_MAX: usize = 200;

/// A call.
#[derive(Clone, Debug)]
pub(crate) struct RpcCall {
    pub(crate) method: String,
    /// JSON.
    pub(crate) params: String,
}

impl RpcCall {
    pub(crate) fn new(method: &str, params: &serde_json::Value) -> Self {
        Self {
            method: method.to_owned(),
            params: params.to_string(),
        }
    }
}

/// The result of a call.
pub(crate) type CallResult = Result<Box<RawValue>, UpstreamError>;

/// A server.
#[derive(Debug)]
pub(crate) struct Endpoint {
    pub(crate) url: UpstreamUrl,
    pub(crate) options: Options,
    connections: Arc<Connections>,
    sockets: Arc<Sockets>,
    /// Parts of the URL and the headers that may be keys.
    secrets: Secrets,
    /// When the next request may begin, where the config limits them.
    pace: Arc<Pace>,
    /// Requests that may begin now.
    permits: Arc<Semaphore>,
    /// Calls in a batch.
    batch: AtomicUsize,
    /// Whether the last request has failed for good. The next ones are not repeated until one succeeds.
    is_failing: AtomicBool,
    /// Whether it reads the state by number alone.
    pub(crate) refuses_hashes: AtomicBool,
    /// The last block of a fork that it has shown to have.
    pub(crate) checked: Mutex<B256>,
}

/// Texts that no message may contain.
#[derive(derive_more::Debug)]
#[debug("{} secrets", _0.len())]
struct Secrets(Vec<String>);

#[derive(Deserialize)]
struct Response {
    id: Option<u64>,
    result: Option<Box<RawValue>>,
    error: Option<RpcFailure>,
}

#[derive(Clone, Debug, Deserialize)]
struct RpcFailure {
    #[serde(default)]
    code: i64,
    #[serde(default)]
    message: String,
}

impl RpcFailure {
    /// Returns whether the provider requests a pause. The phrases are those of Alchemy, Infura, `QuickNode`, Cloudflare
    /// and public nodes.
    fn is_limit(&self) -> bool {
        const CODES: [i64; 6] = [429, -32005, -32007, -32012, -32016, -32055];
        const PHRASES: [&str; 11] = [
            "rate limit",
            "rate exceeded",
            "too many requests",
            "compute units",
            "request count exceeded",
            "request limit",
            "credits limited",
            "throughput",
            "limit exceeded",
            "concurrent requests",
            "try retry",
        ];
        let words = self.message.to_lowercase();
        let has = |list: &[&str]| list.iter().any(|known| words.contains(known));
        let is_limit = CODES.contains(&self.code) || has(&PHRASES) || self.is_behind();
        // The reason of a revert is a contract's text, and may have any of the phrases.
        let is_revert = self.code == REVERTED || has(&["revert"]);
        is_limit && !is_revert && !self.is_too_large()
    }

    /// Returns whether the server lacks the block: behind a load balancer some lag behind the others, or the block has
    /// left the chain.
    fn is_behind(&self) -> bool {
        self.message.to_lowercase().contains("header not found")
    }

    /// Returns whether the answer is too large, as that of a filter with too many logs. A repetition does not help.
    fn is_too_large(&self) -> bool {
        const PHRASES: [&str; 5] = [
            "results",
            "response size",
            "block range",
            "blocks range",
            "too large",
        ];
        let words = self.message.to_lowercase();
        PHRASES.iter().any(|known| words.contains(known))
    }
}

/// A request that is to be repeated.
struct Retry {
    reason: String,
    after: Option<Duration>,
    /// Whether the server only lacks the block.
    is_behind: bool,
}

impl Retry {
    fn new(reason: String) -> Self {
        Self {
            reason,
            after: None,
            is_behind: false,
        }
    }
}

/// The error of a whole request.
enum Failure {
    /// The request is to be repeated.
    Retry(Retry),
    /// The server refuses it, whatever its calls are.
    Final(String),
    /// The server answered with an error in place of the answers.
    Refused(RpcFailure),
}

/// The results of a batch, with the positions of their calls.
#[derive(Default)]
struct BatchResult {
    answers: Vec<(usize, CallResult)>,
    retry: Option<Retry>,
}

impl Endpoint {
    pub(crate) fn new(url: UpstreamUrl, options: Options) -> Self {
        let secrets = secrets(&url, &options.headers);
        Self {
            url,
            options,
            connections: Arc::default(),
            sockets: Arc::default(),
            secrets,
            pace: Arc::default(),
            permits: Arc::new(Semaphore::new(REQUESTS_MAX)),
            batch: AtomicUsize::new(BATCH_MAX),
            is_failing: AtomicBool::new(false),
            refuses_hashes: AtomicBool::new(false),
            checked: Mutex::default(),
        }
    }

    /// Calls one method.
    pub(crate) async fn call(&self, request: RpcCall) -> CallResult {
        let mut results = self.call_all(&[request]).await?;
        results
            .pop()
            .unwrap_or_else(|| Err(self.failed("it did not answer")))
    }

    /// Calls several methods, in as few requests as the server allows. Refused calls are repeated until each has an
    /// answer, or the attempts are used up.
    pub(crate) async fn call_all(
        &self,
        requests: &[RpcCall],
    ) -> Result<Vec<CallResult>, UpstreamError> {
        let mut results: Vec<Option<CallResult>> = requests.iter().map(|_| None).collect();
        let mut pause = self.options.backoff;
        let mut tries = 0;
        loop {
            let open: Vec<usize> = (0..results.len())
                .filter(|at| results[*at].is_none())
                .collect();
            if open.is_empty() {
                return Ok(results.into_iter().flatten().collect());
            }
            // Without a reason for a pause, the server accepts shorter batches.
            let retry = self.send_open(requests, &open, &mut results).await;
            if answers_bytes(&results) > ANSWERS_BYTES_MAX {
                return Err(self.failed(format!(
                    "its answers have more than {ANSWERS_BYTES_MAX} bytes"
                )));
            }
            let Some(retry) = retry else {
                continue;
            };
            tries += 1;
            if self.is_last(tries, &retry) {
                let times = if tries == 1 { "try" } else { "tries" };
                return Err(self.failed(format!(
                    "{} ({tries} {times}); try again later, or use another URL (`--fork-url`, `anvil_setRpcUrl`)",
                    retry.reason
                )));
            }
            let left = results.iter().filter(|one| one.is_none()).count() as u64;
            let units = self.options.compute_units;
            let refill = units.map_or(0, |units| 1000 * left * UNITS_PER_CALL / units.max(1));
            let wait = retry
                .after
                .unwrap_or(pause)
                .max(Duration::from_millis(refill));
            if tries == 2 {
                tracing::warn!(host = %self.url, reason = retry.reason, "the live network does not answer; trying again");
            }
            tokio::time::sleep(wait.min(PAUSE_MAX)).await;
            pause = pause.saturating_mul(2);
        }
    }

    /// Returns whether a request is not repeated after this attempt.
    fn is_last(&self, tries: u32, retry: &Retry) -> bool {
        let is_last = tries > self.options.retries;
        if retry.is_behind {
            return is_last || tries >= BEHIND_TRIES_MAX;
        }
        let is_failing = self.is_failing.load(Ordering::Relaxed) || is_last;
        self.is_failing.store(is_failing, Ordering::Relaxed);
        is_failing
    }

    /// Calls methods once, without repetitions. Returns the results that arrive within a short time.
    pub(crate) async fn call_once(&self, requests: &[RpcCall]) -> Vec<Box<RawValue>> {
        let mut results: Vec<Option<CallResult>> = requests.iter().map(|_| None).collect();
        let open: Vec<usize> = (0..results.len()).collect();
        let round = self.send_open(requests, &open, &mut results);
        let _ = tokio::time::timeout(PREDICTION_LIMIT, round).await;
        results.into_iter().flatten().flatten().collect()
    }

    pub(crate) fn failed(&self, reason: impl std::fmt::Display) -> UpstreamError {
        let reason = self.redacted(&reason.to_string());
        UpstreamError::Failed(format!("{} cannot be read: {reason}", self.url))
    }

    /// Adds the host to a server's own error.
    pub(crate) fn named(&self, error: UpstreamError) -> UpstreamError {
        match error {
            UpstreamError::Refused { message, .. } => self.failed(message),
            error => error,
        }
    }

    /// Cuts a server's message, and removes parts that may be keys.
    fn redacted(&self, words: &str) -> String {
        let shown: String = words.chars().filter(|it| !it.is_control()).collect();
        let hide = |words: String, secret: &String| words.replace(secret.as_str(), "…");
        let shown = self.secrets.0.iter().fold(shown, hide);
        shown.chars().take(SHOWN_CHARS_MAX).collect()
    }

    /// Returns the server's own error, as clients may see it.
    fn refused(&self, failure: &RpcFailure) -> UpstreamError {
        UpstreamError::Refused {
            code: failure.code,
            message: self.redacted(&failure.message),
        }
    }

    /// Returns why calls are to be repeated.
    fn limited(&self, failure: &RpcFailure) -> Retry {
        let words = self.redacted(&failure.message);
        if failure.is_behind() {
            return Retry {
                is_behind: true,
                ..Retry::new(words)
            };
        }
        Retry::new(format!("it limits requests: {words}"))
    }

    /// Sends the open calls once, and stores their results, up to [`ANSWERS_BYTES_MAX`]. Returns a reason if some are to be
    /// repeated after a pause.
    async fn send_open(
        &self,
        requests: &[RpcCall],
        open: &[usize],
        results: &mut [Option<CallResult>],
    ) -> Option<Retry> {
        let size = self.batch.load(Ordering::Relaxed).max(1);
        let mut unsent = open.chunks(size);
        let mut sent = FuturesUnordered::new();
        let mut retry = None;
        let mut bytes = answers_bytes(results);
        while bytes <= ANSWERS_BYTES_MAX {
            for part in unsent.by_ref().take(LIST_REQUESTS_MAX - sent.len()) {
                sent.push(self.send_batch(requests, part));
            }
            let Some(round) = sent.next().await else {
                break;
            };
            for (at, answer) in round.answers {
                bytes += answer.as_ref().map_or(0, |json| json.get().len());
                results[at] = Some(answer);
            }
            retry = retry.or(round.retry);
        }
        retry
    }

    /// Sends calls in one request.
    async fn send_batch(&self, requests: &[RpcCall], open: &[usize]) -> BatchResult {
        let retry = |retry| BatchResult {
            retry: Some(retry),
            ..BatchResult::default()
        };
        let all = |results: UpstreamError| BatchResult {
            answers: open.iter().map(|at| (*at, Err(results.clone()))).collect(),
            retry: None,
        };
        match self.send(requests, open).await {
            Ok(responses) => self.sort_responses(responses, open),
            Err(Failure::Retry(reason)) => retry(reason),
            Err(Failure::Final(reason)) => all(self.failed(reason)),
            Err(Failure::Refused(failure)) if failure.is_limit() => retry(self.limited(&failure)),
            Err(Failure::Refused(failure)) if open.len() == 1 => all(self.refused(&failure)),
            // The server refuses batches, or such long ones.
            Err(Failure::Refused(_)) => {
                self.batch.fetch_min(open.len() / 4, Ordering::Relaxed);
                BatchResult::default()
            }
        }
    }

    fn sort_responses(&self, responses: Vec<Response>, open: &[usize]) -> BatchResult {
        let mut round = BatchResult::default();
        for response in responses {
            let at = response.id.and_then(|id| usize::try_from(id).ok());
            let Some(at) = at.filter(|at| open.contains(at)) else {
                continue;
            };
            match (response.result, response.error) {
                (_, Some(failure)) if failure.is_limit() => {
                    round.retry = Some(self.limited(&failure));
                }
                (_, Some(failure)) => round.answers.push((at, Err(self.refused(&failure)))),
                (result, None) => round.answers.push((at, Ok(result.unwrap_or_else(null)))),
            }
        }
        if !round.answers.is_empty() {
            self.is_failing.store(false, Ordering::Relaxed);
        }
        if round.retry.is_none() && round.answers.len() < open.len() {
            round.retry = Some(Retry::new("it did not answer all calls".to_owned()));
        }
        round
    }

    /// Sends a request as soon as the pace allows it and there is a permit; `None`: there was no answer in time.
    fn exchange(
        &self,
        body: Bytes,
    ) -> impl Future<Output = Option<Result<Answer, TransportError>>> + Send + use<> {
        let (url, headers, limit) = (
            self.url.clone(),
            self.options.headers.clone(),
            self.options.timeout,
        );
        let (connections, sockets) = (Arc::clone(&self.connections), Arc::clone(&self.sockets));
        let permits = Arc::clone(&self.permits);
        let (pace, interval) = (Arc::clone(&self.pace), self.options.request_interval);
        async move {
            if let Some(interval) = interval {
                pace.wait(interval).await;
            }
            // The semaphore is never closed.
            let _permit = permits.acquire().await;
            let response: BoxFuture<'_, _> = if url.is_websocket() {
                Box::pin(sockets.send(&url, &headers, body))
            } else {
                Box::pin(connections.post(&url, &headers, body))
            };
            tokio::time::timeout(limit, response).await.ok()
        }
    }

    /// Sends a request and parses the responses.
    async fn send(&self, requests: &[RpcCall], open: &[usize]) -> Result<Vec<Response>, Failure> {
        let is_single = open.len() == 1;
        let body = body(requests, open);
        // A task holds the permit, because a caller that is no longer polled would keep it from other requests. The task is
        // aborted when the `JoinSet` is dropped.
        let mut task = JoinSet::new();
        task.spawn(self.exchange(body));
        let answer = task.join_next().await.and_then(Result::ok).flatten();
        let retry = |reason: String| Failure::Retry(Retry::new(reason));
        let Answer {
            status,
            retry_after,
            body,
        } = answer
            .ok_or_else(|| {
                let seconds = self.options.timeout.as_secs_f32();
                retry(format!("no answer within {seconds} s"))
            })?
            .map_err(|error| match error {
                TransportError::TooLarge => Failure::Final(error.to_string()),
                error => retry(self.redacted(&error.to_string())),
            })?;
        if status == StatusCode::TOO_MANY_REQUESTS || status.is_server_error() {
            return Err(Failure::Retry(Retry {
                after: retry_after,
                ..Retry::new(format!("it answers with HTTP status {}", status.as_u16()))
            }));
        }
        if parsed_json_bytes(&body) > PARSED_BYTES_MAX {
            return Err(Failure::Final("its answer has too many values".to_owned()));
        }
        if let Ok(responses) = serde_json::from_slice::<Vec<&RawValue>>(&body) {
            // A response takes much more memory than the shortest text of one.
            let responses = responses.into_iter().take(open.len());
            let responses = responses.filter_map(|one| serde_json::from_str(one.get()).ok());
            return Ok(responses.collect());
        }
        let response = serde_json::from_slice::<Response>(&body).ok();
        if let Some(remedy) = remedy(status) {
            let words = response.and_then(|response| response.error);
            let words = words.map(|failure| format!(" ({})", failure.message));
            let (code, words) = (status.as_u16(), words.unwrap_or_default());
            return Err(Failure::Final(format!(
                "it answers with HTTP status {code}{words}; {remedy}"
            )));
        }
        match response {
            Some(response) if is_single && response.error.is_none() => Ok(vec![Response {
                id: Some(open[0] as u64),
                ..response
            }]),
            Some(Response {
                error: Some(failure),
                ..
            }) => Err(Failure::Refused(failure)),
            // A page of a proxy, for example. It is not shown, because it may hold a part of the URL.
            _ => Err(Failure::Refused(RpcFailure {
                code: i64::from(status.as_u16()),
                message: format!("HTTP status {} without JSON-RPC", status.as_u16()),
            })),
        }
    }
}

fn answers_bytes(results: &[Option<CallResult>]) -> usize {
    let answered = results.iter().flatten().flatten();
    answered.map(|json| json.get().len()).sum()
}

/// Returns the JSON of a request: one call, or a list. The position of a call is its id.
fn body(requests: &[RpcCall], open: &[usize]) -> Bytes {
    let mut body = String::new();
    for at in open {
        let RpcCall { method, params } = &requests[*at];
        let comma = if body.is_empty() { "" } else { "," };
        // Writing into a string cannot fail.
        let _ = write!(
            body,
            r#"{comma}{{"jsonrpc":"2.0","id":{at},"method":"{method}","params":{params}}}"#
        );
    }
    if open.len() > 1 {
        body = format!("[{body}]");
    }
    Bytes::from(body)
}

/// Returns the remedy for an HTTP status that concerns all calls, now and later.
fn remedy(status: StatusCode) -> Option<&'static str> {
    match status.as_u16() {
        401..=403 => Some("check the key in the URL or the headers"),
        300..=399 | 404 | 405 => Some("check the URL's path"),
        _ => None,
    }
}

/// Returns the parts of a URL and of headers that may be keys. Shorter ones are words such as `v2`.
fn secrets(url: &UpstreamUrl, headers: &[String]) -> Secrets {
    const LENGTH_MIN: usize = 6;
    let (target, user) = url.secrets();
    let values = headers.iter().filter_map(|line| line.split_once(':'));
    let values = values.flat_map(|(_, value)| value.split_whitespace());
    let parts = target.split(['/', '?', '&', '=']);
    let parts = parts.chain(user.into_iter().flat_map(|user| user.split(':')));
    let parts = parts.chain(values).filter(|part| part.len() >= LENGTH_MIN);
    let mut secrets: Vec<String> = parts.map(str::to_owned).collect();
    // A secret that is a part of another one must not be removed first: the rest would stay.
    secrets.sort_by_key(|secret| std::cmp::Reverse(secret.len()));
    Secrets(secrets)
}

fn null() -> Box<RawValue> {
    RawValue::NULL.to_owned()
}

/// Reads the result of a call.
pub(crate) fn read<T: DeserializeOwned>(
    endpoint: &Endpoint,
    json: &RawValue,
) -> Result<T, UpstreamError> {
    serde_json::from_str(json.get())
        .map_err(|error| endpoint.failed(format!("an answer has another form: {error}")))
}
