//! Defines the errors of batches of calls (EIP-5792).

use super::RpcError;

/// The reason for which a batch is refused.
#[derive(Debug, thiserror::Error)]
pub(crate) enum BatchError {
    #[error("the capability {0:?} is not supported; mark it as `optional`")]
    Capability(String),
    #[error("chain {wanted} is not supported: this node has only chain {own}")]
    Chain { wanted: u64, own: u64 },
    #[error("another batch has this id")]
    DuplicateId,
    #[error("no batch has this id")]
    UnknownId,
    #[error("a batch has at most {0} calls")]
    TooLarge(usize),
    #[error(
        "atomic batches of several calls are not supported: each call is a transaction of its own"
    )]
    Atomic,
}

impl From<BatchError> for RpcError {
    fn from(error: BatchError) -> Self {
        let code = match error {
            BatchError::Capability(_) => 5700,
            BatchError::Chain { .. } => 5710,
            BatchError::DuplicateId => 5720,
            BatchError::UnknownId => 5730,
            BatchError::TooLarge(_) => 5740,
            BatchError::Atomic => 5760,
        };
        Self::new(code, error.to_string())
    }
}
