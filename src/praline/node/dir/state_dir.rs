//! Manages the directory beside the file of `--state`, whose logs outlive a killed process.
//!
//! ```text
//! .state.json.praline/    mode 0700, and never synced
//!   lock                  held by the process that uses the directory
//!   turn                  held during a recovery, so that other starts wait for the complete file
//!   run.json              see [`Run`]
//!   last-dump.json        the content that the run has given the file
//!   .gitignore
//!   node1/ …              the members' directories
//! ```
//!
//! *Invariant.* The members' directories are deleted only while `run.json` says that no client has
//! been served, or that the file has the whole chain.

use super::{
    atomic::{self, Access, TempFile},
    data_dir::LOCK_FILE,
    root::has_same_owner,
    user_file::linked_file,
};
use praline_chain::dump::Options;
use praline_types::{LogIndex, volatile::Volatile};
use serde::{Deserialize, Serialize};
use std::{
    ffi::OsString,
    fs::{self, DirBuilder, File, TryLockError},
    io,
    path::{Path, PathBuf},
    thread,
    time::{Duration, Instant},
};

const RUN_FILE: &str = "run.json";
const TURN_FILE: &str = "turn";
const IGNORE_FILE: &str = ".gitignore";
/// The files that stay when the directory is emptied.
const FIXED_FILES: [&str; 3] = [IGNORE_FILE, TURN_FILE, LOCK_FILE];
const LOCK_INTERVAL: Duration = Duration::from_millis(20);
/// The number of directories that stay set aside. A script may cause one in each run.
const ASIDE_MAX: usize = 3;

/// The version that can recover the directories of this program.
pub(crate) const VERSION: &str = env!("CARGO_PKG_VERSION");

/// Describes the run that has made the directory.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Run {
    pub(crate) version: String,
    /// `None` while the directory has no write that the file lacks.
    pub(crate) serving: Option<Serving>,
}

/// What a recovery needs to know of a run that has served clients.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Serving {
    /// The last entry before the first client.
    pub(crate) began_at: LogIndex,
    /// The options of its dumps.
    pub(crate) options: Options,
}

impl Run {
    pub(crate) fn read(dir: &Path) -> io::Result<Self> {
        Ok(serde_json::from_slice(&fs::read(dir.join(RUN_FILE))?)?)
    }

    pub(crate) fn store(dir: &Path, serving: Option<Serving>) -> io::Result<()> {
        let version = VERSION.to_owned();
        let text = serde_json::to_vec(&Self { version, serving })?;
        atomic::write(&dir.join(RUN_FILE), &text, Access::Default)
    }
}

/// The locked directory. It is removed on drop, unless it may have writes that the file lacks.
#[derive(Debug)]
pub(crate) struct StateDir {
    path: PathBuf,
    lock: Option<File>,
    turn: Option<File>,
    _volatile: Volatile,
}

impl StateDir {
    /// Returns the directory of a state file.
    pub(crate) fn path_for(file: &Path) -> PathBuf {
        let file = linked_file(file);
        let mut name = OsString::from(".");
        name.push(file.file_name().unwrap_or_default());
        name.push(".praline");
        file.with_file_name(name)
    }

    /// Creates and locks the directory, after any recovery by another start. Returns `None` if
    /// another process still uses it after `patience`.
    pub(crate) fn lock(file: &Path, patience: Duration) -> io::Result<Option<Self>> {
        let path = Self::path_for(file);
        let began = Instant::now();
        loop {
            match Self::try_lock(&path) {
                Ok(Some(dir)) => return Ok(Some(dir)),
                Ok(None) if began.elapsed() >= patience => return Ok(None),
                Ok(None) => {}
                // The process before this one has just removed the directory.
                Err(error) if error.kind() == io::ErrorKind::NotFound => {
                    if began.elapsed() >= patience + LOCK_INTERVAL {
                        return Err(error);
                    }
                }
                Err(error) => {
                    if error.kind() != io::ErrorKind::PermissionDenied {
                        remove_if_empty(&path);
                    }
                    return Err(error);
                }
            }
            thread::sleep(LOCK_INTERVAL);
        }
    }

    fn try_lock(path: &Path) -> io::Result<Option<Self>> {
        create_own_dir(path)?;
        let turn = File::create(path.join(TURN_FILE))?;
        turn.lock()?;
        let lock_path = path.join(LOCK_FILE);
        let lock = File::create(&lock_path)?;
        match lock.try_lock() {
            Ok(()) => {}
            Err(TryLockError::WouldBlock) => return Ok(None),
            Err(TryLockError::Error(error)) => return Err(error),
        }
        // The file may have been removed since it was opened.
        fs::metadata(lock_path)?;
        fs::write(path.join(IGNORE_FILE), "*\n")?;
        Ok(Some(Self {
            path: path.to_owned(),
            lock: Some(lock),
            turn: Some(turn),
            _volatile: Volatile::new(path),
        }))
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// Returns the members' directories.
    pub(crate) fn members(&self) -> io::Result<Vec<PathBuf>> {
        let mut members = contents(&self.path)?;
        members.retain(|path| path.is_dir());
        Ok(members)
    }

    /// Deletes the data of an earlier run, and lets waiting starts go on.
    pub(crate) fn begin_run(&mut self) -> io::Result<()> {
        self.clear()?;
        Run::store(&self.path, None)?;
        self.turn = None;
        Ok(())
    }

    fn clear(&self) -> io::Result<()> {
        let members = self.members()?;
        if !members.is_empty() {
            // An interrupted removal must not look like damage. A full disk must not prevent it.
            let _ = Run::store(&self.path, None);
        }
        members.iter().try_for_each(fs::remove_dir_all)?;
        contents(&self.path)?.iter().try_for_each(fs::remove_file)
    }

    /// Moves the data of an earlier run to a new directory, which takes the place of the oldest one
    /// of its kind if there are too many.
    pub(crate) fn set_aside(&self) -> io::Result<PathBuf> {
        let aside = (1..=ASIDE_MAX)
            .map(|number| self.path.with_added_extension(format!("aside-{number}")))
            .min_by_key(|path| path.symlink_metadata().and_then(|old| old.modified()).ok())
            .unwrap_or_default();
        if aside.symlink_metadata().is_ok() {
            fs::remove_dir_all(&aside)?;
        }
        create_own_dir(&aside)?;
        fs::write(aside.join(IGNORE_FILE), "*\n")?;

        // The records go first, so that the rest of an interrupted move is not taken for a run.
        let mut entries = contents(&self.path)?;
        entries.sort_by_key(|path| path.is_dir());
        for path in entries {
            fs::rename(&path, aside.join(path.file_name().unwrap_or_default()))?;
        }
        Ok(aside)
    }
}

impl Drop for StateDir {
    fn drop(&mut self) {
        let is_needless = Run::read(&self.path).is_ok_and(|run| run.serving.is_none());
        // The next start removes any leftovers.
        if is_needless && self.clear().is_ok() {
            remove_if_empty(&self.path);
            // Windows removes the directory only when its files are closed.
            self.lock = None;
            self.turn = None;
            let _ = fs::remove_dir(&self.path);
        }
    }
}

/// Returns the entries of the directory that belong to a run.
fn contents(dir: &Path) -> io::Result<Vec<PathBuf>> {
    let mut paths = Vec::new();
    for entry in fs::read_dir(dir)? {
        let entry = entry?;
        if !FIXED_FILES.iter().any(|name| entry.file_name() == *name) {
            paths.push(entry.path());
        }
    }
    Ok(paths)
}

/// Removes a directory that has no data of a run, as far as that is possible.
fn remove_if_empty(dir: &Path) {
    if contents(dir).is_ok_and(|paths| paths.is_empty()) {
        for name in FIXED_FILES {
            let _ = fs::remove_file(dir.join(name));
        }
        let _ = fs::remove_dir(dir);
    }
}

/// Creates a private directory. An existing one must be this user's, because the state file may lie
/// where everybody can write.
fn create_own_dir(path: &Path) -> io::Result<()> {
    let mut builder = DirBuilder::new();
    // A missing folder of the state file is the user's mistake.
    builder.recursive(false);
    #[cfg(unix)]
    std::os::unix::fs::DirBuilderExt::mode(&mut builder, 0o700);
    match builder.create(path) {
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
        created => return created,
    }

    // A new file shows which owner this file system gives to the user's files.
    let random = getrandom::u64().map_err(io::Error::other)?;
    let probe = path.with_added_extension(format!("{random:016x}"));
    let _probe = TempFile::create(probe.clone(), Access::Private)?;
    if path.symlink_metadata()?.is_dir() && has_same_owner(path, &probe) {
        return Ok(());
    }
    let problem = "it is not a directory of this user";
    Err(io::Error::new(io::ErrorKind::PermissionDenied, problem))
}
