//! Snapshots of a whole store, which are sent to peers.
//!
//! A snapshot is a stream: a magic number, the entries (table, lengths, key, value), and an end mark with their count.
//! The stream is cut into chunks of a fixed size, each preceded by the CRC-32 of its content.

use super::{
    attic::is_in_attic,
    encoding::meta,
    load::Part,
    store::{Entries, Entry, KeyRange, Order, StoreError, StoreSnapshot, Table},
};
use std::{io, mem, ops::ControlFlow, sync::Arc};

/// The largest size of a chunk in bytes.
const MAX_CHUNK_BYTES: usize = 1 << 20;
const CHECKSUM_BYTES: usize = 4;
/// The name and version of the format.
const MAGIC: &[u8; 8] = b"PRALINE\x01";
/// Marks the end in place of an entry's table.
const END: u8 = 0xff;
/// Table, length of the key, length of the value.
const ENTRY_HEADER_BYTES: usize = 1 + 2 + 4;
/// The largest length of a value, which bounds the memory that a damaged length can allocate.
const MAX_VALUE_BYTES: usize = 1 << 30;
/// The start of the keys in `Meta` under which a chain stores the outcomes of requests and the pushed values.
pub(crate) const REQUESTS: &[u8] = b"requests/";

/// A snapshot of a whole store.
#[derive(Clone, Debug)]
pub struct ArchiveSnapshot {
    pub(super) source: Arc<dyn StoreSnapshot>,
}

impl ArchiveSnapshot {
    pub(super) fn new(source: Arc<dyn StoreSnapshot>) -> Self {
        Self { source }
    }

    /// Returns the chunks, of at most 1 MiB, in order. Every call returns the same ones.
    pub fn chunks(&self) -> io::Result<Box<dyn Iterator<Item = io::Result<Vec<u8>>> + Send>> {
        let entries = self.source.entries().map_err(io::Error::other)?;
        let entries = entries.filter(|entry| !is_in_attic(entry));
        Ok(Box::new(Chunks::new(Box::new(entries))))
    }

    /// Returns the chunks for another member. `checkpoint` must have the [whole](Self::whole_checkpoint) chain, and
    /// replaces the stored one with its outcomes of requests and its pushed values.
    pub fn peer_chunks(
        &self,
        mut checkpoint: Vec<u8>,
    ) -> io::Result<Box<dyn Iterator<Item = io::Result<Vec<u8>>> + Send>> {
        let entries = self.source.entries().map_err(io::Error::other)?;
        let entries = entries.filter(|entry| !is_in_attic(entry) && !is_of_requests(entry));
        let entries = entries.map(move |entry| match entry {
            Ok((table, key, _)) if is_checkpoint(table, &key) => {
                Ok((table, key, mem::take(&mut checkpoint)))
            }
            entry => entry,
        });
        Ok(Box::new(Chunks::new(Box::new(entries))))
    }

    /// Returns the keys and values in a range that [`super::Checkpoint::write_parts`] has stored.
    pub(crate) fn checkpoint_parts(&self, range: KeyRange<'_>) -> Result<Vec<Part>, StoreError> {
        let mut parts = Vec::new();
        let mut visit = |key: &[u8], value: &[u8]| {
            parts.push((key.to_vec(), value.to_vec()));
            ControlFlow::Continue(())
        };
        (self.source).scan(Table::Meta, range, Order::Ascending, &mut visit)?;
        Ok(parts)
    }

    /// Returns the snapshot's checkpoint; `None` if the store was empty.
    pub fn checkpoint(&self) -> Result<Option<Vec<u8>>, StoreError> {
        self.source.get(Table::Meta, meta::CHECKPOINT)
    }
}

/// Returns whether an entry is the checkpoint.
pub(super) fn is_checkpoint(table: Table, key: &[u8]) -> bool {
    table == Table::Meta && key == meta::CHECKPOINT
}

/// Returns whether an entry is below [`REQUESTS`].
pub(super) fn is_of_requests(entry: &Result<Entry, StoreError>) -> bool {
    matches!(entry, Ok((Table::Meta, key, _)) if key.starts_with(REQUESTS))
}

/// The chunks of a stream.
pub(super) struct Chunks {
    /// The remaining entries; `None` after the end mark or an error.
    entries: Option<Entries>,
    /// Bytes that no chunk holds yet.
    waiting: Vec<u8>,
    count: u64,
}

impl Chunks {
    pub(super) fn new(entries: Entries) -> Self {
        Self {
            entries: Some(entries),
            waiting: MAGIC.to_vec(),
            count: 0,
        }
    }
}

impl Iterator for Chunks {
    type Item = io::Result<Vec<u8>>;

    fn next(&mut self) -> Option<Self::Item> {
        const CONTENT: usize = MAX_CHUNK_BYTES - CHECKSUM_BYTES;
        while self.waiting.len() < CONTENT
            && let Some(entries) = &mut self.entries
        {
            match entries.next() {
                Some(Ok(entry)) => {
                    self.count += 1;
                    write_entry(&entry, &mut self.waiting);
                }
                Some(Err(error)) => {
                    (self.entries, self.waiting) = (None, Vec::new());
                    return Some(Err(io::Error::other(error)));
                }
                None => {
                    self.entries = None;
                    self.waiting.push(END);
                    self.waiting.extend_from_slice(&self.count.to_be_bytes());
                }
            }
        }
        if self.waiting.is_empty() {
            return None;
        }
        let rest = self.waiting.split_off(self.waiting.len().min(CONTENT));
        let content = mem::replace(&mut self.waiting, rest);
        let mut chunk = Vec::with_capacity(CHECKSUM_BYTES + content.len());
        chunk.extend_from_slice(&crc32fast::hash(&content).to_be_bytes());
        chunk.extend_from_slice(&content);
        Some(Ok(chunk))
    }
}

fn write_entry((table, key, value): &Entry, out: &mut Vec<u8>) {
    out.push(*table as u8);
    out.extend_from_slice(&(key.len() as u16).to_be_bytes());
    out.extend_from_slice(&(value.len() as u32).to_be_bytes());
    out.extend_from_slice(key);
    out.extend_from_slice(value);
}

/// Returns the entries in the chunks of a snapshot. The last item is an error if the snapshot is incomplete.
pub(super) fn entries(
    chunks: impl Iterator<Item = io::Result<Vec<u8>>>,
) -> impl Iterator<Item = Result<Entry, StoreError>> {
    let mut reader = Reader {
        chunks,
        waiting: Vec::new(),
        at: 0,
        count: 0,
        state: State::Start,
    };
    std::iter::from_fn(move || reader.next_entry().transpose())
}

#[derive(Clone, Copy, PartialEq)]
enum State {
    Start,
    Entries,
    Over,
}

struct Reader<I> {
    chunks: I,
    waiting: Vec<u8>,
    /// The number of bytes of `waiting` that were read.
    at: usize,
    count: u64,
    state: State,
}

impl<I: Iterator<Item = io::Result<Vec<u8>>>> Reader<I> {
    fn next_entry(&mut self) -> Result<Option<Entry>, StoreError> {
        let entry = self.parse();
        if !matches!(entry, Ok(Some(_))) {
            self.state = State::Over;
        }
        entry
    }

    fn parse(&mut self) -> Result<Option<Entry>, StoreError> {
        if self.state == State::Over {
            return Ok(None);
        }
        if self.state == State::Start && self.take(MAGIC.len())? != MAGIC {
            return Err(damaged("it has an unknown format"));
        }
        self.state = State::Entries;
        let number = self.take(1)?[0];
        if number == END {
            return self.finish();
        }
        let table = Table::ALL.get(usize::from(number));
        let table = *table.ok_or_else(|| damaged("it names an unknown table"))?;
        let lengths: [u8; ENTRY_HEADER_BYTES - 1] = self.take_array()?;
        let key_length = usize::from(u16::from_be_bytes([lengths[0], lengths[1]]));
        let [_, _, value_length @ ..] = lengths;
        let value_length = u32::from_be_bytes(value_length) as usize;
        if value_length > MAX_VALUE_BYTES {
            return Err(damaged("an entry is too long"));
        }
        let key = self.take(key_length)?.to_vec();
        let value = self.take(value_length)?.to_vec();
        self.count += 1;
        Ok(Some((table, key, value)))
    }

    fn finish(&mut self) -> Result<Option<Entry>, StoreError> {
        let count = u64::from_be_bytes(self.take_array()?);
        let more = self.at < self.waiting.len() || self.chunks.next().is_some();
        if count != self.count || more {
            return Err(damaged("entries are missing or too many"));
        }
        Ok(None)
    }

    fn take_array<const N: usize>(&mut self) -> Result<[u8; N], StoreError> {
        let mut array = [0; N];
        array.copy_from_slice(self.take(N)?);
        Ok(array)
    }

    /// Returns the next `length` bytes, from as many chunks as needed.
    fn take(&mut self, length: usize) -> Result<&[u8], StoreError> {
        while self.waiting.len() - self.at < length {
            self.waiting.drain(..self.at);
            self.at = 0;
            let chunk = self
                .chunks
                .next()
                .ok_or_else(|| damaged("it ends early"))??;
            let (checksum, content) = chunk
                .split_first_chunk()
                .ok_or_else(|| damaged("a chunk is too short"))?;
            if chunk.len() > MAX_CHUNK_BYTES {
                return Err(damaged("a chunk is too long"));
            }
            if crc32fast::hash(content).to_be_bytes() != *checksum {
                return Err(damaged("a checksum is wrong"));
            }
            self.waiting.extend_from_slice(content);
        }
        self.at += length;
        Ok(&self.waiting[self.at - length..self.at])
    }
}

fn damaged(problem: &str) -> StoreError {
    StoreError::DamagedSnapshot(problem.to_owned())
}

#[cfg(test)]
mod tests;
