//! Admits or rejects a request, based on its token, its `Host` and its `Origin`.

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
        gateway::wire,
        shared::{Link, Shared},
        socket::websocket,
    },
};
use hyper::{
    HeaderMap, Method, Request, Response, StatusCode,
    body::Incoming,
    header::{self, HeaderValue},
};
use std::{net::IpAddr, sync::Arc};

/// Restores the `Host` that a gateway's client has sent, so that the usual checks apply to it.
/// Returns a refusal if the gateway serves another cluster.
pub(super) fn enter_from_gateway(
    headers: &mut HeaderMap,
    shared: &Shared,
) -> Option<Response<Parts>> {
    let wanted = headers
        .get(wire::CLUSTER)?
        .to_str()
        .ok()
        .and_then(|id| id.parse().ok());
    if wanted != shared.main().backend.cluster_id() {
        return Some(text(
            StatusCode::SERVICE_UNAVAILABLE,
            "This node belongs to another cluster.\n",
        ));
    }

    let (_, host) = headers
        .get(wire::CLIENT_URL)?
        .to_str()
        .ok()?
        .split_once("://")?;
    let host = host.parse().ok()?;
    headers.insert(header::HOST, host);
    None
}

/// Returns the caller of a request, and the reason if it is denied.
pub(super) async fn admit(
    request: &mut Request<Incoming>,
    link: &Link,
    shared: &Shared,
) -> (Caller, Option<Denied>) {
    let context = shared.main();
    // The page at `/t/TOKEN` finds its scripts at `/t/page/…`.
    let is_asset = shared.page && page::asset(request.uri().path()).is_some();
    let is_in_path = token::is_in_path(request.uri().path(), shared.endpoint.as_deref());
    let secret = if is_asset {
        None
    } else {
        token::take(request, is_in_path)
    };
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
        // Keep the token in the base URL, so that the URL of a new branch works for the client that created it.
        *url = [&**url, token::PATH, &secret].concat().into();
    }
    let is_missing = !is_public && context.node.policy.role_of(&caller).is_none();
    let denied = denied.or(is_missing.then_some(Denied::Missing));
    if denied.is_none()
        && !is_public
        && caller.quota.group.is_anonymous()
        && !context.backend.local().tokens().is_empty()
    {
        let Ok(place) = Arc::clone(&shared.guests).try_acquire_owned() else {
            return (caller, Some(Denied::TooManyGuests));
        };
        caller.guest = Some(Arc::new(place));
    }
    (caller, denied)
}

/// Returns the response for a denied caller. It has both a status and a JSON-RPC error, because clients show one or the
/// other.
pub(super) fn deny(denied: &Denied) -> Response<Parts> {
    let error = match denied {
        Denied::Missing | Denied::Unknown => RpcError::unauthorized(denied.to_string()),
        Denied::Unconfirmed | Denied::TooManyGuests => RpcError::limit_exceeded(denied.to_string()),
    };
    let mut response = with_status(denied.status(), error);
    let scheme = HeaderValue::from_static("Bearer");
    response
        .headers_mut()
        .insert(header::WWW_AUTHENTICATE, scheme);
    response
}

/// Returns the response to a caller whose token does not reach a path.
pub(super) fn forbid(error: RpcError) -> Response<Parts> {
    with_status(StatusCode::FORBIDDEN, error)
}

fn with_status(status: StatusCode, error: RpcError) -> Response<Parts> {
    let body = Reply::to_call("null", ResponsePayload::from(Err(error))).into_text();
    plain(status, body.into(), Some(JSON))
}

/// Returns the response to a request that the config does not allow. `is_page`: it asks for a file of the page.
pub(super) fn refusal(
    request: &Request<Incoming>,
    target: Target<'_>,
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
    // At these paths a `GET` starts or stops an instance, and any page can send one without an `Origin` by loading an
    // image.
    let is_of_pool = matches!(target, Target::Instance(_) | Target::Command(..))
        && *request.method() != Method::OPTIONS;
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
    // DNS rebinding always uses a name. Simple scripts send an IP address or no `Host`.
    name.is_empty()
        || name.parse::<IpAddr>().is_ok()
        || list
            .iter()
            .any(|allowed| allowed.eq_ignore_ascii_case(name))
}
