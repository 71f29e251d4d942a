//! Implements `--errors hardhat`: the messages of Hardhat's node, for test suites that compare
//! them. Halts have data, too, because Hardhat's matchers do not treat an error without data as a
//! revert.

use crate::{
    adapters::Exchange,
    protocol::{
        error::{
            Cause, EXECUTION_REVERTED, INVALID_PARAMS, RpcError, SERVER_ERROR, TRANSACTION_REJECTED,
        },
        params::Number,
    },
};
use alloy::primitives::{Bytes, U512};
use praline_chain::{Rejection, spec::Hardfork};
use praline_solidity as solidity;

/// The code of EIP-1474 that Hardhat gives an unknown method.
const METHOD_NOT_SUPPORTED: i32 = -32004;

/// The length up to which a message repeats a parameter.
const QUOTED_BYTES_MAX: usize = 200;

const NO_FEE_MARKET: &str = "EIP-1559 style fee params (maxFeePerGas or maxPriorityFeePerGas) \
                             received but they are not supported by the current hardfork.";
const NO_RAW_FEE_MARKET: &str = "Trying to send an EIP-1559 transaction but they are not \
                                 supported by the current hard fork.";
const NO_ACCESS_LISTS: &str = "Access list received but is not supported by the current hardfork.";
const STORAGE_TWICE: &str = "The properties 'state' and 'stateDiff' cannot be used simultaneously \
                             when configuring the state override set passed to the eth_call method.";

/// Returns the code and the text of an error that depends on the method or on its parameters.
pub(in crate::adapters) fn of_call(
    exchange: &Exchange<'_>,
    error: &RpcError,
) -> Option<(i32, String)> {
    let invalid_tag = |(block, head)| {
        format!("Received invalid block tag {block}. Latest block number is {head}")
    };
    let text = match (error.cause()?, exchange.call.method) {
        (Cause::InvalidArgument { index, problem }, _) => {
            return of_argument(exchange, *index, problem);
        }
        (Cause::InvalidSignature, "eth_sendRawTransaction") => {
            return Some((INVALID_PARAMS, "Invalid Signature".to_owned()));
        }
        (Cause::Rejected(_), "evm_setBlockGasLimit")
            if matches!(exchange.param(0), Some(Number(0_u64))) =>
        {
            "Block gas limit must be greater than 0".to_owned()
        }
        (Cause::Rejected(rejection), _) => {
            return Some((INVALID_PARAMS, of_transaction(exchange, rejection)?));
        }
        (
            Cause::UnknownHeader,
            "eth_call"
            | "eth_estimateGas"
            | "eth_getBalance"
            | "eth_getCode"
            | "eth_getTransactionCount",
        ) => invalid_tag(exchange.block_and_head()?),
        (Cause::BeyondHead { number, head }, _) => invalid_tag((*number, *head)),
        (Cause::InvalidOverride, "eth_call") if exchange.overrides_storage_twice() => {
            STORAGE_TWICE.to_owned()
        }
        (Cause::UnknownTransaction(hash), "debug_traceTransaction") => {
            format!("Unable to find a block containing transaction {hash}")
        }
        _ => return None,
    };
    Some((SERVER_ERROR, text))
}

fn of_argument(exchange: &Exchange<'_>, index: usize, problem: &str) -> Option<(i32, String)> {
    let given = exchange.param::<String>(index);
    let quoted = given.as_ref().filter(|text| text.len() <= QUOTED_BYTES_MAX);
    let is_number = quoted.is_some_and(|text| text.parse::<U512>().is_ok());
    let is_json = |text: &String| serde_json::from_str::<serde::de::IgnoredAny>(text).is_ok();
    let supplied_to = |kind| {
        Some(format!(
            "invalid value \"{}\" supplied to : {kind}",
            quoted?
        ))
    };
    let text = match (exchange.call.method, index) {
        ("eth_signTypedData_v4", 1) if !given.as_ref().is_none_or(is_json) => {
            format!("The message parameter is an invalid JSON: {problem}")
        }
        ("eth_getStorageAt", 1) if !is_number => format!(
            "Storage slot argument must be a valid hexadecimal, got '{}'",
            quoted?
        ),
        ("evm_increaseTime" | "evm_mine" | "evm_setNextBlockTimestamp", 0) => {
            format!("Timestamp must be a non-negative number not exceeding 2^64 - 1: {problem}")
        }
        ("hardhat_setStorageAt", 1) if is_number => {
            let text = format!(
                "Storage key must not be greater than or equal to 2^256. Received {}.",
                quoted?
            );
            return Some((SERVER_ERROR, text));
        }
        (
            "hardhat_setBalance" | "hardhat_setCode" | "hardhat_setNonce" | "hardhat_setStorageAt",
            0,
        ) => supplied_to("ADDRESS")?,
        ("hardhat_setCode", 1) => supplied_to("DATA")?,
        ("hardhat_setBalance" | "hardhat_setNonce" | "hardhat_setStorageAt", 1) => {
            supplied_to("QUANTITY")?
        }
        _ => return None,
    };
    Some((INVALID_PARAMS, text))
}

/// Returns the type of the signed transaction that a call sends.
pub(super) fn raw_type(exchange: &Exchange<'_>) -> Option<u8> {
    // A typed transaction begins with its type, and a legacy one with the header of an RLP list.
    let first = *exchange.param::<Bytes>(0)?.first()?;
    Some(if first < 0x80 { first } else { 0 })
}

/// Returns the text for a transaction or a call that Hardhat refuses as an invalid parameter.
fn of_transaction(exchange: &Exchange<'_>, rejection: &Rejection) -> Option<String> {
    let chain = exchange.call.backend.local();
    let (own_id, hardfork) = (
        chain.settings().chain_id,
        chain.spec().rules(&chain.head().header).fork,
    );
    let text = match (rejection, raw_type(exchange)) {
        (Rejection::WrongChainId { want, .. }, Some(tx_type)) => {
            let sent = match tx_type {
                0 => "an incompatible EIP-155 transaction, signed for another chain",
                _ => "a raw transaction with an invalid chainId",
            };
            &format!("Trying to send {sent}. The expected chainId is {want}")
        }
        (Rejection::TypeNotSupported { tx_type: 2, .. }, Some(_)) => NO_RAW_FEE_MARKET,
        (Rejection::TypeNotSupported { tx_type: 2, .. }, None) => NO_FEE_MARKET,
        (Rejection::TypeNotSupported { tx_type: 1, .. }, _) => NO_ACCESS_LISTS,
        (Rejection::InitcodeTooLarge { size, limit }, _) => &format!(
            "Trying to send a deployment transaction whose init code length is {size}. The max \
             length allowed by EIP-3860 is {limit}."
        ),
        // This rejection has no details, so the request shows what is wrong.
        (Rejection::InvalidTransaction(_), _) => match exchange.field::<u64>("chainId") {
            Some(id) if id != own_id => {
                &format!("Invalid chainId {id} provided, expected {own_id} instead.")
            }
            _ if hardfork < Hardfork::London
                && exchange.has_field(&["maxFeePerGas", "maxPriorityFeePerGas"]) =>
            {
                NO_FEE_MARKET
            }
            _ if hardfork < Hardfork::Berlin && exchange.has_field(&["accessList"]) => {
                NO_ACCESS_LISTS
            }
            _ => return None,
        },
        _ => return None,
    };
    Some(text.to_owned())
}

impl RpcError {
    /// Returns the error with Hardhat's text.
    pub(in crate::adapters) fn into_hardhat(self) -> Self {
        let failure = match (self.inferred(), self.cause()) {
            (Some(inferred), _) => inferred.clone(),
            (_, Some(Cause::Reverted { data, .. })) => solidity::Cause::of_revert(data),
            (_, Some(Cause::Halted(text))) => solidity::Cause::of_halt(text),
            (_, Some(Cause::Rejected(rejection))) => {
                return match rejected(rejection) {
                    Some(text) => self.reworded(SERVER_ERROR, text),
                    None if self.code() == TRANSACTION_REJECTED => self.recoded(SERVER_ERROR),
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
        self.reworded(code, failure.hardhat_message()).having(data)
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
