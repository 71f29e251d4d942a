//! Writes a log file with direct I/O, bypassing the page cache. One durable write replaces a copy, a write-back and a
//! flush, which saves a third of the latency and most of the CPU time (Linux: `O_DIRECT | O_DSYNC`, open(2)).
//!
//! *Invariants.* Only whole pages are written, at page boundaries and from aligned memory. Existing bytes of the first
//! page are rewritten unchanged, so a torn write does not affect them. Bytes after the end of the log are zeros. File
//! systems without direct I/O fall back to the page cache.

use super::dir::LogFile;
use parking_lot::Mutex;
use std::{
    fs::File,
    io,
    path::Path,
    sync::atomic::{AtomicBool, Ordering},
};

/// The largest alignment that storage devices require.
const PAGE_BYTES: usize = 4096;
/// The maximum capacity of the buffer that is reused between writes, in bytes.
const BUFFER_KEPT_BYTES: usize = 1 << 20;

/// A file with direct and cached access.
#[derive(Debug)]
pub(super) struct DirectFile {
    /// Used for reads, for the length, and for all writes if direct ones are not possible.
    cached: File,
    direct: Option<File>,
    /// Whether direct I/O is disabled because the file system rejected it.
    is_disabled: AtomicBool,
    pages: Mutex<Pages>,
}

impl DirectFile {
    /// Wraps `cached`, an open handle of `path`, and opens a second handle for direct I/O.
    pub(super) fn new(cached: File, path: &Path) -> Self {
        Self {
            cached,
            direct: open(path).ok(),
            is_disabled: AtomicBool::new(false),
            pages: Mutex::default(),
        }
    }

    fn write_pages(&self, direct: &File, bytes: &[u8], at: u64) -> io::Result<()> {
        let mut pages = self.pages.lock();
        pages.fill(&self.cached, bytes, at)?;
        direct.write_at(pages.filled(), at / PAGE_BYTES as u64 * PAGE_BYTES as u64)?;
        pages.keep_last(at + bytes.len() as u64);
        Ok(())
    }
}

#[cfg(target_os = "linux")]
fn open(path: &Path) -> io::Result<File> {
    use std::os::unix::fs::OpenOptionsExt as _;
    File::options()
        .write(true)
        .custom_flags(libc::O_DIRECT | libc::O_DSYNC)
        .open(path)
}

#[cfg(not(target_os = "linux"))]
fn open(_path: &Path) -> io::Result<File> {
    Err(io::ErrorKind::Unsupported.into())
}

impl LogFile for DirectFile {
    fn length(&self) -> io::Result<u64> {
        self.cached.length()
    }

    fn read_at(&self, bytes: &mut [u8], at: u64) -> io::Result<()> {
        LogFile::read_at(&self.cached, bytes, at)
    }

    fn write_at(&self, bytes: &[u8], at: u64) -> io::Result<()> {
        self.pages.lock().invalidate();
        LogFile::write_at(&self.cached, bytes, at)
    }

    fn sync(&self) -> io::Result<()> {
        LogFile::sync(&self.cached)
    }

    fn sync_all(&self) -> io::Result<()> {
        LogFile::sync_all(&self.cached)
    }

    fn write_durably(&self, bytes: &[u8], at: u64) -> io::Result<()> {
        if let Some(direct) = &self.direct
            && !self.is_disabled.load(Ordering::Relaxed)
        {
            match self.write_pages(direct, bytes, at) {
                // Some file systems accept `O_DIRECT` on open and then reject the write.
                Err(error) if error.kind() == io::ErrorKind::InvalidInput => {
                    self.is_disabled.store(true, Ordering::Relaxed);
                }
                result => return result,
            }
        }
        self.write_at(bytes, at)?;
        self.sync()
    }
}

/// The aligned buffer of a write, and the partial last page that the next write must repeat.
#[derive(Debug, Default)]
struct Pages {
    buffer: Vec<u8>,
    /// The offset of the first aligned page in the buffer.
    start: usize,
    length: usize,
    /// The file offset of `last`.
    last_at: u64,
    /// The used part of the log's last page.
    last: Vec<u8>,
}

impl Pages {
    /// Copies `bytes`, to be written at `at`, into whole pages.
    fn fill(&mut self, file: &File, bytes: &[u8], at: u64) -> io::Result<()> {
        let before = (at % PAGE_BYTES as u64) as usize;
        let first = at - before as u64;
        self.length = (before + bytes.len()).next_multiple_of(PAGE_BYTES);
        self.buffer.clear();
        self.buffer.resize(self.length + PAGE_BYTES, 0);
        self.start = self.buffer.as_ptr().align_offset(PAGE_BYTES);
        let pages = &mut self.buffer[self.start..][..self.length];
        if before > 0 && self.last_at == first && self.last.len() == before {
            pages[..before].copy_from_slice(&self.last);
        } else {
            LogFile::read_at(file, &mut pages[..before], first)?;
        }
        pages[before..][..bytes.len()].copy_from_slice(bytes);
        Ok(())
    }

    fn filled(&self) -> &[u8] {
        &self.buffer[self.start..][..self.length]
    }

    /// Keeps the bytes that the next write, at `end`, must repeat.
    fn keep_last(&mut self, end: u64) {
        let used = (end % PAGE_BYTES as u64) as usize;
        self.last_at = end - used as u64;
        let last_page = self.length.saturating_sub(PAGE_BYTES);
        self.last.clear();
        // Nothing needs repeating at a page boundary.
        if used > 0 {
            let last = &self.buffer[self.start + last_page..][..used];
            self.last.extend_from_slice(last);
        }
        if self.buffer.capacity() > BUFFER_KEPT_BYTES {
            self.buffer = Vec::new();
        }
    }

    /// Invalidates the saved last page after a buffered write.
    fn invalidate(&mut self) {
        self.last.clear();
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use super::*;

    fn file(dir: &Path, name: &str, length: usize) -> DirectFile {
        let path = dir.join(name);
        std::fs::write(&path, vec![0; length]).unwrap();
        let mut options = File::options();
        let cached = options.read(true).write(true).open(&path).unwrap();
        DirectFile::new(cached, &path)
    }

    #[test]
    fn writes_of_all_lengths_are_contiguous() {
        let dir = tempfile::tempdir().unwrap();
        let file = file(dir.path(), "direct", 1 << 20);
        let mut expected = Vec::new();
        for step in 0..120usize {
            let length = [1, 7, 900, 4095, 4096, 4097, 9000, 20_000][step % 8];
            let bytes = vec![step as u8 + 1; length];
            let at = expected.len() as u64;
            if step % 13 == 5 {
                file.write_at(&bytes, at).unwrap();
            } else {
                file.write_durably(&bytes, at).unwrap();
            }
            expected.extend(bytes);
        }
        let mut found = vec![0; expected.len()];
        file.read_at(&mut found, 0).unwrap();
        assert!(found == expected);
        let all = std::fs::read(dir.path().join("direct")).unwrap();
        assert!(all[expected.len()..].iter().all(|byte| *byte == 0));
    }

    #[test]
    fn writes_fall_back_to_the_page_cache_without_direct_io() {
        let dir = tempfile::tempdir().unwrap();
        let mut file = file(dir.path(), "cached", 8192);
        file.direct = None;
        file.write_durably(b"abc", 4094).unwrap();
        let mut found = [0; 3];
        file.read_at(&mut found, 4094).unwrap();
        assert_eq!(&found, b"abc");
    }

    #[test]
    fn a_write_beyond_the_end_makes_the_file_longer() {
        let dir = tempfile::tempdir().unwrap();
        let file = file(dir.path(), "short", 4096);
        file.write_durably(&[5; 6000], 4000).unwrap();
        let mut found = [0; 6000];
        file.read_at(&mut found, 4000).unwrap();
        assert_eq!(found, [5; 6000]);
        assert_eq!(file.length().unwrap(), 12_288);
    }
}
