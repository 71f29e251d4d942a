//! Helpers for the tests of what is stored beside a checkpoint.
#![allow(clippy::unwrap_used)]

use crate::{
    Chain,
    archive::{Batch, Checkpoint as _, Store as _, Table},
    testing::TestNode,
};

/// Returns the bytes that a flush of the chain writes, apart from blocks and state.
pub(super) fn written_bytes(node: &TestNode) -> usize {
    let mut batch = Batch::default();
    node.chain.write_parts(&*node.store, &mut batch).unwrap();
    let values = batch.changes(Table::Meta).filter_map(|(_, value)| value);
    values.map(<[u8]>::len).sum::<usize>() + node.chain.encode_without_parts().len()
}

/// Flushes, deletes a key of the table `Meta`, and returns the error message of a restart.
pub(super) fn error_without(node: &TestNode, lost: &[u8]) -> String {
    node.archive.flush().unwrap();
    let mut batch = Batch::default();
    batch.delete(Table::Meta, lost);
    node.store.write(&batch).unwrap();
    let (state, checkpoint) = node.archive.load().unwrap().unwrap();
    let spec = node.chain.spec().clone();
    let restored = Chain::restore(spec, &checkpoint, state, &node.archive);
    restored.unwrap_err().to_string()
}
