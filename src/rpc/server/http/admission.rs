//! Decides whether a request may enter, by its token, its `Host` and its `Origin`.

use super::{
    beacon,
    client::{self, host_name},
    opens_websocket, page,
    parts::Parts,
    probes::{HEALTH, METRICS, READY},
    response::{JSON, plain, text},
    route::Target,
    token::{self, Denied},
};
use crate::{
    context::{access::Client, caller::Caller},
    protocol::{
        error::RpcError,
        response::{Reply, ResponsePayload},
    },
    server::{
        config::Allowed,
        shared::{Link, Shared},
        socket::websocket,
    },
};
use hyper::{
    Method, Request, Response, StatusCode,
    body::Incoming,
    header::{self, HeaderValue},
};
use std::net::IpAddr;

/// Returns the caller of a request, and the reason if it may not enter.
pub(super) async fn admit(
    request: &mut Request<Incoming>,
    link: &Link,
    shared: &Shared,
) -> (Caller, Option<Denied>) {
    let context = shared.main();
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
    let is_missing = !is_public && context.node.policy.role_of(&caller).is_none();
    (caller, denied.or(is_missing.then_some(Denied::Missing)))
}

/// Returns the response for a caller that may not enter. Some clients show the status, others the error in the body.
pub(super) fn deny(denied: &Denied) -> Response<Parts> {
    let error = match denied {
        Denied::Missing | Denied::Unknown => RpcError::unauthorized(denied.to_string()),
        Denied::Unconfirmed => RpcError::limit_exceeded(denied.to_string()),
    };
    let body = Reply::to_call("null", ResponsePayload::from(Err(error))).into_text();
    let mut response = plain(denied.status(), body.into(), Some(JSON));
    let scheme = HeaderValue::from_static("Bearer");
    response
        .headers_mut()
        .insert(header::WWW_AUTHENTICATE, scheme);
    response
}

/// Returns the response to a request that the config does not allow. `is_page`: it asks for a file of the page.
pub(super) fn refusal(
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

pub(super) fn host_is_allowed(request: &Request<Incoming>, allowed: &Allowed) -> bool {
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
