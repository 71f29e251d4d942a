//! Manages the parent of the members' directories. A temporary one is removed with its process, or by a later start.

use super::{
    data_dir::{DataLocation, LOCK_FILE, NodeDir, create_private_dir},
    state_dir::StateDir,
};
use crate::node::{NodeError, clock};
use alloy::primitives::hex;
use praline_types::volatile::Volatile;
use std::{
    fs::{self, File},
    io,
    path::{Path, PathBuf},
    time::{Duration, SystemTime},
};

/// The prefix of temporary roots, which identifies those of killed processes.
const TEMPORARY_PREFIX: &str = "praline-data-";
/// The age from which the root of a killed process is removed.
const LEFTOVER_AGE: Duration = Duration::from_mins(1);

/// The parent of the members' directories.
#[derive(Debug)]
pub(crate) enum DataRoot {
    /// No directory.
    Memory,
    /// A permanent directory.
    Kept(PathBuf),
    /// A directory that is removed when this is dropped.
    Temporary(TemporaryRoot),
    /// The directory beside the file of `--state`, which is removed once that has the whole chain.
    BesideState(StateDir),
}

impl DataRoot {
    /// Returns the directory, if there is one.
    pub(crate) fn path(&self) -> Option<&Path> {
        match self {
            Self::Memory => None,
            Self::Kept(path) => Some(path),
            Self::Temporary(root) => Some(&root.path),
            Self::BesideState(dir) => Some(dir.path()),
        }
    }

    /// Opens the data location of one member.
    pub(crate) fn member(&self, name: &str) -> Result<DataLocation, NodeError> {
        match self.path() {
            None => Ok(DataLocation::Memory),
            Some(root) => NodeDir::open(root, name).map(DataLocation::Disk),
        }
    }
}

/// A temporary directory with a lock of its own. Nothing in it is synced.
#[derive(Debug)]
pub(crate) struct TemporaryRoot {
    path: PathBuf,
    _lock: File,
    /// systemd deletes old temporary files, except below a directory that is locked.
    _dir_lock: Option<File>,
    _volatile: Volatile,
}

impl TemporaryRoot {
    /// Creates a root in the system's temporary directory, after removing those of killed processes.
    pub(crate) fn create() -> Result<Self, NodeError> {
        Self::create_in(&std::env::temp_dir())
    }

    /// Does the same in another directory.
    pub(crate) fn create_in(parent: &Path) -> Result<Self, NodeError> {
        let random = hex::encode(clock::random_bytes::<8>()?);
        let path = parent.join(format!("{TEMPORARY_PREFIX}{random}"));
        let volatile = Volatile::new(&path);
        create_private_dir(&path)?;
        remove_leftovers(parent, &path);
        let lock_path = path.join(LOCK_FILE);
        let lock = File::create_new(&lock_path).map_err(NodeError::io("create", &lock_path))?;
        lock.lock().map_err(NodeError::io("lock", lock_path))?;
        Ok(Self {
            _dir_lock: File::open(&path).ok().filter(|dir| dir.try_lock().is_ok()),
            path,
            _lock: lock,
            _volatile: volatile,
        })
    }

    /// Returns the directory.
    pub(crate) fn path(&self) -> &Path {
        &self.path
    }
}

impl Drop for TemporaryRoot {
    fn drop(&mut self) {
        // The next start removes any leftovers.
        let _ = fs::remove_dir_all(&self.path);
    }
}

/// Removes temporary roots whose lock is free, because their process has ended. The minimum age covers the gap between
/// creating the directory and locking it. Roots of other users than that of `own` are left alone: they may contain
/// anything.
fn remove_leftovers(parent: &Path, own: &Path) {
    let Ok(entries) = fs::read_dir(parent) else {
        return;
    };
    for entry in entries.flatten() {
        let is_ours = entry
            .file_name()
            .to_string_lossy()
            .starts_with(TEMPORARY_PREFIX);
        if is_ours && has_same_owner(&entry.path(), own) && is_old(&entry.path()) {
            let lock = open_leftover(&entry.path().join(LOCK_FILE));
            if lock.is_ok_and(|lock| lock.try_lock().is_ok()) && !has_running_member(&entry.path())
            {
                let _ = fs::remove_dir_all(entry.path());
            }
        }
    }
}

/// Returns whether a running member uses a root. A start with `--data-dir` locks only the members' directories.
fn has_running_member(root: &Path) -> bool {
    let mut dirs = fs::read_dir(root).into_iter().flatten().flatten();
    dirs.any(|dir| {
        let lock = open_leftover(&dir.path().join(LOCK_FILE));
        lock.is_ok_and(|lock| lock.try_lock().is_err())
    })
}

#[cfg(unix)]
pub(super) fn has_same_owner(path: &Path, other: &Path) -> bool {
    use std::os::unix::fs::MetadataExt as _;
    let owner = |path| {
        fs::symlink_metadata(path)
            .map(|metadata| metadata.uid())
            .ok()
    };
    owner(path).is_some_and(|uid| owner(other) == Some(uid))
}

#[cfg(not(unix))]
pub(super) fn has_same_owner(_path: &Path, _other: &Path) -> bool {
    true
}

/// Opens a lock in the directory for temporary files, where every user may write. A pipe would block the caller, and a
/// link could lead anywhere.
fn open_leftover(path: &Path) -> io::Result<File> {
    let mut options = File::options();
    options.write(true);
    #[cfg(target_os = "linux")]
    std::os::unix::fs::OpenOptionsExt::custom_flags(
        &mut options,
        libc::O_NONBLOCK | libc::O_NOFOLLOW,
    );
    if !fs::symlink_metadata(path)?.is_file() {
        return Err(io::ErrorKind::InvalidInput.into());
    }
    options.open(path)
}

fn is_old(path: &Path) -> bool {
    // The metadata must not be those of a link's target.
    let modified = fs::symlink_metadata(path).and_then(|metadata| metadata.modified());
    modified.is_ok_and(|time| {
        SystemTime::now()
            .duration_since(time)
            .is_ok_and(|age| age > LEFTOVER_AGE)
    })
}
