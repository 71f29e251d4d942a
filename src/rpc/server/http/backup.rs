//! Serves `GET /backup`: the whole chain as a stream (`praline_replica::backup`), for `praline backup`.
//!
//! *Safety.* A backup contains the whole chain and reads all of it from disk, so it needs admin permission (see
//! [`Policy`](crate::context::access::Policy)). Web pages are denied, including any request whose `Host` may be a
//! rebound name. Concurrent backups are limited, and a client that does not read is disconnected.
//!
//! *Invariant.* Memory holds a few chunks of at most 1 MiB, independent of the chain's size and the client's speed.

use super::{
    client::{host, is_browser},
    parts::Parts,
};
use crate::{
    context::{access::Access, caller::Caller},
    server::shared::Shared,
};
use http_body_util::Either;
use hyper::{
    HeaderMap, Response, StatusCode,
    body::{Body, Bytes, Frame},
    header::{self, HeaderValue},
};
use praline_replica::backup;
use std::{
    io,
    pin::Pin,
    sync::Arc,
    task::{Context as TaskContext, Poll},
};
use tokio::sync::{OwnedSemaphorePermit, mpsc};

/// The maximum number of chunks buffered for the client.
const WAITING_MAX: usize = 4;

const OCTETS: HeaderValue = HeaderValue::from_static("application/octet-stream");

/// The body of a response.
pub(super) type ResponseBody = Either<Parts, Either<Pieces, hyper::body::Incoming>>;

/// A stream of chunks. Dropping it stops the reading.
#[derive(Debug)]
pub(crate) struct Pieces {
    pieces: mpsc::Receiver<io::Result<Vec<u8>>>,
    _permit: OwnedSemaphorePermit,
}

impl Body for Pieces {
    type Data = Bytes;
    type Error = io::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut TaskContext<'_>,
    ) -> Poll<Option<io::Result<Frame<Bytes>>>> {
        let piece = self.pieces.poll_recv(context);
        piece.map(|piece| piece.map(|piece| piece.map(|bytes| Frame::data(bytes.into()))))
    }
}

/// Serves `GET /backup`. An error has a status and a message.
pub(super) async fn respond(
    headers: &HeaderMap,
    caller: &Caller,
    shared: &Arc<Shared>,
) -> Result<Response<ResponseBody>, (StatusCode, String)> {
    // A page with a rebound name sends no `Origin` here.
    let is_named = shared.hosts.is_own(host(headers));
    let policy = shared.main().node.policy();
    // A page that could read the response is recognized by its `Origin` or its host name. An image request over plain
    // HTTP has neither. Its page cannot read the response, but would still start a backup, so it is recognized by
    // `User-Agent`, which it cannot change.
    let has_token = caller.grant.is_some();
    let may_be_page = !has_token && (is_browser(headers) || !is_named);
    if may_be_page || policy.check("a backup", Access::Admin, caller).is_err() {
        let message = if policy.is_restricted() && !may_be_page {
            "A backup needs a token of the role `admin`, or `praline backup` run by the node's user."
        } else if is_named || has_token {
            "A backup is for programs on the node's own machine: run `praline backup` there or with a token of the role \
             `admin`, or start the node with `--allow-remote-admin`."
        } else {
            "A backup is not given to a name that may be a web page's: use the node's address, or name it with \
             `--allowed-hosts`."
        };
        return Err((StatusCode::FORBIDDEN, message.to_owned()));
    }
    let Ok(permit) = Arc::clone(&shared.backups).try_acquire_owned() else {
        let message =
            "Other backups of this node are running (`server.backups_max`); try again later.";
        return Err((StatusCode::SERVICE_UNAVAILABLE, message.to_owned()));
    };
    let context = shared.main();
    // The read includes every write that was acknowledged before this request.
    let chain = context.backend.read().await;
    let chain = chain.map_err(|error| (StatusCode::SERVICE_UNAVAILABLE, error.to_string()))?;
    let archive = Arc::clone(context.backend.archive());
    let limit = context.node.limits().send;
    let cluster = Some(context.backend.cluster_id().unwrap_or_default());
    let chains = context.backend.chains();
    let make = move || {
        let snapshot = match chains {
            Some(chains) => chains.snapshot()?,
            None => archive.swept_snapshot()?,
        };
        backup::backup(&snapshot, chain.configured_spec(), cluster)
    };
    let made = tokio::task::spawn_blocking(make).await;
    let internal = |error: String| (StatusCode::INTERNAL_SERVER_ERROR, error);
    let source = made
        .map_err(|error| internal(error.to_string()))?
        .map_err(|error| internal(error.to_string()))?;
    let (sender, pieces) = mpsc::channel(WAITING_MAX);
    let runtime = tokio::runtime::Handle::current();
    tokio::task::spawn_blocking(move || {
        for piece in source {
            let sent = runtime.block_on(tokio::time::timeout(limit, sender.send(piece)));
            // The client has disconnected, or does not read.
            if !matches!(sent, Ok(Ok(()))) {
                break;
            }
        }
    });
    let mut response = Response::new(Either::Right(Either::Left(Pieces {
        pieces,
        _permit: permit,
    })));
    let headers = response.headers_mut();
    headers.insert(header::CONTENT_TYPE, OCTETS);
    Ok(response)
}
