//! Limits the time and the size of a trace.

use super::{
    super::database::StateDatabase,
    TraceError,
    kept::{KeptReplay, KeptReplays},
};
use alloy::primitives::{Address, Bytes, Log, U256};
use praline_chain_core::{Chain, archive::Archive, block::BlockRecord, cancel::CancelFlag};
use praline_types::memory::TraceShare;
use praline_types::{ByteBudget, Reservation};
use revm::{
    Inspector,
    bytecode::opcode::SELFDESTRUCT,
    context::{ContextTr, JournalTr as _},
    context_interface::ContextError,
    inspector::JournalExt,
    interpreter::{
        CallInputs, CallOutcome, CreateInputs, CreateOutcome, Gas, InstructionResult, Interpreter,
        InterpreterResult,
        interpreter_types::{Jumps as _, LoopControl as _},
    },
};
use std::{
    cell::{Cell, RefCell},
    sync::{Arc, Weak},
};

/// The headroom that a reservation from the shared budget adds to its need, bytes.
const RESERVED_AHEAD_BYTES: usize = 1 << 20;
/// Instructions between two checks of the clock.
const STEPS_PER_CHECK: usize = 1024;

/// Measures the time of a trace. The caller provides the clock.
pub trait Stopwatch {
    /// Restarts the time for the next transaction.
    fn restart(&self);
    /// Returns whether the time limit is exceeded.
    fn is_over(&self) -> bool;
}

/// For requests whose time limit sets their cancel flag.
impl Stopwatch for CancelFlag {
    fn restart(&self) {}

    fn is_over(&self) -> bool {
        self.is_cancelled()
    }
}

/// The limits of one response.
#[derive(Clone, Copy, derive_more::Debug)]
#[debug("TraceLimits({} bytes)", bytes)]
pub struct TraceLimits<'a> {
    /// The most bytes of JSON.
    pub bytes: usize,
    /// The time limit.
    pub stopwatch: &'a dyn Stopwatch,
    /// This response's part of the memory for all traces; `None`: there is no common limit.
    pub memory: Option<&'a TraceMemory>,
}

/// The memory of a response while it is made, as a part of a common budget.
///
/// The state that its runs keep may take half of the budget. It does not count as a part of the response, because a
/// short trace may need the replay of a full block.
#[derive(Debug)]
pub struct TraceMemory {
    budget: ByteBudget,
    /// Its size, which is read at each instruction.
    bytes: Cell<usize>,
    /// The size of the state in it.
    state_bytes: Cell<usize>,
    reservation: RefCell<Option<Reservation>>,
    /// The same bytes in the budget of the whole process.
    share: RefCell<TraceShare>,
    /// The node's kept replays, and the archive of the request's chain.
    replays: Option<(Arc<KeptReplays>, Weak<Archive>)>,
    /// The one of the traced block, and the chain on which a fork collects its guesses.
    pub(super) kept: RefCell<Option<(Arc<KeptReplay>, Arc<Chain>)>>,
}

impl TraceMemory {
    /// Creates an empty part.
    pub fn new(budget: ByteBudget) -> Self {
        Self {
            budget,
            bytes: Cell::new(0),
            state_bytes: Cell::new(0),
            reservation: RefCell::default(),
            share: RefCell::default(),
            replays: None,
            kept: RefCell::default(),
        }
    }

    /// Lets the request share replays with others that trace blocks of this archive.
    pub fn sharing(self, replays: Arc<KeptReplays>, archive: Weak<Archive>) -> Self {
        Self {
            replays: Some((replays, archive)),
            ..self
        }
    }

    /// Reserves the memory for a response of `bytes` beside the state; returns `false` if other responses use it.
    fn grow_to(&self, bytes: usize) -> bool {
        // The records and the text that is made of them exist at the same time.
        let (bytes, has) = (2 * bytes + self.state_bytes.get(), self.bytes.get());
        if bytes <= has {
            return true;
        }
        let more = bytes - has + RESERVED_AHEAD_BYTES;
        let mut reservation = self.reservation.borrow_mut();
        let is_grown = if let Some(reservation) = &mut *reservation {
            reservation.grow(more)
        } else {
            *reservation = self.budget.reserve(more);
            reservation.is_some()
        };
        let is_grown = is_grown && self.share.borrow_mut().grow(more);
        if is_grown {
            self.bytes.set(has + more);
        }
        is_grown
    }
}

impl TraceLimits<'_> {
    /// Uses and extends the kept replay of a mined block, wherever the request replays that block.
    pub fn keep_replay(&self, chain: &Arc<Chain>, block: &BlockRecord) {
        if let Some(memory) = self.memory
            && let Some((replays, archive)) = &memory.replays
        {
            memory
                .kept
                .replace(Some((replays.of(archive, chain, block), Arc::clone(chain))));
        }
    }

    /// Begins the time of the next transaction, unless that of the whole request is over.
    pub(crate) fn next_transaction(&self) -> Result<(), TraceError> {
        self.stopwatch.restart();
        if self.stopwatch.is_over() {
            return Err(TraceError::Timeout);
        }
        Ok(())
    }

    /// Returns an error if a response of this many bytes is too large, or has no room beside the others.
    pub fn check(&self, bytes: usize) -> Result<(), TraceError> {
        if bytes > self.bytes {
            return Err(TraceError::TooLarge { limit: self.bytes });
        }
        if self.memory.is_some_and(|memory| !memory.grow_to(bytes)) {
            return Err(TraceError::Busy);
        }
        Ok(())
    }

    /// Returns an error if the state that the runs so far keep is too large, or has no room beside other responses.
    pub(crate) fn check_state(&self, database: &StateDatabase<'_>) -> Result<(), TraceError> {
        let Some(memory) = self.memory else {
            return Ok(());
        };
        let (bytes, limit) = (database.memory_bytes(), memory.budget.limit() / 2);
        if bytes > limit {
            return Err(TraceError::TooMuchState { limit });
        }
        memory.state_bytes.set(bytes);
        self.check(0)
    }
}

/// The limit that stopped a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum LimitReached {
    Timeout,
    TooLarge,
    /// Other traces use the common memory.
    Busy,
}

/// A SELFDESTRUCT whose frame is still open.
#[derive(Clone, Copy, Debug)]
struct Destruction {
    contract: Address,
    target: Address,
    balance: U256,
}

/// Wraps an inspector: stops the run at its limits, and reports every SELFDESTRUCT.
///
/// revm reports a SELFDESTRUCT only if the journal changes. From Cancun on (EIP-6780) a contract that names itself as
/// the recipient changes nothing, but geth reports that, too.
pub(super) struct LimitedInspector<'a, T> {
    pub(super) tracer: T,
    pub(super) stopped: Option<LimitReached>,
    pub(super) limits: TraceLimits<'a>,
    /// Bytes of the response before this trace.
    bytes_before: usize,
    /// The recorded bytes at the last check.
    checked_bytes: Option<usize>,
    steps: usize,
    /// The size of what the tracer keeps without counting it.
    output_bytes: usize,
    destruction: Option<Destruction>,
}

/// The memory use of an inspector's records.
pub(super) trait RecordedSize {
    /// Returns the approximate number of bytes, without those of [`Self::step_bytes`].
    fn recorded_bytes(&self) -> usize;
    /// Returns the approximate number of bytes for an instruction.
    fn step_bytes(&self, _opcode: u8) -> usize {
        0
    }
    /// Returns whether the records have the outputs and init codes of frames, and [`Self::recorded_bytes`] does not
    /// count them.
    fn has_uncounted_outputs(&self) -> bool {
        false
    }
}

impl<'a, T> LimitedInspector<'a, T> {
    pub(super) fn new(tracer: T, limits: TraceLimits<'a>, bytes_before: usize) -> Self {
        Self {
            tracer,
            stopped: None,
            limits,
            bytes_before,
            checked_bytes: None,
            steps: 0,
            output_bytes: 0,
            destruction: None,
        }
    }

    /// Returns the error if a limit stopped the run.
    pub(super) fn error(&self) -> Option<TraceError> {
        Some(match self.stopped? {
            LimitReached::Timeout => TraceError::Timeout,
            LimitReached::TooLarge => TraceError::TooLarge {
                limit: self.limits.bytes,
            },
            LimitReached::Busy => TraceError::Busy,
        })
    }
}

impl<T> LimitedInspector<'_, T> {
    /// Reports a successful SELFDESTRUCT that revm did not report.
    fn report_destruction<C>(&mut self, result: InstructionResult)
    where
        T: Inspector<C>,
    {
        if let Some(destruction) = self.destruction.take()
            && result.is_ok()
        {
            let Destruction {
                contract,
                target,
                balance,
            } = destruction;
            <T as Inspector<C>>::selfdestruct(&mut self.tracer, contract, target, balance);
        }
    }
}

impl<T: RecordedSize> LimitedInspector<'_, T> {
    /// Returns the approximate number of recorded bytes.
    pub(super) fn bytes(&self) -> usize {
        self.tracer.recorded_bytes() + self.output_bytes
    }

    /// Counts data of a frame that the tracer keeps without counting it.
    fn count_buffer(&mut self, bytes: usize) {
        if self.tracer.has_uncounted_outputs() {
            self.output_bytes += bytes;
        }
    }

    /// Counts the position of a frame, which has a number for each frame around it.
    fn count_position<C: ContextTr<Journal: JournalExt>>(&mut self, context: &C) {
        self.count_buffer(size_of::<usize>() * context.journal_ref().depth());
    }

    /// Returns whether a limit stops the run. The clock is read at calls, which may run a slow precompile, and
    /// otherwise seldom.
    #[inline]
    fn check<C>(&mut self, context: &mut C, is_call: bool) -> bool
    where
        C: ContextTr<Journal: JournalExt>,
    {
        if self.stopped.is_none() {
            // Most instructions record nothing.
            let bytes = self.bytes();
            let is_checked = self.checked_bytes.replace(bytes) == Some(bytes);
            let checked = if is_checked {
                Ok(())
            } else {
                self.limits.check(self.bytes_before + bytes)
            };
            if let Err(error) = checked {
                let is_busy = matches!(error, TraceError::Busy);
                self.stopped = Some(if is_busy {
                    LimitReached::Busy
                } else {
                    LimitReached::TooLarge
                });
            } else {
                self.steps += 1;
                let reads_clock = is_call || self.steps.is_multiple_of(STEPS_PER_CHECK);
                if reads_clock && self.limits.stopwatch.is_over() {
                    self.stopped = Some(LimitReached::Timeout);
                }
            }
        }
        if self.stopped.is_some() && context.error().is_ok() {
            *context.error() = Err(ContextError::Custom("trace limit exceeded".into()));
        }
        self.stopped.is_some()
    }
}

/// Returns the details of the next instruction if it is a SELFDESTRUCT with an operand.
fn destruction<C>(interpreter: &Interpreter, context: &C) -> Option<Destruction>
where
    C: ContextTr<Journal: JournalExt>,
{
    if interpreter.bytecode.opcode() != SELFDESTRUCT {
        return None;
    }
    let target = interpreter.stack.data().last()?;
    let contract = interpreter.input.target_address;
    let account = context.journal_ref().evm_state().get(&contract);
    Some(Destruction {
        contract,
        target: Address::from_word((*target).into()),
        balance: account.map_or(U256::ZERO, |account| account.info.balance),
    })
}

/// Gives a reverted frame its gas for state back (EIP-8037), which revm does only after the tracers
/// have seen the frame. Returns the gas as revm expects it.
fn settle_state_gas(result: &mut InterpreterResult) -> Gas {
    let unsettled = result.gas;
    if result.is_revert() {
        result.gas.rollback_state_gas();
    }
    unsettled
}

/// Returns the result of a frame that does not begin.
fn stopped() -> InterpreterResult {
    let result = InstructionResult::FatalExternalError;
    InterpreterResult::new(result, Bytes::new(), Gas::new(0))
}

/// Stops the frame at once.
fn halt(interpreter: &mut Interpreter) {
    interpreter.bytecode.action().take();
    interpreter.bytecode.reset_action();
    interpreter.halt_fatal();
}

impl<C, T> Inspector<C> for LimitedInspector<'_, T>
where
    C: ContextTr<Journal: JournalExt>,
    T: Inspector<C> + RecordedSize,
{
    fn initialize_interp(&mut self, interpreter: &mut Interpreter, context: &mut C) {
        self.tracer.initialize_interp(interpreter, context);
    }

    fn step(&mut self, interpreter: &mut Interpreter, context: &mut C) {
        if self.check(context, false) {
            halt(interpreter);
            return;
        }
        self.output_bytes += self.tracer.step_bytes(interpreter.bytecode.opcode());
        self.destruction = destruction(interpreter, context);
        self.tracer.step(interpreter, context);
    }

    fn step_end(&mut self, interpreter: &mut Interpreter, context: &mut C) {
        if self.stopped.is_none() {
            self.tracer.step_end(interpreter, context);
        }
    }

    fn log(&mut self, context: &mut C, log: Log) {
        self.tracer.log(context, log);
    }

    fn log_full(&mut self, interpreter: &mut Interpreter, context: &mut C, log: Log) {
        self.tracer.log_full(interpreter, context, log);
    }

    fn call(&mut self, context: &mut C, inputs: &mut CallInputs) -> Option<CallOutcome> {
        self.count_position(context);
        let is_stopped = self.check(context, true);
        // Its end is reported, too.
        let outcome = self.tracer.call(context, inputs);
        if is_stopped {
            return Some(CallOutcome::new(stopped(), 0..0));
        }
        outcome
    }

    fn call_end(&mut self, context: &mut C, inputs: &CallInputs, outcome: &mut CallOutcome) {
        self.report_destruction::<C>(outcome.result.result);
        self.count_buffer(outcome.result.output.len());
        let unsettled = settle_state_gas(&mut outcome.result);
        self.tracer.call_end(context, inputs, outcome);
        outcome.result.gas = unsettled;
    }

    fn create(&mut self, context: &mut C, inputs: &mut CreateInputs) -> Option<CreateOutcome> {
        self.count_position(context);
        // A record keeps the init code, and `vmTrace` its analysed copy, too.
        self.count_buffer(2 * inputs.init_code().len());
        let is_stopped = self.check(context, true);
        let outcome = self.tracer.create(context, inputs);
        if is_stopped {
            return Some(CreateOutcome::new(stopped(), None));
        }
        outcome
    }

    fn create_end(&mut self, context: &mut C, inputs: &CreateInputs, outcome: &mut CreateOutcome) {
        self.report_destruction::<C>(outcome.result.result);
        self.count_buffer(outcome.result.output.len());
        let unsettled = settle_state_gas(&mut outcome.result);
        self.tracer.create_end(context, inputs, outcome);
        outcome.result.gas = unsettled;
    }

    fn selfdestruct(&mut self, contract: Address, target: Address, value: U256) {
        self.destruction = None;
        <T as Inspector<C>>::selfdestruct(&mut self.tracer, contract, target, value);
    }
}

impl<A: RecordedSize, B: RecordedSize> RecordedSize for (A, B) {
    fn recorded_bytes(&self) -> usize {
        self.0.recorded_bytes() + self.1.recorded_bytes()
    }

    fn step_bytes(&self, opcode: u8) -> usize {
        self.0.step_bytes(opcode) + self.1.step_bytes(opcode)
    }

    fn has_uncounted_outputs(&self) -> bool {
        self.0.has_uncounted_outputs() || self.1.has_uncounted_outputs()
    }
}
