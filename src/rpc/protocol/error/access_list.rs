//! Defines the errors of block access lists, with the codes of execution-apis.

use super::{RESOURCE_NOT_FOUND, RpcError};

/// The code for history that a node does not keep (EIP-4444).
pub(super) const PRUNED_HISTORY: i32 = 4444;

/// Why a block's access list is unavailable.
#[derive(Debug, thiserror::Error)]
pub(crate) enum AccessListError {
    #[error("Resource not found: the block is unknown or pending")]
    UnknownBlock,
    #[error(
        "Resource not found: block access list not available for pre-Amsterdam blocks, such as block {0}"
    )]
    BeforeAmsterdam(u64),
    #[error(
        "Pruned history unavailable: the access list of block {0} is not known: the block was not executed here"
    )]
    NotExecuted(u64),
}

impl From<AccessListError> for RpcError {
    fn from(error: AccessListError) -> Self {
        let code = match error {
            AccessListError::UnknownBlock | AccessListError::BeforeAmsterdam(_) => {
                RESOURCE_NOT_FOUND
            }
            AccessListError::NotExecuted(_) => PRUNED_HISTORY,
        };
        Self::new(code, error.to_string())
    }
}
