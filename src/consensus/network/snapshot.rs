//! Receives snapshots from peers.
//!
//! *Invariant.* The application gets only complete snapshots that match the sender's checksum.

use super::message::{SnapshotChunk, SnapshotEnd};
use crate::application::SnapshotSource;
use std::{io, sync::Arc};

/// Creates storage for incoming snapshots.
pub trait SnapshotSpool: Send + Sync + 'static {
    /// Creates empty storage for a snapshot.
    fn create(&self) -> io::Result<Box<dyn SpoolWriter>>;
}

/// Stores one incoming snapshot. An unfinished one is deleted on drop.
pub trait SpoolWriter: Send {
    /// Adds a chunk. The finished snapshot yields the same chunks.
    fn write(&mut self, chunk: &[u8]) -> io::Result<()>;
    /// Returns the complete snapshot.
    fn finish(self: Box<Self>) -> io::Result<Arc<dyn SnapshotSource>>;
}

/// Keeps incoming snapshots in memory.
#[derive(Clone, Copy, Debug, Default)]
pub struct MemorySpool;

#[derive(Debug, Default)]
struct Chunks(Vec<Vec<u8>>);

impl SnapshotSpool for MemorySpool {
    fn create(&self) -> io::Result<Box<dyn SpoolWriter>> {
        Ok(Box::new(Chunks::default()))
    }
}

impl SpoolWriter for Chunks {
    fn write(&mut self, chunk: &[u8]) -> io::Result<()> {
        self.0.push(chunk.to_vec());
        Ok(())
    }

    fn finish(self: Box<Self>) -> io::Result<Arc<dyn SnapshotSource>> {
        Ok(Arc::new(*self))
    }
}

impl SnapshotSource for Chunks {
    fn chunks(&self) -> io::Result<Box<dyn Iterator<Item = io::Result<Vec<u8>>> + Send>> {
        Ok(Box::new(self.0.clone().into_iter().map(Ok)))
    }
}

/// A snapshot that a peer is sending.
pub(super) struct Incoming {
    transfer: u64,
    next: u64,
    bytes: u64,
    crc32: crc32fast::Hasher,
    writer: Box<dyn SpoolWriter>,
}

impl Incoming {
    /// Starts a transfer.
    pub(crate) fn new(transfer: u64, spool: &dyn SnapshotSpool) -> io::Result<Self> {
        Ok(Self {
            transfer,
            next: 0,
            bytes: 0,
            crc32: crc32fast::Hasher::new(),
            writer: spool.create()?,
        })
    }

    /// Returns whether this transfer has the given number.
    pub(crate) fn is(&self, transfer: u64) -> bool {
        self.transfer == transfer
    }

    /// Adds a chunk, which must be the next one.
    pub(super) fn write(&mut self, chunk: &SnapshotChunk) -> io::Result<()> {
        if chunk.sequence != self.next {
            return Err(io::Error::other(format!(
                "received snapshot chunk {} instead of {}",
                chunk.sequence, self.next
            )));
        }
        self.writer.write(&chunk.data)?;
        self.crc32.update(&chunk.data);
        self.next += 1;
        self.bytes += chunk.data.len() as u64;
        Ok(())
    }

    /// Returns the snapshot, if its chunk count, size and checksum match the sender's.
    pub(super) fn finish(self, end: &SnapshotEnd) -> io::Result<Arc<dyn SnapshotSource>> {
        let crc32 = self.crc32.finalize();
        if (self.next, self.bytes, crc32) != (end.chunks, end.bytes, end.crc32) {
            return Err(io::Error::other(format!(
                "the snapshot arrived with {} chunks, {} bytes, checksum {crc32:08x}, but {} chunks, {} bytes, \
                 checksum {:08x} were sent",
                self.next, self.bytes, end.chunks, end.bytes, end.crc32
            )));
        }
        self.writer.finish()
    }
}
