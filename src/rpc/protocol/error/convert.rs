//! Gives the errors of the chain and the replica their codes.

use super::{Cause, INVALID_PARAMS, RpcError, SERVER_ERROR, TRANSACTION_REJECTED, access_list};
use alloy::primitives::Bytes;
use praline_chain::{
    Rejection,
    accounts::AccountError,
    archive::StoreError,
    evm::{call::CallError, trace::TraceError},
    state::StateError,
    transaction::TransactionError,
    view::ViewError,
};
use praline_replica::{
    api::{ReadError, WriteError},
    upstream::UpstreamError,
};
use serde::Serialize;

/// The maximum number of keys listed in an error.
const KEYS_SHOWN_MAX: usize = 100;

/// The data of an error for an upstream node that did not respond.
#[derive(Serialize)]
struct UpstreamData {
    /// Whether a retry may succeed. The request had no effect.
    retryable: bool,
    /// The keys of the values to be read.
    keys: Vec<String>,
}

impl From<Rejection> for RpcError {
    fn from(rejection: Rejection) -> Self {
        match &rejection {
            Rejection::Reverted { reason, data } => Self::reverted(reason.as_deref(), data),
            Rejection::BadBlock(bad) => Self::bad_block(bad),
            Rejection::TimestampInPast { .. } | Rejection::InvalidValue(_) => {
                Self::new(INVALID_PARAMS, rejection.to_string()).because(Cause::Rejected(rejection))
            }
            // These are not rejected transactions, so geth uses -32000.
            Rejection::WrongPassphrase(_) => {
                Self::server(rejection.to_string()).because(Cause::Rejected(rejection))
            }
            Rejection::MissingFacts(_) => Self::server(rejection.to_string()),
            Rejection::Upstream { keys, .. } => {
                let shown = keys.iter().take(KEYS_SHOWN_MAX);
                let data = UpstreamData {
                    retryable: !UpstreamError::NoUrl.has_caused(&rejection),
                    keys: shown.map(ToString::to_string).collect(),
                };
                Self::with_data(SERVER_ERROR, rejection.to_string(), data)
            }
            _ => Self::new(TRANSACTION_REJECTED, rejection.to_string())
                .because(Cause::Rejected(rejection)),
        }
    }
}

impl From<WriteError> for RpcError {
    fn from(error: WriteError) -> Self {
        match error {
            WriteError::Rejected(rejection) => rejection.into(),
            WriteError::Unavailable(fault) => Self::unavailable(&fault),
        }
    }
}

impl From<UpstreamError> for RpcError {
    /// Upstream errors reach the client unchanged.
    fn from(error: UpstreamError) -> Self {
        match error {
            UpstreamError::Refused { code, message } => {
                Self::new(i32::try_from(code).unwrap_or(SERVER_ERROR), message)
            }
            UpstreamError::RefusedWithData {
                code,
                message,
                data,
            } => {
                let code = i32::try_from(code).unwrap_or(SERVER_ERROR);
                match serde_json::value::RawValue::from_string(data) {
                    Ok(data) => Self::with_data(code, message, data),
                    Err(_) => Self::new(code, message),
                }
            }
            other => Self::server(other.to_string()),
        }
    }
}

impl From<ReadError> for RpcError {
    fn from(error: ReadError) -> Self {
        let ReadError::Unavailable(fault) = error;
        Self::unavailable(&fault)
    }
}

impl From<CallError> for RpcError {
    fn from(error: CallError) -> Self {
        match error {
            CallError::Reverted { reason, data } => Self::reverted(reason.as_deref(), &data),
            CallError::Rejected(rejection) => Self::from(rejection).into_call_error(),
            CallError::State(error) => error.into(),
            // A halt returns no data. This text is that of Hardhat and ganache, and tools parse it.
            CallError::Halted(words) => {
                Self::with_data(SERVER_ERROR, &words, Bytes::new()).because(Cause::Halted(words))
            }
            CallError::AllowanceExceeded(_) => Self::new(SERVER_ERROR, error.to_string())
                .because(Cause::Halted("out of gas".to_owned())),
            CallError::InvalidOverride(_) => {
                Self::server(error.to_string()).because(Cause::InvalidOverride)
            }
        }
    }
}

impl From<TraceError> for RpcError {
    fn from(error: TraceError) -> Self {
        match error {
            TraceError::Call(error) => error.into(),
            TraceError::State(error) => error.into(),
            TraceError::TransactionIndex { index, block } => {
                Self::server(error.to_string()).because(Cause::UnknownIndex { index, block })
            }
            TraceError::Json(_) => Self::internal(error.to_string()),
            _ => Self::server(error.to_string()),
        }
    }
}

impl RpcError {
    /// Converts the error for use in a call. geth reports an invalid call as -32000, because it is not a transaction.
    fn into_call_error(self) -> Self {
        if self.object.code() == TRANSACTION_REJECTED {
            Self {
                cause: self.cause,
                ..Self::new(SERVER_ERROR, self.object.message())
            }
        } else {
            self
        }
    }
}

impl From<ViewError> for RpcError {
    fn from(error: ViewError) -> Self {
        match error {
            ViewError::HeaderNotFound => {
                Self::server(error.to_string()).because(Cause::UnknownHeader)
            }
            ViewError::NotCanonical | ViewError::Cancelled => {
                Self::new(SERVER_ERROR, error.to_string())
            }
            ViewError::Store(error) => error.into(),
            ViewError::State(error) => error.into(),
            ViewError::Execution(error) => Self::internal(error.to_string()),
        }
    }
}

impl From<StateError> for RpcError {
    fn from(error: StateError) -> Self {
        match error {
            StateError::Store(error) => error.into(),
            StateError::Missing(_) | StateError::Unknown(_) => Self::server(error.to_string()),
        }
    }
}

impl From<StoreError> for RpcError {
    fn from(error: StoreError) -> Self {
        match error {
            StoreError::Pruned { first_block } => {
                let data = serde_json::json!({"oldestBlock": format!("{first_block:#x}")});
                // The message is geth's.
                let message = "pruned history unavailable";
                Self::with_data(access_list::PRUNED_HISTORY, message, data)
            }
            StoreError::Stale => Self::limit_exceeded(error.to_string()),
            _ => Self::internal(error.to_string()),
        }
    }
}

impl From<TransactionError> for RpcError {
    fn from(error: TransactionError) -> Self {
        match error {
            TransactionError::InvalidSignature => {
                Self::new(TRANSACTION_REJECTED, error.to_string()).because(Cause::InvalidSignature)
            }
            _ => Self::new(INVALID_PARAMS, error.to_string())
                .because(Cause::Undecodable(error.to_string())),
        }
    }
}

impl From<AccountError> for RpcError {
    fn from(error: AccountError) -> Self {
        match error {
            AccountError::Signing(_) => Self::new(SERVER_ERROR, error.to_string()),
            _ => Self::new(INVALID_PARAMS, error.to_string()),
        }
    }
}
