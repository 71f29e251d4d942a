//! Finds the named chain of a request, and removes `/chain/NAME` from its path. The rest is routed as for the main chain.
//!
//! *Invariants.* A path below `/chain` never reaches the main chain. A token for some chains learns nothing of others.

use super::{
    admission::{forbid, refusal},
    explorer, opens_websocket, page,
    parts::Parts,
    probes::METRICS,
    route::{BACKUP, RouteError, Target},
    token::CONFIRMATION_TIME,
};
use crate::{
    context::{call::CHAIN_PREFIX, caller::Caller},
    endpoint::chains,
    server::shared::Shared,
};
use hyper::{Method, Request, Response, StatusCode, body::Incoming};
use praline_chain::catalogue::MAIN;
use praline_replica::chains::ChainError;
use std::sync::Arc;
use tokio::time::timeout;

/// Returns the name in a path, and the path without it.
fn split<'a>(path: &'a str, shared: &Shared) -> Option<(&'a str, String)> {
    let before = shared
        .settings()
        .endpoint
        .as_deref()
        .unwrap_or_default()
        .trim_end_matches('/');
    let below = path
        .strip_prefix(before)?
        .strip_prefix(CHAIN_PREFIX.trim_end_matches('/'))?;
    let below = below.strip_prefix('/').or(below.is_empty().then_some(""))?;
    Some(match below.split_once('/') {
        Some((name, rest)) if !rest.is_empty() => (name, format!("{before}/{rest}")),
        _ => (below.trim_end_matches('/'), shared.rpc_path().to_owned()),
    })
}

/// Returns the server's state for the chain that the path names, if it names one, or else the response to a refusal.
pub(super) async fn enter(
    request: &mut Request<Incoming>,
    caller: &Caller,
    shared: &Shared,
) -> Result<Option<Arc<Shared>>, Response<Parts>> {
    let path = request.uri().path();
    let Some((name, rest)) = split(path, shared).filter(|_| page::asset(path).is_none()) else {
        // Such a token may call the `chain_` methods there.
        let is_call = || {
            (request.method() == Method::POST || opens_websocket(request, shared))
                && Target::of(path, shared) == Target::Main
                && !explorer::is_asked(request, shared)
        };
        return match caller.check_chain(None) {
            Err(error) if !is_call() => Err(forbid(error)),
            _ => Ok(None),
        };
    };
    let (name, query) = (
        name.to_owned(),
        request.uri().query().map(|query| format!("?{query}")),
    );
    *request.uri_mut() = (rest.clone() + &query.unwrap_or_default())
        .parse()
        .map_err(|_| RouteError::no_resource())?;
    // A preflight has no token, and its response is the same for all chains.
    if request.method() == Method::OPTIONS {
        return Ok(None);
    }
    caller
        .check_chain((rest != METRICS).then_some(name.as_str()))
        .map_err(forbid)?;
    if let Some(response) = refusal(request, Target::of(&rest, shared), caller, shared) {
        return Err(response);
    }
    if rest.ends_with(BACKUP) {
        return Err(RouteError::no_backup().into());
    }
    // A guest's socket must not keep a chain from making room for the holders of tokens.
    let holds = caller.guest.is_none() || !opens_websocket(request, shared);
    Ok(Some(Box::pin(open(&name, holds, shared)).await?))
}

async fn open(name: &str, holds: bool, shared: &Shared) -> Result<Arc<Shared>, RouteError> {
    let (main, not_found) = (shared.main(), |message| RouteError {
        status: StatusCode::NOT_FOUND,
        message,
    });
    let all = chains::of(main).map_err(|error| not_found(error.message().to_owned()))?;
    if name == MAIN {
        return Err(not_found(
            "the main chain is at the node's plain URL".to_owned(),
        ));
    }
    // Another member may just have created or deleted the chain. Without a majority, the known chains are served.
    let is_current = main.node.isolation().is_none()
        && matches!(
            timeout(CONFIRMATION_TIME, main.backend.read()).await,
            Ok(Ok(_))
        );
    let (status, message) = match chains::open(&all, main, name).await {
        Ok((urls, held)) => return Ok(shared.for_chain(urls, held.filter(|_| holds))),
        Err(error @ ChainError::Unknown(_)) if is_current => (StatusCode::NOT_FOUND, error.to_string()),
        Err(ChainError::Unknown(_)) => (StatusCode::SERVICE_UNAVAILABLE, "this node does not know the chain, and cannot ask a majority of the cluster; try again".to_owned()),
        // A proxy takes 503 for a fault of the member, and replaces the reason.
        Err(error @ ChainError::Refused(_)) => (StatusCode::TOO_MANY_REQUESTS, error.to_string()),
        Err(error) => (StatusCode::SERVICE_UNAVAILABLE, error.to_string()),
    };
    Err(RouteError { status, message })
}
