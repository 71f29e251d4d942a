//! Translates redb's errors into messages for operators, which name the file and the remedy.

use crate::archive::store::StoreError;
use redb::{
    CommitError, CompactionError, CursorError, Error, StorageError, TableError, TransactionError,
};
use std::{
    io,
    panic::{AssertUnwindSafe, catch_unwind},
    path::{Path, PathBuf},
};

/// The reason for which a store cannot be opened.
#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    /// Another process uses the file.
    #[error("{} is in use by another process: stop that node, or give this one another data directory", path.display())]
    InUse {
        /// The file.
        path: PathBuf,
    },
    /// The file was not written by Praline.
    #[error("{} is not the store of a Praline chain: move it away, or give another data directory", path.display())]
    Foreign {
        /// The file.
        path: PathBuf,
    },
    /// Written by another version of the program.
    #[error("{} has format {found}, but this version of Praline reads format {known}: use the version that wrote it, or another data directory", path.display())]
    Format {
        /// The file.
        path: PathBuf,
        /// The format of the file.
        found: u32,
        /// The format of this version.
        known: u32,
    },
    /// The file is damaged.
    #[error("{} is damaged ({problem}): if a majority of the other members runs, remove this node's data directory and start it again, and it gets everything from them. Otherwise keep the directory and restore a backup (`praline restore`)", path.display())]
    Damaged {
        /// The file.
        path: PathBuf,
        /// The problem.
        problem: String,
    },
    /// The operating system reported an error.
    #[error("{} cannot be opened ({error}): check that the data directory exists, that it may be written to and that its disk has room", path.display())]
    Io {
        /// The file.
        path: PathBuf,
        /// The error.
        error: io::Error,
    },
}

/// The reason for which an operation failed.
pub(super) enum Failure {
    /// An error of redb.
    Redb(Error),
    /// An error in the entries of a snapshot.
    Store(StoreError),
    /// A panic of redb, which occurs on damaged pages.
    Panic,
    /// The file was not written by Praline.
    Foreign,
    /// The file has another format.
    Format(u32),
}

macro_rules! failure_from {
    ($($error:ty),*) => { $(
        impl From<$error> for Failure {
            fn from(error: $error) -> Self {
                Self::Redb(error.into())
            }
        }
    )* };
}
failure_from!(
    Error,
    CommitError,
    CompactionError,
    CursorError,
    StorageError,
    TableError,
    TransactionError
);

impl From<StoreError> for Failure {
    fn from(error: StoreError) -> Self {
        Self::Store(error)
    }
}

/// Runs an operation of redb and catches its panics, which damaged files can cause.
pub(super) fn guarded<T>(operation: impl FnOnce() -> Result<T, Failure>) -> Result<T, Failure> {
    catch_unwind(AssertUnwindSafe(operation)).unwrap_or(Err(Failure::Panic))
}

/// Returns whether the file must be reopened after this error.
pub(super) fn is_io(error: &Error) -> bool {
    matches!(error, Error::Io(_) | Error::PreviousIo)
}

pub(super) fn open_error(path: &Path, failure: Failure) -> OpenError {
    let path = path.to_owned();
    match failure {
        Failure::Foreign => OpenError::Foreign { path },
        Failure::Format(found) => OpenError::Format {
            path,
            found,
            known: super::FORMAT,
        },
        Failure::Panic => OpenError::Damaged {
            path,
            problem: UNREADABLE.to_owned(),
        },
        Failure::Store(error) => OpenError::Damaged {
            path,
            problem: error.to_string(),
        },
        Failure::Redb(error) => match error {
            Error::DatabaseAlreadyOpen | Error::LockProtocolMismatch => OpenError::InUse { path },
            Error::Io(error) if error.kind() == io::ErrorKind::InvalidData => {
                OpenError::Foreign { path }
            }
            Error::Io(error) => OpenError::Io { path, error },
            Error::UpgradeRequired(_) | Error::TableTypeMismatch { .. } => {
                OpenError::Foreign { path }
            }
            other => OpenError::Damaged {
                path,
                problem: other.to_string(),
            },
        },
    }
}

pub(super) fn store_error(path: &Path, failure: Failure) -> StoreError {
    let path = path.display();
    let damaged = |problem: &str| {
        StoreError::Backend(format!(
            "{path} is damaged ({problem}): if a majority of the other members runs, remove this node's data directory and \
             start it again, and it gets everything from them. Otherwise keep the directory and restore a backup \
             (`praline restore`)"
        ))
    };
    match failure {
        Failure::Store(error) => error,
        Failure::Panic => damaged(UNREADABLE),
        Failure::Redb(Error::Io(error)) if error.kind() == io::ErrorKind::StorageFull => {
            StoreError::Backend(format!(
                "the disk of {path} is full: free some room on it, or run `praline compact`"
            ))
        }
        Failure::Redb(Error::Io(error)) => StoreError::Backend(format!(
            "{path} cannot be read or written ({error}): check its disk"
        )),
        Failure::Redb(error @ Error::Corrupted(_)) => damaged(&error.to_string()),
        Failure::Redb(error) => StoreError::Backend(format!(
            "{path} could not be used ({error}): start the node again"
        )),
        Failure::Foreign | Failure::Format(_) => damaged("another program wrote to it"),
    }
}

const UNREADABLE: &str = "a page cannot be read";
