//! Replays a block, one transaction after the other.
//!
//! Imported blocks have the rules of `evm/strict.rs`, but a stored block does not say whether it was imported. Where
//! EIP-1283 or EIP-7610 is possible, the rule applies if the transaction's receipt differs from a trial run without it.
//! CREATE and CREATE2 run without EIP-7610: an old state cannot tell which addresses have storage.

use super::{
    super::{
        cancel::cancellable,
        database::{AnyInspector, StateDatabase},
    },
    TraceError, TracedBlock,
    kept::{BLOCK_BYTES_MAX, KeptReplay},
    limits::{LimitedInspector, RecordedSize, TraceLimits},
};
use alloy::eips::eip4788::BEACON_ROOTS_ADDRESS;
use alloy::{
    consensus::{Transaction as _, TxReceipt as _},
    primitives::{Address, U256},
};
use alloy_evm::{
    Evm as _, EvmEnv, FromRecoveredTx as _,
    block::SystemCaller,
    eth::{
        EthEvmBuilder, EthEvmContext,
        dao_fork::{DAO_HARDFORK_ACCOUNTS, DAO_HARDFORK_BENEFICIARY},
    },
};
use praline_chain_core::evm::system_calls::is_mocked;
use praline_chain_core::{
    Chain,
    block::ReceiptRecord,
    evm::{
        ecrecover::{self, Signatures},
        environment::block_environment,
        overlay_database::DatabaseError,
        strict,
    },
    l2::L2Rules,
    spec::{ForkRules, Hardfork},
    transaction::SignedTransaction,
};
use praline_types::memory::BUDGET;
use revm::{
    Database as _, DatabaseCommit as _, Inspector,
    context::{
        TxEnv,
        result::{EVMError, ResultAndState},
    },
    inspector::NoOpInspector,
    primitives::hardfork::SpecId,
    state::AccountInfo,
};
use std::sync::Arc;

/// The replay of a block: its environment, and the state after the transactions so far.
pub(super) struct Replay<'a> {
    environment: EvmEnv<SpecId>,
    database: StateDatabase<'a>,
    signatures: Signatures,
    l2: L2Rules,
    /// The receipts from the next transaction on.
    receipts: &'a [ReceiptRecord],
    /// Whether the block has EIP-1283 if it was imported.
    may_have_net_gas: bool,
    /// The number of logs so far, which is the index in the block of the next one.
    pub(super) logs: u64,
}

impl<'a> Replay<'a> {
    /// Begins a replay, up to the block's first transaction.
    pub(super) fn new(block: &TracedBlock<'a>) -> Result<Self, TraceError> {
        let rules = block.spec.rules(block.header);
        let chain_id = chain_id(block);
        let environment = block_environment(block.spec, chain_id, block.header);
        let mut database = StateDatabase::new(block.state, block.block_hash, block.cancel);
        database.keep_empty(!rules.is_active(Hardfork::SpuriousDragon));
        if rules.is_dao_fork {
            apply_dao_fork(&mut database)?;
        }
        let mut replay = Self {
            environment,
            database,
            signatures: block.signatures.clone(),
            l2: block.spec.forks.l2(),
            receipts: block.receipts,
            may_have_net_gas: strict::has_net_gas(block.spec, &rules),
            logs: 0,
        };
        replay.begin(block, rules)?;
        Ok(replay)
    }

    /// Runs the system calls before the transactions.
    fn begin(&mut self, block: &TracedBlock<'_>, rules: ForkRules) -> Result<(), TraceError> {
        let fresh = self.database.fresh();
        let mut database = std::mem::replace(&mut self.database, fresh);
        // Only forks have non-zero beacon roots, and there the system calls never write zero.
        let root = block.header.parent_beacon_block_root;
        database.overwrite(root.is_some_and(|root| !root.is_zero()));
        let skips_root = root.is_some()
            && block.spec.local.habits_in_force.skips_mocked_system_calls
            && read(&mut database, BEACON_ROOTS_ADDRESS)?
                .is_some_and(|account| is_mocked(BEACON_ROOTS_ADDRESS, account.code_hash));
        let none: AnyInspector<'_, 'a> = &mut NoOpInspector;
        let evm = EthEvmBuilder::new(database, self.environment.clone()).inspector(none);
        let mut evm = self.l2.prepare(evm.build());
        let mut caller = SystemCaller::new(rules);
        let outcome = if skips_root {
            caller.apply_blockhashes_contract_call(block.header.parent_hash, &mut evm)
        } else {
            caller.apply_pre_execution_changes(block.header, &mut evm)
        };
        self.database = evm.into_inner().ctx.journaled_state.database;
        self.database.overwrite(false);
        outcome.map_err(|error| TraceError::Execution(error.to_string()))
    }

    /// Brings a new replay to the transaction `index`.
    pub(super) fn advance(
        &mut self,
        block: &TracedBlock<'_>,
        index: usize,
        limits: TraceLimits<'_>,
    ) -> Result<(), TraceError> {
        let kept = limits
            .memory
            .and_then(|memory| memory.kept.borrow().clone());
        let done = match kept.filter(|(kept, _)| block.hash == Some(kept.hash)) {
            Some((kept, chain)) => self.advance_kept((&kept, &chain), block, index, limits)?,
            None => 0,
        };
        self.run_all(&block.transactions[done..index], limits)
    }

    /// Skips the transactions before `index` that a kept replay has, and adds the others to it while that is possible.
    /// Returns the number of transactions that are done.
    fn advance_kept(
        &mut self,
        (kept, chain): (&KeptReplay, &Chain),
        block: &TracedBlock<'_>,
        index: usize,
        limits: TraceLimits<'_>,
    ) -> Result<usize, TraceError> {
        let mut logs = kept.logs.lock();
        // The wait for another request is no part of a transaction's time.
        limits.stopwatch.restart();
        let mut done = index.min(logs.len().saturating_sub(1));
        if let Some(before) = logs.get(done) {
            self.database.continue_from(&kept.timeline, done);
            (self.logs, self.receipts) = (*before, self.receipts.get(done..).unwrap_or_default());
        }
        loop {
            if done == logs.len() {
                let bytes = kept.timeline.read().bytes + self.database.memory_bytes();
                if bytes > BUDGET.cache_bytes(BLOCK_BYTES_MAX)
                    || chain.state().has_guessed()
                    || block.cancel.is_cancelled()
                {
                    return Ok(done);
                }
                self.database.record(&kept.timeline, done);
                logs.push(self.logs);
            }
            if done == index {
                return Ok(done);
            }
            self.run_all(&block.transactions[done..=done], limits)?;
            done += 1;
        }
    }

    /// Executes the next transactions.
    pub(super) fn run_all(
        &mut self,
        transactions: &[Arc<SignedTransaction>],
        limits: TraceLimits<'_>,
    ) -> Result<(), TraceError> {
        for transaction in transactions {
            if limits.stopwatch.is_over() {
                return Err(TraceError::Timeout);
            }
            limits.stopwatch.restart();
            self.run(transaction)?;
            limits.check_state(&self.database)?;
        }
        Ok(())
    }

    /// Executes a transaction and applies its changes.
    pub(super) fn run(&mut self, transaction: &SignedTransaction) -> Result<(), TraceError> {
        let outcome = self.execute(transaction, None);
        self.commit(outcome.map_err(failed)?);
        Ok(())
    }

    /// Executes a transaction, and returns its changes without applying them.
    pub(super) fn outcome_of(
        &mut self,
        transaction: &SignedTransaction,
        limits: TraceLimits<'_>,
    ) -> Result<ResultAndState, TraceError> {
        limits.check_state(&self.database)?;
        self.execute(transaction, None).map_err(failed)
    }

    /// Executes a transaction with an inspector, and returns its changes without applying them.
    pub(super) fn inspect<'w, T>(
        &mut self,
        transaction: &SignedTransaction,
        mut inspector: LimitedInspector<'w, T>,
    ) -> Result<(ResultAndState, LimitedInspector<'w, T>), TraceError>
    where
        T: RecordedSize + Inspector<EthEvmContext<StateDatabase<'a>>>,
    {
        let outcome = self.execute(transaction, Some(&mut inspector));
        if let Some(error) = inspector.error() {
            return Err(error);
        }
        inspector.limits.check_state(&self.database)?;
        Ok((outcome.map_err(failed)?, inspector))
    }

    /// Runs the next transaction with the rules that its receipt shows.
    fn execute(
        &mut self,
        transaction: &SignedTransaction,
        inspector: Option<AnyInspector<'_, 'a>>,
    ) -> Result<ResultAndState, EVMError<DatabaseError>> {
        let has_net_gas = self.may_have_net_gas && self.contradicts_receipt(transaction, false);
        let collision = self.collision(transaction, has_net_gas);
        if let Some((address, mut account)) = collision.clone() {
            // revm reports a collision for an account with a nonce. No code runs that could see this one.
            account.nonce = 1;
            self.database.override_account(address, account);
        }
        let mut outcome = self.transact(transaction, inspector, has_net_gas);
        if let Some((address, account)) = collision {
            if let Ok(outcome) = &mut outcome
                && let Some(loaded) = outcome.state.get_mut(&address)
            {
                loaded.info.nonce = account.nonce;
            }
            self.database.override_account(address, account);
        }
        outcome
    }

    /// Returns the account with which the next transaction's own creation collided (EIP-7610).
    fn collision(
        &mut self,
        transaction: &SignedTransaction,
        has_net_gas: bool,
    ) -> Option<(Address, AccountInfo)> {
        let envelope = &transaction.envelope;
        let record = self.receipts.first()?;
        let has_succeeded = record.receipt.status_or_post_state().as_eip658() == Some(true);
        // A collision fails and takes all gas.
        if !envelope.is_create() || has_succeeded || record.gas_used != envelope.gas_limit() {
            return None;
        }
        let address = transaction.sender.create(envelope.nonce());
        // The run itself reports a failed read.
        let account = self.database.basic(address).ok()??;
        self.contradicts_receipt(transaction, has_net_gas)
            .then_some((address, account))
    }

    /// Returns whether a trial run of the next transaction differs from its receipt in gas or status.
    fn contradicts_receipt(&mut self, transaction: &SignedTransaction, has_net_gas: bool) -> bool {
        let Some(record) = self.receipts.first() else {
            return false;
        };
        // Receipts before Byzantium have no status.
        let status = record.receipt.status_or_post_state().as_eip658();
        let outcome = self.transact(transaction, None, has_net_gas);
        outcome.is_ok_and(|ResultAndState { result, .. }| {
            result.tx_gas_used() != record.gas_used || status == Some(!result.is_success())
        })
    }

    fn transact(
        &mut self,
        transaction: &SignedTransaction,
        inspector: Option<AnyInspector<'_, 'a>>,
        has_net_gas: bool,
    ) -> Result<ResultAndState, EVMError<DatabaseError>> {
        let environment = self.environment.clone();
        self.transact_in(environment, transaction, &|_| {}, inspector, has_net_gas)
    }

    /// Runs a transaction in any environment and with other fields, without applying its changes.
    pub(super) fn transact_in(
        &mut self,
        environment: EvmEnv<SpecId>,
        transaction: &SignedTransaction,
        change: &dyn Fn(&mut TxEnv),
        inspector: Option<AnyInspector<'_, 'a>>,
        has_net_gas: bool,
    ) -> Result<ResultAndState, EVMError<DatabaseError>> {
        let (inspect, mut none) = (inspector.is_some(), NoOpInspector);
        let inspector: AnyInspector<'_, 'a> = match inspector {
            Some(inspector) => inspector,
            None => &mut none,
        };
        // The EVM owns its database during the run.
        let fresh = self.database.fresh();
        let database = std::mem::replace(&mut self.database, fresh);
        let evm = EthEvmBuilder::new(database, environment).inspector(inspector);
        let mut evm = self.l2.prepare(evm.build());
        if has_net_gas {
            evm = strict::with_net_gas(evm);
        }
        let mut evm = cancellable(evm, inspect);
        ecrecover::impersonate(evm.precompiles_mut(), &self.signatures);
        let mut run = transaction_environment(transaction);
        change(&mut run);
        let signed = transaction.envelope.authorization_list();
        ecrecover::impersonate_authorities(&mut run, signed, &self.signatures);
        let outcome = self.l2.transact(&mut evm, transaction, run);
        let outcome = outcome.map(|(outcome, _)| outcome);
        let evm = evm.into_inner();
        self.database = evm.ctx.journaled_state.database;
        outcome
    }

    /// Applies the changes of a transaction.
    pub(super) fn commit(&mut self, outcome: ResultAndState) {
        self.logs += outcome.result.logs().len() as u64;
        self.receipts = self.receipts.get(1..).unwrap_or_default();
        self.database.commit(outcome.state);
    }

    /// Returns the environment, and the state with all applied changes.
    pub(super) fn parts(&mut self) -> (&EvmEnv<SpecId>, &mut StateDatabase<'a>) {
        (&self.environment, &mut self.database)
    }

    /// Returns the state, for calls on top of it.
    pub(super) fn into_database(self) -> StateDatabase<'a> {
        self.database
    }
}

/// Returns the state after a block's first `count` transactions.
pub(crate) fn replay_to<'a>(
    block: &TracedBlock<'a>,
    count: usize,
    limits: TraceLimits<'_>,
) -> Result<StateDatabase<'a>, TraceError> {
    limits.stopwatch.restart();
    let mut replay = Replay::new(block)?;
    replay.advance(block, count.min(block.transactions.len()), limits)?;
    Ok(replay.into_database())
}

/// Applies the DAO fork's state change (EIP-779), as `dao` does when blocks are executed.
fn apply_dao_fork(database: &mut StateDatabase<'_>) -> Result<(), TraceError> {
    let mut drained = U256::ZERO;
    for address in DAO_HARDFORK_ACCOUNTS {
        if let Some(mut account) = read(database, address)? {
            drained = drained.saturating_add(account.balance);
            account.balance = U256::ZERO;
            database.override_account(address, account);
        }
    }
    let mut beneficiary = read(database, DAO_HARDFORK_BENEFICIARY)?.unwrap_or_default();
    beneficiary.balance = beneficiary.balance.saturating_add(drained);
    database.override_account(DAO_HARDFORK_BENEFICIARY, beneficiary);
    Ok(())
}

fn read(
    database: &mut StateDatabase<'_>,
    address: Address,
) -> Result<Option<AccountInfo>, TraceError> {
    database
        .basic(address)
        .map_err(|error| TraceError::State(error.0))
}

/// Returns the chain id in a block's transactions: a cheat may have changed the current one since.
pub(super) fn chain_id(block: &TracedBlock<'_>) -> u64 {
    let mut named = block.transactions.iter();
    named
        .find_map(|transaction| transaction.envelope.chain_id())
        .unwrap_or(block.chain_id)
}

/// Converts a transaction to revm's.
pub(super) fn transaction_environment(transaction: &SignedTransaction) -> TxEnv {
    TxEnv::from_recovered_tx(&transaction.envelope, transaction.sender)
}

pub(super) fn failed(error: EVMError<DatabaseError>) -> TraceError {
    match error {
        EVMError::Database(error) => TraceError::State(error.0),
        other => TraceError::Execution(other.to_string()),
    }
}
