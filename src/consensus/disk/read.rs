//! Reads the log of a stopped node, for `praline replay` and `praline verify`.
//!
//! *Invariant.* Nothing in the directory is modified, not even a torn last frame.

use super::{
    Sizes,
    error::LogError,
    index::Index,
    replay::{self, read_entry},
    segment::Access,
    system::SystemDir,
};
use crate::Entry;
use praline_types::{LogIndex, LogPosition};
use std::{
    fs::{File, TryLockError},
    io,
    path::Path,
};

/// The log of a stopped node. All frames and entries have been checked.
#[derive(Debug)]
pub struct LogReader {
    index: Index,
    purged: Option<LogIndex>,
    committed: Option<LogIndex>,
    last: Option<LogPosition>,
    /// A shared lock that keeps a node from starting in this directory; `None` if there is no lock file.
    _lock: Option<File>,
}

impl LogReader {
    /// Opens and checks the log in `dir`.
    ///
    /// # Errors
    /// A node uses the log, it is damaged or from a newer version, or reading fails.
    pub fn open(dir: &Path) -> Result<Self, LogError> {
        let lock = match File::open(dir.join("lock")) {
            Ok(file) => match file.try_lock_shared() {
                Ok(()) => Some(file),
                Err(TryLockError::WouldBlock) => {
                    return Err(LogError::InUse {
                        path: dir.to_owned(),
                    });
                }
                Err(TryLockError::Error(error)) => return Err(LogError::io(dir, error)),
            },
            Err(error) if error.kind() == io::ErrorKind::NotFound => None,
            Err(error) => return Err(LogError::io(dir, error)),
        };
        let replayed = replay::replay(
            &SystemDir(dir.to_owned()),
            Sizes {
                window_bytes: 0,
                ..Sizes::default()
            },
            Access::Read,
        )?;
        let state = replayed.end.state;
        let index = |id: Option<crate::LogId>| id.map(|id| id.index);
        Ok(Self {
            index: replayed.index,
            purged: index(state.purged),
            committed: index(state.committed),
            last: replayed.last.map(|id| LogPosition {
                term: id.leader_id.term,
                index: id.index,
            }),
            _lock: lock,
        })
    }

    /// Returns the last purged entry.
    pub fn purged(&self) -> Option<LogIndex> {
        self.purged
    }

    /// Returns the last entry that the log itself marks as committed.
    pub fn committed(&self) -> Option<LogIndex> {
        self.committed
    }

    /// Returns the last entry.
    pub fn last(&self) -> Option<LogIndex> {
        self.last.map(|last| last.index)
    }

    /// Returns that entry with its term, by which Raft compares logs.
    pub fn last_position(&self) -> Option<LogPosition> {
        self.last
    }

    /// Returns an entry; `None` if the log has no entry at this index.
    pub fn entry(&self, index: LogIndex) -> Result<Option<Entry>, LogError> {
        let located = self.index.locate(index, index + 1).pop();
        let Some((index, segment, location)) = located else {
            return Ok(None);
        };
        read_entry(index, &segment, location).map(Some)
    }
}
