//! Says how much of its history a chain keeps: `--keep-history`, and the flags of anvil.

use std::{fmt, str::FromStr};

/// The units of a duration, with their seconds.
const UNITS: [(char, u64); 5] = [
    ('w', 604_800),
    ('d', 86_400),
    ('h', 3600),
    ('m', 60),
    ('s', 1),
];

/// A length of history.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Window {
    /// The newest blocks, with the head.
    Blocks(u64),
    /// The blocks whose timestamps are at most so many seconds before the head's.
    Seconds(u64),
}

/// A text that is no [`Window`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "`{0}` is not a length of history; give a number of blocks above 0, such as 100000, or a duration with one of the units s, m, h, d and w, such as 7d"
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
pub struct KeepHistory {
    /// The blocks that are kept, with their receipts, logs and states.
    pub blocks: Option<Window>,
    /// The blocks whose states are kept, if they are fewer.
    pub states: Option<Window>,
    /// The blocks whose transactions, receipts and logs are kept, if they are fewer.
    pub transactions: Option<Window>,
    /// The seconds for which pruning by age waits after a jump of time; `None`: a day.
    pub wait_seconds: Option<u64>,
}

impl KeepHistory {
    /// Keeps these blocks, and of them these states.
    pub fn new(blocks: Option<Window>, states: Option<Window>) -> Self {
        Self {
            blocks,
            states,
            transactions: None,
            wait_seconds: None,
        }
    }
}

/// The settings of a config that bound the history.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct HistoryOptions {
    /// `--keep-history`.
    pub keep: Option<Window>,
    /// `--prune-wait`.
    pub wait_seconds: Option<u64>,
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
        KeepHistory {
            blocks: self.keep,
            states: of_anvil.states,
            transactions: of_anvil.blocks,
            wait_seconds: self.keep.and(self.wait_seconds),
        }
    }

    /// Returns whether anvil's flags are given, and have no effect.
    pub fn ignores_anvil(self) -> bool {
        !self.is_new_chain && self.of_anvil != KeepHistory::default()
    }
}
