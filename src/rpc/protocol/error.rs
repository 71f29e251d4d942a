//! Defines all error codes and their texts.
//!
//! The codes are chosen for how ethers, viem, web3 and alloy react to them. A revert is 3, with its data. A rejected
//! transaction is -32003 with geth's message, because viem sends a second request after -32000. Permanent errors never
//! use -32603 or -32005, because viem retries those, and alloy the latter. A cluster outage is
//! -32005. It becomes -32002 after a longer time without a quorum, and for a write that a retry
//! could double.
//! An adapter replaces codes and messages as the last step, by the error's [`Cause`].

mod access_list;
mod convert;
mod explanation;
mod imitated;
mod simulate;
mod wallet;

pub(crate) use {access_list::AccessListError, wallet::BatchError};

pub(crate) use explanation::{Explained, Explanation, Finding};

use alloy::primitives::{B256, Bytes};
use jsonrpsee::types::ErrorObjectOwned;
pub(crate) use jsonrpsee::types::error::{
    CALL_EXECUTION_FAILED_CODE as SERVER_ERROR, INTERNAL_ERROR_CODE as INTERNAL_ERROR,
    INVALID_PARAMS_CODE as INVALID_PARAMS, INVALID_REQUEST_CODE as INVALID_REQUEST,
    METHOD_NOT_FOUND_CODE as METHOD_NOT_FOUND, PARSE_ERROR_CODE as PARSE_ERROR,
};
use praline_chain::{
    Rejection,
    evm::{
        simulate::{CallFailure, Violation},
        trace::failure::Failure,
    },
};
use praline_replica::api::Unavailable;
use praline_solidity as solidity;
use serde::{Deserialize, Serialize};

pub(crate) const TRANSACTION_REJECTED: i32 = -32003;
const LIMIT_EXCEEDED: i32 = -32005;
/// EIP-1474's "resource unavailable". Clients do not retry it.
const RESOURCE_UNAVAILABLE: i32 = -32002;
/// EIP-1474's "resource not found".
const RESOURCE_NOT_FOUND: i32 = -32001;
pub(crate) const EXECUTION_REVERTED: i32 = 3;
/// The EVM stopped a call of `eth_simulateV1`.
const VM_ERROR: i32 = -32015;
/// The caller lacks the permission (EIP-1193: "Unauthorized").
pub const UNAUTHORIZED: i32 = 4100;
/// The chain must be added first (EIP-3326).
const UNKNOWN_CHAIN: i32 = 4902;
/// The time limit for a receipt has expired (EIP-7966).
const RECEIPT_TIMEOUT: i32 = 4;

/// The style of errors.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ErrorProfile {
    /// geth's texts, with the codes that client libraries handle best.
    #[default]
    Geth,
    /// ganache's codes and texts.
    Ganache,
    /// anvil's codes and texts.
    Anvil,
    /// Hardhat's texts.
    Hardhat,
}

/// How a transaction that was mined but failed is reported to its sender.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Failures {
    /// The hash is returned, and the receipt shows the failure.
    #[default]
    InReceipts,
    /// ganache's error (`vmErrorsOnRPCResponse`).
    AsGanache,
    /// The error of the equivalent call, as with Hardhat's node (`throwOnTransactionFailures`).
    AsHardhat,
}

/// A JSON-RPC error. Only this module and the adapters assign codes.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct RpcError {
    object: ErrorObjectOwned,
    /// The cause, kept if another profile words it differently.
    cause: Option<Box<Cause>>,
    /// The cause of a revert or halt as the artifacts explain it, and the explanation for the log.
    inferred: Option<Box<(Option<solidity::Cause>, Option<Explanation>)>>,
}

/// The structured cause of an error, from which an adapter builds its message.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Cause {
    Reverted {
        reason: Option<String>,
        data: Bytes,
    },
    Halted(String),
    Rejected(Rejection),
    MethodNotFound(String),
    MissingArgument,
    TooManyArguments,
    InvalidArgument {
        index: usize,
        problem: String,
    },
    InvalidOverride,
    InvalidSignature,
    /// A simulated transaction is invalid.
    Violated(Violation),
    /// A method that reads has not found its block.
    UnknownHeader,
    /// A method that traces has not found its block.
    UnknownBlock,
    UnknownFilter,
    /// The process lacks the memory for a request or for its response.
    Shortage(praline_types::memory::Shortage),
    BeyondHead {
        number: u64,
        head: u64,
    },
    /// A block has no transaction with this index.
    UnknownIndex {
        index: u64,
        block: B256,
    },
    NoNotifications,
    Undecodable(String),
    UnknownTransaction(B256),
    Unavailable {
        may_happen: bool,
    },
    /// A revert or a halt, with the instruction at which it has happened.
    Located(Failure),
    /// Another provider's error, at a chaos URL.
    Imitated(imitated::Imitation),
    /// The error already has the code and the text of the imitated node.
    Worded,
}

/// The data of an outage error.
#[derive(Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct UnavailableData {
    retry_after_ms: u64,
    term: u64,
    known_leader: Option<u64>,
    may_happen: bool,
}

impl RpcError {
    fn new(code: i32, message: impl Into<String>) -> Self {
        ErrorObjectOwned::owned(code, message, None::<()>).into()
    }

    pub(crate) fn because(self, cause: Cause) -> Self {
        Self {
            cause: Some(Box::new(cause)),
            ..self
        }
    }

    pub(crate) fn cause(&self) -> Option<&Cause> {
        self.cause.as_deref()
    }

    /// Returns what the artifacts say about a revert or a halt.
    pub(crate) fn inferred(&self) -> Option<&solidity::Cause> {
        self.inferred.as_deref()?.0.as_ref()
    }

    /// Redacts any tokens that the message quotes from the request.
    pub(crate) fn without_tokens(mut self) -> Self {
        let old = &self.object;
        if old.message().contains(praline_chain::tokens::PREFIX) {
            let message = praline_chain::tokens::hide(old.message());
            self.object = ErrorObjectOwned::owned(old.code(), message, old.data());
        }
        self
    }

    /// Returns the returned data, if the error is that of a revert or a halt.
    pub(crate) fn failure_data(&self) -> Option<Bytes> {
        match self.cause.as_deref()? {
            Cause::Reverted { data, .. } | Cause::Located(Failure { output: data, .. }) => {
                Some(data.clone())
            }
            // This is how the replica reports a halt while it estimates a transaction without `gas`.
            Cause::Halted(_) | Cause::Rejected(Rejection::InvalidTransaction(_)) => {
                Some(Bytes::new())
            }
            _ => None,
        }
    }

    /// Adds what the artifacts say about a revert or a halt.
    pub(crate) fn inferring(mut self, cause: solidity::Cause) -> Self {
        self.inferred.get_or_insert_default().0 = Some(cause);
        self
    }

    /// Adds the explanation for the node's log.
    pub(crate) fn explained_by(mut self, explanation: Explanation) -> Self {
        self.inferred.get_or_insert_default().1 = Some(explanation);
        self
    }

    /// Returns the explanation for the node's log.
    pub(crate) fn explanation(&self) -> Option<Explanation> {
        self.inferred.as_ref()?.1.clone()
    }

    /// Returns the error with another code and text, and the same data.
    pub(crate) fn reworded(self, code: i32, message: impl Into<String>) -> Self {
        let object = ErrorObjectOwned::owned(code, message, self.object.data());
        Self { object, ..self }
    }

    /// Returns the error with another code.
    pub(crate) fn recoded(self, code: i32) -> Self {
        let message = self.message().to_owned();
        self.reworded(code, message)
    }

    /// Returns the error with other data.
    pub(crate) fn having(self, data: impl Serialize) -> Self {
        let object = ErrorObjectOwned::owned(self.code(), self.message(), Some(data));
        Self { object, ..self }
    }

    /// Returns an error in the words of the imitated node, which no profile changes again.
    pub(crate) fn worded(code: i32, message: impl Into<String>) -> Self {
        Self::new(code, message).because(Cause::Worded)
    }

    /// Returns the error with a note behind its text.
    pub(crate) fn noting(self, note: &str) -> Self {
        let (code, message) = (self.code(), format!("{}; {note}", self.message()));
        self.reworded(code, message)
    }

    /// Returns the error for a revert or a halt.
    pub(crate) fn failed(failure: &Failure) -> Self {
        match &failure.halt {
            Some(words) => Self::new(SERVER_ERROR, words).because(Cause::Halted(words.clone())),
            None => Self::reverted(failure.reason().as_deref(), &failure.output),
        }
    }

    fn with_data(code: i32, message: impl Into<String>, data: impl Serialize) -> Self {
        ErrorObjectOwned::owned(code, message, Some(data)).into()
    }

    /// Returns the error for a message that is not JSON.
    pub(crate) fn parse(problem: impl AsRef<str>) -> Self {
        Self::new(PARSE_ERROR, format!("parse error: {}", problem.as_ref()))
    }

    /// Returns the error for JSON that is not a request.
    pub(crate) fn invalid_request(message: impl Into<String>) -> Self {
        Self::new(INVALID_REQUEST, message)
    }

    /// Returns the error for an unknown method. ethers and viem recognize geth's text.
    pub(crate) fn method_not_found(method: &str) -> Self {
        Self::new(
            METHOD_NOT_FOUND,
            format!("the method {method} does not exist/is not available"),
        )
        .because(Cause::MethodNotFound(method.to_owned()))
    }

    /// Returns the error for an unknown name in a namespace, with geth's text.
    pub(crate) fn method_not_found_in(what: &str, namespace: &str) -> Self {
        let what: String = what.chars().take(80).collect();
        Self::new(
            METHOD_NOT_FOUND,
            format!("no {what} in {namespace} namespace"),
        )
    }

    /// Returns the error for a subscription over HTTP.
    pub(crate) fn notifications_not_supported() -> Self {
        Self::new(METHOD_NOT_FOUND, "notifications not supported").because(Cause::NoNotifications)
    }

    /// Returns the error for an invalid parameter. `problem` names its value.
    pub(crate) fn invalid_argument(index: usize, problem: impl AsRef<str>) -> Self {
        let problem = problem.as_ref().to_owned();
        Self::new(
            INVALID_PARAMS,
            format!("invalid argument {index}: {problem}"),
        )
        .because(Cause::InvalidArgument { index, problem })
    }

    /// Returns the error for invalid parameters, with a custom message.
    pub(crate) fn invalid_params(message: impl Into<String>) -> Self {
        Self::new(INVALID_PARAMS, message)
    }

    /// Returns the error for a missing parameter.
    pub(crate) fn missing_argument(index: usize) -> Self {
        Self::new(
            INVALID_PARAMS,
            format!("missing value for required argument {index}"),
        )
        .because(Cause::MissingArgument)
    }

    /// Returns the error for too many parameters.
    pub(crate) fn too_many_arguments(want: usize) -> Self {
        Self::new(
            INVALID_PARAMS,
            format!("too many arguments, want at most {want}"),
        )
        .because(Cause::TooManyArguments)
    }

    /// Returns a permanent error: the requested item does not exist, or the request is not possible.
    pub(crate) fn server(message: impl Into<String>) -> Self {
        Self::new(SERVER_ERROR, message)
    }

    /// Returns the error for a missing permission.
    pub(crate) fn unauthorized(message: impl Into<String>) -> Self {
        Self::new(UNAUTHORIZED, message)
    }

    /// Creates the error for something that the node does not have, or no longer has.
    pub(crate) fn not_found(message: String) -> Self {
        Self::new(RESOURCE_NOT_FOUND, message)
    }

    /// Returns the error for a wallet request that names another chain.
    pub(crate) fn unknown_chain(wanted: u64, own: u64) -> Self {
        let message = format!(
            "chain {wanted} cannot be added: this node has only chain {own}; choose another one with `--chain-id`"
        );
        Self::new(UNKNOWN_CHAIN, message)
    }

    /// Returns the error for an unknown transaction.
    pub(crate) fn unknown_transaction(hash: B256) -> Self {
        Self::server("transaction not found").because(Cause::UnknownTransaction(hash))
    }

    /// Returns the error for a transaction that is not mined in time (EIP-7966). The data is its hash.
    pub(crate) fn receipt_timeout(hash: B256, timeout_ms: u64) -> Self {
        Self::with_data(
            RECEIPT_TIMEOUT,
            format!(
                "the transaction was added to the pool but was not mined within {timeout_ms} ms"
            ),
            hash,
        )
    }

    /// Returns the error for a limit of this server. A later retry may succeed.
    pub(crate) fn limit_exceeded(message: impl Into<String>) -> Self {
        Self::new(LIMIT_EXCEEDED, message)
    }

    /// Returns the error for a call that may have had an effect, and must not be retried blindly.
    pub(crate) fn uncertain(message: impl Into<String>) -> Self {
        Self::new(RESOURCE_UNAVAILABLE, message)
    }

    /// Returns whether client libraries send the request again by themselves.
    pub(crate) fn is_retried(&self) -> bool {
        // An imitated node gives -32603 for a revert, which its users' tests expect.
        self.code() == LIMIT_EXCEEDED || (self.code() == INTERNAL_ERROR && self.cause.is_none())
    }

    /// Returns the error with a code that no client retries.
    pub(crate) fn unretried(self) -> Self {
        if self.is_retried() {
            self.recoded(RESOURCE_UNAVAILABLE)
        } else {
            self
        }
    }

    /// Returns the error of an outage that has interrupted a call after its first effect.
    pub(crate) fn after_effect(self) -> Self {
        let data = self.object.data().map(serde_json::value::RawValue::get);
        let data = data.and_then(|data| serde_json::from_str(data).ok());
        let data = UnavailableData {
            may_happen: true,
            ..data.unwrap_or_default()
        };
        self.noting("the write may still happen")
            .having(data)
            .because(Cause::Unavailable { may_happen: true })
    }

    /// Returns the error for a bug in the node.
    pub(crate) fn internal(message: impl Into<String>) -> Self {
        Self::new(INTERNAL_ERROR, message)
    }

    /// Returns the error for a revert, with its data.
    pub(crate) fn reverted(reason: Option<&str>, data: &Bytes) -> Self {
        let message = match reason {
            Some(reason) => format!("execution reverted: {reason}"),
            None => "execution reverted".to_owned(),
        };
        Self::with_data(EXECUTION_REVERTED, message, data).because(Cause::Reverted {
            reason: reason.map(str::to_owned),
            data: data.clone(),
        })
    }

    fn unavailable(fault: &Unavailable) -> Self {
        let message = fault.to_string();
        let data = UnavailableData {
            retry_after_ms: fault.retry_after_ms,
            term: fault.term,
            known_leader: fault.known_leader,
            may_happen: fault.may_happen,
        };
        let code = if fault.outage.is_some() {
            RESOURCE_UNAVAILABLE
        } else {
            LIMIT_EXCEEDED
        };
        let may_happen = fault.may_happen;
        Self::with_data(code, message, data).because(Cause::Unavailable { may_happen })
    }

    /// Returns the error of a call that has done nothing, and may succeed in a moment.
    pub(crate) fn stalled(message: String) -> Self {
        let fault = Unavailable {
            retry_after_ms: 1_000,
            ..Unavailable::default()
        };
        Self::unavailable(&fault).reworded(LIMIT_EXCEEDED, message)
    }

    /// Returns whether the write may still happen, if the cluster did not respond.
    pub(crate) fn may_happen(&self) -> Option<bool> {
        match self.cause.as_deref()? {
            Cause::Unavailable { may_happen } => Some(*may_happen),
            _ => None,
        }
    }

    /// Gives such an error the reason for which this node is cut off. That of a long outage stays.
    pub(crate) fn cut_off(self, reason: &str) -> Self {
        match self.may_happen().filter(|_| self.code() == LIMIT_EXCEEDED) {
            Some(true) => self.reworded(
                LIMIT_EXCEEDED,
                format!(
                    "{reason}; the write may still happen, so check the chain before you repeat it"
                ),
            ),
            Some(false) => self.reworded(LIMIT_EXCEEDED, reason),
            None => self,
        }
    }

    /// Reads the result of [`Self::to_json`].
    pub(crate) fn from_json(json: &[u8]) -> Self {
        serde_json::from_slice::<ErrorObjectOwned>(json)
            .map_or_else(|error| Self::internal(error.to_string()), Self::from)
    }

    /// Returns the error for an invalid imported block. The data has block, field and both values.
    pub(crate) fn bad_block(bad: &praline_chain::import::BadBlock) -> Self {
        Self::with_data(SERVER_ERROR, bad.to_string(), bad)
    }

    /// Returns the error as JSON.
    pub(crate) fn to_json(&self) -> Vec<u8> {
        let json = match self.cause.as_deref() {
            Some(Cause::Imitated(imitation)) => imitation.to_json(&self.object),
            _ => serde_json::to_vec(&self.object),
        };
        // An error object can always be serialized.
        json.unwrap_or_default()
    }

    /// Returns the code.
    pub(crate) fn code(&self) -> i32 {
        self.object.code()
    }

    /// Returns the text.
    pub(crate) fn message(&self) -> &str {
        self.object.message()
    }

    /// Returns why a transaction was rejected, if this is such an error.
    pub(crate) fn rejection(&self) -> Option<&Rejection> {
        match self.cause.as_deref() {
            Some(Cause::Rejected(rejection)) => Some(rejection),
            _ => None,
        }
    }

    /// Returns whether the cluster did not respond.
    pub(crate) fn is_outage(&self) -> bool {
        matches!(self.code(), LIMIT_EXCEEDED | RESOURCE_UNAVAILABLE)
    }

    /// Returns whether the message was not JSON.
    pub(crate) fn is_parse_error(&self) -> bool {
        self.object.code() == PARSE_ERROR
    }
}

impl From<RpcError> for ErrorObjectOwned {
    fn from(error: RpcError) -> Self {
        error.object
    }
}

impl From<ErrorObjectOwned> for RpcError {
    fn from(object: ErrorObjectOwned) -> Self {
        Self {
            object,
            cause: None,
            inferred: None,
        }
    }
}

/// Returns code and text for a failed simulated call.
pub(crate) fn simulated_failure(failure: &CallFailure) -> (i32, String) {
    match failure {
        CallFailure::Reverted { reason, .. } => (
            EXECUTION_REVERTED,
            match reason {
                Some(reason) => format!("execution reverted: {reason}"),
                None => "execution reverted".to_owned(),
            },
        ),
        CallFailure::Halted(words) => (VM_ERROR, words.clone()),
    }
}

#[cfg(test)]
mod tests;
