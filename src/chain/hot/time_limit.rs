//! Limits the time and the memory for executing a block while it is built.
//!
//! *Invariant.* Only the node that builds a block has limits. A transaction above them is left out of the block
//! before the block is proposed. Blocks in the log are executed without a limit, on every node.

use crate::limits::{DEFAULT, Exceeded, NodeLimits};
use alloy::primitives::{Address, Log};
use alloy_evm::precompiles::{DynPrecompile, Precompile as _, PrecompileInput, PrecompilesMap};
use parking_lot::Mutex;
use revm::{
    Inspector,
    context::ContextTr,
    context_interface::ContextError,
    inspector::JournalExt,
    interpreter::{
        CallInputs, CallOutcome, InstructionResult, Interpreter, InterpreterAction,
        interpreter_types::{LoopControl as _, MemoryTr as _},
    },
    precompile::{PrecompileError, PrecompileHalt, modexp},
    primitives::hardfork::SpecId,
};
use std::sync::{
    Arc,
    atomic::{AtomicBool, AtomicUsize, Ordering},
};

/// Gas that executes in about a second at most. A transaction within it runs without the inspector, which slows down
/// the interpreter.
const UNWATCHED_GAS: u64 = 30_000_000;
/// Instructions between two checks of the clock.
const STEPS_PER_CHECK: u32 = 1024;
/// Gas between two checks of the clock: a few opcodes can copy gigabytes, so counting steps is not enough.
const GAS_PER_CHECK: u64 = 1_000_000;
/// The gas that the slowest precompile, a pairing, spends in a millisecond on a slow machine.
const PRECOMPILE_GAS_PER_MS: u64 = 20_000;
const MODEXP: Address = Address::with_last_byte(0x05);
const BLAKE2F: Address = Address::with_last_byte(0x09);
/// The precompiles that need much time for their gas or their input, and cannot be interrupted.
const SLOW_PRECOMPILES: [Address; 6] = [
    MODEXP,
    // BN254_PAIRING
    Address::with_last_byte(0x08),
    BLAKE2F,
    // BLS12_G1MSM
    Address::with_last_byte(0x0c),
    // BLS12_G2MSM
    Address::with_last_byte(0x0e),
    // BLS12_PAIRING_CHECK
    Address::with_last_byte(0x0f),
];
/// The subject of [`NodeLimits::changes`] in a refusal.
pub const CHANGES: &str = "changes of values in one execution";
/// The subject of the limits on memory in a refusal.
pub const MEMORY: &str = "bytes of EVM memory";

/// The reason for a transaction that the time limit has stopped.
pub const TOO_SLOW: &str =
    "the block's execution takes longer than half of `cluster.write_timeout_ms`";

/// Returns the memory that a log takes.
pub fn log_bytes(log: &Log) -> usize {
    size_of::<Log>() + size_of_val(log.data.topics()) + log.data.data.len()
}

/// The time limit of one block, with the limits of its transactions. The caller provides the clock.
#[derive(Clone, Copy, derive_more::Debug)]
#[debug("TimeLimit")]
pub struct TimeLimit<'a> {
    is_over: &'a (dyn Fn() -> bool + Sync),
    limits: &'a NodeLimits,
    /// The length of the time, if the caller has named it.
    length_ms: Option<u64>,
}

impl<'a> TimeLimit<'a> {
    /// Creates a limit; `is_over` returns true once the time is over.
    pub fn new(is_over: &'a (dyn Fn() -> bool + Sync)) -> Self {
        Self {
            is_over,
            limits: &DEFAULT,
            length_ms: None,
        }
    }

    /// Returns the same with a node's own limits.
    #[must_use]
    pub fn within(self, limits: &'a NodeLimits) -> Self {
        Self { limits, ..self }
    }

    /// Returns the same with the length of its time, which bounds the precompiles that no clock can interrupt.
    #[must_use]
    pub fn lasting(self, length_ms: u64) -> Self {
        let length_ms = Some(length_ms);
        Self { length_ms, ..self }
    }

    /// Returns the gas for one call of a slow precompile.
    fn precompile_gas(self) -> u64 {
        let in_time = self.length_ms.map_or(u64::MAX, |length_ms| {
            (length_ms.saturating_mul(PRECOMPILE_GAS_PER_MS)).max(UNWATCHED_GAS)
        });
        in_time.min(self.limits.precompile_gas.value as u64)
    }

    fn is_over(self) -> bool {
        (self.is_over)()
    }
}

/// Returns why a block takes no further transaction. The first transaction runs even after the deadline.
pub fn used_up(limit: TimeLimit<'_>, logged: usize, has_begun: bool) -> Option<String> {
    match limit
        .limits
        .log_bytes
        .check(logged, "bytes of logs in a block")
    {
        Err(exceeded) => Some(exceeded.into()),
        Ok(()) => (has_begun && limit.is_over()).then(|| TOO_SLOW.to_owned()),
    }
}

/// Returns whether a transaction has so much gas that it needs [`limit_precompiles`].
pub fn may_exceed_precompile_gas(limit: TimeLimit<'_>, gas: u64) -> bool {
    gas > limit.precompile_gas()
}

/// Returns the bytes of EVM memory that one transaction may use.
pub fn transaction_memory_bytes(limit: TimeLimit<'_>) -> u64 {
    limit.limits.transaction_memory_bytes.value as u64
}

/// A flag that is set when a limit stops a transaction.
#[derive(Clone, Debug, Default)]
pub struct StopFlag(Arc<Watched>);

/// The state of the running transaction.
#[derive(Debug, Default)]
struct Watched {
    is_stopped: AtomicBool,
    /// The limit that stopped it, unless that is the time.
    exceeded: Mutex<Option<Exceeded>>,
    log_bytes: AtomicUsize,
}

impl StopFlag {
    fn set(&self) {
        self.0.is_stopped.store(true, Ordering::Relaxed);
    }

    fn exceed(&self, exceeded: Exceeded) {
        self.0.exceeded.lock().get_or_insert(exceeded);
        self.set();
    }

    fn get(&self) -> bool {
        self.0.is_stopped.load(Ordering::Relaxed)
    }

    /// Returns whether the last transaction was stopped, and by which limit other than the time. Resets the state for
    /// the next one.
    pub fn take(&self) -> (bool, Option<Exceeded>) {
        self.0.log_bytes.store(0, Ordering::Relaxed);
        let is_stopped = self.0.is_stopped.swap(false, Ordering::Relaxed);
        (is_stopped, self.0.exceeded.lock().take())
    }
}

/// An inspector that stops the interpreter when the time is over.
#[derive(Debug)]
pub struct TimeLimitInspector<'a> {
    limit: Option<TimeLimit<'a>>,
    stopped: StopFlag,
    steps: u32,
    gas: u64,
    /// Whether the memory limit is that of this module, and not a rule of the chain.
    limits_memory: bool,
}

impl<'a> TimeLimitInspector<'a> {
    /// Creates an inspector that sets `stopped` when it ends a transaction.
    pub fn new(limit: Option<TimeLimit<'a>>, limits_memory: bool, stopped: StopFlag) -> Self {
        Self {
            limit,
            stopped,
            steps: 0,
            gas: 0,
            limits_memory,
        }
    }

    /// Stops the transaction. The block must not contain it, because other nodes execute it without limits.
    fn stop<C: ContextTr>(&self, context: &mut C) {
        self.stopped.set();
        if context.error().is_ok() {
            *context.error() = Err(ContextError::Custom("limit exceeded".into()));
        }
    }

    fn limits(&self) -> &'a NodeLimits {
        self.limit.map_or(&DEFAULT, |limit| limit.limits)
    }

    /// Returns whether a transaction with this gas limit can exceed the time limit.
    pub fn is_needed(limit: Option<TimeLimit<'_>>, gas_limit: u64) -> bool {
        limit.is_some() && gas_limit > UNWATCHED_GAS
    }
}

impl<C: ContextTr<Journal: JournalExt>> Inspector<C> for TimeLimitInspector<'_> {
    fn step(&mut self, interpreter: &mut Interpreter, context: &mut C) {
        self.steps = self.steps.wrapping_add(1);
        let gas = interpreter.gas.remaining();
        if self.steps.is_multiple_of(STEPS_PER_CHECK) || self.gas.abs_diff(gas) > GAS_PER_CHECK {
            self.gas = gas;
            let changes = self.limits().changes;
            if context.journal_ref().journal().len() > changes.value {
                self.stopped.exceed(changes.reached(CHANGES));
            } else if self.limit.is_some_and(TimeLimit::is_over) {
                self.stopped.set();
            }
        }
        if self.stopped.get() {
            self.stop(context);
            interpreter.bytecode.action().take();
            interpreter.bytecode.reset_action();
            interpreter.halt_fatal();
        }
    }

    fn log(&mut self, context: &mut C, log: Log) {
        let (count, bytes) = (&self.stopped.0.log_bytes, log_bytes(&log));
        let bytes = count.fetch_add(bytes, Ordering::Relaxed) + bytes;
        if let Err(exceeded) = self.limits().log_bytes.check(bytes, "bytes of logs") {
            self.stopped.exceed(exceeded);
            self.stop(context);
        }
    }

    /// No instruction follows a precompile that the transaction itself calls.
    fn call_end(&mut self, context: &mut C, _: &CallInputs, outcome: &mut CallOutcome) {
        if outcome.was_precompile_called && self.limit.is_some_and(TimeLimit::is_over) {
            self.stop(context);
        }
    }

    fn step_end(&mut self, interpreter: &mut Interpreter, context: &mut C) {
        let action = interpreter.bytecode.action().as_ref();
        let is_limited = self.limits_memory
            && matches!(action, Some(InterpreterAction::Return(end)) if end.result == InstructionResult::MemoryLimitOOG);
        if is_limited && can_pay_memory(interpreter, self.limits()) {
            self.stopped
                .exceed(self.limits().transaction_memory_bytes.reached(MEMORY));
            self.stop(context);
        }
    }
}

/// Returns the gas for a frame's memory.
pub fn memory_gas(bytes: u64) -> u64 {
    let words = bytes / 32;
    3 * words + words * words / 512
}

/// Returns whether a frame has the gas for all the memory that is left. With less, it runs out of gas on the other
/// nodes, too.
fn can_pay_memory(interpreter: &Interpreter, limits: &NodeLimits) -> bool {
    let has = interpreter.memory.size() as u64;
    let outside = interpreter.memory.local_memory_offset();
    let most = limits
        .transaction_memory_bytes
        .value
        .saturating_sub(outside);
    interpreter.gas.remaining() >= memory_gas(most as u64).saturating_sub(memory_gas(has))
}

/// Returns the price of a precompile whose short input may ask for any amount of work; 0 for the others.
fn price(address: Address, input: &[u8], spec: SpecId) -> u64 {
    if address == BLAKE2F {
        return input
            .first_chunk()
            .map_or(0, |rounds| u32::from_be_bytes(*rounds).into());
    }
    let mut price = 0;
    if address == MODEXP {
        let of_fork = if spec.is_enabled_in(SpecId::OSAKA) {
            modexp::osaka_gas_calc
        } else if spec.is_enabled_in(SpecId::BERLIN) {
            modexp::berlin_gas_calc
        } else {
            modexp::byzantium_gas_calc
        };
        // Without gas it only reads the lengths.
        let _ = modexp::run_inner::<_, false>(input, 0, 0, |base, exponent, modulus, high| {
            price = of_fork(base, exponent, modulus, high);
            u64::MAX
        });
    }
    price
}

/// Stops a transaction before a slow precompile spends more than its limit.
pub fn limit_precompiles(
    precompiles: &mut PrecompilesMap,
    spec: SpecId,
    limit: TimeLimit<'_>,
    stopped: &StopFlag,
) {
    let (most, limit) = (limit.precompile_gas(), limit.limits.precompile_gas);
    let exceeded = move || {
        let what = "units of gas for one call of a precompile";
        if most == limit.value as u64 {
            return limit.reached(what);
        }
        Exceeded::new(format!(
            "too many {what}: {most} fit into the time of a block; raise `cluster.write_timeout_ms`, for up to {limit}"
        ))
    };
    for address in SLOW_PRECOMPILES {
        let stopped = stopped.clone();
        precompiles.map_precompile(&address, move |real| {
            let id = real.precompile_id().clone();
            DynPrecompile::new(id, move |mut input: PrecompileInput<'_>| {
                // A call that cannot pay fails at once, as on the other nodes.
                if input.gas <= most || price(address, input.data, spec) > input.gas {
                    return real.call(input);
                }
                input.gas = most;
                let output = real.call(input)?;
                if output.status.halt_reason() == Some(&PrecompileHalt::OutOfGas) {
                    stopped.exceed(exceeded());
                    return Err(PrecompileError::Fatal("limit exceeded".to_owned()));
                }
                Ok(output)
            })
        });
    }
}
