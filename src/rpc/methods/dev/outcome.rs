//! Converts the outcomes of cheats to RPC results.

use crate::{
    context::call::RpcResult,
    protocol::{error::RpcError, format::Json},
};
use praline_chain::command::Outcome;

/// Returns the internal error for a cheat with an unexpected kind of outcome.
pub(crate) fn unexpected(outcome: &Outcome) -> RpcError {
    RpcError::internal(format!("unexpected outcome of a cheat: {outcome:?}"))
}

/// Returns the flag of an outcome.
pub(crate) fn flag(outcome: Outcome) -> RpcResult {
    match outcome {
        Outcome::Flag(flag) => Ok(Json::bool(flag)),
        outcome => Err(unexpected(&outcome)),
    }
}
