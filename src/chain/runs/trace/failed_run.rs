//! Records the execution path that led to the failure of a transaction or a call, by executing it again.
//!
//! Of a frame's inner calls only the last one is kept, because a failure that travels up the stack comes from there.

use super::{
    super::{
        call::{
            CallContext,
            executor::CallExecutor,
            halt::{LastStep, halt_message},
        },
        database::StateDatabase,
    },
    TraceError, TracedBlock, TracedCall,
    jumps::{Way, stretches},
    limits::{LimitedInspector, RecordedSize, TraceLimits},
    operations::Operations,
    replay::Replay,
};
use alloy::primitives::{Address, Bytes, U256};
use alloy_evm::eth::EthEvmContext;
use praline_chain_core::mocks::holder_behind;
use revm::{
    Database, Inspector,
    bytecode::opcode::EXTCODESIZE,
    context::{ContextTr, JournalTr, result::HaltReason},
    interpreter::{
        CallInputs, CallOutcome, CreateInputs, CreateOutcome, Interpreter, InterpreterResult,
        SuccessOrHalt, interpreter_types::Jumps as _,
    },
    state::EvmState,
};
use std::ops::RangeInclusive;

pub use super::jumps::Position;

/// A call or a creation that has ended.
#[derive(Clone, Debug, Default)]
pub struct Frame {
    /// The address of the code; `None` for a creation.
    pub address: Option<Address>,
    /// The code that ran; for a creation with its arguments.
    pub code: Bytes,
    /// The call data.
    pub input: Bytes,
    /// The result of `CALLVALUE`, wei.
    pub value: U256,
    /// How the frame ended.
    pub end: End,
    /// The returned bytes.
    pub output: Bytes,
    /// The last instruction.
    pub position: Position,
    /// The last inner frame, with the instruction that began it.
    pub last_call: Option<(Position, Box<Frame>)>,
    /// The last address for which `EXTCODESIZE` gave zero, with that instruction.
    pub without_code: Option<(Position, Address)>,
    /// Whether a mock has ended the frame, so that none of `code` ran.
    pub is_mocked: bool,
    /// What it has computed, if it has failed and the run records [values](Detail::Values).
    #[doc(hidden)]
    pub operations: Option<Box<Operations>>,
    /// A frame that succeeded keeps no jumps.
    way: Way,
    last_step: LastStep,
}

/// What is recorded of a failed frame.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Detail {
    /// Its path, which a stack trace needs.
    #[default]
    Path,
    /// Also its operations, which explain a failed check.
    Values,
}

/// The end of a frame.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum End {
    /// It succeeded.
    #[default]
    Success,
    /// It executed `REVERT`.
    Revert,
    /// The EVM stopped it; this is geth's message.
    Halt(String),
}

impl Frame {
    /// Returns the stretches of code that ran without a jump, up to a position.
    pub fn path(&self, end: Position) -> impl DoubleEndedIterator<Item = RangeInclusive<u32>> {
        stretches(self.way.jumps.get(..end.jumps).unwrap_or_default(), end.pc)
    }

    /// Turns the failed frame of a mocked address into that of its own code: the inner frame to which the call was
    /// passed, or one in which nothing ran.
    fn unmocked(mut self, code: Bytes) -> Self {
        match self.last_call.take() {
            Some((_, inner)) if inner.end != End::Success => Self {
                address: self.address,
                ..*inner
            },
            _ => Self {
                code,
                is_mocked: true,
                position: Position::default(),
                way: Way::default(),
                operations: None,
                ..self
            },
        }
    }

    fn bytes(&self) -> usize {
        let inner = self
            .last_call
            .as_ref()
            .map_or(0, |(_, frame)| frame.bytes());
        self.input.len() + self.output.len() + size_of_val(&self.way.jumps[..]) + inner
    }
}

#[derive(Debug, Default)]
struct Recorder {
    open: Vec<Frame>,
    root: Option<Frame>,
    /// The operand of a running `EXTCODESIZE`.
    measured: Option<Address>,
    bytes: usize,
    detail: Detail,
}

impl Recorder {
    fn new(detail: Detail) -> Self {
        Self {
            detail,
            ..Self::default()
        }
    }

    fn enter(&mut self, frame: Frame) {
        self.bytes += frame.bytes();
        self.open.push(frame);
    }

    /// Ends a frame. `unmocked`: the own code of its address, if that is mocked and the frame has failed.
    fn leave(&mut self, result: &InterpreterResult, unmocked: Option<Bytes>) {
        let Some(mut frame) = self.open.pop() else {
            return;
        };
        self.bytes -= frame.bytes();
        frame.output = result.output.clone();
        frame.end = match SuccessOrHalt::<HaltReason>::from(result.result) {
            SuccessOrHalt::Success(_) => {
                (frame.way, frame.last_call, frame.operations) = (Way::default(), None, None);
                End::Success
            }
            SuccessOrHalt::Halt(reason) => End::Halt(halt_message(&reason, frame.last_step)),
            _ => End::Revert,
        };
        if let Some(code) = unmocked {
            frame = frame.unmocked(code);
        }
        self.bytes += frame.bytes();
        let Some(caller) = self.open.last_mut() else {
            self.root = Some(frame);
            return;
        };
        if let (Some(operations), Some(to)) = (&mut caller.operations, frame.address) {
            operations.add_call(to, &frame.input, &frame.output);
        }
        let earlier = caller.last_call.replace((caller.position, Box::new(frame)));
        self.bytes -= earlier.map_or(0, |(_, frame)| frame.bytes());
    }

    fn into_failure(self) -> Option<Frame> {
        self.root.filter(|root| root.end != End::Success)
    }
}

impl RecordedSize for Recorder {
    fn recorded_bytes(&self) -> usize {
        self.bytes
    }
}

impl<C: ContextTr<Journal: JournalTr<State = EvmState>>> Inspector<C> for Recorder {
    fn initialize_interp(&mut self, interpreter: &mut Interpreter, _: &mut C) {
        let depth = self.open.len();
        if let Some(frame) = self.open.last_mut() {
            frame.code = interpreter.bytecode.original_bytes();
            frame.operations = (self.detail == Detail::Values)
                .then(|| Box::new(Operations::new(interpreter.input.target_address, depth)));
        }
    }

    fn step(&mut self, interpreter: &mut Interpreter, context: &mut C) {
        let Some(frame) = self.open.last_mut() else {
            return;
        };
        let opcode = interpreter.bytecode.opcode();
        self.bytes += frame.way.step(interpreter);
        frame.position = frame.way.position();
        frame.last_step = LastStep::new(opcode, interpreter.stack.len());
        let operand = interpreter.stack.data().last();
        let operand = operand.filter(|_| opcode == EXTCODESIZE);
        self.measured = operand.map(|word| Address::from_word((*word).into()));
        if let Some(operations) = &mut frame.operations {
            operations.step(interpreter, context.journal_ref().evm_state());
        }
    }

    fn step_end(&mut self, interpreter: &mut Interpreter, _: &mut C) {
        if let (Some(address), Some(frame)) = (self.measured.take(), self.open.last_mut())
            && interpreter.stack.data().last() == Some(&U256::ZERO)
        {
            frame.without_code = Some((frame.position, address));
        }
    }

    fn call(&mut self, context: &mut C, inputs: &mut CallInputs) -> Option<CallOutcome> {
        self.enter(Frame {
            address: Some(inputs.bytecode_address),
            input: inputs.input.bytes(context),
            value: inputs.value.get(),
            ..Frame::default()
        });
        None
    }

    fn call_end(&mut self, context: &mut C, _: &CallInputs, outcome: &mut CallOutcome) {
        let failed = self.open.last().filter(|_| !outcome.result.is_ok());
        let holder = failed.and_then(|frame| holder_behind(&frame.code));
        let unmocked = holder.map(|holder| code_at(context.db_mut(), holder).unwrap_or_default());
        self.leave(&outcome.result, unmocked);
    }

    fn create(&mut self, _: &mut C, inputs: &mut CreateInputs) -> Option<CreateOutcome> {
        self.enter(Frame {
            value: inputs.value(),
            ..Frame::default()
        });
        None
    }

    fn create_end(&mut self, _: &mut C, _: &CreateInputs, outcome: &mut CreateOutcome) {
        self.leave(&outcome.result, None);
    }
}

fn code_at(database: &mut impl Database, address: Address) -> Option<Bytes> {
    let account = database.basic(address).ok()??;
    let code = (account.code).or_else(|| database.code_by_hash(account.code_hash).ok());
    Some(code?.original_bytes())
}

/// Returns the outermost frame of a block's transaction, or `None` if it succeeded.
pub fn of_transaction(
    block: &TracedBlock<'_>,
    index: usize,
    limits: TraceLimits<'_>,
) -> Result<Option<Frame>, TraceError> {
    of_transaction_with(Detail::Path, block, index, limits)
}

/// Does the same as [`of_transaction`] with a chosen detail.
#[doc(hidden)]
pub fn of_transaction_with(
    detail: Detail,
    block: &TracedBlock<'_>,
    index: usize,
    limits: TraceLimits<'_>,
) -> Result<Option<Frame>, TraceError> {
    let mut replay = Replay::new(block)?;
    replay.advance(block, index, limits)?;
    limits.stopwatch.restart();
    let limited = LimitedInspector::new(Recorder::new(detail), limits, 0);
    let (_, limited) = replay.inspect(block.transaction(index)?, limited)?;
    Ok(limited.tracer.into_failure())
}

/// Returns the outermost frame of a call, or `None` if it succeeds.
pub fn of_call(
    context: &CallContext<'_>,
    call: &TracedCall,
    limits: TraceLimits<'_>,
) -> Result<Option<Frame>, TraceError> {
    of_call_with(Detail::Path, context, call, limits)
}

/// Does the same as [`of_call`] with a chosen detail.
#[doc(hidden)]
pub fn of_call_with(
    detail: Detail,
    context: &CallContext<'_>,
    call: &TracedCall,
    limits: TraceLimits<'_>,
) -> Result<Option<Frame>, TraceError> {
    Ok(record_call(context, call, Recorder::new(detail), limits)?.into_failure())
}

/// Runs a call with a recorder, and returns that.
pub(super) fn record_call<'a, T>(
    context: &'a CallContext<'a>,
    call: &TracedCall,
    recorder: T,
    limits: TraceLimits<'_>,
) -> Result<T, TraceError>
where
    T: RecordedSize + Inspector<EthEvmContext<StateDatabase<'a>>>,
{
    limits.stopwatch.restart();
    let (state, block) = (call.state.as_ref(), call.block.as_ref());
    let mut executor = CallExecutor::new(context, &call.request, state, block)?;
    let mut limited = LimitedInspector::new(recorder, limits, 0);
    let ran = executor.inspect(context.gas_limit(&call.request), &mut limited);
    let ran = ran.map(drop);
    if let Some(error) = limited.error() {
        return Err(error);
    }
    ran?;
    Ok(limited.tracer)
}
