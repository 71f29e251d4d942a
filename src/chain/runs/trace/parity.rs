//! Implements `trace_*`: Parity's traces, in the form of Erigon and reth.
//!
//! - `gas` and `gasUsed` of the root frame do not include the intrinsic gas.
//! - Calls of precompiles without value are left out.
//! - A block before the merge ends with the rewards for its author and its ommers' authors.

use super::{
    super::call::{CallContext, WithConsole, executor::CallExecutor},
    TraceError, TracedBlock,
    geth::{TracedCall, failed},
    limits::{LimitedInspector, RecordedSize, TraceLimits},
    replay::Replay,
};
use alloy::{
    consensus::{Header, Transaction as _},
    primitives::{B256, U256, map::HashSet},
    rpc::types::{
        TransactionInfo,
        trace::parity::{
            Action, LocalizedTransactionTrace, RewardAction, RewardType, TraceResults,
            TraceResultsWithTransactionHash, TraceType, TransactionTrace,
        },
    },
};
use alloy_evm::block::calc;
use praline_chain_core::{
    evm::console::{self, ConsoleRecorder},
    spec::ForkRules,
    transaction::SignedTransaction,
};
use revm::{
    DatabaseCommit as _,
    bytecode::{Bytecode, OpCode},
    context::result::ResultAndState,
    interpreter::InstructionResult,
    state::EvmState,
};
use revm_inspectors::tracing::{
    StackSnapshotType, TracingInspector, TracingInspectorConfig,
    types::{CallKind, CallTrace},
};

/// The requested parts of a trace.
pub type TraceTypes = HashSet<TraceType>;

/// The approximate memory of a frame without its input, or of an instruction, bytes.
const RECORD_BYTES: usize = 256;

impl RecordedSize for TracingInspector {
    fn recorded_bytes(&self) -> usize {
        TracingInspector::recorded_bytes(self) + RECORD_BYTES * self.traces().nodes().len()
    }

    fn step_bytes(&self, opcode: u8) -> usize {
        let (config, opcode) = (self.config(), OpCode::new_or_unknown(opcode));
        if !config.record_steps || !config.should_record_opcode(opcode) {
            return 0;
        }
        if config.record_stack_snapshots == StackSnapshotType::None || !opcode.is_valid() {
            return RECORD_BYTES;
        }
        // The words that it leaves on the stack are recorded, and copied to the response. SWAP16 has 17.
        RECORD_BYTES + 2 * size_of::<U256>() * usize::from(opcode.outputs())
    }

    fn has_uncounted_outputs(&self) -> bool {
        true
    }
}

/// Returns the frames of a transaction in order (`trace_transaction`).
pub fn transaction_traces(
    block: &TracedBlock<'_>,
    index: usize,
    limits: TraceLimits<'_>,
) -> Result<Vec<LocalizedTransactionTrace>, TraceError> {
    let mut replay = Replay::new(block)?;
    replay.advance(block, index, limits)?;
    limits.stopwatch.restart();
    Ok(frames_of(&mut replay, block, index, (limits, 0))?.0)
}

/// Returns the frames of all transactions of a block, and the rewards (`trace_block`).
pub fn block_traces(
    block: &TracedBlock<'_>,
    ommers: &[Header],
    limits: TraceLimits<'_>,
) -> Result<Vec<LocalizedTransactionTrace>, TraceError> {
    let (mut traces, mut bytes) = (Vec::new(), 0);
    let rewards = rewards(
        block.spec.rules(block.header),
        block.header,
        block.hash,
        ommers,
    );
    if block.transactions.is_empty() {
        return Ok(rewards);
    }
    let mut replay = Replay::new(block)?;
    for index in 0..block.transactions.len() {
        limits.next_transaction()?;
        let (frames, more) = frames_of(&mut replay, block, index, (limits, bytes))?;
        bytes += more;
        limits.check(bytes)?;
        traces.extend(frames);
    }
    traces.extend(rewards);
    Ok(traces)
}

/// Returns the frames of a transaction, and their size. `limits`: with the size of the response so far.
fn frames_of(
    replay: &mut Replay<'_>,
    block: &TracedBlock<'_>,
    index: usize,
    limits: (TraceLimits<'_>, usize),
) -> Result<(Vec<LocalizedTransactionTrace>, usize), TraceError> {
    let inspector = TracingInspector::new(TracingInspectorConfig::default_parity());
    let (outcome, limited) = inspect(replay, block, index, inspector, limits)?;
    let bytes = limited.bytes() + paths_bytes(&limited.tracer);
    let (limits, before) = limits;
    limits.check(before + bytes)?;
    replay.commit(outcome);
    let info = TransactionInfo {
        hash: block.transactions.get(index).map(|tx| *tx.hash()),
        index: Some(index as u64),
        block_hash: block.hash,
        block_number: Some(block.header.number),
        ..TransactionInfo::default()
    };
    let frames = limited.tracer.into_parity_builder();
    Ok((frames.into_localized_transaction_traces(info), bytes))
}

fn inspect<'a>(
    replay: &mut Replay<'_>,
    block: &TracedBlock<'_>,
    index: usize,
    inspector: TracingInspector,
    (limits, bytes_before): (TraceLimits<'a>, usize),
) -> Result<(ResultAndState, LimitedInspector<'a, TracingInspector>), TraceError> {
    let transaction = block.transaction(index)?;
    let limited = LimitedInspector::new(inspector, limits, bytes_before);
    let (outcome, mut limited) = replay.inspect(transaction, limited)?;
    if let Some(root) = limited.tracer.traces_mut().nodes_mut().first_mut()
        && root.trace.status.is_none()
        && outcome.result.is_halt()
    {
        root.trace = never_begun(transaction);
    }
    Ok((outcome, limited))
}

/// Returns the root frame of a transaction that halted before its first frame, such as a failed deposit. revm reports
/// no frame for it, and the inspector's empty one would look like a success.
fn never_begun(transaction: &SignedTransaction) -> CallTrace {
    let envelope = &transaction.envelope;
    let created = || transaction.sender.create(transaction.nonce());
    CallTrace {
        kind: if envelope.is_create() {
            CallKind::Create
        } else {
            CallKind::Call
        },
        caller: transaction.sender,
        address: envelope.to().unwrap_or_else(created),
        value: envelope.value(),
        data: envelope.input().clone(),
        gas_limit: envelope.gas_limit(),
        gas_used: envelope.gas_limit(),
        status: Some(InstructionResult::OutOfGas),
        ..CallTrace::default()
    }
}

/// Replays a transaction (`trace_replayTransaction`).
pub fn replay_transaction(
    block: &TracedBlock<'_>,
    index: usize,
    types: &TraceTypes,
    limits: TraceLimits<'_>,
) -> Result<TraceResults, TraceError> {
    let mut replay = Replay::new(block)?;
    replay.advance(block, index, limits)?;
    limits.stopwatch.restart();
    Ok(results_of(&mut replay, block, index, types, (limits, 0))?.0)
}

/// Replays all transactions of a block (`trace_replayBlockTransactions`).
pub fn replay_block(
    block: &TracedBlock<'_>,
    types: &TraceTypes,
    limits: TraceLimits<'_>,
) -> Result<Vec<TraceResultsWithTransactionHash>, TraceError> {
    let mut replay = Replay::new(block)?;
    let mut all = Vec::with_capacity(block.transactions.len());
    let mut bytes = 0;
    for (index, transaction) in block.transactions.iter().enumerate() {
        limits.next_transaction()?;
        let (full_trace, more) = results_of(&mut replay, block, index, types, (limits, bytes))?;
        bytes += more;
        all.push(TraceResultsWithTransactionHash {
            full_trace,
            transaction_hash: *transaction.hash(),
        });
    }
    Ok(all)
}

/// Replays a transaction, and returns the size of its results, too. `limits`: with the size of the response so far.
fn results_of(
    replay: &mut Replay<'_>,
    block: &TracedBlock<'_>,
    index: usize,
    types: &TraceTypes,
    limits: (TraceLimits<'_>, usize),
) -> Result<(TraceResults, usize), TraceError> {
    let inspector = TracingInspector::new(TracingInspectorConfig::from_parity_config(types));
    let (limits, before) = limits;
    let (outcome, limited) = inspect(replay, block, index, inspector, (limits, before))?;
    let bytes = limited.bytes() + paths_bytes(&limited.tracer) + diff_bytes(&outcome.state, types);
    limits.check(before + bytes)?;
    let inspector = limited.tracer;
    let (_, database) = replay.parts();
    let results = inspector
        .into_parity_builder()
        .into_trace_results_with_state(&outcome, types, &*database)
        .map_err(|error| TraceError::State(error.0))?;
    replay.commit(outcome);
    Ok((results, bytes))
}

/// Returns the memory of a frame's path in the tree, which outweighs the rest of a deep frame.
pub(super) const fn path_bytes(depth: usize) -> usize {
    depth * size_of::<usize>()
}

fn paths_bytes(inspector: &TracingInspector) -> usize {
    let nodes = inspector.traces().nodes().iter();
    nodes.map(|node| path_bytes(node.trace.depth)).sum()
}

/// Returns the approximate memory of a state diff.
fn diff_bytes(changes: &EvmState, types: &TraceTypes) -> usize {
    if !types.contains(&TraceType::StateDiff) {
        return 0;
    }
    let accounts = changes.values().map(|account| {
        let code = account.info.code.as_ref().map_or(0, Bytecode::len);
        RECORD_BYTES * (1 + account.storage.len()) + code
    });
    accounts.sum()
}

/// Traces calls, each on the changes of those before it (`trace_call`, `trace_callMany`). Overrides remain for later
/// calls.
pub fn calls(
    context: &CallContext<'_>,
    calls: &[(TracedCall, TraceTypes)],
    limits: TraceLimits<'_>,
) -> Result<WithConsole<Vec<TraceResults>>, TraceError> {
    let mut database = None;
    let mut console = ConsoleRecorder::default();
    let mut all = Vec::with_capacity(calls.len());
    let mut bytes = 0;
    for (call, types) in calls {
        limits.next_transaction()?;
        let (state, block) = (call.state.as_ref(), call.block.as_ref());
        let mut executor = match database.take() {
            None => CallExecutor::new(context, &call.request, state, block)?,
            Some(database) => {
                CallExecutor::with_database(database, context, &call.request, state, block)?
            }
        };
        let inspector = TracingInspector::new(TracingInspectorConfig::from_parity_config(types));
        let mut limited = LimitedInspector::new(inspector, limits, bytes);
        let gas = context.gas_limit(&call.request);
        let outcome = executor.inspect_changes(gas, &mut limited);
        let outcome = outcome.map(|(outcome, _)| outcome);
        if let Some(error) = limited.error() {
            return Err(error);
        }
        let outcome = outcome.map_err(failed)?;
        bytes += limited.bytes() + paths_bytes(&limited.tracer) + diff_bytes(&outcome.state, types);
        limits.check(bytes)?;
        if console::is_touched(&outcome.state) {
            (_, console) = executor.inspect(gas, console)?;
        }
        let mut after = executor.into_database();
        let results = limited
            .tracer
            .into_parity_builder()
            .into_trace_results_with_state(&outcome, types, &after)
            .map_err(|error| TraceError::State(error.0))?;
        after.commit(outcome.state);
        limits.check_state(&after)?;
        database = Some(after);
        all.push(results);
    }
    Ok(WithConsole {
        result: all,
        console: console.into_lines(),
    })
}

/// Returns the rewards for the authors of a block and its ommers (Yellow Paper 11.3); none after the merge.
pub(super) fn rewards(
    rules: ForkRules,
    header: &Header,
    hash: Option<B256>,
    ommers: &[Header],
) -> Vec<LocalizedTransactionTrace> {
    if header.difficulty.is_zero() {
        return Vec::new();
    }
    let number = header.number;
    let base = calc::base_block_reward_pre_merge(rules, number);
    let author = RewardAction {
        author: header.beneficiary,
        reward_type: RewardType::Block,
        value: U256::from(calc::block_reward(base, ommers.len())),
    };
    let uncles = ommers.iter().map(|ommer| RewardAction {
        author: ommer.beneficiary,
        reward_type: RewardType::Uncle,
        value: U256::from(calc::ommer_reward(base, number, ommer.number)),
    });
    std::iter::once(author)
        .chain(uncles)
        .map(|reward| LocalizedTransactionTrace {
            trace: TransactionTrace {
                action: Action::Reward(reward),
                ..TransactionTrace::default()
            },
            block_hash: hash,
            block_number: Some(number),
            transaction_hash: None,
            transaction_position: None,
        })
        .collect()
}
