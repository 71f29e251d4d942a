//! Serves HTTP like other dev nodes: a `POST` to any path is JSON-RPC, with any `Content-Type`. JSON-RPC responses have
//! status 200, even errors.

mod admission;
mod backup;
mod beacon;
pub(super) mod call;
mod chains;
pub(crate) mod client;
mod explorer;
pub(crate) mod origins;
pub(crate) mod owner;
pub(crate) mod page;
pub(crate) mod parts;
mod pool;
mod probes;
mod refusals;
mod relay;
pub(super) mod response;
mod route;
pub(crate) mod sender;
pub(crate) mod token;
mod typos;

use super::{
    fence::{Fence, ticket_of},
    gateway::wire,
    shared::{Link, Shared},
    socket::websocket,
};
use crate::{
    context::{
        access::{Client, SECRET_PATH},
        call::Call,
        caller::Caller,
        peers::Opening,
    },
    endpoint::Endpoint,
};
use admission::{Admission, admit, refusal};
use backup::ResponseBody;
use http_body_util::Either;
use hyper::{
    HeaderMap, Method, Request, Response, StatusCode,
    body::{Bytes, Incoming},
    header::{self, HeaderValue},
};
use parts::Parts;
use probes::{HEALTH, METRICS, READY, metrics, ready};
use response::{JSON, TEXT, crowded, plain, text};
use route::{RouteError, Target};
use sender::Sender;
use std::{convert::Infallible, sync::Arc};

/// Handles a gateway's attempt for as long as the gateway wants it. The request carries its
/// [`Fence`] on as an extension, for work that outlives the response.
pub(super) async fn respond_fenced(
    mut request: Request<Incoming>,
    fence: Fence,
    shared: &Arc<Shared>,
    link: &Arc<Link>,
) -> Result<Response<ResponseBody>, Infallible> {
    let refusal = || {
        let message = "The gateway may have given up this request.\n";
        text(StatusCode::SERVICE_UNAVAILABLE, message).map(Either::Left)
    };
    if !fence.is_in_time || fence.is_revoked() {
        return Ok(refusal());
    }

    request.extensions_mut().insert(fence.clone());
    let responding = Box::pin(respond(request, shared, link));
    if let Some(response) = fence.guard(responding).await {
        return response;
    }
    link.slot.park();
    let mut response = refusal();
    response.headers_mut().insert(wire::MAY_HAPPEN, 1.into());
    Ok(response)
}

/// Handles one HTTP request.
#[expect(
    clippy::too_many_lines,
    reason = "a nested future is copied for each request"
)]
pub(super) async fn respond(
    mut request: Request<Incoming>,
    shared: &Arc<Shared>,
    link: &Arc<Link>,
) -> Result<Response<ResponseBody>, Infallible> {
    if let Some(refusal) = admission::enter_from_gateway(request.headers_mut(), shared) {
        return Ok(refusal.map(Either::Left));
    }
    typos::collapse_slashes(&mut request, shared.settings().endpoint.as_deref());
    let peers = shared.main().node.peers().filter(|_| link.front.is_none());
    // The member that serves a relayed request reads its token.
    let credentials = peers.map(|_| {
        (
            request.uri().clone(),
            request.headers().get(header::AUTHORIZATION).cloned(),
        )
    });
    let Admission {
        sender,
        caller,
        refusal: denied,
        reader,
    } = admit(&mut request, link, shared).await;
    let entered = match denied {
        Some(response) => Err(response),
        None => chains::enter(&mut request, &caller, shared).await,
    };
    let (named, mut refused) =
        entered.map_or_else(|response| (None, Some(response)), |named| (named, None));
    let shared = named.as_ref().unwrap_or(shared);
    if let (Some(peers), Some((uri, authorization)), None) = (peers, credentials, &refused)
        && let target = Target::of(request.uri().path(), shared)
        && target != Target::Main
        && refusal(&request, target, &caller, shared).is_none()
    {
        let finds_owner = request.headers().contains_key(wire::FIND_OWNER);
        let misdirected = || {
            Some(text(
                StatusCode::MISDIRECTED_REQUEST,
                "Try another member.\n",
            ))
        };
        match Box::pin(relay::member_for(
            &request,
            shared.main().peers().unwrap_or(peers),
            shared,
        ))
        .await
        {
            // A relayed socket would also end with this member, and a relayed request could reach
            // its owner late.
            Ok(Some(_)) | Err(_) if finds_owner => refused = misdirected(),
            Ok(Some(peer)) => {
                let opening = Opening {
                    from: peers.own(),
                    is_local: sender.is_trusted,
                    front: shared.main().node.policy(),
                };
                *request.uri_mut() = uri;
                request
                    .headers_mut()
                    .extend(authorization.map(|value| (header::AUTHORIZATION, value)));
                let relayed = relay::respond(request, (peers, peer), opening, shared, link);
                return Ok(Box::pin(relayed).await);
            }
            Ok(None) => {}
            Err(error) => refused = Some(error.into()),
        }
    }

    let is_preflight = *request.method() == Method::OPTIONS && reader.is_some();
    let wanted = request
        .headers()
        .get(header::ACCESS_CONTROL_REQUEST_HEADERS)
        .cloned();
    let is_backup = *request.method() == Method::GET
        && is_path_of_backup(request.uri().path(), caller.client, shared)
        && !websocket::is_upgrade(&request)
        && client::has_accepted_host(request.headers(), &shared.hosts);
    let mut response = if let Some(response) = refused {
        response.map(Either::Left)
    } else if is_backup {
        serve_backup(request.headers(), &caller, shared, link).await
    } else if explorer::is_asked(&request, shared) {
        let response = Box::pin(explorer::respond(request, &caller, shared, link)).await;
        response.map(Either::Left)
    } else {
        let response = route(request, sender, caller, shared, link).await;
        response.map(Either::Left)
    };
    let headers = response.headers_mut();
    shared.origins.allow_reading(headers, reader);
    if is_preflight {
        origins::allow_preflight(headers, wanted);
    }
    Ok(response)
}

async fn serve_backup(
    headers: &HeaderMap,
    caller: &Caller,
    shared: &Arc<Shared>,
    link: &Link,
) -> Response<ResponseBody> {
    match backup::respond(headers, caller, shared).await {
        Ok(response) => {
            // A running backup is not idle.
            link.slot.activate();
            response
        }
        Err((status, message)) => {
            let line = Bytes::from(format!("{message}\n"));
            plain(status, line, Some(TEXT)).map(Either::Left)
        }
    }
}

/// Returns whether the path is `/backup` below the configured endpoint path. Local clients may omit that path, unless
/// it begins with [`SECRET_PATH`].
fn is_path_of_backup(path: &str, client: Client, shared: &Shared) -> bool {
    path.strip_suffix("/backup").is_some_and(|before| {
        let is_branch = !matches!(Target::of(path, shared), Target::Main | Target::Unknown);
        if is_branch {
            return false;
        }
        shared
            .settings()
            .endpoint
            .as_ref()
            .is_none_or(|own| own == before)
            || (before.is_empty()
                && client == Client::Local
                && !shared.rpc_path().starts_with(SECRET_PATH))
    })
}

impl From<RouteError> for Response<Parts> {
    fn from(RouteError { status, message }: RouteError) -> Self {
        let message = praline_chain::tokens::hide(&message);
        plain(status, format!("{message}\n").into(), Some(TEXT))
    }
}

fn opens_websocket(request: &Request<Incoming>, shared: &Shared) -> bool {
    shared.settings().websockets && websocket::is_upgrade(request)
}

/// Returns the response to a command for prool's pool, which may have no body.
fn pool_response(result: Result<Option<serde_json::Value>, RouteError>) -> Response<Parts> {
    match result {
        Ok(Some(json)) => plain(StatusCode::OK, json.to_string().into(), Some(JSON)),
        Ok(None) => plain(StatusCode::NO_CONTENT, Bytes::new(), None),
        Err(error) => error.into(),
    }
}

async fn route(
    request: Request<Incoming>,
    sender: Sender,
    caller: Caller,
    shared: &Arc<Shared>,
    link: &Arc<Link>,
) -> Response<Parts> {
    let path = request.uri().path();
    let target = Target::of(path, shared);
    let is_chain = match target {
        Target::Main => path.trim_end_matches('/') == shared.rpc_path().trim_end_matches('/'),
        Target::Branch(_) | Target::Chaos(_) | Target::Instance(_) => true,
        Target::Command(..) | Target::Lease(_) | Target::Unknown => false,
    };
    let page = page::find(&request, is_chain, shared);
    if let Some(response) = refusal(&request, target, &caller, shared) {
        return response;
    }
    if *request.method() == Method::OPTIONS && target != Target::Unknown {
        return plain(StatusCode::OK, Bytes::new(), None);
    }
    if is_chain && client::relay_question(&request).is_some() {
        return text(StatusCode::OK, sender.kind(caller.grant.is_some()));
    }
    if let Some(file) = page.filter(|file| !is_chain || !file.is_index()) {
        return page::respond(file, request.headers());
    }
    let is_get = matches!(*request.method(), Method::GET | Method::HEAD);
    let is_health = path == HEALTH || (shared.settings().numbered_branches && path == pool::HEALTH);
    if is_get && is_health && !websocket::is_upgrade(&request) {
        return health(&request, &caller, shared);
    }
    if is_get && path == READY && !websocket::is_upgrade(&request) {
        return ready(shared, request.uri().query());
    }
    if let Target::Command(name, command) = target {
        let (main, _cancel) = Call::new(shared.main(), "", &caller);
        let done = pool::command(&main, &shared.urls.branches, name, command).await;
        return pool_response(done.map(Some));
    }
    if let (Target::Lease(path), &Method::POST) = (target, request.method()) {
        let (main, _cancel) = Call::new(shared.main(), "", &caller);
        return pool_response(pool::lease(&main, &shared.urls.branches, path).await);
    }
    if matches!(target, Target::Main | Target::Unknown)
        && let Err(error) = typos::check(path, shared)
    {
        return error.into();
    }
    let is_page = request.uri().query() == Some(page::QUERY);
    let endpoint = match route::endpoint(target, &caller, is_page, shared).await {
        Ok(endpoint) => endpoint,
        Err(error) => return error.into(),
    };
    if let Some(file) = page {
        return page::respond(file, request.headers());
    }
    match *request.method() {
        Method::POST => call::respond(request, &endpoint, &caller, shared, link).await,
        Method::GET if opens_websocket(&request, shared) => {
            open_websocket(request, endpoint, caller, shared, link)
        }
        Method::GET | Method::HEAD if request.uri().path() == METRICS => metrics(shared),
        Method::GET | Method::HEAD if request.uri().path().starts_with(beacon::PREFIX) => {
            serve_beacon(&request, &endpoint, &caller).await
        }
        // Tools that wait for a server to start poll it with `HEAD`.
        Method::HEAD if is_chain => text(StatusCode::OK, "ok\n"),
        Method::GET | Method::HEAD => text(
            StatusCode::BAD_REQUEST,
            "This is a JSON-RPC endpoint: POST a request, or open a WebSocket.\n",
        ),
        _ => method_not_allowed(),
    }
}

fn method_not_allowed() -> Response<Parts> {
    let mut response = text(StatusCode::METHOD_NOT_ALLOWED, "Use POST.\n");
    let methods = HeaderValue::from_static("POST, GET, HEAD, OPTIONS");
    response.headers_mut().insert(header::ALLOW, methods);
    response
}

fn health(request: &Request<Incoming>, caller: &Caller, shared: &Shared) -> Response<Parts> {
    let may_be_owner = !caller.is_remote && !caller.is_relayed && caller.client != Client::Page;
    if may_be_owner && let Some(hint) = owner::hint(request, shared) {
        return hint;
    }
    text(StatusCode::OK, "ok\n")
}

fn open_websocket(
    request: Request<Incoming>,
    endpoint: Arc<Endpoint>,
    caller: Caller,
    shared: &Arc<Shared>,
    link: &Arc<Link>,
) -> Response<Parts> {
    if let Err(rejected) = endpoint.admit_websocket() {
        let mut response = rejected.into();
        call::pass_on_if_faulty(&mut response, ticket_of(&request), &endpoint);
        return response;
    }
    // A proxy then tries another member.
    let is_proxied =
        caller.client != Client::Local && !caller.is_quiet && endpoint.context().branch.is_none();
    if let Some(isolation) = endpoint.node().isolation().filter(|_| is_proxied) {
        return RouteError {
            status: StatusCode::SERVICE_UNAVAILABLE,
            message: isolation.reason,
        }
        .into();
    }
    if !link.slot.activate() {
        return crowded();
    }
    websocket::upgrade(request, endpoint, caller, shared, link)
}

/// Handles a request for blobs.
async fn serve_beacon(
    request: &Request<Incoming>,
    endpoint: &Endpoint,
    caller: &Caller,
) -> Response<Parts> {
    let context = endpoint.context();
    let (call, _cancel) = Call::new(context, "", caller);
    let (status, (kind, body)) = beacon::respond(request.uri(), request.headers(), &call).await;
    response::reserved(status, (kind, body), context.node.limits(), caller)
}
