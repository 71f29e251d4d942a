//! Implements `eth_estimateGas` after geth's `eth/gasestimator`.

use super::{
    CallContext, CallError, LaterBlocks, WithConsole, executor::CallExecutor,
    inner_failures::InnerFailures,
};
use alloy::{
    eips::eip4844::DATA_GAS_PER_BLOB,
    primitives::{TxKind, U256},
    rpc::types::{BlockOverrides, TransactionRequest, state::StateOverride},
};
use praline_chain_core::{evm::intrinsic::transfer_gas, rejection::Rejection};
use revm::context::result::{ExecutionResult, HaltReason};

/// The stipend of a call with value (Yellow Paper, `G_callstipend`).
const CALL_STIPEND: u64 = 2_300;
/// The accepted error of an estimate, in thousandths (geth's `estimateGasErrorRatio` = 0.015).
const TOLERANCE_PERMILLE: u128 = 15;

/// How close an estimate is to the least gas that is enough.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Precision {
    /// Up to 1.5 % more, as in geth.
    Tolerant,
    /// The gas that the call spends, if that is enough, and otherwise up to 1.5 % more.
    SpentFirst,
    /// The least gas.
    Exact,
}

/// Returns the least gas with which a call succeeds, or up to 1.5 % more.
///
/// As in geth, the first run has the highest possible gas, and a binary search above the used gas follows. Unlike
/// there, gas with which an inner call fails that did not fail in the first run is too little, even if it is caught.
///
/// The result also covers the `later` blocks in which the transaction may be mined. A contract that
/// accrues interest, for example, needs more gas a second later.
pub fn estimate_gas(
    precision: Precision,
    context: &CallContext<'_>,
    request: &TransactionRequest,
    (state, block): (Option<&StateOverride>, Option<&BlockOverrides>),
    later: Option<LaterBlocks<'_>>,
    record_console: bool,
) -> WithConsole<Result<u64, CallError>> {
    let executor_in = |block: Option<&BlockOverrides>| {
        let mut executor = CallExecutor::new(context, request, state, block)?;
        executor.imitate_transaction(context, request, block)?;
        Ok(executor)
    };
    WithConsole::record(executor_in(block), record_console, |executor| {
        let (mut gas, first_run) = search(precision, context, request, executor)?;

        let missing = later.and_then(|later| later.chain.state().missing_facts());
        let later = later.filter(|_| missing.is_none_or(|missing| !missing.skips_refinements()));
        let later = later.filter(|later| first_run.reads_time || later.may_leave(&executor.rules));
        for block in later.map_or_else(Vec::new, |later| later.after(context.header, block)) {
            // A run that costs exactly the same has only other keys, which a fork need not fetch.
            if let Some(missing) = missing
                && let spent @ Some(_) = spent_gas(executor, gas)
                && missing.forget_slots_if(|| {
                    executor_in(Some(&block))
                        .is_ok_and(|mut later| spent_gas(&mut later, gas) == spent)
                })
            {
                continue;
            }

            let mut executor = executor_in(Some(&block))?;
            if matches!(succeeds(&mut executor, gas, Some(&first_run)), Ok(true)) {
                continue;
            }
            // No gas may help in that block, for example because a deadline has passed.
            if let Ok((needed, _)) = search(precision, context, request, &mut executor) {
                gas = gas.max(needed);
            }
        }
        Ok(gas)
    })
}

/// Returns the estimate for the executor's block, and what the run with the most gas has shown.
fn search(
    precision: Precision,
    context: &CallContext<'_>,
    request: &TransactionRequest,
    executor: &mut CallExecutor<'_>,
) -> Result<(u64, InnerFailures), CallError> {
    let rules = executor.rules;
    let transaction = &executor.transaction;
    let least = transfer_gas(
        &rules,
        transaction.caller,
        transaction.kind,
        transaction.value,
    );
    let highest = highest_gas(context, request, executor, least)?;
    let is_transfer = match executor.transaction.kind {
        TxKind::Call(to) => executor.transaction.data.is_empty() && !executor.has_code(to)?,
        TxKind::Create => false,
    };
    // The attempt is needed, because an access list or a new account costs more.
    if is_transfer && least <= highest && succeeds(executor, least, None)? {
        return Ok((least, InnerFailures::default()));
    }
    let Some((result, failures)) = with_intrinsic_gas(executor.run_watched(highest))? else {
        return Err(CallError::AllowanceExceeded(highest));
    };
    let gas = match result {
        ExecutionResult::Success { gas, .. } => gas,
        ExecutionResult::Halt {
            reason: HaltReason::OutOfGas(_),
            ..
        } => return Err(CallError::AllowanceExceeded(highest)),
        failed => return Err(executor.failure(failed, highest)),
    };
    let allowed = failures.has_inner_frames().then_some(&failures);
    let peak = gas.total_gas_spent().max(gas.tx_gas_used());
    // What a new account costs is exact, too (EIP-8037).
    let tries_peak = precision != Precision::Tolerant || (is_transfer && rules.has_state_gas());
    // Ethereum's cap and the block's limit may be off here, but a failing inner call that burns all
    // gas is no reason to exceed them.
    let cap = rules.gas_caps().transaction.min(executor.block_gas_limit());
    let fits_cap = highest > cap && peak > cap / 2 && succeeds(executor, cap, allowed)?;
    let highest = if fits_cap { cap } else { highest };
    if tries_peak && peak <= highest && succeeds(executor, peak, allowed)? {
        return Ok((peak, failures));
    }
    // The call fails with `low` and succeeds with `high`.
    let mut low = gas.tx_gas_used().saturating_sub(1);
    let mut high = highest;
    let optimistic = peak.saturating_add(CALL_STIPEND).saturating_mul(64) / 63;
    if optimistic < high {
        if succeeds(executor, optimistic, allowed)? {
            high = optimistic;
        } else {
            low = optimistic;
        }
    }
    let is_close: fn(u64, u64) -> bool = match precision {
        Precision::Exact => |_, _| false,
        Precision::Tolerant | Precision::SpentFirst => close_enough,
    };
    let gas = bisect(low, high, is_close, |gas| succeeds(executor, gas, allowed))?;
    Ok((gas, failures))
}

/// Returns the least gas that is enough, where `low` is not and `high` is, as soon as the two are close.
pub(crate) fn bisect<E>(
    mut low: u64,
    mut high: u64,
    is_close: fn(u64, u64) -> bool,
    mut is_enough: impl FnMut(u64) -> Result<bool, E>,
) -> Result<u64, E> {
    while low + 1 < high && !is_close(low, high) {
        // Most calls need little more than they used, so the search favours the low side.
        let middle = (low + (high - low) / 2).min(low.saturating_mul(2).max(low + 1));
        if is_enough(middle)? {
            high = middle;
        } else {
            low = middle;
        }
    }
    Ok(high)
}

/// Returns the lowest of these limits: the gas limit of the call or the block, the fork's limit for a transaction, what
/// the sender can pay at the given price, and the gas cap. As in geth, a gas limit below `least` is ignored.
fn highest_gas(
    context: &CallContext<'_>,
    request: &TransactionRequest,
    executor: &mut CallExecutor<'_>,
    least: u64,
) -> Result<u64, CallError> {
    let spec = context.spec;
    let asked = request.gas.filter(|gas| *gas >= least);
    let asked = asked.unwrap_or_else(|| spec.gas_in_block(executor.block_gas_limit()));
    let mut highest = asked.min(spec.gas_caps(&executor.rules).transaction);
    if executor.is_fee_credited() {
        return Ok(highest.min(context.gas_cap));
    }
    let transaction = &executor.transaction;
    let (caller, value, price) = (transaction.caller, transaction.value, transaction.gas_price);
    let blobs = U256::from(transaction.blob_hashes.len())
        * U256::from(DATA_GAS_PER_BLOB)
        * U256::from(transaction.max_fee_per_blob_gas);
    let balance = executor.balance()?;
    let too_poor = || CallError::Rejected(Rejection::InsufficientFundsForTransfer(caller));
    let left = balance.checked_sub(value).ok_or_else(too_poor)?;
    if price > 0 {
        if left.is_zero() {
            return Err(too_poor());
        }
        let left = left.checked_sub(blobs).ok_or_else(|| {
            let want = value.saturating_add(blobs);
            CallError::Rejected(super::request::insufficient_funds(caller, balance, want))
        })?;
        let affordable = left / U256::from(price);
        highest = highest.min(affordable.saturating_to());
    }
    Ok(highest.min(context.gas_cap))
}

/// Returns the result of a run, or `None` if its gas did not cover the intrinsic gas.
fn with_intrinsic_gas<T>(run: Result<T, CallError>) -> Result<Option<T>, CallError> {
    match run {
        Ok(result) => Ok(Some(result)),
        Err(CallError::Rejected(
            Rejection::IntrinsicGasTooLow { .. } | Rejection::FloorDataGas { .. },
        )) => Ok(None),
        Err(error) => Err(error),
    }
}

/// Returns whether the call succeeds with `gas`. `allowed`: the inner failures that it may have, if it makes calls.
fn succeeds(
    executor: &mut CallExecutor<'_>,
    gas: u64,
    allowed: Option<&InnerFailures>,
) -> Result<bool, CallError> {
    let run = match allowed {
        None => executor.run(gas).map(|result| result.is_success()),
        Some(allowed) => executor
            .run_watched(gas)
            .map(|(result, failures)| result.is_success() && failures.is_within(allowed)),
    };
    Ok(with_intrinsic_gas(run)? == Some(true))
}

/// Returns the gas that a run spends, if it succeeds.
fn spent_gas(executor: &mut CallExecutor<'_>, limit: u64) -> Option<u64> {
    match executor.run(limit) {
        Ok(ExecutionResult::Success { gas, .. }) => Some(gas.total_gas_spent()),
        _ => None,
    }
}

fn close_enough(low: u64, high: u64) -> bool {
    u128::from(high - low) * 1000 < u128::from(high) * TOLERANCE_PERMILLE
}
