//! Serves known contracts as Sourcify, Etherscan and Blockscout do, below the path of any chain.
//!
//! The node runs no compiler. Tools ask whether a contract is verified before they submit it, so for a known contract
//! they end with success.
//!
//! *Invariant.* JSON-RPC and WebSockets at a path that ends with `/api` are not affected.

mod blockscout;
mod etherscan;
mod found;
mod sourcify;

use super::{
    admission::refusal,
    call::{self, read_body},
    client::{host, is_browser},
    parts::Parts,
    refusals::{self, Refused},
    response::{JSON, crowded, plain, reserved},
    route::{self, RouteError, Target},
};
use crate::{
    context::{access::Access, call::Call, caller::Caller},
    endpoint::Endpoint,
    protocol::error::RpcError,
    server::{
        shared::{Link, Shared},
        socket::websocket,
    },
};
use hyper::{
    HeaderMap, Method, Request, Response, StatusCode,
    body::{Bytes, Incoming},
    header,
};

/// The advice for a contract that the node does not know.
const PUBLISH: &str = "this node runs no compiler, and knows no artifact with the code at this address; \
    run `praline publish DIR --url URL` with the compiler's output";

/// A request for an explorer, with the rest of its path.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Route {
    /// Sourcify's `/v2/contract/…`.
    Contract(String),
    /// Sourcify's `/v2/verify/…`.
    Verify(String),
    /// Sourcify's `/check-all-by-addresses`.
    Check,
    /// Blockscout's `/api/v2/smart-contracts/…`.
    SmartContract(String),
    /// Etherscan's `/api`.
    Api,
}

/// Returns the chain and the route of a request, if it is for an explorer.
fn find<'a>(request: &'a Request<Incoming>, shared: &Shared) -> Option<(Target<'a>, Route)> {
    // The searches would add a twentieth to a plain read.
    let path = Some(request.uri().path()).filter(|path| *path != "/")?;
    let (base, route) = if let Some((base, rest)) = path.rsplit_once("/v2/contract/") {
        (base, Route::Contract(rest.to_owned()))
    } else if let Some((base, rest)) = path.rsplit_once("/v2/verify/") {
        (base, Route::Verify(rest.to_owned()))
    } else if let Some((base, rest)) = path.rsplit_once("/api/v2/smart-contracts/") {
        (base, Route::SmartContract(rest.to_owned()))
    } else if let Some(base) = path.strip_suffix("/check-all-by-addresses") {
        (base, Route::Check)
    } else {
        let base = path.trim_end_matches('/').strip_suffix("/api")?;
        (base, Route::Api)
    };
    let target = Target::of(if base.is_empty() { "/" } else { base }, shared);
    let is_chain = matches!(
        target,
        Target::Main | Target::Branch(_) | Target::Chaos(_) | Target::Instance(_)
    );
    let is_asked = match *request.method() {
        // A browser that opens `/api` gets what any other path has.
        Method::GET => route != Route::Api || request.uri().query().is_some(),
        Method::POST | Method::OPTIONS => true,
        _ => false,
    };
    (is_chain && is_asked && !websocket::is_upgrade(request)).then_some((target, route))
}

/// Returns whether a request is for an explorer.
pub(super) fn is_asked(request: &Request<Incoming>, shared: &Shared) -> bool {
    find(request, shared).is_some()
}

/// Responds to a request for an explorer.
pub(super) async fn respond(
    request: Request<Incoming>,
    caller: &Caller,
    shared: &Shared,
    link: &Link,
) -> Response<Parts> {
    let Some((target, asked)) = find(&request, shared) else {
        return RouteError::no_resource().into();
    };
    if let Some(response) = refusal(&request, target, caller, shared) {
        return response;
    }
    if *request.method() == Method::OPTIONS {
        return plain(StatusCode::OK, Bytes::new(), None);
    }
    let endpoint = route::endpoint(target, caller, false, shared).await;
    match endpoint {
        Ok(endpoint) => serve(request, asked, (&*endpoint, caller), shared, link).await,
        Err(error) => error.into(),
    }
}

async fn serve(
    request: Request<Incoming>,
    route: Route,
    (endpoint, caller): (&Endpoint, &Caller),
    shared: &Shared,
    link: &Link,
) -> Response<Parts> {
    let (head, body) = request.into_parts();
    let limits = &endpoint.node().limits();
    let (body, _room) = match read_body(body, shared.incoming(caller), limits).await {
        Ok(whole) => whole,
        Err(response) => return response,
    };
    let query = head.uri.query().unwrap_or_default();
    let is_json = matches!(body.trim_ascii_start().first(), Some(b'{' | b'['));
    let form = if is_json { &[][..] } else { &body[..] };
    let fields = Fields([query, str::from_utf8(form).unwrap_or_default()]);
    if route == Route::Api && head.method == Method::POST && fields.get("module").is_none() {
        return call::respond_to(&body, endpoint, caller, link).await;
    }
    if !link.slot.activate() {
        return crowded();
    }
    let (call, _cancel) = Call::new(endpoint.context(), "", caller);
    let (status, value) = match (check_access(&call, &head.headers, shared), &route) {
        (Err(error), Route::Api) => (StatusCode::FORBIDDEN, etherscan::failure(error.message())),
        (Err(error), _) => sourcify::failure(StatusCode::FORBIDDEN, "forbidden", error.message()),
        (Ok(()), Route::Api) => (StatusCode::OK, etherscan::respond(&call, &fields).await),
        (Ok(()), Route::Contract(rest)) => sourcify::contract(&call, rest, &fields).await,
        (Ok(()), Route::Verify(rest)) => sourcify::verify(&call, rest).await,
        (Ok(()), Route::Check) => sourcify::check(&call, &fields).await,
        (Ok(()), Route::SmartContract(rest)) => blockscout::contract(&call, rest).await,
    };
    link.slot.park();
    let mut response = reserved(
        status,
        (JSON, value.to_string().into_bytes()),
        limits,
        caller,
    );
    // A page of another port could read sources from the browser's cache.
    (response.headers_mut()).insert(
        header::CACHE_CONTROL,
        header::HeaderValue::from_static("no-store"),
    );
    response
}

fn check_access(call: &Call, headers: &HeaderMap, shared: &Shared) -> Result<(), RpcError> {
    // A page with a rebound name sends no `Origin` with a `GET`.
    if call.caller.grant.is_none() && is_browser(headers) && !shared.hosts.is_own(host(headers)) {
        refusals::report(Refused::Host, headers, shared);
        return Err(RpcError::unauthorized(
            "contracts are not given to a name that may be a web page's: use a token or the node's address, or name it \
             with `--allowed-hosts`",
        ));
    }
    call.check_access_for("reading contracts", Access::Names)
}

/// The fields of a query, and of a form in the body.
struct Fields<'a>([&'a str; 2]);

impl Fields<'_> {
    fn get(&self, name: &str) -> Option<String> {
        let texts = self.0.iter();
        let mut pairs = texts.flat_map(|text| form_urlencoded::parse(text.as_bytes()));
        let (_, value) = pairs.find(|(key, _)| key.eq_ignore_ascii_case(name))?;
        Some(value.into_owned())
    }
}
