//! Records the gas of each instruction of a transaction, for a profile.
//!
//! The [paths](super::paths) give the instructions, and most of them have a fixed price. So only the others are stored.

use super::{
    TraceError, TracedBlock,
    jumps::available,
    limits::{LimitedInspector, RecordedSize, TraceLimits},
    paths::{Frame, Position, Recorder},
    replay::Replay,
};
use revm::{
    Inspector,
    bytecode::opcode::{OPCODE_INFO, STOP},
    context::result::ResultGas,
    interpreter::{
        CallInputs, CallOutcome, CreateInputs, CreateOutcome, Gas, Interpreter,
        instructions::{GasTable, gas_table},
        interpreter_types::Jumps as _,
    },
};
use std::iter;

static FIXED_PRICES: GasTable = gas_table();

/// The execution of a transaction, with its gas.
#[derive(Clone, Debug)]
pub struct Costs {
    /// The frames, in the order of their starts.
    pub frames: Vec<Frame>,
    /// The gas of the receipt.
    pub gas_used: u64,
    /// The gas that was charged outside of the frames.
    pub intrinsic: u64,
    /// The gas that was added to reach the least price of the input (EIP-7623).
    pub floor: u64,
    prices: Vec<Vec<Price>>,
}

/// An executed instruction.
#[derive(Clone, Copy, Debug)]
pub struct Step {
    /// Its place in the frame's execution.
    pub position: Position,
    /// Its opcode.
    pub opcode: u8,
    /// The number of words that it adds to the stack.
    pub growth: i16,
    /// Its gas, without that of a frame which it begins. State gas counts even if it is given back later (EIP-8037).
    pub gas: u64,
}

/// The gas of an instruction that has cost other than its fixed price.
#[derive(Clone, Copy, Debug)]
struct Price {
    /// The number of the frame's instructions before it.
    step: usize,
    gas: u64,
}

fn fixed_price(opcode: u8) -> u64 {
    FIXED_PRICES[usize::from(opcode)].into()
}

impl Costs {
    pub(super) fn new(
        (recorder, meter): (Recorder, Meter),
        gas: &ResultGas,
        receipt_gas: Option<u64>,
    ) -> Self {
        let gas_used = receipt_gas.unwrap_or(gas.tx_gas_used());
        let floor = gas.tx_gas_used() - gas.spent_sub_refunded();
        let execution = recorder.frames.first().map_or(0, |frame| frame.gas);
        let charged = gas_used.saturating_add(gas.inner_refunded());
        Self {
            frames: recorder.frames,
            gas_used,
            intrinsic: charged.saturating_sub(floor).saturating_sub(execution),
            floor,
            prices: meter.prices,
        }
    }

    /// Returns the instructions of the frame with this index, in order.
    pub fn steps(&self, index: usize) -> impl Iterator<Item = Step> {
        let frame = &self.frames[index];
        let decode = move |pc: u32| {
            let opcode = frame.code.get(pc as usize).copied().unwrap_or(STOP);
            (opcode, OPCODE_INFO[usize::from(opcode)])
        };
        let stretches = frame.stretches().enumerate();
        let positions = stretches.flat_map(move |(jumps, pcs)| {
            let (first, last) = pcs.into_inner();
            let next = move |pc: &u32| {
                let data = decode(*pc).1.map_or(0, |info| info.immediate_size());
                Some(pc + 1 + u32::from(data)).filter(|next| *next <= last)
            };
            iter::successors(Some(first), next).map(move |pc| Position { jumps, pc })
        });
        let mut prices = self.prices[index].iter().peekable();
        positions.enumerate().map(move |(step, position)| {
            let (opcode, info) = decode(position.pc);
            let price = prices.next_if(|price| price.step == step);
            Step {
                position,
                opcode,
                growth: info.map_or(0, |info| info.io_diff()),
                gas: price.map_or_else(|| fixed_price(opcode), |price| price.gas),
            }
        })
    }
}

/// A frame that has not ended.
#[derive(Debug)]
struct Open {
    index: usize,
    /// The number of its finished instructions.
    steps: usize,
}

#[derive(Debug, Default)]
pub(super) struct Meter {
    prices: Vec<Vec<Price>>,
    open: Vec<Open>,
    /// The running instruction, and the gas before it.
    running: Option<(u8, Gas)>,
    bytes: usize,
}

impl Meter {
    fn enter(&mut self, gas_limit: u64) {
        // The caller's last instruction has paid for all gas of the new frame.
        if let Some(caller) = self.open.last()
            && let Some(price) = self.prices[caller.index].last_mut()
            && price.step + 1 == caller.steps
        {
            price.gas = price.gas.saturating_sub(gas_limit);
        }
        let index = self.prices.len();
        self.open.push(Open { index, steps: 0 });
        self.prices.push(Vec::new());
        self.bytes += size_of::<Vec<Price>>();
    }
}

impl RecordedSize for Meter {
    fn recorded_bytes(&self) -> usize {
        self.bytes
    }
}

impl<C> Inspector<C> for Meter {
    fn step(&mut self, interpreter: &mut Interpreter, _: &mut C) {
        self.running = Some((interpreter.bytecode.opcode(), interpreter.gas));
    }

    fn step_end(&mut self, interpreter: &mut Interpreter, _: &mut C) {
        let (Some((opcode, before)), Some(open)) = (self.running.take(), self.open.last_mut())
        else {
            return;
        };
        let after = &interpreter.gas;
        let given_back = (before.state_gas_spent()).saturating_sub(after.state_gas_spent());
        let had = available(&before).saturating_add_signed(given_back.max(0));
        let (step, gas) = (open.steps, had.saturating_sub(available(after)));
        if gas != fixed_price(opcode) {
            self.prices[open.index].push(Price { step, gas });
            self.bytes += size_of::<Price>();
        }
        open.steps += 1;
    }

    fn call(&mut self, _: &mut C, inputs: &mut CallInputs) -> Option<CallOutcome> {
        self.enter(inputs.gas_limit);
        None
    }

    fn call_end(&mut self, _: &mut C, _: &CallInputs, _: &mut CallOutcome) {
        self.open.pop();
    }

    fn create(&mut self, _: &mut C, inputs: &mut CreateInputs) -> Option<CreateOutcome> {
        self.enter(inputs.gas_limit());
        None
    }

    fn create_end(&mut self, _: &mut C, _: &CreateInputs, _: &mut CreateOutcome) {
        self.open.pop();
    }
}

/// Executes a block's transaction again.
pub fn of_transaction(
    block: &TracedBlock<'_>,
    index: usize,
    limits: TraceLimits<'_>,
) -> Result<Costs, TraceError> {
    let transaction = block.transaction(index)?;
    let mut replay = Replay::new(block)?;
    replay.advance(block, index, limits)?;
    limits.stopwatch.restart();
    let limited = LimitedInspector::new((Recorder::default(), Meter::default()), limits, 0);
    let (outcome, limited) = replay.inspect(transaction, limited)?;
    // On an L2, the receipt may have further gas.
    let receipt_gas = block.receipts.get(index).map(|receipt| receipt.gas_used);
    Ok(Costs::new(
        limited.tracer,
        outcome.result.gas(),
        receipt_gas,
    ))
}
