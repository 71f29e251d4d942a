//! Encodes calls as one request, and decodes a result or a fault for each of them.

use super::{
    fault::{Fault, Kind, RpcFailure},
    http::{HttpResponse, TransportError},
    rpc::RpcCall,
};
use alloy::primitives::bytes::Bytes;
use praline_types::{
    memory::{BUDGET, User},
    parsed_json_bytes,
};
use reqwest::StatusCode;
use serde::Deserialize;
use serde_json::value::RawValue;
use std::fmt::Write as _;

/// The memory limit of a parsed response, bytes.
const PARSED_BYTES_MAX: usize = 512 << 20;

/// The outcome of a call in one request.
pub(crate) type Reply = Result<Box<RawValue>, Fault>;

#[derive(Deserialize)]
struct Response<'a> {
    #[serde(borrow)]
    id: Option<&'a RawValue>,
    #[serde(default, deserialize_with = "present")]
    result: Option<Box<RawValue>>,
    #[serde(borrow)]
    error: Option<&'a RawValue>,
}

/// Distinguishes the result `null` from a missing one.
fn present<'de, D: serde::Deserializer<'de>>(json: D) -> Result<Option<Box<RawValue>>, D::Error> {
    Box::deserialize(json).map(Some)
}

impl Response<'_> {
    fn id(&self) -> Option<usize> {
        self.id?.get().trim_matches('"').parse().ok()
    }

    fn reply(self) -> Option<Reply> {
        let Some(error) = self.error else {
            return self.result.map(Ok);
        };
        Some(Err(match serde_json::from_str::<RpcFailure>(error.get()) {
            Ok(error) => error.into(),
            Err(_) => Fault::new(Kind::Unknown, error.get()),
        }))
    }
}

/// Returns the JSON of a request: one call, or a list. The position of a call is its id.
pub(crate) fn body(calls: &[RpcCall], open: &[usize]) -> Bytes {
    let mut body = String::new();
    for at in open {
        let RpcCall { method, params, .. } = &calls[*at];
        let comma = if body.is_empty() { "" } else { "," };
        // Writing into a string cannot fail.
        let _ = write!(
            body,
            r#"{comma}{{"jsonrpc":"2.0","id":{at},"method":"{method}","params":{params}}}"#
        );
    }
    if open.len() > 1 {
        body = format!("[{body}]");
    }
    Bytes::from(body)
}

impl From<TransportError> for Fault {
    fn from(error: TransportError) -> Self {
        let kind = match error {
            TransportError::Connect(_) => Kind::Down,
            TransportError::Request => Kind::Denied,
            TransportError::TooLarge => Kind::Lasting,
            TransportError::Memory(shortage) => return shortage.into(),
            _ => Kind::Unknown,
        };
        Self::new(kind, error.to_string())
    }
}

/// Returns the outcome of each open call. The body counts whatever the status is.
pub(crate) fn replies(http: &HttpResponse, open: &[usize]) -> Result<Vec<Reply>, Fault> {
    if parsed_json_bytes(&http.body) > PARSED_BYTES_MAX {
        return Err(Fault::new(
            Kind::Lasting,
            "its response has too many values",
        ));
    }
    // Each result is copied out of the body.
    let _memory = BUDGET.reserve(User::Responses, http.body.len())?;
    let texts = serde_json::from_slice::<Vec<&RawValue>>(&http.body)
        .or_else(|_| serde_json::from_slice(&http.body).map(|single| vec![single]));
    // Surplus responses are dropped: a parsed one takes much more memory than its shortest JSON.
    let texts = texts.unwrap_or_default().into_iter().take(open.len());
    let mut replies: Vec<Option<Reply>> = vec![None; open.len()];
    let mut of_all = None;
    for response in texts.filter_map(|text| serde_json::from_str::<Response<'_>>(text.get()).ok()) {
        let index = open.iter().position(|at| Some(*at) == response.id());
        match (index.or((open.len() == 1).then_some(0)), response.reply()) {
            (Some(index), reply) => replies[index] = reply,
            (None, Some(Err(fault))) => of_all = Some(fault),
            (None, _) => {}
        }
    }
    let with_status = |reply: Option<Reply>| match reply {
        Some(Ok(result)) => Ok(result),
        Some(Err(fault)) => Err(by_status(http, Some(fault))),
        None => Err(by_status(http, of_all.clone())),
    };
    Ok(replies.into_iter().map(with_status).collect())
}

/// Adds what the HTTP status says to the error in the body. Other bodies, such as the page of a proxy, are not shown.
fn by_status(http: &HttpResponse, rpc_error: Option<Fault>) -> Fault {
    let code = http.status.as_u16();
    let words = rpc_error.as_ref().map(|fault| match &fault.error {
        Some(error) => format!(" ({})", error.message),
        None => format!(" ({})", fault.reason),
    });
    let status = format!(
        "it responds with HTTP status {code}{}",
        words.unwrap_or_default()
    );
    let is_limit = rpc_error
        .as_ref()
        .is_some_and(|fault| fault.kind == Kind::Limit);
    let check = |kind, what| Fault::new(kind, format!("{status}; check {what}"));
    let fault = match (code, rpc_error) {
        (401, _) => check(Kind::Denied, "the key in the URL or the headers"),
        (407, _) => check(Kind::Denied, "the user and password in the proxy's URL"),
        (402 | 403, _) if !is_limit => check(Kind::Lasting, "the key in the URL or the headers"),
        (300..=399 | 404 | 405, None) => check(Kind::Lasting, "the URL's path"),
        (429, _) => Fault::new(Kind::Limit, status),
        // A gateway's error is an outage, and never the result of the call, however often it repeats.
        (502..=504, Some(fault)) if fault.kind == Kind::Unknown => {
            Fault::new(Kind::Unknown, status)
        }
        (_, Some(rpc_error)) => rpc_error,
        (413, None) => Fault::new(Kind::Lasting, status),
        _ if http.status == StatusCode::OK => Fault::new(
            Kind::Unknown,
            "its response is incomplete, or is not JSON-RPC",
        ),
        _ => Fault::new(Kind::Unknown, status),
    };
    Fault {
        after: http.retry_after,
        ..fault
    }
}
