//! Computes the slot number of a block (EIP-7843), for which a dev chain has no beacon chain.

use crate::spec::ChainSpec;
use alloy::consensus::Header;

/// The length of a slot.
const SLOT_SECONDS: u64 = 12;

/// Returns the slot of the block after `parent`: one more for every twelve seconds since, and at least one more, as no
/// two blocks share a slot.
pub(crate) fn next_slot(spec: &ChainSpec, parent: &Header, timestamp: u64) -> u64 {
    let slots = |from: u64, to: u64| slots_in(to.saturating_sub(from));
    // A block before Amsterdam does not name its slot.
    let before = parent.slot_number;
    let before = before.unwrap_or_else(|| slots(first_slot_time(spec), parent.timestamp));
    before.saturating_add(slots(parent.timestamp, timestamp).max(1))
}

/// Returns the number of whole slots in a time.
pub(super) fn slots_in(seconds: u64) -> u64 {
    seconds / SLOT_SECONDS
}

/// Returns the time of slot 0, Unix seconds: the start of a known network's beacon chain, or else of this chain.
fn first_slot_time(spec: &ChainSpec) -> u64 {
    match spec.chain_id {
        1 => 1_606_824_023,
        17_000 => 1_695_902_400,
        560_048 => 1_742_213_400,
        11_155_111 => 1_655_733_600,
        _ => spec.genesis.timestamp,
    }
}
