//! Implements `--errors anvil`: the codes and texts of anvil 1.7.1 where they differ from geth's, for test suites that
//! compare them. anvil's -32603 for a halt is left out, because viem repeats such a request.

use crate::{
    adapters::Exchange,
    protocol::error::{
        Cause, INTERNAL_ERROR, INVALID_PARAMS, METHOD_NOT_FOUND, RpcError, SERVER_ERROR,
        TRANSACTION_REJECTED,
    },
};
use praline_chain::{
    Rejection,
    evm::{simulate::Violation, trace::failure::Failure},
};

const NOT_FOUND: i32 = -32001;
const NO_FUNDS: &str = "Insufficient funds for gas * price + value";
const NO_GAS_FOR_CALL: &str = "intrinsic gas too high -- CallGasCostMoreThanGasLimit";

/// Returns the code and the text of an error that depends on the method or on its parameters.
pub(in crate::adapters) fn of_call(
    exchange: &Exchange<'_>,
    error: &RpcError,
) -> Option<(i32, String)> {
    let (code, text) = match (error.cause()?, exchange.call.method) {
        (
            Cause::UnknownBlock,
            "debug_traceBlockByNumber"
            | "debug_traceBlockByHash"
            | "debug_accountInfoAt"
            | "trace_blockOpcodeGas",
        )
        | (
            Cause::UnknownHeader,
            "ots_getBlockDetails"
            | "ots_getBlockDetailsByHash"
            | "debug_getRawHeader"
            | "debug_getRawBlock",
        ) => (NOT_FOUND, "Resource not found"),
        (Cause::UnknownTransaction(_), "ots_getInternalOperations") => {
            (INTERNAL_ERROR, "Required data unavailable")
        }
        (Cause::UnknownBlock, "debug_traceCall") | (Cause::UnknownHeader, _) => {
            let (block, head) = exchange.block_and_head()?;
            let text =
                format!("BlockOutOfRangeError: block height is {head} but requested was {block}");
            return Some((INVALID_PARAMS, text));
        }
        (Cause::Violated(Violation::IntrinsicGas { .. }), "eth_simulateV1") => {
            (SERVER_ERROR, NO_GAS_FOR_CALL)
        }
        (Cause::Violated(Violation::InsufficientFunds { .. }), "eth_simulateV1") => {
            (TRANSACTION_REJECTED, NO_FUNDS)
        }
        _ => return None,
    };
    Some((code, text.to_owned()))
}

impl RpcError {
    /// Returns the error with anvil's code and text.
    pub(in crate::adapters) fn into_anvil(self) -> Self {
        let (code, text) = match self.cause() {
            Some(Cause::Reverted { data, .. }) if !data.is_empty() => {
                let failure = Failure {
                    output: data.clone(),
                    ..Failure::default()
                };
                let (code, mut reason) = (self.code(), failure.anvil_message());
                // anvil repeats a custom error's arguments as they are if they happen to be UTF-8, and all of it if it is ASCII.
                if let Some((selector, arguments)) = data.split_first_chunk::<4>()
                    && let Ok(text) = std::str::from_utf8(arguments)
                    && let start = format!("custom error 0x{}: ", alloy::hex::encode(selector))
                    && reason.starts_with(&start)
                {
                    reason = if data.is_ascii() {
                        String::from_utf8_lossy(data).into_owned()
                    } else {
                        start + text
                    };
                }
                return self.reworded(code, format!("execution reverted: {reason}"));
            }
            Some(Cause::Rejected(rejection)) => match rejection {
                Rejection::NonceTooLow { .. } => (TRANSACTION_REJECTED, "nonce too low"),
                Rejection::InsufficientFunds { .. }
                | Rejection::InsufficientFundsForCall { .. }
                | Rejection::InsufficientFundsForTransfer(_) => (TRANSACTION_REJECTED, NO_FUNDS),
                // The code tells a call from a transaction.
                Rejection::IntrinsicGasTooLow { .. } if self.code() == SERVER_ERROR => {
                    (SERVER_ERROR, NO_GAS_FOR_CALL)
                }
                Rejection::IntrinsicGasTooLow { .. } => (SERVER_ERROR, "intrinsic gas too low"),
                Rejection::ExceedsBlockGasLimit => (
                    SERVER_ERROR,
                    "intrinsic gas too high -- tx.gas_limit > env.block.gas_limit",
                ),
                Rejection::FeeCapTooLow { .. } => (
                    TRANSACTION_REJECTED,
                    "max fee per gas less than block base fee",
                ),
                Rejection::TipAboveFeeCap { .. } => (
                    TRANSACTION_REJECTED,
                    "max priority fee per gas higher than max fee per gas",
                ),
                Rejection::AlreadyKnown => (TRANSACTION_REJECTED, "transaction already imported"),
                Rejection::UnknownAccount(_) => (INVALID_PARAMS, "No Signer available"),
                _ => return self,
            },
            Some(Cause::MethodNotFound(_) | Cause::NoNotifications) => {
                (METHOD_NOT_FOUND, "Method not found")
            }
            Some(Cause::Undecodable(_)) => (INVALID_PARAMS, "Failed to decode transaction"),
            _ => return self,
        };
        self.reworded(code, text)
    }
}
