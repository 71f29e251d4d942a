//! Answers HTTP requests like other dev nodes. `POST` to any path is JSON-RPC with any `Content-Type`. Each answer to a
//! call has status 200, also an error. Pages of any origin may read it unless the config restricts them.

use super::{
    backup::{self, Answer},
    beacon,
    client::{self, host_name},
    incoming::{self, Room, SPEED_INTERVAL},
    page,
    parts::Parts,
    pool,
    route::{Refusal, Route, Target},
    shared::{Link, Shared},
    token::{self, Denied},
    websocket,
};
use crate::{
    Allowed,
    context::{access::Client, call::Call, caller::Caller, metrics::Metrics},
    protocol::{
        error::RpcError,
        limits::Limits,
        response::{AnswerMemory, Outcome, Reply},
    },
};
use http_body_util::{BodyExt as _, Either, LengthLimitError, Limited};
use hyper::{
    HeaderMap, Method, Request, Response, StatusCode,
    body::{Body as _, Bytes, Incoming},
    header::{self, HeaderName, HeaderValue},
};
use praline_replica::faults::{EdgeFault, Faults};
use std::{convert::Infallible, net::IpAddr, sync::Arc};
use tokio::time::timeout;

/// The time for which browsers may cache a preflight's answer, seconds.
const PREFLIGHT_SECONDS: HeaderValue = HeaderValue::from_static("600");
/// The path for load balancers.
const HEALTH: &str = "/healthz";
const JSON: HeaderValue = HeaderValue::from_static("application/json");
/// The path for Prometheus.
const METRICS: &str = "/metrics";
const OPENMETRICS: HeaderValue =
    HeaderValue::from_static("application/openmetrics-text; version=1.0.0; charset=utf-8");
/// The path that says whether the node can serve.
const READY: &str = "/readyz";
/// The number of entries that a ready node may be behind.
const READY_LAG_MAX: u64 = 100;
const TEXT: HeaderValue = HeaderValue::from_static("text/plain; charset=utf-8");

/// Answers one HTTP request.
pub(super) async fn respond(
    mut request: Request<Incoming>,
    shared: &Arc<Shared>,
    link: &Arc<Link>,
) -> Result<Response<Answer>, Infallible> {
    let (caller, denied) = admit(&mut request, link, shared).await;
    let (client, is_own_page) = (caller.client, caller.is_quiet);
    let origin = request.headers().get(header::ORIGIN).cloned();
    let preflight = *request.method() == Method::OPTIONS;
    let wanted = request
        .headers()
        .get(header::ACCESS_CONTROL_REQUEST_HEADERS)
        .cloned();
    let is_backup = *request.method() == Method::GET
        && is_path_of_backup(request.uri().path(), client, shared)
        && !websocket::is_upgrade(&request)
        && host_is_allowed(&request, &shared.hosts);
    let mut response = if let Some(denied) = denied {
        deny(&denied).map(Either::Left)
    } else if is_backup {
        match backup::respond(request.headers(), &caller, shared).await {
            Ok(response) => {
                // A running backup is not idle.
                link.slot.activate();
                response
            }
            Err((status, sentence)) => {
                let line = Bytes::from(format!("{sentence}\n"));
                plain(status, line, Some(TEXT)).map(Either::Left)
            }
        }
    } else {
        let response = route(request, caller, shared, link).await;
        response.map(Either::Left)
    };
    let headers = response.headers_mut();
    if allow_origin(headers, origin, &shared.origins, is_own_page) && preflight {
        let methods = HeaderValue::from_static("POST, GET, OPTIONS");
        headers.insert(header::ACCESS_CONTROL_ALLOW_METHODS, methods);
        let wanted = wanted.unwrap_or(HeaderValue::from_static("content-type"));
        headers.insert(header::ACCESS_CONTROL_ALLOW_HEADERS, wanted);
        headers.insert(header::ACCESS_CONTROL_MAX_AGE, PREFLIGHT_SECONDS);
    }
    Ok(response)
}

/// Returns the caller of a request, and the reason if it may not enter.
async fn admit(
    request: &mut Request<Incoming>,
    link: &Link,
    shared: &Shared,
) -> (Caller, Option<Denied>) {
    let context = shared.dispatcher.context();
    // The page at `/t/TOKEN` finds its scripts at `/t/page/…`.
    let is_asset = shared.page && page::asset(request.uri().path()).is_some();
    let is_in_path = request.uri().path().starts_with(token::PATH);
    let secret = if is_asset { None } else { token::take(request) };
    let is_probe = is_asset || [HEALTH, READY].contains(&request.uri().path());
    let is_public = match *request.method() {
        // A browser sends no credentials with a preflight.
        Method::OPTIONS => true,
        Method::GET | Method::HEAD => is_probe && !websocket::is_upgrade(request),
        _ => false,
    };
    let (grant, denied) = match secret.as_deref().filter(|_| !is_public) {
        Some(secret) => match token::grant(secret, context).await {
            Ok(grant) => (grant, None),
            Err(denied) => (None, Some(denied)),
        },
        None => (None, None),
    };
    let mut caller = client::caller(request.headers(), grant, link, shared);
    if let (true, Some(secret), Some(url)) = (is_in_path, secret, &mut caller.server_url) {
        // The URL of a new branch must work for the client that asks for it.
        *url = [&**url, token::PATH, &secret].concat().into();
    }
    let is_missing = !is_public && context.policy.role_of(&caller).is_none();
    (caller, denied.or(is_missing.then_some(Denied::Missing)))
}

/// Returns the response for a caller that may not enter. Some clients show the status, others the error in the body.
fn deny(denied: &Denied) -> Response<Parts> {
    let error = match denied {
        Denied::Missing | Denied::Unknown => RpcError::unauthorized(denied.to_string()),
        Denied::Unconfirmed => RpcError::limit_exceeded(denied.to_string()),
    };
    let body = Reply::to_call("null", Outcome::from(Err(error))).into_text();
    let mut response = plain(denied.status(), body.into(), Some(JSON));
    let scheme = HeaderValue::from_static("Bearer");
    response
        .headers_mut()
        .insert(header::WWW_AUTHENTICATE, scheme);
    response
}

/// Adds the CORS headers; returns `false` if the page may not read the answer.
fn allow_origin(
    headers: &mut HeaderMap,
    origin: Option<HeaderValue>,
    allowed: &Allowed,
    is_own_page: bool,
) -> bool {
    let name: HeaderName = header::ACCESS_CONTROL_ALLOW_ORIGIN;
    let Allowed::Only(list) = allowed else {
        headers.insert(name, HeaderValue::from_static("*"));
        return true;
    };
    headers.append(header::VARY, HeaderValue::from_static("origin"));
    match origin {
        Some(origin)
            if is_own_page || list.iter().any(|one| one.as_bytes() == origin.as_bytes()) =>
        {
            headers.insert(name, origin);
            true
        }
        _ => false,
    }
}

/// Returns whether the path is `/backup` behind the configured endpoint. Local clients may leave the endpoint out; for
/// others it may be a secret.
fn is_path_of_backup(path: &str, client: Client, shared: &Shared) -> bool {
    path.strip_suffix("/backup").is_some_and(|before| {
        let is_branch = !matches!(Target::of(path, shared), Target::Main | Target::Unknown);
        if is_branch {
            return false;
        }
        shared.endpoint.as_ref().is_none_or(|own| own == before)
            || (before.is_empty() && client == Client::Local)
    })
}

/// Returns the response to a request that the config does not allow. `is_page`: it asks for a file of the page.
fn refusal(
    request: &Request<Incoming>,
    caller: &Caller,
    is_page: bool,
    shared: &Shared,
) -> Option<Response<Parts>> {
    let (path, headers) = (request.uri().path(), request.headers());
    let is_beacon = path.starts_with(beacon::PREFIX);
    let is_rebound = (is_beacon || path == METRICS)
        && client::may_be_rebound(headers, &shared.origins, &shared.hosts);
    if is_rebound || !host_is_allowed(request, &shared.hosts) {
        return Some(text(
            StatusCode::FORBIDDEN,
            "This Host is not allowed; add its name with `--allowed-hosts` or in the config.\n",
        ));
    }
    // A `GET` starts and stops an instance, and the images of a page send one without an origin.
    let is_of_pool = matches!(
        Target::of(path, shared),
        Target::Instance(_) | Target::Command(..)
    ) && *request.method() != Method::OPTIONS;
    let hides_origin = caller.client == Client::Page && !headers.contains_key(header::ORIGIN);
    let is_call =
        *request.method() == Method::POST || opens_websocket(request, shared) || is_of_pool;
    let is_allowed = client::page_is_allowed(headers, &shared.origins, caller.is_quiet)
        && !(is_of_pool && hides_origin);
    ((is_call || is_page || is_beacon) && !is_allowed).then(|| {
        text(
            StatusCode::FORBIDDEN,
            "This Origin is not allowed; name it with `--allow-origin` or in the config.\n",
        )
    })
}

impl From<Refusal> for Response<Parts> {
    fn from(Refusal { status, sentence }: Refusal) -> Self {
        let sentence = praline_chain::tokens::hide(&sentence);
        plain(status, format!("{sentence}\n").into(), Some(TEXT))
    }
}

fn opens_websocket(request: &Request<Incoming>, shared: &Shared) -> bool {
    shared.websockets && websocket::is_upgrade(request)
}

async fn route(
    request: Request<Incoming>,
    caller: Caller,
    shared: &Arc<Shared>,
    link: &Arc<Link>,
) -> Response<Parts> {
    let path = request.uri().path();
    let target = Target::of(path, shared);
    let is_chain = match target {
        Target::Main => path == shared.rpc_path(),
        Target::Branch(_) | Target::Chaos(_) | Target::Instance(_) => true,
        Target::Command(..) | Target::Unknown => false,
    };
    let page = page::find(&request, is_chain, shared);
    if let Some(response) = refusal(&request, &caller, page.is_some(), shared) {
        return response;
    }
    if *request.method() == Method::OPTIONS && target != Target::Unknown {
        return plain(StatusCode::OK, Bytes::new(), None);
    }
    if let Some(file) = page.filter(|_| !is_chain) {
        return page::answer(file, request.headers());
    }
    let is_get = matches!(*request.method(), Method::GET | Method::HEAD);
    let is_health = path == HEALTH || (shared.numbered_branches && path == pool::HEALTH);
    if is_get && is_health && !websocket::is_upgrade(&request) {
        return text(StatusCode::OK, "ok\n");
    }
    if let Target::Command(name, command) = target {
        let (main, _cancel) = Call::new(shared.dispatcher.context(), "", &caller);
        return match pool::command(&main, name, command).await {
            Ok(json) => plain(StatusCode::OK, json.to_string().into(), Some(JSON)),
            Err(refusal) => refusal.into(),
        };
    }
    let route = match Route::to(target, &caller, shared).await {
        Ok(route) => route,
        Err(refusal) => return refusal.into(),
    };
    if let Some(file) = page {
        return page::answer(file, request.headers());
    }
    match *request.method() {
        Method::POST => call(request, &route, &caller, link).await,
        Method::GET if opens_websocket(&request, shared) => {
            let edge = shared.dispatcher.faults().and_then(Faults::edge);
            if edge == Some(EdgeFault::CloseWebSockets) {
                let sentence = "Injected fault (cluster_rpcFault).\n";
                return text(StatusCode::SERVICE_UNAVAILABLE, sentence);
            }
            if !link.slot.activate() {
                return crowded();
            }
            websocket::upgrade(request, route, caller, shared, link)
        }
        Method::GET | Method::HEAD if request.uri().path() == READY => ready(shared),
        Method::GET | Method::HEAD if request.uri().path() == METRICS => metrics(shared),
        Method::GET | Method::HEAD if request.uri().path().starts_with(beacon::PREFIX) => {
            answer_beacon(&request, &route, &caller).await
        }
        // Tools that wait for a server ask like this.
        Method::HEAD if is_chain => text(StatusCode::OK, "ok\n"),
        Method::GET | Method::HEAD => text(
            StatusCode::BAD_REQUEST,
            "This is a JSON-RPC endpoint: POST a request, or open a WebSocket.\n",
        ),
        _ => {
            let mut response = text(StatusCode::METHOD_NOT_ALLOWED, "Use POST.\n");
            let methods = HeaderValue::from_static("POST, GET, HEAD, OPTIONS");
            response.headers_mut().insert(header::ALLOW, methods);
            response
        }
    }
}

/// Answers a request for blobs. The answer may be large, so its memory is reserved until it is sent.
async fn answer_beacon(
    request: &Request<Incoming>,
    route: &Route,
    caller: &Caller,
) -> Response<Parts> {
    let context = route.dispatcher.context();
    let (call, _cancel) = Call::new(context, "", caller);
    let (status, json) = beacon::answer(request.uri(), &call).await;
    let memory = AnswerMemory::new(&caller.quota.answers, usize::MAX);
    if memory.take(json.len()).is_err() {
        return text(
            StatusCode::SERVICE_UNAVAILABLE,
            "Too many answers are unread (`server.answer_bytes_max`); try again.\n",
        );
    }
    let parts = parts(Reply::text(json).holding(memory), &context.limits, caller);
    plain(status, Bytes::new(), Some(JSON)).map(|_| parts)
}

/// The reason for a missing body.
enum Unread {
    TooLarge,
    Broken,
    /// The body was slow, and others needed its memory.
    Evicted,
}

/// A complete body with its memory.
type ReservedBody = (Vec<u8>, Room);

/// Reads a complete body into `memory`, or returns the error response.
async fn read_body(
    body: Incoming,
    memory: &incoming::Incoming,
    limits: &Limits,
) -> Result<ReservedBody, Response<Parts>> {
    let limit = limits.request_bytes;
    match timeout(limits.idle, receive(body, limit, memory)).await {
        Ok(Ok(whole)) => Ok(whole),
        Ok(Err(Unread::TooLarge)) => Err(plain(
            StatusCode::PAYLOAD_TOO_LARGE,
            Bytes::from(format!(
                "The request is larger than {limit} bytes (`server.request_bytes_max`).\n"
            )),
            Some(TEXT),
        )),
        Ok(Err(Unread::Broken)) => Err(text(
            StatusCode::BAD_REQUEST,
            "The body could not be read.\n",
        )),
        Ok(Err(Unread::Evicted)) => Err(text(
            StatusCode::SERVICE_UNAVAILABLE,
            "Too many large requests are in progress (`server.incoming_bytes_max`); try again.\n",
        )),
        Err(_) => Err(text(
            StatusCode::REQUEST_TIMEOUT,
            "The body did not arrive in time (`server.idle_seconds`).\n",
        )),
    }
}

/// Reads a body, and waits for its memory.
async fn receive(
    body: Incoming,
    limit: usize,
    memory: &incoming::Incoming,
) -> Result<ReservedBody, Unread> {
    let declared = body.size_hint();
    // The declared length is above the limit.
    if declared.lower() > limit as u64 {
        return Err(Unread::TooLarge);
    }
    let length = declared
        .exact()
        .and_then(|bytes| usize::try_from(bytes).ok());
    let mut whole = memory.body(length.unwrap_or(limit));
    let mut body = Limited::new(body, limit);
    loop {
        let frame = match timeout(SPEED_INTERVAL, body.frame()).await {
            Ok(None) => return Ok(whole.finish()),
            Ok(Some(frame)) => Some(frame.map_err(|error| {
                if error.is::<LengthLimitError>() {
                    Unread::TooLarge
                } else {
                    Unread::Broken
                }
            })?),
            Err(_) => None,
        };
        if let Some(data) = frame.and_then(|frame| frame.into_data().ok()) {
            whole.add(&data).await;
        }
        if !body.is_end_stream() && whole.is_overdue() {
            return Err(Unread::Evicted);
        }
    }
}

/// Returns the response for a client that was evicted while it sent its request.
fn crowded() -> Response<Parts> {
    text(
        StatusCode::SERVICE_UNAVAILABLE,
        "There are too many connections (`server.connections_max`).\n",
    )
}

async fn call(
    request: Request<Incoming>,
    route: &Route,
    caller: &Caller,
    link: &Link,
) -> Response<Parts> {
    let (dispatcher, memory) = (&route.dispatcher, &caller.quota.incoming);
    let limits = &dispatcher.context().limits;
    let (body, _room) = match read_body(request.into_body(), memory, limits).await {
        Ok(whole) => whole,
        Err(response) => return response,
    };
    if !link.slot.activate() {
        return crowded();
    }
    let response = match dispatcher.gate(&body).await {
        Ok(()) => {
            let reply = dispatcher.answer(&body, caller).await.unwrap_or_default();
            let status = reply.status;
            let parts = parts(reply, limits, caller);
            with_fault(
                plain(StatusCode::OK, Bytes::new(), Some(JSON)).map(|_| parts),
                status,
            )
        }
        Err(status) => with_fault(
            text(StatusCode::OK, "Injected fault (cluster_rpcFault).\n"),
            Some(status),
        ),
    };
    link.slot.park();
    response
}

/// Gives a response the status of an injected fault.
fn with_fault(mut response: Response<Parts>, status: Option<u16>) -> Response<Parts> {
    if let Some(status) = status {
        *response.status_mut() =
            StatusCode::from_u16(status).unwrap_or(StatusCode::SERVICE_UNAVAILABLE);
    }
    if response.status() == StatusCode::TOO_MANY_REQUESTS {
        let headers = response.headers_mut();
        headers.insert(header::RETRY_AFTER, HeaderValue::from_static("1"));
        let exposed = HeaderValue::from_name(header::RETRY_AFTER);
        headers.insert(header::ACCESS_CONTROL_EXPOSE_HEADERS, exposed);
    }
    response
}

/// Returns the body with an answer. A client that reads it slowly must not keep the memory that others need.
fn parts(reply: Reply, limits: &Limits, caller: &Caller) -> Parts {
    let parts: Parts = reply.into_pieces().map(Bytes::from_owner).collect();
    parts.within(limits.send, &caller.quota.answers)
}

/// Answers whether the node can serve reads and writes: it must have a leader and few entries to apply.
fn ready(shared: &Shared) -> Response<Parts> {
    let status = shared.dispatcher.context().backend.status();
    let lag = status.commit_index.saturating_sub(status.applied_index);
    if status.leader.is_none() {
        text(StatusCode::SERVICE_UNAVAILABLE, "no leader is known\n")
    } else if lag > READY_LAG_MAX {
        text(StatusCode::SERVICE_UNAVAILABLE, "catching up\n")
    } else {
        text(StatusCode::OK, "ready\n")
    }
}

fn metrics(shared: &Shared) -> Response<Parts> {
    let metrics = shared.dispatcher.context().metrics.as_deref();
    match metrics.map(Metrics::page) {
        Some(Ok(page)) => plain(StatusCode::OK, page.into(), Some(OPENMETRICS)),
        _ => text(StatusCode::NOT_FOUND, "This server keeps no metrics.\n"),
    }
}

fn text(status: StatusCode, sentence: &'static str) -> Response<Parts> {
    plain(status, Bytes::from_static(sentence.as_bytes()), Some(TEXT))
}

fn plain(status: StatusCode, body: Bytes, kind: Option<HeaderValue>) -> Response<Parts> {
    let mut response = Response::new(Parts::from(body));
    *response.status_mut() = status;
    if let Some(kind) = kind {
        response.headers_mut().insert(header::CONTENT_TYPE, kind);
    }
    response
}

fn host_is_allowed(request: &Request<Incoming>, allowed: &Allowed) -> bool {
    let Allowed::Only(list) = allowed else {
        return true;
    };
    let host = request.headers().get(header::HOST);
    let host = host.and_then(|host| host.to_str().ok()).unwrap_or_default();
    let name = host_name(host);
    // A rebound host is always a name. Plain scripts send an address or nothing.
    name.is_empty()
        || name.parse::<IpAddr>().is_ok()
        || list.iter().any(|one| one.eq_ignore_ascii_case(name))
}

#[cfg(test)]
mod tests;
