//! Reads the token of a request, from `Authorization: Bearer TOKEN` or from a path that begins with `/t/TOKEN`.
//!
//! *Invariant.* The token leaves the request before anything else reads the path, so no error or log can repeat it.

use crate::context::{Context, caller::Grant};
use hyper::{Request, StatusCode, Uri, header};
use praline_chain::tokens::PREFIX;
use std::{future::poll_fn, sync::Arc, task::Poll, time::Duration};
use tokio::time::{MissedTickBehavior, interval, timeout};

/// The beginning of a path with a token.
pub(super) const PATH: &str = "/t/";
/// The time for a majority to confirm that this node knows all tokens. Without a majority, admins still need the node.
const CONFIRMATION_TIME: Duration = Duration::from_secs(1);
/// The interval at which the token of a silent connection is checked.
const CHECK_INTERVAL: Duration = Duration::from_millis(250);

/// The reason for which a request is not admitted.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Denied {
    #[error(
        "this node needs a token: send `Authorization: Bearer TOKEN`, or use the path /t/TOKEN"
    )]
    Missing,
    #[error("the token is unknown, or was revoked")]
    Unknown,
    #[error(
        "this node does not know the token, and cannot ask a majority of the cluster; try again"
    )]
    Unconfirmed,
}

impl Denied {
    pub(super) fn status(&self) -> StatusCode {
        match self {
            Self::Missing | Self::Unknown => StatusCode::UNAUTHORIZED,
            Self::Unconfirmed => StatusCode::SERVICE_UNAVAILABLE,
        }
    }
}

/// Removes the token from a request, and returns it. One in the path precedes the header, which may be a proxy's.
pub(crate) fn take<B>(request: &mut Request<B>) -> Option<String> {
    let header = request.headers_mut().remove(header::AUTHORIZATION);
    if let Some((secret, rest)) = split_path(request.uri()) {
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

/// Finds a token as the cluster knows it now, so a creation or revocation at any node counts at once. `None`: the chain
/// uses no tokens, and this is the credential of something else, as clients of a provider or a gateway send one.
pub(crate) async fn grant(secret: &str, context: &Context) -> Result<Option<Grant>, Denied> {
    let backend = &context.backend;
    if !secret.starts_with(PREFIX) && backend.local().tokens().is_empty() {
        return Ok(None);
    }
    let read = timeout(CONFIRMATION_TIME, backend.read()).await;
    match (Grant::find(secret.as_bytes(), backend), read) {
        (Some(grant), _) => Ok(Some(grant)),
        (None, Ok(Ok(_))) => Err(Denied::Unknown),
        (None, _) => Err(Denied::Unconfirmed),
    }
}

/// Waits until the token is revoked. Each poll checks it, so a connection begins no call after that.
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
