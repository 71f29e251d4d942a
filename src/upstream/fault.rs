//! Classifies the reasons for which a call has no result.
//!
//! *Invariant.* Known codes and phrases only tune the backoff. An unrecognized error is treated as transient.

use praline_types::memory::Shortage;
use serde::Deserialize;
use serde_json::value::RawValue;
use std::time::Duration;

/// The code of a call that has reverted (EIP-1474).
const REVERTED: i64 = 3;
/// The code "limit exceeded" of EIP-1474, which providers use for both rates and sizes.
pub(crate) const LIMIT_EXCEEDED: i64 = -32005;
/// The codes of an unknown method and of invalid parameters.
const INVALID_CALL: [i64; 2] = [-32601, -32602];
/// The codes and phrases of Alchemy, Infura, `QuickNode`, Cloudflare and public nodes that request a pause.
const LIMIT_CODES: [i64; 6] = [429, LIMIT_EXCEEDED, -32007, -32012, -32016, -32055];
const LIMIT: &[&str] = &[
    "rate limit",
    "rate exceeded",
    "too many requests",
    "compute units",
    "request count exceeded",
    "request limit",
    "credits limited",
    "throughput",
    "limit exceeded",
    "concurrent requests",
    "try retry",
];
/// Phrases of nodes that lack a block.
pub(crate) const NO_BLOCK: &[&str] = &[
    "header not found",
    "unknown block",
    "block not found",
    "header for hash not found",
    "hash is not currently canonical",
    "beyond current head",
];
/// Phrases of nodes that have dropped a state.
pub(crate) const NO_STATE: &[&str] = &[
    "missing trie node",
    "not available",
    "no state available",
    "state unavailable",
    "pruned",
    "distance to target block",
    "historical state",
    "state histories",
    "old block",
    "archive",
];
/// Phrases about a response that is too large.
const TOO_LARGE: &[&str] = &[
    "results",
    "response size",
    "block range",
    "blocks range",
    "too large",
];

/// The error object of JSON-RPC.
#[derive(Clone, Debug, Deserialize)]
pub(crate) struct RpcFailure {
    #[serde(default)]
    pub(crate) code: i64,
    #[serde(default)]
    pub(crate) message: String,
    pub(crate) data: Option<Box<RawValue>>,
}

/// The class of a fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    /// The server is unreachable.
    Down,
    /// The server rejects the credentials.
    Denied,
    /// The same request would fail again.
    Lasting,
    /// The provider requests a pause.
    Limit,
    /// The server lacks a block or a state. Behind a load balancer, another one may have it.
    Behind,
    /// The request timed out.
    Slow,
    /// The error is not recognized.
    Unknown,
}

/// The reason for which a call has no result.
#[derive(Clone, Debug)]
pub(crate) struct Fault {
    pub(crate) kind: Kind,
    /// The message, which may contain keys.
    pub(crate) reason: String,
    /// The server's own error.
    pub(crate) error: Option<RpcFailure>,
    /// The pause that the server requests.
    pub(crate) after: Option<Duration>,
}

impl Fault {
    /// Returns whether the server itself has turned the call down, and would do so again.
    pub(crate) fn is_answer(&self) -> bool {
        matches!(self.kind, Kind::Lasting | Kind::Denied)
            || (self.kind != Kind::Limit && self.error.is_some())
    }

    pub(crate) fn new(kind: Kind, reason: impl Into<String>) -> Self {
        Self {
            kind,
            reason: reason.into(),
            error: None,
            after: None,
        }
    }
}

/// Returns whether a message has one of some phrases.
pub(crate) fn says(message: &str, phrases: &[&str]) -> bool {
    #[cfg(test)]
    if crate::tests::simulated::IGNORES_PHRASES.get() {
        return false;
    }
    let words = message.to_lowercase();
    phrases.iter().any(|known| words.contains(known))
}

impl From<Shortage> for Fault {
    /// The call counts as refused, so a search continues with smaller pages, and the server does
    /// not count as failing.
    fn from(shortage: Shortage) -> Self {
        let error = RpcFailure {
            code: LIMIT_EXCEEDED,
            message: shortage.to_string(),
            data: None,
        };
        Self {
            error: Some(error),
            ..Self::new(Kind::Lasting, shortage.to_string())
        }
    }
}

impl From<RpcFailure> for Fault {
    fn from(error: RpcFailure) -> Self {
        let has = |phrases| says(&error.message, phrases);
        // The reason of a revert is a contract's text, and may have any of the phrases.
        let is_too_large = has(TOO_LARGE) && !has(NO_BLOCK);
        let kind = if error.code == REVERTED || has(&["revert"]) || is_too_large {
            Kind::Lasting
        } else if LIMIT_CODES.contains(&error.code) || has(LIMIT) {
            Kind::Limit
        } else if has(NO_BLOCK) {
            Kind::Behind
        } else if INVALID_CALL.contains(&error.code) {
            Kind::Lasting
        } else if has(NO_STATE) {
            Kind::Behind
        } else {
            Kind::Unknown
        };
        let reason = match kind {
            Kind::Limit => format!("it limits requests: {}", error.message),
            _ => error.message.clone(),
        };
        Self {
            error: Some(error),
            ..Self::new(kind, reason)
        }
    }
}
