//! Formats the frames of a transaction or a call as a tree, like anvil's `--print-traces`: gas, address, function,
//! arguments, logs, output, decoded reverts.
//!
//! As in anvil, revm-inspectors records and writes the tree. This module decodes precompiles and failures for it,
//! and asks [`TreeNames`] for the rest.

use super::{
    super::call::{self, CallContext, CallError, CallResult, WithConsole, executor::CallExecutor},
    TraceError, TracedBlock,
    failure::describe_revert,
    limits::{LimitedInspector, TraceLimits},
    replay::Replay,
};
use alloy::{
    primitives::{Address, Bytes, LogData, U256},
    rpc::types::{BlockOverrides, TransactionRequest, state::StateOverride},
};
use colorchoice::ColorChoice;
use praline_chain_core::{cancel::CancelFlag, evm::console::ConsoleRecorder};
use revm::{bytecode::OpCode, context::result::ExecutionResult, interpreter::InstructionResult};
use revm_inspectors::tracing::{
    CallTraceArena, OpcodeFilter, TraceWriter, TraceWriterConfig, TracingInspector,
    TracingInspectorConfig,
    types::{CallTrace, CallTraceNode, DecodedCallData},
};

/// The most recorded bytes of one tree; a note replaces a larger one.
const MAX_BYTES: usize = 1024 * 1024;

/// The style of a tree.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TreeStyle {
    /// Whether it has ANSI colours.
    pub colored: bool,
    /// Whether it has the slots that each frame changed.
    pub storage: bool,
}

/// Names the parts of a tree. `None` leaves a part as hex.
pub trait TreeNames {
    /// Returns the name of an account or a contract.
    fn contract(&self, address: Address) -> Option<String>;
    /// Returns the name of the contract that an init code creates.
    fn creation(&self, code: &[u8]) -> Option<String>;
    /// Decodes a call, and its output if it succeeded.
    fn call(&self, to: Address, input: &[u8], output: Option<&[u8]>) -> Option<NamedCall>;
    /// Returns whether a mock has given a call this output, or this revert data.
    fn is_mocked(&self, _to: Address, _input: &[u8], _output: &[u8]) -> bool {
        false
    }
    /// Decodes a custom error.
    fn error(&self, of: Address, data: &Bytes) -> Option<String>;
    /// Returns the name of an event, and the name and text of each argument.
    fn event(&self, emitter: Address, log: &LogData) -> Option<(String, Vec<(String, String)>)>;
}

/// A decoded call in a tree.
#[derive(Clone, Debug)]
pub struct NamedCall {
    function: String,
    arguments: String,
    results: Option<String>,
}

impl NamedCall {
    /// Takes the function's name, and the texts of all arguments and of all results.
    pub fn new(function: String, arguments: String, results: Option<String>) -> Self {
        Self {
            function,
            arguments,
            results,
        }
    }
}

impl TreeStyle {
    fn inspector(self) -> TracingInspector {
        let config = TracingInspectorConfig::none()
            .set_record_inputs(true)
            .record_logs()
            .set_steps_and_state_diffs(self.storage);
        TracingInspector::new(TracingInspectorConfig {
            // A tree shows no other instruction.
            record_opcodes_filter: Some(OpcodeFilter::new().enabled(OpCode::SSTORE)),
            ..config
        })
    }

    /// Returns the text, or a note instead of one that is too long.
    fn text_of(self, tracer: TracingInspector, names: Option<&dyn TreeNames>) -> String {
        let arena = tracer.into_traces();
        // The limit on recorded bytes does not count the input of calls, which is printed, too.
        let frames = arena.nodes().iter().map(|node| &node.trace);
        let bytes = frames.map(|frame| frame.data.len() + frame.output.len());
        if bytes.sum::<usize>() > MAX_BYTES {
            return left_out();
        }
        self.text(arena, names)
    }

    fn text(self, mut arena: CallTraceArena, names: Option<&dyn TreeNames>) -> String {
        for node in arena.nodes_mut() {
            decode(&mut node.trace);
            if let Some(names) = names {
                name(node, names);
            }
        }
        let choice = if self.colored {
            ColorChoice::Always
        } else {
            ColorChoice::Never
        };
        let config = TraceWriterConfig::new()
            .color_choice(choice)
            .write_storage_changes(self.storage);
        let mut writer = TraceWriter::with_config(Vec::new(), config);
        // Writing into memory cannot fail.
        let _ = writer.write_arena(&arena);
        String::from_utf8_lossy(&writer.into_writer()).into_owned()
    }
}

/// Returns the tree of a transaction of a block.
pub fn transaction_tree(
    block: &TracedBlock<'_>,
    index: usize,
    style: TreeStyle,
    names: Option<&dyn TreeNames>,
    limits: TraceLimits<'_>,
) -> Result<String, TraceError> {
    limits.stopwatch.restart();
    let mut replay = Replay::new(block)?;
    replay.advance(block, index, limits)?;
    let Some(transaction) = block.transactions.get(index) else {
        return Ok(String::new());
    };
    let limited = LimitedInspector::new(style.inspector(), for_tree(limits), 0);
    match replay.inspect(transaction, limited) {
        Ok((_, limited)) => Ok(style.text_of(limited.tracer, names)),
        Err(TraceError::TooLarge { .. }) => Ok(left_out()),
        Err(error) => Err(error),
    }
}

fn for_tree(limits: TraceLimits<'_>) -> TraceLimits<'_> {
    TraceLimits {
        bytes: limits.bytes.min(MAX_BYTES),
        ..limits
    }
}

fn left_out() -> String {
    format!("  the trace is left out: it has more than {MAX_BYTES} bytes")
}

/// The result of a call, and its tree.
pub type CallWithTree = (WithConsole<Result<CallResult, CallError>>, String);

/// Does the same as [`call::call`] in one run, and returns the tree of its frames and the console's lines, also after a
/// failure.
pub fn call_with_tree(
    context: &CallContext<'_>,
    request: &TransactionRequest,
    (state_overrides, block_overrides): (Option<&StateOverride>, Option<&BlockOverrides>),
    style: TreeStyle,
    names: Option<&dyn TreeNames>,
) -> Result<CallWithTree, CallError> {
    let mut executor = CallExecutor::new(context, request, state_overrides, block_overrides)?;
    let gas = context.gas_limit(request);
    let (result, console, tree) = run_with_tree(&mut executor, gas, style, names, context.cancel)?;
    let result = call::outcome(&mut executor, result, gas);
    Ok((WithConsole { result, console }, tree))
}

/// Runs a call once for its result, the lines of its console and its tree. A tree that would be too long is left out,
/// and takes another run.
fn run_with_tree(
    executor: &mut CallExecutor<'_>,
    gas: u64,
    style: TreeStyle,
    names: Option<&dyn TreeNames>,
    cancel: &CancelFlag,
) -> Result<(ExecutionResult, Vec<String>, String), CallError> {
    let limits = TraceLimits {
        bytes: MAX_BYTES,
        stopwatch: cancel,
        memory: None,
    };
    let inspector = (style.inspector(), ConsoleRecorder::default());
    let mut limited = LimitedInspector::new(inspector, limits, 0);
    let outcome = executor.inspect(gas, &mut limited);
    let outcome = outcome.map(|(result, _)| result);
    if let Some(TraceError::TooLarge { .. }) = limited.error() {
        let (result, console) = executor.inspect(gas, ConsoleRecorder::default())?;
        return Ok((result, console.into_lines(), left_out()));
    }
    let (tracer, console) = limited.tracer;
    Ok((outcome?, console.into_lines(), style.text_of(tracer, names)))
}

/// Decodes the parts of a frame that the writer of revm-inspectors does not.
fn decode(trace: &mut CallTrace) {
    if trace.kind.is_any_create() || decode_precompile(trace) {
        // These need no call data.
    } else if trace.data.len() < 4 {
        // As in anvil, this holds also for calls with value.
        trace.decoded().call_data = Some(DecodedCallData {
            signature: "fallback()".to_owned(),
            args: (!trace.data.is_empty())
                .then(|| trace.data.to_string())
                .into_iter()
                .collect(),
        });
    }
    let Some(status) = trace.status.filter(|status| !status.is_ok()) else {
        return;
    };
    let words = if status == InstructionResult::Revert {
        describe_revert(&trace.output)
    } else {
        format!("EvmError: {status:?}")
    };
    // A line break would look like the next line of the tree.
    trace.decoded().return_data = Some(words.replace(['\n', '\r'], " "));
}

/// Replaces the hex of a frame and of its logs, as far as names are known.
fn name(node: &mut CallTraceNode, names: &dyn TreeNames) {
    for log in &mut node.logs {
        if let Some((name, params)) = names.event(log.address, &log.raw_log) {
            let decoded = log.decoded();
            (decoded.name, decoded.params) = (Some(name), Some(params));
        }
    }
    let trace = &mut node.trace;
    // A precompile has its label already.
    if trace.decoded().label.is_some() {
        return;
    }
    let (label, call) = if trace.kind.is_any_create() {
        (names.creation(&trace.data), None)
    } else {
        let output = trace.success.then_some(&trace.output[..]);
        let call = names.call(trace.address, &trace.data, output);
        (names.contract(trace.address), call)
    };
    let has_reverted = trace.status == Some(InstructionResult::Revert);
    let error = has_reverted.then(|| names.error(trace.address, &trace.output));
    let decoded = trace.decoded();
    decoded.label = label;
    let mut returned = error.flatten();
    if let Some(call) = call {
        returned = returned.or(call.results);
        decoded.call_data = Some(DecodedCallData {
            signature: call.function,
            args: vec![call.arguments],
        });
    }
    decoded.return_data = returned.or(decoded.return_data.take());
    if node.children.is_empty() && names.is_mocked(trace.address, &trace.data, &trace.output) {
        let output = (!trace.output.is_empty()).then(|| trace.output.to_string());
        let text = trace
            .decoded()
            .return_data
            .take()
            .or(output)
            .unwrap_or_default();
        trace.decoded().return_data = Some(format!("{text} [mocked]").trim_start().to_owned());
    }
}

/// Returns the name of the precompile at an address: Solidity's, or else that of its EIP.
pub fn precompile_name(address: Address) -> Option<&'static str> {
    Some(
        match u64::try_from(U256::from_be_slice(address.as_slice())) {
            Ok(0x01) => "ecrecover",
            Ok(0x02) => "sha256",
            Ok(0x03) => "ripemd",
            Ok(0x04) => "identity",
            Ok(0x05) => "modexp",
            Ok(0x06) => "ecadd",
            Ok(0x07) => "ecmul",
            Ok(0x08) => "ecpairing",
            Ok(0x09) => "blake2f",
            Ok(0x0a) => "pointEvaluation",
            Ok(0x0b) => "bls12G1Add",
            Ok(0x0c) => "bls12G1Msm",
            Ok(0x0d) => "bls12G2Add",
            Ok(0x0e) => "bls12G2Msm",
            Ok(0x0f) => "bls12PairingCheck",
            Ok(0x10) => "bls12MapFpToG1",
            Ok(0x11) => "bls12MapFp2ToG2",
            Ok(0x100) => "p256Verify",
            _ => return None,
        },
    )
}

/// Labels a call of a precompile with its function, and returns whether it is one.
fn decode_precompile(trace: &mut CallTrace) -> bool {
    let Some(name) = precompile_name(trace.address) else {
        return false;
    };
    let args = arguments(name, &trace.data);
    let decoded = trace.decoded();
    decoded.label = Some("PRECOMPILES".to_owned());
    decoded.call_data = Some(DecodedCallData {
        signature: format!("{name}()"),
        args,
    });
    true
}

fn arguments(name: &str, data: &Bytes) -> Vec<String> {
    let word = |index: usize| data.get(index * 32..index * 32 + 32);
    match (name, word(0), word(1), word(2), word(3)) {
        ("ecrecover", Some(hash), Some(v), Some(r), Some(s)) => vec![
            alloy::primitives::hex::encode_prefixed(hash),
            U256::from_be_slice(v).to_string(),
            U256::from_be_slice(r).to_string(),
            U256::from_be_slice(s).to_string(),
        ],
        _ => vec![data.to_string()],
    }
}
