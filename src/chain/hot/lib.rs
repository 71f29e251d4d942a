//! The inner loops of a block: the EVM with its limits, and the state's trie. Only `chain/core` uses this crate.
//!
//! The `dev` profile optimizes this crate, but not `chain/core`, which takes much longer to compile.
//!
//! *Invariant.* A hot function is either not generic, or `#[inline(never)]` and listed in [`instantiate`]. Otherwise
//! its caller would compile an unoptimized copy.

pub mod account_info;
pub mod cancel;
pub mod collision;
pub mod evm;
pub mod leaf;
pub mod limits;
pub mod time_limit;
pub mod trie;

use evm::{BlockInspector, SharedDatabase};
use leaf::{Account, Slot};
use std::hint::black_box;
use trie::{Leaves, Trie, TrieValue};

/// Makes this crate compile its generic functions for the types of a block. Other crates then link to these copies,
/// so this function needs no caller.
#[inline(never)]
pub fn instantiate() {
    black_box(evm::transact::<SharedDatabase<'_>, BlockInspector<'_>> as *const ());
    instantiate_trie::<Account>();
    instantiate_trie::<Slot>();
}

fn instantiate_trie<V: TrieValue + Send + Sync>() {
    black_box([
        Trie::<V>::get as *const (),
        Trie::<V>::get_mut as *const (),
        Trie::<V>::insert as *const (),
        Trie::<V>::remove as *const (),
        Trie::<V>::values as *const (),
        Trie::<V>::root as *const (),
        Trie::<V>::hash_backwards as *const (),
        Leaves::<V>::into_trie as *const (),
    ]);
}
