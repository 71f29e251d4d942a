//! Describes a detached program in a JSON file, which is locked while the program runs.

use super::atomic::{Access, TempFile};
use crate::node::clock;
use serde::{Deserialize, Serialize};
use std::{
    fs::{self, File},
    io,
    path::{Path, PathBuf},
};

/// The variable with the file's path for a program in the background.
pub(crate) const INSTANCE_VARIABLE: &str = "PRALINE_INSTANCE";

/// A running program.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Instance {
    /// The process id.
    pub(crate) pid: u32,
    /// The version.
    pub(crate) version: String,
    /// The time at which it was ready, Unix seconds.
    pub(crate) started_at: u64,
    /// The URLs of its nodes.
    pub(crate) rpc: Vec<String>,
}

/// The file of this process, which is removed on drop.
#[derive(Debug)]
pub(crate) struct HeldInstance {
    path: PathBuf,
    // The lock proves that the process runs.
    file: Option<File>,
}

impl Instance {
    /// Writes the file of this process and locks it.
    pub(crate) fn hold(path: &Path, rpc: Vec<String>) -> io::Result<HeldInstance> {
        let instance = Self {
            pid: std::process::id(),
            version: env!("CARGO_PKG_VERSION").to_owned(),
            started_at: clock::now_seconds(),
            rpc,
        };
        // The file gets its name after the lock, so that no other process removes it.
        let temp = TempFile::create(path.with_extension("starting"), Access::Default)?;
        serde_json::to_writer(temp.file(), &instance)?;
        // Locks are mandatory on Windows: others could not read a file with an exclusive one.
        temp.file().lock_shared()?;
        let file = temp.rename(path)?;
        Ok(HeldInstance {
            path: path.to_owned(),
            file: Some(file),
        })
    }

    /// Returns the program that holds the file, if one does.
    pub(crate) fn read(path: &Path) -> Option<Self> {
        let file = File::open(path).ok()?;
        match file.try_lock() {
            Err(fs::TryLockError::WouldBlock) => serde_json::from_reader(&file).ok(),
            // No process holds the lock, or locks are not supported.
            Ok(()) | Err(fs::TryLockError::Error(_)) => None,
        }
    }

    /// Returns the file whose existence asks the program to stop, on systems without signals.
    pub(crate) fn stop_request(path: &Path) -> PathBuf {
        path.with_extension("stop")
    }

    /// Removes the files of a program that has ended: its description and its output.
    pub(crate) fn remove_left_over(path: &Path) {
        // The files may have been removed already.
        let _ = fs::remove_file(path);
        let _ = fs::remove_file(path.with_extension("log"));
        let _ = fs::remove_file(Self::stop_request(path));
    }
}

impl HeldInstance {
    /// Releases the lock and keeps the file, as a crash does.
    #[cfg(test)]
    pub(crate) fn keep_file(mut self) {
        self.file = None;
    }
}

impl Drop for HeldInstance {
    fn drop(&mut self) {
        if self.file.take().is_some() {
            // The file may have been removed already.
            let _ = fs::remove_file(&self.path);
        }
    }
}
