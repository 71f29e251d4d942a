//! Simulates one block: the header, the system calls, the calls, the roots (geth's `processBlock`).

use super::{
    CallOutcome, SimulateContext, SimulateError, SimulatedBlock, Simulation, overrides,
    plan::Planned, transaction,
};
use crate::{
    call::{overrides as call_overrides, overrides::MovedPrecompiles},
    cancel::cancellable,
    trace::TraceError,
};
use alloy::{
    consensus::{EMPTY_OMMER_ROOT_HASH, Header, TxReceipt as _, proofs},
    eips::{eip4895::Withdrawals, eip6110::DEPOSIT_REQUEST_TYPE, eip7685::Requests},
    primitives::{Address, B256, Bloom, KECCAK256_EMPTY, U256, keccak256},
    rpc::types::TransactionRequest,
};
use alloy_evm::{
    Evm as _, EvmEnv,
    block::{SystemCaller, state_changes::post_block_balance_increments},
    eth::{EthEvm, EthEvmBuilder, eip6110},
    precompiles::PrecompilesMap,
};
use alloy_trie::root::ordered_trie_root_with_encoder;
use praline_chain_core::{
    block::{BlockRecord, ReceiptRecord, next_slot},
    evm::{
        block_access_list::AccessListBuilder,
        environment::{call_environment, cap_execution},
        overlay_database::OverlayDatabase,
    },
    spec::{ForkRules, Hardfork},
    state::{AccountInfo, StateError, StateRead as _},
    transaction::SignedTransaction,
};
use revm::{
    context::Cfg as _, context_interface::block::BlobExcessGasAndPrice,
    database::DatabaseCommitExt as _, inspector::NoOpInspector, primitives::hardfork::SpecId,
};
use std::sync::Arc;

/// The base fee of the first London block (EIP-1559).
const INITIAL_BASE_FEE: u64 = 1_000_000_000;

/// The block that is being simulated.
pub(super) struct Block<'a> {
    pub(super) header: Header,
    pub(super) rules: ForkRules,
    pub(super) environment: EvmEnv<SpecId>,
    pub(super) moved: MovedPrecompiles,
    pub(super) calls: &'a [TransactionRequest],
    pub(super) transactions: Vec<Arc<SignedTransaction>>,
    pub(super) receipts: Vec<ReceiptRecord>,
    pub(super) outcomes: Vec<CallOutcome>,
    /// The gas that the calls have paid for.
    pub(super) gas_used: u64,
    /// The gas that counts against the block's limit: that for execution, and that for state (EIP-7778, EIP-8037).
    pub(super) counted_gas: (u64, u64),
    pub(super) blob_gas_used: u64,
    /// The index of the next log, counting transfers.
    pub(super) next_log_index: u64,
}

impl Block<'_> {
    /// Returns the highest gas limit of the next call.
    pub(super) fn remaining_gas(&self) -> u64 {
        let left = |used| self.header.gas_limit.saturating_sub(used);
        let (execution, state) = (left(self.counted_gas.0), left(self.counted_gas.1));
        // Gas above the cap can only be spent on state.
        if execution >= self.environment.cfg_env.tx_gas_limit_cap() {
            state
        } else {
            execution.min(state)
        }
    }
}

impl Simulation<'_> {
    /// Simulates the next block.
    pub(super) fn block(&mut self, planned: &Planned<'_>) -> Result<SimulatedBlock, SimulateError> {
        let wanted = planned.wanted.as_ref();
        let header = self.header(planned);
        let environment = self.environment(&header, wanted.block.blob_base_fee);
        let spec = environment.cfg_env.spec;
        let moved = call_overrides::moved_precompiles(&wanted.state, spec)
            .map_err(SimulateError::InvalidOverride)?;
        overrides::apply(&wanted.state, &mut self.overlay)?;
        let mut block = Block {
            moved,
            rules: self.context.spec.rules(&header),
            header,
            environment,
            calls: &wanted.calls,
            transactions: Vec::with_capacity(wanted.calls.len()),
            receipts: Vec::with_capacity(wanted.calls.len()),
            outcomes: Vec::with_capacity(wanted.calls.len()),
            gas_used: 0,
            counted_gas: (0, 0),
            blob_gas_used: 0,
            next_log_index: 0,
        };
        self.access_list = AccessListBuilder::new(&block.rules);
        self.before_calls(&block)?;
        for request in block.calls {
            self.call(&mut block, request)?;
        }
        let requests = self.requests(&block)?;
        let withdrawals = self.withdraw(&block, wanted.block.withdrawals.as_ref())?;
        Ok(self.seal(block, requests, withdrawals))
    }

    /// Returns the header and the hash of the previous block.
    fn parent(&self) -> (&Header, B256) {
        match self.blocks.last() {
            Some(last) => (&last.block.header, last.block.hash),
            None => (self.context.base, self.context.base_hash),
        }
    }

    /// Returns the header without the fields that depend on the execution.
    fn header(&self, planned: &Planned<'_>) -> Header {
        let (parent, parent_hash) = self.parent();
        let (number, timestamp) = (planned.number, planned.timestamp);
        let wanted = &planned.wanted.block;
        let merged = self.is_merged_at(parent, timestamp);
        let rules = self.context.spec.forks.rules(number, timestamp, merged);
        let cancun = rules.is_active(Hardfork::Cancun);
        // `None` in the first block of Cancun, which begins with zero.
        let excess = rules
            .blobs
            .and_then(|params| parent.next_block_excess_blob_gas(params));
        Header {
            parent_hash,
            ommers_hash: EMPTY_OMMER_ROOT_HASH,
            beneficiary: wanted.fee_recipient.unwrap_or(parent.beneficiary),
            difficulty: if merged {
                U256::ZERO
            } else {
                wanted.difficulty.unwrap_or(parent.difficulty)
            },
            number,
            gas_limit: wanted.gas_limit.unwrap_or(parent.gas_limit),
            timestamp,
            mix_hash: wanted.prev_randao.unwrap_or_default(),
            base_fee_per_gas: rules
                .is_active(Hardfork::London)
                .then(|| self.base_fee(parent, wanted.base_fee)),
            excess_blob_gas: cancun.then(|| excess.unwrap_or_default()),
            blob_gas_used: cancun.then_some(0),
            parent_beacon_block_root: cancun.then(|| wanted.beacon_root.unwrap_or_default()),
            slot_number: rules
                .is_active(Hardfork::Amsterdam)
                .then(|| next_slot(self.context.spec, parent, timestamp)),
            ..Header::default()
        }
    }

    /// Returns whether a block is after the merge. Simulated blocks add no total difficulty, so the timestamp decides,
    /// too (geth).
    fn is_merged_at(&self, parent: &Header, timestamp: u64) -> bool {
        let forks = &self.context.spec.forks;
        let shanghai = forks.activation(Hardfork::Shanghai);
        forks.terminal_total_difficulty.is_some()
            && (parent.difficulty.is_zero()
                || forks.is_merged_after(U256::ZERO)
                || shanghai.is_some_and(|shanghai| timestamp >= shanghai))
    }

    /// Returns the base fee. By default it is zero without validation, so that calls without fees are valid.
    fn base_fee(&self, parent: &Header, wanted: Option<U256>) -> u64 {
        match wanted {
            Some(fee) => fee.saturating_to(),
            None if self.request.validation => {
                let next = self.context.spec.forks.l2().next_base_fee(parent);
                next.unwrap_or(INITIAL_BASE_FEE)
            }
            None => 0,
        }
    }

    fn environment(&self, header: &Header, blob_base_fee: Option<U256>) -> EvmEnv<SpecId> {
        let context = &self.context;
        let mut environment = call_environment(
            context.spec,
            context.chain_id,
            header,
            context.cancel.limits(),
        );
        let EvmEnv { cfg_env, block_env } = &mut environment;
        if self.request.validation {
            cap_execution(cfg_env, context.spec, &context.spec.rules(header));
        }
        // `precheck` checks nonces and fees by geth's rules.
        cfg_env.disable_nonce_check = !self.request.validation;
        cfg_env.disable_base_fee = !self.request.validation;
        if let Some(fee) = blob_base_fee
            && let Some(BlobExcessGasAndPrice { blob_gasprice, .. }) =
                &mut block_env.blob_excess_gas_and_price
        {
            *blob_gasprice = fee.saturating_to();
        }
        environment
    }

    /// Runs the system calls before the transactions (EIP-2935, 4788).
    fn before_calls(&mut self, block: &Block<'_>) -> Result<(), SimulateError> {
        let (header, rules) = (&block.header, block.rules);
        self.with_system_evm(block, |evm| {
            let mut caller = SystemCaller::new(rules);
            caller
                .apply_blockhashes_contract_call(header.parent_hash, evm)
                .and_then(|()| {
                    let root = header.parent_beacon_block_root;
                    caller.apply_beacon_root_contract_call(root, evm)
                })
                .map_err(|error| SimulateError::Execution(error.to_string()))?;
            evm.db_mut().end_step();
            Ok(())
        })
    }

    /// Collects the requests to the consensus layer from logs and system contracts (EIP-7685); `None` before Prague.
    fn requests(&mut self, block: &Block<'_>) -> Result<Option<Requests>, SimulateError> {
        let rules = block.rules;
        if !rules.is_active(Hardfork::Prague) {
            return Ok(None);
        }
        let failed = |error: String| SimulateError::Execution(error);
        let mut requests = Requests::default();
        let receipts = block.receipts.iter().map(|record| &record.receipt);
        let deposits = eip6110::parse_deposits_from_receipts(rules, receipts)
            .map_err(|error| failed(error.to_string()))?;
        if !deposits.is_empty() {
            requests.push_request_with_type(DEPOSIT_REQUEST_TYPE, deposits);
        }
        let of_contracts = self.with_system_evm(block, |evm| {
            SystemCaller::new(rules)
                .apply_post_execution_changes(evm)
                .map_err(|error| failed(error.to_string()))
        })?;
        requests.extend(of_contracts);
        Ok(Some(requests))
    }

    /// Applies withdrawals (EIP-4895), and before the merge the miner's reward.
    fn withdraw(
        &mut self,
        block: &Block<'_>,
        wanted: Option<&Withdrawals>,
    ) -> Result<Option<Withdrawals>, SimulateError> {
        let withdrawals = block
            .rules
            .is_active(Hardfork::Shanghai)
            .then(|| wanted.cloned().unwrap_or_default());
        let increments = post_block_balance_increments::<Header>(
            block.rules,
            &block.environment.block_env,
            &[],
            withdrawals.as_ref().map(|withdrawals| &withdrawals.0[..]),
        );
        if !increments.is_empty() {
            self.with_system_evm(block, |evm| {
                let paid = evm.db_mut().increment_balances(increments);
                paid.map_err(|error| SimulateError::State(error.0))
            })?;
        }
        Ok(withdrawals)
    }

    /// Returns the account, or an empty one.
    pub(super) fn account(&self, address: Address) -> Result<AccountInfo, SimulateError> {
        Ok(self.overlay.account(address)?.unwrap_or(AccountInfo {
            nonce: 0,
            balance: U256::ZERO,
            code_hash: KECCAK256_EMPTY,
        }))
    }

    /// Runs system calls in an EVM over the state.
    fn with_system_evm<T>(
        &mut self,
        block: &Block<'_>,
        run: impl for<'b> FnOnce(
            &mut EthEvm<OverlayDatabase<'b>, NoOpInspector, PrecompilesMap>,
        ) -> Result<T, SimulateError>,
    ) -> Result<T, SimulateError> {
        let hashes = Hashes::new(self.context, &self.blocks);
        let block_hash = |number| hashes.of(number);
        let cancel = self.context.cancel;
        let database = OverlayDatabase {
            access_list: self.access_list.as_mut(),
            ..OverlayDatabase::new(&mut self.overlay, &block_hash, &block.rules, cancel)
        };
        let evm = EthEvmBuilder::new(database, block.environment.clone()).build();
        // The request may have replaced the contracts' code.
        let result = run(&mut cancellable(
            self.context.spec.forks.l2().prepare(evm),
            false,
        ));
        if cancel.is_cancelled() {
            return Err(TraceError::Timeout.into());
        }
        result
    }

    /// Completes the header with the results of the execution.
    fn seal(
        &mut self,
        block: Block<'_>,
        requests: Option<Requests>,
        withdrawals: Option<Withdrawals>,
    ) -> SimulatedBlock {
        let mut header = block.header;
        let receipts: Vec<_> = block.receipts.iter().map(|r| &r.receipt).collect();
        header.state_root = self.overlay.state().root();
        header.transactions_root =
            ordered_trie_root_with_encoder(&block.transactions, |tx, out| {
                transaction::encode(tx, out);
            });
        header.receipts_root = proofs::calculate_receipt_root(&receipts);
        header.logs_bloom = receipts
            .iter()
            .fold(Bloom::ZERO, |bloom, receipt| bloom | receipt.bloom());
        header.gas_used = block.counted_gas.0.max(block.counted_gas.1);
        if header.blob_gas_used.is_some() {
            header.blob_gas_used = Some(block.blob_gas_used);
        }
        header.withdrawals_root = withdrawals
            .as_ref()
            .map(|withdrawals| proofs::calculate_withdrawals_root(withdrawals));
        header.requests_hash = requests.map(|requests| requests.requests_hash());
        let access_list = self.access_list.take().map(AccessListBuilder::finish);
        header.block_access_list_hash = access_list.as_ref().map(keccak256);
        SimulatedBlock {
            block: BlockRecord {
                hash: header.hash_slow(),
                header,
                transactions: block.transactions,
                ommers: Vec::new(),
                withdrawals,
                receipts: block.receipts,
                version: 0,
                from_dump: false,
                range: None,
                access_list,
            },
            calls: block.outcomes,
        }
    }
}

/// The hashes for BLOCKHASH: those of the chain up to the base, and those of the simulated blocks above it.
pub(super) struct Hashes<'a> {
    context: &'a SimulateContext<'a>,
    blocks: &'a [SimulatedBlock],
}

impl<'a> Hashes<'a> {
    pub(super) fn new(context: &'a SimulateContext<'a>, blocks: &'a [SimulatedBlock]) -> Self {
        Self { context, blocks }
    }

    pub(super) fn of(&self, number: u64) -> Result<B256, StateError> {
        let base = self.context.base.number;
        match number.checked_sub(base) {
            None => (self.context.block_hash)(number),
            Some(0) => Ok(self.context.base_hash),
            // The simulated blocks have no gaps.
            Some(above) => Ok(usize::try_from(above - 1)
                .ok()
                .and_then(|index| self.blocks.get(index))
                .map_or(B256::ZERO, |block| block.block.hash)),
        }
    }
}
