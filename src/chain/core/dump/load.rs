//! Loads a dumped chain (`anvil_loadState`, `--load-state`): its blocks unchanged, and its accounts over the current
//! state.
//!
//! A dump consists of steps, which are grouped into parts that fit into log entries. Blocks replace those from the same
//! number on. They are not executed, and their receipts are not checked. An account of the dump replaces the current
//! one, but its nonce does not decrease. Other accounts stay. The first block invalidates all snapshots, unless the
//! chain keeps those before it. Transactions that can never be mined leave the pool.
//!
//! Each part is one entry, and is loaded as a whole or not at all. During the load of several parts, readers see the
//! progress. After a failure, the dump can be loaded again.

#[cfg(test)]
mod tests;

pub use crate::command::load::{AccountChange, LoadPart, LoadStep, PART_BYTES, STEP_BYTES_MAX};

use crate::{
    ApplyError, Chain, Rejection,
    archive::{RevertPoint, StateChanges, store::Order},
    block::BlockRecord,
    cheats::time::offset,
    facts::FactKey,
    history::{History, blocks},
    state::{AccountInfo, State, StateError, StateOverlay},
};
use alloy::{
    consensus::Header,
    primitives::{Address, KECCAK256_EMPTY},
};
use std::{borrow::Borrow, collections::BTreeSet, sync::Arc};

impl Chain {
    /// Checks that the part can be loaded. The leader calls this before it proposes the part.
    pub fn check_load(&self, part: &LoadPart) -> Result<(), Rejection> {
        self.check_steps(part)?;
        match self.missing_for_load([part]) {
            missing if missing.is_empty() => Ok(()),
            missing => Err(Rejection::MissingFacts(missing)),
        }
    }

    fn check_steps(&self, part: &LoadPart) -> Result<(), Rejection> {
        let refuse = |message: String| Err(Rejection::InvalidValue(message));
        let mut before: Option<u64> = None;
        for step in &part.steps {
            if step.size() > STEP_BYTES_MAX {
                return refuse(format!(
                    "a step of the dump has {} bytes, at most {STEP_BYTES_MAX} are allowed",
                    step.size()
                ));
            }
            if let LoadStep::Resume { number, .. } | LoadStep::ResumeAt { number, .. } = step
                && *number >= u64::MAX - 1
            {
                return refuse(format!("no block can follow block {number} of the dump"));
            }
            let LoadStep::Block { record, .. } = step else {
                continue;
            };
            let block = match BlockRecord::decode(record) {
                Ok(block) => block,
                Err(error) => return refuse(format!("the dump holds {error}")),
            };
            let (number, last) = (block.first_number(), block.header.number);
            if !block.fits_its_range()
                || (block.range.is_some() && number <= self.spec.genesis.number)
            {
                return refuse(format!("block {last} of the dump does not fit its `range`"));
            }
            // The numbers have a gap if the dumped chain began with a dump without blocks.
            if before.is_some_and(|before| before >= number) {
                return refuse(format!(
                    "block {number} of the dump does not follow the one before it"
                ));
            }
            if number < self.spec.genesis.number || last == u64::MAX {
                let remedy = match self.fork {
                    Some(_) => {
                        "; fork the block from which the dumped chain forks, or start a plain chain with `--drop-fork`"
                    }
                    None => "",
                };
                return refuse(format!(
                    "block {number} of the dump lies before this chain's first block {}{remedy}",
                    self.spec.genesis.number
                ));
            }
            before = Some(last);
        }
        Ok(())
    }

    /// Returns facts that a fork needs before these parts change it: accounts, or slots if all accounts are known. The
    /// upstream network has no slots of most accounts of a dump.
    pub fn missing_for_load(
        &self,
        parts: impl IntoIterator<Item = impl Borrow<LoadPart>>,
    ) -> Vec<FactKey> {
        if self.fork.is_none() {
            return Vec::new();
        }
        let mut accounts = BTreeSet::new();
        let mut slots = BTreeSet::new();
        let mut cleared = BTreeSet::new();
        for part in parts {
            let changes = part.borrow().steps.iter().filter_map(|step| match step {
                LoadStep::Accounts(changes) => Some(changes),
                _ => None,
            });
            for (address, clears, storage) in changes.flatten().map(AccountChange::target) {
                if clears {
                    cleared.insert(address);
                }
                if self.state.lacks(&FactKey::Account(address)) {
                    accounts.insert(FactKey::Account(address));
                } else if !cleared.contains(&address) {
                    let written = storage.iter().map(|(slot, _)| *slot);
                    let lacked = written.filter(|slot| self.state.lacks_for_write(address, *slot));
                    slots.extend(lacked.map(|slot| FactKey::Slot(address, slot)));
                }
            }
        }
        let missing = if accounts.is_empty() { slots } else { accounts };
        missing.into_iter().collect()
    }

    /// Applies the steps of a part.
    pub(crate) fn load(
        &mut self,
        part: &LoadPart,
        proposed_at_ms: u64,
        history: &dyn History,
        changes: &mut StateChanges,
    ) -> Result<(), ApplyError> {
        let base = self.version;
        let mut is_first_block = true;
        let mut resumed_at = 0;
        // Changes before a block belong to the block's own version, so that the block can be executed again on the
        // version before.
        let mut pending: Option<StateOverlay> = None;
        for (at, step) in part.steps.iter().enumerate() {
            match step {
                LoadStep::Accounts(accounts) => {
                    let overlay = pending
                        .get_or_insert_with(|| overlay_for(self.state.clone(), &part.steps[at..]));
                    for account in accounts {
                        let (address, nonce) = apply_change(overlay, account)?;
                        self.pool.remove_stale(address, nonce);
                    }
                }
                LoadStep::Block { record, has_state } => {
                    let block = BlockRecord::decode(record).map_err(|error| {
                        ApplyError::Refused(Rejection::InvalidValue(error.to_string()))
                    })?;
                    self.next_version(pending.take(), changes);
                    if std::mem::take(&mut is_first_block) {
                        self.make_room_for(block.first_number(), base, history, changes)?;
                    }
                    self.load_block(block, *has_state, changes);
                }
                LoadStep::Finish {
                    gas_limit,
                    coinbase,
                } => {
                    let settings = &mut self.settings;
                    settings.block_gas_limit = gas_limit.unwrap_or(settings.block_gas_limit);
                    settings.coinbase = coinbase.unwrap_or(settings.coinbase);
                }
                LoadStep::Resume {
                    number,
                    timestamp,
                    base_fee,
                } => {
                    self.next_version(pending.take(), changes);
                    resumed_at = *timestamp;
                    let later = self.head.header.timestamp.saturating_add(1);
                    self.resume(*number, later.max(*timestamp), *base_fee, changes);
                }
                LoadStep::ResumeAt {
                    number,
                    timestamp,
                    base_fee,
                } => {
                    self.next_version(pending.take(), changes);
                    resumed_at = *timestamp;
                    self.resume(*number, *timestamp, *base_fee, changes);
                }
                LoadStep::IncreaseTo { timestamp } => {
                    resumed_at = resumed_at.max(*timestamp);
                    self.record_increase(*timestamp);
                }
                LoadStep::Aliases(aliases) => changes.aliases.extend_from_slice(aliases),
            }
        }
        self.next_version(pending, changes);
        self.advance_clock(self.head.header.timestamp.max(resumed_at), proposed_at_ms);
        Ok(())
    }

    /// Moves the clock to `timestamp` if it is behind.
    fn advance_clock(&mut self, timestamp: u64, now_ms: u64) {
        let clock = self.settings.clock(now_ms);
        if clock.is_some_and(|clock| clock < timestamp) {
            self.settings.time_offset_seconds = offset(timestamp, now_ms);
        }
    }

    /// Ends the snapshots that do not outlive a load of the blocks from `number` on.
    fn end_snapshots_from(&mut self, number: u64) {
        let mut newest_first = self.snapshots.live.values().rev();
        let kept = newest_first.find(|snapshot| snapshot.head.header.number < number);
        let version = kept
            .filter(|_| self.appendix.loads_keep_snapshots)
            .map_or(0, |snapshot| snapshot.version);
        self.snapshots.remove_after(version);
    }

    /// Removes the blocks from `number` on. The dump is applied to the newest state, of version `base`, so that stays.
    fn make_room_for(
        &mut self,
        number: u64,
        base: u64,
        history: &dyn History,
        changes: &mut StateChanges,
    ) -> Result<(), ApplyError> {
        self.end_snapshots_from(number);
        let first = self.spec.genesis.number;
        let head = self.head.header.number;
        // The first block is replaced, not removed, because a chain always has one.
        let mut stays = number.saturating_sub(1).max(first);
        if stays >= head {
            return Ok(());
        }
        if history.horizon().hides(stays) {
            self.snapshots.remove_after(0);
            stays = first;
        }
        self.load_horizon(number);
        let version =
            self.fold_replaced(stays.min(number.saturating_sub(1)), base, history, changes)?;
        changes.revert = Some(RevertPoint {
            block_number: stays,
            version,
        });
        // An earlier dump may have left a gap.
        if let Some(block) = blocks(history, first..=stays, Order::Descending).next() {
            self.set_older_head(&*block?, history)?;
        }
        Ok(())
    }

    /// Joins the versions after block `stays` into the version `base`, because no block names them any more. Returns the
    /// last version before the joined one.
    fn fold_replaced(
        &self,
        stays: u64,
        base: u64,
        history: &dyn History,
        changes: &mut StateChanges,
    ) -> Result<u64, ApplyError> {
        // A revert to version 0 is a reset.
        let mut kept = (history.horizon().version).max(self.state.forked_at().unwrap_or(1));
        for block in blocks(history, self.spec.genesis.number..=stays, Order::Descending) {
            let block = block?;
            if block.has_state() {
                kept = kept.max(block.version);
                break;
            }
        }
        // A snapshot names its version, too.
        if let Some((_, snapshot)) = self.snapshots.live.get_max() {
            kept = kept.max(snapshot.version);
        }
        let folded = if kept < base {
            history.changed(kept, base)?
        } else {
            None
        };
        let Some(mut folded) = folded else {
            return Ok(base);
        };
        // The reads of a fork ask whether a key has ever changed.
        if self.fork.is_none() {
            let later = || changes.diffs.iter().map(|(_, diff)| diff);
            folded.storage.retain(|key, before| {
                let at_base = later().find_map(|diff| diff.storage.get(key).copied());
                *before != at_base.unwrap_or_else(|| self.state.stored_slot(key.0, key.1))
            });
        }
        changes.diffs.insert(0, (base, folded));
        Ok(kept)
    }

    /// Makes an empty block the head, which takes the place of the blocks that the dump lacks. If the chain is already
    /// longer than the dump, its head stays.
    fn resume(
        &mut self,
        number: u64,
        timestamp: u64,
        base_fee: Option<u64>,
        changes: &mut StateChanges,
    ) {
        let newest = &self.head.header;
        if newest.base_fee_per_gas.is_some() && base_fee.is_some() {
            self.settings.next_base_fee = base_fee;
        }
        if number <= newest.number {
            return;
        }
        self.end_snapshots_from(number);
        let header = Header {
            number,
            state_root: self.state.root(),
            ..self.next_header(timestamp)
        };
        let hash = header.hash_slow();
        let block = BlockRecord::without_transactions(header, hash, 0);
        self.load_block(block, true, changes);
    }

    fn load_block(&mut self, mut block: BlockRecord, has_state: bool, changes: &mut StateChanges) {
        block.version = if has_state {
            self.version
        } else {
            BlockRecord::NO_STATE
        };
        block.from_dump = true;
        self.set_next_head(&block, 0);
        changes.blocks.push(Arc::new(block));
    }

    /// Begins a new version of the chain with these changes of the state.
    fn next_version(&mut self, overlay: Option<StateOverlay>, changes: &mut StateChanges) {
        self.version += 1;
        if let Some(overlay) = overlay {
            let (state, diff) = overlay.finish();
            self.state = state;
            self.pool.follow(&self.state, &diff);
            changes.diffs.push((self.version, diff));
        }
    }
}

/// Returns an overlay with room for the changes of accounts with which these steps begin.
fn overlay_for(state: State, steps: &[LoadStep]) -> StateOverlay {
    let changes = steps.iter().map_while(|step| match step {
        LoadStep::Accounts(changes) => Some(changes),
        _ => None,
    });
    let slots = changes.flatten().map(|change| change.target().2.len());
    let mut overlay = StateOverlay::new(state);
    overlay.reserve(slots.clone().count(), slots.sum());
    overlay
}

/// Applies a change of one account, and returns its address and its nonce.
fn apply_change(
    overlay: &mut StateOverlay,
    change: &AccountChange,
) -> Result<(Address, u64), StateError> {
    let (address, clears_storage, storage) = change.target();
    let info = match change {
        AccountChange::Removed { .. } => {
            overlay.remove_account(address);
            return Ok((address, 0));
        }
        AccountChange::Empty { .. } => AccountInfo::default(),
        AccountChange::Set {
            nonce,
            keeps_higher_nonce,
            balance,
            code,
            ..
        } => {
            let before = overlay.read_account(address)?.unwrap_or_default();
            let floor = if *keeps_higher_nonce { before.nonce } else { 0 };
            AccountInfo {
                nonce: (*nonce).max(floor),
                balance: *balance,
                code_hash: match code {
                    None => before.code_hash,
                    Some(code) if code.is_empty() => KECCAK256_EMPTY,
                    Some(code) => overlay.add_code(code.clone()),
                },
            }
        }
    };
    if clears_storage {
        overlay.clear_storage(address);
    }
    overlay.set_account(address, info);
    for (slot, value) in storage {
        overlay.set_storage(address, *slot, *value);
    }
    // EIP-161: an empty account is not in the trie.
    let is_empty =
        info == AccountInfo::default() && overlay.state().storage_of(address).next().is_none();
    if is_empty && matches!(change, AccountChange::Set { .. }) {
        overlay.remove_account(address);
    }
    Ok((address, info.nonce))
}
