//! Makes deterministic random draws for faults, from a seed.
//!
//! *Invariant.* A draw depends only on the seed, the request, and how often that request was seen before. So concurrent
//! requests get the same faults in any order, and a retry gets a new draw.

use alloy::primitives::{B256, Keccak256, keccak256};
use std::collections::HashMap;

/// The maximum number of distinct requests whose repetitions are counted. Beyond it, all counts are reset.
const REQUESTS_MAX: usize = 16_384;

/// The source of a provider's draws.
#[derive(Debug)]
pub(super) struct Dice {
    seed: u64,
    repetitions: HashMap<u64, u64>,
}

/// The draws for one request.
#[derive(Clone, Copy, Debug)]
pub(super) struct Draw {
    hash: B256,
    /// The number of equal requests before this one.
    pub(super) repetition: u64,
}

/// Returns the hash that identifies a request, ignoring whitespace and case.
pub(super) fn identity(method: &str, params: &str) -> B256 {
    let text = method.bytes().chain([0]).chain(params.bytes());
    let text = text.filter(|byte| !byte.is_ascii_whitespace());
    keccak256(
        text.map(|byte| byte.to_ascii_lowercase())
            .collect::<Vec<_>>(),
    )
}

fn first_word(hash: B256) -> u64 {
    hash.first_chunk().copied().map_or(0, u64::from_be_bytes)
}

impl Dice {
    pub(super) fn new(seed: u64) -> Self {
        let repetitions = HashMap::new();
        Self { seed, repetitions }
    }

    pub(super) fn seed(&self) -> u64 {
        self.seed
    }

    /// Counts a request with this [`identity`], and returns its draws.
    pub(super) fn draw(&mut self, request: B256) -> Draw {
        let key = first_word(request);
        if self.repetitions.len() == REQUESTS_MAX && !self.repetitions.contains_key(&key) {
            self.repetitions.clear();
        }
        let count = self.repetitions.entry(key).or_default();
        let repetition = std::mem::replace(count, *count + 1);
        let mut hash = Keccak256::new();
        hash.update(self.seed.to_be_bytes());
        hash.update(request);
        hash.update(repetition.to_be_bytes());
        let hash = hash.finalize();
        Draw { hash, repetition }
    }
}

impl Draw {
    /// Returns a number below `bound`. Each `purpose` draws independently, so adding a fault does not change the
    /// others.
    pub(super) fn below(&self, purpose: &str, bound: u64) -> u64 {
        let hash = keccak256([self.hash.as_slice(), purpose.as_bytes()].concat());
        first_word(hash) % bound.max(1)
    }

    /// Returns `true` with the given probability.
    pub(super) fn hits(&self, purpose: &str, probability: f64) -> bool {
        const STEPS: u32 = 1 << 30;
        let step = || u32::try_from(self.below(purpose, STEPS.into())).unwrap_or(STEPS);
        probability > 0.0 && f64::from(step()) < probability * f64::from(STEPS)
    }
}
