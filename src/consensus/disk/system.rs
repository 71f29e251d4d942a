//! Implements the log's files on the operating system's file system.

use super::{
    DiskLog, Sizes,
    dir::{Folder, LogFile},
    direct::DirectFile,
    error::LogError,
    writer::Op,
};
use crate::payload_of;
use openraft::AsyncRuntime;
use praline_types::{LogPosition, volatile::is_volatile};
use std::{
    fs::{self, File, TryLockError},
    io,
    path::{Path, PathBuf},
    sync::Arc,
};

/// The log file of older, unreleased versions, next to the log directory.
const OLD_FILE: &str = "log.redb";

/// Creates the directory if necessary, and locks it for this process.
fn lock_dir(dir: &Path) -> Result<File, LogError> {
    if let Some(old) = dir.parent().map(|parent| parent.join(OLD_FILE))
        && old.exists()
    {
        return Err(LogError::Older { path: old });
    }
    if dir.is_file() {
        return Err(LogError::damaged(
            dir,
            "the path is a file, not a directory",
        ));
    }
    let open = || -> io::Result<File> {
        match fs::create_dir(dir) {
            Err(error) if error.kind() != io::ErrorKind::AlreadyExists => return Err(error),
            _ => {}
        }
        if let Some(parent) = dir.parent() {
            sync_dir(parent)?;
        }
        File::options()
            .create(true)
            .truncate(false)
            .write(true)
            .open(dir.join("lock"))
    };
    let file = open().map_err(|error| LogError::io(dir, error))?;
    match file.try_lock() {
        Ok(()) => Ok(file),
        Err(TryLockError::WouldBlock) => Err(LogError::InUse {
            path: dir.to_owned(),
        }),
        Err(TryLockError::Error(error)) => Err(LogError::io(dir, error)),
    }
}

impl<RT: AsyncRuntime> DiskLog<RT> {
    /// Opens or creates the log in `dir`, and checks every stored entry.
    ///
    /// # Errors
    /// Another process uses the directory, it is damaged or from a newer version, or reading or writing fails.
    pub fn open(dir: &Path) -> Result<Self, LogError> {
        let held = lock_dir(dir)?;
        let dir = Arc::new(SystemDir(dir.to_owned()));
        Self::open_in(dir, Sizes::default(), Some(held))
    }

    /// Purges the log of a stopped node up to an entry, if it has that one, and closes it.
    ///
    /// # Errors
    /// Reading or writing fails.
    pub fn purge_and_close(&self, through: LogPosition) -> io::Result<()> {
        let entry = self
            .read(through.index, through.index + 1, usize::MAX)?
            .pop();
        if let Some(entry) = entry.filter(|entry| payload_of(entry).0 == through) {
            self.0.queue.lock().ops.push_back(Op::Purge(entry.log_id));
        }
        self.close();
        self.0.state.lock().check()
    }
}

/// A directory in the operating system's file system.
#[derive(Debug)]
pub(super) struct SystemDir(pub(super) PathBuf);

impl Folder for SystemDir {
    fn path(&self) -> &Path {
        &self.0
    }

    fn list(&self) -> io::Result<Vec<String>> {
        let names = fs::read_dir(&self.0)?.map(|entry| Ok(entry?.file_name()));
        // Skip names that are not Unicode: they do not belong to the log.
        let ours = names.filter_map(|name| name.map(|name| name.into_string().ok()).transpose());
        ours.collect()
    }

    fn create(&self, name: &str) -> io::Result<Arc<dyn LogFile>> {
        let mut options = File::options();
        options.create(true).truncate(true).read(true).write(true);
        let path = self.0.join(name);
        Ok(writable(options.open(&path)?, &path))
    }

    fn open_to_read(&self, name: &str) -> io::Result<Arc<dyn LogFile>> {
        Ok(Arc::new(File::open(self.0.join(name))?))
    }

    fn open(&self, name: &str) -> io::Result<Arc<dyn LogFile>> {
        let mut options = File::options();
        let path = self.0.join(name);
        let file = options.read(true).write(true).open(&path)?;
        Ok(writable(file, &path))
    }

    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        fs::rename(self.0.join(from), self.0.join(to))
    }

    fn remove(&self, name: &str) -> io::Result<()> {
        fs::remove_file(self.0.join(name))
    }

    fn sync(&self) -> io::Result<()> {
        sync_dir(&self.0)
    }
}

fn writable(file: File, path: &Path) -> Arc<dyn LogFile> {
    if is_volatile(path) {
        Arc::new(Unsynced(file))
    } else {
        Arc::new(DirectFile::new(file, path))
    }
}

/// A file in a volatile directory.
#[derive(Debug)]
struct Unsynced(File);

impl LogFile for Unsynced {
    fn length(&self) -> io::Result<u64> {
        self.0.length()
    }

    fn read_at(&self, bytes: &mut [u8], at: u64) -> io::Result<()> {
        self.0.read_at(bytes, at)
    }

    fn write_at(&self, bytes: &[u8], at: u64) -> io::Result<()> {
        self.0.write_at(bytes, at)
    }

    fn sync(&self) -> io::Result<()> {
        Ok(())
    }

    fn sync_all(&self) -> io::Result<()> {
        Ok(())
    }
}

/// Syncs a directory. Does nothing on Windows, which cannot open a directory as a file.
pub(super) fn sync_dir(dir: &Path) -> io::Result<()> {
    if cfg!(unix) && !is_volatile(dir) {
        File::open(dir)?.sync_all()?;
    }
    Ok(())
}

impl LogFile for File {
    fn length(&self) -> io::Result<u64> {
        Ok(self.metadata()?.len())
    }

    #[cfg(unix)]
    fn read_at(&self, bytes: &mut [u8], at: u64) -> io::Result<()> {
        std::os::unix::fs::FileExt::read_exact_at(self, bytes, at)
    }

    #[cfg(unix)]
    fn write_at(&self, bytes: &[u8], at: u64) -> io::Result<()> {
        std::os::unix::fs::FileExt::write_all_at(self, bytes, at)
    }

    #[cfg(windows)]
    fn read_at(&self, mut bytes: &mut [u8], mut at: u64) -> io::Result<()> {
        while !bytes.is_empty() {
            let read = std::os::windows::fs::FileExt::seek_read(self, bytes, at)?;
            if read == 0 {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
            bytes = &mut bytes[read..];
            at += read as u64;
        }
        Ok(())
    }

    #[cfg(windows)]
    fn write_at(&self, mut bytes: &[u8], mut at: u64) -> io::Result<()> {
        while !bytes.is_empty() {
            let written = std::os::windows::fs::FileExt::seek_write(self, bytes, at)?;
            bytes = &bytes[written..];
            at += written as u64;
        }
        Ok(())
    }

    fn sync(&self) -> io::Result<()> {
        self.sync_data()
    }

    fn sync_all(&self) -> io::Result<()> {
        Self::sync_all(self)
    }
}
