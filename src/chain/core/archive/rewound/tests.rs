//! Counts the entries of the store that old whole states cost.
#![allow(clippy::unwrap_used)]

use crate::{
    archive::{
        Archive, Batch, Entry, KeyRange, MemoryStore, Order, Store, StoreError, StoreSnapshot,
        Table, Visit, tests::set,
    },
    state::State,
};
use alloy::primitives::Address;
use std::sync::{
    Arc,
    atomic::{AtomicU64, Ordering::Relaxed},
};

#[derive(Debug, Default)]
struct Counting {
    store: MemoryStore,
    reads: AtomicU64,
}

impl Store for Counting {
    fn get(&self, table: Table, key: &[u8]) -> Result<Option<Vec<u8>>, StoreError> {
        self.reads.fetch_add(1, Relaxed);
        self.store.get(table, key)
    }

    fn scan(
        &self,
        table: Table,
        range: KeyRange<'_>,
        order: Order,
        visit: Visit<'_>,
    ) -> Result<(), StoreError> {
        self.store.scan(table, range, order, &mut |key, value| {
            self.reads.fetch_add(1, Relaxed);
            visit(key, value)
        })
    }

    fn write(&self, batch: &Batch) -> Result<(), StoreError> {
        self.store.write(batch)
    }

    fn snapshot(&self) -> Result<Arc<dyn StoreSnapshot>, StoreError> {
        self.store.snapshot()
    }

    fn replace_all(
        &self,
        entries: &mut dyn Iterator<Item = Result<Entry, StoreError>>,
    ) -> Result<(), StoreError> {
        self.store.replace_all(entries)
    }
}

#[test]
fn a_walk_over_old_states_is_linear_in_both_directions() {
    const HEAD: u64 = 1_000;
    let store = Arc::new(Counting::default());
    let archive = Archive::new(store.clone());
    let mut states = vec![State::default()];
    for version in 1..=HEAD {
        let address = Address::repeat_byte((version % 97) as u8);
        states.push(set(
            &archive,
            states.last().unwrap(),
            version,
            address,
            version,
        ));
    }
    archive.flush().unwrap();
    store.reads.store(0, Relaxed);
    for version in (1..HEAD).chain((1..HEAD).rev()) {
        let state = archive.rewind(states.last().unwrap(), HEAD, version);
        assert_eq!(state.unwrap().root(), states[version as usize].root());
    }
    // From the head, each walk would read half a million.
    assert!(store.reads.load(Relaxed) < 10 * HEAD, "{:?}", store.reads);
}
