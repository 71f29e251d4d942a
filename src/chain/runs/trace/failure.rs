//! Finds out how a transaction or a call failed, by executing it again. A receipt has no reason.

use super::{
    super::call::{
        CallContext, CallError,
        executor::CallExecutor,
        halt::{LastStep, halt_message},
        reason::revert_reason,
    },
    TraceError, TracedBlock,
    limits::{LimitedInspector, RecordedSize, TraceLimits},
    replay::Replay,
};
use alloy::{
    primitives::Bytes,
    rpc::types::{BlockOverrides, TransactionRequest, state::StateOverride},
    sol_types::{Panic, Revert, SolError as _},
};
use revm::{
    Inspector,
    context::{ContextTr, JournalTr as _, result::ExecutionResult},
    interpreter::{Interpreter, interpreter_types::Jumps as _},
};

/// The details of a failed run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Failure {
    /// The returned bytes.
    pub output: Bytes,
    /// Geth's message for the halt; `None` for a REVERT.
    pub halt: Option<String>,
    /// revm's name for the halt, which anvil prints; empty for a REVERT.
    pub halt_name: String,
    /// The program counter of the outermost frame's last instruction, plus one as in `EthereumJS`.
    pub program_counter: u64,
}

impl Failure {
    /// Returns the decoded revert reason, in geth's form.
    pub fn reason(&self) -> Option<String> {
        revert_reason(&self.output)
    }

    /// Returns the text of `Error(string)`.
    pub fn error_reason(&self) -> Option<String> {
        let is_revert = self.halt.is_none() && Self::is_error_string(&self.output);
        is_revert.then(|| self.reason()).flatten()
    }

    /// Returns whether these bytes are Solidity's `Error(string)`.
    pub fn is_error_string(output: &[u8]) -> bool {
        output.starts_with(&Revert::SELECTOR)
    }

    /// Returns anvil's message: the plain reason, `panic: …`, `custom error …`, or revm's name for a halt.
    pub fn anvil_message(&self) -> String {
        if self.halt.is_some() {
            return format!("EvmError: {}", self.halt_name);
        }
        describe_revert(&self.output)
    }
}

/// Returns anvil's message for the data of a REVERT.
pub(super) fn describe_revert(output: &[u8]) -> String {
    if output.is_empty() {
        return "EvmError: Revert".to_owned();
    }
    match revert_reason(output) {
        Some(reason) if output.starts_with(&Panic::SELECTOR) => {
            let code = output.last().copied().unwrap_or_default();
            let kind = Panic::abi_decode(output)
                .ok()
                .and_then(|panic| panic.kind());
            let reason = kind.map_or(reason.as_str(), |kind| kind.as_str());
            format!("panic: {reason} ({code:#04x})")
        }
        Some(reason) => reason,
        // The reason has control characters, which must not reach a terminal.
        None if let Ok(revert) = alloy::sol_types::Revert::abi_decode(output)
            && !revert.reason.is_empty() =>
        {
            revert.reason.escape_debug().to_string()
        }
        None => match output.split_first_chunk::<4>() {
            Some((selector, data)) => {
                let (selector, data) = (
                    alloy::primitives::hex::encode(selector),
                    alloy::primitives::hex::encode(data),
                );
                let data = if data.is_empty() {
                    data
                } else {
                    format!(": {data}")
                };
                format!("custom error 0x{selector}{data}")
            }
            None => format!(
                "custom error {}",
                alloy::primitives::hex::encode_prefixed(output)
            ),
        },
    }
}

/// An inspector for the last instruction of the outermost frame and its program counter.
#[derive(Clone, Copy, Debug, Default)]
struct LastPosition {
    step: LastStep,
    program_counter: u64,
}

impl RecordedSize for LastPosition {
    fn recorded_bytes(&self) -> usize {
        0
    }
}

impl<C: ContextTr> Inspector<C> for LastPosition {
    fn step(&mut self, interpreter: &mut Interpreter, context: &mut C) {
        self.step.step(interpreter, context);
        if context.journal().depth() <= 1 {
            self.program_counter = interpreter.bytecode.pc() as u64 + 1;
        }
    }
}

impl LastPosition {
    /// Returns the details of a failed run, or `None` if it succeeded.
    fn failure(self, result: ExecutionResult) -> Option<Failure> {
        let failure = Failure {
            program_counter: self.program_counter,
            ..Failure::default()
        };
        match result {
            ExecutionResult::Success { .. } => None,
            ExecutionResult::Revert { output, .. } => Some(Failure { output, ..failure }),
            ExecutionResult::Halt { reason, .. } => {
                let name = format!("{reason:?}");
                Some(Failure {
                    halt: Some(halt_message(&reason, self.step)),
                    // `OutOfGas(Basic)`: the name alone.
                    halt_name: name.split(['(', ' ']).next().unwrap_or(&name).to_owned(),
                    ..failure
                })
            }
        }
    }
}

/// Returns how a transaction of a block failed, or `None` if it succeeded.
pub fn transaction_failure(
    block: &TracedBlock<'_>,
    index: usize,
    limits: TraceLimits<'_>,
) -> Result<Option<Failure>, TraceError> {
    limits.stopwatch.restart();
    let mut replay = Replay::new(block)?;
    replay.advance(block, index, limits)?;
    let Some(transaction) = block.transactions.get(index) else {
        return Ok(None);
    };
    let limited = LimitedInspector::new(LastPosition::default(), limits, 0);
    let (outcome, limited) = replay.inspect(transaction, limited)?;
    Ok(limited.tracer.failure(outcome.result))
}

/// Returns how a call with the highest possible gas fails, or `None` if it succeeds.
pub fn call_failure(
    context: &CallContext<'_>,
    request: &TransactionRequest,
    state: Option<&StateOverride>,
    block: Option<&BlockOverrides>,
) -> Result<Option<Failure>, CallError> {
    let mut executor = CallExecutor::new(context, request, state, block)?;
    let gas = context.gas_limit(request);
    let (result, last) = executor.inspect(gas, LastPosition::default())?;
    Ok(last.failure(result))
}
