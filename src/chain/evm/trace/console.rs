//! Finds the lines that a transaction printed on Solidity's console, by executing it again.

use super::{
    super::console::ConsoleRecorder,
    TraceError, TracedBlock,
    limits::{LimitedInspector, RecordedSize, TraceLimits},
    replay::Replay,
};

impl RecordedSize for ConsoleRecorder {
    fn recorded_bytes(&self) -> usize {
        self.bytes()
    }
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
