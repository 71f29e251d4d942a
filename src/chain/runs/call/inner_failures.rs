//! Counts the inner calls of a run that fail. A contract may catch such a failure, so the run's own result does not
//! show that it had too little gas.

use alloy::primitives::{Address, map::HashMap};
use revm::{
    Inspector,
    bytecode::opcode::{NUMBER, TIMESTAMP},
    interpreter::{
        CallInputs, CallOutcome, CreateInputs, CreateOutcome, InstructionResult, Interpreter,
        interpreter_types::Jumps as _,
    },
};

/// The place of a failure, and its kind.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Failure {
    depth: usize,
    /// The address of the code; `None` for a creation.
    code: Option<Address>,
    /// Whether the frame reverted; otherwise it halted, as when its gas runs out.
    is_revert: bool,
}

/// An inspector that counts failed inner frames.
#[derive(Debug, Default)]
pub(crate) struct InnerFailures {
    /// The number of open frames.
    depth: usize,
    has_inner_frames: bool,
    /// Whether the run has read its block's timestamp or number.
    pub(super) reads_time: bool,
    counts: HashMap<Failure, usize>,
}

impl InnerFailures {
    /// Returns whether the run made a call or a creation.
    pub(super) fn has_inner_frames(&self) -> bool {
        self.has_inner_frames
    }

    /// Returns whether the other run has each of these failures, too.
    pub(super) fn is_within(&self, other: &Self) -> bool {
        let mut counts = self.counts.iter();
        counts.all(|(failure, count)| other.counts.get(failure) >= Some(count))
    }

    fn enter(&mut self) {
        self.has_inner_frames |= self.depth > 0;
        self.depth += 1;
    }

    fn exit(&mut self, code: Option<Address>, result: InstructionResult) {
        self.depth = self.depth.saturating_sub(1);
        if self.depth > 0 && !result.is_ok() {
            let failure = Failure {
                depth: self.depth,
                code,
                is_revert: result.is_revert(),
            };
            *self.counts.entry(failure).or_default() += 1;
        }
    }
}

impl<C> Inspector<C> for InnerFailures {
    fn step(&mut self, interpreter: &mut Interpreter, _: &mut C) {
        self.reads_time |= matches!(interpreter.bytecode.opcode(), TIMESTAMP | NUMBER);
    }

    fn call(&mut self, _: &mut C, _: &mut CallInputs) -> Option<CallOutcome> {
        self.enter();
        None
    }

    fn call_end(&mut self, _: &mut C, inputs: &CallInputs, outcome: &mut CallOutcome) {
        self.exit(Some(inputs.bytecode_address), outcome.result.result);
    }

    fn create(&mut self, _: &mut C, _: &mut CreateInputs) -> Option<CreateOutcome> {
        self.enter();
        None
    }

    fn create_end(&mut self, _: &mut C, _: &CreateInputs, outcome: &mut CreateOutcome) {
        self.exit(None, outcome.result.result);
    }
}
