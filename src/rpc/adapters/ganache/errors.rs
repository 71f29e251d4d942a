//! Implements `--errors ganache`: the codes and texts of ganache 7.9.2, for test suites that
//! compare them. They were measured against ganache. They are not the default, because viem cannot
//! decode these reverts.
//!
//! Two properties of ganache are left out: `stack` and `name`, which expose its source code, and
//! HTTP status 400 for invalid JSON.

use crate::{
    adapters::Exchange,
    protocol::error::{
        Cause, INVALID_PARAMS, METHOD_NOT_FOUND, PARSE_ERROR, RpcError, SERVER_ERROR,
        TRANSACTION_REJECTED,
    },
};
use alloy::primitives::{B256, Bytes};
use praline_chain::{
    Rejection,
    evm::{call::HaltKind, trace::failure::Failure},
};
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

/// Returns the error for a failed estimate, or for a failed transaction (`vmErrorsOnRPCResponse`),
/// whose `result` is the hash that the client waits for.
pub(in crate::adapters) fn runtime_error(hash: Option<B256>, failure: &Failure) -> RpcError {
    let result = &hash.map_or_else(|| failure.output.clone(), |hash| hash.0.into());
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
    RpcError::worded(SERVER_ERROR, full_message).having(data)
}

/// Returns the code and the text of an error that depends on the method or on its parameters.
pub(in crate::adapters) fn of_call(
    exchange: &Exchange<'_>,
    error: &RpcError,
) -> Option<(i32, String)> {
    let text = match (error.cause()?, exchange.call.method) {
        (Cause::MissingArgument, "evm_revert") => "invalid snapshotId".to_owned(),
        (Cause::MissingArgument | Cause::TooManyArguments, method) => {
            let parameters = exchange.method.parameters;
            let required = parameters.iter().filter(|parameter| !parameter.is_optional);
            let arguments = match (required.count(), parameters.len()) {
                (1, 1) => "exactly 1 argument".to_owned(),
                (least, most) if least == most => format!("exactly {most} arguments"),
                (least, most) => format!("between {least} and {most} arguments"),
            };
            format!("Incorrect number of arguments. '{method}' requires {arguments}.")
        }
        (Cause::Rejected(Rejection::IntrinsicGasTooLow { .. }), "eth_call") => {
            return Some((SERVER_ERROR, format!("{VM_EXCEPTION}out of gas")));
        }
        (Cause::InvalidOverride, "eth_call") if exchange.overrides_storage_twice() => {
            "both state and stateDiff overrides specified".to_owned()
        }
        (Cause::BeyondHead { .. }, _) => "header not found".to_owned(),
        (Cause::UnknownIndex { index, block }, "debug_storageRangeAt") => {
            format!("transaction index {index} is out of range for block {block}")
        }
        _ => return None,
    };
    Some((PLAIN_ERROR, text))
}

impl RpcError {
    /// Returns the error with ganache's code and text.
    pub(in crate::adapters) fn into_ganache(self) -> Self {
        let (code, text) = match self.cause() {
            Some(Cause::Reverted { reason, data }) => {
                // ganache decodes only Solidity's `Error(string)`.
                match reason.as_ref().filter(|_| Failure::is_error_string(data)) {
                    Some(reason) => (SERVER_ERROR, format!("{VM_EXCEPTION}revert {reason}")),
                    None => (SERVER_ERROR, format!("{VM_EXCEPTION}revert")),
                }
            }
            Some(Cause::Halted(halt)) => {
                let text = format!("{VM_EXCEPTION}{}", halt_text(halt));
                return self.reworded(SERVER_ERROR, text).having("0x");
            }
            Some(Cause::Located(failure)) => return runtime_error(None, failure),
            Some(Cause::Rejected(rejection)) => rejected(rejection),
            Some(Cause::MethodNotFound(method)) => (
                PLAIN_ERROR,
                format!("The method {method} does not exist/is not available"),
            ),
            Some(Cause::UnknownTransaction(hash)) => {
                (PLAIN_ERROR, format!("Unknown transaction {hash}"))
            }
            Some(Cause::Undecodable(problem)) => (
                PLAIN_ERROR,
                format!("Could not decode transaction: invalid RLP: {problem}"),
            ),
            Some(Cause::NoNotifications) => return self.recoded(NO_NOTIFICATIONS),
            Some(Cause::Worded | Cause::Imitated(_)) => return self,
            _ if matches!(
                self.code(),
                SERVER_ERROR | INVALID_PARAMS | METHOD_NOT_FOUND
            ) =>
            {
                return self.recoded(PLAIN_ERROR);
            }
            _ => return self,
        };
        self.reworded(code, text)
    }
}

fn rejected(rejection: &Rejection) -> (i32, String) {
    match rejection {
        Rejection::WrongPassphrase(_) => (
            PLAIN_ERROR,
            "could not decrypt key with given passphrase".to_owned(),
        ),
        Rejection::InitcodeTooLarge { limit, .. } => (
            SERVER_ERROR,
            format!(
                "Transaction's `data`/`input` field is greater than {limit} bytes, which isn't \
                 allowed as of EIP-3860. To bypass this restriction set the \
                 `--chain.allowUnlimitedInitCodeSize` flag to `true`."
            ),
        ),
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
        Rejection::AccountLocked(_)
        | Rejection::TimestampInPast { .. }
        | Rejection::InvalidValue(_) => (PLAIN_ERROR, rejection.to_string()),
        _ => (SERVER_ERROR, rejection.to_string()),
    }
}

/// Returns the words of `@ethereumjs/evm` for a halt.
pub(in crate::adapters) fn halt_text(halt: &str) -> &'static str {
    match HaltKind::of(halt) {
        Some(HaltKind::InvalidOpcode) => "invalid opcode",
        Some(HaltKind::StackUnderflow) => "stack underflow",
        Some(HaltKind::StackOverflow) => "stack overflow",
        Some(HaltKind::InvalidJump) => "invalid JUMP",
        Some(HaltKind::ReturnDataOutOfBounds) => "value out of range",
        Some(HaltKind::WriteProtection) => "static state change",
        Some(HaltKind::AddressCollision) => "create collision",
        Some(HaltKind::CodeTooLarge) => "code size to deposit exceeds maximum code size",
        Some(HaltKind::InitcodeTooLarge) => "initcode exceeds max initcode size",
        Some(HaltKind::InsufficientBalance) => "insufficient balance",
        _ => "out of gas",
    }
}
