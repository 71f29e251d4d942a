//! Counts the entries of the store that old whole states cost.
#![allow(clippy::unwrap_used)]

use crate::{
    archive::{
        Archive, Batch, Entry, KeyRange, MemoryStore, Order, StateChanges, Store, StoreError,
        StoreSnapshot, Table, Visit,
        tests::{Saved, info, set},
    },
    facts::Facts,
    state::State,
};
use alloy::primitives::{Address, U256};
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

/// A request that an earlier fork has made can bring a slot before its account.
#[test]
fn a_step_forward_leaves_out_a_slot_that_counts_only_later() {
    let (address, store) = (Address::repeat_byte(1), Arc::new(MemoryStore::default()));
    let slot = Facts {
        slots: vec![(address, U256::ONE, U256::from(7))],
        ..Facts::default()
    };
    let account = Facts {
        accounts: vec![(address, Some(info(1)))],
        ..Facts::default()
    };
    let none = Facts::default();
    let (archive, mut state) = (
        Archive::new(store.clone()),
        State::forked(&State::default()),
    );
    let mut roots = Vec::new();
    for (version, facts) in (1..).zip([&none, &none, &slot, &account, &none, &none, &slot]) {
        let facts = Arc::new(facts.clone());
        state.add_facts(version, &facts);
        let changes = StateChanges {
            version,
            facts: vec![(version, facts)],
            ..StateChanges::default()
        };
        archive
            .append(&changes, &state, Arc::new(Saved(Vec::new())))
            .unwrap();
        roots.push((version, state.root()));
    }
    archive.flush().unwrap();
    let restarted = Archive::new(store);
    // Version 4 is then nearer to version 2 than to the head.
    for (version, root) in roots.into_iter().skip(1).step_by(2) {
        assert_eq!(
            restarted.rewind(&state, 7, version).unwrap().root(),
            root,
            "{version}"
        );
    }
}
