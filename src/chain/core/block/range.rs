//! Ranges of empty blocks, which are stored as their last block and made when they are read.
//!
//! The blocks of a range differ in number and time, and in what follows from them. A chain of header hashes could not
//! be skipped, so their hashes are drawn from a seed. Each block still names its parent's hash, and a hash gives its
//! block's number without an index.

use super::{BlockRecord, slot::slots_in};
use alloy::{
    consensus::Header,
    primitives::{B256, keccak256},
};
use alloy_rlp::{RlpDecodable, RlpEncodable};
use serde::{Deserialize, Serialize};

/// A range of empty blocks, which is stored in its last block.
#[derive(Clone, Copy, Debug, PartialEq, Eq, RlpDecodable, RlpEncodable, Serialize, Deserialize)]
pub struct EmptyRange {
    /// The first block's number.
    pub first: u64,
    /// The first block's parent.
    pub parent_hash: B256,
    /// Seconds between the blocks.
    pub interval_seconds: u64,
    /// The source of the hashes.
    pub seed: B256,
}

/// The number of bytes of a hash that derive from the seed. The rest is the block number, masked to look random.
const DRAWN_BYTES: usize = 24;

impl EmptyRange {
    /// Returns the hash of a block of the range.
    pub fn hash(&self, number: u64) -> B256 {
        let mut hash = keccak256([&self.seed[..], &number.to_be_bytes()].concat());
        let masked = number ^ word(&hash, 0);
        hash[DRAWN_BYTES..].copy_from_slice(&masked.to_be_bytes());
        hash
    }

    /// Returns the number that a block of a range must have for this hash.
    pub(crate) fn number_of(hash: &B256) -> u64 {
        word(hash, DRAWN_BYTES) ^ word(hash, 0)
    }

    /// Makes a block of the range from the header of another one.
    pub(crate) fn block(self, other: &Header, number: u64, version: u64) -> BlockRecord {
        let moved = |value: u64, step: u64| {
            let distance = number.abs_diff(other.number).saturating_mul(step);
            if number < other.number {
                value.saturating_sub(distance)
            } else {
                value.saturating_add(distance)
            }
        };
        let parent_hash = if number > self.first {
            self.hash(number - 1)
        } else {
            self.parent_hash
        };
        // PREVRANDAO, and the beacon root of a fork. Where they are zero, they stay so.
        let random = |value: B256| {
            if value.is_zero() {
                value
            } else {
                keccak256(parent_hash)
            }
        };
        let slots = slots_in(self.interval_seconds).max(1);
        let header = Header {
            number,
            parent_hash,
            timestamp: moved(other.timestamp, self.interval_seconds),
            mix_hash: random(other.mix_hash),
            parent_beacon_block_root: other.parent_beacon_block_root.map(random),
            slot_number: other.slot_number.map(|slot| moved(slot, slots)),
            ..other.clone()
        };
        BlockRecord {
            range: Some(self),
            ..BlockRecord::without_transactions(header, self.hash(number), version)
        }
    }
}

fn word(hash: &B256, at: usize) -> u64 {
    u64::from_be_bytes(std::array::from_fn(|index| hash[at + index]))
}

impl BlockRecord {
    /// Returns the number of the first block that this record stands for: its own, unless it ends a range.
    pub fn first_number(&self) -> u64 {
        self.range.map_or(self.header.number, |range| range.first)
    }

    /// Returns the hash of the block before that one.
    pub(crate) fn first_parent_hash(&self) -> B256 {
        let own = self.header.parent_hash;
        self.range.map_or(own, |range| range.parent_hash)
    }

    /// Returns a block of the range that this one ends.
    pub(crate) fn in_range(&self, number: u64) -> Option<Self> {
        let range = self.range?;
        (range.first..=self.header.number)
            .contains(&number)
            .then(|| Self {
                from_dump: self.from_dump,
                ..range.block(&self.header, number, self.version)
            })
    }

    /// Returns whether a block equals the last block that its range generates.
    pub(crate) fn fits_its_range(&self) -> bool {
        self.range.is_none() || self.in_range(self.header.number).as_ref() == Some(self)
    }

    /// Returns the records that replace a range which ends at this block after a revert. The block stands alone,
    /// because cheats may follow it, and a dump has one state for each record.
    pub(crate) fn cut_range(&self) -> Vec<Self> {
        let Some(range) = self.range else {
            return Vec::new();
        };
        let alone = Self {
            range: Some(EmptyRange {
                first: self.header.number,
                parent_hash: self.header.parent_hash,
                ..range
            }),
            ..self.clone()
        };
        let before = self.header.number.checked_sub(1);
        let before = before.and_then(|number| self.in_range(number));
        before.into_iter().chain([alone]).collect()
    }
}
