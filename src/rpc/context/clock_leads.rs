//! Tracks the part of the clock's offset that no client requested.
//!
//! Each block is at least a second later than its parent, so fast mining runs ahead of the clock. `evm_increaseTime`
//! adds that lead to the offset, so that it counts from the latest block. anvil and ganache have no lead, and return
//! the requested sum.

use parking_lot::Mutex;
use std::collections::BTreeMap;

/// The maximum number of stored offsets.
const OFFSETS_MAX: usize = 1_024;

/// The lead contained in each recent offset, in seconds. It is keyed by offset, so a revert restores the earlier lead,
/// and a clock that was set has none.
#[derive(Debug, Default)]
pub(crate) struct ClockLeads(Mutex<BTreeMap<i128, i128>>);

impl ClockLeads {
    /// Records that the offset changed from `before` to `after`, which includes `added` seconds of lead. Returns the
    /// whole lead in `after`.
    pub(crate) fn record(&self, before: i128, after: i128, added: i128) -> i128 {
        let mut leads = self.0.lock();
        let lead = leads.get(&before).unwrap_or(&0).saturating_add(added);
        if leads.len() >= OFFSETS_MAX {
            leads.pop_first();
        }
        leads.insert(after, lead);
        lead
    }
}
