//! Moves a fork to a newer block of its network, and keeps what was changed here.
//!
//! A *change* is a balance, nonce, code or slot that differs from its fact. It stays, and all other values follow the
//! network. A *conflict* is a change of a value that the network has changed, too. The fork's own blocks, its pool and
//! its snapshots end. Empty blocks take their place as far as the number or the time would otherwise go back.
//!
//! *Invariant.* One entry has the new block and all facts that the changes need, so the fork moves whole or not at all.

use crate::{
    Chain, ForkBase, Rejection,
    archive::StateChanges,
    cheats::{settings::Settings, time::offset},
    facts::{BadFacts, FactKey, Facts},
    spec::Hardfork,
    state::{AccountInfo, State, StateOverlay, StateRead as _, is_ring},
};
use alloy::primitives::{Address, B256, KECCAK256_EMPTY, U256};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, sync::Arc};

/// The entry that moves a fork.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Refresh {
    /// The new start of the fork.
    pub base: Arc<ForkBase>,
    /// The network's values there of all that was changed here.
    pub facts: Arc<Facts>,
}

/// A part of an account.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Field {
    /// Its balance.
    Balance,
    /// Its nonce.
    Nonce,
    /// The hash of its code.
    Code,
    /// A slot.
    Slot(U256),
}

/// A value that both sides have changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Conflict {
    /// The account.
    pub address: Address,
    /// The value's place in it.
    pub field: Field,
    /// The network's value at the old block.
    pub before: U256,
    /// The network's value at the new block.
    pub network: U256,
    /// The value here, which stays.
    pub kept: U256,
}

/// What a refresh does.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Refreshed {
    /// The number of the fork's old block.
    pub from_block: u64,
    /// The number of its new block.
    pub to_block: u64,
    /// The number of accounts with changes.
    pub accounts: usize,
    /// The number of changed slots.
    pub slots: usize,
    /// The number of own blocks that end.
    pub blocks: u64,
    /// The number of pooled transactions that end.
    pub transactions: usize,
    /// The conflicts, by account.
    pub conflicts: Vec<Conflict>,
}

/// What a refresh does, with its effects on contracts.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RefreshReport {
    /// What stays and what ends.
    pub summary: Refreshed,
    /// The contracts that both sides have deployed. Their storage here hides the network's.
    pub deployed_twice: Vec<Address>,
    /// The number of empty blocks after the new block.
    pub added_blocks: u64,
    /// The hardfork before and after, if it changes.
    pub hardforks: Option<[Hardfork; 2]>,
    /// The block gas limit before and after, if it changes.
    pub gas_limits: Option<[u64; 2]>,
}

/// An account that was changed here.
struct Changed {
    /// The account at the old block, and here.
    infos: [Option<AccountInfo>; 2],
    /// Whether its storage inherits nothing from the network.
    is_replaced: bool,
    /// Its changed slots, each with the value at the old block, and here.
    slots: BTreeMap<U256, [U256; 2]>,
}

/// Returns the changes of a fork's state, without the hashes that its blocks have stored.
fn changes_of(state: &State) -> BTreeMap<Address, Changed> {
    let facts = state.slot_facts();
    let changed = |(address, before): (Address, Option<AccountInfo>)| {
        let infos = [before, state.stored_account(address)];
        let is_created =
            before.is_none() && infos[1].is_some_and(|info| info.code_hash != KECCAK256_EMPTY);
        let is_replaced = is_created || state.has_lost_storage(address);
        let known = facts.range((address, U256::ZERO)..=(address, U256::MAX));
        let known = known.filter(|_| !is_replaced && before.is_some());
        let mut slots: BTreeMap<_, _> = known
            .map(|((_, slot), value)| (*slot, [*value, U256::ZERO]))
            .collect();
        for (slot, value) in state.storage_of(address) {
            slots.entry(slot).or_default()[1] = value;
        }
        slots.retain(|_, [before, here]| before != here && !is_ring(address));
        (infos[0] != infos[1] || is_replaced || !slots.is_empty()).then_some((
            address,
            Changed {
                infos,
                is_replaced,
                slots,
            },
        ))
    };
    state
        .account_facts()
        .into_iter()
        .filter_map(changed)
        .collect()
}

/// Returns the facts that `state` needs for these changes. Slots are named once their account is known.
fn lacked(state: &State, changes: &BTreeMap<Address, Changed>) -> Vec<FactKey> {
    let mut keys = Vec::new();
    for (address, changed) in changes {
        if state.lacks(&FactKey::Account(*address)) {
            keys.push(FactKey::Account(*address));
        } else if !changed.is_replaced {
            let slots = changed
                .slots
                .keys()
                .map(|slot| FactKey::Slot(*address, *slot));
            keys.extend(slots.filter(|key| state.lacks(key)));
        }
    }
    keys
}

impl Chain {
    /// Returns what a refresh would do, or the facts that it lacks.
    pub fn try_refresh(&self, refresh: &Refresh) -> Result<RefreshReport, Rejection> {
        self.clone()
            .refresh_onward(refresh, 0, &mut StateChanges::default())
    }

    /// Moves the fork, takes the network's gas limit unless a cheat has set one, and adds the empty blocks.
    pub(crate) fn refresh_onward(
        &mut self,
        refresh: &Refresh,
        now_ms: u64,
        changes: &mut StateChanges,
    ) -> Result<RefreshReport, Rejection> {
        let old = self.clone();
        let mut report = self.refresh(refresh, now_ms, changes)?;
        if let Some(fork) = &old.fork {
            let hardforks = [fork.base.hardfork, refresh.base.hardfork];
            let gas_limits = [fork.base.gas_limit, refresh.base.gas_limit];
            report.hardforks = (hardforks[0] != hardforks[1]).then_some(hardforks);
            if old.settings.block_gas_limit == gas_limits[0] && gas_limits[0] != gas_limits[1] {
                self.settings.block_gas_limit = gas_limits[1];
                report.gas_limits = Some(gas_limits);
            }
        }
        let (reached, increased_to) = (&old.head.header, self.head.increased_to);
        let seconds = reached.timestamp.saturating_sub(self.head.header.timestamp);
        let blocks = reached.number.saturating_sub(self.head.header.number);
        let l1_blocks = old.l1_height().saturating_sub(self.l1_height());
        report.added_blocks = blocks.max(l1_blocks).max(seconds.min(1));
        if let Some(interval) = seconds.checked_div(report.added_blocks) {
            let first_blocks = report.added_blocks - 1;
            if first_blocks > 0 {
                self.add_empty_blocks(first_blocks, interval, now_ms, changes)?;
            }
            self.add_empty_blocks(1, seconds - first_blocks * interval, now_ms, changes)?;
        }
        if let Some(timestamp) = increased_to {
            self.record_increase(timestamp);
        }
        Ok(report)
    }

    /// Returns the L1 block number of the head, which contracts on Arbitrum read as `block.number`; elsewhere 0.
    fn l1_height(&self) -> u64 {
        let family = self.spec.forks.l2().family;
        family.l1_block(self.head.header.number).unwrap_or_default()
    }

    pub(crate) fn refresh(
        &mut self,
        refresh: &Refresh,
        now_ms: u64,
        changes: &mut StateChanges,
    ) -> Result<RefreshReport, Rejection> {
        let old = self.clone();
        let mut report = RefreshReport {
            summary: self.check_refresh(refresh)?,
            ..RefreshReport::default()
        };
        self.version += 1;
        self.startup.last_reset = self.version;
        self.appendix.horizon = None;
        self.fork_from(&refresh.base, now_ms, changes);
        self.version += 1;
        self.add_facts(&refresh.facts, changes);
        let changed = changes_of(&old.state);
        let missing = lacked(&self.state, &changed);
        if !missing.is_empty() {
            return Err(Rejection::MissingFacts(missing));
        }
        let (network, mut overlay) = (
            self.state.account_facts(),
            StateOverlay::new(self.state.clone()),
        );
        for (address, account) in &changed {
            let theirs = network.get(address).copied().flatten();
            let has_code = [account.infos[0], account.infos[1], theirs]
                .map(|info| info.is_some_and(|info| info.code_hash != KECCAK256_EMPTY));
            if account.is_replaced
                && has_code == [false, true, true]
                && !old.spec.genesis.alloc.contains_key(address)
            {
                report.deployed_twice.push(*address);
            }
            let conflicts = old.carry(*address, account, theirs, &mut overlay)?;
            report.summary.conflicts.extend(conflicts);
            report.summary.accounts += 1;
            report.summary.slots += account.slots.len();
        }
        self.version += 1;
        let (state, diff) = overlay.finish();
        self.state = state;
        changes.diffs.push((self.version, diff));
        self.keep_settings(&old, now_ms);
        Ok(report)
    }

    /// Checks that the new block is a later one of the same network, and returns the report without the changes.
    fn check_refresh(&self, Refresh { base, facts }: &Refresh) -> Result<Refreshed, Rejection> {
        let refused = |message| Err(Rejection::InvalidValue(message));
        let Some(old) = self.fork.as_ref().map(|fork| &fork.base) else {
            return refused(
                "this chain is not a fork, so it cannot move to a newer block".to_owned(),
            );
        };
        let (from_block, to_block) = (old.header.number, base.header.number);
        if let (Some(old), Some(new)) = (&old.network, &base.network)
            && old.chain_id != new.chain_id
        {
            return refused(format!(
                "the fork is of the network {}, and the new block of {}",
                old.chain_id, new.chain_id
            ));
        }
        if to_block <= from_block {
            return refused(format!(
                "the fork is at block {from_block}, and block {to_block} is not newer"
            ));
        }
        if !base.is_encodable() || base.replay.is_some() || facts.block != base.hash {
            return refused(format!(
                "a fork cannot move to block {to_block} of this network"
            ));
        }
        match facts.check() {
            Err(error @ BadFacts::TooLarge(_)) => refused(format!(
                "the fork has changed too much of the network's state to move: {error}"
            )),
            Err(error) => refused(error.to_string()),
            Ok(()) => Ok(Refreshed {
                from_block,
                to_block,
                blocks: self.head.header.number.saturating_sub(from_block),
                transactions: self.pool.len(),
                ..Refreshed::default()
            }),
        }
    }

    /// Writes a changed account of this chain into the new fork, and returns its conflicts.
    fn carry(
        &self,
        address: Address,
        account: &Changed,
        network: Option<AccountInfo>,
        new: &mut StateOverlay,
    ) -> Result<Vec<Conflict>, Rejection> {
        let failed = |error: crate::state::StateError| Rejection::InvalidValue(error.to_string());
        let mut conflicts = Vec::new();
        let mut merged = |field, [before, kept, network]: [U256; 3]| {
            if before != kept && before != network && network != kept {
                // With a lower nonce, the next creation would collide with one of the network.
                let kept = if field == Field::Nonce {
                    kept.max(network)
                } else {
                    kept
                };
                conflicts.push(Conflict {
                    address,
                    field,
                    before,
                    network,
                    kept,
                });
                return kept;
            }
            if before == kept { network } else { kept }
        };
        let infos = [account.infos[0], account.infos[1], network].map(Option::unwrap_or_default);
        let info = AccountInfo {
            balance: merged(Field::Balance, infos.map(|info| info.balance)),
            nonce: merged(Field::Nonce, infos.map(|info| U256::from(info.nonce))).saturating_to(),
            code_hash: B256::from(merged(Field::Code, infos.map(|info| info.code_hash.into()))),
        };
        if account.infos[1].is_none() && info == AccountInfo::default() {
            new.remove_account(address);
        } else {
            if info.code_hash == infos[1].code_hash {
                let code = self.state.code(info.code_hash).map_err(failed)?;
                new.keep_code(info.code_hash, || code.original_bytes());
            }
            new.set_account(address, info);
        }
        if account.is_replaced {
            new.clear_storage(address);
        }
        for (slot, [before, kept]) in &account.slots {
            let network = new.storage(address, *slot).map_err(failed)?;
            new.set_storage(
                address,
                *slot,
                merged(Field::Slot(*slot), [*before, *kept, network]),
            );
        }
        // Every fork sets these balances and codes, and every block pays its beneficiary.
        let is_own =
            self.spec.genesis.alloc.contains_key(&address) || address == self.settings.coinbase;
        conflicts
            .retain(|conflict| !is_own || matches!(conflict.field, Field::Nonce | Field::Slot(_)));
        Ok(conflicts)
    }

    /// Continues with the settings of the old fork. The time never goes back, because contracts have stored it.
    fn keep_settings(&mut self, old: &Self, now_ms: u64) {
        let (begun, reached) = (self.head.header.timestamp, old.head.header.timestamp);
        let old_settings = old.settings.clone();
        self.settings = Settings {
            time_offset_seconds: old_settings
                .time_offset_seconds
                .max(offset(begun.max(reached), now_ms)),
            next_block_timestamp: old_settings
                .next_block_timestamp
                .filter(|time| *time > begun),
            ..old_settings
        };
        self.settings
            .finality
            .add_block(self.head.header.number.saturating_add(1));
        let reached = reached.max(old.head.increased_to.unwrap_or_default());
        if reached > begun {
            self.record_increase(reached);
        }
    }
}
