//! Records the execution path that led to the failure of a transaction or a call, by executing it again.
//!
//! Of a frame's inner calls only the last one is kept, because a failure that travels up the stack comes from there.
//! A run that records values also keeps the last few failures that a caller has caught, and the
//! last calls that have returned a result.

use super::{
    super::{
        call::{
            CallContext,
            executor::CallExecutor,
            halt::{LastStep, halt_message},
        },
        database::StateDatabase,
    },
    TraceError, TracedBlock, TracedCall, batches,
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
        CallInputs, CallOutcome, CreateInputs, CreateOutcome, InstructionResult, Interpreter,
        InterpreterResult, SuccessOrHalt, interpreter_types::Jumps as _,
    },
    state::EvmState,
};
use std::{
    collections::VecDeque,
    ops::{Range, RangeInclusive},
};

pub use super::jumps::Position;

/// The limits on the caught failures of a run, and on their size. `docs/contracts.md` states both.
const CAUGHT_MAX: usize = 16;
const CAUGHT_BYTES_MAX: usize = 16 << 20;
/// The same for the calls that have succeeded. A result that decides a check is short.
const RETURNED_MAX: usize = 64;
const RETURNED_BYTES_MAX: usize = 8 << 20;
const RESULT_BYTES: RangeInclusive<usize> = 32..=1_024;

/// How a frame was called.
#[derive(Clone, Debug, Default)]
pub struct Invocation {
    /// The numbers of the frame and of all inside it, in the order in which they began.
    pub numbers: Range<usize>,
    /// The number of its caller, and the index of the caller's operation that began it.
    pub caller: Option<(usize, usize)>,
    /// The gas that it got.
    pub gas: u64,
    /// Its caller with the caller's balance, if that was less than the ether to send.
    pub short_balance: Option<(Address, U256)>,
    /// Whether it is one of the calls of [a batch](batches).
    pub is_item: bool,
}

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
    pub operations: Option<Box<Operations>>,
    /// How the frame was called.
    pub invocation: Invocation,
    /// In the outermost frame, the failed frames that no chain of `last_call` leads to.
    pub caught: Vec<Frame>,
    /// In the outermost frame, the last inner frames that have returned, with their operations.
    pub returned: Vec<Frame>,
    /// A frame that succeeded keeps no jumps.
    way: Way,
    last_step: LastStep,
}

/// What is recorded of a failed frame.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Detail {
    /// Its path, which a stack trace needs.
    #[default]
    Path,
    /// Also its operations, which explain a failed check. A successful batch whose items have
    /// failed then counts as a failure, too.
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

    /// Returns whether an outermost frame has failed, or is a batch with a failed item.
    pub fn has_failure(&self) -> bool {
        self.end != End::Success || self.caught.iter().any(|frame| frame.invocation.is_item)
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
    frames: usize,
    /// The caught failures with their sizes.
    caught: Vec<(Frame, usize)>,
    returned: VecDeque<(Frame, usize)>,
    returned_bytes: usize,
    detail: Detail,
}

impl Recorder {
    fn new(detail: Detail) -> Self {
        Self {
            detail,
            ..Self::default()
        }
    }

    /// Keeps a frame that is no longer a last call, if it has failed. Items have precedence.
    fn catch(&mut self, last_call: Option<(Position, Box<Frame>)>) {
        let Some((_, frame)) = last_call
            .filter(|(_, frame)| self.detail == Detail::Values && frame.end != End::Success)
        else {
            return;
        };
        let chain = std::iter::successors(Some(&frame), |frame| Some(&frame.last_call.as_ref()?.1));
        let bytes = frame.bytes()
            + chain
                .filter_map(|frame| Some(frame.operations.as_ref()?.bytes()))
                .sum::<usize>();
        self.caught.push((*frame, bytes));

        while self.caught.len() > CAUGHT_MAX
            || self.caught.iter().map(|(_, bytes)| bytes).sum::<usize>() > CAUGHT_BYTES_MAX
        {
            let other = self
                .caught
                .iter()
                .position(|(frame, _)| !frame.invocation.is_item);
            self.caught.remove(other.unwrap_or(0));
        }
    }

    /// Keeps the operations of a call that has succeeded, because its caller may test the result.
    fn keep_result(&mut self, frame: &Frame, operations: Box<Operations>) {
        let bytes = frame.bytes() + operations.bytes();
        let kept = Frame {
            operations: Some(operations),
            ..frame.clone()
        };
        self.returned.push_back((kept, bytes));
        self.returned_bytes += bytes;

        while (self.returned.len() > RETURNED_MAX || self.returned_bytes > RETURNED_BYTES_MAX)
            && let Some((_, bytes)) = self.returned.pop_front()
        {
            self.returned_bytes -= bytes;
        }
    }

    fn enter(&mut self, mut frame: Frame, gas: u64) {
        frame.invocation.numbers.start = self.frames;
        frame.invocation.gas = gas;
        self.frames += 1;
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
                self.catch(frame.last_call.take());
                frame.way = Way::default();
                End::Success
            }
            SuccessOrHalt::Halt(reason) => End::Halt(halt_message(&reason, frame.last_step)),
            _ => End::Revert,
        };
        if let Some(code) = unmocked {
            frame = frame.unmocked(code);
        }
        let of_success = frame.operations.take_if(|_| frame.end == End::Success);
        frame.invocation.numbers.end = self.frames;
        self.bytes += frame.bytes();
        let Some(caller) = self.open.last_mut() else {
            self.root = Some(frame);
            return;
        };

        if let Some(operations) = &mut caller.operations {
            frame.invocation.caller =
                Some(caller.invocation.numbers.start).zip(operations.list.len().checked_sub(1));
            frame.invocation.is_item =
                frame.end != End::Success && batches::is_item(&frame.input, &caller.input);
            if let Some(to) = frame.address {
                operations.add_call(to, &frame.input, &frame.output);
            }
        }
        let position = caller.position;
        if let Some(operations) = of_success
            && frame.address.is_some()
            && RESULT_BYTES.contains(&frame.output.len())
        {
            self.keep_result(&frame, operations);
        }
        let caller = self.open.last_mut();
        let earlier =
            caller.and_then(|caller| caller.last_call.replace((position, Box::new(frame))));
        self.bytes -= earlier.as_ref().map_or(0, |(_, frame)| frame.bytes());
        self.catch(earlier);
    }

    fn into_root(self) -> Option<Frame> {
        let mut root = self.root?;
        root.caught = self.caught.into_iter().map(|(frame, _)| frame).collect();
        root.returned = self.returned.into_iter().map(|(frame, _)| frame).collect();
        Some(root)
    }

    fn note_balance(&mut self, result: &InterpreterResult, payer: Address, state: &EvmState) {
        if let (InstructionResult::OutOfFunds, Some(frame)) = (result.result, self.open.last_mut())
        {
            frame.invocation.short_balance = state
                .get(&payer)
                .map(|account| (payer, account.info.balance));
        }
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
        self.enter(
            Frame {
                address: Some(inputs.bytecode_address),
                input: inputs.input.bytes(context),
                value: inputs.value.get(),
                ..Frame::default()
            },
            inputs.gas_limit,
        );
        None
    }

    fn call_end(&mut self, context: &mut C, inputs: &CallInputs, outcome: &mut CallOutcome) {
        self.note_balance(
            &outcome.result,
            inputs.caller,
            context.journal_ref().evm_state(),
        );
        let failed = self.open.last().filter(|_| !outcome.result.is_ok());
        let holder = failed.and_then(|frame| holder_behind(&frame.code));
        let unmocked = holder.map(|holder| code_at(context.db_mut(), holder).unwrap_or_default());
        self.leave(&outcome.result, unmocked);
    }

    fn create(&mut self, _: &mut C, inputs: &mut CreateInputs) -> Option<CreateOutcome> {
        self.enter(
            Frame {
                value: inputs.value(),
                ..Frame::default()
            },
            inputs.gas_limit(),
        );
        None
    }

    fn create_end(&mut self, context: &mut C, inputs: &CreateInputs, outcome: &mut CreateOutcome) {
        self.note_balance(
            &outcome.result,
            inputs.caller(),
            context.journal_ref().evm_state(),
        );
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
    detail: Detail,
    block: &TracedBlock<'_>,
    index: usize,
    limits: TraceLimits<'_>,
) -> Result<Option<Frame>, TraceError> {
    Ok(run_transaction(detail, block, index, limits)?.filter(Frame::has_failure))
}

/// Returns the outermost frame of a block's transaction, also if it succeeded.
pub fn run_transaction(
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
    Ok(limited.tracer.into_root())
}

/// Returns the outermost frame of a call, or `None` if it succeeds.
pub fn of_call(
    detail: Detail,
    context: &CallContext<'_>,
    call: &TracedCall,
    limits: TraceLimits<'_>,
) -> Result<Option<Frame>, TraceError> {
    Ok(run_call(detail, context, call, limits)?.filter(Frame::has_failure))
}

/// Returns the outermost frame of a call, also if it succeeds.
pub fn run_call(
    detail: Detail,
    context: &CallContext<'_>,
    call: &TracedCall,
    limits: TraceLimits<'_>,
) -> Result<Option<Frame>, TraceError> {
    Ok(record_call(context, call, Recorder::new(detail), limits)?.into_root())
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
