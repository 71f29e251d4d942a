#![allow(clippy::unwrap_used)]

use super::*;
use crate::archive::MemoryStore;
use proptest::{collection::vec, option, prelude::*};

const TABLES: [Table; 3] = [Table::Blocks, Table::BlockNumbers, Table::Facts];

fn all(store: &dyn Store) -> Vec<Entry> {
    store
        .snapshot()
        .unwrap()
        .entries()
        .unwrap()
        .map(Result::unwrap)
        .collect()
}

fn filled(nest: &Nest, number: u64, rows: u64) -> Arc<NestedStore> {
    let (store, mut batch) = (nest.store(number).unwrap(), Batch::default());
    for row in 0..rows {
        batch.put(Table::Blocks, &row.to_be_bytes(), vec![7; 40]);
    }
    store.write(&batch).unwrap();
    store
}

proptest! {
    #[test]
    fn a_nested_store_acts_as_a_plain_one_and_counts_its_bytes(
        batches in vec((option::of(0..6_u8), vec((0..3_usize, vec(0..6_u8, 0..3), option::of(vec(0..6_u8, 0..3))), 0..12)), 1..6),
        from in 0..6_u8,
    ) {
        let archive = Archive::new(Arc::new(MemoryStore::default()));
        let neighbours = [4, 6].map(|number| filled(&archive.nest(), number, 2));
        let (nested, plain) = (archive.nest().store(5).unwrap(), MemoryStore::default());
        for (above, changes) in batches {
            let mut batch = Batch::default();
            if let Some(above) = above {
                batch.remove_above(Table::Blocks, &[above], |_, value| Ok(vec![(Table::BlockNumbers, value.to_vec())]));
            }
            for (table, key, value) in changes {
                match value {
                    Some(value) => batch.put(TABLES[table], &key, value),
                    None => batch.delete(TABLES[table], &key),
                }
            }
            nested.write(&batch).unwrap();
            plain.write(&batch).unwrap();
        }
        prop_assert_eq!(all(&*nested), all(&plain));
        let backwards = |store: &dyn Store| {
            let mut keys = Vec::new();
            store.scan(Table::Blocks, (Bound::Excluded(&[from][..]), Bound::Unbounded), Order::Descending, &mut |key, _| {
                keys.push(key.to_vec());
                ControlFlow::Continue(())
            }).unwrap();
            keys
        };
        prop_assert_eq!(backwards(&*nested), backwards(&plain));
        let own = all(&*archive.store).into_iter().filter(|(_, key, _)| inner_key(key).is_some_and(|key| key.0 == 5 && key.1 != SIZE));
        let bytes: usize = own.map(|(_, key, value)| key.len() + value.len()).sum();
        prop_assert_eq!(archive.nest().store(5).unwrap().bytes(), bytes as u64);
        prop_assert!(neighbours.iter().all(|store| all(&**store).len() == 2));
    }
}

#[test]
fn an_ended_chain_is_swept_also_after_a_restart() {
    let store: Arc<dyn Store> = Arc::new(MemoryStore::default());
    let nest = Archive::new(Arc::clone(&store)).nest();
    let (ended, kept) = (filled(&nest, 1, 20_000), filled(&nest, 2, 3_000));
    ended.close();
    assert!(matches!(
        ended.write(&Batch::default()),
        Err(StoreError::Stale)
    ));
    let mut batch = Batch::default();
    Nest::end(1, &mut batch);
    store.write(&batch).unwrap();
    assert!(Archive::new(Arc::clone(&store)).sweep().unwrap());
    let restarted = Archive::new(Arc::clone(&store));
    while restarted.sweep().unwrap() {}
    assert_eq!((all(&*kept).len(), all(&*store).len()), (3_000, 3_001));
}
