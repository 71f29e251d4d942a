//! Reads the envelopes of JSON-RPC 2.0 (<https://www.jsonrpc.org/specification>) and writes notifications.
//!
//! An id is kept as text, so that negative, fractional and huge ids return unchanged. jsonrpsee's `Id`, and so its
//! `Request`, cannot hold them. Methods, parameters and sockets do not belong here.

use super::{error::RpcError, format::Json, limits::Limits, raw::Raw};
use serde::{
    Deserialize, Deserializer,
    de::{SeqAccess, Visitor},
};
use serde_json::error::Category;
use std::{borrow::Cow, cell::Cell, fmt};

/// A call, borrowed from its message.
#[derive(Debug)]
pub(crate) struct Request<'a> {
    /// The id as JSON text; `None` for a notification, which gets no response.
    pub(crate) id: Option<&'a str>,
    /// The method's name.
    pub(crate) method: Cow<'a, str>,
    /// The parameters as JSON text, if there are any.
    pub(crate) params: Option<&'a str>,
}

/// An invalid call.
#[derive(Debug)]
pub(crate) struct Malformed<'a> {
    /// The id, if it is readable.
    pub(crate) id: Option<&'a str>,
    /// The error.
    pub(crate) error: RpcError,
}

/// The content of a message.
#[derive(Debug)]
pub(crate) enum Message<'a> {
    /// One call.
    Single(Result<Request<'a>, Malformed<'a>>),
    /// Several calls with one response. They may wait for minutes, and a parsed call needs many times the memory of its
    /// text, so [`entry`] parses each one only when it is about to run.
    Batch(Vec<&'a str>),
}

/// The fields of a request, unchecked.
#[derive(Deserialize)]
struct Envelope<'a> {
    #[serde(borrow, default, deserialize_with = "present")]
    jsonrpc: Option<Raw<'a>>,
    #[serde(borrow, default, deserialize_with = "present")]
    id: Option<Raw<'a>>,
    #[serde(borrow, default, deserialize_with = "present")]
    method: Option<Raw<'a>>,
    #[serde(borrow, default, deserialize_with = "present")]
    params: Option<Raw<'a>>,
}

/// Distinguishes `null` from a missing field.
fn present<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Raw<'de>>, D::Error> {
    Raw::deserialize(deserializer).map(Some)
}

/// Reads a message. An error concerns the whole message and has the id `null`.
pub(crate) fn parse<'a>(message: &'a [u8], limits: &Limits) -> Result<Message<'a>, RpcError> {
    let text = std::str::from_utf8(message)
        .map_err(|_| RpcError::parse("the message is not UTF-8 text"))?
        .trim_start_matches([' ', '\t', '\r', '\n']);
    if !text.starts_with('[') {
        return match parse_request(text, limits.id_bytes) {
            Err(malformed) if malformed.error.is_parse_error() => Err(malformed.error),
            request => Ok(Message::Single(request)),
        };
    }
    let entries = entries(text, limits.batch_calls)?;
    if entries.is_empty() {
        return Err(RpcError::invalid_request("empty batch"));
    }
    Ok(Message::Batch(entries))
}

/// Reads a call of a batch.
pub(crate) fn entry<'a>(text: &'a str, limits: &Limits) -> Result<Request<'a>, Malformed<'a>> {
    parse_request(text, limits.id_bytes)
}

/// Parses the calls of a batch lazily. Boxing hides the closure, which the compiler cannot handle in a future that must
/// be `Send`.
pub(crate) fn in_turn<'a>(
    texts: Vec<&'a str>,
    limits: &'a Limits,
) -> Box<dyn Iterator<Item = Result<Request<'a>, Malformed<'a>>> + Send + 'a> {
    Box::new(texts.into_iter().map(|text| entry(text, limits)))
}

/// Divides a batch into its calls.
fn entries(text: &str, max: usize) -> Result<Vec<&str>, RpcError> {
    let entries = list(text, max).map_err(|error| syntax_error(&error))?;
    entries.ok_or_else(|| {
        RpcError::invalid_request(format!(
            "batch too large: more than {max} calls (`server.batch_calls_max`)"
        ))
    })
}

/// Reads a list; `None` if it has more than `max` entries.
pub(crate) fn list(text: &str, max: usize) -> Result<Option<Vec<&str>>, serde_json::Error> {
    let is_too_large = Cell::new(false);
    let mut json = serde_json::Deserializer::from_str(text);
    let entries = json.deserialize_seq(Entries {
        max,
        is_too_large: &is_too_large,
    });
    if is_too_large.get() {
        return Ok(None);
    }
    let entries = entries?;
    json.end()?;
    Ok(Some(entries))
}

/// Reads a list with a limited number of entries.
struct Entries<'c> {
    max: usize,
    is_too_large: &'c Cell<bool>,
}

impl<'de> Visitor<'de> for Entries<'_> {
    type Value = Vec<&'de str>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a list")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<Self::Value, A::Error> {
        let mut entries = Vec::new();
        while let Some(Raw(entry)) = list.next_element()? {
            if entries.len() == self.max {
                self.is_too_large.set(true);
                return Ok(entries);
            }
            entries.push(entry);
        }
        Ok(entries)
    }
}

fn parse_request(text: &str, id_max: usize) -> Result<Request<'_>, Malformed<'_>> {
    if text.is_empty() {
        return Err(Malformed {
            id: None,
            error: RpcError::parse("the message is empty"),
        });
    }
    let envelope: Envelope<'_> = serde_json::from_str(text).map_err(|e| Malformed {
        id: None,
        error: match e.classify() {
            Category::Data => RpcError::invalid_request("invalid request"),
            _ => syntax_error(&e),
        },
    })?;
    // A notification must have `jsonrpc`. A call with neither `id` nor `jsonrpc` was probably typed by hand, so respond
    // to it.
    let is_notification = envelope.id.is_none() && envelope.jsonrpc.is_some();
    let id = envelope.id.map_or("null", |Raw(id)| id);
    let id = (!is_notification).then_some(id);
    let invalid = |id, message: &str| Malformed {
        id,
        error: RpcError::invalid_request(message.to_owned()),
    };
    if id.is_some_and(|id| id.starts_with(['{', '[', 't', 'f'])) {
        return Err(invalid(
            None,
            "invalid request: the id must be a string, a number or null",
        ));
    }
    // Every response echoes the id, even the error for an oversized response, so its length must be limited.
    if id.is_some_and(|id| id.len() > id_max) {
        return Err(invalid(
            None,
            &format!(
                "invalid request: the id must have at most {id_max} bytes (`server.id_bytes_max`)"
            ),
        ));
    }
    if envelope
        .jsonrpc
        .is_some_and(|Raw(version)| version != r#""2.0""#)
    {
        return Err(invalid(id, r#"invalid request: "jsonrpc" must be "2.0""#));
    }
    let Some(method) = envelope.method.and_then(|Raw(method)| string(method)) else {
        return Err(invalid(id, r#"invalid request: "method" must be a string"#));
    };
    Ok(Request {
        id,
        method,
        params: envelope.params.map(|Raw(params)| params),
    })
}

/// Returns the text of a JSON string, borrowed unless it has escapes.
pub(crate) fn string(json: &str) -> Option<Cow<'_, str>> {
    let inner = json.strip_prefix('"')?.strip_suffix('"')?;
    if inner.contains('\\') {
        serde_json::from_str(json).ok().map(Cow::Owned)
    } else {
        Some(Cow::Borrowed(inner))
    }
}

/// Returns whether a message is a single call of a method with this prefix.
pub(crate) fn is_call_of(message: &[u8], prefix: &str, limits: &Limits) -> bool {
    match parse(message, limits) {
        Ok(Message::Single(Ok(request))) => request.method.starts_with(prefix),
        _ => false,
    }
}

fn syntax_error(error: &serde_json::Error) -> RpcError {
    RpcError::parse(error.to_string())
}

/// Appends one event of a subscription, in geth's form.
pub(crate) fn write_notification(out: &mut Vec<u8>, subscription: &str, event: &Json) {
    out.extend_from_slice(
        br#"{"jsonrpc":"2.0","method":"eth_subscription","params":{"subscription":""#,
    );
    out.extend_from_slice(subscription.as_bytes());
    out.extend_from_slice(br#"","result":"#);
    out.extend_from_slice(event.as_bytes());
    out.extend_from_slice(b"}}");
}

#[cfg(test)]
mod tests;
