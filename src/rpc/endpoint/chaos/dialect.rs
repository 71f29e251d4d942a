//! Formats a chaos URL's errors as real providers do. Clients match these statuses, codes and messages to decide on
//! a retry, and parse block ranges from them.

use super::Dialect;
use crate::protocol::error::RpcError;
use serde_json::json;

/// Why a provider fails a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ProviderError {
    /// A backend has failed.
    Unavailable,
    /// No backend has responded in time.
    Timeout,
    /// The client has exceeded the rate limit.
    RateLimit,
    /// A batch has too many calls.
    Batch { max: u64 },
    /// A log query covers too many blocks.
    Range { max: u64, from: u64, to: u64 },
    /// A log query has too many results. `from..=to` is a narrower range that fits, unless a single block exceeds the
    /// limit.
    Results { max: u64, from: u64, to: u64 },
}

impl Dialect {
    /// Returns whether a search for logs exceeds a range limit. geth limits `to - from`, so it serves one block more.
    pub(super) fn exceeds_range(self, from: u64, to: u64, max: u64) -> bool {
        let distance = to.saturating_sub(from);
        match self {
            Self::Geth => distance > max,
            Self::Alchemy | Self::Infura => distance >= max,
        }
    }

    /// Returns the error in this provider's format.
    pub(super) fn error(self, reason: ProviderError) -> RpcError {
        let plain = |status, code, message: &str| RpcError::imitated(status, code, message, None);
        match (reason, self) {
            (ProviderError::Unavailable, Self::Alchemy) => {
                plain(503, -32001, "Unable to complete request at this time.")
            }
            (ProviderError::Unavailable, _) => {
                plain(503, -32603, "service temporarily unavailable")
            }
            (ProviderError::Timeout, _) => plain(504, -32002, "request timed out"),
            (ProviderError::RateLimit, Self::Geth) => plain(429, -32005, "rate limit exceeded"),
            (ProviderError::RateLimit, Self::Alchemy) => {
                let message = "Your app has exceeded its compute units per second capacity.";
                plain(429, 429, message)
            }
            (ProviderError::RateLimit, Self::Infura) => {
                let details = "You have surpassed your allowed throughput limit.";
                plain(429, 429, "Too Many Requests")
                    .with_members(json!({"event": -33200, "details": details}))
            }
            (ProviderError::Batch { .. }, _) => plain(200, -32600, "batch too large"),
            (ProviderError::Range { max, .. }, Self::Geth) => {
                plain(200, -32602, &format!("exceed maximum block range {max}"))
            }
            (ProviderError::Range { max, from, .. }, Self::Alchemy) => {
                let to = from.saturating_add(max - 1);
                let message = format!(
                    "Under the Free tier plan, you can make eth_getLogs requests with up to a {max} block range. \
                     Based on your parameters, this block range should work: [{from:#x}, {to:#x}]."
                );
                plain(400, -32600, &message)
            }
            (ProviderError::Range { max, from, to }, Self::Infura) => {
                let blocks = (to - from).saturating_add(1);
                plain(
                    200,
                    -32602,
                    &format!("range {blocks} exceeds limit of {max}"),
                )
            }
            (ProviderError::Results { max, .. }, Self::Geth) => plain(
                200,
                -32005,
                &format!("query returned more than {max} results"),
            ),
            (ProviderError::Results { from, to, .. }, Self::Alchemy) => {
                let message = format!(
                    "Log response size exceeded. Based on your parameters and the response size limit, \
                     this block range should work: [{from:#x}, {to:#x}]"
                );
                plain(400, -32602, &message)
            }
            (ProviderError::Results { max, from, to }, Self::Infura) => {
                let (from, to) = (format!("{from:#X}"), format!("{to:#X}"));
                let message = format!(
                    "query returned more than {max} results. Try with this block range [{from}, {to}]."
                );
                let data = json!({"from": from, "limit": max, "to": to});
                RpcError::imitated(200, -32005, &message, Some(data))
            }
        }
    }
}
