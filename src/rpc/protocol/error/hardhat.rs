//! Implements `--errors hardhat`: the messages of Hardhat's node, for test suites that compare them. Halts have data,
//! too, because Hardhat's matchers do not treat an error without data as a revert.

use super::{Cause, EXECUTION_REVERTED, RpcError, SERVER_ERROR, TRANSACTION_REJECTED};
use praline_chain::Rejection;
use praline_solidity as solidity;

/// The code of EIP-1474 that Hardhat gives an unknown method.
const METHOD_NOT_SUPPORTED: i32 = -32004;

impl RpcError {
    /// Returns the error with Hardhat's text.
    pub(super) fn into_hardhat(self) -> Self {
        let failure = match (self.inferred.as_deref(), self.cause.as_deref()) {
            (Some((inferred, _)), _) => inferred.clone(),
            (_, Some(Cause::Reverted { data, .. })) => solidity::Cause::of_revert(data),
            (_, Some(Cause::Halted(text))) => solidity::Cause::of_halt(text),
            (_, Some(Cause::Rejected(rejection))) => {
                return match rejected(rejection) {
                    Some(text) => self.reworded(SERVER_ERROR, text),
                    None if self.code() == TRANSACTION_REJECTED => {
                        let text = self.message().to_owned();
                        self.reworded(SERVER_ERROR, text)
                    }
                    None => self,
                };
            }
            (_, Some(Cause::MethodNotFound(method))) => {
                let text = format!("Method {method} is not supported");
                return self.reworded(METHOD_NOT_SUPPORTED, text);
            }
            _ => return self,
        };
        let is_exhausted =
            failure == solidity::Cause::OutOfGas && self.code() != EXECUTION_REVERTED;
        let code = if is_exhausted {
            SERVER_ERROR
        } else {
            EXECUTION_REVERTED
        };
        let data = self.failure_data().unwrap_or_default();
        let object = Self::with_data(code, failure.hardhat_message(), data).object;
        Self { object, ..self }
    }
}

fn rejected(rejection: &Rejection) -> Option<String> {
    Some(match rejection {
        Rejection::NonceTooLow { next, got } => {
            format!("Nonce too low. Expected nonce to be {next} but got {got}.")
        }
        Rejection::InsufficientFunds { balance, cost, .. } => format!(
            "Sender doesn't have enough funds to send tx. The max upfront cost is: {cost} and the sender's balance is: {balance}."
        ),
        Rejection::IntrinsicGasTooLow { gas, needed } | Rejection::FloorDataGas { gas, needed } => {
            format!("Transaction requires at least {needed} gas but got {gas}")
        }
        Rejection::GasLimitTooHigh { cap, gas } => {
            format!("Transaction gas limit is {gas} and exceeds transaction gas cap of {cap}")
        }
        Rejection::TimestampInPast { got, previous } if got == previous => format!(
            "Timestamp {got} is equal to the previous block's timestamp. Start with `--share-timestamps` to allow this"
        ),
        Rejection::TimestampInPast { got, previous } => {
            format!("Timestamp {got} is lower than the previous block's timestamp {previous}")
        }
        Rejection::Underpriced { got, needed } => {
            format!("Transaction gas price is {got}, which is below the minimum of {needed}")
        }
        Rejection::TipAboveFeeCap { tip, max_fee, .. } => {
            format!("maxPriorityFeePerGas ({tip}) is bigger than maxFeePerGas ({max_fee})")
        }
        Rejection::ReplacementUnderpriced => "Replacement transaction underpriced.".to_owned(),
        Rejection::UnknownAccount(address) => format!("Unknown account {address:#x}"),
        _ => return None,
    })
}
