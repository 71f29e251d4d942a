//! Writes files atomically: under a temporary name in the target's directory, followed by a rename.
//!
//! *Invariant.* The target has its old content or the complete new one. An error leaves no temporary file.

use crate::config::{create_private, sync_content, sync_name};
use std::{
    fs::{self, File},
    io::{self, Write as _},
    path::{Path, PathBuf},
};

/// The permissions of a new file.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Access {
    /// Those that the umask allows.
    Default,
    /// Mode 0600, for files with keys.
    Private,
}

/// A file under a temporary name. It is removed on drop, unless it was renamed.
#[derive(Debug)]
pub(crate) struct TempFile {
    // Closed before the file is removed.
    file: File,
    name: TempName,
}

/// Removes the file at a path on drop.
#[derive(Debug)]
struct TempName(Option<PathBuf>);

impl Drop for TempName {
    fn drop(&mut self) {
        // No reader takes a leftover for the target.
        let _ = self.0.as_ref().map(fs::remove_file);
    }
}

impl TempFile {
    /// Creates the file, or truncates the leftover of a crash.
    pub(crate) fn create(path: PathBuf, access: Access) -> io::Result<Self> {
        let file = match access {
            Access::Default => File::create(&path)?,
            Access::Private => create_private(&path)?,
        };
        let name = TempName(Some(path));
        Ok(Self { file, name })
    }

    /// Returns the open file.
    pub(crate) fn file(&self) -> &File {
        &self.file
    }

    /// Renames the file without any sync, and returns it still open.
    pub(crate) fn rename(mut self, target: &Path) -> io::Result<File> {
        if let Some(path) = &self.name.0 {
            fs::rename(path, target)?;
        }
        self.name.0 = None;
        Ok(self.file)
    }

    /// Syncs the file, renames it, and syncs its directory, so that it survives a power loss.
    pub(crate) fn persist(self, target: &Path) -> io::Result<()> {
        sync_content(&self.file, target)?;
        self.rename(target)?;
        sync_name(target)
    }
}

/// Replaces a file durably. The temporary name is fixed, so the caller must be the file's only writer.
pub(crate) fn write(target: &Path, bytes: &[u8], access: Access) -> io::Result<()> {
    let temp = TempFile::create(target.with_extension("new"), access)?;
    temp.file().write_all(bytes)?;
    temp.persist(target)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn a_write_replaces_the_target_and_the_leftover_of_a_crash() {
        let dir = tempfile::tempdir().unwrap();
        let target = dir.path().join("node.keys");
        fs::write(&target, "old").unwrap();
        fs::write(target.with_extension("new"), "a longer leftover").unwrap();
        write(&target, b"new", Access::Private).unwrap();
        assert_eq!(fs::read(&target).unwrap(), b"new");
        assert_eq!(fs::read_dir(&dir).unwrap().count(), 1);
        #[cfg(unix)]
        {
            use std::os::unix::fs::PermissionsExt as _;
            let mode = fs::metadata(&target).unwrap().permissions().mode();
            assert_eq!(mode & 0o777, 0o600);
        }
    }

    #[test]
    fn a_failed_write_leaves_no_temporary_file() {
        let dir = tempfile::tempdir().unwrap();
        let target = dir.path().join("cluster.json");
        // A file cannot replace a directory.
        fs::create_dir(&target).unwrap();
        assert!(write(&target, b"new", Access::Default).is_err());
        assert_eq!(fs::read_dir(&dir).unwrap().count(), 1);
    }
}
