//! Gives a block the header and the reward that the imitated node would give it.

use crate::{
    Chain,
    block::{BlockRecord, ImportedBlock},
    command::{Cheat, Extension, Write},
    load::{LoadPart, LoadStep},
    spec::{
        ChainSpec, Order,
        habits::{Habits, LoggedHabits},
    },
    state::{AccountInfo, StateError, StateOverlay},
};
use alloy::{
    consensus::Header,
    primitives::{Address, B64, B256, U256, keccak256},
};
use alloy_evm::block::calc::base_block_reward;
use std::{borrow::Cow, sync::Arc};

/// The seeds of the two chains of hashes from which Hardhat takes PREVRANDAO and the beacon root.
const RANDAO_SEED: &str = "randomMixHashSeed";
const BEACON_SEED: &str = "randomParentBeaconBlockRootSeed";
/// The nonce of Hardhat's blocks before the merge.
const HARDHAT_NONCE: B64 = B64::with_last_byte(0x42);
/// The number of changes of the habits that a chain remembers for its old blocks.
const EARLIER_HABITS_MAX: usize = 256;

impl Chain {
    /// Returns the habits in this node's config.
    pub fn habits(&self) -> Habits {
        self.spec.local.habits
    }

    /// Returns the order in which this node's blocks take transactions from the pool.
    pub(crate) fn order(&self) -> Order {
        match self.spec.order {
            Order::Fees if self.habits().orders_by_fee_cap => Order::FeeCaps,
            order => order,
        }
    }

    /// Puts other habits in force, and remembers the present ones for the blocks so far.
    pub(crate) fn set_habits(&mut self, habits: LoggedHabits) {
        let before = std::mem::replace(&mut self.appendix.habits, habits);
        if before != habits && self.head.header.number > self.spec.genesis.number {
            let earlier = &mut self.appendix.earlier_habits;
            earlier.push((self.version, before));
            earlier.drain(..earlier.len().saturating_sub(EARLIER_HABITS_MAX));
        }
    }

    /// Returns the spec with the habits under which a stored block was executed.
    pub fn spec_of(&self, block: &BlockRecord) -> Cow<'_, ChainSpec> {
        let (mut spec, mut earlier) = (
            Cow::Borrowed(&*self.spec),
            self.appendix.earlier_habits.iter(),
        );
        if let Some((_, habits)) = earlier.find(|(last_version, _)| block.version <= *last_version)
        {
            spec.to_mut().local.habits_in_force = *habits;
        }
        spec
    }

    /// Copies the logged habits into the spec. This must follow whatever replaces either of them.
    pub(crate) fn follow_logged_habits(&mut self) {
        if self.spec.local.habits_in_force != self.appendix.habits {
            Arc::make_mut(&mut self.spec).local.habits_in_force = self.appendix.habits;
        }
    }

    /// Returns the entry that puts this node's habits in force for the next blocks, which are `imported` or mined.
    pub fn unlogged_habits(&self, imported: &[Arc<ImportedBlock>]) -> Option<Extension> {
        let mut wanted = self.habits().logged;
        // Every dev chain imports what `--like anvil` has exported. A chain of geth's genesis file checks blocks as geth does.
        if let Some(fee) = self
            .genesis_base_fee(&self.head.header)
            .filter(|_| self.spec.genesis.system_contracts)
        {
            let is_first = |header: &Header| header.parent_hash == self.head.hash;
            wanted.keeps_first_base_fee |= imported
                .iter()
                .any(|block| is_first(&block.header) && block.header.base_fee_per_gas == Some(fee));
        }
        (wanted != self.appendix.habits).then_some(Extension::SetHabits(wanted))
    }

    /// Returns the base fee that the block after `parent` keeps, if that is the genesis block and the chain has anvil's habit.
    pub(crate) fn kept_base_fee(&self, parent: &Header) -> Option<u64> {
        self.genesis_base_fee(parent)
            .filter(|_| self.appendix.habits.keeps_first_base_fee)
    }

    fn genesis_base_fee(&self, header: &Header) -> Option<u64> {
        let is_genesis = self.fork.is_none() && header.number == self.spec.genesis.number;
        header.base_fee_per_gas.filter(|_| is_genesis)
    }

    /// Returns the lowest gas price that the pool accepts, in wei.
    pub fn min_pool_price(&self) -> u128 {
        if self.habits().pools_underpriced && !self.settings.automine {
            return 0;
        }
        self.settings.min_gas_price
    }

    /// Returns the default gas price of a client or of the config, in wei.
    pub fn chosen_gas_price(&self) -> Option<u128> {
        let changed = self.appendix.default_gas_price.map(u128::from);
        changed.or(self.spec.dev.default_gas_price)
    }

    /// Returns the write that gives the next block the base fee that the user has chosen, unless it would have that fee anyway.
    pub fn return_to_chosen_base_fee(&self) -> Option<Write> {
        let base_fee = self.configured_spec().local.chosen_base_fee?;
        let differs =
            self.head.header.base_fee_per_gas.is_some() && base_fee != self.next_base_fee();
        differs.then_some(Write::Cheat(Cheat::SetNextBlockBaseFee { base_fee }))
    }

    /// Returns the write that gives a chain without blocks the genesis block that Hardhat would create now.
    pub fn renewed_genesis(&self, now_ms: u64) -> Option<Write> {
        let mut header = self.head.header.clone();
        let is_kept = self.fork.is_some() || self.baseline().is_some();
        if is_kept || header.number != self.spec.genesis.number {
            return None;
        }
        if !self.spec.dev.clock_from_genesis {
            header.timestamp = now_ms / 1000;
        }
        if self.spec.rules(&header) != self.spec.rules(&self.head.header) {
            return None;
        }
        header.beneficiary = Address::ZERO;
        if header.difficulty.is_zero() {
            header.mix_hash = keccak256(RANDAO_SEED);
        } else {
            (header.difficulty, header.nonce) = (U256::ONE, HARDHAT_NONCE);
        }
        let hash = header.hash_slow();
        let record = BlockRecord::without_transactions(header, hash, 0)
            .encode()
            .into();
        let steps = vec![LoadStep::Block {
            record,
            has_state: true,
        }];
        Some(Write::Load(Arc::new(LoadPart { steps })))
    }

    /// Changes the fields of the next block's header in which the imitated node differs.
    pub(super) fn imitate_header(&self, header: &mut Header) {
        let (habits, parent) = (self.appendix.habits, &self.head.header);
        let is_merged = header.difficulty.is_zero();
        if habits.keeps_difficulty && !is_merged {
            header.difficulty = parent.difficulty.max(U256::ONE);
        }
        if !habits.has_hardhats_randomness {
            return;
        }
        let is_set = |hash: &B256| !hash.is_zero();
        if !is_merged {
            header.nonce = HARDHAT_NONCE;
        } else if self.settings.next_prev_randao.is_none() {
            let previous = Some(parent.mix_hash).filter(is_set);
            header.mix_hash = keccak256(previous.unwrap_or_else(|| keccak256(RANDAO_SEED)));
        }
        if let Some(root) = &mut header.parent_beacon_block_root {
            let previous = parent.parent_beacon_block_root.filter(is_set);
            *root = previous.map_or_else(|| keccak256(BEACON_SEED), keccak256);
        }
    }

    /// Takes back the reward that the block executor always pays, if the imitated node pays none.
    pub(super) fn withhold_reward(
        &self,
        header: &Header,
        overlay: &mut StateOverlay,
    ) -> Result<(), StateError> {
        if self.appendix.habits.pays_no_reward
            && let Some(reward) = base_block_reward(self.spec.rules(header), header.number)
            && let Some(mut miner) = overlay.read_account(header.beneficiary)?
        {
            miner.balance = miner.balance.saturating_sub(U256::from(reward));
            if miner == AccountInfo::default() && !overlay.may_have_storage(header.beneficiary) {
                overlay.remove_account(header.beneficiary);
            } else {
                overlay.set_account(header.beneficiary, miner);
            }
        }
        Ok(())
    }
}
