//! Records the path of each frame through its code, for coverage and for gas by function.
//!
//! A frame's jumps and its code give all instructions that it executed. Gas includes state gas (EIP-8037).

use super::{
    super::call::CallContext,
    TraceError, TracedBlock, TracedCall,
    failed_run::record_call,
    limits::{LimitedInspector, RecordedSize, TraceLimits},
    replay::Replay,
};
use alloy::primitives::{Address, Bytes};
use revm::{
    Inspector,
    bytecode::opcode::OPCODE_INFO,
    context::ContextTr,
    interpreter::{
        CallInputs, CallOutcome, CreateInputs, CreateOutcome, Gas, Interpreter, InterpreterResult,
        interpreter_types::Jumps as _,
    },
};
use std::{mem, ops::RangeInclusive};

pub use super::failed_run::Position;

/// A call or a creation that has ended. A list of frames is in the order of their starts.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Frame {
    /// The index of the frame that began this one, with the instruction that did so.
    pub parent: Option<(usize, Position)>,
    /// The address of the code; `None` for a creation.
    pub address: Option<Address>,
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

/// A jump that was taken.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Jump {
    /// The program counter of the jump.
    pub from: u32,
    /// The program counter of its target.
    pub to: u32,
    /// The gas that the frame had used after the jump. It falls where state gas is given back.
    pub gas: u64,
}

impl Frame {
    /// Returns the stretches of code that ran without a jump, in order. Each but the last ends with a jump.
    pub fn stretches(&self) -> impl DoubleEndedIterator<Item = RangeInclusive<u32>> {
        let jumps = &self.jumps;
        let count = if self.code.is_empty() {
            0
        } else {
            jumps.len() + 1
        };
        (0..count).map(move |index| {
            let first = index.checked_sub(1).map_or(0, |before| jumps[before].to);
            first..=jumps.get(index).map_or(self.last_pc, |jump| jump.from)
        })
    }
}

/// A frame that has not ended.
#[derive(Debug)]
struct Open {
    index: usize,
    /// The gas at its start, if it has code.
    gas: Option<u64>,
    /// The program counter that follows unless the last instruction has jumped.
    next_pc: u32,
}

#[derive(Debug, Default)]
pub(super) struct Recorder {
    pub(super) frames: Vec<Frame>,
    open: Vec<Open>,
    bytes: usize,
}

/// Returns the gas that a frame can still use.
pub(super) fn available(gas: &Gas) -> u64 {
    gas.remaining().saturating_add(gas.reservoir())
}

impl Recorder {
    fn enter(&mut self, mut frame: Frame) {
        frame.parent = self.open.last().map(|Open { index, .. }| {
            let parent = &self.frames[*index];
            let (jumps, pc) = (parent.jumps.len(), parent.last_pc);
            (*index, Position { jumps, pc })
        });
        self.bytes += size_of::<Frame>() + frame.input.len();
        self.open.push(Open {
            index: self.frames.len(),
            gas: None,
            next_pc: 0,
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
        frame.gas = match open.gas {
            _ if result.result.is_halt() => gas.limit(),
            Some(at_start) => at_start.saturating_sub(available(&gas)),
            None => gas.total_gas_spent(),
        };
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
            open.gas = Some(available(&interpreter.gas));
            self.frames[open.index].code = interpreter.bytecode.original_bytes();
        }
    }

    fn step(&mut self, interpreter: &mut Interpreter, _: &mut C) {
        let Some(open) = self.open.last_mut() else {
            return;
        };
        let (frame, pc) = (
            &mut self.frames[open.index],
            interpreter.bytecode.pc() as u32,
        );
        let from = mem::replace(&mut frame.last_pc, pc);
        if pc != open.next_pc {
            let at_start = open.gas.unwrap_or_default();
            let gas = at_start.saturating_sub(available(&interpreter.gas));
            frame.jumps.push(Jump { from, to: pc, gas });
            self.bytes += size_of::<Jump>();
        }
        let info = OPCODE_INFO[usize::from(interpreter.bytecode.opcode())];
        open.next_pc = pc + 1 + info.map_or(0, |info| u32::from(info.immediate_size()));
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
