//! Recognizes the dumps that a node has loaded or written. Any other file at a dump's path is kept under another name.
//!
//! Members in processes of their own may share a file. Each one records its dumps in its directory, and reads the
//! records in the sibling directories. So a member that is behind does not overwrite the newer dump of another one.

use crate::node::dir::{data_dir::write_durably, new_file::NewFile};
use praline_types::LogIndex;
use serde::{Deserialize, Serialize};
use std::{
    fs, io,
    path::{Path, PathBuf},
    time::UNIX_EPOCH,
};

/// The file of the data directory with the last dumps, for later starts and other members.
const RECORD_FILE: &str = "last-dump.json";
/// The number of recorded files. During a replacement, the old and the new file both belong to this node.
const FILES_MAX: usize = 2;

/// The path, size and modification time that identify a version of a file.
#[derive(Clone, Debug, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Stamp {
    path: PathBuf,
    bytes: u64,
    /// Unix time.
    modified_ns: u128,
    /// The last entry of the log in a dump that a member has written; 0 for a loaded one. Comparisons ignore it.
    #[serde(default)]
    log_index: LogIndex,
}

impl PartialEq for Stamp {
    fn eq(&self, other: &Self) -> bool {
        (&self.path, self.bytes, self.modified_ns) == (&other.path, other.bytes, other.modified_ns)
    }
}

impl Stamp {
    /// Reads the stamp of a file; `None` if the file does not exist.
    pub(crate) fn of(path: &Path) -> io::Result<Option<Self>> {
        let found = match fs::metadata(path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            found => found?,
        };
        let modified = found.modified()?.duration_since(UNIX_EPOCH);
        Ok(Some(Self {
            path: std::path::absolute(path)?,
            bytes: found.len(),
            modified_ns: modified.map_or(0, |elapsed| elapsed.as_nanos()),
            log_index: 0,
        }))
    }
}

/// The kind of file that exists at a dump's path.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ExistingFile {
    /// No file, or a dump that may be replaced.
    Replaceable,
    /// The dump of a sibling member, with later entries of the log.
    Newer,
    /// A file that neither this node nor a sibling member has loaded or written.
    Foreign,
}

/// The last dumps of a node.
#[derive(Debug, Default)]
pub(super) struct LastDumps {
    /// The directory for the record, if there is one.
    dir: Option<PathBuf>,
    /// The newest first.
    files: Vec<Stamp>,
}

impl LastDumps {
    /// Reads the record of the data directory, if there is one.
    pub(crate) fn read(dir: Option<&Path>) -> Self {
        Self {
            dir: dir.map(Path::to_owned),
            files: dir.map_or_default(recorded),
        }
    }

    /// Moves a dump to its path, and records it as this node's.
    pub(crate) fn put(&mut self, new: &NewFile, log_index: LogIndex) -> io::Result<()> {
        let path = std::path::absolute(&new.target)?;
        let mut record = |file: &Path| -> io::Result<()> {
            if let Some(stamp) = Stamp::of(file)? {
                self.add(Stamp {
                    path: path.clone(),
                    log_index,
                    ..stamp
                });
            }
            Ok(())
        };
        // The record precedes the move, so that no other member finds an unknown file there.
        record(&new.path)?;
        new.put()?;
        // A mount point is overwritten instead of renamed, so it has another modification time.
        record(&new.target)
    }

    /// Records a file as this node's.
    pub(crate) fn add(&mut self, file: Stamp) {
        if self.files.first() == Some(&file) {
            return;
        }
        self.files.insert(0, file);
        self.files.truncate(FILES_MAX);
        let Some(dir) = &self.dir else { return };
        let text = serde_json::to_vec(&self.files).unwrap_or_default();
        // On failure, the record in memory still covers this run.
        if let Err(error) = write_durably(&dir.join(RECORD_FILE), &text) {
            tracing::warn!(%error, "cannot record the dump; the next start will keep a copy of it");
        }
    }

    /// Classifies the file at the path to which a dump up to `log_index` is to be written.
    pub(super) fn find(&self, path: &Path, log_index: LogIndex) -> ExistingFile {
        let found = match Stamp::of(path) {
            Ok(Some(found)) if !self.files.contains(&found) => found,
            Ok(_) => return ExistingFile::Replaceable,
            Err(_) => return ExistingFile::Foreign,
        };
        let siblings = self.siblings().flatten().filter(|file| *file == found);
        // A member that has loaded the file records index 0, which overrides stale records of an earlier cluster.
        match siblings.map(|file| file.log_index).min() {
            None => ExistingFile::Foreign,
            Some(index) if index > log_index => ExistingFile::Newer,
            Some(_) => ExistingFile::Replaceable,
        }
    }

    /// Returns the records in the sibling directories.
    fn siblings(&self) -> impl Iterator<Item = Vec<Stamp>> {
        let root = self.dir.as_deref().and_then(Path::parent);
        let dirs = root.and_then(|root| fs::read_dir(root).ok());
        let dirs = dirs.into_iter().flatten().flatten();
        dirs.map(|dir| recorded(&dir.path()))
    }
}

fn recorded(dir: &Path) -> Vec<Stamp> {
    let text = fs::read(dir.join(RECORD_FILE)).ok();
    let files = text.and_then(|text| serde_json::from_slice(&text).ok());
    files.unwrap_or_default()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use crate::node::dir::new_file::keep;

    fn write(path: &Path, text: &str) -> Stamp {
        fs::write(path, text).unwrap();
        Stamp::of(path).unwrap().unwrap()
    }

    #[test]
    fn files_of_a_cluster_are_recognized() {
        let root = tempfile::tempdir().unwrap();
        let dump = root.path().join("chain.json");
        let dirs = ["node1", "node2"].map(|name| root.path().join(name));
        for dir in &dirs {
            fs::create_dir(dir).unwrap();
        }
        let mut last = LastDumps::read(Some(&dirs[0]));
        assert_eq!(
            last.find(&dump, 0),
            ExistingFile::Replaceable,
            "there is none"
        );
        last.add(write(&dump, "own"));
        assert_eq!(last.find(&dump, 0), ExistingFile::Replaceable);
        // Also after a restart, and for a sibling member.
        for dir in &dirs {
            let last = LastDumps::read(Some(dir));
            assert_eq!(last.find(&dump, 0), ExistingFile::Replaceable);
        }
        write(&dump, "of another one");
        assert_eq!(last.find(&dump, 0), ExistingFile::Foreign);
    }

    /// The disk may be full.
    #[test]
    fn a_dump_without_a_record_is_recognized_until_the_end() {
        let root = tempfile::tempdir().unwrap();
        let dump = root.path().join("chain.json");
        let mut last = LastDumps::read(Some(&root.path().join("gone")));
        last.add(write(&dump, "own"));
        assert_eq!(last.find(&dump, 0), ExistingFile::Replaceable);
    }

    #[test]
    fn a_newer_dump_of_another_member_is_not_overwritten() {
        let root = tempfile::tempdir().unwrap();
        let dump = root.path().join("chain.json");
        let [one, other] = ["node1", "node2"].map(|name| {
            let dir = root.path().join(name);
            fs::create_dir(&dir).unwrap();
            dir
        });
        let new = NewFile::write(&dump, |_| Ok(())).unwrap();
        let mut last = LastDumps::read(Some(&one));
        last.put(&new, 5).unwrap();
        assert_eq!(last.find(&dump, 4), ExistingFile::Replaceable, "its own");
        let siblings = LastDumps::read(Some(&other));
        assert_eq!(siblings.find(&dump, 4), ExistingFile::Newer);
        assert_eq!(siblings.find(&dump, 5), ExistingFile::Replaceable);
    }

    /// The program may end before the new file replaces the old one.
    #[test]
    fn a_kept_file_also_stays_at_its_path() {
        let root = tempfile::tempdir().unwrap();
        let dump = root.path().join("chain.json");
        write(&dump, "of another one");
        for number in 1..=2 {
            let kept = keep(&dump).unwrap();
            assert_eq!(kept, root.path().join(format!("chain.json.kept-{number}")));
            assert_eq!(fs::read(kept).unwrap(), b"of another one");
            assert!(dump.exists());
        }
    }
}
