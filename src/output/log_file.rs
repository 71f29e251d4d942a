//! Appends to the file of `--log-file`, and follows its name: after a rotation the next line goes to a new file.
//!
//! So a tool such as logrotate needs no signal. SIGHUP could not be that signal, because it stops the node.

use crate::append_private;
use std::{
    fs::{self, File, Metadata},
    io::{self, Write},
    path::{Path, PathBuf},
};

/// An open log file.
#[derive(Debug)]
pub(super) struct LogFile {
    path: PathBuf,
    file: File,
    opened: Metadata,
}

impl LogFile {
    /// Opens or creates the file for its owner alone, because the banner has the keys of the accounts.
    pub(super) fn open(path: &Path) -> io::Result<Self> {
        let file = append_private(path)?;
        Ok(Self {
            path: path.to_owned(),
            opened: file.metadata()?,
            file,
        })
    }

    /// Returns whether the name has left the open file. Pipes and devices are not rotated.
    fn is_rotated(&self) -> bool {
        let is_open = |named: Metadata| is_same_file(&named, &self.opened);
        self.opened.is_file() && !fs::metadata(&self.path).is_ok_and(is_open)
    }
}

impl Write for LogFile {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        // While no new file can be made, the old one gets the lines.
        if self.is_rotated()
            && let Ok(new) = Self::open(&self.path)
        {
            *self = new;
        }
        self.file.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.file.flush()
    }
}

#[cfg(unix)]
fn is_same_file(one: &Metadata, other: &Metadata) -> bool {
    use std::os::unix::fs::MetadataExt as _;
    (one.dev(), one.ino()) == (other.dev(), other.ino())
}

#[cfg(not(unix))]
fn is_same_file(one: &Metadata, other: &Metadata) -> bool {
    one.created().ok() == other.created().ok()
}

#[cfg(all(test, unix))]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn lines_follow_the_name_through_each_kind_of_rotation() {
        let dir = tempfile::tempdir().unwrap();
        let path = |name: &str| dir.path().join(name);
        let read = |name: &str| fs::read_to_string(path(name)).unwrap();
        let mut log = LogFile::open(&path("log")).unwrap();
        log.write_all(b"a").unwrap();
        fs::rename(path("log"), path("moved")).unwrap();
        log.write_all(b"b").unwrap();
        fs::rename(path("log"), path("replaced")).unwrap();
        fs::write(path("log"), "").unwrap();
        log.write_all(b"c").unwrap();
        assert_eq!(["moved", "replaced", "log"].map(read), ["a", "b", "c"]);
        File::create(path("log")).unwrap();
        log.write_all(b"d").unwrap();
        assert_eq!(read("log"), "d");
    }
}
