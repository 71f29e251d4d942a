//! Reports a transaction that was mined and has failed as an error, if the config asks for that.

use super::{ganache, ganache6};
use crate::{
    context::{
        call::Call,
        failures::{failure_of, with_cause},
    },
    protocol::{
        error::{ErrorProfile, Failures, RpcError},
        format::Json,
    },
};
use alloy::primitives::B256;

const SENDING_METHODS: [&str; 3] = [
    "eth_sendRawTransaction",
    "eth_sendTransaction",
    "eth_sendUnsignedTransaction",
];

/// Checks the transaction whose hash is the `result` of a call.
pub(super) async fn check_sent(call: &Call, result: &Json) -> Result<(), RpcError> {
    if call.node.failures != Failures::InReceipts
        && SENDING_METHODS.contains(&call.method)
        && let Ok(hash) = serde_json::from_slice(result.as_bytes())
    {
        Box::pin(check_mined(call, hash)).await?;
    }
    Ok(())
}

pub(super) async fn check_mined(call: &Call, hash: B256) -> Result<(), RpcError> {
    let Some(failure) = failure_of(call, hash).await? else {
        return Ok(());
    };
    let error = match call.node.failures {
        Failures::AsGanache if call.node.like_older_release => {
            ganache6::errors::runtime_error(hash, &failure)
        }
        Failures::AsGanache => ganache::errors::runtime_error(Some(hash), &failure),
        Failures::AsHardhat | Failures::InReceipts => RpcError::failed(&failure),
    };
    Err(match call.node.errors {
        ErrorProfile::Hardhat => with_cause(call, hash, error).await,
        _ => error,
    })
}
