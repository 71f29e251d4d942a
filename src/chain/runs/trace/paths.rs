//! Records the path of each frame through its code, for coverage and for gas by function.
//!
//! Gas includes state gas (EIP-8037).

use super::{
    super::call::CallContext,
    TraceError, TracedBlock, TracedCall,
    failed_run::record_call,
    jumps::{Way, available, stretches},
    limits::{LimitedInspector, RecordedSize, TraceLimits},
    replay::Replay,
};
use alloy::primitives::{Address, Bytes};
use revm::{
    Inspector,
    context::ContextTr,
    interpreter::{
        CallInputs, CallOutcome, CreateInputs, CreateOutcome, Interpreter, InterpreterResult,
    },
};
use std::ops::RangeInclusive;

pub use super::jumps::{Jump, Position};

/// A call or a creation that has ended. A list of frames is in the order of their starts.
#[derive(Clone, Debug, Default)]
pub struct Frame {
    /// The index of the frame that began this one, with the instruction that did so.
    pub parent: Option<(usize, Position)>,
    /// The address of the code; `None` for a creation.
    pub address: Option<Address>,
    /// The address of the contract that it has created.
    pub created: Option<Address>,
    /// The code that ran; for a creation with its arguments. Empty for a precompile or an account without code.
    pub code: Bytes,
    /// The call data.
    pub input: Bytes,
    /// Whether it ran on its parent's storage: `DELEGATECALL` or `CALLCODE`.
    pub is_delegated: bool,
    /// Whether the frame itself succeeded. A frame around it may have reverted.
    pub has_succeeded: bool,
    /// The data with which it reverted.
    pub revert_data: Bytes,
    /// The gas that it used with its inner frames, before refunds. For the outermost frame without the intrinsic gas.
    pub gas: u64,
    /// The jumps that were taken, in order.
    pub jumps: Vec<Jump>,
    /// The program counter of the last instruction.
    pub last_pc: u32,
}

impl Frame {
    /// Returns the stretches of code that ran without a jump, in order. Each but the last ends with a jump.
    pub fn stretches(&self) -> impl DoubleEndedIterator<Item = RangeInclusive<u32>> {
        stretches(&self.jumps, self.last_pc).filter(|_| !self.code.is_empty())
    }
}

/// A frame that has not ended.
#[derive(Debug)]
struct Open {
    index: usize,
    way: Way,
}

#[derive(Debug, Default)]
pub(super) struct Recorder {
    pub(super) frames: Vec<Frame>,
    open: Vec<Open>,
    bytes: usize,
}

impl Recorder {
    fn enter(&mut self, mut frame: Frame) {
        frame.parent = (self.open.last()).map(|open| (open.index, open.way.position()));
        self.bytes += size_of::<Frame>() + frame.input.len();
        self.open.push(Open {
            index: self.frames.len(),
            way: Way::default(),
        });
        self.frames.push(frame);
    }

    fn leave(&mut self, result: &InterpreterResult) {
        let Some(open) = self.open.pop() else {
            return;
        };
        let (frame, mut gas) = (&mut self.frames[open.index], result.gas);
        frame.has_succeeded = result.is_ok();
        if !frame.has_succeeded {
            gas.rollback_state_gas();
            frame.revert_data = result.output.clone();
            self.bytes += result.output.len();
        }
        frame.gas = match open.way.gas {
            _ if result.result.is_halt() => gas.limit(),
            Some(at_start) => at_start.saturating_sub(available(&gas)),
            None => gas.total_gas_spent(),
        };
        (frame.last_pc, frame.jumps) = (open.way.position().pc, open.way.jumps);
    }
}

impl RecordedSize for Recorder {
    fn recorded_bytes(&self) -> usize {
        self.bytes
    }
}

impl<C: ContextTr> Inspector<C> for Recorder {
    fn initialize_interp(&mut self, interpreter: &mut Interpreter, _: &mut C) {
        if let Some(open) = self.open.last_mut() {
            open.way.begin(interpreter);
            self.frames[open.index].code = interpreter.bytecode.original_bytes();
        }
    }

    fn step(&mut self, interpreter: &mut Interpreter, _: &mut C) {
        if let Some(open) = self.open.last_mut() {
            self.bytes += open.way.step(interpreter);
        }
    }

    fn call(&mut self, context: &mut C, inputs: &mut CallInputs) -> Option<CallOutcome> {
        self.enter(Frame {
            address: Some(inputs.bytecode_address),
            input: inputs.input.bytes(context),
            is_delegated: inputs.scheme.is_delegate_call() || inputs.scheme.is_call_code(),
            ..Frame::default()
        });
        None
    }

    fn call_end(&mut self, _: &mut C, _: &CallInputs, outcome: &mut CallOutcome) {
        self.leave(&outcome.result);
    }

    fn create(&mut self, _: &mut C, inputs: &mut CreateInputs) -> Option<CreateOutcome> {
        self.bytes += inputs.init_code().len();
        self.enter(Frame::default());
        None
    }

    fn create_end(&mut self, _: &mut C, _: &CreateInputs, outcome: &mut CreateOutcome) {
        if let Some(open) = self.open.last().filter(|_| outcome.result.is_ok()) {
            self.frames[open.index].created = outcome.address;
        }
        self.leave(&outcome.result);
    }
}

/// Executes a block up to the last of some transactions, and passes the index and the frames of each to `visit`.
/// `indexes` ascend.
pub fn of_transactions(
    block: &TracedBlock<'_>,
    indexes: &[usize],
    limits: TraceLimits<'_>,
    visit: &mut dyn FnMut(usize, Vec<Frame>),
) -> Result<(), TraceError> {
    let mut replay = Replay::new(block)?;
    for index in 0..indexes.last().map_or(0, |last| last + 1) {
        let transaction = block.transaction(index)?;
        limits.next_transaction()?;
        if indexes.binary_search(&index).is_err() {
            replay.run(transaction)?;
            continue;
        }
        let limited = LimitedInspector::new(Recorder::default(), limits, 0);
        let (outcome, limited) = replay.inspect(transaction, limited)?;
        replay.commit(outcome);
        visit(index, limited.tracer.frames);
    }
    Ok(())
}

/// Returns the frames of a block's transaction.
pub fn of_transaction(
    block: &TracedBlock<'_>,
    index: usize,
    limits: TraceLimits<'_>,
) -> Result<Vec<Frame>, TraceError> {
    let mut found = Vec::new();
    of_transactions(block, &[index], limits, &mut |_, frames| found = frames)?;
    Ok(found)
}

/// Returns the frames of a call.
pub fn of_call(
    context: &CallContext<'_>,
    call: &TracedCall,
    limits: TraceLimits<'_>,
) -> Result<Vec<Frame>, TraceError> {
    Ok(record_call(context, call, Recorder::default(), limits)?.frames)
}
