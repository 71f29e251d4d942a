//! Counts equal requests, for their draws.
//!
//! *Invariant.* A draw depends only on the seed, the request, and how often that request was seen before. So concurrent
//! requests get the same faults in any order, and a retry gets a new draw.

use alloy::primitives::B256;
use praline_chain::chaos::Draw;
use std::collections::HashMap;

/// The maximum number of distinct requests whose repetitions are counted. Beyond it, all counts are reset.
const REQUESTS_MAX: usize = 16_384;

/// The source of a provider's draws.
#[derive(Debug)]
pub(super) struct Dice {
    seed: u64,
    repetitions: HashMap<u64, u64>,
}

impl Dice {
    pub(super) fn new(seed: u64) -> Self {
        let repetitions = HashMap::new();
        Self { seed, repetitions }
    }

    pub(super) fn seed(&self) -> u64 {
        self.seed
    }

    /// Counts a request with this [`identity`](praline_chain::chaos::identity). Returns its draws, and the number of
    /// equal requests before it.
    pub(super) fn draw(&mut self, request: B256) -> (Draw, u64) {
        let key = request.first_chunk().copied().map_or(0, u64::from_be_bytes);
        if self.repetitions.len() == REQUESTS_MAX && !self.repetitions.contains_key(&key) {
            self.repetitions.clear();
        }
        let count = self.repetitions.entry(key).or_default();
        let repetition = std::mem::replace(count, *count + 1);
        (Draw::new(self.seed, request, repetition), repetition)
    }
}
