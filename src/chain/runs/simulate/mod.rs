//! Implements `eth_simulateV1`: simulates blocks of calls with overrides on top of any block.
//!
//! The rules are geth's (`internal/ethapi/simulate.go`) and those of ethereum/execution-apis
//! (`docs/ethsimulatev1-notes`). First all headers are planned. Then each block has its overrides, system calls, calls,
//! requests, withdrawals and roots. A call that reverts or halts is a result; a call that is invalid in its block fails
//! the simulation.
//!
//! *Invariant.* All functions here are pure: the same context and request give the same result.

mod block;
mod calls;
mod free_blobs;
mod overrides;
mod plan;
mod precheck;
mod precompiles;
mod recorder;
#[cfg(test)]
mod tests;
mod transaction;

use super::{
    bundle::Failures,
    trace::{TraceError, TraceLimits},
};
use alloy::{
    consensus::Header,
    eips::eip4895::Withdrawals,
    primitives::{Address, B256, Bytes, Log, U256},
    rpc::types::{TransactionRequest, state::StateOverride},
};
use praline_chain_core::{
    block::BlockRecord,
    cancel::CancelFlag,
    evm::{block_access_list::AccessListBuilder, ecrecover::Signatures},
    spec::ChainSpec,
    state::{BlockHashes, State, StateError, StateOverlay},
};

pub use precheck::Violation;

pub use praline_chain_core::limits::defaults::SIMULATED_BLOCKS_MAX as MAX_BLOCKS;

/// The blocks to simulate, with options.
#[derive(Clone, Debug, Default)]
pub struct SimulateRequest {
    /// The blocks, in order of their numbers and timestamps.
    pub blocks: Vec<BlockStateCalls>,
    /// Whether transfers of ether are reported as logs (ERC-7528, ERC-20's `Transfer`).
    pub trace_transfers: bool,
    /// Whether nonces and base fees are checked as in a real block.
    pub validation: bool,
}

/// One block of a [`SimulateRequest`].
#[derive(Clone, Debug, Default)]
pub struct BlockStateCalls {
    /// Overridden fields of the header.
    pub block: HeaderOverrides,
    /// Accounts that are changed before the block.
    pub state: StateOverride,
    /// The calls, which become the block's transactions.
    pub calls: Vec<TransactionRequest>,
}

/// Overridden fields of a block's header.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct HeaderOverrides {
    /// The number, above that of the previous block. Empty blocks fill a gap.
    pub number: Option<U256>,
    /// The timestamp in Unix seconds, above that of the previous block.
    pub time: Option<u64>,
    /// The gas limit of this block and those after it.
    pub gas_limit: Option<u64>,
    /// The beneficiary of this block and those after it.
    pub fee_recipient: Option<Address>,
    /// The value of PREVRANDAO.
    pub prev_randao: Option<B256>,
    /// The base fee per gas, wei.
    pub base_fee: Option<U256>,
    /// The value of BLOBBASEFEE, and the lowest fee cap of a blob transaction.
    pub blob_base_fee: Option<U256>,
    /// The difficulty; only before the merge.
    pub difficulty: Option<U256>,
    /// The root of the parent beacon block (EIP-4788).
    pub beacon_root: Option<B256>,
    /// The withdrawals (EIP-4895).
    pub withdrawals: Option<Withdrawals>,
}

/// The chain and the block on which a simulation begins.
#[derive(derive_more::Debug)]
#[debug("SimulateContext(on block {})", base.number)]
pub struct SimulateContext<'a> {
    /// The chain spec.
    pub spec: &'a ChainSpec,
    /// The current chain id.
    pub chain_id: u64,
    /// The parent of the first simulated block.
    pub base: &'a Header,
    /// The hash of `base`.
    pub base_hash: B256,
    /// The state after `base`.
    pub state: State,
    /// The hashes of older blocks.
    pub block_hash: BlockHashes<'a>,
    /// The impersonated signatures.
    pub signatures: &'a Signatures,
    /// The gas limit of all calls together.
    pub gas_cap: u64,
    /// The limit of a first attempt, whose result is used unless a call runs short of gas. A call without `gas` gets
    /// the remaining gas, which affects the hashes; this limit keeps them equal to geth's.
    pub first_gas_cap: u64,
    /// Aborts the simulation.
    pub cancel: &'a CancelFlag,
    /// The limits of the results.
    pub limits: TraceLimits<'a>,
}

/// A simulated block and the results of its calls.
#[derive(Clone, Debug)]
pub struct SimulatedBlock {
    /// The block, whose transactions have no signatures.
    pub block: BlockRecord,
    /// One result for each transaction.
    pub calls: Vec<CallOutcome>,
}

/// The result of a simulated call.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CallOutcome {
    /// The returned bytes; empty if the call failed.
    pub output: Bytes,
    /// The gas used, after refunds.
    pub gas_used: u64,
    /// The gas used, before refunds.
    pub max_used_gas: u64,
    /// The logs of successful frames, with transfers if requested.
    pub logs: Vec<NumberedLog>,
    /// The error, if the call failed.
    pub failure: Option<CallFailure>,
}

/// A log with its index in the block.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NumberedLog {
    /// The log.
    pub log: Log,
    /// Its index in the block.
    pub index: u64,
}

/// The error of a simulated call.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CallFailure {
    /// The call reverted, with the decoded reason if it is printable.
    Reverted {
        /// The decoded reason.
        reason: Option<String>,
        /// The returned bytes.
        data: Bytes,
    },
    /// The EVM halted, with geth's message.
    Halted(String),
}

/// The error of a whole simulation, with geth's message.
#[derive(Debug, thiserror::Error)]
pub enum SimulateError {
    /// The request has no blocks.
    #[error("empty input")]
    EmptyInput,
    /// The request needs more than [`MAX_BLOCKS`] blocks.
    #[error("too many blocks: the limit is {}", praline_chain_core::limits::DEFAULT.simulated_blocks)]
    TooManyBlocks,
    /// The request needs more blocks than a limit that the config has changed.
    #[error("too many blocks: the limit is {0}")]
    BlockLimit(praline_chain_core::limits::Limit),
    /// A block's number is not above that of the previous block.
    #[error("block numbers must be in order: {number} <= {previous}")]
    BlockNumberOrder {
        /// The block's number.
        number: U256,
        /// The number of the previous block.
        previous: u64,
    },
    /// A block's timestamp is not above that of the previous block.
    #[error("block timestamps must be in order: {time} <= {previous}")]
    BlockTimestampOrder {
        /// The block's timestamp.
        time: u64,
        /// The timestamp of the previous block.
        previous: u64,
    },
    /// A call requests more gas than its block has left.
    #[error("block gas limit reached: remaining: {remaining}, required: {required}")]
    BlockGasLimitReached {
        /// The gas left in the block.
        remaining: u64,
        /// The gas that the call requests.
        required: u64,
    },
    /// The overrides contradict each other.
    #[error("{0}")]
    InvalidOverride(String),
    /// The fields of a call contradict each other.
    #[error("{0}")]
    InvalidCall(String),
    /// A call is invalid in its block.
    #[error("err: {violation} (supplied gas {gas})")]
    InvalidTransaction {
        /// The violated rule.
        violation: Violation,
        /// The gas of the call.
        gas: u64,
    },
    /// The calls before this one have used the gas of the request.
    #[error(
        "the calls of a request have {cap} gas together, and the {gas} that are left do not pay for the next one; raise `--call-gas-limit`"
    )]
    GasCapReached {
        /// The violated rule.
        violation: Violation,
        /// The gas that was left.
        gas: u64,
        /// The gas of the request.
        cap: u64,
    },
    /// The block itself cannot be executed.
    #[error("{0}")]
    Execution(String),
    /// The state could not be read.
    #[error(transparent)]
    State(#[from] StateError),
    /// The simulation exceeds a limit.
    #[error(transparent)]
    Limit(#[from] TraceError),
}

/// Simulates the blocks of `request` one after the other.
///
/// `failures` receives the calls that fail.
pub fn simulate(
    context: &SimulateContext<'_>,
    request: &SimulateRequest,
    failures: &mut Failures,
) -> Result<Vec<SimulatedBlock>, SimulateError> {
    let planned = plan::plan(
        context.base,
        &request.blocks,
        context.cancel.limits().simulated_blocks,
    )?;
    let mut gas_cap = context.first_gas_cap.min(context.gas_cap);
    loop {
        failures.calls.clear();
        let mut simulation = Simulation {
            overlay: StateOverlay::new(context.state.clone()),
            access_list: None,
            gas_cap,
            gas_left: gas_cap,
            is_short_of_gas: false,
            context,
            failures: &mut *failures,
            request,
            blocks: Vec::with_capacity(planned.len()),
            response_bytes: 0,
        };
        let outcome = planned.iter().try_for_each(|block| {
            simulation.check_limits()?;
            let simulated = simulation.block(block)?;
            simulation.blocks.push(simulated);
            Ok(())
        });
        if !simulation.is_short_of_gas || gas_cap == context.gas_cap {
            return outcome.map(|()| simulation.blocks);
        }
        gas_cap = context.gas_cap;
    }
}

/// The state of a running simulation.
struct Simulation<'a> {
    context: &'a SimulateContext<'a>,
    request: &'a SimulateRequest,
    failures: &'a mut Failures,
    /// The state after the calls so far.
    overlay: StateOverlay,
    /// The access list of the running block, from Amsterdam on.
    access_list: Option<AccessListBuilder>,
    /// The gas of all calls together.
    gas_cap: u64,
    /// The rest of it.
    gas_left: u64,
    /// Whether a call that got less gas than it asked for has failed for lack of it.
    is_short_of_gas: bool,
    blocks: Vec<SimulatedBlock>,
    /// The approximate size of the results so far as JSON.
    response_bytes: usize,
}

impl Simulation<'_> {
    /// Returns an error if the request is cancelled, or its results and state take too much memory.
    fn check_limits(&self) -> Result<(), SimulateError> {
        if self.context.cancel.is_cancelled() {
            return Err(TraceError::Timeout.into());
        }
        let bytes = self.response_bytes + self.overlay.memory_bytes();
        Ok(self.context.limits.check(bytes)?)
    }
}
