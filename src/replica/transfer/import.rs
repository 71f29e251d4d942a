//! Imports blocks from outside. Blocks that the chain has already are skipped.
//!
//! Several members may import the same file at once. If a block arrives through another member meanwhile, the import
//! looks it up again and continues.

use crate::api::{Backend, ReadError, WriteError};
use praline_chain::{
    Rejection,
    archive::StoreError,
    command::{Outcome, Write},
    import::{BadBlock, ImportedBlock},
};
use std::sync::Arc;

/// How often blocks are looked up again during concurrent imports.
const ATTEMPTS_MAX: usize = 1000;

/// The size of the blocks in one write, bytes. A larger block is written alone.
const BATCH_BYTES: usize = 4 << 20;
/// The approximate size of a header, bytes.
const HEADER_BYTES: usize = 1_024;

/// The result of an import.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Imported {
    /// The number of imported blocks.
    pub added: u64,
    /// The number of blocks that the chain had already.
    pub existing: u64,
}

/// The error of an import. The blocks before the first failed one stay.
#[derive(Debug, thiserror::Error)]
pub enum ImportError {
    /// A block is not valid.
    #[error(transparent)]
    Bad(#[from] Box<BadBlock>),
    /// The cluster did not accept the write.
    #[error(transparent)]
    Write(WriteError),
    /// The archive failed.
    #[error(transparent)]
    Store(#[from] StoreError),
}

/// Imports blocks that follow each other. Each write has its time limit.
pub async fn import_blocks(
    backend: &dyn Backend,
    blocks: &[Arc<ImportedBlock>],
) -> Result<Imported, ImportError> {
    let mut done = Imported::default();
    let mut left = blocks;
    let mut attempt = 0;
    loop {
        let existing = count_existing(backend, left)?;
        done.existing += existing as u64;
        left = &left[existing..];
        if left.is_empty() {
            break;
        }
        let batch = &left[..batch_length(left)];
        let bad = match backend.write(Write::Import(batch.to_vec())).await {
            Ok(Outcome::Imported { count, refused }) => {
                done.added += count;
                left = &left[(count as usize).min(left.len())..];
                match refused {
                    Some(bad) => bad,
                    None if count > 0 => continue,
                    None => break,
                }
            }
            Ok(_) => break,
            Err(WriteError::Rejected(Rejection::BadBlock(bad))) => bad,
            Err(error) => return Err(ImportError::Write(error)),
        };
        // A refused block may be in the chain already, through another member or an earlier attempt. A linearizable
        // read shows it.
        let read = backend.read().await;
        read.map_err(|ReadError::Unavailable(fault)| {
            ImportError::Write(WriteError::Unavailable(fault))
        })?;
        if attempt >= ATTEMPTS_MAX || count_existing(backend, left)? == 0 {
            return Err(bad.into());
        }
        attempt += 1;
    }
    Ok(done)
}

/// Returns how many of the first blocks fit into one write.
fn batch_length(blocks: &[Arc<ImportedBlock>]) -> usize {
    let mut bytes = 0;
    let fits = |block: &&Arc<ImportedBlock>| {
        bytes += HEADER_BYTES
            + block
                .transactions
                .iter()
                .map(|transaction| transaction.size())
                .sum::<usize>();
        bytes <= BATCH_BYTES
    };
    blocks.iter().take_while(fits).count().max(1)
}

/// Returns how many of the first blocks are in the chain.
fn count_existing(
    backend: &dyn Backend,
    blocks: &[Arc<ImportedBlock>],
) -> Result<usize, StoreError> {
    let head = backend.local().head().header.number;
    for (index, block) in blocks.iter().enumerate() {
        let (number, archive) = (block.header.number, backend.archive());
        // A pruned block cannot be compared. The first block that is kept, or imported, names its parent.
        let is_known = number <= head
            && (archive.horizon().hides(number)
                || archive.block_by_hash(block.header.hash_slow())?.is_some());
        if !is_known {
            return Ok(index);
        }
    }
    Ok(blocks.len())
}

#[cfg(test)]
mod tests;
