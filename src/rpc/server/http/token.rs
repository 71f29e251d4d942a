//! Reads the token of a request, from `Authorization: Bearer TOKEN` or from a path that begins with `/t/TOKEN`.
//!
//! *Invariant.* The token is removed from the request before anything else reads the path, so no error or log can leak
//! it.

use crate::context::{
    Context,
    access::GET_A_TOKEN,
    caller::{Caller, Doubt, Grant},
};
use hyper::{Request, StatusCode, Uri, header};
use praline_chain::tokens::PREFIX;
use std::{future::poll_fn, sync::Arc, task::Poll, time::Duration};
use tokio::time::{MissedTickBehavior, interval, timeout};

/// The beginning of a path with a token.
pub(super) const PATH: &str = "/t/";
/// How long a request for the status or the metrics waits for a majority to confirm its token.
pub(super) const CONFIRMATION_TIME: Duration = Duration::from_secs(1);
/// The interval at which the token of an idle connection is rechecked.
const CHECK_INTERVAL: Duration = Duration::from_millis(250);

/// The reason for which a request is not admitted.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Denied {
    #[error(
        "this node needs a token: send `Authorization: Bearer TOKEN`, or use the path /t/TOKEN; \
         {GET_A_TOKEN}"
    )]
    Missing,
    #[error("the token is unknown, or was revoked; {GET_A_TOKEN}")]
    Unknown,
    #[error(
        "the token comes from a backup, and is suspended; the user who runs the node resumes it \
         with `praline token resume {0}`"
    )]
    Suspended(String),
    #[error(
        "this chain has tokens, so this node needs one until it is restarted with `--anonymous \
         ROLE`; {GET_A_TOKEN}"
    )]
    TokensWithoutRole,
    #[error("{}", Doubt::NoMajority)]
    Unconfirmed,
    #[error(
        "clients without a token hold their whole share of the connections (`server.connections_max`); try again, or use a token"
    )]
    TooManyGuests,
}

impl Denied {
    pub(super) fn status(&self) -> StatusCode {
        match self {
            Self::Unconfirmed | Self::TooManyGuests => StatusCode::SERVICE_UNAVAILABLE,
            _ => StatusCode::UNAUTHORIZED,
        }
    }
}

/// Returns whether a path begins with a token. The path of `--rpc-endpoint` may begin with `/t`, too.
pub(super) fn is_in_path(path: &str, endpoint: Option<&str>) -> bool {
    let rest = endpoint.and_then(|own| path.strip_prefix(own.trim_end_matches('/')));
    let is_of_endpoint = rest.is_some_and(|rest| {
        let below = rest.strip_prefix('/');
        rest.is_empty() || below.is_some_and(|below| !below.starts_with(PREFIX))
    });
    path.starts_with(PATH) && !is_of_endpoint
}

/// Removes the token from a request, and returns it. A token in the path takes precedence over the header, which may be
/// meant for a proxy.
pub(crate) fn take<B>(request: &mut Request<B>, is_in_path: bool) -> Option<String> {
    let header = request.headers_mut().remove(header::AUTHORIZATION);
    if is_in_path && let Some((secret, rest)) = split_path(request.uri()) {
        *request.uri_mut() = rest;
        return Some(secret);
    }
    let (scheme, secret) = header.as_ref()?.to_str().ok()?.split_once(' ')?;
    let is_bearer = scheme.eq_ignore_ascii_case("bearer");
    is_bearer.then(|| secret.trim().to_owned())
}

fn split_path(uri: &Uri) -> Option<(String, Uri)> {
    let path = uri.path_and_query()?.as_str().strip_prefix(PATH)?;
    let (secret, rest) = path.split_at(path.find(['/', '?']).unwrap_or(path.len()));
    let rest = format!("/{}", rest.strip_prefix('/').unwrap_or(rest));
    Some((secret.to_owned(), rest.parse().ok()?))
}

/// Looks up a token with a linearizable read, so a creation or revocation on any node applies immediately. Returns
/// `None` if the chain uses no tokens: the credential is then meant for something else, such as a provider or a
/// gateway.
pub(crate) async fn grant(secret: &str, context: &Context) -> Result<Option<Grant>, Denied> {
    let backend = &context.backend;
    if !secret.starts_with(PREFIX) && backend.local().tokens().is_empty() {
        return Ok(None);
    }
    let read = timeout(CONFIRMATION_TIME, backend.read()).await;
    // With `--reads local`, the read succeeds without a majority.
    let is_confirmed = matches!(read, Ok(Ok(_))) && context.node.isolation().is_none();
    let grant = Grant::find(secret.as_bytes(), backend, is_confirmed);
    match grant {
        Some(grant) if !backend.local().is_suspended(grant.name()) => Ok(Some(grant)),
        _ if !is_confirmed => Err(Denied::Unconfirmed),
        Some(grant) => Err(Denied::Suspended(grant.name().to_owned())),
        None => Err(Denied::Unknown),
    }
}

/// Denies a token unless a majority confirms that it is still valid.
pub(super) async fn confirm(
    grant: &Grant,
    caller: &Caller,
    context: &Context,
) -> Result<(), Denied> {
    grant
        .confirm(&context.node, caller)
        .await
        .map_err(|doubt| match doubt {
            Doubt::NoMajority => Denied::Unconfirmed,
            Doubt::Revoked => Denied::Unknown,
        })
}

/// Waits until the token is revoked. Every poll checks it, so a connection starts no call after the revocation.
pub(crate) async fn revoked(grant: Option<Arc<Grant>>) {
    let Some(grant) = grant else {
        return std::future::pending().await;
    };
    let mut ticks = interval(CHECK_INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Skip);
    poll_fn(|context| {
        if grant.is_revoked() {
            return Poll::Ready(());
        }
        while ticks.poll_tick(context).is_ready() {}
        Poll::Pending
    })
    .await;
}
