//! Lets the archives of one process encode, compress and sort equal rows once.
//!
//! *Invariant.* Rows are shared only between flushes that lead from one root to one root through
//! the same versions and blocks. A member with another chain therefore writes its own rows.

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

/// The tables whose rows follow from the blocks, the states and their history alone.
const TABLES: [Table; 8] = [
    Table::Blocks,
    Table::BlockNumbers,
    Table::Blooms,
    Table::Accounts,
    Table::Slots,
    Table::AccountHistory,
    Table::SlotHistory,
    Table::Changes,
];
/// The size of a layer from which it pays to wait for another archive.
const LAYER_BYTES_MIN: usize = 256 << 10;

/// The roots before and after a flush, the versions between them, and the version and the hash of
/// each block.
type Span = ([B256; 2], Vec<u64>, Vec<(u64, B256)>);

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
    /// Fills those tables with another archive's rows, or else by `encode`.
    pub(super) fn fill(
        &self,
        batch: &mut Batch,
        layer: &Layer,
        states: [&State; 2],
        encode: impl FnOnce(&mut Batch),
    ) {
        if layer.revert.is_some() || layer.bytes < LAYER_BYTES_MIN {
            return encode(batch);
        }
        let blocks = layer.blocks.values();
        let span = (
            states.map(State::root),
            layer.changes.keys().copied().collect(),
            blocks.map(|block| (block.version, block.hash)).collect(),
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
    #![allow(clippy::unwrap_used)]

    use super::*;
    use crate::{
        history::History as _,
        spec::Hardfork,
        testing::{TestNode, spec},
    };

    #[test]
    fn only_a_flush_with_the_same_states_and_blocks_takes_the_rows() {
        let node = TestNode::new(spec(Hardfork::LATEST));
        let empty = State::default();
        let mut plain = Layer::default();
        plain.bytes = LAYER_BYTES_MIN;
        let mut with_block = plain.clone();
        with_block.add_block(&node.archive.block(0).unwrap().unwrap(), 0);

        let shared = SharedRows::default();
        let batches = [
            (1, &plain, node.chain.state()),
            (2, &plain, node.chain.state()),
            (3, &plain, &empty),
            (4, &with_block, &empty),
            (5, &with_block, &empty),
        ]
        .map(|(own, layer, state)| {
            let mut batch = Batch::default();
            shared.fill(&mut batch, layer, [&empty, state], |batch| {
                batch.put(Table::Blocks, &[own], Vec::new());
            });
            batch
        });

        let keys: Vec<_> = batches
            .iter()
            .flat_map(|batch| batch.changes(Table::Blocks))
            .map(|(key, _)| key[0])
            .collect();
        assert_eq!(keys, [1, 1, 3, 4, 4]);
    }
}
