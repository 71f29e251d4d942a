//! The error codes of `eth_simulateV1`.

use super::{Cause, INTERNAL_ERROR, INVALID_PARAMS, RpcError, SERVER_ERROR};
use praline_chain::evm::simulate::{SimulateError, Violation};

impl From<SimulateError> for RpcError {
    /// Uses the codes of execution-apis (`eth_simulateV1`).
    fn from(error: SimulateError) -> Self {
        let code = match &error {
            SimulateError::EmptyInput => INVALID_PARAMS,
            SimulateError::TooManyBlocks | SimulateError::BlockLimit(_) => -38026,
            SimulateError::BlockNumberOrder { .. } => -38020,
            SimulateError::BlockTimestampOrder { .. } => -38021,
            SimulateError::BlockGasLimitReached { .. } => -38015,
            SimulateError::InvalidOverride(_)
            | SimulateError::InvalidCall(_)
            | SimulateError::Execution(_)
            | SimulateError::Limit(_) => SERVER_ERROR,
            SimulateError::InvalidTransaction { violation, .. }
            | SimulateError::GasCapReached { violation, .. } => violation_code(violation),
            SimulateError::State(_) => INTERNAL_ERROR,
        };
        let plain = Self::new(code, error.to_string());
        match error {
            SimulateError::InvalidTransaction { violation, .. } => {
                plain.because(Cause::Violated(violation))
            }
            _ => plain,
        }
    }
}

fn violation_code(violation: &Violation) -> i32 {
    match violation {
        Violation::NonceTooLow { .. } => -38010,
        Violation::NonceTooHigh { .. } => -38011,
        Violation::FeeCapTooLow { .. } => -38012,
        Violation::IntrinsicGas { .. } | Violation::FloorDataGas { .. } => -38013,
        Violation::InsufficientFunds { .. } => -38014,
        Violation::InitcodeSize { .. } => -38025,
        Violation::TipAboveFeeCap { .. }
        | Violation::Blobs(_)
        | Violation::EmptyAuthorizationList(_)
        | Violation::Other(_) => INVALID_PARAMS,
        // geth and the public test suite use this code.
        Violation::NonceMax { .. } => INTERNAL_ERROR,
    }
}
