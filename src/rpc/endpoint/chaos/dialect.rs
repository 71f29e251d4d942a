//! Words the refusals of a provider as real ones do. Clients match these statuses, codes and texts to decide on a
//! retry, and read ranges of blocks from them.

use super::Dialect;
use crate::protocol::error::RpcError;
use serde_json::json;

/// The reason for which a provider refuses a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Refusal {
    /// A backend has failed.
    Unavailable,
    /// No backend has answered.
    Timeout,
    /// The client has sent more calls in this second than it may.
    RateLimit { per_second: u64, calls: u64 },
    /// A batch has too many calls.
    Batch { max: u64 },
    /// A search for logs has too many blocks.
    Range { max: u64, from: u64, to: u64 },
    /// A search has found too many logs. The blocks `from` to `to` have fewer, unless one block has too many.
    Results { max: u64, from: u64, to: u64 },
}

impl Dialect {
    /// Returns a refusal in this provider's form.
    pub(super) fn error(self, refusal: Refusal) -> RpcError {
        let plain = |status, code, message: &str| RpcError::imitated(status, code, message, None);
        match (refusal, self) {
            (Refusal::Unavailable, Self::Alchemy) => {
                plain(503, -32001, "Unable to complete request at this time.")
            }
            (Refusal::Unavailable, _) => plain(503, -32603, "service temporarily unavailable"),
            (Refusal::Timeout, _) => plain(504, -32002, "request timed out"),
            (Refusal::RateLimit { .. }, Self::Geth) => plain(429, -32005, "rate limit exceeded"),
            (Refusal::RateLimit { .. }, Self::Alchemy) => {
                let message = "Your app has exceeded its compute units per second capacity.";
                plain(429, 429, message)
            }
            (Refusal::RateLimit { per_second, calls }, Self::Infura) => {
                // Infura's manual has no `rate` around these, but its servers do.
                let rate =
                    json!({"allowed_rps": per_second, "backoff_seconds": 1, "current_rps": calls});
                let data = json!({"rate": rate, "see": "https://infura.io/dashboard"});
                RpcError::imitated(429, -32005, "project ID request rate exceeded", Some(data))
            }
            (Refusal::Batch { .. }, _) => plain(200, -32600, "batch too large"),
            (Refusal::Range { max, .. }, Self::Geth) => {
                plain(200, -32602, &format!("exceed maximum block range {max}"))
            }
            (Refusal::Range { max, from, .. }, Self::Alchemy) => {
                let to = from.saturating_add(max - 1);
                let message = format!(
                    "Under the Free tier plan, you can make eth_getLogs requests with up to a {max} block range. \
                     Based on your parameters, this block range should work: [{from:#x}, {to:#x}]."
                );
                plain(400, -32600, &message)
            }
            (Refusal::Range { max, from, to }, Self::Infura) => {
                let blocks = (to - from).saturating_add(1);
                plain(
                    200,
                    -32602,
                    &format!("range {blocks} exceeds limit of {max}"),
                )
            }
            (Refusal::Results { max, .. }, Self::Geth) => plain(
                200,
                -32005,
                &format!("query returned more than {max} results"),
            ),
            (Refusal::Results { from, to, .. }, Self::Alchemy) => {
                let message = format!(
                    "Log response size exceeded. Based on your parameters and the response size limit, \
                     this block range should work: [{from:#x}, {to:#x}]"
                );
                plain(400, -32602, &message)
            }
            (Refusal::Results { max, from, to }, Self::Infura) => {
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
