//! Implements the member's directory on a pool of files that the worker's JavaScript has opened.
//!
//! A browser opens files only asynchronously, but the log and the store need synchronous access. So all files of the
//! pool are opened at start-up, and the first one holds the table that maps names to files:
//!
//! ```text
//! file 0   two copies of the name table, written alternately: length, CRC-32, sequence, JSON
//! file 1   the stored chain
//! file 2…  segments of the log, and markers, which are empty files
//! ```
//!
//! *Invariant.* A file is reused for another name only after the removal of its old name is durable.

// JavaScript numbers are exact up to 2^53, and no file is that long.
#![allow(clippy::cast_precision_loss, clippy::cast_sign_loss)]

use super::{executor, host};
use parking_lot::Mutex;
use praline_chain::disk::{BackendError, StorageBackend};
use praline_consensus::disk::{Folder, LogFile};
use std::{collections::BTreeMap, io, path::Path, sync::Arc, time::Duration};
use wasm_bindgen::JsValue;

const NAMES: u32 = 0;
const CHAIN: u32 = 1;
const FIRST: u32 = 2;
/// The space for one copy of the name table, in bytes.
const COPY_BYTES: usize = 32 << 10;
const HEAD_BYTES: usize = 16;
/// A write that follows a flush of the log within this time counts as part of a burst.
const BURST_PAUSE: Duration = Duration::from_millis(1);
/// How long the writes of a burst are delayed to share a flush (group commit). A flush blocks the whole worker.
const GROUP_COMMIT_DELAY: Duration = Duration::from_millis(2);

type Names = BTreeMap<String, u32>;

#[derive(Debug, Default)]
struct Table {
    current: Names,
    durable: Names,
    sequence: u64,
    /// The time at which the last flush of the log completed.
    flushed_at: Duration,
}

/// The pool. Clones share it.
#[derive(Clone, Debug)]
pub(crate) struct Files(Arc<Mutex<Table>>);

#[allow(clippy::needless_pass_by_value)] // the form that `map_err` wants
fn failed(error: JsValue) -> io::Error {
    let text = error.as_string();
    io::Error::other(text.unwrap_or_else(|| format!("the browser's storage failed: {error:?}")))
}

fn read(file: u32, bytes: &mut [u8], at: u64) -> io::Result<()> {
    let count = host::file_read(file, bytes, at as f64).map_err(failed)?;
    if (count as usize) < bytes.len() {
        return Err(io::ErrorKind::UnexpectedEof.into());
    }
    Ok(())
}

fn write(file: u32, bytes: &[u8], at: u64) -> io::Result<()> {
    let count = host::file_write(file, bytes, at as f64).map_err(failed)?;
    if (count as usize) < bytes.len() {
        return Err(io::Error::new(
            io::ErrorKind::StorageFull,
            "the browser's storage is full",
        ));
    }
    Ok(())
}

fn length(file: u32) -> io::Result<u64> {
    Ok(host::file_length(file).map_err(failed)? as u64)
}

fn flush(file: u32) -> io::Result<()> {
    host::file_flush(file).map_err(failed)
}

/// Reads one copy of the name table; `None` if it is missing or torn.
fn read_copy(number: u64) -> Option<(u64, Names)> {
    let mut copy = vec![0; COPY_BYTES];
    read(NAMES, &mut copy, number * COPY_BYTES as u64).ok()?;
    let (head, rest) = copy.split_first_chunk::<HEAD_BYTES>()?;
    let length = u32::from_le_bytes(*head.first_chunk()?) as usize;
    let checksum = u32::from_le_bytes(head[4..8].try_into().ok()?);
    let sequence = u64::from_le_bytes(head[8..].try_into().ok()?);
    let json = rest.get(..length)?;
    let is_whole = checksum == checksum_of(sequence, json);
    (is_whole && length > 0).then_some((sequence, serde_json::from_slice(json).ok()?))
}

fn checksum_of(sequence: u64, json: &[u8]) -> u32 {
    let mut hasher = crc32fast::Hasher::new();
    hasher.update(&sequence.to_le_bytes());
    hasher.update(json);
    hasher.finalize()
}

impl Files {
    /// Loads the newest valid copy of the name table.
    pub(crate) fn open() -> Self {
        let newest = [0, 1]
            .into_iter()
            .filter_map(read_copy)
            .max_by_key(|(sequence, _)| *sequence);
        let (sequence, names) = newest.unwrap_or_default();
        Self(Arc::new(Mutex::new(Table {
            current: names.clone(),
            durable: names,
            sequence,
            flushed_at: Duration::ZERO,
        })))
    }

    /// Returns whether a file has this name.
    pub(crate) fn has(&self, name: &str) -> bool {
        self.0.lock().current.contains_key(name)
    }

    /// Returns the rest of the first name that begins with `prefix`.
    pub(crate) fn find(&self, prefix: &str) -> Option<String> {
        let table = self.0.lock();
        let mut names = table.current.keys();
        names.find_map(|name| name.strip_prefix(prefix).map(str::to_owned))
    }

    /// Removes all names that match a predicate, durably.
    pub(crate) fn remove_all(&self, matches: impl Fn(&str) -> bool) -> io::Result<()> {
        self.0.lock().current.retain(|name, _| !matches(name));
        self.sync()
    }

    fn file(&self, name: &str) -> io::Result<u32> {
        let file = self.0.lock().current.get(name).copied();
        file.ok_or_else(|| io::ErrorKind::NotFound.into())
    }
}

impl Folder for Files {
    fn path(&self) -> &Path {
        Path::new("the browser's storage")
    }

    fn list(&self) -> io::Result<Vec<String>> {
        Ok(self.0.lock().current.keys().cloned().collect())
    }

    fn create(&self, name: &str) -> io::Result<Arc<dyn LogFile>> {
        let mut table = self.0.lock();
        let is_free = |file: &u32| {
            let mut used = table.current.values().chain(table.durable.values());
            used.all(|taken| taken != file)
        };
        let file = (FIRST..host::file_count()).find(is_free);
        let file = file.ok_or_else(|| io::Error::other("all files of the pool are in use"))?;
        host::file_resize(file, 0.0).map_err(failed)?;
        table.current.insert(name.to_owned(), file);
        Ok(Arc::new(PoolFile(file, self.clone())))
    }

    fn open(&self, name: &str) -> io::Result<Arc<dyn LogFile>> {
        Ok(Arc::new(PoolFile(self.file(name)?, self.clone())))
    }

    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        let mut table = self.0.lock();
        let file = table.current.remove(from).ok_or(io::ErrorKind::NotFound)?;
        table.current.insert(to.to_owned(), file);
        Ok(())
    }

    fn remove(&self, name: &str) -> io::Result<()> {
        let removed = self.0.lock().current.remove(name);
        removed
            .map(|_| ())
            .ok_or_else(|| io::ErrorKind::NotFound.into())
    }

    fn sync(&self) -> io::Result<()> {
        let mut table = self.0.lock();
        if table.current == table.durable {
            return Ok(());
        }
        let sequence = table.sequence + 1;
        let json = serde_json::to_vec(&table.current)?;
        let mut copy = Vec::with_capacity(COPY_BYTES);
        copy.extend_from_slice(&(json.len() as u32).to_le_bytes());
        copy.extend_from_slice(&checksum_of(sequence, &json).to_le_bytes());
        copy.extend_from_slice(&sequence.to_le_bytes());
        copy.extend_from_slice(&json);
        if copy.len() > COPY_BYTES {
            return Err(io::Error::other("there are too many names"));
        }
        copy.resize(COPY_BYTES, 0);
        write(NAMES, &copy, sequence % 2 * COPY_BYTES as u64)?;
        flush(NAMES)?;
        table.sequence = sequence;
        table.durable = table.current.clone();
        Ok(())
    }

    fn delay(&self) -> Duration {
        let pause = executor::uptime().saturating_sub(self.0.lock().flushed_at);
        if pause < BURST_PAUSE {
            GROUP_COMMIT_DELAY
        } else {
            Duration::ZERO
        }
    }

    fn has_threads(&self) -> bool {
        false
    }
}

/// An open file of the log.
#[derive(Debug)]
struct PoolFile(u32, Files);

impl LogFile for PoolFile {
    fn length(&self) -> io::Result<u64> {
        length(self.0)
    }

    fn read_at(&self, bytes: &mut [u8], at: u64) -> io::Result<()> {
        read(self.0, bytes, at)
    }

    fn write_at(&self, bytes: &[u8], at: u64) -> io::Result<()> {
        write(self.0, bytes, at)
    }

    fn sync(&self) -> io::Result<()> {
        flush(self.0)?;
        self.1.0.lock().flushed_at = executor::uptime();
        Ok(())
    }

    fn sync_all(&self) -> io::Result<()> {
        self.sync()
    }
}

/// The file of the stored chain.
#[derive(Debug)]
pub(crate) struct ChainFile;

impl ChainFile {
    /// Empties the file of the stored chain, which must be closed.
    pub(crate) fn remove() -> io::Result<()> {
        host::file_resize(CHAIN, 0.0).map_err(failed)?;
        flush(CHAIN)
    }
}

impl StorageBackend for ChainFile {
    fn len(&self) -> Result<u64, BackendError> {
        Ok(length(CHAIN)?)
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> Result<(), BackendError> {
        Ok(read(CHAIN, out, offset)?)
    }

    fn set_len(&self, length: u64) -> Result<(), BackendError> {
        Ok(host::file_resize(CHAIN, length as f64).map_err(failed)?)
    }

    fn sync_data(&self) -> Result<(), BackendError> {
        Ok(flush(CHAIN)?)
    }

    fn write(&self, offset: u64, data: &[u8]) -> Result<(), BackendError> {
        Ok(write(CHAIN, data, offset)?)
    }
}
