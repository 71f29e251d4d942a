//! Gives the results of the tracers for calls from recorded traces and receipts, without an execution.

use super::super::{
    TraceError, TraceLimits, TracerOptions,
    calls::{CallRecorder, CallTracerOptions, TransactionPosition},
    geth::list_of_block,
    parity::{TraceTypes, path_bytes, rewards},
    tracer::gas_members,
};
use alloy::{
    consensus::Transaction as _,
    primitives::{Address, Bytes, U256},
    rpc::types::{
        TransactionInfo,
        trace::{
            otterscan::{ContractCreator, InternalOperation, OperationType},
            parity::{
                LocalizedTransactionTrace, TraceResults, TraceResultsWithTransactionHash, TraceType,
            },
        },
    },
};
use praline_chain_core::{
    archive::StoreError,
    block::{BlockRecord, ReceiptRecord},
    dump::recorded::{Call, Kind, LogPlace, Trace, loaded},
    evm::{intrinsic::intrinsic_gas, precompiles::active_precompiles},
    spec::ForkRules,
    transaction::SignedTransaction,
    view::View,
};
use revm::interpreter::InstructionResult;
use revm_inspectors::tracing::{
    ParityTraceBuilder, TracingInspectorConfig,
    types::{CallTrace, CallTraceNode},
};
use std::collections::HashMap;

/// The approximate memory of a frame in a response, without its path, input and output, bytes.
const FRAME_BYTES: usize = 256;

/// A block with the traces that a dump has brought. Its methods mirror the functions that execute a block.
#[derive(derive_more::Debug)]
#[debug("RecordedBlock({})", block.header.number)]
pub struct RecordedBlock<'a> {
    block: &'a BlockRecord,
    rules: ForkRules,
    is_genesis: bool,
    traces: Vec<Option<Trace>>,
}

impl<'a> RecordedBlock<'a> {
    /// Reads the traces of a block of the view.
    pub fn read(view: &View, block: &'a BlockRecord) -> Result<Self, StoreError> {
        let spec = view.chain().spec();
        let mut traces = loaded(view.archive(), block)?;
        let rules = spec.rules(&block.header);
        if traces.iter().any(Option::is_some) {
            let precompiles: Vec<Address> = active_precompiles(&rules).into_values().collect();
            for call in traces
                .iter_mut()
                .flatten()
                .flat_map(|trace| &mut trace.calls)
            {
                call.is_precompile |= precompiles.contains(&call.to);
            }
        }
        Ok(Self {
            block,
            rules,
            is_genesis: block.header.number <= spec.genesis.number,
            traces,
        })
    }

    /// Returns whether each transaction has a trace, which is true of every empty block.
    pub fn is_complete(&self) -> bool {
        self.traces.iter().all(Option::is_some)
    }

    /// Returns whether recorded calls are all that one of geth's tracers needs.
    pub fn serves_tracer(options: &TracerOptions) -> bool {
        matches!(options, TracerOptions::Call(_) | TracerOptions::FlatCall(_))
    }

    /// Returns whether recorded calls are all that these parts of Parity's traces need.
    pub fn serves_types(types: &TraceTypes) -> bool {
        types.iter().all(|part| *part == TraceType::Trace)
    }

    /// Returns the trace of a transaction, with the input of its first call.
    fn trace(&self, index: usize, limits: TraceLimits<'_>) -> Result<Trace, TraceError> {
        limits.next_transaction()?;
        let (Some(transaction), Some(trace)) =
            (self.block.transactions.get(index), self.traces.get(index))
        else {
            return Err(TraceError::TransactionIndex {
                index: index as u64,
                block: self.block.hash,
            });
        };
        let receipt = self.block.receipts.get(index);
        let mut trace = trace.clone().unwrap_or_else(|| Trace {
            calls: vec![call_of_receipt(transaction, receipt, &self.rules)],
            gas_by_kind: None,
        });
        if let Some(top) = trace.calls.first_mut() {
            top.input = transaction.envelope.input().clone();
        }
        Ok(trace)
    }

    /// Returns the frames of a transaction's trace, as an execution with these options records them.
    fn recorder(&self, index: usize, trace: &Trace, options: CallTracerOptions) -> CallRecorder {
        let gas_limit = self.block.transactions[index].envelope.gas_limit();
        CallRecorder::of_trace(trace, gas_limit, self.block.receipts.get(index), options)
    }

    fn frames_of(&self, index: usize, limits: TraceLimits<'_>) -> Result<CallRecorder, TraceError> {
        let trace = self.trace(index, limits)?;
        Ok(self.recorder(index, &trace, CallTracerOptions::default()))
    }

    /// Returns the JSON of `flatCallTracer`, or else of `callTracer`, for a transaction.
    pub fn trace_transaction(
        &self,
        index: usize,
        options: &TracerOptions,
        limits: TraceLimits<'_>,
    ) -> Result<String, TraceError> {
        let trace = self.trace(index, limits)?;
        let tree_options = match options {
            TracerOptions::Call(options) => *options,
            _ => CallTracerOptions::default(),
        };
        let recorder = self.recorder(index, &trace, tree_options);
        limits.check(recorder.recorded_bytes())?;
        let text = if let TracerOptions::FlatCall(options) = options {
            let position = TransactionPosition {
                block_hash: Some(self.block.hash),
                block_number: self.block.header.number,
                transaction_hash: Some(*self.block.transactions[index].hash()),
                transaction_index: index as u64,
            };
            recorder.flat(*options, position, limits)?
        } else {
            let quoted = |gas| format!(r#""{gas:#x}""#);
            recorder.tree(&gas_members(trace.gas_by_kind, quoted))?
        };
        limits.check(text.len())?;
        Ok(text)
    }

    /// Does the same for all transactions, as a JSON list of `{txHash, result}`.
    pub fn trace_block(
        &self,
        options: &TracerOptions,
        limits: TraceLimits<'_>,
    ) -> Result<String, TraceError> {
        list_of_block(&self.block.transactions, limits, &mut |index, _| {
            self.trace_transaction(index, options, limits)
        })
    }

    /// Returns the builder of a transaction's frames in Parity's form, and the output. Adds their size to `bytes`.
    fn parity(
        &self,
        index: usize,
        bytes: &mut usize,
        limits: TraceLimits<'_>,
    ) -> Result<(ParityTraceBuilder, Bytes), TraceError> {
        let trace = self.trace(index, limits)?;
        let size = |call: &Call| {
            FRAME_BYTES + path_bytes(call.depth) + call.input.len() + call.output.len()
        };
        *bytes += trace.calls.iter().map(size).sum::<usize>();
        limits.check(*bytes)?;
        let output = trace.calls.first().map(|top| top.output.clone());
        let config = TracingInspectorConfig::default_parity();
        let builder = ParityTraceBuilder::new(nodes(trace), None, config);
        Ok((builder, output.unwrap_or_default()))
    }

    fn localized(
        &self,
        index: usize,
        bytes: &mut usize,
        limits: TraceLimits<'_>,
    ) -> Result<Vec<LocalizedTransactionTrace>, TraceError> {
        let (builder, _) = self.parity(index, bytes, limits)?;
        Ok(builder.into_localized_transaction_traces(TransactionInfo {
            hash: Some(*self.block.transactions[index].hash()),
            index: Some(index as u64),
            block_hash: Some(self.block.hash),
            block_number: Some(self.block.header.number),
            ..TransactionInfo::default()
        }))
    }

    /// Returns the frames of a transaction in order (`trace_transaction`).
    pub fn transaction_traces(
        &self,
        index: usize,
        limits: TraceLimits<'_>,
    ) -> Result<Vec<LocalizedTransactionTrace>, TraceError> {
        self.localized(index, &mut 0, limits)
    }

    /// Returns the frames of all transactions, and the rewards (`trace_block`).
    pub fn block_traces(
        &self,
        limits: TraceLimits<'_>,
    ) -> Result<Vec<LocalizedTransactionTrace>, TraceError> {
        let (mut traces, mut bytes) = (Vec::new(), 0);
        for index in 0..self.traces.len() {
            traces.extend(self.localized(index, &mut bytes, limits)?);
        }
        if !self.is_genesis {
            let block = self.block;
            let (header, hash) = (&block.header, Some(block.hash));
            traces.extend(rewards(self.rules, header, hash, &block.ommers));
        }
        Ok(traces)
    }

    fn results(
        &self,
        index: usize,
        types: &TraceTypes,
        bytes: &mut usize,
        limits: TraceLimits<'_>,
    ) -> Result<TraceResults, TraceError> {
        let (builder, output) = self.parity(index, bytes, limits)?;
        let (trace, ..) = builder.into_trace_type_traces(types);
        Ok(TraceResults {
            output,
            trace: trace.unwrap_or_default(),
            vm_trace: None,
            state_diff: None,
        })
    }

    /// Returns the result of `trace_replayTransaction`, for types that [`Self::serves_types`] accepts.
    pub fn replay_transaction(
        &self,
        index: usize,
        types: &TraceTypes,
        limits: TraceLimits<'_>,
    ) -> Result<TraceResults, TraceError> {
        self.results(index, types, &mut 0, limits)
    }

    /// Does the same for all transactions (`trace_replayBlockTransactions`).
    pub fn replay_block(
        &self,
        types: &TraceTypes,
        limits: TraceLimits<'_>,
    ) -> Result<Vec<TraceResultsWithTransactionHash>, TraceError> {
        let (mut all, mut bytes) = (Vec::new(), 0);
        for (index, transaction) in self.block.transactions.iter().enumerate() {
            all.push(TraceResultsWithTransactionHash {
                full_trace: self.results(index, types, &mut bytes, limits)?,
                transaction_hash: *transaction.hash(),
            });
        }
        Ok(all)
    }

    /// Returns the result of `ots_getInternalOperations`.
    pub fn internal_operations(
        &self,
        index: usize,
        limits: TraceLimits<'_>,
    ) -> Result<Vec<InternalOperation>, TraceError> {
        let frames = self.frames_of(index, limits)?;
        let operation = |(kind, from, to, value): (&str, Address, Address, U256)| {
            let r#type = match kind {
                "CALL" if !value.is_zero() => OperationType::OpTransfer,
                "CREATE" => OperationType::OpCreate,
                "CREATE2" => OperationType::OpCreate2,
                "SELFDESTRUCT" => OperationType::OpSelfDestruct,
                _ => return None,
            };
            Some(InternalOperation {
                r#type,
                from,
                to,
                value,
            })
        };
        let operations = frames.inner_frames().filter_map(operation).collect();
        Ok(operations)
    }

    /// Returns the JSON of `ots_traceTransaction`.
    pub fn frames(&self, index: usize, limits: TraceLimits<'_>) -> Result<String, TraceError> {
        let frames = self.frames_of(index, limits)?;
        limits.check(frames.recorded_bytes())?;
        Ok(frames.otterscan()?)
    }

    /// Returns the output of a reverted transaction, or no bytes for any other (`ots_getTransactionError`).
    pub fn error(&self, index: usize, limits: TraceLimits<'_>) -> Result<Bytes, TraceError> {
        let top = self.trace(index, limits)?.calls.into_iter().next();
        let reverted = top.filter(|top| top.result() == InstructionResult::Revert);
        Ok(reverted.map_or_default(|top| top.output))
    }

    /// Returns the senders and recipients of all frames, each once per transaction and with its
    /// index.
    pub fn addresses(&self, limits: TraceLimits<'_>) -> Result<Vec<(Address, usize)>, TraceError> {
        let mut found = Vec::new();
        for (index, trace) in self.traces.iter().enumerate() {
            // Without a trace, the logs still show some of the called contracts.
            let receipt = self.block.receipts.get(index).filter(|_| trace.is_none());
            let logs = receipt.map_or(&[][..], |record| record.receipt.logs());
            let mut addresses = self.frames_of(index, limits)?.addresses();
            addresses.extend(logs.iter().map(|log| log.address));
            found.extend(addresses.into_iter().map(|address| (address, index)));
        }
        Ok(found)
    }

    /// Returns the contracts that the transactions created, by address.
    pub fn creations(
        &self,
        limits: TraceLimits<'_>,
    ) -> Result<HashMap<Address, ContractCreator>, TraceError> {
        let mut found = HashMap::new();
        for (index, transaction) in self.block.transactions.iter().enumerate() {
            let hash = *transaction.hash();
            for (contract, creator) in self.frames_of(index, limits)?.creations() {
                found
                    .entry(contract)
                    .or_insert(ContractCreator { hash, creator });
            }
        }
        Ok(found)
    }
}

/// Returns the first call of a transaction, as far as its receipt shows it. The oldest dumps have no receipts.
fn call_of_receipt(
    transaction: &SignedTransaction,
    record: Option<&ReceiptRecord>,
    rules: &ForkRules,
) -> Call {
    let envelope = &transaction.envelope;
    let intrinsic = intrinsic_gas(transaction, rules).initial;
    let gas_used = record.map_or(0, |record| record.gas_used);
    let status = match record {
        Some(record) if !record.receipt.status() && gas_used == envelope.gas_limit() => "OutOfGas",
        Some(record) if !record.receipt.status() => "Revert",
        _ => "Stop",
    };
    let logs = 0..record.map_or(0, |record| record.receipt.logs().len());
    let created = || transaction.sender.create(transaction.nonce());
    Call {
        depth: 0,
        kind: if envelope.is_create() {
            Kind::Create
        } else {
            Kind::Call
        },
        from: transaction.sender,
        to: envelope.to().unwrap_or_else(created),
        value: envelope.value(),
        input: Bytes::new(),
        output: Bytes::new(),
        gas: envelope.gas_limit().saturating_sub(intrinsic),
        gas_used: gas_used.saturating_sub(intrinsic),
        status: status.to_owned(),
        error: None,
        is_precompile: false,
        logs: logs.map(|index| LogPlace { position: 0, index }).collect(),
        destruction: None,
    }
}

/// Converts a trace to the nodes that revm's inspector records for Parity's traces.
fn nodes(trace: Trace) -> Vec<CallTraceNode> {
    let parents = trace.parents();
    let mut nodes: Vec<CallTraceNode> = Vec::with_capacity(parents.len());
    for (call, parent) in trace.calls.into_iter().zip(parents) {
        let is_hidden = call.is_precompile && parent.is_some() && call.value.is_zero();
        let (idx, result) = (nodes.len(), call.result());
        if let Some(parent) = parent.filter(|_| !is_hidden) {
            nodes[parent].children.push(idx);
        }
        let trace = CallTrace {
            depth: call.depth,
            success: result.is_ok(),
            caller: call.from,
            address: call.to,
            maybe_precompile: Some(is_hidden),
            selfdestruct_address: call.destruction.map(|(contract, ..)| contract),
            selfdestruct_refund_target: call.destruction.map(|(_, recipient, _)| recipient),
            selfdestruct_transferred_value: call.destruction.map(|(.., amount)| amount),
            kind: call.kind.of_revm(),
            value: call.value,
            data: call.input,
            output: call.output,
            gas_used: call.gas_used,
            gas_limit: call.gas,
            status: Some(result),
            ..CallTrace::default()
        };
        nodes.push(CallTraceNode {
            parent,
            idx,
            trace,
            ..CallTraceNode::default()
        });
    }
    nodes
}
