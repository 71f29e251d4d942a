//! Reads and writes one file of the log.
//!
//! ```text
//! segment = header (one page of its own, never written again), frames, zeros
//! header  = "PralineL", format: u8, number: u64 LE, CRC-32 of all that: u32 LE, zeros up to 4096
//! ```
//!
//! *Invariants.* A segment is renamed to its final name after its header and zeros are durable. So a file with such a
//! name and no valid header is corrupt, or not part of the log. Because of the preallocated zeros, a durable write
//! changes neither the file size nor the block map. The zeros also tell a torn frame from a corrupt one.

use super::{
    codec::FORMAT,
    dir::{Folder, LogFile},
    error::LogError,
};
use std::{
    io,
    path::{Path, PathBuf},
    sync::Arc,
};

/// The offset of the first frame.
pub(super) const HEADER_BYTES: usize = 4096;
/// The preallocated size of a segment in bytes. A larger frame extends its segment.
pub(super) const SEGMENT_BYTES: usize = 2 << 20;

const MAGIC: [u8; 8] = *b"PralineL";
const HEADER_CONTENT_BYTES: usize = 21;
const EXTENSION: &str = "segment";
const UNFINISHED: &str = "unfinished";

/// The mode in which the log's files are opened.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Access {
    /// Reading and writing.
    Write,
    /// Read-only. Even a torn frame is left in place.
    Read,
}

/// An open segment.
#[derive(Clone, Debug)]
pub(super) struct Segment {
    pub(super) number: u64,
    pub(super) path: PathBuf,
    pub(super) file: Arc<dyn LogFile>,
}

fn name_of(number: u64, extension: &str) -> String {
    format!("{number:016}.{extension}")
}

fn header(number: u64) -> [u8; HEADER_BYTES] {
    let mut header = [0; HEADER_BYTES];
    header[..8].copy_from_slice(&MAGIC);
    header[8] = FORMAT;
    header[9..17].copy_from_slice(&number.to_le_bytes());
    let crc = crc32fast::hash(&header[..17]);
    header[17..HEADER_CONTENT_BYTES].copy_from_slice(&crc.to_le_bytes());
    header
}

impl Segment {
    /// Creates an empty segment, preallocated to `space_bytes`, and syncs it.
    pub(super) fn create(
        dir: &dyn Folder,
        number: u64,
        space_bytes: usize,
    ) -> Result<Self, LogError> {
        let unfinished = name_of(number, UNFINISHED);
        let name = name_of(number, EXTENSION);
        let make = || -> io::Result<Arc<dyn LogFile>> {
            let file = dir.create(&unfinished)?;
            let mut bytes = vec![0; space_bytes.max(HEADER_BYTES)];
            bytes[..HEADER_BYTES].copy_from_slice(&header(number));
            file.write_at(&bytes, 0)?;
            file.sync_all()?;
            dir.rename(&unfinished, &name)?;
            dir.sync()?;
            Ok(file)
        };
        let file = make().map_err(|error| LogError::io(dir.path(), error))?;
        Ok(Self {
            number,
            path: dir.path().join(name),
            file,
        })
    }

    /// Opens a segment and reads its content.
    pub(super) fn open(
        dir: &dyn Folder,
        number: u64,
        access: Access,
    ) -> Result<(Self, Vec<u8>), LogError> {
        let name = name_of(number, EXTENSION);
        let path = dir.path().join(&name);
        let read = || -> io::Result<(Arc<dyn LogFile>, Vec<u8>)> {
            let file = match access {
                Access::Write => dir.open(&name)?,
                Access::Read => dir.open_to_read(&name)?,
            };
            let length = usize::try_from(file.length()?).map_err(io::Error::other)?;
            let mut bytes = vec![0; length];
            file.read_at(&mut bytes, 0)?;
            Ok((file, bytes))
        };
        let (file, bytes) = read().map_err(|error| LogError::io(&path, error))?;
        check_header(&path, number, &bytes)?;
        let segment = Self { number, path, file };
        Ok((segment, bytes))
    }

    /// Removes the file.
    pub(super) fn remove(&self, dir: &dyn Folder) -> io::Result<()> {
        dir.remove(&name_of(self.number, EXTENSION))
    }

    /// Writes bytes. The next [`Segment::sync`] makes them durable.
    pub(super) fn write(&self, bytes: &[u8], at: u64) -> Result<(), LogError> {
        let written = self.file.write_at(bytes, at);
        written.map_err(|error| LogError::io(&self.path, error))
    }

    /// Appends bytes at `at`, the end of the written data, and syncs them.
    pub(super) fn write_durably(&self, bytes: &[u8], at: u64) -> Result<(), LogError> {
        let written = self.file.write_durably(bytes, at);
        written.map_err(|error| LogError::io(&self.path, error))
    }

    /// Makes all written bytes durable.
    pub(super) fn sync(&self) -> Result<(), LogError> {
        let synced = self.file.sync();
        synced.map_err(|error| LogError::io(&self.path, error))
    }

    /// Reads existing bytes.
    pub(super) fn read(&self, at: u64, length: usize) -> Result<Vec<u8>, LogError> {
        let mut bytes = vec![0; length];
        let read = self.file.read_at(&mut bytes, at);
        read.map_err(|error| LogError::io(&self.path, error))?;
        Ok(bytes)
    }
}

fn check_header(path: &Path, number: u64, bytes: &[u8]) -> Result<(), LogError> {
    let Some(found) = bytes.get(..HEADER_BYTES) else {
        return Err(LogError::damaged(path, "the header is missing"));
    };
    if found[..8] != MAGIC {
        return Err(LogError::damaged(path, "the magic bytes are wrong"));
    }
    // Verify the checksum first, so that a corrupt format byte is not reported as a newer version.
    if crc32fast::hash(&found[..17]).to_le_bytes() != found[17..HEADER_CONTENT_BYTES] {
        return Err(LogError::damaged(path, "the header has changed"));
    }
    if found[8] > FORMAT {
        return Err(LogError::Newer {
            path: path.to_owned(),
            found: found[8],
            known: FORMAT,
        });
    }
    if found != header(number) {
        return Err(LogError::damaged(path, "the header has changed"));
    }
    Ok(())
}

/// Returns the numbers of the segments, in order. With write access, unfinished segments are removed.
pub(super) fn list(dir: &dyn Folder, access: Access) -> io::Result<Vec<u64>> {
    let mut numbers = Vec::new();
    for name in dir.list()? {
        match name.rsplit_once('.') {
            Some((_, UNFINISHED)) if access == Access::Write => dir.remove(&name)?,
            Some((number, EXTENSION)) => numbers.extend(number.parse::<u64>().ok()),
            _ => {}
        }
    }
    numbers.sort_unstable();
    Ok(numbers)
}
