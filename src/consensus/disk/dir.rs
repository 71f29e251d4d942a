//! Defines the file system that the log needs: one directory of files, with durable writes.
//!
//! *Invariants.* Written bytes survive a power loss after [`LogFile::sync`] (or `sync_all`, `write_durably`), and file
//! names after [`Folder::sync`]. `system` implements the traits for the operating system; the simulator and the browser
//! have their own implementations.

use std::{fmt, io, path::Path, sync::Arc, time::Duration};

/// The directory that holds the files of a log. All calls block.
pub trait Folder: Send + Sync + fmt::Debug + 'static {
    /// Returns the path, for messages.
    fn path(&self) -> &Path;
    /// Returns the names of the files, in any order.
    fn list(&self) -> io::Result<Vec<String>>;
    /// Creates an empty file, replacing an existing one.
    fn create(&self, name: &str) -> io::Result<Arc<dyn LogFile>>;
    /// Opens an existing file for reading and writing.
    fn open(&self, name: &str) -> io::Result<Arc<dyn LogFile>>;
    /// Opens an existing file for reading.
    fn open_to_read(&self, name: &str) -> io::Result<Arc<dyn LogFile>> {
        self.open(name)
    }
    /// Renames a file.
    fn rename(&self, from: &str, to: &str) -> io::Result<()>;
    /// Removes a file.
    fn remove(&self, name: &str) -> io::Result<()>;
    /// Makes created, renamed and removed file names durable.
    fn sync(&self) -> io::Result<()>;
    /// Returns how long queued writes are delayed before they are issued.
    fn delay(&self) -> Duration {
        Duration::ZERO
    }
    /// Returns whether background threads may access the directory.
    fn has_threads(&self) -> bool {
        true
    }
}

/// An open file.
pub trait LogFile: Send + Sync + fmt::Debug + 'static {
    /// Returns the length, in bytes.
    fn length(&self) -> io::Result<u64>;
    /// Fills `bytes` from offset `at`.
    fn read_at(&self, bytes: &mut [u8], at: u64) -> io::Result<()>;
    /// Writes all of `bytes` at offset `at`.
    fn write_at(&self, bytes: &[u8], at: u64) -> io::Result<()>;
    /// Makes the written bytes and the length durable.
    fn sync(&self) -> io::Result<()>;
    /// Makes the bytes and all metadata durable.
    fn sync_all(&self) -> io::Result<()>;
    /// Appends `bytes` at `at`, the end of the written data, and syncs them. The write may be padded with zeros.
    fn write_durably(&self, bytes: &[u8], at: u64) -> io::Result<()> {
        self.write_at(bytes, at)?;
        self.sync()
    }
}
