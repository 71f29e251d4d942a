//! Recognizes the dumps that a node has loaded or written. Any other file at a dump's path is kept under another name.
//!
//! Members in processes of their own may share a file. Each one records its dumps in its folder, and reads the records
//! in the folders beside it. So a member that is behind does not overwrite the newer dump of another one.

use crate::{
    config::sync_name,
    node::dir::{
        data_dir::write_durably,
        new_file::{NewFile, copy},
    },
};
use praline_types::LogIndex;
use serde::{Deserialize, Serialize};
use std::{
    fs, io,
    path::{Path, PathBuf},
    time::UNIX_EPOCH,
};

/// The file of the data folder with the last dumps, for later starts and other members.
const RECORD_FILE: &str = "last-dump.json";
/// The number of recorded files. During a replacement, the old and the new file both belong to this node.
const FILES_MAX: usize = 2;

/// A file at one time.
#[derive(Clone, Debug, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Stamp {
    path: PathBuf,
    bytes: u64,
    /// Unix time.
    modified_ns: u128,
    /// The last entry of the log in a dump that a member has written; 0 for a loaded one. It does not tell files apart.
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
            modified_ns: modified.map_or(0, |it| it.as_nanos()),
            log_index: 0,
        }))
    }
}

/// The kind of file that exists at a dump's path.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Found {
    /// Nothing, or a dump that it replaces.
    Replaceable,
    /// The dump of a member beside this one, with later entries of the log.
    Newer,
    /// A file that neither this node nor a member beside it has loaded or written.
    Foreign,
}

/// The last dumps of a node.
#[derive(Debug, Default)]
pub(super) struct LastDumps {
    /// The folder for the record, if there is one.
    folder: Option<PathBuf>,
    /// The newest first.
    files: Vec<Stamp>,
}

impl LastDumps {
    /// Reads the record of the data folder, if there is one.
    pub(crate) fn read(folder: Option<&Path>) -> Self {
        Self {
            folder: folder.map(Path::to_owned),
            files: folder.map(recorded).unwrap_or_default(),
        }
    }

    /// Moves a dump to its path, and records it as this node's.
    pub(crate) fn put(&mut self, new: &NewFile, log_index: LogIndex) -> io::Result<()> {
        let path = std::path::absolute(&new.place)?;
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
        // A file that was overwritten has a time of its own.
        record(&new.place)
    }

    /// Records a file as this node's.
    pub(crate) fn add(&mut self, file: Stamp) {
        if self.files.first() == Some(&file) {
            return;
        }
        self.files.insert(0, file);
        self.files.truncate(FILES_MAX);
        let Some(folder) = &self.folder else { return };
        let text = serde_json::to_vec(&self.files).unwrap_or_default();
        // This start knows the file all the same.
        if let Err(error) = write_durably(&folder.join(RECORD_FILE), &text) {
            tracing::warn!(%error, "cannot record the dump; the next start will keep a copy of it");
        }
    }

    /// Returns what a dump up to `log_index` finds at a path.
    pub(super) fn find(&self, path: &Path, log_index: LogIndex) -> Found {
        let found = match Stamp::of(path) {
            Ok(Some(found)) if !self.files.contains(&found) => found,
            Ok(_) => return Found::Replaceable,
            Err(_) => return Found::Foreign,
        };
        let beside = self.beside().flatten().filter(|file| *file == found);
        // A member that has loaded the file has the index 0 for it, whatever the folder of an earlier cluster says.
        match beside.map(|file| file.log_index).min() {
            None => Found::Foreign,
            Some(index) if index > log_index => Found::Newer,
            Some(_) => Found::Replaceable,
        }
    }

    /// Returns the records in the folders beside this node's.
    fn beside(&self) -> impl Iterator<Item = Vec<Stamp>> {
        let root = self.folder.as_deref().and_then(Path::parent);
        let folders = root.and_then(|root| fs::read_dir(root).ok());
        let folders = folders.into_iter().flatten().flatten();
        folders.map(|folder| recorded(&folder.path()))
    }
}

fn recorded(folder: &Path) -> Vec<Stamp> {
    let text = fs::read(folder.join(RECORD_FILE)).ok();
    let files = text.and_then(|text| serde_json::from_slice(&text).ok());
    files.unwrap_or_default()
}

/// Gives a file a second name, before another file replaces it. Returns that name.
pub(crate) fn keep(path: &Path) -> io::Result<PathBuf> {
    let mut number = 1_u32;
    loop {
        let mut name = path.file_name().unwrap_or_default().to_owned();
        name.push(format!(".kept-{number}"));
        let kept = path.with_file_name(name);
        match fs::hard_link(path, &kept) {
            Err(_) if kept.exists() => number += 1,
            linked => {
                if linked.is_err() {
                    // Some file systems have no links, and a file that is a mount point gets no other name.
                    copy(path, &kept)?;
                }
                sync_name(&kept)?;
                return Ok(kept);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    fn write(path: &Path, text: &str) -> Stamp {
        fs::write(path, text).unwrap();
        Stamp::of(path).unwrap().unwrap()
    }

    #[test]
    fn files_of_a_cluster_are_recognized() {
        let root = tempfile::tempdir().unwrap();
        let dump = root.path().join("chain.json");
        let folders = ["node1", "node2"].map(|name| root.path().join(name));
        for folder in &folders {
            fs::create_dir(folder).unwrap();
        }
        let mut last = LastDumps::read(Some(&folders[0]));
        assert_eq!(last.find(&dump, 0), Found::Replaceable, "there is none");
        last.add(write(&dump, "own"));
        assert_eq!(last.find(&dump, 0), Found::Replaceable);
        // Also after a restart, and for the member beside it.
        for folder in &folders {
            let last = LastDumps::read(Some(folder));
            assert_eq!(last.find(&dump, 0), Found::Replaceable);
        }
        write(&dump, "of another one");
        assert_eq!(last.find(&dump, 0), Found::Foreign);
    }

    /// The disk may be full.
    #[test]
    fn a_dump_without_a_record_is_recognized_until_the_end() {
        let root = tempfile::tempdir().unwrap();
        let dump = root.path().join("chain.json");
        let mut last = LastDumps::read(Some(&root.path().join("gone")));
        last.add(write(&dump, "own"));
        assert_eq!(last.find(&dump, 0), Found::Replaceable);
    }

    #[test]
    fn a_newer_dump_of_another_member_is_not_overwritten() {
        let root = tempfile::tempdir().unwrap();
        let dump = root.path().join("chain.json");
        let [one, other] = ["node1", "node2"].map(|name| {
            let folder = root.path().join(name);
            fs::create_dir(&folder).unwrap();
            folder
        });
        let new = NewFile::write(&dump, |_| Ok(())).unwrap();
        let mut last = LastDumps::read(Some(&one));
        last.put(&new, 5).unwrap();
        assert_eq!(last.find(&dump, 4), Found::Replaceable, "its own");
        let beside = LastDumps::read(Some(&other));
        assert_eq!(beside.find(&dump, 4), Found::Newer);
        assert_eq!(beside.find(&dump, 5), Found::Replaceable);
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
