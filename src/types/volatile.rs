//! Lists the directories whose files are never synced, because they end with this process.
//!
//! A sync protects against a power loss, which nothing in such a directory outlives. Written bytes still reach the
//! system, so a member that is killed and started again finds them.

use std::{
    path::{Path, PathBuf},
    sync::{Mutex, PoisonError},
};

static DIRECTORIES: Mutex<Vec<PathBuf>> = Mutex::new(Vec::new());

fn with_directories<T>(work: impl FnOnce(&mut Vec<PathBuf>) -> T) -> T {
    work(&mut DIRECTORIES.lock().unwrap_or_else(PoisonError::into_inner))
}

/// Keeps a directory in the list until it is dropped.
#[derive(Debug)]
pub struct Volatile(PathBuf);

impl Volatile {
    /// Adds a directory.
    pub fn new(dir: &Path) -> Self {
        with_directories(|all| all.push(dir.to_owned()));
        Self(dir.to_owned())
    }
}

impl Drop for Volatile {
    fn drop(&mut self) {
        with_directories(|all| all.retain(|dir| *dir != self.0));
    }
}

/// Returns whether a path is in such a directory, or is one.
pub fn is_volatile(path: &Path) -> bool {
    with_directories(|all| all.iter().any(|dir| path.starts_with(dir)))
}
