//! Records the frames of a run, and finds the one that fails in a run and not in another.

use crate::call::halt::is_out_of_gas;
use alloy::primitives::{Address, Bytes, Selector, map::HashMap};
use revm::{
    Inspector,
    context::ContextTr,
    interpreter::{
        CallInputs, CallOutcome, CreateInputs, CreateOutcome, InstructionResult, Interpreter,
    },
};

/// A call or a creation.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Call {
    /// The address of the code; `None` for a creation.
    pub to: Option<Address>,
    /// The first four bytes of the input.
    pub selector: Option<Selector>,
    /// The code that ran; the init code of a creation.
    pub code: Bytes,
    /// The gas that the frame got, without a reservoir.
    pub gas: u64,
    /// Whether its gas ran out.
    pub is_out_of_gas: bool,
}

#[derive(Debug)]
struct Frame {
    call: Call,
    /// The index of the caller's frame.
    parent: Option<usize>,
}

/// An inspector that records frames.
#[derive(Debug, Default)]
pub(super) struct Frames {
    /// In the order of their starts.
    all: Vec<Frame>,
    /// The index of the running frame.
    running: Option<usize>,
    /// The indices of the frames that failed, in the order of their ends: a cause comes before its effects.
    failed: Vec<usize>,
}

impl Frames {
    /// Returns the first frame that fails here and not in `other`, with its callers, the outermost first.
    pub(super) fn new_failure(&self, other: &Self) -> Option<Vec<Call>> {
        let mut failures = HashMap::<_, usize>::default();
        for index in &other.failed {
            *failures.entry(other.place(*index)).or_default() += 1;
        }
        let new = self.failed.iter().find(|index| {
            let left = failures.entry(self.place(**index)).or_default();
            let is_new = *left == 0;
            *left = left.saturating_sub(1);
            is_new
        });
        let path = std::iter::successors(Some(*new?), |index| self.all[*index].parent);
        let mut calls: Vec<Call> = path.map(|index| self.all[index].call.clone()).collect();
        calls.reverse();
        Some(calls)
    }

    /// Returns the transaction's own call.
    pub(super) fn outermost(&self) -> Call {
        let first = self.all.first();
        first.map_or_default(|frame| frame.call.clone())
    }

    /// Returns what identifies a frame in two runs that may take different paths.
    fn place(&self, index: usize) -> (Option<Address>, Option<Selector>, bool) {
        let Frame { call, parent } = &self.all[index];
        (call.to, call.selector, parent.is_none())
    }

    fn enter(&mut self, call: Call) {
        let parent = self.running.replace(self.all.len());
        self.all.push(Frame { call, parent });
    }

    fn exit(&mut self, result: InstructionResult) {
        let Some(index) = self.running else { return };
        let frame = &mut self.all[index];
        frame.call.is_out_of_gas = is_out_of_gas(result);
        self.running = frame.parent;
        if !result.is_ok() {
            self.failed.push(index);
        }
    }
}

impl<C: ContextTr> Inspector<C> for Frames {
    fn initialize_interp(&mut self, interpreter: &mut Interpreter, _: &mut C) {
        if let Some(index) = self.running {
            self.all[index].call.code = interpreter.bytecode.original_bytes();
        }
    }

    fn call(&mut self, context: &mut C, inputs: &mut CallInputs) -> Option<CallOutcome> {
        self.enter(Call {
            to: Some(inputs.bytecode_address),
            selector: inputs
                .input
                .bytes(context)
                .first_chunk()
                .map(Selector::from),
            gas: inputs.gas_limit,
            ..Call::default()
        });
        None
    }

    fn call_end(&mut self, _: &mut C, _: &CallInputs, outcome: &mut CallOutcome) {
        self.exit(outcome.result.result);
    }

    fn create(&mut self, _: &mut C, inputs: &mut CreateInputs) -> Option<CreateOutcome> {
        self.enter(Call {
            code: inputs.init_code().clone(),
            gas: inputs.gas_limit(),
            ..Call::default()
        });
        None
    }

    fn create_end(&mut self, _: &mut C, _: &CreateInputs, outcome: &mut CreateOutcome) {
        self.exit(outcome.result.result);
    }
}
