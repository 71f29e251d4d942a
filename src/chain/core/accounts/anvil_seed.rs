//! Derives the entropy of anvil's mnemonic from a number (`--mnemonic-seed-unsafe`), so that the same number gives the
//! same accounts.
//!
//! anvil takes each of the 16 bytes from a 32-bit number of `rand` 0.8's standard generator, which is `ChaCha12`.

use rand_chacha::{
    ChaCha12Rng,
    rand_core::{RngCore as _, SeedableRng as _},
};

/// The length of the entropy, for twelve words.
const ENTROPY_BYTES: usize = 16;

pub(super) fn entropy(seed: u64) -> [u8; ENTROPY_BYTES] {
    let mut generator = ChaCha12Rng::seed_from_u64(seed);
    std::array::from_fn(|_| generator.next_u32() as u8)
}
