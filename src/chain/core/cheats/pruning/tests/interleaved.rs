//! Runs the sweep between each two reads of the store that a revert makes.

use super::*;
use crate::archive::{Batch, Entry, KeyRange, MemoryStore, Order, Store, StoreSnapshot, Visit};
use parking_lot::Mutex;
use std::sync::Weak;

/// A store that sweeps an archive before one of its reads.
#[derive(Debug)]
struct Interrupted {
    store: Arc<MemoryStore>,
    /// The archive, and the number of reads before its sweep.
    due: Mutex<Option<(Weak<Archive>, usize)>>,
}

impl Interrupted {
    fn read(&self) -> &MemoryStore {
        let due = self.due.lock().take();
        match due {
            Some((archive, 0)) => while archive.upgrade().unwrap().sweep().unwrap() {},
            Some((archive, reads)) => *self.due.lock() = Some((archive, reads - 1)),
            None => {}
        }
        &self.store
    }
}

impl Store for Interrupted {
    fn get(&self, table: Table, key: &[u8]) -> Result<Option<Vec<u8>>, StoreError> {
        self.read().get(table, key)
    }

    fn scan(
        &self,
        table: Table,
        range: KeyRange<'_>,
        order: Order,
        visit: Visit<'_>,
    ) -> Result<(), StoreError> {
        self.read().scan(table, range, order, visit)
    }

    fn write(&self, batch: &Batch) -> Result<(), StoreError> {
        self.store.write(batch)
    }

    fn snapshot(&self) -> Result<Arc<dyn StoreSnapshot>, StoreError> {
        self.read().snapshot()
    }

    fn replace_all(
        &self,
        entries: &mut dyn Iterator<Item = Result<Entry, StoreError>>,
    ) -> Result<(), StoreError> {
        self.store.replace_all(entries)
    }
}

#[test]
fn a_revert_to_a_pruned_snapshot_succeeds_wherever_the_sweep_interrupts_it() {
    for reads in 0.. {
        let (mut node, _) = paid(3);
        let (id, root) = (snapshot(&mut node), node.chain.state().root());
        // Each block writes new slots of the history contracts.
        mine_empty(&mut node, 10);
        node.archive.flush().unwrap();
        let store = Arc::new(Interrupted {
            store: Arc::clone(&node.store),
            due: Mutex::default(),
        });
        node.archive = Arc::new(Archive::new(store.clone()));
        node.archive.load().unwrap();
        let head = node.chain.head().header.number;
        node.extend(Extension::Prune {
            first_block: head,
            first_state_block: head,
        });
        // The horizon is stored, and nothing is deleted yet.
        node.archive.resume(&node.chain);

        *store.due.lock() = Some((Arc::downgrade(&node.archive), reads));
        assert_eq!(node.cheat(Cheat::Revert { id }), Outcome::Flag(true));
        assert_eq!(node.chain.state().root(), root, "after {reads} reads");
        if store.due.lock().is_some() {
            assert!(reads > 0);
            return;
        }
    }
}
