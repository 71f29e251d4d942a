//! Makes deterministic random draws for faults, from a seed.

use alloy::primitives::{B256, Keccak256, keccak256};

/// The draws for one request or block.
#[derive(Clone, Copy, Debug)]
pub struct Draw(B256);

/// Returns the hash that identifies a request, ignoring whitespace and case.
pub fn identity(method: &str, params: &str) -> B256 {
    let text = method.bytes().chain([0]).chain(params.bytes());
    let text = text.filter(|byte| !byte.is_ascii_whitespace());
    keccak256(
        text.map(|byte| byte.to_ascii_lowercase())
            .collect::<Vec<_>>(),
    )
}

impl Draw {
    /// Returns the draws for a request with this [`identity`], after `repetition` equal ones.
    pub fn new(seed: u64, request: B256, repetition: u64) -> Self {
        let mut hash = Keccak256::new();
        hash.update(seed.to_be_bytes());
        hash.update(request);
        hash.update(repetition.to_be_bytes());
        Self(hash.finalize())
    }

    /// Returns a number below `bound`. Each `purpose` draws independently, so adding a fault does not change the
    /// others.
    pub fn below(&self, purpose: &str, bound: u64) -> u64 {
        let hash = keccak256([self.0.as_slice(), purpose.as_bytes()].concat());
        hash.first_chunk().copied().map_or(0, u64::from_be_bytes) % bound.max(1)
    }

    /// Returns `true` with the given probability.
    pub fn hits(&self, purpose: &str, probability: f64) -> bool {
        const STEPS: u32 = 1 << 30;
        let step = || u32::try_from(self.below(purpose, STEPS.into())).unwrap_or(STEPS);
        probability > 0.0 && f64::from(step()) < probability * f64::from(STEPS)
    }
}
