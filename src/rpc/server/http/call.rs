//! Reads the body of a `POST`, and passes it to an endpoint.

use super::{
    parts::Parts,
    response::{JSON, TEXT, crowded, parts, plain, text, with_fault},
};
use crate::{
    context::{attempt::Attempt, caller::Caller},
    endpoint::Endpoint,
    protocol::limits::Limits,
    server::{
        fence::ticket_of,
        gateway::wire::{self, Ticket},
        incoming::{self, Room, SPEED_INTERVAL},
        shared::{Link, Shared},
    },
};
use http_body_util::{BodyExt as _, LengthLimitError, Limited};
use hyper::{
    Request, Response, StatusCode,
    body::{Body as _, Bytes, Incoming},
    header::{CONNECTION, HeaderValue},
};
use praline_types::memory::Shortage;
use std::{sync::Arc, time::Duration};
use tokio::time::timeout;

/// The header that is the same in all attempts of a proxy or a client.
pub(crate) const IDEMPOTENCY_KEY: &str = "idempotency-key";
/// The time for which the rest of a refused body is read.
const DISCARD_LIMIT: Duration = Duration::from_secs(10);
/// The pause in such a body after which its connection is closed.
const DISCARD_PAUSE_MAX: Duration = Duration::from_millis(500);

/// Responds to a JSON-RPC message.
pub(super) async fn respond(
    request: Request<Incoming>,
    endpoint: &Endpoint,
    caller: &Caller,
    shared: &Shared,
    link: &Link,
) -> Response<Parts> {
    let limits = endpoint.node().limits();
    let memory = shared.incoming(caller);
    let key = request.headers().get(IDEMPOTENCY_KEY);
    let key = key.map(HeaderValue::as_bytes).filter(|key| !key.is_empty());
    // A token that this member cannot confirm gets status 503, too.
    let may_move =
        (caller.is_forwarded || caller.grant.is_some()) && endpoint.node().peers().is_some();
    let ticket = ticket_of(&request);
    let attempt = (key.is_some() || may_move).then(|| {
        Arc::new(if request.headers().contains_key(wire::CLUSTER) {
            Attempt::of_gateway(key, ticket.last_repeated.is_some(), None)
        } else {
            Attempt::new(key)
        })
    });
    let (body, _room) = match read_body(request.into_body(), memory, limits).await {
        Ok(whole) => whole,
        Err(response) => return response,
    };
    let Some(attempt) = attempt else {
        return respond_to(&body, endpoint, caller, link).await;
    };
    let caller = Caller {
        attempt: Some(Arc::clone(&attempt)),
        ..caller.clone()
    };
    let mut response = Box::pin(respond_to(&body, endpoint, &caller, link)).await;
    if attempt.asks_for_repetition() {
        *response.status_mut() = StatusCode::SERVICE_UNAVAILABLE;
        if attempt.may_have_effect() {
            response.headers_mut().insert(wire::MAY_HAPPEN, 1.into());
        }
    }
    pass_on_if_faulty(&mut response, ticket, endpoint);
    response
}

/// Lets a gateway try another member instead of returning this one's injected status, in the moment
/// before its probe sees the fault.
pub(super) fn pass_on_if_faulty(
    response: &mut Response<Parts>,
    ticket: Ticket,
    endpoint: &Endpoint,
) {
    let can_move = ticket.can_move && endpoint.is_replicated();
    if can_move && response.headers_mut().remove(wire::INJECTED).is_some() {
        *response.status_mut() = StatusCode::SERVICE_UNAVAILABLE;
    }
}

/// Responds to a message that was read.
pub(super) async fn respond_to(
    body: &[u8],
    endpoint: &Endpoint,
    caller: &Caller,
    link: &Link,
) -> Response<Parts> {
    if !link.slot.activate() {
        return crowded();
    }
    let limits = &endpoint.node().limits();
    let response = match endpoint.admit(body).await {
        Ok(()) => {
            let reply = endpoint.dispatch(body, caller).await.unwrap_or_default();
            let status = reply.status;
            let parts = parts(reply, limits, caller);
            with_fault(
                plain(StatusCode::OK, Bytes::new(), Some(JSON)).map(|_| parts),
                status,
            )
        }
        Err(rejected) => rejected.into(),
    };
    link.slot.park();
    response
}

/// Why a body could not be read.
enum Unread {
    TooLarge,
    Broken,
    /// The body arrived slowly, and other requests needed its memory.
    Evicted,
    /// The process lacks the memory for it.
    Short(Shortage),
}

/// A complete body with its memory.
type ReservedBody = (Vec<u8>, Room);

/// Reads a complete body into `memory`, or returns the error response.
pub(in crate::server) async fn read_body(
    mut body: Incoming,
    memory: &incoming::Incoming,
    limits: &Limits,
) -> Result<ReservedBody, Response<Parts>> {
    let limit = limits.request_bytes;
    let received = timeout(limits.idle, receive(&mut body, limit, memory)).await;
    match received {
        Ok(Ok(whole)) => Ok(whole),
        Ok(Err(Unread::TooLarge)) => {
            let message =
                format!("The request is larger than {limit} bytes (`server.request_bytes_max`).\n");
            Err(refuse_body(body, StatusCode::PAYLOAD_TOO_LARGE, message))
        }
        Ok(Err(Unread::Short(shortage))) => {
            let message = format!("The request was not read, because {shortage}.\n");
            Err(refuse_body(body, StatusCode::SERVICE_UNAVAILABLE, message))
        }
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

/// Refuses a body, and discards its rest for a while. Many clients read only after they have sent everything, and would
/// see a broken pipe instead of the response.
fn refuse_body(mut body: Incoming, status: StatusCode, message: String) -> Response<Parts> {
    tokio::spawn(timeout(DISCARD_LIMIT, async move {
        while let Ok(Some(Ok(_))) = timeout(DISCARD_PAUSE_MAX, body.frame()).await {}
    }));
    let mut response = plain(status, message.into(), Some(TEXT));
    let close = HeaderValue::from_static("close");
    response.headers_mut().insert(CONNECTION, close);
    response
}

/// Reads a body, and waits for its memory.
async fn receive(
    body: &mut Incoming,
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
            whole.add(&data).await.map_err(Unread::Short)?;
        }
        if !body.is_end_stream() && whole.is_overdue() {
            return Err(Unread::Evicted);
        }
    }
}
