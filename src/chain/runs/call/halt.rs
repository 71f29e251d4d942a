//! Describes why the EVM halted, with geth's error messages (`core/vm/errors.go`).

use revm::{
    Inspector,
    bytecode::opcode::OpCode,
    context::{ContextTr, JournalTr as _, result::HaltReason},
    interpreter::{InstructionResult, SuccessOrHalt},
    interpreter::{Interpreter, interpreter_types::Jumps as _},
};

/// The most words a stack can hold (Yellow Paper 9.4.2).
const STACK_LIMIT: usize = 1024;

/// The halts for which other nodes have words of their own.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[allow(missing_docs)] // `HALT_NAMES` describes each one
pub enum HaltKind {
    OutOfGas,
    InvalidOpcode,
    StackUnderflow,
    StackOverflow,
    InvalidJump,
    ReturnDataOutOfBounds,
    WriteProtection,
    AddressCollision,
    CodeTooLarge,
    InitcodeTooLarge,
    InsufficientBalance,
}

/// Released types and dumps hold a halt as geth's text. This table encodes and decodes that text,
/// so the two cannot drift apart.
const HALT_NAMES: [(HaltKind, &str); 11] = [
    (HaltKind::OutOfGas, "out of gas"),
    (HaltKind::InvalidOpcode, "invalid opcode"),
    (HaltKind::StackUnderflow, "stack underflow"),
    (HaltKind::StackOverflow, "stack limit reached"),
    (HaltKind::InvalidJump, "invalid jump destination"),
    (HaltKind::ReturnDataOutOfBounds, "return data out of bounds"),
    (HaltKind::WriteProtection, "write protection"),
    (HaltKind::AddressCollision, "contract address collision"),
    (HaltKind::CodeTooLarge, "max code size exceeded"),
    (HaltKind::InitcodeTooLarge, "max initcode size exceeded"),
    (
        HaltKind::InsufficientBalance,
        "insufficient balance for transfer",
    ),
];

impl HaltKind {
    /// Returns the kind of a halt that an error or a trace holds.
    pub fn of(halt: &str) -> Option<Self> {
        let named = HALT_NAMES.iter().find(|(_, name)| halt.starts_with(name));
        named.map(|(kind, _)| *kind)
    }
}

/// An inspector for the last instruction of the outermost frame, at which a transaction halts.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct LastStep {
    opcode: u8,
    stack_length: usize,
}

impl LastStep {
    /// Creates a step from an opcode and the number of words on the stack before it.
    pub(crate) fn new(opcode: u8, stack_length: usize) -> Self {
        Self {
            opcode,
            stack_length,
        }
    }
}

impl<C: ContextTr> Inspector<C> for LastStep {
    fn step(&mut self, interpreter: &mut Interpreter, context: &mut C) {
        if context.journal().depth() <= 1 {
            self.opcode = interpreter.bytecode.opcode();
            self.stack_length = interpreter.stack.len();
        }
    }
}

/// Returns whether geth's message for this halt names the instruction, so that [`LastStep`] is needed.
pub(crate) fn needs_last_step(reason: &HaltReason) -> bool {
    matches!(
        reason,
        HaltReason::OpcodeNotFound
            | HaltReason::NotActivated
            | HaltReason::StackUnderflow
            | HaltReason::StackOverflow
    )
}

/// Returns geth's message for a halt.
pub(crate) fn halt_message(reason: &HaltReason, last: LastStep) -> String {
    let opcode = OpCode::new(last.opcode);
    let (inputs, outputs) = opcode.map_or((0, 0), |opcode| opcode.input_output());
    let (kind, detail) = match reason {
        HaltReason::OpcodeNotFound | HaltReason::NotActivated => match opcode {
            Some(opcode) => (HaltKind::InvalidOpcode, format!(": {opcode}")),
            None => (
                HaltKind::InvalidOpcode,
                format!(": opcode {:#x} not defined", last.opcode),
            ),
        },
        HaltReason::InvalidFEOpcode => (HaltKind::InvalidOpcode, ": INVALID".to_owned()),
        HaltReason::StackUnderflow => (
            HaltKind::StackUnderflow,
            format!(" ({} <=> {inputs})", last.stack_length),
        ),
        HaltReason::StackOverflow => {
            let limit = STACK_LIMIT + usize::from(inputs) - usize::from(outputs);
            (
                HaltKind::StackOverflow,
                format!(" {} ({limit})", last.stack_length),
            )
        }
        HaltReason::InvalidJump => (HaltKind::InvalidJump, String::new()),
        HaltReason::OutOfOffset => (HaltKind::ReturnDataOutOfBounds, String::new()),
        HaltReason::CreateCollision => (HaltKind::AddressCollision, String::new()),
        HaltReason::CreateContractSizeLimit => (HaltKind::CodeTooLarge, String::new()),
        HaltReason::CreateInitCodeSizeLimit => (HaltKind::InitcodeTooLarge, String::new()),
        HaltReason::StateChangeDuringStaticCall | HaltReason::CallNotAllowedInsideStatic => {
            (HaltKind::WriteProtection, String::new())
        }
        HaltReason::OutOfFunds => (HaltKind::InsufficientBalance, String::new()),
        HaltReason::PrecompileErrorWithContext(problem) => return problem.clone(),
        HaltReason::OutOfGas(_) => (HaltKind::OutOfGas, String::new()),
        HaltReason::PrecompileError => return "precompile failed".to_owned(),
        HaltReason::NonceOverflow => return "nonce uint64 overflow".to_owned(),
        HaltReason::CreateContractStartingWithEF => {
            return "invalid code: must not begin with 0xef".to_owned();
        }
        // Geth has no such error: its balances wrap around.
        HaltReason::OverflowPayment => {
            return "balance overflow: the recipient would have more than 2^256 - 1 wei".to_owned();
        }
        HaltReason::CallTooDeep => return "max call depth exceeded".to_owned(),
    };
    let named = HALT_NAMES.iter().find(|(named, _)| *named == kind);
    named.map_or(String::new(), |(_, name)| format!("{name}{detail}"))
}

/// Returns whether a frame ended because its gas ran out.
pub(crate) fn is_out_of_gas(outcome: InstructionResult) -> bool {
    matches!(
        SuccessOrHalt::<HaltReason>::from(outcome),
        SuccessOrHalt::Halt(HaltReason::OutOfGas(_))
    )
}
