//! Encodes frames. A frame is written with one call, and is replayed entirely or not at all.
//!
//! ```text
//! frame   = header, records, zeros up to a multiple of 32
//! header  = "Fram", length of the records: u32 LE, sequence: u64 LE, CRC-32 of the records: u32 LE,
//!           CRC-32 of the header so far: u32 LE
//! record  = kind: u8, key: u64 LE, length: u32 LE, encoded value (see `codec`; length 0: none)
//! ```
//!
//! *Invariants.* Frames are contiguous, and numbered without a gap across all segments. Zeros follow the last one. A
//! frame is written only after the previous one is durable, so only the last one can be torn.

use std::ops::Range;

const MAGIC: [u8; 4] = *b"Fram";
/// The size of a frame's header.
const HEADER_BYTES: usize = 24;
/// The alignment of frames. A header is therefore never split between two sectors.
const ALIGNMENT: usize = 32;
/// The size of an atomic write, in bytes.
const SECTOR_BYTES: usize = 512;
/// The size of a record's header.
const RECORD_HEADER_BYTES: usize = 13;

/// The kind of a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    /// An entry; the key is its index.
    Entry,
    /// The vote.
    Vote,
    /// A truncation: the entries from index `key` on were removed.
    Truncated,
    /// The entries up to this one were purged.
    Purged,
    /// The entries up to this one are committed.
    Committed,
}

impl Kind {
    fn from_byte(byte: u8) -> Option<Self> {
        Some(match byte {
            1 => Self::Entry,
            2 => Self::Vote,
            3 => Self::Truncated,
            4 => Self::Purged,
            5 => Self::Committed,
            _ => return None,
        })
    }

    fn byte(self) -> u8 {
        match self {
            Self::Entry => 1,
            Self::Vote => 2,
            Self::Truncated => 3,
            Self::Purged => 4,
            Self::Committed => 5,
        }
    }
}

/// A record of a frame.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Record {
    pub(super) kind: Kind,
    pub(super) key: u64,
    /// The byte range of the value in the buffer.
    pub(super) value: Range<usize>,
}

/// Builds a frame.
#[derive(Debug, Default)]
pub(super) struct Builder {
    bytes: Vec<u8>,
}

impl Builder {
    /// Starts a new frame.
    pub(super) fn clear(&mut self) {
        self.bytes.clear();
        self.bytes.resize(HEADER_BYTES, 0);
    }

    /// Returns the current size, in bytes.
    pub(super) fn len(&self) -> usize {
        self.bytes.len()
    }

    /// Shrinks the buffer to `bytes`.
    pub(super) fn shrink_to(&mut self, bytes: usize) {
        self.bytes.clear();
        self.bytes.shrink_to(bytes);
    }

    /// Adds a record and returns the byte range of its value in the frame.
    pub(super) fn push(&mut self, kind: Kind, key: u64, value: &[u8]) -> Range<usize> {
        self.bytes.push(kind.byte());
        self.bytes.extend_from_slice(&key.to_le_bytes());
        self.bytes
            .extend_from_slice(&(value.len() as u32).to_le_bytes());
        let start = self.bytes.len();
        self.bytes.extend_from_slice(value);
        start..self.bytes.len()
    }

    /// Completes the frame.
    pub(super) fn finish(&mut self, sequence: u64) -> &[u8] {
        let length = (self.bytes.len() - HEADER_BYTES) as u32;
        self.bytes[..4].copy_from_slice(&MAGIC);
        self.bytes[4..8].copy_from_slice(&length.to_le_bytes());
        self.bytes[8..16].copy_from_slice(&sequence.to_le_bytes());
        let crc = crc32fast::hash(&self.bytes[HEADER_BYTES..]);
        self.bytes[16..20].copy_from_slice(&crc.to_le_bytes());
        let crc = crc32fast::hash(&self.bytes[..20]);
        self.bytes[20..HEADER_BYTES].copy_from_slice(&crc.to_le_bytes());
        self.bytes
            .resize(self.bytes.len().next_multiple_of(ALIGNMENT), 0);
        &self.bytes
    }
}

/// The result of scanning an offset where a frame may begin.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Scan {
    /// A complete frame.
    Frame {
        sequence: u64,
        /// The byte range of its records.
        records: Range<usize>,
        /// The offset of the next frame.
        next: usize,
    },
    /// Zeros until the end.
    End,
    /// A frame whose write was interrupted.
    Torn,
    /// Corruption: bytes that changed after they were written.
    Damaged,
}

/// Scans a segment at offset `at`.
pub(super) fn find(bytes: &[u8], at: usize) -> Scan {
    let rest = bytes.get(at..).unwrap_or_default();
    if let Some((sequence, length)) = whole(rest) {
        let records = at + HEADER_BYTES..at + HEADER_BYTES + length;
        let next = records.end.next_multiple_of(ALIGNMENT);
        return Scan::Frame {
            sequence,
            records,
            next,
        };
    }
    if rest.iter().all(|byte| *byte == 0) {
        return Scan::End;
    }
    if is_torn(bytes, at) {
        Scan::Torn
    } else {
        Scan::Damaged
    }
}

/// Returns the sequence number of the first complete frame after `at`. If there is one, the invalid frame at `at` was
/// not the last write, so it is corrupt and not torn.
pub(super) fn find_later(bytes: &[u8], at: usize) -> Option<u64> {
    let mut offset = at.next_multiple_of(ALIGNMENT);
    while offset < bytes.len() {
        if let Some((sequence, _)) = whole(&bytes[offset..]) {
            return Some(sequence);
        }
        offset += ALIGNMENT;
    }
    None
}

/// The header of a frame.
struct Header {
    length: usize,
    sequence: u64,
    records_crc: u32,
}

/// Decodes the header at the start of `rest`.
fn header(rest: &[u8]) -> Option<Header> {
    let (header, _) = rest.split_first_chunk::<HEADER_BYTES>()?;
    let [magic @ .., c0, c1, c2, c3] = *header;
    if magic[..4] != MAGIC || crc32fast::hash(&magic) != u32::from_le_bytes([c0, c1, c2, c3]) {
        return None;
    }
    let four =
        |at: usize| u32::from_le_bytes([magic[at], magic[at + 1], magic[at + 2], magic[at + 3]]);
    Some(Header {
        length: four(4) as usize,
        sequence: u64::from(four(8)) | u64::from(four(12)) << 32,
        records_crc: four(16),
    })
}

/// Returns the sequence and length of the frame at the start of `rest`, if it is complete.
fn whole(rest: &[u8]) -> Option<(u64, usize)> {
    let header = header(rest)?;
    let records = rest.get(HEADER_BYTES..HEADER_BYTES.checked_add(header.length)?)?;
    (crc32fast::hash(records) == header.records_crc).then_some((header.sequence, header.length))
}

/// Returns whether an invalid frame has a sector that was never written. Segments are preallocated with zeros, so such
/// a sector is all zeros. A frame with all its sectors and a wrong checksum was corrupted later. A corrupt last frame
/// whose data has a sector of zeros cannot be told from a torn one.
fn is_torn(bytes: &[u8], at: usize) -> bool {
    let is_empty = |range: Range<usize>| bytes[range].iter().all(|byte| *byte == 0);
    let first_sector_end = (at + 1).next_multiple_of(SECTOR_BYTES).min(bytes.len());
    let Some(header) = header(&bytes[at..]) else {
        return is_empty(at..first_sector_end);
    };
    let end = at + HEADER_BYTES + header.length;
    if end > bytes.len() {
        // The write would have extended the file, but the new length did not reach the disk.
        return true;
    }
    let mut start = first_sector_end;
    while start < end {
        let stop = (start + SECTOR_BYTES).min(end);
        if is_empty(start..stop) {
            return true;
        }
        start = stop;
    }
    false
}

/// Decodes the records of a frame; `None` if they are malformed or do not fill it exactly.
pub(super) fn records(bytes: &[u8], range: Range<usize>) -> Option<Vec<Record>> {
    let mut records = Vec::new();
    let mut at = range.start;
    while at < range.end {
        let header = bytes.get(at..at + RECORD_HEADER_BYTES)?;
        let mut key = [0; 8];
        key.copy_from_slice(&header[1..9]);
        let length = u32::from_le_bytes([header[9], header[10], header[11], header[12]]) as usize;
        let start = at + RECORD_HEADER_BYTES;
        let end = start.checked_add(length).filter(|end| *end <= range.end)?;
        records.push(Record {
            kind: Kind::from_byte(header[0])?,
            key: u64::from_le_bytes(key),
            value: start..end,
        });
        at = end;
    }
    Some(records)
}
