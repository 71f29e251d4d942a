//! Gives errors the form of ganache 6, in which all of them have one code.

use crate::{
    adapters::ganache::errors::halt_text,
    protocol::error::{Cause, PARSE_ERROR, RpcError, SERVER_ERROR, TRANSACTION_REJECTED},
};
use alloy::primitives::B256;
use praline_chain::{
    Rejection,
    evm::{call::HaltKind, trace::failure::Failure},
};
use serde_json::json;

/// Returns the error of a failed execution. Truffle and Brownie take the first key of its data for
/// the transaction's hash.
pub(in crate::adapters) fn runtime_error(hash: B256, failure: &Failure) -> RpcError {
    let halt = failure.halt.as_deref();
    let kind = halt.map_or("revert", halt_text);
    let stays_at_opcode = halt.and_then(HaltKind::of) == Some(HaltKind::InvalidOpcode);
    let mut message = format!("VM Exception while processing transaction: {kind}");
    let mut details = json!({
        "error": kind,
        "program_counter": failure.program_counter.saturating_sub(stays_at_opcode.into()),
        "return": failure.output,
    });
    if let Some(reason) = failure.error_reason() {
        message = format!("{message} {reason}");
        details["reason"] = reason.into();
    }
    let stack = format!("RuntimeError: {message}");
    let data = json!({ hash.to_string(): details, "stack": stack, "name": "RuntimeError" });
    RpcError::worded(SERVER_ERROR, message).having(data)
}

impl RpcError {
    /// Returns the error with ganache 6's code and text.
    pub(in crate::adapters) fn into_ganache6(self) -> Self {
        // ganache 6 invents a transaction for a call, whose hash leads nowhere either.
        let of_call = |failure: &Failure| runtime_error(B256::ZERO, failure);
        let text = match self.cause() {
            Some(Cause::Located(failure)) => return of_call(failure),
            Some(Cause::Reverted { data, .. }) => {
                return of_call(&Failure {
                    output: data.clone(),
                    ..Failure::default()
                });
            }
            Some(Cause::Halted(halt)) => {
                return of_call(&Failure {
                    halt: Some(halt.clone()),
                    ..Failure::default()
                });
            }
            Some(Cause::Rejected(rejection)) => rejected(rejection),
            Some(Cause::MethodNotFound(method)) => Some(format!("Method {method} not supported.")),
            Some(Cause::NoNotifications) => return self.recoded(SERVER_ERROR),
            _ => None,
        };
        match (text, self.into_ganache()) {
            (Some(text), error) => error.reworded(SERVER_ERROR, text),
            (None, error) if matches!(error.code(), PARSE_ERROR | TRANSACTION_REJECTED) => {
                error.recoded(SERVER_ERROR)
            }
            (None, error) => error,
        }
    }
}

fn rejected(rejection: &Rejection) -> Option<String> {
    Some(match rejection {
        Rejection::InsufficientFunds { balance, cost } => format!(
            "sender doesn't have enough funds to send tx. The upfront cost is: {cost} and the \
             sender's account only has: {balance}"
        ),
        Rejection::IntrinsicGasTooLow { .. } => "base fee exceeds gas limit".to_owned(),
        Rejection::ExceedsBlockGasLimit => "Exceeds block gas limit".to_owned(),
        Rejection::AccountLocked(_) => "signer account is locked".to_owned(),
        _ => return None,
    })
}
