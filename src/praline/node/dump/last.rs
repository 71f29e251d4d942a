//! Recognizes the dumps that a node has loaded or written, by their content.
//!
//! Members in processes of their own may share a file. Each one records its dumps in its directory,
//! and reads the records in the sibling directories. So a member that is behind does not overwrite
//! the newer dump of another one.

use crate::node::dir::{
    data_dir::{LAST_DUMP_FILE, write_durably},
    kept::{self, Checksum},
    new_file::NewFile,
};
use praline_types::LogIndex;
use serde::{Deserialize, Serialize};
use std::{
    fs, io,
    path::{Path, PathBuf},
    time::UNIX_EPOCH,
};

/// The number of copies that a run keeps of foreign files. Another process may write all the time.
const COPIES_MAX: usize = 3;

/// The path, size and modification time of a file, which show without a read that it is unchanged.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Metadata {
    path: PathBuf,
    bytes: u64,
    /// Unix time. It has 64 bits, because serde cannot flatten a longer number.
    modified_ns: u64,
}

impl Metadata {
    pub(super) fn of(path: &Path) -> io::Result<Self> {
        let found = fs::metadata(path)?;
        let modified = found.modified()?.duration_since(UNIX_EPOCH);
        Ok(Self {
            path: std::path::absolute(path)?,
            bytes: found.len(),
            modified_ns: modified.map_or(0, |elapsed| elapsed.as_nanos() as u64),
        })
    }
}

/// Identifies a version of a file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Stamp {
    #[serde(flatten)]
    pub(super) metadata: Metadata,
    /// Versions before 0.12.0 record none.
    checksum: Option<Checksum>,
    /// The last entry of the log in a dump that a member has written; `None` for a loaded one.
    pub(super) log_index: Option<LogIndex>,
}

impl Stamp {
    /// Reads the stamp of a file that is about to be loaded.
    pub(super) fn of(path: &Path) -> io::Result<Self> {
        Ok(Self {
            metadata: Metadata::of(path)?,
            checksum: Some(Checksum::of(path)?),
            log_index: None,
        })
    }
}

/// The kind of file that exists at a dump's path.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ExistingFile {
    /// No file, or a dump that may be replaced.
    Replaceable,
    /// A dump of this cluster with later entries of the log.
    Newer,
    /// A file that neither this node nor a sibling member has loaded or written.
    Foreign,
}

/// The last dumps of a node.
#[derive(Debug, Default)]
pub(super) struct LastDumps {
    /// The directory for the record, if there is one.
    dir: Option<PathBuf>,
    /// The parent of the directories with the records of other members.
    root: Option<PathBuf>,
    /// The file, followed by its old version during a replacement.
    files: Vec<Stamp>,
    /// The copies of foreign files that this run has made.
    copies: Vec<PathBuf>,
}

impl LastDumps {
    /// Reads the record in a directory, if there is one.
    pub(super) fn read(dir: Option<&Path>, root: Option<&Path>) -> Self {
        Self {
            dir: dir.map(Path::to_owned),
            root: root.map(Path::to_owned),
            files: dir.map_or_default(recorded),
            copies: Vec::new(),
        }
    }

    /// Returns whether the record was written during a replacement of the file.
    pub(super) fn is_replacing(&self) -> bool {
        self.files.len() > 1
    }

    /// Moves a dump to its path, and records it as this node's.
    pub(super) fn put(&mut self, new: &NewFile, mut stamp: Stamp) -> io::Result<()> {
        // The record precedes the move, so that neither another member nor a recovery finds an
        // unknown file there.
        stamp.metadata.path = std::path::absolute(&new.target)?;
        let old = self.files.last().cloned();
        self.store([stamp.clone()].into_iter().chain(old).collect());
        new.put()?;
        // A mount point is overwritten instead of renamed, so it has another modification time. The
        // checksum then identifies it.
        self.store(vec![stamp]);
        Ok(())
    }

    /// Records files as this node's.
    pub(super) fn store(&mut self, files: Vec<Stamp>) {
        self.files = files;
        let Some(dir) = &self.dir else { return };
        let text = serde_json::to_vec(&self.files).unwrap_or_default();
        // On failure, the record in memory still covers this run.
        if let Err(error) = write_durably(&dir.join(LAST_DUMP_FILE), &text) {
            tracing::warn!(%error, "cannot record the dump; the next start will not recognize it");
        }
    }

    /// Returns the stamp with which this node or a sibling member has recorded a file.
    pub(super) fn recognize(&self, path: &Path) -> io::Result<Option<Stamp>> {
        loop {
            let metadata = Metadata::of(path)?;
            if let Some(own) = self.files.iter().find(|file| file.metadata == metadata) {
                return Ok(Some(own.clone()));
            }
            let checksum = Some(Checksum::of(path)?);
            let known = self.files.iter().cloned().chain(self.siblings());
            // The stamp of a loaded file overrides stale records of an earlier cluster.
            let found = known
                .filter(|file| file.metadata == metadata || file.checksum == checksum)
                .min_by_key(|file| file.log_index);
            // A sibling may have replaced the file and its record meanwhile.
            if found.is_some() || self.root.is_none() || Metadata::of(path)? == metadata {
                return Ok(found);
            }
        }
    }

    /// Classifies the file at the path to which a dump up to `log_index` is to be written.
    pub(super) fn find(&self, path: &Path, log_index: LogIndex) -> ExistingFile {
        match self.recognize(path) {
            Ok(Some(stamp)) if stamp.log_index > Some(log_index) => ExistingFile::Newer,
            Ok(Some(_)) => ExistingFile::Replaceable,
            Err(error) if error.kind() == io::ErrorKind::NotFound => ExistingFile::Replaceable,
            Ok(None) | Err(_) => ExistingFile::Foreign,
        }
    }

    /// Copies a foreign file before it is replaced. At the limit, the copy takes the place of the
    /// run's newest one.
    pub(super) fn keep_foreign(&mut self, path: &Path) -> io::Result<PathBuf> {
        if self.copies.len() == COPIES_MAX
            && let Some(newest) = self.copies.pop()
        {
            // The user may have moved it.
            let _ = fs::remove_file(newest);
        }
        let free = kept::free_name(path)?;
        let copy = kept::keep(path)?;
        if copy == free {
            self.copies.push(free);
        }
        Ok(copy)
    }

    /// Returns the records in the sibling directories.
    fn siblings(&self) -> impl Iterator<Item = Stamp> {
        let dirs = self.root.as_ref().and_then(|root| fs::read_dir(root).ok());
        let dirs = dirs.into_iter().flatten().flatten();
        dirs.flat_map(|dir| recorded(&dir.path()))
    }
}

fn recorded(dir: &Path) -> Vec<Stamp> {
    let text = fs::read(dir.join(LAST_DUMP_FILE)).ok();
    let files = text.and_then(|text| serde_json::from_slice(&text).ok());
    files.unwrap_or_default()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use std::io::Write as _;

    fn of_member(root: &Path, name: &str) -> LastDumps {
        let dir = root.join(name);
        fs::create_dir_all(&dir).unwrap();
        LastDumps::read(Some(&dir), Some(root))
    }

    fn dump(last: &mut LastDumps, path: &Path, text: &str, log_index: LogIndex) {
        let new = NewFile::write(path, |out| Ok(out.write_all(text.as_bytes())?)).unwrap();
        let mut stamp = Stamp::of(&new.path).unwrap();
        stamp.log_index = Some(log_index);
        last.put(&new, stamp).unwrap();
    }

    #[test]
    fn files_of_a_cluster_are_recognized_by_their_content() {
        let root = tempfile::tempdir().unwrap();
        let path = root.path().join("chain.json");
        let mut last = of_member(root.path(), "node1");
        assert_eq!(last.find(&path, 0), ExistingFile::Replaceable);
        dump(&mut last, &path, "old", 0);
        dump(&mut last, &path, "own", 0);

        for (text, expected) in [
            ("own", ExistingFile::Replaceable),
            ("old", ExistingFile::Foreign),
        ] {
            fs::write(&path, text).unwrap();
            let file = fs::File::options().write(true).open(&path).unwrap();
            file.set_modified(UNIX_EPOCH).unwrap();
            // Also after a restart, and for a sibling member.
            for name in ["node1", "node2"] {
                assert_eq!(of_member(root.path(), name).find(&path, 0), expected);
            }
        }
    }

    #[test]
    fn the_record_of_an_earlier_version_is_read() {
        let root = tempfile::tempdir().unwrap();
        let path = root.path().join("chain.json");
        fs::write(&path, "own").unwrap();
        let modified_ns = Metadata::of(&path).unwrap().modified_ns;
        let record = serde_json::json!([{"path": path, "bytes": 3, "modifiedNs": modified_ns, "logIndex": 4}]);
        fs::write(root.path().join(LAST_DUMP_FILE), record.to_string()).unwrap();
        let last = LastDumps::read(Some(root.path()), None);
        assert_eq!(last.find(&path, 3), ExistingFile::Newer);
    }

    /// The disk may be full.
    #[test]
    fn a_dump_without_a_record_is_recognized_until_the_end() {
        let root = tempfile::tempdir().unwrap();
        let path = root.path().join("chain.json");
        let mut last = LastDumps::read(Some(&root.path().join("gone")), None);
        dump(&mut last, &path, "own", 0);
        assert_eq!(last.find(&path, 0), ExistingFile::Replaceable);
    }

    #[test]
    fn a_newer_dump_of_any_member_is_not_overwritten() {
        let root = tempfile::tempdir().unwrap();
        let path = root.path().join("chain.json");
        let mut own = of_member(root.path(), "node1");
        dump(&mut own, &path, "own", 5);
        for last in [own, of_member(root.path(), "node2")] {
            assert_eq!(last.find(&path, 4), ExistingFile::Newer);
            assert_eq!(last.find(&path, 5), ExistingFile::Replaceable);
        }
    }

    #[test]
    fn a_run_keeps_the_first_foreign_files_and_the_newest_one() {
        let root = tempfile::tempdir().unwrap();
        let path = root.path().join("chain.json");
        let mut last = LastDumps::default();
        for number in 1..=9 {
            fs::write(&path, number.to_string()).unwrap();
            last.keep_foreign(&path).unwrap();
        }
        let read =
            |number| fs::read_to_string(root.path().join(format!("chain.json.kept-{number}")));
        assert_eq!(
            [1, 2, 3].map(|number| read(number).unwrap()),
            ["1", "2", "9"]
        );
        assert!(read(4).is_err());
    }
}
