//! Reads files of blocks: one RLP block after the other, as geth's `export` writes them.
//!
//! *Invariant.* A file is read as a stream: memory holds one batch of blocks and the next, whatever the file's size.

use crate::{
    node::retry::for_a_while,
    telemetry::{Printer, Progress},
};
use alloy::{
    consensus::Header,
    primitives::{B256, Keccak256},
};
use praline_chain::import::{DecodeError, ImportedBlock, RawBlock};
use praline_replica::{
    api::Backend,
    import::{ImportError, import_blocks},
};
use praline_types::memory::{BUDGET, User};
use std::{
    fs::File,
    io::{self, BufReader, Read},
    path::{Path, PathBuf},
    sync::Arc,
    thread,
};

/// The size of the largest block.
const BLOCK_BYTES_MAX: usize = 64 << 20;
/// The size of the blocks in one log entry, bytes. A larger block is written alone.
const BATCH_BYTES: usize = 256 << 10;
/// The number of blocks in a log entry.
const BATCH_BLOCKS: usize = 128;
/// The reason for which a file was not fully imported. Earlier blocks are in the chain.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ChainFileError {
    /// The file cannot be read.
    #[error("cannot read the blocks in `{}`: {source}", path.display())]
    Read {
        /// The file.
        path: PathBuf,
        /// The reason.
        source: io::Error,
    },
    /// The bytes are not a block.
    #[error("`{}`, after block {after} of the file: {source}", path.display())]
    Decode {
        /// The file.
        path: PathBuf,
        /// The number of blocks before it.
        after: u64,
        /// The reason.
        source: DecodeError,
    },
    /// The chain refuses a block.
    #[error("`{}`: {source}; the blocks before it are in the chain", path.display())]
    Import {
        /// The file.
        path: PathBuf,
        /// The reason.
        source: ImportError,
    },
}

/// Reads a stream of RLP blocks.
#[derive(Debug)]
pub(crate) struct BlockReader<R> {
    input: R,
}

impl<R: Read> BlockReader<R> {
    /// Reads from `input`.
    pub(crate) fn new(input: R) -> Self {
        Self { input }
    }

    /// Returns the bytes of the next block; `None` at the end.
    pub(crate) fn next_block(&mut self) -> io::Result<Option<Vec<u8>>> {
        let mut first = [0];
        if self.input.read(&mut first)? == 0 {
            return Ok(None);
        }
        let malformed = |what: &str| io::Error::new(io::ErrorKind::InvalidData, what.to_owned());
        // Yellow Paper, appendix B: a list of up to 55 bytes, or one whose length follows in 1 to 8 bytes.
        let mut block = first.to_vec();
        let length = match first[0] {
            short @ 0xc0..=0xf7 => usize::from(short - 0xc0),
            long @ 0xf8..=0xff => {
                let mut digits = vec![0; usize::from(long - 0xf7)];
                self.input.read_exact(&mut digits)?;
                block.extend_from_slice(&digits);
                let length = digits.iter().try_fold(0_usize, |sum, digit| {
                    sum.checked_mul(256)?.checked_add(usize::from(*digit))
                });
                length.ok_or_else(|| malformed("a block of more bytes than there can be"))?
            }
            _ => return Err(malformed("no RLP list where a block should begin")),
        };
        if length > BLOCK_BYTES_MAX {
            return Err(malformed("a block of more than 64 MiB"));
        }
        let room = BUDGET.grow_buffer(&mut block, length, 0, User::Dumps);
        room.map_err(io::Error::other)?;
        if (&mut self.input)
            .take(length as u64)
            .read_to_end(&mut block)?
            < length
        {
            return Err(malformed("the file ends within a block"));
        }
        Ok(Some(block))
    }
}

/// Returns the header of a file's first block; `None` if the file does not begin with one.
pub(in crate::node) fn first_header(path: &Path) -> Option<Header> {
    let mut reader = BlockReader::new(File::open(path).ok()?);
    let bytes = reader.next_block().ok()??;
    let block = RawBlock::decode(&mut &bytes[..]).ok()?;
    Some(block.recover().ok()?.header)
}

/// Consecutive blocks of a file.
struct Batch {
    blocks: Vec<Arc<ImportedBlock>>,
    bytes: u64,
}

/// A file that is being imported.
struct Source {
    path: PathBuf,
    reader: BlockReader<BufReader<File>>,
    blocks_read: u64,
}

impl Source {
    /// Returns the next blocks with their senders, which several threads recover; `None` at the end.
    fn next_batch(&mut self) -> Result<Option<Batch>, ChainFileError> {
        let mut raw = Vec::new();
        let mut bytes = 0;
        while raw.len() < BATCH_BLOCKS && bytes < BATCH_BYTES {
            let next = self.reader.next_block();
            let next = next.map_err(|source| ChainFileError::Read {
                path: self.path.clone(),
                source,
            })?;
            let Some(block) = next else { break };
            bytes += block.len();
            let decoded = RawBlock::decode(&mut &block[..]);
            raw.push(decoded.map_err(|source| self.undecodable(source))?);
            self.blocks_read += 1;
        }
        if raw.is_empty() {
            return Ok(None);
        }
        let blocks = recover_all(raw).map_err(|source| self.undecodable(source))?;
        Ok(Some(Batch {
            blocks,
            bytes: bytes as u64,
        }))
    }

    fn undecodable(&self, source: DecodeError) -> ChainFileError {
        ChainFileError::Decode {
            path: self.path.clone(),
            after: self.blocks_read,
            source,
        }
    }
}

/// Recovers the senders of many blocks on all cores.
fn recover_all(raw: Vec<RawBlock>) -> Result<Vec<Arc<ImportedBlock>>, DecodeError> {
    let cores = thread::available_parallelism().map_or(1, usize::from);
    let share = raw.len().div_ceil(cores).max(1);
    let mut shares = Vec::with_capacity(cores);
    let mut rest = raw.into_iter().peekable();
    while rest.peek().is_some() {
        shares.push(rest.by_ref().take(share).collect::<Vec<_>>());
    }
    let recover = |blocks: Vec<RawBlock>| {
        let blocks = blocks
            .into_iter()
            .map(|block| block.recover().map(Arc::new));
        blocks.collect::<Result<Vec<_>, _>>()
    };
    thread::scope(|scope| {
        let running: Vec<_> = shares
            .into_iter()
            .map(|blocks| scope.spawn(move || recover(blocks)))
            .collect();
        let mut all = Vec::new();
        for thread in running {
            match thread.join() {
                Ok(blocks) => all.extend(blocks?),
                Err(panic) => std::panic::resume_unwind(panic),
            }
        }
        Ok(all)
    })
}

/// Checks that a file consists of whole blocks, and returns its digest. A pipe can be read only
/// once, so it is not checked, and its digest is new each time.
pub(crate) fn check_file(path: &Path) -> io::Result<B256> {
    let mut hasher = Keccak256::new();
    if !path.metadata()?.is_file() {
        hasher.update(crate::node::clock::now_ms().to_be_bytes());
        return Ok(hasher.finalize());
    }
    let mut reader = BlockReader::new(BufReader::new(File::open(path)?));
    while let Some(block) = reader.next_block()? {
        hasher.update(block);
    }
    Ok(hasher.finalize())
}

/// Runs [`check_file`] on a thread.
pub(crate) async fn digest_of(path: &Path) -> Result<B256, ChainFileError> {
    let file = path.to_owned();
    let read = move || check_file(&file);
    let digest = tokio::task::spawn_blocking(read).await;
    let digest = digest.unwrap_or_else(|error| Err(io::Error::other(error)));
    digest.map_err(|source| ChainFileError::Read {
        path: path.to_owned(),
        source,
    })
}

/// Imports a file through a member and shows the progress. The next batch is read during each write.
pub(crate) async fn import_file(
    backend: &dyn Backend,
    path: &Path,
    printer: &Printer,
) -> Result<(), ChainFileError> {
    let unreadable = |source| ChainFileError::Read {
        path: path.to_owned(),
        source,
    };
    let file = File::open(path).map_err(unreadable)?;
    let size = file.metadata().map_err(unreadable)?.len();
    let mut progress = Progress::new(printer.clone(), "Importing", size);
    let source = Source {
        path: path.to_owned(),
        reader: BlockReader::new(BufReader::new(file)),
        blocks_read: 0,
    };
    let (mut source, mut batch) = read_ahead(source).await?;
    while let Some(blocks) = batch {
        let ahead = tokio::spawn(read_ahead(source));
        import_batch(backend, &blocks.blocks)
            .await
            .map_err(|source| ChainFileError::Import {
                path: path.to_owned(),
                source,
            })?;
        let gas = blocks
            .blocks
            .iter()
            .map(|block| block.header.gas_used)
            .sum();
        progress.advance(blocks.bytes, blocks.blocks.len() as u64, gas);
        (source, batch) = match ahead.await {
            Ok(result) => result?,
            Err(_) => break,
        };
    }
    progress.finish();
    Ok(())
}

async fn read_ahead(mut source: Source) -> Result<(Source, Option<Batch>), ChainFileError> {
    let path = source.path.clone();
    let read = tokio::task::spawn_blocking(move || {
        let batch = source.next_batch()?;
        Ok((source, batch))
    });
    match read.await {
        Ok(result) => result,
        Err(_) => Err(ChainFileError::Read {
            path,
            source: io::Error::other("the reading thread failed"),
        }),
    }
}

/// Writes a batch, and waits for a leader if necessary.
async fn import_batch(
    backend: &dyn Backend,
    blocks: &[Arc<ImportedBlock>],
) -> Result<(), ImportError> {
    for_a_while(|| import_blocks(backend, blocks))
        .await
        .map(drop)
}
