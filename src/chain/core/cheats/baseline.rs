//! Keeps a chain's baseline: a saved point to which it returns as often as wanted.
//!
//! The baseline is a snapshot that clients cannot see, together with the settings that a revert
//! leaves alone. So it is stored, backed up and spared by pruning like any other snapshot.
//!
//! *Invariant.* Only a [`BaselineChange`] removes that snapshot. The leader refuses each other
//! command that would, by [`Chain::check_keeps_baseline`].

#[cfg(test)]
mod tests;

use super::{finality::Finality, settings::Settings, snapshot::Snapshot};
use crate::{
    ApplyError, Chain, Rejection,
    archive::StateChanges,
    command::{Action, Cheat, Extension, SettingsChange, Write},
    history::History,
};
use alloy::primitives::{Address, B256, U256};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, sync::Arc};

/// An entry about the baseline. New variants go to the end.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum BaselineChange {
    /// Makes the present chain its baseline.
    Save {
        /// Whether it may replace any earlier baseline.
        replaces: bool,
        /// Only version 0.11.0 sets this. It is stored, and decides nothing.
        is_along: bool,
    },
    /// Returns to the baseline, and keeps it.
    Restore,
    /// Removes the baseline, if there is one.
    Drop,
}

impl BaselineChange {
    /// Returns a save, which may replace an earlier baseline or not.
    pub const fn save(replaces: bool) -> Self {
        Self::Save {
            replaces,
            is_along: false,
        }
    }
}

/// Returns the refusal of a restore that finds no baseline.
pub fn no_baseline() -> Rejection {
    let reason =
        "the chain has no baseline; save one with `baseline_save` or `praline baseline save`";
    Rejection::InvalidValue(reason.to_owned())
}

/// What clients see of a baseline.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BaselinePoint {
    /// The number of its newest block.
    pub number: u64,
    /// The hash of that block.
    pub hash: B256,
    /// The real time at which it was saved, Unix milliseconds.
    pub saved_at_ms: u64,
    /// The chain's version at that time, which no other save has.
    pub version: u64,
}

/// What a baseline has beside its snapshot.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Baseline {
    /// The key of its snapshot.
    snapshot: u64,
    saved_at_ms: u64,
    /// Version 0.11.0 needs this field in the checkpoints that it receives.
    is_along: bool,
    settings: SavedSettings,
    /// The accounts that the config has gained since the save, with their balances.
    funded: BTreeMap<Address, U256>,
}

/// Every setting that a cheat can change.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct SavedSettings {
    /// It lacks the next two, which `Settings` does not store.
    stored: Settings,
    listed: Vec<Address>,
    finality: Finality,
    price_bump: Option<u64>,
    default_gas_price: Option<u64>,
}

impl SavedSettings {
    fn of(chain: &Chain) -> Self {
        let mut stored = chain.settings.clone();
        Self {
            listed: std::mem::take(&mut stored.listed).into_iter().collect(),
            finality: std::mem::take(&mut stored.finality),
            stored,
            price_bump: chain.pool.changed_price_bump,
            default_gas_price: chain.appendix.default_gas_price,
        }
    }

    fn put_in_force(&self, chain: &mut Chain) {
        chain.set_block_gas_limit(self.stored.block_gas_limit);
        chain.settings = Settings {
            listed: self.listed.iter().copied().collect(),
            finality: self.finality,
            ..self.stored.clone()
        };
        chain.pool.changed_price_bump = self.price_bump;
        chain.appendix.default_gas_price = self.default_gas_price;
    }
}

impl Baseline {
    /// Encrypts the keys of its accounts, for a backup.
    pub(crate) fn encrypt_keys(&mut self) {
        let keyring = &mut self.settings.stored.keyring;
        *keyring = keyring.encrypted();
    }
}

impl Chain {
    /// Returns the chain's baseline, if it has one.
    pub fn baseline(&self) -> Option<BaselinePoint> {
        let saved_at_ms = self.appendix.baseline.as_ref()?.saved_at_ms;
        self.baseline_snapshot().map(|snapshot| BaselinePoint {
            number: snapshot.head.header.number,
            hash: snapshot.head.hash,
            saved_at_ms,
            version: snapshot.version,
        })
    }

    /// Returns the key of the snapshot that clients cannot see.
    pub(crate) fn baseline_key(&self) -> Option<u64> {
        Some(self.appendix.baseline.as_ref()?.snapshot)
    }

    fn baseline_snapshot(&self) -> Option<&Snapshot> {
        self.snapshots.live.get(&self.baseline_key()?)
    }

    /// Returns whether a restore reads its state from the archive.
    pub fn has_pruned_baseline(&self) -> bool {
        self.baseline_snapshot()
            .is_some_and(|snapshot| snapshot.state.is_none())
    }

    /// Checks that a change fits the baseline that the chain has, or lacks.
    pub fn check_baseline(&self, change: BaselineChange) -> Result<(), Rejection> {
        match (change, self.baseline()) {
            (BaselineChange::Restore, None) => Err(no_baseline()),
            (BaselineChange::Save { replaces, .. }, Some(point)) if !replaces => {
                Err(Rejection::InvalidValue(format!(
                    "the chain already has a baseline, at block {}; to save over it, pass \
                     `{{\"replace\": true}}` or `--replace`",
                    point.number
                )))
            }
            _ => Ok(()),
        }
    }

    /// Refuses a command that would remove the baseline.
    pub fn check_keeps_baseline(&self, action: &Action) -> Result<(), Rejection> {
        let Some(point) = self.baseline() else {
            return Ok(());
        };
        let what =
            match action {
                Action::Write(Write::Cheat(Cheat::Reset) | Write::Fork { .. }) => "a reset",
                Action::Write(Write::Cheat(Cheat::Revert { id }))
                    if (self.snapshot(*id)).is_some_and(|older| older.version < point.version) =>
                {
                    "a revert to this older snapshot"
                }
                Action::Write(
                    Write::Cheat(Cheat::Rollback { depth }) | Write::Reorg { depth, .. },
                ) if *depth > self.blocks_after_baseline() => "going back so many blocks",
                Action::Write(Write::Load(_) | Write::LoadFirst { .. }) => "loading a dump",
                Action::Extension(Extension::Refresh(_) | Extension::RefreshOnward(_)) => {
                    "moving the fork"
                }
                _ => return Ok(()),
            };
        Err(Rejection::InvalidValue(format!(
            "{what} would remove the baseline at block {}; return to it with `baseline_restore`, \
             or remove it first with `baseline_drop`",
            point.number
        )))
    }

    /// Returns how many of the newest blocks can be replaced without removing a baseline.
    pub fn blocks_after_baseline(&self) -> u64 {
        self.baseline()
            .map_or(u64::MAX, |point| self.head.header.number - point.number)
    }

    /// Applies a change. `self.version` is already incremented.
    pub(crate) fn apply_baseline(
        &mut self,
        change: BaselineChange,
        history: &dyn History,
        changes: &mut StateChanges,
    ) -> Result<(), ApplyError> {
        match change {
            BaselineChange::Save { is_along, .. } => self.save_baseline(is_along),
            BaselineChange::Restore => self.restore_baseline(history, changes)?,
            BaselineChange::Drop => self.drop_baseline(),
        }
        Ok(())
    }

    fn save_baseline(&mut self, is_along: bool) {
        self.drop_baseline();
        self.appendix.separate_snapshots = true;
        self.appendix.baseline = Some(Arc::new(Baseline {
            snapshot: self.take_snapshot(),
            saved_at_ms: self.last_entry.created_at_ms,
            is_along,
            settings: SavedSettings::of(self),
            funded: BTreeMap::new(),
        }));
    }

    pub(crate) fn drop_baseline(&mut self) {
        if let Some(baseline) = self.appendix.baseline.take() {
            self.snapshots.remove(baseline.snapshot);
        }
    }

    fn restore_baseline(
        &mut self,
        history: &dyn History,
        changes: &mut StateChanges,
    ) -> Result<(), ApplyError> {
        let Some(baseline) = self.appendix.baseline.clone() else {
            return Ok(());
        };
        let point = self.return_to_snapshot(baseline.snapshot, history, changes)?;
        self.revert_horizon(point, history)?;
        if self.appendix.habits.reuses_snapshot_ids {
            self.reuse_snapshot_id(self.appendix.snapshot_ids.id_of(baseline.snapshot) + 1);
        }
        baseline.settings.put_in_force(self);
        let funded = baseline.funded.clone();
        self.apply_config_cheats(self.funding(funded), history, changes)
    }

    /// Lets a later restore keep a change of the config.
    pub(crate) fn configure_baseline(
        &mut self,
        change: &SettingsChange,
        history: &dyn History,
    ) -> Result<(), ApplyError> {
        let Some(baseline) = &self.appendix.baseline else {
            return Ok(());
        };
        // What a cheat does may depend on the other settings, so a copy of the chain applies it.
        let mut copy = self.clone();
        baseline.settings.put_in_force(&mut copy);
        copy.apply_config_cheats(change.cheats.clone(), history, &mut StateChanges::default())?;

        let mut baseline = Baseline::clone(baseline);
        baseline.settings = SavedSettings::of(&copy);
        baseline.funded.extend(change.funded.iter().copied());
        self.appendix.baseline = Some(Arc::new(baseline));
        Ok(())
    }
}
