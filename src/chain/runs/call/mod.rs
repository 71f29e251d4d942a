//! Runs calls whose changes are discarded: `eth_call`, `eth_estimateGas`, `eth_createAccessList`.
//!
//! The rules are geth's (`internal/ethapi/api.go`, `eth/gasestimator`):
//! - The nonce is not checked, and the sender may be a contract.
//! - A call without a gas price pays no fee and reads a base fee of zero.
//! - The sender must have the value and, at a given price, the fee.
//!
//! Estimates and access lists differ, because they become part of a transaction. Without a gas price they run with the
//! price of that transaction, as in anvil and Hardhat, and the sender is credited with the fee. With a future nonce they
//! run as if the sender had reached it.
//!
//! Each request has one `executor::CallExecutor`, whose runs differ only in their gas.
//!
//! *Invariant.* All functions here are pure: the same context and request give the same result.

mod access_list;
mod default_gas;
pub(super) mod estimate;
pub(super) mod executor;
pub(super) mod halt;
pub(super) mod inner_failures;
mod later_blocks;
pub(super) mod overrides;
pub(super) mod reason;
pub(super) mod request;
#[cfg(test)]
pub(crate) mod tests;

use alloy::{
    consensus::Header,
    primitives::{Address, Bytes, Log, U256},
    rpc::types::{BlockOverrides, TransactionRequest, state::StateOverride},
};
use executor::CallExecutor;
use praline_chain_core::{
    cancel::CancelFlag,
    evm::ecrecover::Signatures,
    spec::{CALL_GAS_MIN, ChainSpec},
    state::{BlockHashes, StateError, StateRead},
};
use revm::context::result::{ExecutionResult, Output};

pub use access_list::create_access_list;
pub use estimate::{Precision, estimate_gas};
pub use {default_gas::default_gas, halt::HaltKind, later_blocks::LaterBlocks};

/// The error of a call, with geth's message.
#[derive(Debug, thiserror::Error)]
pub enum CallError {
    /// The call reverted, with the decoded reason (`Error(string)`, `Panic(uint256)`) if it is printable.
    #[error("execution reverted{}", .reason.as_ref().map_or_default(|r| format!(": {r}")))]
    Reverted {
        /// The decoded reason.
        reason: Option<String>,
        /// The returned bytes.
        data: Bytes,
    },
    /// The EVM halted: `out of gas`, `invalid opcode: INVALID`, `stack underflow (…)`, ….
    #[error("{0}")]
    Halted(String),
    /// The request cannot be executed: `insufficient funds for gas * price + value: …`, fee caps, ….
    #[error(transparent)]
    Rejected(#[from] praline_chain_core::rejection::Rejection),
    /// The call fails even with the highest possible gas.
    #[error("gas required exceeds allowance ({0})")]
    AllowanceExceeded(u64),
    /// The overrides contradict each other.
    #[error("{0}")]
    InvalidOverride(String),
    /// The state could not be read.
    #[error(transparent)]
    State(#[from] StateError),
}

/// The chain and the block in which a call runs.
#[derive(derive_more::Debug)]
#[debug("CallContext(block {})", header.number)]
pub struct CallContext<'a> {
    /// The chain spec.
    pub spec: &'a ChainSpec,
    /// The current chain id.
    pub chain_id: u64,
    /// The block of the call: the requested one itself, or for `pending` the one that is being built.
    pub header: &'a Header,
    /// The state after that block.
    pub state: &'a dyn StateRead,
    /// The hashes for `BLOCKHASH`.
    pub block_hash: BlockHashes<'a>,
    /// The impersonated signatures.
    pub signatures: &'a Signatures,
    /// The lowest gas price that the pool accepts, wei.
    pub min_gas_price: u128,
    /// The highest gas limit of a call, and the default.
    pub gas_cap: u64,
    /// Aborts the call.
    pub cancel: &'a CancelFlag,
}

impl CallContext<'_> {
    /// Returns the gas limit of a call: the gas cap, or less if the request says so.
    pub(super) fn gas_limit(&self, request: &TransactionRequest) -> u64 {
        let gas = request.gas.or_else(|| self.affordable_gas(request));
        gas.unwrap_or(u64::MAX).min(self.gas_cap)
    }

    /// Returns the gas that the sender can pay for, unless that is less than any call may use. A
    /// chain with a higher cap thus refuses no call for a lack of funds that other chains answer.
    fn affordable_gas(&self, request: &TransactionRequest) -> Option<u64> {
        let price = request.fee_cap().filter(|price| *price > 0)?;
        let balance = self.state.account(request.from?).ok()??.balance;
        let gas = balance.checked_sub(request.value.unwrap_or_default())? / U256::from(price);
        Some(gas.saturating_to()).filter(|gas| *gas >= CALL_GAS_MIN)
    }
}

/// The result of a successful call.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CallResult {
    /// The returned bytes.
    pub output: Bytes,
    /// The gas used, after refunds.
    pub gas_used: u64,
    /// The logs.
    pub logs: Vec<Log>,
    /// The address of the created contract.
    pub created: Option<Address>,
}

/// Does what [`call`] does, if that takes some milliseconds at most. Returns `None` if it may take longer, and if the
/// call may print on Solidity's console: [`call`] is then needed.
pub fn call_briefly(
    context: &CallContext<'_>,
    request: &TransactionRequest,
    state_overrides: Option<&StateOverride>,
) -> Option<Result<CallResult, CallError>> {
    let mut executor = CallExecutor::new(context, request, state_overrides, None).ok()?;
    let gas = context.gas_limit(request);
    let result = executor.run_with_low_gas(gas)?;
    Some(outcome(&mut executor, result, gas))
}

/// A result, and the lines that the run printed on Solidity's console, also where it failed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct WithConsole<T> {
    /// The result.
    pub result: T,
    /// Lines of `console.log`.
    pub console: Vec<String>,
}

impl<T> WithConsole<Result<T, CallError>> {
    /// Runs `run` on an executor. `record_console`: the console's lines are wanted, which can cost another run.
    fn record<'a>(
        executor: Result<CallExecutor<'a>, CallError>,
        record_console: bool,
        run: impl FnOnce(&mut CallExecutor<'a>) -> Result<T, CallError>,
    ) -> Self {
        let mut console = Vec::new();
        let result = executor.and_then(|mut executor| {
            let result = run(&mut executor);
            if record_console {
                console = executor.console_lines();
            }
            result
        });
        Self { result, console }
    }
}

/// Runs a call (`eth_call`). Its gas limit is the gas cap, or less if the request says so.
/// `record_console` adds the console's lines.
pub fn call(
    context: &CallContext<'_>,
    request: &TransactionRequest,
    state_overrides: Option<&StateOverride>,
    block_overrides: Option<&BlockOverrides>,
    record_console: bool,
) -> WithConsole<Result<CallResult, CallError>> {
    let executor = CallExecutor::new(context, request, state_overrides, block_overrides);
    WithConsole::record(executor, record_console, |executor| {
        let gas = context.gas_limit(request);
        let result = executor.run(gas)?;
        outcome(executor, result, gas)
    })
}

/// Returns the client's result of a run with `gas`.
pub(super) fn outcome(
    executor: &mut CallExecutor<'_>,
    result: ExecutionResult,
    gas: u64,
) -> Result<CallResult, CallError> {
    match result {
        ExecutionResult::Success {
            gas, logs, output, ..
        } => {
            let created = match &output {
                Output::Create(_, address) => *address,
                Output::Call(_) => None,
            };
            Ok(CallResult {
                output: output.into_data(),
                gas_used: gas.tx_gas_used(),
                logs,
                created,
            })
        }
        failed => Err(executor.failure(failed, gas)),
    }
}
