//! Lets the archives of one process encode and sort equal changes of the state once.
//!
//! *Invariant.* Rows are shared only between flushes that lead from one root to one root through the same versions. A
//! member with another state has other roots, and so writes its own rows.

use super::{
    Archive,
    batch::TableChanges,
    layer::Layer,
    store::{Batch, Table},
};
use crate::state::State;
use alloy::primitives::B256;
use parking_lot::Mutex;
use std::sync::{Arc, Weak};

/// The tables whose rows follow from the states and their history alone.
const TABLES: [Table; 5] = [
    Table::Accounts,
    Table::Slots,
    Table::AccountHistory,
    Table::SlotHistory,
    Table::Changes,
];
/// The number of changed keys from which it pays to wait for another archive.
const KEYS_MIN: usize = 1_000;

/// The roots before and after a flush, and the versions between them.
type Span = ([B256; 2], Vec<u64>);

/// The rows of the newest flush. They are kept only while some archive is writing them.
#[derive(Clone, Debug, Default)]
pub struct SharedRows(Arc<Mutex<(Span, Vec<Weak<TableChanges>>)>>);

impl Archive {
    /// Connects this archive with those of the same chain in this process, once.
    pub fn share_rows(&self, rows: SharedRows) {
        self.shared_rows.get_or_init(|| rows);
    }
}

impl SharedRows {
    /// Fills the tables of the state with another archive's rows, or else by `encode`.
    pub(super) fn fill(
        &self,
        batch: &mut Batch,
        layer: &Layer,
        states: [&State; 2],
        encode: impl FnOnce(&mut Batch),
    ) {
        if layer.revert.is_some() || layer.accounts.len() + layer.slots.len() < KEYS_MIN {
            return encode(batch);
        }
        let span = (
            states.map(State::root),
            layer.changes.keys().copied().collect(),
        );
        let mut newest = self.0.lock();
        let rows: Vec<_> = newest.1.iter().filter_map(Weak::upgrade).collect();
        if newest.0 == span && rows.len() == TABLES.len() {
            for (table, rows) in TABLES.into_iter().zip(rows) {
                *batch.table(table) = rows;
            }
            return;
        }
        encode(batch);
        *newest = (
            span,
            TABLES
                .map(|table| Arc::downgrade(batch.table(table)))
                .into(),
        );
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        spec::Hardfork,
        testing::{TestNode, spec},
    };
    use alloy::primitives::{Address, U256};

    #[test]
    fn only_a_flush_between_the_same_states_takes_the_rows() {
        let (shared, mut layer) = (SharedRows::default(), Layer::default());
        for slot in 0..KEYS_MIN {
            layer
                .slots
                .entry((Address::ZERO, U256::from(slot)))
                .or_default();
        }
        let (empty, node) = (State::default(), TestNode::new(spec(Hardfork::LATEST)));
        let batches = [
            (1, node.chain.state()),
            (2, node.chain.state()),
            (3, &empty),
        ]
        .map(|(own, state)| {
            let mut batch = Batch::default();
            shared.fill(&mut batch, &layer, [&empty, state], |batch| {
                batch.put(Table::Slots, &[own], Vec::new());
            });
            batch
        });
        let keys: Vec<_> = batches
            .iter()
            .flat_map(|batch| batch.changes(Table::Slots))
            .map(|(key, _)| key[0])
            .collect();
        assert_eq!(keys, [1, 1, 3]);
    }
}
