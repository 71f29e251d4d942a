//! Implements the methods of the block explorer Otterscan that need traces (`docs/custom-jsonrpc.md`, API level 8).

use super::{
    TraceError, TracedBlock,
    calls::{CallRecorder, CallTracerOptions},
    limits::{LimitedInspector, RecordedSize, TraceLimits},
    replay::Replay,
};
use alloy::{
    primitives::{Address, B256, Bytes},
    rpc::types::trace::otterscan::{ContractCreator, InternalOperation},
};
use alloy_evm::eth::EthEvmContext;
use revm::{
    Inspector,
    context::result::{ExecutionResult, ResultAndState},
    inspector::NoOpInspector,
};
use revm_inspectors::otterscan::InternalOperationsInspector;
use std::collections::HashMap;

/// The size of one internal operation in JSON, bytes.
const OPERATION_BYTES: usize = 160;

impl RecordedSize for InternalOperationsInspector {
    fn recorded_bytes(&self) -> usize {
        OPERATION_BYTES * self.operations().len()
    }
}

impl RecordedSize for NoOpInspector {
    fn recorded_bytes(&self) -> usize {
        0
    }
}

/// Replays a block up to a transaction, and runs that transaction with an inspector.
fn inspect_transaction<'a, T>(
    block: &TracedBlock<'a>,
    index: usize,
    inspector: T,
    limits: TraceLimits<'_>,
) -> Result<(ResultAndState, T), TraceError>
where
    T: RecordedSize + Inspector<EthEvmContext<super::super::database::StateDatabase<'a>>>,
{
    let transaction = block.transaction(index)?;
    let mut replay = Replay::new(block)?;
    replay.advance(block, index, limits)?;
    limits.stopwatch.restart();
    let limited = LimitedInspector::new(inspector, limits, 0);
    let (outcome, limited) = replay.inspect(transaction, limited)?;
    Ok((outcome, limited.tracer))
}

/// Returns the transfers of ether, creations and SELFDESTRUCTs below the top frame, with those of failed frames
/// (`ots_getInternalOperations`).
pub fn internal_operations(
    block: &TracedBlock<'_>,
    index: usize,
    limits: TraceLimits<'_>,
) -> Result<Vec<InternalOperation>, TraceError> {
    let (_, inspector) =
        inspect_transaction(block, index, InternalOperationsInspector::default(), limits)?;
    Ok(inspector.into_operations())
}

/// Returns the frames of a transaction in order, as JSON (`ots_traceTransaction`).
pub fn frames(
    block: &TracedBlock<'_>,
    index: usize,
    limits: TraceLimits<'_>,
) -> Result<String, TraceError> {
    let recorder = CallRecorder::new(CallTracerOptions::default());
    let (_, recorder) = inspect_transaction(block, index, recorder, limits)?;
    let text = recorder.otterscan()?;
    limits.check(text.len())?;
    Ok(text)
}

/// Returns the output of a reverted transaction, or no bytes for any other (`ots_getTransactionError`).
pub fn error(
    block: &TracedBlock<'_>,
    index: usize,
    limits: TraceLimits<'_>,
) -> Result<Bytes, TraceError> {
    let (outcome, _) = inspect_transaction(block, index, NoOpInspector {}, limits)?;
    Ok(match outcome.result {
        ExecutionResult::Revert { output, .. } => output,
        _ => Bytes::new(),
    })
}

/// Returns the senders and recipients of all frames, each once per transaction and with its index.
pub fn addresses(
    block: &TracedBlock<'_>,
    limits: TraceLimits<'_>,
) -> Result<Vec<(Address, usize)>, TraceError> {
    let mut found = Vec::new();
    for_each_transaction(block, limits, |index, recorder| {
        let addresses = recorder.addresses().into_iter();
        found.extend(addresses.map(|address| (address, index)));
    })?;
    Ok(found)
}

/// Returns the first creation of a contract in a block (`ots_getContractCreator`).
pub fn creator(
    block: &TracedBlock<'_>,
    contract: Address,
    limits: TraceLimits<'_>,
) -> Result<Option<ContractCreator>, TraceError> {
    let mut found = None;
    for_each_transaction(block, limits, |index, recorder| {
        if found.is_none()
            && let Some(creator) = recorder.creator_of(contract)
        {
            let hash: B256 = *block.transactions[index].hash();
            found = Some(ContractCreator { hash, creator });
        }
    })?;
    Ok(found)
}

/// Returns the contracts that transactions of a block created and that still exist after them, by address.
pub fn creations(
    block: &TracedBlock<'_>,
    limits: TraceLimits<'_>,
) -> Result<HashMap<Address, ContractCreator>, TraceError> {
    let mut found = HashMap::new();
    for_each_transaction(block, limits, |index, recorder| {
        let hash: B256 = *block.transactions[index].hash();
        for (contract, creator) in recorder.creations() {
            found
                .entry(contract)
                .or_insert(ContractCreator { hash, creator });
        }
    })?;
    Ok(found)
}

/// Calls `visit` with the frames of each transaction of a block.
fn for_each_transaction(
    block: &TracedBlock<'_>,
    limits: TraceLimits<'_>,
    mut visit: impl FnMut(usize, &CallRecorder),
) -> Result<(), TraceError> {
    let mut replay = Replay::new(block)?;
    for (index, transaction) in block.transactions.iter().enumerate() {
        limits.next_transaction()?;
        let recorder = CallRecorder::new(CallTracerOptions::default());
        let limited = LimitedInspector::new(recorder, limits, 0);
        let (outcome, limited) = replay.inspect(transaction, limited)?;
        replay.commit(outcome);
        visit(index, &limited.tracer);
    }
    Ok(())
}
