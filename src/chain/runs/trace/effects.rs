//! Records what a call tree needs beside the [costs]: the words that instructions
//! compute, what they write to memory, and the storage writes and logs, each at its instruction.
//!
//! The code gives every other word of the stack, so a reader can rebuild the stack at any instruction.

use super::{
    TraceError, TracedBlock, TracedCall,
    costs::{self, Costs, Meter},
    geth::executor_before,
    limits::{LimitedInspector, RecordedSize, TraceLimits},
    paths,
    replay::Replay,
};
use crate::call::CallContext;
use alloy::primitives::{Address, Bytes, Log, U256, map::HashMap};
use revm::{
    Inspector,
    bytecode::opcode::{self, OPCODE_INFO, PUSH0, SSTORE, SWAP16},
    interpreter::{
        CallInputs, CallOutcome, CallScheme, CreateInputs, CreateOutcome, CreateScheme,
        Interpreter, InterpreterResult,
        interpreter_types::{Jumps as _, MemoryTr as _},
    },
    state::EvmState,
};
use std::ops::Range;

/// The number of computed words that are recorded. `docs/limits.md` states it.
const WORDS_MAX: usize = 1_000_000;

/// The size of the writes to memory that are recorded. `docs/limits.md` states it.
const MEMORY_BYTES_MAX: usize = 16 << 20;

/// The number of reads of storage that are recorded. `docs/limits.md` states it.
const READS_MAX: usize = 10_000;

/// What a frame has done.
#[derive(Clone, Debug, Default)]
pub struct FrameEffects {
    /// The instruction that began it, such as `STATICCALL`.
    pub kind: &'static str,
    /// The account that began it.
    pub from: Address,
    /// The ether that it was sent, wei.
    pub value: U256,
    /// What it returned or reverted with.
    pub output: Bytes,
    /// Why it failed.
    pub error: Option<String>,
    /// The results of the instructions that [compute a word](computes), in order. A limit may have cut the list.
    pub words: Vec<U256>,
    /// Its effects, each with the number of instructions that had begun.
    pub effects: Vec<(usize, Effect)>,
    /// The account whose storage it uses.
    pub account: Address,
    /// The number of instructions that had begun at each read of storage, its slot and its value.
    pub reads: Vec<(usize, U256, U256)>,
    /// Whether the limit has left out some of its reads.
    pub lacks_reads: bool,
    /// The parts of its memory that it wrote, each with the number of instructions that had begun.
    pub memory_writes: Vec<(usize, Range<usize>)>,
    /// The bytes of these writes, one after the other. The limit leaves the last write without
    /// them.
    pub written_bytes: Vec<u8>,
}

/// A change by an instruction.
#[derive(Clone, Debug)]
#[allow(missing_docs)] // the fields are named after the operands
pub enum Effect {
    Write {
        address: Address,
        slot: U256,
        before: Option<U256>,
        after: U256,
    },
    Log(Log),
    SelfDestruct {
        target: Address,
        value: U256,
    },
}

/// Returns whether an instruction leaves a word on top of the stack that is neither in the code nor a copy.
pub fn computes(opcode: u8) -> bool {
    !(PUSH0..=SWAP16).contains(&opcode)
        && OPCODE_INFO[usize::from(opcode)].is_some_and(|info| info.outputs() > 0)
}

/// Returns the part of the memory that an instruction is about to write.
fn written_memory(opcode: u8, stack: &[U256]) -> Option<Range<usize>> {
    let operand = |index: usize| usize::try_from(stack.iter().nth_back(index)?).ok();
    let (start, length) = match opcode {
        opcode::MSTORE => (operand(0)?, 32),
        opcode::MSTORE8 => (operand(0)?, 1),
        opcode::CALLDATACOPY | opcode::CODECOPY | opcode::RETURNDATACOPY | opcode::MCOPY => {
            (operand(0)?, operand(2)?)
        }
        opcode::EXTCODECOPY => (operand(1)?, operand(3)?),
        opcode::CALL | opcode::CALLCODE => (operand(5)?, operand(6)?),
        opcode::DELEGATECALL | opcode::STATICCALL => (operand(4)?, operand(5)?),
        _ => return None,
    };
    Some(start..start.checked_add(length)?).filter(|range| !range.is_empty())
}

type Slot = (Address, U256);

/// A frame that has not ended.
#[derive(Debug, Default)]
struct Open {
    index: usize,
    steps: usize,
    /// The length of the journal at its start.
    journal: usize,
    has_computed: bool,
    /// The write of the last instruction. It has happened only if another instruction follows.
    write: Option<(Slot, U256)>,
    read_slot: Option<U256>,
    memory_write: Option<Range<usize>>,
    lacks_memory: bool,
}

#[derive(Debug, Default)]
struct Recorder {
    frames: Vec<FrameEffects>,
    open: Vec<Open>,
    /// The written slots, and their earlier values for a revert. `None` is the value from before the transaction.
    slots: HashMap<Slot, Option<U256>>,
    journal: Vec<(Slot, Option<U256>)>,
    words: usize,
    reads: usize,
    memory_bytes: usize,
    bytes: usize,
}

impl Recorder {
    fn enter(&mut self, kind: &'static str, from: Address, value: U256) {
        self.open.push(Open {
            index: self.frames.len(),
            journal: self.journal.len(),
            ..Open::default()
        });
        self.frames.push(FrameEffects {
            kind,
            from,
            value,
            ..FrameEffects::default()
        });
        self.bytes += size_of::<FrameEffects>();
    }

    fn leave(&mut self, result: &InterpreterResult) {
        let Some(open) = self.open.pop() else { return };
        let frame = &mut self.frames[open.index];
        frame.output = result.output.clone();
        self.bytes += frame.output.len();
        if !result.is_ok() {
            frame.error = super::calls::message_of(result.result);
            self.slots.extend(self.journal.drain(open.journal..).rev());
        }
    }

    fn add(&mut self, effect: Effect) {
        if let Some(open) = self.open.last() {
            self.bytes += 2 * size_of::<Effect>();
            self.frames[open.index].effects.push((open.steps, effect));
        }
    }
}

impl RecordedSize for Recorder {
    fn recorded_bytes(&self) -> usize {
        self.bytes
    }
}

impl<C> Inspector<C> for Recorder {
    fn initialize_interp(&mut self, interpreter: &mut Interpreter, _: &mut C) {
        if let Some(frame) = self.frames.last_mut() {
            frame.account = interpreter.input.target_address;
        }
    }

    fn step(&mut self, interpreter: &mut Interpreter, _: &mut C) {
        if let Some((key @ (address, slot), after)) =
            self.open.last_mut().and_then(|open| open.write.take())
        {
            let before = self.slots.insert(key, Some(after)).flatten();
            self.journal.push((key, before));
            self.add(Effect::Write {
                address,
                slot,
                before,
                after,
            });
        }
        let Some(open) = self.open.last_mut() else {
            return;
        };
        let (opcode, stack) = (interpreter.bytecode.opcode(), &interpreter.stack.data()[..]);
        // The result of a call is on the stack only now.
        if std::mem::replace(&mut open.has_computed, computes(opcode)) && self.words < WORDS_MAX {
            self.frames[open.index].words.extend(stack.last());
            self.words += 1;
        }
        if let (Some(slot), Some(value)) = (open.read_slot.take(), stack.last()) {
            let frame = &mut self.frames[open.index];
            self.reads += 1;
            frame.lacks_reads = self.reads > READS_MAX;
            frame
                .reads
                .extend((!frame.lacks_reads).then_some((open.steps, slot, *value)));
        }
        if opcode == opcode::SLOAD {
            open.read_slot = stack.last().copied();
        }
        if let (SSTORE, [.., value, slot]) = (opcode, stack) {
            open.write = Some(((interpreter.input.target_address, *slot), *value));
        }
        if let Some(range) =
            std::mem::replace(&mut open.memory_write, written_memory(opcode, stack))
            && !open.lacks_memory
        {
            let frame = &mut self.frames[open.index];
            self.memory_bytes += range.len() + size_of::<(usize, Range<usize>)>();
            open.lacks_memory =
                self.memory_bytes > MEMORY_BYTES_MAX || range.end > interpreter.memory.size();
            if !open.lacks_memory {
                frame
                    .written_bytes
                    .extend_from_slice(&interpreter.memory.slice(range.clone()));
            }
            frame.memory_writes.push((open.steps, range));
        }
        open.steps += 1;
    }

    fn log(&mut self, _: &mut C, log: Log) {
        self.bytes += log.data.data.len();
        self.add(Effect::Log(log));
    }

    fn selfdestruct(&mut self, _: Address, target: Address, value: U256) {
        self.add(Effect::SelfDestruct { target, value });
    }

    fn call(&mut self, _: &mut C, inputs: &mut CallInputs) -> Option<CallOutcome> {
        let (kind, from) = match inputs.scheme {
            CallScheme::Call => ("CALL", inputs.caller),
            CallScheme::StaticCall => ("STATICCALL", inputs.caller),
            CallScheme::CallCode => ("CALLCODE", inputs.target_address),
            CallScheme::DelegateCall => ("DELEGATECALL", inputs.target_address),
        };
        self.enter(kind, from, inputs.transfer_value().unwrap_or_default());
        None
    }

    fn call_end(&mut self, _: &mut C, _: &CallInputs, outcome: &mut CallOutcome) {
        self.leave(&outcome.result);
    }

    fn create(&mut self, _: &mut C, inputs: &mut CreateInputs) -> Option<CreateOutcome> {
        let kind = if matches!(inputs.scheme(), CreateScheme::Create2 { .. }) {
            "CREATE2"
        } else {
            "CREATE"
        };
        self.enter(kind, inputs.caller(), inputs.value());
        None
    }

    fn create_end(&mut self, _: &mut C, _: &CreateInputs, outcome: &mut CreateOutcome) {
        self.leave(&outcome.result);
    }
}

/// Executes a block's transaction again, and returns the effects of each of its frames.
pub fn of_transaction(
    block: &TracedBlock<'_>,
    index: usize,
    limits: TraceLimits<'_>,
) -> Result<(Costs, Vec<FrameEffects>), TraceError> {
    let costs = costs::of_transaction(block, index, limits)?;
    let mut replay = Replay::new(block)?;
    replay.advance(block, index, limits)?;
    limits.stopwatch.restart();
    let (outcome, limited) = replay.inspect(
        block.transaction(index)?,
        LimitedInspector::new(Recorder::default(), limits, 0),
    )?;
    Ok((
        costs,
        with_original_values(limited.tracer.frames, &outcome.state),
    ))
}

/// Does the same for a call, which may run `before` the transaction with an index in a block.
pub fn of_call(
    context: &CallContext<'_>,
    call: &TracedCall,
    before: Option<(&TracedBlock<'_>, u64)>,
    limits: TraceLimits<'_>,
) -> Result<(Costs, Vec<FrameEffects>), TraceError> {
    let (mut executor, _) = executor_before(context, call, before, limits)?;
    let recorders = (
        (paths::Recorder::default(), Meter::default()),
        Recorder::default(),
    );
    let mut limited = LimitedInspector::new(recorders, limits, 0);
    let ran = executor.inspect_changes(context.gas_limit(&call.request), &mut limited);
    let ran = ran.map(|(outcome, _)| outcome);
    if let Some(error) = limited.error() {
        return Err(error);
    }
    let (outcome, (metered, recorder)) = (ran?, limited.tracer);
    Ok((
        Costs::new(metered, outcome.result.gas(), None),
        with_original_values(recorder.frames, &outcome.state),
    ))
}

/// Gives the first write of each slot the value from before the execution.
fn with_original_values(mut frames: Vec<FrameEffects>, state: &EvmState) -> Vec<FrameEffects> {
    for (_, effect) in frames.iter_mut().flat_map(|frame| &mut frame.effects) {
        if let Effect::Write {
            address,
            slot,
            before: before @ None,
            ..
        } = effect
        {
            *before = state
                .get(address)
                .and_then(|account| Some(account.storage.get(slot)?.original_value));
        }
    }
    frames
}
