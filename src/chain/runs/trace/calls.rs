//! Records the call frames of a transaction, for geth's `callTracer` (a tree) and `flatCallTracer` (a list in Parity's
//! form).
//!
//! The rules are those of geth's `eth/tracers/native/call.go` and `call_flat.go`:
//! - The top frame has the gas limit and the gas used of the whole transaction.
//! - Errors are the interpreter's messages.
//! - Logs of failed frames are left out, and the index of a log is that in the block.

mod flat;
mod otterscan;
mod recorded;
mod tree;

use super::super::call::{
    halt::{LastStep, halt_message, is_out_of_gas},
    reason::revert_reason,
};
use alloy::primitives::{Address, B256, Bytes, Log, TxKind, U256};
use revm::{
    Inspector,
    bytecode::opcode::{JUMP, JUMPI},
    context::{
        ContextTr, JournalTr as _, TxEnv,
        result::{ExecutionResult, HaltReason},
    },
    inspector::JournalExt,
    interpreter::{
        CallInputs, CallOutcome, CallScheme, CreateInputs, CreateOutcome, CreateScheme,
        InstructionResult, Interpreter, InterpreterAction, InterpreterResult, SuccessOrHalt,
        interpreter_types::{Jumps as _, LoopControl as _},
    },
};
use std::collections::VecDeque;

pub use flat::FlatCallTracerOptions;
pub(super) use {flat::TransactionPosition, recorded::message_of};

impl super::limits::RecordedSize for CallRecorder {
    fn recorded_bytes(&self) -> usize {
        Self::recorded_bytes(self)
    }
}

/// The options of `callTracer`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CallTracerOptions {
    /// Whether only the top frame is recorded.
    pub only_top_call: bool,
    /// Whether logs are recorded.
    pub with_log: bool,
    /// The instructions at which calls were made and failed, for source maps. No option of geth.
    pub with_positions: bool,
}

/// A log of a frame.
#[derive(Clone, Debug)]
struct FrameLog {
    address: Address,
    topics: Vec<B256>,
    data: Bytes,
    /// The index in the block.
    index: u64,
    /// The number of calls that the frame made before the log.
    position: u64,
}

/// The number of jumps that are kept of a frame. A failed check of the compiler lies a few jumps after the line that it
/// checks.
const JUMPS_MAX: usize = 24;
/// The memory of a log without topics and data, bytes.
const LOG_BYTES: usize = 256;

/// Instructions by their positions in the code.
#[derive(Clone, Debug, Default)]
struct Positions {
    /// The caller's instruction that made the call.
    called_at: Option<usize>,
    /// The newest jumps, oldest first.
    jumps: VecDeque<usize>,
    /// The last instruction.
    last: usize,
}

/// A frame: a call, a creation or a SELFDESTRUCT.
#[derive(Clone, Debug)]
struct Frame {
    kind: &'static str,
    from: Address,
    to: Option<Address>,
    value: Option<U256>,
    gas: u64,
    gas_used: u64,
    input: Bytes,
    output: Bytes,
    status: InstructionResult,
    error: Option<String>,
    revert_reason: Option<String>,
    logs: Vec<FrameLog>,
    /// The indices of its child frames, in order.
    children: Vec<usize>,
    is_precompile: bool,
    is_out_of_gas: bool,
    /// Where the caller was, and how the frame ended.
    positions: Positions,
    /// The last opcode and the stack's length before it, for the error message.
    last: (u8, usize),
    /// Whether the code returned normally; a creation may still fail after that.
    ended_well: bool,
}

impl Positions {
    fn pass(&mut self, opcode: u8, position: usize) {
        self.last = position;
        if matches!(opcode, JUMP | JUMPI) {
            if self.jumps.len() == JUMPS_MAX {
                self.jumps.pop_front();
            }
            self.jumps.push_back(position);
        }
    }
}

impl Frame {
    fn is_create(&self) -> bool {
        matches!(self.kind, "CREATE" | "CREATE2")
    }

    /// Returns the recipient in the output; as in geth, a failed creation has none.
    fn shown_to(&self) -> Option<Address> {
        self.to
            .filter(|_| !self.is_create() || self.error.is_none())
    }

    fn new(kind: &'static str, from: Address, to: Option<Address>, gas: u64) -> Self {
        Self {
            kind,
            from,
            to,
            value: None,
            gas,
            gas_used: 0,
            input: Bytes::new(),
            output: Bytes::new(),
            status: InstructionResult::Stop,
            error: None,
            revert_reason: None,
            logs: Vec::new(),
            children: Vec::new(),
            is_precompile: false,
            is_out_of_gas: false,
            positions: Positions::default(),
            last: (0, 0),
            ended_well: false,
        }
    }
}

/// An inspector that records frames.
#[derive(Clone, Debug, Default)]
pub(super) struct CallRecorder {
    options: CallTracerOptions,
    frames: Vec<Frame>,
    /// The indices of the open frames, the innermost last.
    open: Vec<usize>,
    /// The number of open frames, with those that are not recorded.
    depth: usize,
    /// The index in the block of the transaction's first log.
    first_log: u64,
    bytes: usize,
}

impl CallRecorder {
    pub(super) fn new(options: CallTracerOptions) -> Self {
        Self {
            options,
            ..Self::default()
        }
    }

    /// Sets the index in the block of the transaction's first log.
    pub(super) fn set_first_log(&mut self, first_log: u64) {
        self.first_log = first_log;
    }

    pub(super) fn recorded_bytes(&self) -> usize {
        // In JSON a byte has two hex digits, and a frame has some 200 characters of names beside its record.
        2 * self.bytes + 600 * self.frames.len()
    }

    fn records(&self) -> bool {
        self.depth == 0 || !self.options.only_top_call
    }

    fn enter(&mut self, mut frame: Frame) {
        if self.records() {
            frame.positions.called_at = self.innermost().map(|caller| caller.positions.last);
            self.bytes += frame.input.len();
            let index = self.frames.len();
            if let Some(parent) = self.innermost() {
                parent.children.push(index);
            }
            self.frames.push(frame);
            self.open.push(index);
        }
        self.depth += 1;
    }

    /// Returns whether the frame ran out of gas.
    pub(super) fn is_out_of_gas(&self, index: usize) -> bool {
        self.frames
            .get(index)
            .is_some_and(|frame| frame.is_out_of_gas)
    }

    /// Returns the index of the running frame, if it is recorded.
    pub(super) fn running_index(&self) -> Option<usize> {
        let innermost = self.open.last().copied();
        innermost.filter(|_| self.open.len() == self.depth)
    }

    /// Returns the innermost recorded frame.
    fn innermost(&mut self) -> Option<&mut Frame> {
        let index = *self.open.last()?;
        self.frames.get_mut(index)
    }

    fn running(&mut self) -> Option<&mut Frame> {
        if self.open.len() == self.depth {
            self.innermost()
        } else {
            None
        }
    }

    fn exit(&mut self, result: &InterpreterResult, failure: Option<InstructionResult>) {
        let is_recorded = self.open.len() == self.depth;
        self.depth = self.depth.saturating_sub(1);
        if !is_recorded {
            return;
        }
        let Some(frame) = self.open.pop().and_then(|index| self.frames.get_mut(index)) else {
            return;
        };
        frame.gas_used = result.gas.total_gas_spent();
        let outcome = failure.unwrap_or(result.result);
        frame.status = outcome;
        if outcome.is_ok() {
            frame.output = result.output.clone();
        } else {
            fail(frame, outcome, result);
        }
        self.bytes += frame.output.len() + frame.revert_reason.as_ref().map_or(0, String::len);
    }

    /// Adds a SELFDESTRUCT to the running frame.
    fn add_destruction(&mut self, contract: Address, target: Address, value: U256) {
        if self.options.only_top_call {
            return;
        }
        let mut frame = Frame::new("SELFDESTRUCT", contract, Some(target), 0);
        frame.value = Some(value);
        let index = self.frames.len();
        if let Some(parent) = self.running() {
            parent.children.push(index);
            self.frames.push(frame);
        }
    }

    /// Completes the frames with the transaction's result, and removes the logs of failed frames.
    pub(super) fn finish(&mut self, result: &ExecutionResult, transaction: &TxEnv) {
        let gas_limit = transaction.gas_limit;
        if self.frames.is_empty() {
            self.frames.push(never_begun(transaction));
        }
        if let Some(top) = self.frames.first_mut() {
            top.gas = gas_limit;
            top.gas_used = result.tx_gas_used();
        }
        let mut failed = vec![false; self.frames.len()];
        for index in 0..self.frames.len() {
            failed[index] |= self.frames[index].error.is_some();
            if failed[index] {
                self.frames[index].logs.clear();
                for child in &self.frames[index].children {
                    failed[*child] = true;
                }
            }
        }
    }
}

/// Returns the top frame of a transaction that ran out of gas before its first frame, which revm does not report.
fn never_begun(transaction: &TxEnv) -> Frame {
    let (kind, to) = match transaction.kind {
        TxKind::Call(to) => ("CALL", Some(to)),
        TxKind::Create => ("CREATE", None),
    };
    let mut frame = Frame::new(kind, transaction.caller, to, transaction.gas_limit);
    frame.value = Some(transaction.value);
    frame.input = transaction.data.clone();
    frame.status = InstructionResult::OutOfGas;
    frame.error = Some("out of gas".to_owned());
    frame
}

/// Sets the error of a failed frame after geth's `processOutput`.
fn fail(frame: &mut Frame, outcome: InstructionResult, result: &InterpreterResult) {
    frame.error = Some(error_message(frame, outcome));
    frame.is_out_of_gas = is_out_of_gas(outcome);
    if outcome.is_revert() || outcome == InstructionResult::NonceOverflow {
        if outcome == InstructionResult::Revert {
            frame.output = result.output.clone();
            frame.revert_reason = revert_reason(&frame.output);
        }
    } else {
        frame.gas_used = frame.gas;
    }
}

fn error_message(frame: &Frame, outcome: InstructionResult) -> String {
    if frame.is_create() && outcome == InstructionResult::OutOfGas && frame.ended_well {
        return "contract creation code storage out of gas".to_owned();
    }
    let (opcode, stack_length) = frame.last;
    match SuccessOrHalt::<HaltReason>::from(outcome) {
        SuccessOrHalt::Halt(reason) => halt_message(&reason, LastStep::new(opcode, stack_length)),
        SuccessOrHalt::Revert => "execution reverted".to_owned(),
        other => format!("{other:?}"),
    }
}

impl<C: ContextTr<Journal: JournalExt>> Inspector<C> for CallRecorder {
    fn step(&mut self, interpreter: &mut Interpreter, _: &mut C) {
        let last = (interpreter.bytecode.opcode(), interpreter.stack.len());
        let position = self
            .options
            .with_positions
            .then(|| interpreter.bytecode.pc());
        if let Some(frame) = self.running() {
            frame.last = last;
            if let Some(position) = position {
                frame.positions.pass(last.0, position);
            }
        }
    }

    fn step_end(&mut self, interpreter: &mut Interpreter, _: &mut C) {
        if let Some(InterpreterAction::Return(result)) = interpreter.bytecode.action().as_ref() {
            let ended_well = result.result.is_ok();
            if let Some(frame) = self.running() {
                frame.ended_well = ended_well;
            }
        }
    }

    fn log(&mut self, context: &mut C, log: Log) {
        if !self.options.with_log {
            return;
        }
        // The log is in the journal already.
        let index = self.first_log + (context.journal().logs().len() as u64).saturating_sub(1);
        self.bytes += LOG_BYTES + log.data.data.len() + 64 * log.data.topics().len();
        if let Some(frame) = self.running() {
            frame.logs.push(FrameLog {
                address: log.address,
                topics: log.data.topics().to_vec(),
                data: log.data.data,
                index,
                position: frame.children.len() as u64,
            });
        }
    }

    fn call(&mut self, context: &mut C, inputs: &mut CallInputs) -> Option<CallOutcome> {
        let (kind, from, to) = match inputs.scheme {
            CallScheme::Call => ("CALL", inputs.caller, inputs.target_address),
            CallScheme::StaticCall => ("STATICCALL", inputs.caller, inputs.target_address),
            CallScheme::CallCode => ("CALLCODE", inputs.target_address, inputs.bytecode_address),
            CallScheme::DelegateCall => (
                "DELEGATECALL",
                inputs.target_address,
                inputs.bytecode_address,
            ),
        };
        let value = match inputs.scheme {
            CallScheme::StaticCall => None,
            CallScheme::DelegateCall => self.running().and_then(|frame| frame.value),
            CallScheme::Call | CallScheme::CallCode => Some(inputs.call_value()),
        };
        let value = match inputs.scheme {
            CallScheme::DelegateCall => Some(value.unwrap_or_default()),
            _ => value,
        };
        let mut frame = Frame::new(kind, from, Some(to), inputs.gas_limit);
        frame.value = value;
        frame.is_precompile = context.journal_ref().precompile_addresses().contains(&to);
        if self.records() {
            frame.input = inputs.input.bytes(context);
        }
        self.enter(frame);
        None
    }

    fn call_end(&mut self, _: &mut C, _: &CallInputs, outcome: &mut CallOutcome) {
        self.exit(&outcome.result, None);
    }

    fn create(&mut self, context: &mut C, inputs: &mut CreateInputs) -> Option<CreateOutcome> {
        let caller = inputs.caller();
        let kind = match inputs.scheme() {
            CreateScheme::Create2 { .. } => "CREATE2",
            CreateScheme::Create | CreateScheme::Custom { .. } => "CREATE",
        };
        let nonce = context
            .journal_mut()
            .load_account(caller)
            .map_or(0, |account| account.info.nonce);
        let created = inputs.created_address(nonce);
        let mut frame = Frame::new(kind, caller, Some(created), inputs.gas_limit());
        frame.value = Some(inputs.value());
        frame.input = inputs.init_code().clone();
        self.enter(frame);
        None
    }

    fn create_end(&mut self, context: &mut C, inputs: &CreateInputs, outcome: &mut CreateOutcome) {
        // If the creator's nonce cannot grow, revm reports success without an address.
        let overflow = outcome.address.is_none()
            && outcome.result.result == InstructionResult::Return
            && context
                .journal_ref()
                .evm_state()
                .get(&inputs.caller())
                .is_some_and(|account| account.info.nonce == u64::MAX);
        self.exit(
            &outcome.result,
            overflow.then_some(InstructionResult::NonceOverflow),
        );
    }

    fn selfdestruct(&mut self, contract: Address, target: Address, value: U256) {
        self.add_destruction(contract, target, value);
    }
}
