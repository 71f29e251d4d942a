//! Builds blocks on the head: header fields, execution, hash.
//!
//! The leader builds a block from the pool, and a follower builds the same block from its transactions. Both run this
//! code, so their blocks differ only if their chains do.

mod habits;
mod payload;
pub(crate) mod pool_transactions;
mod rules;
mod seal;

pub use payload::{Payload, PayloadAttributes};
pub use rules::BlockRules;

use crate::{
    Chain,
    block::{BYTES_ROOM, BlockRecord, ProposedBlock, SlotChangeCache, difficulty, next_slot},
    evm::{
        block_start::state_at_start,
        environment::ValidationMode,
        execute::{BlockInput, ExecutionError, TransactionSource, execute_block},
        given_transactions::GivenTransactions,
        time_limit::TimeLimit,
    },
    facts::FactKey,
    pool::{Pool, ReadyTransactions},
    spec::{ChainSpec, ForkRules, Hardfork},
    state::{State, StateDiff, StateError, StateOverlay},
    transaction::{SignedTransaction, fill},
    work::{self, Work},
};
use alloy::{
    consensus::{BlockHeader as _, EMPTY_OMMER_ROOT_HASH, Header, constants::EMPTY_WITHDRAWALS},
    eips::{
        eip4895::Withdrawals, eip7685::EMPTY_REQUESTS_HASH, eip7840::BlobParams,
        eip7928::EMPTY_BLOCK_ACCESS_LIST_HASH,
    },
    primitives::{B256, U256, keccak256},
    rpc::types::TransactionRequest,
};
use pool_transactions::PoolTransactions;
use seal::{hash_of, seal};
use std::sync::Arc;

/// A block and the state after it, before the block is part of the chain.
#[derive(Clone, Debug)]
pub struct BuiltBlock {
    /// The block's number.
    pub block: Arc<BlockRecord>,
    /// The state after it.
    pub state: State,
    /// The previous values of everything that the block changed.
    pub diff: StateDiff,
    /// Hashes of pool transactions that can never be mined.
    pub evicted: Vec<B256>,
    /// The hash of an evicted transaction that alone exceeds the time to build a block.
    pub too_slow: Option<B256>,
    /// The evicted transactions that exceed other limits, with the reasons.
    pub exceeding: Vec<(B256, String)>,
    /// Hashes of pool transactions that were left out, because they read values of the upstream network that a fork
    /// lacks, with the keys of these values.
    pub missing_facts: Vec<(B256, Vec<FactKey>)>,
    /// Whether a client named the timestamp.
    pub timestamp_named: bool,
    /// Whether the block was imported. The chain then continues with its gas limit.
    pub imported: bool,
    /// Hashes of its transactions that may have called Solidity's console.
    pub console_callers: Vec<B256>,
}

impl BuiltBlock {
    /// Returns the block as a log entry carries it.
    pub fn proposal(&self) -> ProposedBlock {
        ProposedBlock {
            header: self.block.header.clone(),
            transactions: self.block.transactions.clone(),
            withdrawals: self.block.withdrawals.clone(),
            evicted: self.evicted.clone(),
            timestamp_named: self.timestamp_named,
        }
    }
}

/// A block before its execution.
pub(crate) struct Template<'a> {
    /// The header without the results of the execution.
    pub(crate) header: Header,
    pub(crate) ommers: &'a [Header],
    /// The withdrawals, from Shanghai on.
    pub(crate) withdrawals: Option<Withdrawals>,
    /// The root of the transactions, if the caller has computed it.
    pub(crate) transactions_root: Option<B256>,
    pub(crate) validation: ValidationMode,
    /// The time limit for building the block.
    pub(crate) limit: Option<TimeLimit<'a>>,
}

impl Template<'_> {
    /// Returns the template of a block that this chain mines itself.
    fn mined(header: Header) -> Self {
        Self {
            withdrawals: header.withdrawals_root.map(|_| Withdrawals::default()),
            header,
            ommers: &[],
            transactions_root: None,
            validation: ValidationMode::DevChain,
            limit: None,
        }
    }
}

impl Chain {
    /// Returns the state after the system calls that begin the block with this header (EIP-2935, EIP-4788).
    ///
    /// The state after an empty block differs: it has the miner's reward, and lower fees in the queues of requests.
    pub fn state_at_start_of(&self, header: &Header) -> Result<State, ExecutionError> {
        let (chain_id, block_hash) = (self.settings.chain_id, |number| self.ancestor_hash(number));
        state_at_start(&self.spec, chain_id, header, &self.state, &block_hash)
    }

    /// Returns the rules of a block after the head with this timestamp.
    pub fn next_rules(&self, timestamp: u64) -> ForkRules {
        let forks = &self.spec.forks;
        let merged = forks.is_merged_after(self.head.total_difficulty);
        forks.rules(self.head.header.number + 1, timestamp, merged)
    }

    /// Builds the next block from the best transactions of `pool`, as many as fit, without changing the chain. The pool
    /// must have this chain's nonces, from its insertions or from [`Pool::follow`].
    pub fn build_block(&self, pool: &Pool, timestamp: u64) -> Result<BuiltBlock, ExecutionError> {
        self.build_block_within(pool, timestamp, None)
    }

    /// Does the same, with no more transactions than can be executed within `limit`.
    pub fn build_block_within(
        &self,
        pool: &Pool,
        timestamp: u64,
        limit: Option<TimeLimit<'_>>,
    ) -> Result<BuiltBlock, ExecutionError> {
        let header = self.next_header(timestamp);
        let ready = self.ready_in(pool, &header)?;
        self.build_from(ready, header, usize::MAX, limit)
    }

    /// Builds the block that automine would mine from `pool`, or returns `None` if it could take no transaction.
    pub fn build_block_if_ready(
        &self,
        pool: &Pool,
        timestamp: u64,
        limit: Option<TimeLimit<'_>>,
    ) -> Result<Option<BuiltBlock>, ExecutionError> {
        if pool.is_empty() {
            return Ok(None);
        }
        let header = self.next_header(timestamp);
        let ready = self.ready_in(pool, &header)?;
        if ready.is_empty() {
            return Ok(None);
        }
        let room = if self.habits().mines_singly {
            1
        } else {
            usize::MAX
        };
        self.build_from(ready, header, room, limit).map(Some)
    }

    /// Returns the transactions of `pool` that a block with this header can take.
    fn ready_in(&self, pool: &Pool, header: &Header) -> Result<ReadyTransactions, StateError> {
        let mut least_price = header.base_fee_per_gas.unwrap_or_default();
        if self.habits().pools_underpriced {
            least_price =
                least_price.max(self.settings.min_gas_price.try_into().unwrap_or(u64::MAX));
        }
        pool.ready_now(|sender| self.nonce(sender), least_price, self.order())
    }

    fn build_from(
        &self,
        ready: ReadyTransactions,
        header: Header,
        room: usize,
        limit: Option<TimeLimit<'_>>,
    ) -> Result<BuiltBlock, ExecutionError> {
        let room = self
            .spec
            .limits
            .transactions_per_block
            .map_or(room, |most| most.min(room));
        let blobs = self.next_rules(header.timestamp).blobs;
        let blob_gas_room = blobs.map_or(0, |params| params.max_blob_gas_per_block());
        let blob_base_fee = blobs.zip(header.excess_blob_gas);
        let blob_base_fee =
            blob_base_fee.map_or(0, |(params, excess)| params.calc_blob_fee(excess));
        let mut source = PoolTransactions::new(ready, room, blob_gas_room, BYTES_ROOM)
            .with_gas_limit(&self.spec, &header)
            .with_blob_base_fee(blob_base_fee)
            .keep_unfunded(!self.spec.dev.pool_balance_checks);
        let template = Template {
            limit,
            ..Template::mined(header)
        };
        let mut built = self.run_block(template, &mut source)?;
        built.missing_facts = source.take_missing_facts();
        (built.evicted, built.too_slow, built.exceeding) = source.into_evicted();
        Ok(built)
    }

    /// Builds the next block from exactly these transactions, without changing the chain. Fails if one of them does not
    /// fit, or if the execution takes longer than `limit`.
    pub fn build_block_of(
        &self,
        transactions: &[Arc<SignedTransaction>],
        timestamp: u64,
        limit: Option<TimeLimit<'_>>,
    ) -> Result<BuiltBlock, ExecutionError> {
        let template = Template {
            limit,
            ..Template::mined(self.next_header(timestamp))
        };
        self.run_block(template, &mut GivenTransactions(transactions.iter()))
    }

    /// Executes and seals a block on the head, without changing the chain.
    pub(crate) fn run_block(
        &self,
        template: Template<'_>,
        source: &mut dyn TransactionSource,
    ) -> Result<BuiltBlock, ExecutionError> {
        work::count(Work::Block);
        let Template {
            mut header,
            ommers,
            withdrawals,
            transactions_root,
            validation,
            limit,
        } = template;
        let mut overlay = StateOverlay::new(self.state.clone());
        let block_hash = |number| self.ancestor_hash(number);
        let input = BlockInput {
            spec: &self.spec,
            chain_id: self.settings.chain_id,
            header: &header,
            ommers,
            withdrawals: withdrawals.as_ref(),
            block_hash: &block_hash,
            signatures: &self.settings.signatures,
            validation,
            limit,
        };
        let executed = execute_block(&input, &mut overlay, source)?;
        if !validation.is_import() {
            self.withhold_reward(&header, &mut overlay)?;
        }
        let (state, diff) = overlay.finish();
        seal(&mut header, &executed, &state, transactions_root);
        let block = BlockRecord {
            hash: hash_of(&header),
            header,
            transactions: executed.transactions,
            ommers: ommers.to_vec(),
            withdrawals,
            receipts: executed.receipts,
            version: self.version + 1,
            from_dump: false,
            range: None,
            access_list: executed.access_list,
        };
        // The only transaction of a block needs no record to be found as a writer.
        if block.transactions.len() > 1 && !executed.slot_changes.is_empty() {
            self.slot_changes.insert(&block, &executed.slot_changes);
        }
        Ok(BuiltBlock {
            block: Arc::new(block),
            state,
            diff,
            evicted: Vec::new(),
            too_slow: None,
            exceeding: Vec::new(),
            missing_facts: Vec::new(),
            timestamp_named: false,
            imported: validation.is_import(),
            console_callers: executed.console_callers,
        })
    }

    /// Returns what the transactions of recently executed blocks have changed in storage.
    pub fn slot_changes(&self) -> &SlotChangeCache {
        &self.slot_changes
    }

    /// Returns the next block's header without the results of its execution.
    pub fn next_header(&self, timestamp: u64) -> Header {
        let parent = &self.head.header;
        let rules = self.next_rules(timestamp);
        let from = |fork: Hardfork| rules.is_active(fork);
        let settings = &self.settings;
        let (difficulty, mix_hash) = if from(Hardfork::Paris) {
            let randao = settings.next_prev_randao;
            let randao = randao.unwrap_or_else(|| prev_randao(self.head.hash));
            (U256::ZERO, randao)
        } else {
            (difficulty(&rules, parent, timestamp), B256::ZERO)
        };
        let mut header = Header {
            parent_hash: self.head.hash,
            ommers_hash: EMPTY_OMMER_ROOT_HASH,
            beneficiary: settings.coinbase,
            difficulty,
            number: parent.number + 1,
            gas_limit: if is_first_london(&rules, parent) {
                settings.block_gas_limit.saturating_mul(ELASTICITY)
            } else {
                settings.block_gas_limit
            },
            timestamp,
            extra_data: settings.extra_data.clone(),
            mix_hash,
            base_fee_per_gas: from(Hardfork::London).then(|| self.next_base_fee()),
            withdrawals_root: from(Hardfork::Shanghai).then_some(EMPTY_WITHDRAWALS),
            blob_gas_used: from(Hardfork::Cancun).then_some(0),
            excess_blob_gas: rules
                .blobs
                .map(|params| next_excess_blob_gas(parent, params)),
            parent_beacon_block_root: from(Hardfork::Cancun).then(|| self.beacon_root()),
            requests_hash: from(Hardfork::Prague).then_some(EMPTY_REQUESTS_HASH),
            block_access_list_hash: from(Hardfork::Amsterdam)
                .then_some(EMPTY_BLOCK_ACCESS_LIST_HASH),
            slot_number: from(Hardfork::Amsterdam)
                .then(|| next_slot(&self.spec, parent, timestamp)),
            ..Header::default()
        };
        self.imitate_header(&mut header);
        header
    }

    /// Returns the next block's base fee (EIP-1559), or the one that a cheat has set; zero before London.
    pub fn next_base_fee(&self) -> u64 {
        if let Some(named) = self
            .settings
            .next_base_fee
            .or_else(|| self.first_base_fee())
            .or_else(|| self.kept_base_fee(&self.head.header))
        {
            return named;
        }
        let parent = &self.head.header;
        // London is activated by block number, so the timestamp does not matter.
        let rules = self.next_rules(parent.timestamp);
        if rules.is_active(Hardfork::London) && !self.stays_free(parent.base_fee_per_gas) {
            expected_base_fee(parent, &self.spec)
        } else {
            0
        }
    }

    /// Returns the configured gas price for an unsigned transaction that needs one and sets no fee, wei. `fork` is that
    /// of the next block.
    pub fn default_gas_price(&self, request: &TransactionRequest, fork: Hardfork) -> Option<u128> {
        let is_open = request.fee_cap().is_none() && request.max_priority_fee_per_gas.is_none();
        let is_old = match request.transaction_type {
            Some(tx_type) => tx_type < 2,
            None => fork < Hardfork::London,
        };
        let price = self.chosen_gas_price();
        let price = price.filter(|_| is_open && is_old)?;
        Some(
            price
                .max(self.next_base_fee().into())
                .max(self.settings.min_gas_price),
        )
    }

    /// Returns the suggested tip of a transaction for the next block, wei.
    pub fn suggested_tip(&self) -> u128 {
        let (tip, least) = (self.spec.dev.suggested_tip, self.settings.min_gas_price);
        fill::suggested_tip(tip, least, self.next_base_fee())
    }

    /// Returns the next block's price of blob gas, wei a unit (EIP-4844, EIP-7918); `None` before Cancun.
    pub fn next_blob_base_fee(&self) -> Option<u128> {
        let parent = &self.head.header;
        let params = self.next_rules(parent.timestamp.saturating_add(1)).blobs?;
        Some(params.calc_blob_fee(next_excess_blob_gas(parent, params)))
    }
}

/// The ratio of gas limit and gas target (EIP-1559).
pub(crate) const ELASTICITY: u64 = 2;

/// Returns whether the block after `parent` is the first of London, whose gas limit is a multiple of its parent's
/// (EIP-1559).
pub(crate) fn is_first_london(rules: &ForkRules, parent: &Header) -> bool {
    rules.is_active(Hardfork::London) && parent.base_fee_per_gas.is_none()
}

/// Returns the base fee of the block after `parent`, from London on (EIP-1559).
pub(crate) fn expected_base_fee(parent: &Header, spec: &ChainSpec) -> u64 {
    let next = spec.forks.l2().next_base_fee(parent);
    next.unwrap_or(spec.genesis.base_fee)
}

/// Returns the excess blob gas of the block after `parent`, which has the blob parameters `params` (EIP-4844,
/// EIP-7918).
pub(crate) fn next_excess_blob_gas(parent: &Header, params: BlobParams) -> u64 {
    parent
        .maybe_next_block_excess_blob_gas(Some(params))
        .unwrap_or_default()
}

/// Returns PREVRANDAO where no cheat sets it. It is derived from the parent's hash, because a dev chain has no beacon
/// chain. All nodes get the same value, and each block another one.
fn prev_randao(parent_hash: B256) -> B256 {
    keccak256(parent_hash)
}
