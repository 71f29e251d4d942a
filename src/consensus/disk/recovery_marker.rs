//! Stores the recovery marker of a member as an empty file beside its log.

use super::system::sync_dir;
use crate::RecoveryMarker;
use praline_types::volatile::is_volatile;
use std::{
    fs::{self, File},
    io,
    path::{Path, PathBuf},
};

const NAME: &str = "rebuilding";

/// A marker that is set while its file exists.
#[derive(Debug)]
pub struct FileMarker {
    dir: PathBuf,
}

impl FileMarker {
    /// Creates the marker for a node's data directory.
    pub fn new(dir: &Path) -> Self {
        Self {
            dir: dir.to_owned(),
        }
    }
}

impl RecoveryMarker for FileMarker {
    fn is_set(&self) -> bool {
        self.dir.join(NAME).exists()
    }

    fn set(&self, recovering: bool) -> io::Result<()> {
        let path = self.dir.join(NAME);
        if recovering {
            let file = File::create(&path)?;
            if !is_volatile(&path) {
                file.sync_all()?;
            }
        } else if path.exists() {
            fs::remove_file(path)?;
        }
        sync_dir(&self.dir)
    }
}

#[cfg(test)]
mod tests;
