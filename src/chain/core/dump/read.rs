//! Turns a dump into steps for a load.
//!
//! With historical states, each block follows the changes since the block before. Without them, all blocks but the last
//! come first, with unknown states. The accounts and the head come last. A dump without blocks, as older versions of
//! anvil wrote it, still contains the number, time and base fee with which the chain continues.
//!
//! An account of the dump replaces the current one. On a fork, the slots that it does not list are the upstream
//! network's. A *merge* keeps the current values of those slots instead.
//!
//! Blocks that begin before a fork's block cannot be a part of that fork. As in anvil, such a dump brings only its
//! accounts.

use super::{
    BlockEnv, Dump, DumpError, HistoricalState,
    blocks::{self, Canonical},
    bytecode,
    marks::Marks,
};
use crate::{
    Chain,
    block::BlockRecord,
    command::load::{AccountChange, LoadStep, SLOTS_PER_CHANGE},
    state::State,
};
use alloy::primitives::{Address, B256, Bytes, U256};
use serde_json::value::RawValue;
use std::collections::{BTreeMap, HashMap};

/// The number of aliases in one step.
const ALIASES_PER_STEP: usize = 16_384;
/// The approximate size of a step with changes of accounts.
const STEP_BYTES: usize = 1 << 20;

type Slots = BTreeMap<U256, U256>;

/// The slots of an account without any.
static NO_SLOTS: Slots = Slots::new();

impl Dump {
    /// Returns the number of blocks in the dump.
    pub fn blocks(&self) -> usize {
        self.blocks.len()
    }

    /// Returns the number of accounts in the dump.
    pub fn accounts(&self) -> usize {
        self.accounts.len()
    }

    /// Returns the hash of the head after a load, if the dump contains blocks.
    pub fn head(&self) -> Option<B256> {
        let chain = self.canonical(None);
        chain.values().next_back().map(|(hash, _)| *hash)
    }

    /// Returns the steps that load the dump into a chain that is no fork.
    pub fn steps(&self) -> Result<Vec<LoadStep>, DumpError> {
        self.plan(None, false)
    }

    /// Returns the steps that load the dump into this chain.
    pub fn steps_for(&self, chain: &Chain) -> Result<Vec<LoadStep>, DumpError> {
        self.plan_for(chain, false)
    }

    /// Returns the steps that merge the dump into this chain. The chain's blocks up to `last_kept` stay.
    pub fn merging_steps(
        &self,
        chain: &Chain,
        last_kept: Option<u64>,
    ) -> Result<Vec<LoadStep>, DumpError> {
        let mut steps = self.plan_for(chain, true)?;
        let Some(last_kept) = last_kept else {
            return Ok(steps);
        };
        let mut newest = None;
        steps.retain(|step| {
            let LoadStep::Block { record, .. } = step else {
                return true;
            };
            newest = BlockRecord::decode(record)
                .ok()
                .filter(|block| block.first_number() <= last_kept);
            newest.is_none()
        });
        // The dump's contracts may have stored the number and the time of a head that is left out.
        steps.extend(newest.map(|head| LoadStep::Resume {
            number: head.header.number,
            timestamp: head.header.timestamp,
            base_fee: None,
        }));
        Ok(steps)
    }

    /// Returns the numbers and hashes of the blocks with transactions that a load brings to this chain.
    pub fn blocks_with_transactions(&self, chain: &Chain) -> Vec<(u64, B256)> {
        let blocks = self.blocks_for(chain).into_iter();
        let blocks = blocks.filter(|(_, (_, block))| !block.transactions.is_empty());
        blocks.map(|(number, (hash, _))| (number, hash)).collect()
    }

    fn plan_for(&self, chain: &Chain, merges: bool) -> Result<Vec<LoadStep>, DumpError> {
        if self.height_without_blocks(chain).is_some() {
            let mut plan = StepBuilder::new(Some(chain.state()), merges);
            plan.add_final_state(self);
            return Ok(plan.steps);
        }
        self.plan(Some(chain).filter(|chain| chain.fork().is_some()), merges)
    }

    /// Returns the number of the dump's head if this chain is a fork that takes only the dump's accounts.
    pub fn height_without_blocks(&self, chain: &Chain) -> Option<u64> {
        let fork = chain.fork().filter(|_| self.fork().is_none())?;
        let blocks = self.canonical(Some(&fork.base));
        let (first, last) = blocks.keys().next().zip(blocks.keys().next_back())?;
        (*first < fork.base.header.number).then_some(*last)
    }

    /// Returns the blocks that a load brings to this chain.
    pub(super) fn blocks_for(&self, chain: &Chain) -> Canonical<'_> {
        match self.height_without_blocks(chain) {
            Some(_) => Canonical::new(),
            None => self.canonical(chain.fork().map(|fork| &*fork.base)),
        }
    }

    fn plan(&self, fork: Option<&Chain>, merges: bool) -> Result<Vec<LoadStep>, DumpError> {
        let chain = self.canonical(fork.and_then(Chain::fork).map(|fork| &*fork.base));
        let mined = self.mined();
        let states: HashMap<B256, &HistoricalState> = self
            .historical_states
            .iter()
            .flatten()
            .map(|(hash, state)| (*hash, state))
            .collect();
        let mut plan = StepBuilder::new(fork.map(Chain::state), merges);
        let mut aliases = Vec::new();
        let head = chain.keys().next_back().copied();
        for (number, block) in &chain {
            let state = states.get(&block.0).copied();
            if Some(*number) == head {
                plan.add_final_state(self);
            } else if let Some(state) = state {
                plan.add_historical_state(state)?;
            }
            plan.add(LoadStep::Block {
                record: blocks::record(*block, &mined, &mut aliases)?
                    .encode()
                    .into(),
                has_state: Some(*number) == head || state.is_some(),
            });
        }
        if chain.is_empty() {
            plan.add_final_state(self);
        }
        for aliases in aliases.chunks(ALIASES_PER_STEP) {
            plan.add(LoadStep::Aliases(aliases.to_vec()));
        }
        if let Some(block) = &self.block {
            if chain.is_empty() {
                plan.add(self.resume_step(block));
            }
            plan.add(LoadStep::Finish {
                gas_limit: block.gas_limit.filter(|limit| *limit > 0),
                coinbase: block.beneficiary,
            });
        }
        if let Some(timestamp) = self.earliest_next_timestamp {
            plan.add(LoadStep::IncreaseTo { timestamp });
        }
        Ok(plan.steps)
    }

    /// Returns the step that takes the place of the blocks in a dump without any.
    fn resume_step(&self, block: &BlockEnv) -> LoadStep {
        let number = self.best_block_number.or(block.number).unwrap_or_default();
        let base_fee = block.basefee;
        match block.timestamp {
            Some(timestamp) => LoadStep::ResumeAt {
                number,
                timestamp,
                base_fee,
            },
            None => LoadStep::Resume {
                number,
                timestamp: 0,
                base_fee,
            },
        }
    }
}

/// An account of a dumped state.
struct Account<'a> {
    address: Address,
    nonce: u64,
    keeps_higher_nonce: bool,
    balance: U256,
    code: Bytes,
    slots: &'a Slots,
    /// The marks of its state; `None` in dumps that have none.
    marks: Option<&'a Marks>,
}

/// The steps of a load so far.
struct StepBuilder<'a> {
    steps: Vec<LoadStep>,
    /// The size of the last step.
    last_bytes: usize,
    /// The state of the fork that loads the dump.
    fork: Option<&'a State>,
    /// The slots that this fork has set to zero, with their values on the upstream network.
    zeroed: BTreeMap<Address, Slots>,
    /// The last historical state in the steps.
    before: Option<&'a HistoricalState>,
    /// Whether an account keeps the slots that the dump lacks.
    merges: bool,
}

impl<'a> StepBuilder<'a> {
    fn new(fork: Option<&'a State>, merges: bool) -> Self {
        Self {
            steps: Vec::new(),
            last_bytes: 0,
            fork,
            zeroed: fork.map_or_default(State::zeroed_slots),
            before: None,
            merges,
        }
    }

    fn add(&mut self, step: LoadStep) {
        self.last_bytes = step.size();
        self.steps.push(step);
    }

    /// Adds a change to the last step, or to a new one if that is full.
    fn change(&mut self, change: AccountChange) {
        match self.steps.last_mut() {
            Some(LoadStep::Accounts(changes)) if self.last_bytes <= STEP_BYTES => {
                self.last_bytes += change.size();
                changes.push(change);
            }
            _ => self.add(LoadStep::Accounts(vec![change])),
        }
    }

    fn add_final_state(&mut self, dump: &Dump) {
        let marks = dump.praline.as_ref().map(|extension| &extension.marks);
        for (address, account) in &dump.accounts {
            self.replace(&Account {
                address: *address,
                nonce: account.nonce,
                keeps_higher_nonce: marks
                    .is_none_or(|marks| !marks.lowered_nonces.contains(address))
                    && self.before.is_none(),
                balance: account.balance,
                code: account.code.clone(),
                slots: &account.storage,
                marks,
            });
        }
        self.remove_all_but(|address| dump.accounts.contains_key(address));
    }

    /// Adds the changes since the last historical state, or the whole state if it is the first.
    fn add_historical_state(&mut self, state: &'a HistoricalState) -> Result<(), DumpError> {
        for (address, account) in &state.accounts {
            let slots = state.slots(address);
            let code = account.code.as_deref().map(RawValue::get);
            let old = self.before.and_then(|before| {
                let old = before.accounts.get(address)?;
                let has_same_code = old.code.as_deref().map(RawValue::get) == code;
                let has_same_marks = before.marks_of(address) == state.marks_of(address);
                (has_same_code && has_same_marks).then(|| (old, before.slots(address)))
            });
            if old.is_some_and(|(old, old_slots)| {
                (old.nonce, old.balance, old_slots) == (account.nonce, account.balance, slots)
            }) {
                continue;
            }
            let account = Account {
                address: *address,
                nonce: account.nonce,
                keeps_higher_nonce: false,
                balance: account.balance,
                code: code.map_or(Ok(Bytes::new()), bytecode::from_json)?,
                slots,
                marks: state.marks.as_ref(),
            };
            let Some((_, old_slots)) = old else {
                self.replace(&account);
                continue;
            };
            let mut changed: Slots = old_slots.keys().map(|slot| (*slot, U256::ZERO)).collect();
            changed.extend(slots);
            changed.retain(|slot, value| old_slots.get(slot) != Some(value));
            self.set(&account, None, false, changed);
        }
        self.remove_all_but(|address| state.accounts.contains_key(address));
        self.before = Some(state);
        Ok(())
    }

    /// Removes the accounts of the last historical state that the next state lacks.
    fn remove_all_but(&mut self, stays: impl Fn(&Address) -> bool) {
        let before = self
            .before
            .into_iter()
            .flat_map(|state| state.accounts.keys());
        for address in before.filter(|address| !stays(address)) {
            self.change(AccountChange::Removed { address: *address });
        }
    }

    /// Replaces a whole account.
    fn replace(&mut self, account: &Account<'_>) {
        let (address, marks) = (account.address, account.marks);
        if marks.is_some_and(|marks| marks.removed.contains(&address)) {
            return self.change(AccountChange::Removed { address });
        }
        let is_local = marks.is_some_and(|marks| marks.local_storage.contains(&address));
        let inherited = self.fork.filter(|_| !is_local);
        let mut slots = Slots::new();
        // Only clearing cuts a storage off from the upstream network.
        let clears = inherited.is_none() && (!self.merges || self.fork.is_some());
        if let Some(state) = inherited.filter(|_| !self.merges) {
            // The fork's own writes are undone.
            slots.extend(state.written_slots(address));
            slots.extend(self.zeroed.get(&address).unwrap_or(&NO_SLOTS));
        }
        if !clears {
            // So are those of the dump's states before this one.
            let before = self.before.map_or(&NO_SLOTS, |state| state.slots(&address));
            slots.extend(before.keys().map(|slot| (*slot, U256::ZERO)));
        }
        slots.append(&mut account.slots.clone());
        let code = Some(account.code.clone());
        self.set(account, code, clears, slots);
    }

    /// Sets an account and some of its slots, many of them in several changes.
    fn set(&mut self, account: &Account<'_>, mut code: Option<Bytes>, clears: bool, slots: Slots) {
        let Account {
            address,
            nonce,
            balance,
            ..
        } = *account;
        // Only a dump with marks distinguishes an empty account from a removed one.
        let is_kept_empty =
            account.marks.is_some() && nonce == 0 && balance.is_zero() && account.code.is_empty();
        let (mut slots, mut clears_storage) = (slots.into_iter().peekable(), clears);
        loop {
            let storage = slots.by_ref().take(SLOTS_PER_CHANGE).collect();
            self.change(if is_kept_empty {
                AccountChange::Empty {
                    address,
                    clears_storage,
                    storage,
                }
            } else {
                AccountChange::Set {
                    address,
                    nonce,
                    keeps_higher_nonce: account.keeps_higher_nonce,
                    balance,
                    code: code.take(),
                    clears_storage,
                    storage,
                }
            });
            clears_storage = false;
            if slots.peek().is_none() {
                return;
            }
        }
    }
}

impl HistoricalState {
    fn slots(&self, address: &Address) -> &Slots {
        self.storage.get(address).unwrap_or(&NO_SLOTS)
    }

    /// Returns whether an account is marked as removed, and whether its storage is marked as local.
    fn marks_of(&self, address: &Address) -> Option<[bool; 2]> {
        let marks = self.marks.as_ref()?;
        Some([&marks.removed, &marks.local_storage].map(|set| set.contains(address)))
    }
}
