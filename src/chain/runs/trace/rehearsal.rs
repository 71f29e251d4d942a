//! Rehearses a hardfork: runs each transaction of a block under two sets of rules, and reports those whose outcome
//! differs.
//!
//! *Invariant.* Both runs begin with the state that the transaction had on its chain, so a failure does not affect
//! later transactions. All changes of the state count, apart from the fee. Gas alone, and the logs of transfers
//! (EIP-7708), do not.

mod effects;
mod frames;
#[cfg(test)]
mod tests;

pub use frames::Call;

use super::{
    TraceError, TraceLimits, TracedBlock,
    failure::describe_revert,
    mined::with_block,
    replay::{self, Replay},
};
use crate::call::{
    estimate::bisect,
    halt::{LastStep, halt_message},
};
use alloy::{
    consensus::{Header, Transaction as _},
    primitives::{Address, Bytes, Log, U256},
};
use alloy_evm::EvmEnv;
use effects::{AccountEffect, Balances};
use frames::Frames;
use praline_chain_core::{
    block::BlockRecord,
    evm::environment::block_environment,
    spec::{ChainSpec, GenesisSpec, Hardfork},
    state::StateError,
    transaction::SignedTransaction,
    view::View,
};
use revm::{
    context::{
        TxEnv,
        result::{EVMError, ExecutionResult, ResultAndState},
    },
    primitives::{eip7708::ETH_TRANSFER_LOG_ADDRESS, hardfork::SpecId},
};
use std::collections::BTreeMap;

/// The two sets of rules.
#[derive(Clone, Copy, Debug)]
pub struct Comparison {
    /// The rules before; `None`: those of the transaction's block.
    pub before: Option<Hardfork>,
    /// The rules after.
    pub after: Hardfork,
}

/// The end of a run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Ending {
    /// It succeeded.
    Success,
    /// It reverted, with this reason.
    Revert(String),
    /// The EVM halted, with geth's message.
    Halt(String),
    /// No block can have the transaction, for this reason.
    Invalid(String),
}

/// A transaction under one set of rules.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Outcome {
    /// How it ended.
    pub ending: Ending,
    /// The gas that it paid for.
    pub gas_used: u64,
}

/// What other rules do to a transaction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Change {
    /// It succeeded, and now it fails, or one of its calls does.
    Breaks {
        /// The transaction before.
        before: Outcome,
        /// The transaction after.
        after: Outcome,
        /// The first call that now fails, after its callers.
        calls: Vec<Call>,
        /// The least gas limit that mends it, if there is one.
        enough_gas: Option<u64>,
        /// The most gas for execution. A limit above it works through its reservoir (EIP-8037).
        execution_cap: u64,
    },
    /// It has another result, but nothing fails that succeeded.
    Differs {
        /// The transaction before.
        before: Outcome,
        /// The transaction after.
        after: Outcome,
        /// The first part that differs: `status`, `output`, `logs` or `state`.
        part: &'static str,
    },
    /// The chain lacks a part of the state that a run reads, for this reason.
    Unknown(String),
}

/// Rehearses the transactions of a block, and returns the changes with the indices of their transactions.
pub fn rehearse(
    view: &View,
    block: &BlockRecord,
    comparison: Comparison,
) -> Result<Vec<(usize, Change)>, TraceError> {
    if block.transactions.is_empty() {
        return Ok(Vec::new());
    }
    with_block(view, block, |traced| changes_of(traced, comparison))
}

/// Returns whether a failed transaction gets past its failure under `fork`: it succeeds, or reaches a value that a fork
/// of a network has not fetched.
pub fn gets_further_under(
    block: &TracedBlock<'_>,
    index: usize,
    fork: Hardfork,
    limits: TraceLimits<'_>,
) -> Result<bool, TraceError> {
    let (transaction, mut replay) = (block.transaction(index)?, Replay::new(block)?);
    replay.advance(block, index, limits)?;
    let (rules, gas) = (
        Rules::new(block, fork, fork),
        transaction.envelope.gas_limit(),
    );
    let run = or_lacking(Run::new(&mut replay, transaction, &rules, gas))?;
    Ok(run.ok().is_none_or(|run| run.is_success()))
}

fn changes_of(
    traced: &TracedBlock<'_>,
    comparison: Comparison,
) -> Result<Vec<(usize, Change)>, TraceError> {
    let own = traced.spec.rules(traced.header).fork;
    let first = comparison.before.unwrap_or(own);
    let rules = (
        Rules::new(traced, first, own),
        Rules::new(traced, comparison.after, first),
    );
    let mut changes = Vec::new();
    // A system call would report this as a failure of its own.
    let mut replay = match traced.state.account(Address::ZERO) {
        Err(error @ StateError::Unknown(_)) => Err(error.to_string()),
        _ => or_lacking(Replay::new(traced))?,
    };
    for (index, transaction) in traced.transactions.iter().enumerate() {
        let change = match &mut replay {
            Ok(replay) => or_lacking(compare(replay, transaction, &rules.0, &rules.1))?,
            Err(lacking) => Err(lacking.clone()),
        };
        let change = change.unwrap_or_else(|lacking| Some(Change::Unknown(lacking)));
        changes.extend(change.map(|change| (index, change)));
        if index + 1 < traced.transactions.len()
            && let Ok(running) = &mut replay
            && let Err(lacking) = or_lacking(running.run(transaction))?
        {
            replay = Err(lacking);
        }
    }
    Ok(changes)
}

/// Separates missing state, which affects single transactions only, from other errors.
fn or_lacking<T>(result: Result<T, TraceError>) -> Result<Result<T, String>, TraceError> {
    match result {
        Err(TraceError::State(error @ (StateError::Missing(_) | StateError::Unknown(_)))) => {
            Ok(Err(error.to_string()))
        }
        other => other.map(Ok),
    }
}

/// A block as it would be under a hardfork.
struct Rules {
    environment: EvmEnv<SpecId>,
    /// The highest gas limit that is tried.
    highest_gas: u64,
    execution_cap: u64,
}

impl Rules {
    /// Returns the block under `fork`. A cap on gas that is new since the fork `since` holds on every chain: it is one
    /// of the things to rehearse.
    fn new(block: &TracedBlock<'_>, fork: Hardfork, since: Hardfork) -> Self {
        let is_new = |other| since < other && other <= fork;
        // Without the accounts, whose copy would cost more than the block.
        let mut spec = ChainSpec {
            limits: block.spec.limits.clone(),
            dev: block.spec.dev.clone(),
            ..ChainSpec::dev(fork, 0, Vec::new(), U256::ZERO)
        };
        spec.limits.transaction_gas_limit |= is_new(Hardfork::Osaka) || is_new(Hardfork::Amsterdam);
        let mut header = Header {
            excess_blob_gas: block.header.excess_blob_gas.or(Some(0)),
            ..block.header.clone()
        };
        if fork >= Hardfork::Paris {
            header.difficulty = U256::ZERO;
        }
        let mut environment = block_environment(&spec, replay::chain_id(block), &header);
        environment.cfg_env.disable_block_gas_limit = true;
        let caps = spec.gas_caps(&spec.rules(&header));
        let block_gas = header.gas_limit.max(GenesisSpec::gas_limit_at(fork));
        Self {
            environment,
            highest_gas: spec
                .call_gas(block_gas)
                .min(spec.gas_in_block(block_gas))
                .min(caps.transaction),
            execution_cap: caps.execution,
        }
    }
}

/// What a run has done.
struct Run {
    outcome: Outcome,
    frames: Frames,
    output: Bytes,
    logs: Vec<Log>,
    /// The accounts that it changed.
    effects: BTreeMap<Address, AccountEffect>,
}

impl Run {
    fn new(
        replay: &mut Replay<'_>,
        transaction: &SignedTransaction,
        rules: &Rules,
        gas: u64,
    ) -> Result<Self, TraceError> {
        let mut environment = rules.environment.clone();
        // Whether a gas limit is enough must not depend on the sender's balance.
        environment.cfg_env.disable_balance_check = gas != transaction.envelope.gas_limit();
        let (spec, base_fee) = (environment.cfg_env.spec, environment.block_env.basefee);
        let change = |run: &mut TxEnv| {
            run.gas_limit = gas;
            // Its sender would have chosen an older type.
            if matches!(run.tx_type, 1 | 2) && !spec.is_enabled_in(SpecId::LONDON) {
                run.gas_price = transaction.envelope.effective_gas_price(Some(base_fee));
                run.gas_priority_fee = None;
                run.tx_type = u8::from(spec.is_enabled_in(SpecId::BERLIN));
            }
        };
        let mut inspector = (Frames::default(), Balances::default());
        let result = replay.transact_in(
            environment,
            transaction,
            &change,
            Some(&mut inspector),
            false,
        );
        let (frames, balances) = inspector;
        let mut run = Self {
            outcome: Outcome {
                ending: Ending::Success,
                gas_used: 0,
            },
            frames,
            output: Bytes::new(),
            logs: Vec::new(),
            effects: BTreeMap::new(),
        };
        match result {
            Ok(ResultAndState { result, state }) => {
                run.effects = effects::effects(&state, &balances, replay.parts().1)?;
                run.record(result);
            }
            Err(EVMError::Transaction(reason)) => {
                run.outcome.ending = Ending::Invalid(reason.to_string());
            }
            Err(error) => return Err(replay::failed(error)),
        }
        Ok(run)
    }

    fn record(&mut self, result: ExecutionResult) {
        self.outcome.gas_used = result.tx_gas_used();
        match result {
            ExecutionResult::Success { output, logs, .. } => {
                (self.output, self.logs) = (output.into_data(), logs);
                self.logs
                    .retain(|log| log.address != ETH_TRANSFER_LOG_ADDRESS);
            }
            ExecutionResult::Revert { output, .. } => {
                self.outcome.ending = Ending::Revert(describe_revert(&output));
                self.output = output;
            }
            ExecutionResult::Halt { reason, .. } => {
                self.outcome.ending = Ending::Halt(halt_message(&reason, LastStep::default()));
            }
        }
    }

    fn is_success(&self) -> bool {
        self.outcome.ending == Ending::Success
    }

    /// Returns whether something fails here that does not fail in the other run, which succeeded.
    fn is_worse_than(&self, other: &Self) -> bool {
        !self.is_success() || self.frames.new_failure(&other.frames).is_some()
    }
}

fn compare(
    replay: &mut Replay<'_>,
    transaction: &SignedTransaction,
    first: &Rules,
    second: &Rules,
) -> Result<Option<Change>, TraceError> {
    let gas = transaction.envelope.gas_limit();
    let before = Run::new(replay, transaction, first, gas)?;
    let after = Run::new(replay, transaction, second, gas)?;
    if before.is_success() && after.is_worse_than(&before) {
        let calls = after.frames.new_failure(&before.frames);
        return Ok(Some(Change::Breaks {
            calls: calls.unwrap_or_else(|| vec![never_begun(transaction, &before, &after)]),
            enough_gas: enough_gas(replay, transaction, second, &before)?,
            execution_cap: second.execution_cap,
            before: before.outcome,
            after: after.outcome,
        }));
    }
    let parts = [
        ("status", before.outcome.ending == after.outcome.ending),
        ("output", before.output == after.output),
        ("logs", before.logs == after.logs),
        ("state", before.effects == after.effects),
    ];
    let part = parts.into_iter().find(|(_, is_same)| !is_same);
    Ok(part.map(|(part, _)| Change::Differs {
        before: before.outcome,
        after: after.outcome,
        part,
    }))
}

/// Returns the call of a transaction that is invalid, or whose gas runs out before its first frame (EIP-2780).
fn never_begun(transaction: &SignedTransaction, before: &Run, after: &Run) -> Call {
    Call {
        gas: transaction.envelope.gas_limit(),
        is_out_of_gas: matches!(after.outcome.ending, Ending::Halt(_)),
        ..before.frames.outermost()
    }
}

/// Returns the least gas limit with which nothing fails that did not fail before.
fn enough_gas(
    replay: &mut Replay<'_>,
    transaction: &SignedTransaction,
    rules: &Rules,
    before: &Run,
) -> Result<Option<u64>, TraceError> {
    let best = Run::new(replay, transaction, rules, rules.highest_gas)?;
    if best.is_worse_than(before) {
        return Ok(None);
    }
    let too_little = best.outcome.gas_used.saturating_sub(1);
    let is_enough = |gas| match or_lacking(Run::new(replay, transaction, rules, gas))? {
        Ok(run) => Ok(!run.is_worse_than(before)),
        // This run took another path than the run with the most gas.
        Err(_) => Ok(false),
    };
    bisect(too_little, rules.highest_gas, |_, _| false, is_enough).map(Some)
}
