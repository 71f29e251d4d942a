//! The stored form of call traces, which a dump has for each transaction and a load keeps in the archive.
//!
//! *Invariant.* The calls of a [`Trace`] are in the order of their start. The first has depth 0, and each other one is
//! at most one level deeper than the one before it. None is deeper than the EVM allows.

use crate::{
    archive::{Archive, StoreError},
    block::BlockRecord,
};
use alloy::primitives::{Address, B256, Bytes, U256};
use revm::interpreter::InstructionResult;
use revm_inspectors::tracing::types::CallKind;
use serde::{Deserialize, Serialize, de::value};

/// The most bytes of a block's stored traces, which must fit into a log entry. Transactions beyond it have none.
const BLOCK_BYTES_MAX: usize = 10 << 20;
/// The depth of the call that fails because the EVM's stack of 1,024 inner calls is full.
const DEPTH_MAX: usize = 1025;

/// The calls of a transaction. Its fields are a stored format.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Trace {
    /// The calls, in the order in which they began.
    pub calls: Vec<Call>,
    /// From Amsterdam on: the gas for execution, the gas for state, and the refund.
    pub gas_by_kind: Option<[u64; 3]>,
}

/// A call or a creation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Call {
    /// The number of calls that enclose it.
    pub depth: usize,
    /// The instruction that has made the call.
    pub kind: Kind,
    /// The caller.
    pub from: Address,
    /// The called or created account.
    pub to: Address,
    /// The transferred wei.
    pub value: U256,
    /// Empty in the first call, whose input is the transaction's.
    pub input: Bytes,
    /// The returned data, or the code that a creation has deployed.
    pub output: Bytes,
    /// Without the transaction's intrinsic gas, like `gas_used`.
    pub gas: u64,
    /// The gas that the call and its inner calls have used.
    pub gas_used: u64,
    /// The name of revm's result, whose numbers change between its versions.
    pub status: String,
    /// geth's error message, if it says more than the status.
    pub error: Option<String>,
    /// `false` if that is not known.
    pub is_precompile: bool,
    /// The logs that the call has emitted itself.
    pub logs: Vec<LogPlace>,
    /// The contract, the recipient and the amount of a SELFDESTRUCT that ended the call.
    pub destruction: Option<(Address, Address, U256)>,
}

/// The kind of a call, with the names of geth and anvil.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "UPPERCASE")]
#[expect(missing_docs, reason = "the names of instructions")]
pub enum Kind {
    Call,
    StaticCall,
    CallCode,
    DelegateCall,
    Create,
    Create2,
}

/// The place of a log in its call and in the receipt.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LogPlace {
    /// The number of calls that its call made before it.
    pub position: usize,
    /// The index in the receipt.
    pub index: usize,
}

impl Kind {
    /// All kinds.
    pub const ALL: [Self; 6] = [
        Self::Call,
        Self::StaticCall,
        Self::CallCode,
        Self::DelegateCall,
        Self::Create,
        Self::Create2,
    ];

    /// Returns the same kind in revm's terms.
    pub fn of_revm(self) -> CallKind {
        match self {
            Self::Call => CallKind::Call,
            Self::StaticCall => CallKind::StaticCall,
            Self::CallCode => CallKind::CallCode,
            Self::DelegateCall => CallKind::DelegateCall,
            Self::Create => CallKind::Create,
            Self::Create2 => CallKind::Create2,
        }
    }
}

/// Returns revm's result with this name.
pub fn result_named(name: &str) -> Option<InstructionResult> {
    InstructionResult::deserialize(value::StrDeserializer::<value::Error>::new(name)).ok()
}

impl Call {
    /// Returns how the call ended.
    pub fn result(&self) -> InstructionResult {
        result_named(&self.status).unwrap_or(InstructionResult::OpcodeNotFound)
    }
}

/// A call that has not ended, in a walk over a trace.
struct OpenCall {
    index: usize,
    /// The number of its calls so far.
    calls: usize,
    /// The number of its logs that have an index.
    logs: usize,
    is_undone: bool,
}

impl Trace {
    /// Creates a trace, unless the depths are not those of an execution. Removes the logs that a
    /// failure has undone, and gives the others their indices.
    pub fn new(mut calls: Vec<Call>) -> Option<Self> {
        calls.first_mut()?.input = Bytes::new();
        let (mut open, mut next_log) = (Vec::<OpenCall>::new(), 0);
        let mut number_logs = |calls: &mut [Call], call: &mut OpenCall, until: usize| {
            let logs = calls[call.index].logs.iter_mut().skip(call.logs);
            for log in logs.take_while(|log| log.position <= until) {
                log.index = next_log;
                next_log += 1;
                call.logs += 1;
            }
        };
        for index in 0..calls.len() {
            let depth = calls[index].depth;
            if depth > open.len().min(DEPTH_MAX) || (depth == 0 && index > 0) {
                return None;
            }
            for mut ended in open.drain(depth..).rev() {
                number_logs(&mut calls, &mut ended, usize::MAX);
            }
            let mut is_undone = !calls[index].result().is_ok();
            if let Some(parent) = open.last_mut() {
                let position = parent.calls;
                number_logs(&mut calls, parent, position);
                parent.calls += 1;
                is_undone |= parent.is_undone;
            }
            if is_undone {
                calls[index].logs.clear();
            }
            open.push(OpenCall {
                index,
                calls: 0,
                logs: 0,
                is_undone,
            });
        }
        for mut ended in open.into_iter().rev() {
            number_logs(&mut calls, &mut ended, usize::MAX);
        }
        Some(Self {
            calls,
            gas_by_kind: None,
        })
    }

    /// Returns the index of each call's caller.
    pub fn parents(&self) -> Vec<Option<usize>> {
        let mut open = Vec::new();
        let parent = |(index, call): (usize, &Call)| {
            open.truncate(call.depth);
            let parent = open.last().copied();
            open.push(index);
            parent
        };
        self.calls.iter().enumerate().map(parent).collect()
    }
}

/// Encodes the traces of a block for the archive: the block's hash, then a list with the bytes of each trace.
#[derive(Debug, Default)]
pub struct Encoder {
    /// No bytes stand for no trace.
    traces: Vec<Bytes>,
    bytes: usize,
}

impl Encoder {
    /// Adds the trace of the next transaction.
    pub fn push(&mut self, trace: Option<&Trace>) {
        let bytes = trace.and_then(|trace| postcard::to_vec(trace).ok());
        let bytes = bytes.filter(|bytes| self.bytes + bytes.len() <= BLOCK_BYTES_MAX);
        let bytes = bytes.unwrap_or_default();
        self.bytes += bytes.len();
        self.traces.push(bytes.into());
    }

    /// Returns whether no transaction has a trace.
    pub fn is_empty(&self) -> bool {
        self.bytes == 0
    }

    /// Returns the stored form of the block's traces.
    pub fn finish(self, block_hash: B256) -> Bytes {
        // Writing into memory cannot fail.
        let bytes = postcard::serialize_with_flavor(&self.traces, block_hash.to_vec());
        bytes.unwrap_or_default().into()
    }
}

/// Decodes the bytes of an [`Encoder`]. Returns `None` if they are of another block.
pub fn decode(bytes: &[u8], block_hash: B256) -> Option<Vec<Option<Trace>>> {
    let traces: Vec<&[u8]> = postcard::from_bytes(bytes.strip_prefix(&block_hash[..])?).ok()?;
    // Earlier versions have stored traces of any depth.
    let is_possible = |trace: &Trace| trace.calls.iter().all(|call| call.depth <= DEPTH_MAX);
    let decoded = traces.iter().map(|trace| postcard::from_bytes(trace).ok());
    Some(decoded.map(|trace| trace.filter(is_possible)).collect())
}

/// Returns the trace that a dump has brought for each transaction of a block.
pub fn loaded(archive: &Archive, block: &BlockRecord) -> Result<Vec<Option<Trace>>, StoreError> {
    let stored = if block.from_dump && !block.transactions.is_empty() {
        archive.loaded_traces(block.header.number)?
    } else {
        None
    };
    let traces = stored.and_then(|bytes| decode(&bytes, block.hash));
    let mut traces = traces.unwrap_or_default();
    traces.resize(block.transactions.len(), None);
    Ok(traces)
}
