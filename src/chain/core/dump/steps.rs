//! Turns the states of a dump into changes of accounts.
//!
//! An account of the dump replaces the current one. On a fork, the slots that it does not list are
//! the upstream network's. A *merge* keeps the current values of those slots instead.

use super::{
    Dump, DumpError, accounts::Slot, bytecode, marks::Marks, numbers::number, plan::PlanBuilder,
    quoting::reserve_parse,
};
use crate::{
    command::load::{AccountChange, LoadStep, SLOTS_PER_CHANGE},
    state::State,
};
use alloy::primitives::{Address, B256, Bytes, U256};
use serde::Deserialize;
use serde_json::value::RawValue;
use std::{collections::BTreeMap, mem::take, rc::Rc};

/// The approximate size of a step with changes of accounts.
const STEP_BYTES: usize = 1 << 20;

type Slots = BTreeMap<U256, U256>;

/// The slots of an account without any.
static NO_SLOTS: Slots = Slots::new();

/// The whole state after a block.
#[derive(Deserialize)]
struct HistoricalState {
    accounts: BTreeMap<Address, HistoricalAccount>,
    #[serde(default)]
    storage: BTreeMap<Address, BTreeMap<U256, U256>>,
    #[serde(default)]
    marks: Option<Marks>,
}

#[derive(Deserialize)]
struct HistoricalAccount {
    balance: U256,
    #[serde(deserialize_with = "number")]
    nonce: u64,
    #[serde(default)]
    code: Option<Box<RawValue>>,
}

/// An account of a dumped state.
struct Account<'a> {
    address: Address,
    nonce: u64,
    keeps_higher_nonce: bool,
    balance: U256,
    code: Bytes,
    /// The marks of its state; `None` in dumps that have none.
    marks: Option<&'a Marks>,
}

/// Passes the steps of a load on to its plan.
pub(super) struct StepBuilder<'a, 'c> {
    pub(super) plan: PlanBuilder<'a, 'c>,
    /// The changes for the next step, and their size.
    changes: Vec<AccountChange>,
    changes_bytes: usize,
    /// The state of the fork that loads the dump.
    fork: Option<&'c State>,
    /// The slots that this fork has set to zero, with their values on the upstream network.
    zeroed: BTreeMap<Address, Slots>,
    /// The last historical state in the steps.
    before: Option<Rc<HistoricalState>>,
    /// Whether an account keeps the slots that the dump lacks.
    merges: bool,
}

impl<'a, 'c> StepBuilder<'a, 'c> {
    pub(super) fn new(plan: PlanBuilder<'a, 'c>, fork: Option<&'c State>, merges: bool) -> Self {
        Self {
            plan,
            changes: Vec::new(),
            changes_bytes: 0,
            fork,
            zeroed: fork.map_or_default(State::zeroed_slots),
            before: None,
            merges,
        }
    }

    pub(super) fn add(&mut self, step: LoadStep) -> Result<(), DumpError> {
        self.end_changes()?;
        self.plan.add_step(step)
    }

    pub(super) fn finish(mut self) -> Result<PlanBuilder<'a, 'c>, DumpError> {
        self.end_changes()?;
        Ok(self.plan)
    }

    fn change(&mut self, change: AccountChange) -> Result<(), DumpError> {
        self.changes_bytes += change.size();
        self.changes.push(change);
        if self.changes_bytes > STEP_BYTES {
            self.end_changes()?;
        }
        Ok(())
    }

    fn end_changes(&mut self) -> Result<(), DumpError> {
        if take(&mut self.changes_bytes) == 0 {
            return Ok(());
        }
        let changes = take(&mut self.changes);
        self.plan.add_step(LoadStep::Accounts(changes))
    }

    pub(super) fn add_final_state(&mut self, dump: &Dump) -> Result<(), DumpError> {
        let marks = dump.praline.as_ref().map(|extension| &extension.marks);
        for dumped in dump.each_account() {
            let dumped = dumped?;
            let is_lowered = marks.is_some_and(|all| all.lowered_nonces.contains(&dumped.address));
            let account = Account {
                address: dumped.address,
                nonce: dumped.nonce,
                keeps_higher_nonce: !is_lowered && self.before.is_none(),
                balance: dumped.balance,
                code: dumped.code.clone(),
                marks,
            };
            self.replace(&account, dumped.slots(&dump.spool))?;
        }
        self.remove_all_but(|address| dump.accounts.lists(address))
    }

    /// Adds the changes since the last historical state, or the whole state if it is the first.
    /// `json` is the pair of a block's hash and its state.
    pub(super) fn add_historical_state(&mut self, json: &[u8]) -> Result<(), DumpError> {
        let memory = reserve_parse(json)?;
        let (_, state): (B256, HistoricalState) = serde_json::from_slice(json)?;
        drop(memory);

        let before = self.before.clone();
        for (address, account) in &state.accounts {
            let slots = state.slots(address);
            let code = account.code.as_deref().map(RawValue::get);
            let old = before.as_ref().and_then(|before| {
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
                marks: state.marks.as_ref(),
            };
            let Some((_, old_slots)) = old else {
                self.replace(
                    &account,
                    slots.iter().map(|(slot, value)| Ok((*slot, *value))),
                )?;
                continue;
            };
            let mut changed: Slots = old_slots.keys().map(|slot| (*slot, U256::ZERO)).collect();
            changed.extend(slots);
            changed.retain(|slot, value| old_slots.get(slot) != Some(value));
            self.set(&account, None, false, changed.into_iter().map(Ok))?;
        }
        self.remove_all_but(|address| state.accounts.contains_key(address))?;
        self.before = Some(Rc::new(state));
        Ok(())
    }

    /// Removes the accounts of the last historical state that the next state lacks.
    fn remove_all_but(&mut self, stays: impl Fn(&Address) -> bool) -> Result<(), DumpError> {
        let before = self.before.clone();
        let addresses = before.iter().flat_map(|state| state.accounts.keys());
        for address in addresses.filter(|address| !stays(address)) {
            self.change(AccountChange::Removed { address: *address })?;
        }
        Ok(())
    }

    /// Replaces a whole account.
    fn replace(
        &mut self,
        account: &Account<'_>,
        slots: impl Iterator<Item = Result<Slot, DumpError>>,
    ) -> Result<(), DumpError> {
        let Account { address, marks, .. } = *account;
        if marks.is_some_and(|marks| marks.removed.contains(&address)) {
            return self.change(AccountChange::Removed { address });
        }
        let is_local = marks.is_some_and(|marks| marks.local_storage.contains(&address));
        let inherited = if is_local { None } else { self.fork };
        // Only clearing cuts a storage off from the upstream network.
        let clears = inherited.is_none() && (!self.merges || self.fork.is_some());

        let mut undone = Slots::new();
        if let Some(state) = inherited
            && !self.merges
        {
            // The fork's own writes are undone.
            undone.extend(state.written_slots(address));
            undone.extend(self.zeroed.get(&address).unwrap_or(&NO_SLOTS));
        }
        if let Some(before) = &self.before
            && !clears
        {
            // So are those of the dump's states before this one.
            undone.extend(
                before
                    .slots(&address)
                    .keys()
                    .map(|slot| (*slot, U256::ZERO)),
            );
        }
        let slots = undone.into_iter().map(Ok).chain(slots);
        self.set(account, Some(account.code.clone()), clears, slots)
    }

    /// Sets an account and some of its slots, many of them in several changes. The last value of a
    /// slot counts.
    fn set(
        &mut self,
        account: &Account<'_>,
        mut code: Option<Bytes>,
        mut clears_storage: bool,
        slots: impl Iterator<Item = Result<Slot, DumpError>>,
    ) -> Result<(), DumpError> {
        let Account {
            address,
            nonce,
            balance,
            ..
        } = *account;
        // Only a dump with marks distinguishes an empty account from a removed one.
        let is_kept_empty =
            account.marks.is_some() && nonce == 0 && balance.is_zero() && account.code.is_empty();
        let mut slots = slots.peekable();
        loop {
            let storage = slots.by_ref().take(SLOTS_PER_CHANGE);
            let storage = storage.collect::<Result<_, _>>()?;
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
            })?;
            clears_storage = false;
            if slots.peek().is_none() {
                return Ok(());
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
