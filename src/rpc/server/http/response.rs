//! Builds HTTP responses.

use super::parts::Parts;
use crate::{
    context::caller::Caller,
    endpoint::layer::Rejected,
    protocol::{
        limits::Limits,
        response::{Reply, ResponseMemory},
    },
    server::gateway::wire,
};
use hyper::{
    Response, StatusCode,
    body::Bytes,
    header::{self, HeaderValue},
};

pub(crate) const JSON: HeaderValue = HeaderValue::from_static("application/json");

pub(super) const TEXT: HeaderValue = HeaderValue::from_static("text/plain; charset=utf-8");

pub(crate) fn text(status: StatusCode, message: &'static str) -> Response<Parts> {
    plain(status, Bytes::from_static(message.as_bytes()), Some(TEXT))
}

pub(crate) fn plain(status: StatusCode, body: Bytes, kind: Option<HeaderValue>) -> Response<Parts> {
    let mut response = Response::new(Parts::from(body));
    *response.status_mut() = status;
    if let Some(kind) = kind {
        response.headers_mut().insert(header::CONTENT_TYPE, kind);
    }
    response
}

/// Converts a reply to a response body. A slow reader must not hold memory that other responses need.
pub(super) fn parts(reply: Reply, limits: &Limits, caller: &Caller) -> Parts {
    let parts: Parts = reply.into_pieces().map(Bytes::from_owner).collect();
    parts.within(limits.send, &caller.quota.responses)
}

/// Returns a body that is not of JSON-RPC, with its type. It may be large, so its memory is reserved until it is sent.
pub(super) fn reserved(
    status: StatusCode,
    (kind, body): (HeaderValue, Vec<u8>),
    limits: &Limits,
    caller: &Caller,
) -> Response<Parts> {
    let memory = ResponseMemory::new(&caller.quota.responses, usize::MAX);
    if memory.take(body.len()).is_err() {
        return text(
            StatusCode::SERVICE_UNAVAILABLE,
            "Too many answers are unread (`server.answer_bytes_max`); try again.\n",
        );
    }
    let parts = parts(Reply::text(body).holding(memory), limits, caller);
    plain(status, Bytes::new(), Some(kind)).map(|_| parts)
}

/// Returns the response for a client that was evicted while it sent its request.
pub(crate) fn crowded() -> Response<Parts> {
    text(
        StatusCode::SERVICE_UNAVAILABLE,
        "There are too many connections (`server.connections_max`).\n",
    )
}

/// Gives a response the status of an injected fault.
pub(super) fn with_fault(mut response: Response<Parts>, status: Option<u16>) -> Response<Parts> {
    if let Some(status) = status {
        response.headers_mut().insert(wire::INJECTED, 1.into());
        *response.status_mut() =
            StatusCode::from_u16(status).unwrap_or(StatusCode::SERVICE_UNAVAILABLE);
    }
    if response.status() == StatusCode::TOO_MANY_REQUESTS {
        let headers = response.headers_mut();
        headers.insert(header::RETRY_AFTER, HeaderValue::from_static("1"));
        let exposed = HeaderValue::from_name(header::RETRY_AFTER);
        headers.insert(header::ACCESS_CONTROL_EXPOSE_HEADERS, exposed);
    }
    response
}

impl From<Rejected> for Response<Parts> {
    fn from(Rejected { status, source }: Rejected) -> Self {
        let body = format!("Injected fault ({source}).\n");
        with_fault(plain(StatusCode::OK, body.into(), Some(TEXT)), Some(status))
    }
}
