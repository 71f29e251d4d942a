//! Implements `--errors hardhat`: the messages of Hardhat's node, for test suites that compare them. Reverts and halts
//! keep their code and data.

use super::{Cause, RpcError, SERVER_ERROR};
use crate::solidity;
use praline_chain::Rejection;

impl RpcError {
    /// Returns the error with Hardhat's text.
    pub(super) fn into_hardhat(self) -> Self {
        let failure = match (self.inferred.as_deref(), self.cause.as_deref()) {
            (Some(inferred), _) => inferred.in_hardhats_words(),
            (_, Some(Cause::Reverted { data, .. })) => {
                solidity::Cause::of_revert(data).in_hardhats_words()
            }
            (_, Some(Cause::Halted(text))) => solidity::Cause::of_halt(text).in_hardhats_words(),
            (_, Some(Cause::Rejected(rejection))) => {
                return match rejected(rejection) {
                    Some(text) => self.reworded(SERVER_ERROR, text),
                    None => self,
                };
            }
            _ => return self,
        };
        let code = self.code();
        self.reworded(code, failure)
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
        Rejection::UnknownAccount(address) => format!("Unknown account {address:#x}"),
        _ => return None,
    })
}
