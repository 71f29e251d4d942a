//! Admits or rejects a request, based on its token, its `Host` and its `Origin`.

use super::{
    beacon, client, explorer,
    origins::{self, Origins},
    page,
    parts::Parts,
    probes::{HEALTH, METRICS, READY},
    refusals::{self, Refused},
    response::{JSON, plain, text},
    route::Target,
    sender::Sender,
    token::{self, Denied},
};
use crate::{
    context::{access::Client, caller::Caller},
    protocol::{
        error::RpcError,
        response::{Reply, ResponsePayload},
    },
    server::{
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
use std::sync::Arc;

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

/// The decision about a request.
pub(super) struct Admission {
    pub(super) sender: Sender,
    pub(super) caller: Caller,
    /// The response, if the request is not admitted.
    pub(super) refusal: Option<Response<Parts>>,
    /// The `Origin` of a page that may read the response.
    pub(super) reader: Option<HeaderValue>,
}

/// Finds the caller of a request, and decides by its token and its `Origin` whether it may go on.
pub(super) async fn admit(
    request: &mut Request<Incoming>,
    link: &Link,
    shared: &Shared,
) -> Admission {
    // The page at `/t/TOKEN` finds its scripts at `/t/page/…`.
    let is_asset = shared.settings().page && page::asset(request.uri().path()).is_some();
    let is_in_path = token::is_in_path(request.uri().path(), shared.settings().endpoint.as_deref());
    let secret = if is_asset {
        None
    } else {
        token::take(request, is_in_path)
    };
    let is_get = matches!(*request.method(), Method::GET | Method::HEAD);
    let is_plain_get = is_get && !websocket::is_upgrade(request);
    let is_probe = is_plain_get && [HEALTH, READY].contains(&request.uri().path());
    // A browser sends no credentials with a preflight.
    let is_preflight = *request.method() == Method::OPTIONS;
    let is_public = is_preflight || is_probe || (is_plain_get && is_asset);

    let (grant, mut denied) = match secret.as_deref().filter(|_| !is_public) {
        Some(secret) => match token::grant(secret, shared.main()).await {
            Ok(grant) => (grant, None),
            Err(denied) => (None, Some(denied)),
        },
        None => (None, None),
    };
    let sender = client::sender(request, link, shared);
    let mut caller = client::caller(request.headers(), sender, grant, link, shared);
    if let (true, Some(secret), Some(url)) = (is_in_path, secret, &mut caller.server_url) {
        // Keep the token in the base URL, so that the URL of a new branch works for the client that created it.
        *url = [&**url, token::PATH, &secret].concat().into();
    }

    let headers = request.headers();
    let has_token = caller.grant.is_some()
        || (is_preflight && (is_in_path || origins::announces_token(headers)));
    let is_welcome = shared.origins.admit(sender.source, headers, has_token);
    if denied.is_none() && !is_welcome && !is_probe {
        refusals::report(Refused::Origin, headers, shared);
        // The node's own page at a new name needs only the second flag.
        if !client::has_accepted_host(headers, &shared.hosts) {
            refusals::report(Refused::Host, headers, shared);
        }
        let message =
            "This Origin is not allowed; name it with `--allow-origin` or in the config.\n";
        return Admission {
            sender,
            caller,
            refusal: Some(text(StatusCode::FORBIDDEN, message)),
            reader: None,
        };
    }

    if denied.is_none() && !is_public {
        denied = match &caller.grant {
            Some(_) if may_show_status(request, shared) => None,
            Some(grant) => Box::pin(token::confirm(grant, &caller, shared.main()))
                .await
                .err(),
            None => admit_anonymous(&mut caller, shared).err(),
        };
    }
    Admission {
        sender,
        caller,
        refusal: denied.as_ref().map(deny),
        reader: headers.get(header::ORIGIN).filter(|_| is_welcome).cloned(),
    }
}

/// Returns whether a request may ask for the metrics or the status, which a node shows even while
/// it is cut off. The dispatcher confirms the token of every other call.
fn may_show_status(request: &Request<Incoming>, shared: &Shared) -> bool {
    let path = request.uri().path();
    match *request.method() {
        Method::GET | Method::HEAD => path == METRICS && !websocket::is_upgrade(request),
        Method::POST => {
            Target::of(path, shared) == Target::Main && !explorer::is_asked(request, shared)
        }
        _ => false,
    }
}

/// Admits a caller without a token, and gives it a place among the guests if it needs one.
fn admit_anonymous(caller: &mut Caller, shared: &Shared) -> Result<(), Denied> {
    let context = shared.main();
    let has_tokens = !context.backend.local().tokens().is_empty();
    // The start refuses this, but cannot see the token that another member creates later.
    if has_tokens && context.node.settings.anonymous.is_none() {
        return Err(Denied::TokensWithoutRole);
    }

    context
        .node
        .policy()
        .role_of(caller)
        .ok_or(Denied::Missing)?;
    if has_tokens && caller.quota.group.is_anonymous() {
        let place = Arc::clone(&shared.guests).try_acquire_owned();
        caller.guest = Some(Arc::new(place.or(Err(Denied::TooManyGuests))?));
    }
    Ok(())
}

/// Returns the response for a denied caller. It has both a status and a JSON-RPC error, because clients show one or the
/// other.
fn deny(denied: &Denied) -> Response<Parts> {
    let error = match denied.status() {
        StatusCode::UNAUTHORIZED => RpcError::unauthorized(denied.to_string()),
        _ => RpcError::limit_exceeded(denied.to_string()),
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

/// Refuses an unknown `Host`, and the requests that a web page can send without an `Origin`.
pub(super) fn refusal(
    request: &Request<Incoming>,
    target: Target<'_>,
    caller: &Caller,
    shared: &Shared,
) -> Option<Response<Parts>> {
    let path = request.uri().path();
    let headers = request.headers();
    // At these paths a `GET` starts or stops an instance, and any page can send one by loading an
    // image.
    let is_of_pool = matches!(target, Target::Instance(_) | Target::Command(..))
        && *request.method() != Method::OPTIONS;
    let is_beacon = path.starts_with(beacon::PREFIX);

    // A page can change its `User-Agent`, but only a user who has excluded local pages wants
    // programs refused for that reason.
    let is_suspect = ((is_beacon || path == METRICS) && shared.origins.is_strict())
        || ((is_beacon || is_of_pool)
            && client::is_browser(headers)
            && caller.grant.is_none()
            && shared.origins != Origins::Any);
    let is_rebound = is_suspect && client::may_be_rebound(headers, &shared.hosts);
    if is_rebound || !client::has_accepted_host(headers, &shared.hosts) {
        refusals::report(Refused::Host, headers, shared);
        return Some(text(
            StatusCode::FORBIDDEN,
            "This Host is not allowed; add its name with `--allowed-hosts` or in the config.\n",
        ));
    }

    let hides_origin = caller.client == Client::Page && !headers.contains_key(header::ORIGIN);
    (is_of_pool && hides_origin).then(|| {
        text(
            StatusCode::FORBIDDEN,
            "A web page must send its Origin to use the pool.\n",
        )
    })
}
