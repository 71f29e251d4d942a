//! Executes blocks: their transactions, and the system calls and balance changes of the fork before and after them
//! (EIP-2935, 4788, 4895, 6110, 7002, 7251, 8282).
//!
//! This is alloy-evm's block executor over an overlay of the next state.

use super::{
    block_access_list::AccessListBuilder,
    console,
    dao::apply_dao_fork,
    ecrecover::{self, Signatures},
    environment::{ValidationMode, block_environment, strict_environment},
    overlay_database::{AccessRecord, DatabaseError, OverlayDatabase},
    strict::{BlockEvm, StrictRules},
};
use crate::{
    block::{ReceiptRecord, SlotChange},
    cancel::NEVER_CANCELLED,
    facts::{self, FactKey},
    l2::L2Receipt,
    rejection::Rejection,
    spec::{ChainSpec, ForkRules, Hardfork},
    state::{BlockHashes, StateError, StateOverlay, Unknown},
    transaction::{Envelope, SignedTransaction},
};
use alloy::{
    consensus::{
        Eip658Value, Header, Receipt, ReceiptEnvelope, ReceiptWithBloom, Transaction as _, TxType,
        transaction::Recovered,
    },
    eips::{eip4895::Withdrawals, eip7685::Requests, eip7928::ITEM_COST},
    primitives::{Address, B256, Bytes, Log},
};
use alloy_evm::{
    Evm, FromRecoveredTx as _,
    block::{BlockExecutionError, BlockExecutor, BlockValidationError, TxResult},
    eth::{
        EthBlockExecutionCtx, EthBlockExecutor, eip6110,
        receipt_builder::{ReceiptBuilder, ReceiptBuilderCtx},
    },
};
use praline_chain_hot::time_limit::{
    StopFlag, TOO_SLOW, TimeLimit, TimeLimitInspector, limit_precompiles, log_bytes,
    may_exceed_precompile_gas, transaction_memory_bytes, used_up,
};
use revm::context::{
    Cfg as _, TxEnv,
    result::{ExecutionResult, InvalidTransaction, Output},
};
use std::{borrow::Cow, cell::RefCell, sync::Arc};

/// The reason why a block cannot be executed.
#[derive(Debug, thiserror::Error)]
pub enum ExecutionError {
    /// A transaction that must be in the block is invalid there.
    #[error("transaction {hash} cannot be in the block: {reason}")]
    InvalidTransaction {
        /// The transaction.
        hash: B256,
        /// revm's reason.
        reason: String,
    },
    /// The block as a whole is invalid, or the state could not be read.
    #[error("block execution failed: {0}")]
    Block(String),
    /// The chain is a fork, and lacks values of the upstream network that the execution needs.
    #[error("the chain lacks {} of the live network from which it forks", facts::list(.0))]
    MissingFacts(Vec<FactKey>),
}

impl From<ExecutionError> for Rejection {
    fn from(error: ExecutionError) -> Self {
        match error {
            ExecutionError::MissingFacts(keys) => Self::MissingFacts(keys),
            error => Self::InvalidTransaction(error.to_string()),
        }
    }
}

/// The reason why a transaction is not included in the block.
#[derive(Debug)]
pub enum Exclusion {
    /// The transaction is invalid on this state.
    Invalid(String),
    /// The sender cannot pay for it.
    Unfunded(String),
    /// The rest of the block has too little gas.
    DoesNotFit,
    /// The transaction alone takes longer than the time for a whole block.
    TooSlow,
    /// The transaction alone exceeds another limit of this node.
    Exceeds(String),
    /// The transactions before it have used up the block's time, or its room for logs.
    Late(String),
    /// The transaction reads values of the upstream network that the chain lacks.
    MissingFacts(Vec<FactKey>),
}

/// Provides the transactions of a block, each after the execution of the one before.
pub trait TransactionSource {
    /// Returns the next transaction.
    fn next(&mut self) -> Option<Arc<SignedTransaction>>;
    /// Reports that the last transaction is not included. An error aborts the execution.
    fn refused(
        &mut self,
        transaction: &Arc<SignedTransaction>,
        exclusion: Exclusion,
    ) -> Result<(), ExecutionError>;
}

/// The result of executing a block.
#[derive(Debug)]
pub struct ExecutionOutput {
    /// The included transactions.
    pub(crate) transactions: Vec<Arc<SignedTransaction>>,
    /// Their receipts.
    pub(crate) receipts: Vec<ReceiptRecord>,
    /// The gas used by all transactions.
    pub(crate) gas_used: u64,
    /// The blob gas used by all transactions (EIP-4844).
    pub(crate) blob_gas_used: u64,
    /// The requests to the consensus layer (EIP-7685).
    pub(crate) requests: Requests,
    /// The RLP of the block's access list, from Amsterdam on (EIP-7928).
    pub(crate) access_list: Option<Bytes>,
    /// The transactions that may have called Solidity's console.
    pub(crate) console_callers: Vec<B256>,
    pub(crate) slot_changes: Vec<SlotChange>,
}

/// The inputs of a block's execution besides its transactions.
#[derive(derive_more::Debug)]
#[debug("BlockInput({})", header.number)]
pub struct BlockInput<'a> {
    /// The chain's rules.
    pub spec: &'a ChainSpec,
    /// The chain id in force, which a cheat may have changed.
    pub chain_id: u64,
    /// The header, with all fields that do not depend on the execution.
    pub header: &'a Header,
    /// The uncles, which get a reward before the merge.
    pub ommers: &'a [Header],
    /// The withdrawals, from Shanghai on.
    pub withdrawals: Option<&'a Withdrawals>,
    /// The source of `BLOCKHASH`.
    pub block_hash: BlockHashes<'a>,
    /// The impersonated signatures.
    pub signatures: &'a Signatures,
    /// How strictly the transactions are checked.
    pub validation: ValidationMode,
    /// The time limit; `None` for a block that is in the log.
    pub limit: Option<TimeLimit<'a>>,
}

/// Executes a block on `overlay`.
pub(crate) fn execute_block(
    input: &BlockInput<'_>,
    overlay: &mut StateOverlay,
    source: &mut dyn TransactionSource,
) -> Result<ExecutionOutput, ExecutionError> {
    execute_recording(input, overlay, source, None)
}

fn execution_context<'a>(input: &BlockInput<'a>) -> EthBlockExecutionCtx<'a> {
    EthBlockExecutionCtx {
        parent_hash: input.header.parent_hash,
        parent_beacon_block_root: input.header.parent_beacon_block_root,
        ommers: input.ommers,
        withdrawals: input
            .withdrawals
            .map(|withdrawals| Cow::Borrowed(&withdrawals.0[..])),
        extra_data: input.header.extra_data.clone(),
        tx_count_hint: None,
        slot_number: input.header.slot_number,
    }
}

/// Executes a block on `overlay`, and records what it reads.
pub fn execute_recording(
    input: &BlockInput<'_>,
    overlay: &mut StateOverlay,
    source: &mut dyn TransactionSource,
    accesses: Option<&mut AccessRecord>,
) -> Result<ExecutionOutput, ExecutionError> {
    let rules = input.spec.rules(input.header);
    // The system calls before the transactions overwrite these values, so they need not be known.
    overlay.read_unknown(Unknown::Overwritten);
    if rules.is_dao_fork {
        apply_dao_fork(overlay)?;
    }
    let mut access_list = AccessListBuilder::new(&rules);
    let database = RefCell::new(OverlayDatabase {
        accesses,
        access_list: access_list.as_mut(),
        tracks_occupied: input.validation.has_storage_collisions(&rules),
        ..OverlayDatabase::new(overlay, input.block_hash, &rules, &NEVER_CANCELLED)
    });
    let environment = match input.validation {
        ValidationMode::DevChain => block_environment,
        ValidationMode::Ethereum | ValidationMode::EarlierImport => strict_environment,
    };
    let mut environment = environment(input.spec, input.chain_id, input.header);
    let limits_memory = input.limit.is_some() && input.spec.dev.memory_bytes.is_none();
    if let Some(limit) = input.limit.filter(|_| limits_memory) {
        environment.cfg_env.memory_limit = transaction_memory_bytes(limit);
    }
    let stopped = StopFlag::default();
    let inspector = TimeLimitInspector::new(input.limit, limits_memory, stopped.clone());
    let strict = StrictRules::new(input.validation, input.spec, &rules);
    let mut evm = BlockEvm::new(&database, environment, inspector, strict);
    ecrecover::impersonate(evm.precompiles_mut(), input.signatures);
    let mut executor = EthBlockExecutor::new(evm, execution_context(input), rules, Receipts);
    executor
        .apply_pre_execution_changes()
        .map_err(block_error)?;
    collect_unknown(database.borrow_mut().overlay)?;
    executor.evm().database().end_step();
    let ExecutedTransactions {
        transactions,
        details,
        console_callers,
        slot_changes,
    } = run_transactions(&mut executor, source, &rules, input, &stopped)?;
    // The executor is consumed by the last changes, and its overlay stays.
    let result = executor
        .apply_post_execution_changes()
        .map_err(block_error)?;
    let missing = overlay.take_missing();
    overlay.read_unknown(Unknown::AsState);
    if !missing.is_empty() {
        return Err(ExecutionError::MissingFacts(missing));
    }
    let receipts = receipt_records(result.receipts, details);
    Ok(ExecutionOutput {
        transactions,
        receipts,
        gas_used: result.gas_used,
        blob_gas_used: result.blob_gas_used,
        requests: result.requests,
        access_list: access_list
            .map(|list| finish_list(input, list))
            .transpose()?,
        console_callers,
        slot_changes,
    })
}

/// Returns the RLP of the block's access list. Gas bounds the size of an imported one (EIP-7928); a dev chain's own
/// blocks may have any gas limit.
fn finish_list(input: &BlockInput<'_>, list: AccessListBuilder) -> Result<Bytes, ExecutionError> {
    let most = input.header.gas_limit / ITEM_COST as u64;
    if input.validation.is_import() && list.items() > most {
        return Err(ExecutionError::Block(format!(
            "its access list has {} accounts and slots, and its gas limit allows {most}",
            list.items()
        )));
    }
    Ok(list.finish())
}

/// The fields of a receipt that its consensus form lacks.
struct ReceiptDetail {
    gas_used: u64,
    created: Option<Address>,
    l2: Option<Box<L2Receipt>>,
    /// The state root after the transaction, which receipts had before Byzantium instead of a status (EIP-98, EIP-658).
    root: Option<B256>,
}

/// Adds the details to the receipts.
fn receipt_records(
    receipts: Vec<ReceiptEnvelope>,
    details: Vec<ReceiptDetail>,
) -> Vec<ReceiptRecord> {
    let mut first_log_index = 0;
    receipts
        .into_iter()
        .zip(details)
        .map(|(mut receipt, detail)| {
            if let (Some(root), ReceiptEnvelope::Legacy(legacy)) = (detail.root, &mut receipt) {
                legacy.receipt.status = Eip658Value::PostState(root);
            }
            let logs = receipt.logs().len() as u64;
            let record = ReceiptRecord {
                receipt,
                gas_used: detail.gas_used,
                contract_address: detail.created,
                first_log_index,
                l2: detail.l2,
            };
            first_log_index += logs;
            record
        })
        .collect()
}

/// The included transactions, with the details of their receipts.
#[derive(Default)]
struct ExecutedTransactions {
    transactions: Vec<Arc<SignedTransaction>>,
    details: Vec<ReceiptDetail>,
    console_callers: Vec<B256>,
    slot_changes: Vec<SlotChange>,
}

fn run_transactions<'a, 'd: 'a, 'w, E>(
    executor: &mut E,
    source: &mut dyn TransactionSource,
    rules: &ForkRules,
    input: &BlockInput<'_>,
    stopped: &StopFlag,
) -> Result<ExecutedTransactions, ExecutionError>
where
    E: BlockExecutor<Transaction = Envelope, Receipt = ReceiptEnvelope, Evm = BlockEvm<'a, 'd, 'w>>,
{
    let limit = input.limit;
    let mut executed = ExecutedTransactions::default();
    let mut is_late = false;
    let mut logged = 0;
    // Wrapping the precompiles copies their table, so it waits for a transaction with the gas to exceed their limit.
    let mut for_precompiles = limit;
    while let Some(transaction) = source.next() {
        let has_less_time = is_late || !executed.transactions.is_empty();
        if let Some(reason) = limit.and_then(|limit| used_up(limit, logged, has_less_time)) {
            source.refused(&transaction, Exclusion::Late(reason))?;
            continue;
        }
        let (config, gas) = (executor.evm().cfg_env(), transaction.envelope.gas_limit());
        let (spec, gas) = (config.spec, gas.min(config.tx_gas_limit_cap()));
        if let Some(limit) = for_precompiles.take_if(|limit| may_exceed_precompile_gas(*limit, gas))
        {
            limit_precompiles(executor.evm_mut().precompiles_mut(), spec, limit, stopped);
        }
        let is_watched = TimeLimitInspector::is_needed(limit, gas);
        executor.evm_mut().set_inspector_enabled(is_watched);
        let recovered = Recovered::new_unchecked(&transaction.envelope, transaction.sender);
        let mut run = TxEnv::from_recovered_tx(&transaction.envelope, transaction.sender);
        let signed = transaction.envelope.authorization_list();
        ecrecover::impersonate_authorities(&mut run, signed, input.signatures);
        executor.evm_mut().signed = Some(Arc::clone(&transaction));
        let output = executor.execute_transaction_without_commit((run, recovered));
        let output = output.and_then(|output| with_valid_deposits(rules, output));
        let (is_stopped, exceeded) = stopped.take();
        // A result with guessed values is dropped.
        let missing = executor.evm().database().overlay.take_missing();
        if !missing.is_empty() {
            is_late |= is_stopped;
            source.refused(&transaction, Exclusion::MissingFacts(missing))?;
            continue;
        }
        let output = match output {
            Ok(output) => output,
            Err(error) => {
                is_late |= is_stopped;
                let exclusion = match exceeded {
                    Some(exceeded) => Exclusion::Exceeds(exceeded.into()),
                    // It may still fit as the first transaction of a block.
                    None if is_stopped && has_less_time => Exclusion::Late(TOO_SLOW.to_owned()),
                    None if is_stopped => Exclusion::TooSlow,
                    None => exclusion(error)?,
                };
                source.refused(&transaction, exclusion)?;
                continue;
            }
        };
        let (outcome, index) = (&output.result().state, executed.transactions.len());
        SlotChange::record(&mut executed.slot_changes, outcome, index);
        if console::is_touched(outcome) {
            executed.console_callers.push(*transaction.hash());
        }
        let logs = output.result().result.logs();
        logged += logs.iter().map(log_bytes).sum::<usize>();
        let created = created_address(&output.result().result, &transaction);
        let gas = executor.commit_transaction(output);
        executor.evm().database().end_step();
        executed.details.push(ReceiptDetail {
            gas_used: gas.tx_gas_used(),
            created,
            l2: executor.evm_mut().l2_receipt.take().map(Box::new),
            root: (!rules.is_active(Hardfork::Byzantium))
                .then(|| executor.evm().database().overlay.state().root()),
        });
        executed.transactions.push(transaction);
    }
    Ok(executed)
}

/// Returns the address of the contract that a transaction creates, also if it fails.
fn created_address<H>(
    result: &ExecutionResult<H>,
    transaction: &SignedTransaction,
) -> Option<Address> {
    match result {
        ExecutionResult::Success {
            output: Output::Create(_, address),
            ..
        } => *address,
        ExecutionResult::Revert { .. } | ExecutionResult::Halt { .. }
            if transaction.envelope.is_create() =>
        {
            Some(transaction.sender.create(transaction.envelope.nonce()))
        }
        _ => None,
    }
}

/// Returns the result of a transaction if its deposits can be decoded (EIP-6110). A malformed deposit would fail the
/// whole block.
fn with_valid_deposits<T: TxResult>(
    rules: &ForkRules,
    output: T,
) -> Result<T, BlockExecutionError> {
    if rules.is_active(Hardfork::Prague) {
        let contract = rules.deposit_contract;
        let contract = contract.unwrap_or(eip6110::MAINNET_DEPOSIT_CONTRACT_ADDRESS);
        let logs = output.result().result.logs();
        eip6110::accumulate_deposits_from_logs(contract, logs, &mut Vec::new())?;
    }
    Ok(output)
}

/// Checks that the system calls needed no unknown facts, and collects those of the transactions.
fn collect_unknown(overlay: &mut StateOverlay) -> Result<(), ExecutionError> {
    overlay.read_unknown(Unknown::Collected);
    let missing = overlay.take_missing();
    if missing.is_empty() {
        Ok(())
    } else {
        Err(ExecutionError::MissingFacts(missing))
    }
}

fn exclusion(error: BlockExecutionError) -> Result<Exclusion, ExecutionError> {
    match error {
        BlockExecutionError::Validation(
            BlockValidationError::TransactionGasLimitMoreThanAvailableBlockGas { .. },
        ) => Ok(Exclusion::DoesNotFit),
        BlockExecutionError::Validation(BlockValidationError::DepositRequestDecode(reason)) => {
            Ok(Exclusion::Invalid(reason))
        }
        BlockExecutionError::Validation(BlockValidationError::InvalidTx { error, .. }) => {
            let message = error.to_string();
            Ok(match error.as_invalid_tx_err() {
                Some(InvalidTransaction::LackOfFundForMaxFee { .. }) => {
                    Exclusion::Unfunded(message)
                }
                _ => Exclusion::Invalid(message),
            })
        }
        other => Err(block_error(other)),
    }
}

fn block_error(error: impl std::fmt::Display) -> ExecutionError {
    ExecutionError::Block(error.to_string())
}

/// Builds receipts in their consensus form, all with a status. Before Byzantium [`receipt_records`] replaces the
/// status.
#[derive(Clone, Copy, Debug)]
struct Receipts;

impl ReceiptBuilder for Receipts {
    type Transaction = Envelope;
    type Receipt = ReceiptEnvelope;

    fn build_receipt<E: Evm>(&self, context: ReceiptBuilderCtx<'_, TxType, E>) -> ReceiptEnvelope {
        let receipt: ReceiptWithBloom<Receipt<Log>> = Receipt {
            status: Eip658Value::Eip658(context.result.is_success()),
            cumulative_gas_used: context.cumulative_gas_used,
            logs: context.result.into_logs(),
        }
        .with_bloom();
        match context.tx_type {
            TxType::Legacy => ReceiptEnvelope::Legacy(receipt),
            TxType::Eip2930 => ReceiptEnvelope::Eip2930(receipt),
            TxType::Eip1559 => ReceiptEnvelope::Eip1559(receipt),
            TxType::Eip4844 => ReceiptEnvelope::Eip4844(receipt),
            TxType::Eip7702 => ReceiptEnvelope::Eip7702(receipt),
        }
    }
}

impl From<StateError> for ExecutionError {
    fn from(error: StateError) -> Self {
        Self::Block(error.to_string())
    }
}

impl From<DatabaseError> for ExecutionError {
    fn from(error: DatabaseError) -> Self {
        Self::Block(error.to_string())
    }
}
