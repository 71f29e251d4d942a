//! Bounds a chain's history: `--keep-history`.
//!
//! The leader compares the chain with its config, and proposes an entry that moves the [`Horizon`]. So the horizon is a
//! part of the chain, and each member deletes what is before it in its own time.

#[cfg(test)]
mod tests;

use crate::{
    Chain, Rejection,
    archive::{Horizon, Retention, RevertPoint, StoreError, horizon::block_from},
    command::{Cheat, Extension},
    history::History,
};
use alloy::primitives::B256;
use std::{fmt, str::FromStr};

/// The units of a duration, with their seconds.
const UNITS: [(char, u64); 5] = [
    ('w', 604_800),
    ('d', 86_400),
    ('h', 3600),
    ('m', 60),
    ('s', 1),
];
/// The horizon waits until it can move by this part of the kept blocks, so that few entries are needed.
const STEPS_PER_WINDOW: u64 = 256;

/// A length of history.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Window {
    /// The newest blocks, with the head.
    Blocks(u64),
    /// The blocks whose timestamps are at most so many seconds before the head's.
    Seconds(u64),
}

/// A text that is no [`Window`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "`{0}` is no length of history; give a number of blocks above 0, such as 100000, or a duration with one of the units s, m, h, d and w, such as 7d"
)]
pub struct WindowError(String);

impl FromStr for Window {
    type Err = WindowError;

    fn from_str(text: &str) -> Result<Self, WindowError> {
        let positive = |digits: &str| digits.parse::<u64>().ok().filter(|count| *count > 0);
        let seconds = UNITS
            .iter()
            .find_map(|(unit, seconds)| positive(text.strip_suffix(*unit)?)?.checked_mul(*seconds));
        let window = seconds.map(Self::Seconds);
        let window = window.or_else(|| positive(text).map(Self::Blocks));
        window.ok_or_else(|| WindowError(text.to_owned()))
    }
}

impl fmt::Display for Window {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Self::Blocks(count) => write!(f, "{count}"),
            Self::Seconds(total) => {
                let mut units = UNITS[1..].iter().copied();
                let unit = units.find(|(_, seconds)| total.is_multiple_of(*seconds));
                let (unit, seconds) = unit.unwrap_or(('s', 1));
                write!(f, "{}{unit}", total / seconds)
            }
        }
    }
}

/// How much history a chain keeps. The default keeps everything.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct KeepHistory {
    /// The blocks that are kept, with their receipts, logs and states.
    pub blocks: Option<Window>,
    /// The blocks whose states are kept, if they are fewer.
    pub states: Option<Window>,
}

impl KeepHistory {
    /// Keeps these blocks, and of them these states.
    pub fn new(blocks: Option<Window>, states: Option<Window>) -> Self {
        Self { blocks, states }
    }
}

/// The settings of a config that bound the history.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct HistoryOptions {
    /// `--keep-history`.
    pub keep: Option<Window>,
    /// anvil's `--transaction-block-keeper` and `--prune-history`, which version 0.2.0 ignored.
    pub of_anvil: KeepHistory,
    /// Whether a version that follows anvil's flags began the chain. An older chain must not lose data by an upgrade.
    pub is_new_chain: bool,
}

impl HistoryOptions {
    /// Returns what is kept.
    pub fn kept(self) -> KeepHistory {
        let of_anvil = self.is_new_chain.then_some(self.of_anvil);
        let of_anvil = of_anvil.unwrap_or_default();
        KeepHistory::new(self.keep.or(of_anvil.blocks), of_anvil.states)
    }

    /// Returns whether anvil's flags are given, and have no effect.
    pub fn ignores_anvil(self) -> bool {
        !self.is_new_chain && self.of_anvil != KeepHistory::default()
    }
}

impl Chain {
    /// Returns the block from which on all blocks, receipts and logs are kept.
    pub fn first_kept_block(&self) -> u64 {
        Retention::horizon(self).first_block()
    }

    /// Returns the entry that prunes what `keep` does not ask for; `None` if that is too little.
    pub fn due_pruning(
        &self,
        keep: KeepHistory,
        history: &dyn History,
    ) -> Result<Option<Extension>, StoreError> {
        let horizon = Retention::horizon(self);
        let first_block = self.window_start(keep.blocks, horizon.block, history)?;
        let first_state_block = self.window_start(keep.states, horizon.state_block, history)?;
        let head = self.head.header.number;
        let is_due = |next: u64, now: u64| next - now > (head - next) / STEPS_PER_WINDOW;
        let is_due =
            is_due(first_block, horizon.block) || is_due(first_state_block, horizon.state_block);
        Ok(is_due.then_some(Extension::Prune {
            first_block,
            first_state_block,
        }))
    }

    /// Returns the first block of a window, from `lowest` on. The two epochs up to `finalized` are in every window.
    fn window_start(
        &self,
        window: Option<Window>,
        lowest: u64,
        history: &dyn History,
    ) -> Result<u64, StoreError> {
        let head = &self.head.header;
        let start = match window {
            None => lowest,
            Some(Window::Blocks(count)) => head.number.saturating_sub(count.saturating_sub(1)),
            Some(Window::Seconds(seconds)) => {
                let time = head.timestamp.saturating_sub(seconds);
                let (mut low, mut high) = (lowest, head.number);
                while low < high {
                    let middle = low + (high - low) / 2;
                    let block = block_from(middle, history)?;
                    if block.is_some_and(|block| block.header.timestamp < time) {
                        low = middle + 1;
                    } else {
                        high = middle;
                    }
                }
                low
            }
        };
        let lag = self.settings.finality.slots_in_an_epoch.saturating_mul(2);
        Ok(start.min(head.number.saturating_sub(lag)).max(lowest))
    }

    /// Moves the horizon to these blocks, at most to the head.
    pub(crate) fn prune(
        &mut self,
        block: u64,
        state_block: u64,
        history: &dyn History,
    ) -> Result<(), StoreError> {
        let (head, horizon) = (self.head.header.number, Retention::horizon(self));
        let horizon = horizon.advanced(block.min(head), state_block.min(head), history)?;
        self.snapshots.unload_below(horizon.state_block);
        self.appendix.horizon = Some(horizon);
        Ok(())
    }

    /// Lowers the horizon after a revert, if that has gone back to the chain's start or to a snapshot before it.
    pub(crate) fn revert_horizon(
        &mut self,
        point: RevertPoint,
        history: &dyn History,
    ) -> Result<(), StoreError> {
        let Some(horizon) = self.appendix.horizon.take().filter(|_| point.version > 0) else {
            return Ok(());
        };
        let number = point.block_number;
        self.appendix.horizon = Some(if number < horizon.state_block {
            let block = history.snapshot_block(number)?;
            let version = block.and_then(|block| block.first_version());
            let version = version.unwrap_or(point.version);
            horizon.lowered(number, version, |number| self.recent_hash(number))
        } else {
            horizon
        });
        Ok(())
    }

    /// Lowers the horizon to the first block of a dump.
    pub(crate) fn load_horizon(&mut self, number: u64) {
        if let Some(horizon) = &mut self.appendix.horizon {
            *horizon = horizon.lowered(number, u64::MAX, |_| B256::ZERO);
        }
    }

    /// Returns whether a cheat is a revert that reads its state from the archive.
    pub fn reverts_to_pruned(&self, cheat: &Cheat) -> bool {
        let Cheat::Revert { id } = cheat else {
            return false;
        };
        let snapshot = self.snapshots.live.get(id);
        snapshot.is_some_and(|snapshot| snapshot.state.is_none())
    }

    /// Refuses a revert to a snapshot whose block or state is deleted. That happens in a branch, to a snapshot that it
    /// has inherited and the main chain has given up.
    pub fn check_kept(&self, cheat: &Cheat, history: &dyn History) -> Result<(), Rejection> {
        let Cheat::Revert { id } = cheat else {
            return Ok(());
        };
        let Some(snapshot) = self.snapshots.live.get(id) else {
            return Ok(());
        };
        let number = snapshot.head.header.number;
        let lacks_state = snapshot.state.is_none() && !history.keeps_snapshot(snapshot.version);
        let lacks_block =
            history.horizon().hides(number) && matches!(history.snapshot_block(number), Ok(None));
        if lacks_state || lacks_block {
            return Err(Rejection::InvalidValue(format!(
                "pruned history unavailable: the main chain has given up snapshot {id} of block {number}"
            )));
        }
        Ok(())
    }
}

impl Retention for Chain {
    fn horizon(&self) -> Horizon {
        let horizon = self.appendix.horizon.clone();
        horizon.unwrap_or_else(|| Horizon::at(self.spec.genesis.number))
    }

    fn snapshots_below(&self, number: u64) -> Vec<RevertPoint> {
        let points = self.snapshots.live.values().map(|snapshot| RevertPoint {
            block_number: snapshot.head.header.number,
            version: snapshot.version,
        });
        points
            .take_while(|point| point.block_number < number)
            .collect()
    }

    fn recent_hash(&self, number: u64) -> B256 {
        Chain::recent_hash(self, number)
    }

    fn forked_at(&self) -> Option<u64> {
        self.state.forked_at()
    }
}
