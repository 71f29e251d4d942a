//! Defines the errors of the log's files. Each names the remedy.

use praline_types::LogIndex;
use std::{
    io,
    path::{Path, PathBuf},
};

/// The reason why the log cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum LogError {
    /// Another process uses the log.
    #[error(
        "the log {} is in use by another process: stop that process, or give this node a data directory of its own",
        path.display()
    )]
    InUse {
        /// The file or directory.
        path: PathBuf,
    },
    /// The log is corrupt.
    #[error(
        "the log {} is damaged ({reason}). If a majority of the other members runs, remove this node's data directory \
         and start the node again to recover the log from them. Otherwise keep the directory and restore a backup",
        path.display()
    )]
    Damaged {
        /// The file or directory.
        path: PathBuf,
        /// A description of the damage.
        reason: String,
    },
    /// An older, unreleased version wrote the log.
    #[error(
        "the log {} is in the format of an unreleased version, which is not supported. If a majority of the other \
         members runs, remove this node's data directory and start the node again to recover the log from them. \
         Otherwise start the version that wrote it",
        path.display()
    )]
    Older {
        /// The file or directory.
        path: PathBuf,
    },
    /// A newer version wrote the log.
    #[error(
        "the log {} has format {found}, and this version reads up to {known}: start the version that wrote it",
        path.display()
    )]
    Newer {
        /// The file or directory.
        path: PathBuf,
        /// Its format.
        found: u8,
        /// The newest supported format.
        known: u8,
    },
    /// The leader's log conflicts with committed entries.
    #[error(
        "the leader's log replaces entry {from}, but the log {} is committed up to entry {committed}: a majority has \
         lost acknowledged writes, or this data directory is of another cluster. Keep the directory, which may hold \
         what the others lack",
        path.display()
    )]
    Committed {
        /// The file or directory.
        path: PathBuf,
        /// The first entry to be removed.
        from: LogIndex,
        /// The last committed entry.
        committed: LogIndex,
    },
    /// The disk is full.
    #[error(
        "there is no space left for the log {}: free some on that disk and start the node again",
        path.display()
    )]
    Full {
        /// The file or directory.
        path: PathBuf,
    },
    /// Reading or writing a file failed.
    #[error(
        "the log {} cannot be read or written ({source}): check the disk and the permissions of that directory",
        path.display()
    )]
    Io {
        /// The file or directory.
        path: PathBuf,
        /// The I/O error.
        source: io::Error,
    },
}

impl LogError {
    pub(super) fn damaged(path: &Path, reason: impl Into<String>) -> Self {
        Self::Damaged {
            path: path.to_owned(),
            reason: reason.into(),
        }
    }

    pub(super) fn io(path: &Path, source: io::Error) -> Self {
        let path = path.to_owned();
        match source.kind() {
            io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded => Self::Full { path },
            io::ErrorKind::UnexpectedEof => Self::Damaged {
                path,
                reason: source.to_string(),
            },
            _ => Self::Io { path, source },
        }
    }
}
