//! Traces transactions by executing them again.
//!
//! A trace replays the block on the state before it: the system calls (EIP-2935, EIP-4788), then the earlier
//! transactions. The requested transaction runs with an inspector.
//!
//! ```text
//! replay       replays a block up to a transaction  limits       limits of time and size
//! tracer       the choice of geth's tracers         struct_log   struct logs, geth's default tracer
//! calls        callTracer, flatCallTracer           prestate     prestateTracer
//! erc7562      erc7562Tracer                        keccak       keccak256PreimageTracer
//! parity       trace_*                              opcode_gas   trace_*OpcodeGas
//! otterscan    ots_*                                position     the state between two transactions
//! console      Solidity's console.log               failure      the reason of a failure
//! tree         frames as text, as in anvil          rehearsal    the same transaction under other rules
//! operations   what a failed frame computed         slot_changes who changed a slot in a block
//! failed_run   the way to a failure, for stacks     recorded     calls from dumps, without a state
//! paths        the jumps of all frames              costs        the gas of each instruction
//! jumps        the recorder of a frame's jumps
//! ```
//!
//! Struct logs are written as JSON while the transaction runs, so a trace needs no more memory than its text. Where
//! revm-inspectors deviates from geth (gas of CREATE, error messages, refunds, indices of logs), this directory has its
//! own tracer.
//!
//! *Invariant.* All functions here are pure: the same block and options give the same text. The caller provides the
//! clock as a [`Stopwatch`].

pub mod batches;
mod calls;
pub mod console;
pub mod costs;
pub mod effects;
mod erc7562;
pub mod failed_run;
pub mod failure;
mod geth;
mod jumps;
mod keccak;
mod kept;
mod limits;
mod mined;
pub mod opcode_gas;
pub mod operations;
pub mod otterscan;
pub mod parity;
pub mod paths;
pub mod position;
mod prestate;
pub(crate) mod recorded;
pub mod rehearsal;
mod replay;
pub mod slot_changes;
mod struct_log;
#[cfg(test)]
mod tests;
mod tracer;
pub mod tree;

use super::call::CallError;
use alloy::{consensus::Header, primitives::B256};
use praline_chain_core::{
    block::ReceiptRecord,
    cancel::CancelFlag,
    evm::ecrecover::Signatures,
    spec::ChainSpec,
    state::{BlockHashes, StateError, StateRead},
    transaction::SignedTransaction,
};
use std::sync::Arc;

pub use calls::{CallTracerOptions, FlatCallTracerOptions};
pub use erc7562::Erc7562Options;
pub use geth::{TracedCall, trace_block, trace_call, trace_transaction};
pub use kept::KeptReplays;
pub use limits::{Stopwatch, TraceLimits, TraceMemory};
pub use prestate::PrestateTracerOptions;
pub use recorded::{RecordedBlock, write_traced};
pub(crate) use replay::replay_to;
pub use struct_log::{StructLogForm, StructLogOptions};
pub use tracer::TracerOptions;

/// The error of a trace, with geth's message.
#[derive(Debug, thiserror::Error)]
pub enum TraceError {
    /// The genesis block has no execution to trace.
    #[error("genesis is not traceable")]
    Genesis,
    /// The block has no transaction with this index.
    #[error("transaction index {index} out of range for block {block}")]
    TransactionIndex {
        /// The index.
        index: u64,
        /// The block's hash.
        block: B256,
    },
    /// The options of `prestateTracer` exclude each other.
    #[error("cannot use diffMode with includeEmpty")]
    EmptyInDiff,
    /// The trace exceeds its time limit.
    #[error(
        "execution timeout; the limit is the option `timeout`, or `server.trace_transaction_seconds`"
    )]
    Timeout,
    /// The trace exceeds its size limit.
    #[error(
        "trace too large: more than {limit} bytes (`server.response_bytes_max`); ask for less with `limit`, `disableStack` and `disableStorage`, or use a tracer"
    )]
    TooLarge {
        /// The limit, bytes.
        limit: usize,
    },
    /// The calls or transactions of a request together read or write too many accounts and slots.
    #[error(
        "the accounts and slots of this request take more than {limit} bytes; run fewer calls at once, or raise `server.response_bytes_max`"
    )]
    TooMuchState {
        /// The limit, bytes.
        limit: usize,
    },
    /// Other traces use the memory for traces.
    #[error(
        "the node has too little free memory for this trace: ask for less, or give the node more memory. If other traces take the memory of this node, repeat the request later"
    )]
    Busy,
    /// The transaction cannot be executed on this state.
    #[error("tracing failed: {0}")]
    Execution(String),
    /// The call cannot be executed.
    #[error(transparent)]
    Call(#[from] CallError),
    /// The tracer is unknown or in JavaScript, which this build does not support.
    #[error(
        "unknown tracer {0:?}: for tracers in JavaScript build Praline with the feature `js-tracer`"
    )]
    NoJavaScript(String),
    /// The tracer in JavaScript failed.
    #[error("{0}")]
    JavaScript(String),
    /// The state could not be read.
    #[error(transparent)]
    State(#[from] StateError),
    /// The response could not be written.
    #[error("the trace cannot be written as JSON: {0}")]
    Json(#[from] serde_json::Error),
}

/// A block to replay.
#[derive(derive_more::Debug)]
#[debug("TracedBlock({})", header.number)]
pub struct TracedBlock<'a> {
    /// The chain spec.
    pub spec: &'a ChainSpec,
    /// The current chain id, for blocks whose transactions have none.
    pub chain_id: u64,
    /// The header.
    pub header: &'a Header,
    /// The hash of the block; `None` for one that is being built.
    pub hash: Option<B256>,
    /// The transactions.
    pub transactions: &'a [Arc<SignedTransaction>],
    /// The receipts, which show the rules that the transactions ran with; empty if the block was not executed.
    pub receipts: &'a [ReceiptRecord],
    /// The state before the block.
    pub state: &'a dyn StateRead,
    /// The hashes for `BLOCKHASH`.
    pub block_hash: BlockHashes<'a>,
    /// The impersonated signatures.
    pub signatures: &'a Signatures,
    /// Aborts the execution.
    pub cancel: &'a CancelFlag,
}

impl TracedBlock<'_> {
    /// Returns a transaction of the block.
    fn transaction(&self, index: usize) -> Result<&SignedTransaction, TraceError> {
        let transaction = self.transactions.get(index).map(AsRef::as_ref);
        transaction.ok_or_else(|| self.no_transaction(index as u64))
    }

    /// Returns the error for an index without a transaction.
    fn no_transaction(&self, index: u64) -> TraceError {
        TraceError::TransactionIndex {
            index,
            block: self.hash.unwrap_or_default(),
        }
    }
}
