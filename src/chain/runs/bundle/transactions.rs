//! Implements `eth_callBundle` (Flashbots): simulates signed transactions in one block, and computes what the block's
//! author earns.

use super::Failures;
use crate::{
    call::{
        CallContext, CallError,
        halt::{LastStep, halt_message},
        reason::{revert_bytes, revert_reason},
        request::{Limits, refusal},
    },
    cancel::cancellable,
    database::{AnyInspector, StateDatabase},
    trace::{TraceError, TraceLimits},
};
use alloy::{
    consensus::Transaction as _,
    primitives::{Address, B256, Bytes, Keccak256, U256},
};
use alloy_evm::{Evm as _, FromRecoveredTx as _, eth::EthEvmBuilder};
use praline_chain_core::{
    evm::{
        console::{self, ConsoleRecorder},
        environment::block_environment,
        overlay_database::DatabaseError,
    },
    rejection::Rejection,
    transaction::SignedTransaction,
};
use revm::{
    Database as _, DatabaseCommit as _,
    context::{
        Cfg as _, TxEnv,
        result::{EVMError, ExecutionResult, InvalidTransaction},
    },
};

/// The result of one transaction of a bundle.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BundleTransactionResult {
    /// The hash of the transaction.
    pub hash: B256,
    /// The sender.
    pub from: Address,
    /// The recipient; `None` for a creation.
    pub to: Option<Address>,
    /// The growth of the author's balance, wei.
    pub author_gain: U256,
    /// The part of it that is tips, wei.
    pub tips: U256,
    /// The tip per gas, wei.
    pub tip: u128,
    /// The gas used.
    pub gas_used: u64,
    /// The returned bytes, or the reason of the failure with the reverted bytes.
    pub outcome: Result<Bytes, (Option<String>, Bytes)>,
}

/// The result of a bundle.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BundleResult {
    /// The results of its transactions.
    pub results: Vec<BundleTransactionResult>,
    /// The Keccak-256 hash of the transactions' hashes.
    pub hash: B256,
}

/// Runs the transactions in the block of `context`. An invalid transaction fails the whole bundle.
///
/// `failures` receives the transactions that fail.
pub fn call_bundle(
    context: &CallContext<'_>,
    transactions: &[SignedTransaction],
    limits: TraceLimits<'_>,
    failures: &mut Failures,
) -> Result<BundleResult, TraceError> {
    let mut environment = block_environment(context.spec, context.chain_id, context.header);
    let memory = &mut environment.cfg_env.memory_limit;
    *memory = (context.cancel.limits().call_memory_bytes.value as u64).min(*memory);
    let author = environment.block_env.beneficiary;
    let base_fee = environment.block_env.basefee;
    let bounds = Limits {
        base_fee,
        initcode_size: environment.cfg_env.max_initcode_size(),
    };
    let database = StateDatabase::new(context.state, context.block_hash, context.cancel);
    let l2 = context.spec.forks.l2();
    let mut printed = ConsoleRecorder::default();
    let recorder: AnyInspector<'_, '_> = &mut printed;
    let evm = EthEvmBuilder::new(database, environment).inspector(recorder);
    let mut evm = cancellable(l2.prepare(evm.build()), false);
    let balance = |database: &mut StateDatabase<'_>| -> Result<U256, TraceError> {
        let account = database.basic(author);
        let account = account.map_err(|error| TraceError::State(error.0))?;
        Ok(account.map_or(U256::ZERO, |account| account.balance))
    };
    let mut before = balance(evm.db_mut())?;
    let mut hasher = Keccak256::new();
    let (mut results, mut bytes) = (Vec::with_capacity(transactions.len()), 0);
    for transaction in transactions {
        limits.stopwatch.restart();
        let envelope = &transaction.envelope;
        hasher.update(envelope.hash());
        let run = TxEnv::from_recovered_tx(envelope, transaction.sender);
        let outcome = l2.transact(&mut evm, transaction, run.clone());
        let (outcome, _) = outcome.map_err(|error| failed(error, &run, bounds))?;
        if limits.stopwatch.is_over() {
            return Err(TraceError::Timeout);
        }
        if console::is_touched(&outcome.state) {
            // An inspector slows a run down, so only one that may print is repeated with it.
            evm.set_inspector_enabled(true);
            let _ = evm.transact(l2.priced(run.clone(), base_fee));
            evm.set_inspector_enabled(false);
        }
        failures.note(evm.block(), &run, &outcome);
        evm.db_mut().commit(outcome.state);
        limits.check_state(evm.db_mut())?;
        let now = balance(evm.db_mut())?;
        let gas_used = outcome.result.tx_gas_used();
        let tip = l2.tip(envelope, base_fee);
        let outcome = outcome_of(outcome.result);
        bytes += 512
            + match &outcome {
                Ok(output) => 2 * output.len(),
                Err((_, data)) => revert_bytes(data),
            };
        limits.check(bytes)?;
        results.push(BundleTransactionResult {
            hash: *envelope.hash(),
            from: transaction.sender,
            to: envelope.to(),
            author_gain: now.saturating_sub(before),
            tips: U256::from(tip) * U256::from(gas_used),
            tip,
            gas_used,
            outcome,
        });
        before = now;
    }
    drop(evm);
    failures.console = printed;
    Ok(BundleResult {
        results,
        hash: hasher.finalize(),
    })
}

/// Converts the EVM's error for an invalid transaction.
fn failed(error: EVMError<DatabaseError>, run: &TxEnv, bounds: Limits) -> TraceError {
    match error {
        EVMError::Database(error) => TraceError::State(error.0),
        EVMError::Transaction(InvalidTransaction::NonceTooLow { tx, state }) => {
            let rejection = Rejection::NonceTooLow {
                next: state,
                got: tx,
            };
            TraceError::Call(CallError::Rejected(rejection))
        }
        EVMError::Transaction(error) => TraceError::Call(refusal(error, run, bounds)),
        other => TraceError::Execution(other.to_string()),
    }
}

fn outcome_of(result: ExecutionResult) -> Result<Bytes, (Option<String>, Bytes)> {
    match result {
        ExecutionResult::Success { output, .. } => Ok(output.into_data()),
        ExecutionResult::Revert { output, .. } => Err((revert_reason(&output), output)),
        ExecutionResult::Halt { reason, .. } => {
            let words = halt_message(&reason, LastStep::default());
            Err((Some(words), Bytes::new()))
        }
    }
}
