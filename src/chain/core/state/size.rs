//! Estimates the memory of a state that keeps changing.

use super::{State, trie::Trie};

/// The memory of an account's leaf, with its part of the branches.
pub(crate) const ACCOUNT_BYTES: usize = 280;
/// The memory of a slot's leaf, with its part of the branches.
pub(crate) const SLOT_BYTES: usize = 210;
/// The memory of a fact or of a code's entry in their maps.
const ENTRY_BYTES: usize = 320;

/// The size of the last state that was measured. The next measurement costs only the differences from it.
#[derive(Debug, Default)]
pub struct StateSize {
    state: State,
    trie_bytes: usize,
    code_bytes: usize,
}

/// Returns the memory of an older state that a newer one does not share.
pub(crate) fn unshared_bytes(older: &State, newer: &State) -> usize {
    let (empty, mut bytes) = (Trie::default(), 0);
    older.accounts.compare(&newer.accounts, &mut |old, new| {
        let Some(old) = old else { return };
        bytes += ACCOUNT_BYTES;
        let storage = new.map_or(&empty, |account| &account.storage);
        old.storage.compare(storage, &mut |old, _| {
            bytes += SLOT_BYTES * usize::from(old.is_some());
        });
    });
    bytes
}

impl StateSize {
    /// Returns the approximate memory of a state, bytes.
    pub fn measure(&mut self, state: &State) -> usize {
        let (empty, bytes) = (Trie::default(), &mut self.trie_bytes);
        let mut count = |size: usize, was_there: bool, is_there: bool| {
            *bytes = *bytes + size * usize::from(is_there) - size * usize::from(was_there);
        };
        self.state
            .accounts
            .compare(&state.accounts, &mut |old, new| {
                count(ACCOUNT_BYTES, old.is_some(), new.is_some());
                let [old, new] =
                    [old, new].map(|account| account.map_or(&empty, |account| &account.storage));
                old.compare(new, &mut |old, new| {
                    count(SLOT_BYTES, old.is_some(), new.is_some());
                });
            });
        if self.state.codes.len() != state.codes.len() {
            // The jump table has a bit for each byte.
            self.code_bytes = state
                .codes
                .values()
                .map(|code| ENTRY_BYTES + code.len() * 9 / 8)
                .sum();
        }
        self.state = state.clone();
        let facts = state.known.as_ref().map_or(0, |known| {
            known.index.accounts.len() + known.index.slots.len()
        });
        self.trie_bytes + self.code_bytes + facts * ENTRY_BYTES
    }
}
