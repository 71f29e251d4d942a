//! Finds the lines that a transaction printed on Solidity's console, by executing it again.

use super::{
    TraceError, TracedBlock,
    limits::{LimitedInspector, RecordedSize, TraceLimits},
    replay::Replay,
};
use alloy::primitives::Address;
use praline_chain_core::evm::console::{
    CONSOLE_ADDRESS, ConsoleRecorder, MAX_INPUT_BYTES, format_call,
};

impl RecordedSize for ConsoleRecorder {
    fn recorded_bytes(&self) -> usize {
        self.bytes()
    }
}

pub use praline_chain_core::evm::console::arguments_of_call;

/// Returns the line that a call prints, if it is a call of the console.
pub fn line_of_call(to: Address, input: &[u8]) -> Option<String> {
    (to == CONSOLE_ADDRESS && input.len() <= MAX_INPUT_BYTES).then(|| format_call(input))?
}

/// Returns the lines that a transaction of a block printed.
pub fn transaction_lines(
    block: &TracedBlock<'_>,
    index: usize,
    limits: TraceLimits<'_>,
) -> Result<Vec<String>, TraceError> {
    limits.stopwatch.restart();
    let mut replay = Replay::new(block)?;
    replay.advance(block, index, limits)?;
    let Some(transaction) = block.transactions.get(index) else {
        return Ok(Vec::new());
    };
    let limited = LimitedInspector::new(ConsoleRecorder::default(), limits, 0);
    let (_, limited) = replay.inspect(transaction, limited)?;
    Ok(limited.tracer.into_lines())
}
