//! Decides what the answer to a forwarded call is worth. Every cache and every race between providers asks here.

use super::UpstreamError;
use alloy::primitives::U64;
use praline_chain::ForkPoint;
use serde::Deserialize;
use serde_json::value::RawValue;

/// The code of a call that has reverted (EIP-1474).
const REVERTED: i64 = 3;

/// The worth of an answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Worth {
    /// The provider will always give it. It may be stored for that provider, though not for others, because a pruned
    /// node may return a part of a list.
    Final,
    /// A client can use it, but a pruned, lagging or busy node gives the same answer for data that exists.
    Doubtful,
    /// The provider has not served the call, and another one may.
    Refusal,
}

/// The fields of a result that show it to be incomplete.
#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Signs<'a> {
    #[serde(borrow, deserialize_with = "present")]
    block_number: Option<&'a RawValue>,
    error: Option<&'a RawValue>,
    /// A frame of a trace has a type. Its error is the EVM's, and not the tracer's.
    #[serde(rename = "type")]
    kind: Option<&'a RawValue>,
}

/// Tells a field that is `null` from a missing one.
fn present<'de, D: serde::Deserializer<'de>>(field: D) -> Result<Option<&'de RawValue>, D::Error> {
    Deserialize::deserialize(field).map(Some)
}

impl Worth {
    /// Judges a result about the blocks up to `at`.
    pub fn of_result(method: &str, json: &str, at: ForkPoint) -> Self {
        let is_doubtful = match json.as_bytes().first() {
            // reth and Erigon have returned an empty list for pruned logs.
            Some(b'[') => json[1..].trim() == "]" || Self::has_failed_item(json),
            // A lookup by hash may find a pending or a later transaction.
            Some(b'{') => {
                let signs: Signs<'_> = serde_json::from_str(json).unwrap_or_default();
                let is_earlier = |json: &RawValue| {
                    serde_json::from_str::<U64>(json.get())
                        .is_ok_and(|number| number.to::<u64>() <= at.number)
                };
                !signs.block_number.is_none_or(is_earlier)
            }
            // Besu returns the nonce 0 for a state that it has dropped.
            _ => json == "null" || (method == "eth_getTransactionCount" && json == r#""0x0""#),
        };
        if is_doubtful {
            Self::Doubtful
        } else {
            Self::Final
        }
    }

    /// Returns whether a list has an error in place of an item, as after a tracer's timeout.
    pub fn has_failed_item(json: &str) -> bool {
        let is_failure = |item: &Signs<'_>| item.error.is_some() && item.kind.is_none();
        serde_json::from_str::<Vec<Signs<'_>>>(json).is_ok_and(|items| items.iter().any(is_failure))
    }

    /// Judges an error. Only a revert is an answer of the chain itself.
    pub fn of_error(error: &UpstreamError) -> Self {
        match error {
            UpstreamError::Refused { code, message }
            | UpstreamError::RefusedWithData { code, message, .. }
                if *code == REVERTED || message.to_lowercase().contains("revert") =>
            {
                Self::Final
            }
            _ => Self::Refusal,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_a_pruned_or_lagging_node_returns_is_doubtful() {
        let at = ForkPoint {
            number: 5,
            hash: alloy::primitives::B256::ZERO,
        };
        for (json, worth) in [
            ("null", Worth::Doubtful),
            ("[ ]", Worth::Doubtful),
            (r#""0x0""#, Worth::Doubtful),
            (r#"{"blockNumber": null}"#, Worth::Doubtful),
            (r#"{"blockNumber": "0x6"}"#, Worth::Doubtful),
            (
                r#"[{"result": 1}, {"error": "execution timeout"}]"#,
                Worth::Doubtful,
            ),
            (r#"[{"type": "call", "error": "Reverted"}]"#, Worth::Final),
            (r#"{"blockNumber": "0x5"}"#, Worth::Final),
            (r#"["0x01"]"#, Worth::Final),
            (r#""0x1""#, Worth::Final),
        ] {
            assert_eq!(
                Worth::of_result("eth_getTransactionCount", json, at),
                worth,
                "{json}"
            );
        }
    }
}
