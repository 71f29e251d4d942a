//! Defines the log entry that changes several chains, either all of them or none.

use crate::baseline::BaselineChange;
use alloy::primitives::Bytes;
use praline_types::Term;
use serde::{Deserialize, Serialize};

/// An entry of the main chain that carries one entry for each of some named chains.
///
/// Each part names the position of its own chain, like any other entry. So a chain that was stored
/// after the joint entry skips its part when the log is applied again, and the others apply theirs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct JointEntry {
    /// The term in which the leader has held all these chains still. If the log has the entry in
    /// another term, some of them may have moved on, so all of them skip it.
    pub term: Term,
    /// The change of the main chain's own baseline, if there is one.
    pub main: Option<BaselineChange>,
    /// The number of each named chain, with its encoded entry.
    pub parts: Vec<(u64, Bytes)>,
}
