//! A copy-on-write view of a file, for reading the store of a stopped node.
//!
//! redb writes to a file that was not closed, in order to repair it. These writes stay in memory, and the file does not
//! change.
//!
//! *Limit.* Memory holds the changed pages of 4 KiB. They are few, because such a store is only read.

use parking_lot::Mutex;
use redb::{BackendError, StorageBackend};
use std::{
    collections::{BTreeMap, btree_map::Entry},
    fs::File,
    io,
    path::Path,
};

const PAGE_BYTES: usize = 4096;

/// A file whose changes stay in memory.
#[derive(Debug)]
pub(super) struct CowFile {
    file: File,
    changes: Mutex<Changes>,
}

#[derive(Debug)]
struct Changes {
    length: u64,
    /// The length up to which the file is still valid. Truncations reduce it.
    file_length: u64,
    pages: BTreeMap<u64, Box<[u8; PAGE_BYTES]>>,
}

impl CowFile {
    /// Opens an existing file.
    pub(super) fn open(path: &Path) -> io::Result<Self> {
        let file = File::open(path)?;
        let length = file.metadata()?.len();
        Ok(Self {
            file,
            changes: Mutex::new(Changes {
                length,
                file_length: length,
                pages: BTreeMap::new(),
            }),
        })
    }

    /// Returns a page of the unchanged file, with zeros after its end.
    fn page_of_file(&self, number: u64, file_length: u64) -> io::Result<Box<[u8; PAGE_BYTES]>> {
        let mut page = Box::new([0; PAGE_BYTES]);
        let start = number * PAGE_BYTES as u64;
        let there = file_length.saturating_sub(start).min(PAGE_BYTES as u64);
        read_at(&self.file, &mut page[..there as usize], start)?;
        Ok(page)
    }
}

/// Splits a range into pages: number, first byte in the page, first byte in the range, length.
fn pieces(offset: u64, length: usize) -> impl Iterator<Item = (u64, usize, usize, usize)> {
    let mut done = 0;
    std::iter::from_fn(move || {
        if done == length {
            return None;
        }
        let at = offset + done as u64;
        let within = (at % PAGE_BYTES as u64) as usize;
        let count = (PAGE_BYTES - within).min(length - done);
        let piece = (at / PAGE_BYTES as u64, within, done, count);
        done += count;
        Some(piece)
    })
}

impl StorageBackend for CowFile {
    fn len(&self) -> Result<u64, BackendError> {
        Ok(self.changes.lock().length)
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> Result<(), BackendError> {
        let changes = self.changes.lock();
        if offset + out.len() as u64 > changes.length {
            return Err(io::Error::from(io::ErrorKind::UnexpectedEof).into());
        }
        if changes.pages.is_empty() && offset + out.len() as u64 <= changes.file_length {
            return Ok(read_at(&self.file, out, offset)?);
        }
        for (number, within, at, count) in pieces(offset, out.len()) {
            let target = &mut out[at..at + count];
            if let Some(page) = changes.pages.get(&number) {
                target.copy_from_slice(&page[within..within + count]);
            } else {
                let page = self.page_of_file(number, changes.file_length)?;
                target.copy_from_slice(&page[within..within + count]);
            }
        }
        Ok(())
    }

    fn set_len(&self, length: u64) -> Result<(), BackendError> {
        let mut changes = self.changes.lock();
        let first_gone = length.div_ceil(PAGE_BYTES as u64);
        changes.pages.split_off(&first_gone);
        let (last, kept) = (
            length / PAGE_BYTES as u64,
            (length % PAGE_BYTES as u64) as usize,
        );
        if let Some(page) = changes.pages.get_mut(&last) {
            page[kept..].fill(0);
        }
        changes.file_length = changes.file_length.min(length);
        changes.length = length;
        Ok(())
    }

    fn sync_data(&self) -> Result<(), BackendError> {
        Ok(())
    }

    fn write(&self, offset: u64, data: &[u8]) -> Result<(), BackendError> {
        let mut changes = self.changes.lock();
        changes.length = changes.length.max(offset + data.len() as u64);
        let file_length = changes.file_length;
        for (number, within, at, count) in pieces(offset, data.len()) {
            let page = match changes.pages.entry(number) {
                Entry::Occupied(page) => page.into_mut(),
                Entry::Vacant(place) => place.insert(self.page_of_file(number, file_length)?),
            };
            page[within..within + count].copy_from_slice(&data[at..at + count]);
        }
        Ok(())
    }
}

#[cfg(unix)]
fn read_at(file: &File, bytes: &mut [u8], at: u64) -> io::Result<()> {
    std::os::unix::fs::FileExt::read_exact_at(file, bytes, at)
}

#[cfg(windows)]
fn read_at(file: &File, mut bytes: &mut [u8], mut at: u64) -> io::Result<()> {
    while !bytes.is_empty() {
        let read = std::os::windows::fs::FileExt::seek_read(file, bytes, at)?;
        if read == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        bytes = &mut bytes[read..];
        at += read as u64;
    }
    Ok(())
}
