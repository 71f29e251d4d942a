//! Provides a member's storage on disk or in memory.

use super::dir::stranded;
use super::{DataLocation, dir::data_dir::Identity};
use crate::config::sync_name;
use praline_chain::{
    archive::{MemoryStore, Store},
    disk::{ChainStore, FILE_NAME},
};
use praline_consensus::{
    ClusterId, MemorySpool, NoMarker, RecoveryMarker, SnapshotSpool,
    disk::{DiskLog, recovery_marker::FileMarker},
};
use praline_net::{FileSpool, Tokio};
use praline_replica::assemble::{AssembleError, MemberStorage};
use std::{
    fs, io,
    path::{Path, PathBuf},
    sync::Arc,
};

/// The extension of a log that is being removed.
const UNUSED: &str = "unused";

/// Removes the rest of the log that was at `path`.
fn remove_unused(path: &Path) -> io::Result<()> {
    let unused = path.with_extension(UNUSED);
    if unused.exists() {
        fs::remove_dir_all(unused)?;
    }
    Ok(())
}

/// The storage of a native member: a directory, or `None` for memory.
#[derive(Debug)]
pub(super) struct NodeStorage(Option<PathBuf>);

impl NodeStorage {
    /// Returns the storage at a location, whose lock is held.
    pub(super) fn new(data: &DataLocation) -> Self {
        Self(data.path().map(Path::to_owned))
    }

    fn log(&self) -> Option<PathBuf> {
        self.0.as_ref().map(|dir| dir.join("log"))
    }
}

impl MemberStorage<Tokio> for NodeStorage {
    fn chain_name(&self) -> String {
        let dir = self.0.clone().unwrap_or_default();
        dir.join(FILE_NAME).display().to_string()
    }

    fn open_chain(&self) -> Result<Arc<dyn Store>, AssembleError> {
        Ok(match &self.0 {
            None => Arc::new(MemoryStore::default()),
            Some(dir) => {
                stranded::take_home(dir).map_err(|error| AssembleError::Store(Box::new(error)))?;
                Arc::new(
                    ChainStore::open(dir).map_err(|error| AssembleError::Store(Box::new(error)))?,
                )
            }
        })
    }

    fn has_log(&self) -> bool {
        self.log().is_some_and(|path| path.exists())
    }

    fn cluster(&self) -> io::Result<Option<ClusterId>> {
        let identity = self.0.as_deref().map(Identity::read).transpose();
        let identity = identity.map_err(io::Error::other)?.flatten();
        Ok(identity.and_then(|identity| identity.cluster_id))
    }

    fn open_log(&self) -> Result<Option<DiskLog<Tokio>>, AssembleError> {
        if let Some(path) = self.log() {
            remove_unused(&path)?;
        }
        let log = self.log().map(|path| praline_native::open_log(&path));
        Ok(log.transpose()?)
    }

    fn remove_log(&self) -> io::Result<()> {
        let Some(path) = self.log() else {
            return Ok(());
        };
        // An interrupted removal must not look like a damaged log.
        remove_unused(&path)?;
        fs::rename(&path, path.with_extension(UNUSED))?;
        sync_name(&path)?;
        remove_unused(&path)
    }

    fn remove_all(&self) -> io::Result<()> {
        if let Some(dir) = &self.0 {
            // An interrupted call may have removed the file. A log without a chain is recovered, and a chain without a
            // log is not.
            let chain = dir.join(FILE_NAME);
            if chain.exists() {
                fs::remove_file(&chain)?;
            }
            sync_name(&chain)?;
        }
        self.remove_log()
    }

    fn mark(&self) -> Arc<dyn RecoveryMarker> {
        match &self.0 {
            None => Arc::new(NoMarker),
            Some(dir) => Arc::new(FileMarker::new(dir)),
        }
    }

    fn spool(&self) -> io::Result<Arc<dyn SnapshotSpool>> {
        Ok(match &self.0 {
            None => Arc::new(MemorySpool),
            Some(dir) => Arc::new(FileSpool::new(&dir.join("incoming"))?),
        })
    }
}
