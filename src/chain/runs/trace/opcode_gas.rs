//! Implements `trace_transactionOpcodeGas` and `trace_blockOpcodeGas` (reth's methods).

use super::{
    TraceError, TracedBlock,
    limits::{LimitedInspector, RecordedSize, TraceLimits},
    replay::Replay,
};
use alloy::rpc::types::trace::opcode::{OpcodeGas, TransactionOpcodeGas};
use revm_inspectors::opcode::OpcodeGasInspector;

impl RecordedSize for OpcodeGasInspector {
    fn recorded_bytes(&self) -> usize {
        0
    }
}

/// Returns the count and the gas of each opcode in a transaction, in the order of the opcodes. The gas of child frames
/// is not included in that of a call.
pub fn transaction(
    block: &TracedBlock<'_>,
    index: usize,
    limits: TraceLimits<'_>,
) -> Result<TransactionOpcodeGas, TraceError> {
    let mut replay = Replay::new(block)?;
    replay.advance(block, index, limits)?;
    one(&mut replay, block, index, limits)
}

/// Returns the count and the gas of each opcode for every transaction of a block.
pub fn block(
    block: &TracedBlock<'_>,
    limits: TraceLimits<'_>,
) -> Result<Vec<TransactionOpcodeGas>, TraceError> {
    let mut replay = Replay::new(block)?;
    let all = 0..block.transactions.len();
    all.map(|index| {
        limits.next_transaction()?;
        one(&mut replay, block, index, limits)
    })
    .collect()
}

fn one(
    replay: &mut Replay<'_>,
    block: &TracedBlock<'_>,
    index: usize,
    limits: TraceLimits<'_>,
) -> Result<TransactionOpcodeGas, TraceError> {
    let transaction = block.transaction(index)?;
    limits.stopwatch.restart();
    let limited = LimitedInspector::new(OpcodeGasInspector::new(), limits, 0);
    let (outcome, limited) = replay.inspect(transaction, limited)?;
    replay.commit(outcome);
    let mut used: Vec<_> = limited.tracer.opcode_iter().collect();
    used.sort_unstable_by_key(|(opcode, _)| opcode.get());
    let opcode_gas = used
        .into_iter()
        .map(|(opcode, (count, gas_used))| OpcodeGas {
            opcode: opcode.to_string(),
            count,
            gas_used,
        });
    Ok(TransactionOpcodeGas {
        transaction_hash: *transaction.hash(),
        opcode_gas: opcode_gas.collect(),
    })
}
