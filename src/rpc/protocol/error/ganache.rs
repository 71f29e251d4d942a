//! Implements `--errors ganache`: the codes and texts of ganache 7.9.2, for test suites that compare them. They were
//! measured against ganache. They are not the default, because viem cannot decode these reverts.
//!
//! Three properties of ganache are left out: `stack` and `name`, which expose its source code; HTTP status 400 for
//! invalid JSON; and its acceptance of invalid requests (a tip above the fee cap).

use super::{
    Cause, INVALID_PARAMS, METHOD_NOT_FOUND, PARSE_ERROR, RpcError, SERVER_ERROR,
    TRANSACTION_REJECTED,
};
use alloy::primitives::{B256, Bytes};
use jsonrpsee::types::ErrorObjectOwned;
use praline_chain::{Rejection, evm::trace::failure::Failure};
use serde::Serialize;

/// The prefix of all EVM errors.
const VM_EXCEPTION: &str = "VM Exception while processing transaction: ";
/// ganache uses the code of invalid JSON for most errors.
const PLAIN_ERROR: i32 = PARSE_ERROR;
const NO_NOTIFICATIONS: i32 = -32004;

/// The data of a failed transaction, and of an estimate that reverts.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct RuntimeErrorData<'a> {
    hash: Option<B256>,
    program_counter: u64,
    result: &'a Bytes,
    reason: Option<&'a str>,
    message: &'a str,
}

/// Returns the error for a failed transaction (`vmErrorsOnRPCResponse`). Its `result` is the hash that the client waits
/// for.
pub(super) fn transaction_failure(hash: B256, failure: &Failure) -> ErrorObjectOwned {
    runtime_error(
        Some(hash),
        failure,
        &Bytes::copy_from_slice(hash.as_slice()),
    )
}

/// Returns the error for a failed estimate.
pub(super) fn estimate_failure(failure: &Failure) -> ErrorObjectOwned {
    runtime_error(None, failure, &failure.output)
}

fn runtime_error(hash: Option<B256>, failure: &Failure, result: &Bytes) -> ErrorObjectOwned {
    let message = match &failure.halt {
        Some(halt) => halt_text(halt),
        None => "revert",
    };
    let reason = failure.error_reason();
    let data = RuntimeErrorData {
        hash,
        program_counter: failure.program_counter,
        result,
        reason: reason.as_deref(),
        message,
    };
    let full_message = match &reason {
        Some(reason) => format!("{VM_EXCEPTION}{message} {reason}"),
        None => format!("{VM_EXCEPTION}{message}"),
    };
    ErrorObjectOwned::owned(SERVER_ERROR, full_message, Some(data))
}

impl RpcError {
    /// Returns the error with ganache's code and text.
    pub(super) fn into_ganache(self) -> Self {
        let Self {
            object,
            cause,
            inferred,
        } = self;
        let plain = |code: i32, text: String| ErrorObjectOwned::owned(code, text, None::<()>);
        let object = match cause.as_deref() {
            Some(Cause::Reverted { reason, data }) => {
                // ganache decodes only Solidity's `Error(string)`.
                let reason = reason.as_ref().filter(|_| Failure::is_error_string(data));
                let text = match reason {
                    Some(reason) => format!("{VM_EXCEPTION}revert {reason}"),
                    None => format!("{VM_EXCEPTION}revert"),
                };
                ErrorObjectOwned::owned(SERVER_ERROR, text, Some(data))
            }
            Some(Cause::Halted(text)) => ErrorObjectOwned::owned(
                SERVER_ERROR,
                format!("{VM_EXCEPTION}{}", halt_text(text)),
                Some("0x"),
            ),
            Some(Cause::Rejected(rejection)) => rejected(rejection, &object),
            Some(Cause::MethodNotFound(method)) => plain(
                PLAIN_ERROR,
                format!("The method {method} does not exist/is not available"),
            ),
            Some(Cause::UnknownTransaction(hash)) => {
                plain(PLAIN_ERROR, format!("Unknown transaction {hash}"))
            }
            Some(Cause::Undecodable(problem)) => plain(
                PLAIN_ERROR,
                format!("Could not decode transaction: invalid RLP: {problem}"),
            ),
            Some(Cause::NoNotifications) => {
                plain(NO_NOTIFICATIONS, "notifications not supported".to_owned())
            }
            Some(Cause::MissingArgument) => plain(
                PLAIN_ERROR,
                format!("Incorrect number of arguments. {}", object.message()),
            ),
            None if matches!(
                object.code(),
                SERVER_ERROR | INVALID_PARAMS | METHOD_NOT_FOUND
            ) =>
            {
                ErrorObjectOwned::owned(PLAIN_ERROR, object.message(), object.data())
            }
            None
            | Some(
                Cause::AsGanache(_)
                | Cause::Worded
                | Cause::Imitated(_)
                | Cause::Unavailable { .. },
            ) => object,
        };
        Self {
            object,
            cause,
            inferred,
        }
    }
}

fn rejected(rejection: &Rejection, object: &ErrorObjectOwned) -> ErrorObjectOwned {
    let (code, text) = match rejection {
        Rejection::NonceTooLow { next, got } => (
            SERVER_ERROR,
            format!(
                "the tx doesn't have the correct nonce. account has nonce of: {next} tx has nonce of: {got}"
            ),
        ),
        Rejection::InsufficientFunds { .. } => (
            TRANSACTION_REJECTED,
            "insufficient funds for gas * price + value".to_owned(),
        ),
        Rejection::InsufficientFundsForCall { .. } | Rejection::InsufficientFundsForTransfer(_) => {
            (SERVER_ERROR, format!("{VM_EXCEPTION}insufficient balance"))
        }
        Rejection::IntrinsicGasTooLow { .. } | Rejection::FloorDataGas { .. } => {
            (SERVER_ERROR, "intrinsic gas too low".to_owned())
        }
        Rejection::ExceedsBlockGasLimit | Rejection::GasLimitTooHigh { .. } => {
            (SERVER_ERROR, "exceeds block gas limit".to_owned())
        }
        Rejection::FeeCapTooLow {
            max_fee, base_fee, ..
        } => (
            SERVER_ERROR,
            format!(
                "{VM_EXCEPTION}Transaction's maxFeePerGas ({max_fee}) is less than the block's baseFeePerGas ({base_fee})"
            ),
        ),
        Rejection::ReplacementUnderpriced
        | Rejection::Underpriced { .. }
        | Rejection::AlreadyKnown => (TRANSACTION_REJECTED, "transaction underpriced".to_owned()),
        Rejection::UnknownAccount(_) => (PLAIN_ERROR, "sender account not recognized".to_owned()),
        Rejection::AccountLocked(_) | Rejection::TimestampInPast { .. } => {
            (PLAIN_ERROR, object.message().to_owned())
        }
        _ => (SERVER_ERROR, object.message().to_owned()),
    };
    ErrorObjectOwned::owned(code, text, None::<()>)
}

/// Converts geth's texts for exceptions to those of `@ethereumjs/evm`.
fn halt_text(geth: &str) -> &'static str {
    const WORDS: [(&str, &str); 10] = [
        ("invalid opcode", "invalid opcode"),
        ("stack underflow", "stack underflow"),
        ("stack limit reached", "stack overflow"),
        ("invalid jump", "invalid JUMP"),
        ("return data out of bounds", "value out of range"),
        ("write protection", "static state change"),
        ("contract address collision", "create collision"),
        (
            "max code size",
            "code size to deposit exceeds maximum code size",
        ),
        ("max initcode size", "initcode exceeds max initcode size"),
        ("insufficient balance", "insufficient balance"),
    ];
    let known = WORDS.iter().find(|(start, _)| geth.starts_with(start));
    known.map_or("out of gas", |(_, text)| text)
}
