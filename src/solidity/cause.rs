//! Defines the causes of failures, with Praline's messages and Hardhat's.

use crate::values::{Argument, Notation};
use alloy::{
    primitives::{Address, Bytes, U256},
    sol_types::{Panic, Revert, SolError as _},
};
use std::fmt;

/// geth's message.
pub(crate) const OUT_OF_GAS: &str = "out of gas";

/// Why a call failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Cause {
    /// `Error(string)`.
    Reason(String),
    /// `Panic(uint256)`.
    Panic(U256),
    /// An error of an ABI.
    CustomError {
        /// The name of the error.
        name: String,
        /// The arguments.
        arguments: Vec<Argument>,
    },
    /// Revert data that matches no ABI.
    UnknownError(Bytes),
    /// A revert without data.
    NoReason,
    /// No function has this selector, which is empty for a plain transfer.
    UnknownSelector(Bytes),
    /// Value was sent to a function that is not payable.
    NotPayable {
        /// The value, wei.
        value: U256,
        /// Whether the function is the fallback.
        is_fallback: bool,
    },
    /// The call data does not decode as the function's parameters.
    InvalidArguments,
    /// The called address has no code.
    NoCode(Address),
    /// The return data of an external call does not decode as its result.
    InvalidReturnData {
        /// The called address.
        address: Address,
        /// Whether that address has code.
        has_code: bool,
        /// The length of the return data.
        bytes: usize,
    },
    /// The frame ran out of gas.
    OutOfGas,
    /// The created code exceeds the size limit.
    CodeTooLarge,
    /// Another halt, with geth's message.
    Halt(String),
    /// A batch, such as one of Multicall3, has succeeded although some of its calls have failed.
    FailedItems,
}

/// Each panic code with Praline's description and Hardhat's, which test suites compare.
#[rustfmt::skip]
const PANICS: [(u8, &str, &str); 9] = [
    (0x01, "assertion failed", "Assertion error"),
    (0x11, "arithmetic overflow or underflow", "Arithmetic operation overflowed outside of an unchecked block"),
    (0x12, "division or modulo by zero", "Division or modulo division by zero"),
    (0x21, "value outside of its enum", "Tried to convert a value into an enum, but the value was too big or negative"),
    (0x22, "damaged byte array in storage", "Incorrectly encoded storage byte array"),
    (0x31, "pop of an empty array", ".pop() was called on an empty array"),
    (0x32, "index out of bounds", "Array accessed at an out-of-bounds or negative index"),
    (0x41, "too much memory", "Too much memory was allocated, or an array was created that is too large"),
    (0x51, "call of an unset function variable", "Called a zero-initialized variable of internal function type"),
];

fn panic(code: U256) -> Option<(u8, &'static str, &'static str)> {
    PANICS.into_iter().find(|row| U256::from(row.0) == code)
}

impl Cause {
    /// Decodes revert data without an ABI.
    pub fn of_revert(data: &Bytes) -> Self {
        if let Ok(revert) = Revert::abi_decode(data) {
            Self::Reason(revert.reason)
        } else if let Ok(panic) = Panic::abi_decode(data) {
            Self::Panic(panic.code)
        } else if data.is_empty() {
            Self::NoReason
        } else {
            Self::UnknownError(data.clone())
        }
    }

    /// Returns the cause for geth's message.
    pub fn of_halt(message: &str) -> Self {
        match message {
            OUT_OF_GAS => Self::OutOfGas,
            "max code size exceeded" => Self::CodeTooLarge,
            _ => Self::Halt(message.to_owned()),
        }
    }

    /// Returns the machine-readable name.
    pub fn kind(&self) -> &'static str {
        match self {
            Self::Reason(_) => "reason",
            Self::Panic(_) => "panic",
            Self::CustomError { .. } => "customError",
            Self::UnknownError(_) => "unknownError",
            Self::NoReason => "noReason",
            Self::UnknownSelector(_) => "unknownSelector",
            Self::NotPayable { .. } => "notPayable",
            Self::InvalidArguments => "invalidArguments",
            Self::NoCode(_) => "noCode",
            Self::InvalidReturnData { .. } => "invalidReturnData",
            Self::OutOfGas => "outOfGas",
            Self::CodeTooLarge => "codeTooLarge",
            Self::Halt(_) => "halt",
            Self::FailedItems => "failedItems",
        }
    }

    /// Returns the message of Hardhat's node.
    pub fn hardhat_message(&self) -> String {
        let exception = |text: &str| format!("VM Exception while processing transaction: {text}");
        let inferred = |text: &str| format!("Transaction reverted: {text}");
        match self {
            Self::Reason(reason) => exception(&format!("reverted with reason string '{reason}'")),
            Self::Panic(code) => exception(&match panic(*code) {
                Some((.., text)) => format!("reverted with panic code {code:#x} ({text})"),
                None => format!("reverted with unknown panic code {code:#x}"),
            }),
            Self::CustomError { name, arguments } => {
                let values = Notation::Hardhat.list(arguments);
                exception(&format!("reverted with custom error '{name}({values})'"))
            }
            Self::UnknownError(data) => exception(&format!(
                "reverted with an unrecognized custom error (return data: {data})"
            )),
            Self::NoReason => "Transaction reverted without a reason string".to_owned(),
            Self::UnknownSelector(selector) => inferred(if selector.is_empty() {
                "function selector was not recognized and there's no fallback nor receive function"
            } else {
                "function selector was not recognized and there's no fallback function"
            }),
            Self::NotPayable { value, is_fallback } => inferred(&if *is_fallback {
                format!("fallback function is not payable and was called with value {value}")
            } else {
                format!("non-payable function was called with value {value}")
            }),
            Self::InvalidArguments => inferred("function was called with incorrect parameters"),
            Self::NoCode(_) => inferred("function call to a non-contract account"),
            Self::InvalidReturnData { .. } => {
                inferred("function returned an unexpected amount of data")
            }
            Self::OutOfGas => "Transaction ran out of gas".to_owned(),
            Self::CodeTooLarge => inferred("trying to deploy a contract whose code is too large"),
            Self::Halt(message) if message.starts_with("invalid opcode") => {
                exception("invalid opcode")
            }
            Self::Halt(message) => exception(message),
            Self::FailedItems => self.to_string(),
        }
    }
}

impl fmt::Display for Cause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Reason(reason) => write!(f, "reverted with {reason:?}"),
            Self::Panic(code) => match panic(*code) {
                Some((_, text, _)) => write!(f, "panicked: {text} ({code:#x})"),
                None => write!(f, "panicked with code {code:#x}"),
            },
            Self::CustomError { name, arguments } => {
                let shown = Notation::Named.list(arguments);
                write!(f, "reverted with {name}({shown})")
            }
            Self::UnknownError(data) => write!(f, "reverted with the unknown error {data}"),
            Self::NoReason => write!(f, "reverted without a reason"),
            Self::UnknownSelector(selector) if selector.is_empty() => {
                write!(f, "reverted: there is no receive or fallback function")
            }
            Self::UnknownSelector(selector) => write!(
                f,
                "reverted: no function has the selector {selector}, and there is no fallback"
            ),
            Self::NotPayable { value, .. } => {
                write!(f, "reverted: {value} wei to a function that is not payable")
            }
            Self::InvalidArguments => write!(
                f,
                "reverted: the call data is too short or invalid for the function's parameters"
            ),
            Self::NoCode(address)
            | Self::InvalidReturnData {
                address,
                has_code: false,
                ..
            } => write!(f, "reverted: the called address {address} has no code"),
            Self::InvalidReturnData { address, bytes, .. } => write!(
                f,
                "reverted: {address} returned {bytes} bytes that do not fit the expected result"
            ),
            Self::OutOfGas => write!(f, "ran out of gas"),
            Self::CodeTooLarge => write!(f, "failed: the contract's code is too large"),
            Self::Halt(message) => write!(f, "halted: {message}"),
            Self::FailedItems => write!(f, "succeeded, but not all of its calls did"),
        }
    }
}
