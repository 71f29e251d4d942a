//! Computes the slot number of a block (EIP-7843), for which a dev chain has no beacon chain.

use crate::spec::ChainSpec;
use alloy::consensus::Header;

/// The length of a slot.
const SLOT_SECONDS: u64 = 12;

/// Returns the slot of the block after `parent`: one more for every twelve seconds since, and at least one more, as no
/// two blocks share a slot.
pub fn next_slot(spec: &ChainSpec, parent: &Header, timestamp: u64) -> u64 {
    let slots = |from: u64, to: u64| slots_in(to.saturating_sub(from));
    // A block before Amsterdam does not name its slot.
    let before = parent
        .slot_number
        .or_else(|| beacon_slot(spec.chain_id, parent.timestamp));
    let before = before.unwrap_or_else(|| slots(spec.genesis.timestamp, parent.timestamp));
    before.saturating_add(slots(parent.timestamp, timestamp).max(1))
}

/// Returns the number of whole slots in a time.
pub(super) fn slots_in(seconds: u64) -> u64 {
    seconds / SLOT_SECONDS
}

/// Returns the slot of a known network's beacon chain at a time.
pub(crate) fn beacon_slot(chain_id: u64, timestamp: u64) -> Option<u64> {
    let first_slot_time: u64 = match chain_id {
        1 => 1_606_824_023,
        17_000 => 1_695_902_400,
        560_048 => 1_742_213_400,
        11_155_111 => 1_655_733_600,
        _ => return None,
    };
    Some(slots_in(timestamp.saturating_sub(first_slot_time)))
}
