//! Defines the settings of a node that its chain needs, and that are neither stored nor part of the
//! config's digest. No log entry depends on them.

use super::habits::{Habits, LoggedHabits};
use serde::{Deserialize, Serialize};

/// The settings of one node that its chain needs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LocalOptions {
    /// Whether this node, as the leader, lets blocks share a second; `None`: it keeps the chain's rule.
    pub shares_seconds: Option<bool>,
    /// The habits of the node that this one imitates.
    pub habits: Habits,
    /// A copy of the habits in the chain's log, because the EVM sees only the spec. No config sets
    /// it.
    pub habits_in_force: LoggedHabits,
    /// The base fee that the user has chosen, in wei. It applies again after a dump is loaded.
    pub chosen_base_fee: Option<u64>,
}
