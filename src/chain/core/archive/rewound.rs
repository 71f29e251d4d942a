//! Keeps the last whole states that were rebuilt from the history, so that the next one costs only its distance from
//! the nearest. A walk over the chain, in either direction, then takes linear time in total.

use super::{Archive, store::StoreError};
use crate::state::State;
use std::{collections::VecDeque, ops::RangeInclusive, sync::atomic::Ordering};

/// The number of cached states. So many concurrent walks do not evict each other.
const STATES_MAX: usize = 4;

/// Whole states by version, the last used one last.
#[derive(Clone, Default)]
pub(super) struct Rewound(VecDeque<(u64, State)>);

impl Rewound {
    /// Returns the state that is nearest to `version`, among those of some versions.
    pub(super) fn nearest(
        &self,
        version: u64,
        among: &RangeInclusive<u64>,
    ) -> Option<&(u64, State)> {
        let known = self.0.iter().filter(|(known, _)| among.contains(known));
        known.min_by_key(|(known, _)| known.abs_diff(version))
    }

    /// Removes the states that a revert to `version` may replace.
    pub(super) fn revert(&mut self, version: u64) {
        self.0.retain(|(known, _)| *known < version);
    }
}

impl Archive {
    /// Keeps a state, unless the history has changed since `epoch`, or the state is pruned or from before its fork.
    pub(super) fn keep_rewound(&self, epoch: u64, version: u64, state: &State) {
        if self.horizon().check_version(version).is_err() {
            return;
        }
        let mut inner = self.write();
        if state.forked_at().is_some_and(|first| version <= first)
            || self.epoch.load(Ordering::Acquire) != epoch
        {
            return;
        }
        let kept = &mut inner.rewound.0;
        kept.retain(|(known, _)| *known != version);
        kept.push_back((version, state.clone()));
        let oldest = (kept.len() > STATES_MAX).then(|| kept.pop_front());
        // Free the memory after the lock is released.
        drop(inner);
        drop(oldest);
    }

    /// Changes the state at the start of `versions` into that at their end.
    pub(super) fn wind_forward(
        &self,
        state: &mut State,
        versions: std::ops::Range<u64>,
        head: &State,
        head_version: u64,
    ) -> Result<(), StoreError> {
        let (from, to) = (versions.start, versions.end);
        let mut values = self.changes_since(from, to)?;
        state.settle_by(to, &mut values);
        for (address, value) in &mut values.accounts {
            let before = self.account_before_change(*address, to, head_version)?;
            *value = before.unwrap_or_else(|| head.stored_account(*address));
        }
        for (key, value) in &mut values.storage {
            let before = self.slot_before_change(*key, to, head_version)?;
            *value = before.unwrap_or_else(|| head.stored_slot(key.0, key.1));
        }
        self.correct_recorded_facts(&mut values, head, to)?;
        state.undo(&values);
        Ok(())
    }
}

#[cfg(test)]
mod tests;
