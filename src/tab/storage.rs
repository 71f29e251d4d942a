//! Implements the member's storage for `praline_replica::assemble` on the pool of files.

use super::{
    files::{ChainFile, Files},
    runtime::TabRuntime,
};
use parking_lot::Mutex;
use praline_chain::{archive::Store, disk::ChainStore};
use praline_consensus::{
    ClusterId, ClusterRecord, MemorySpool, RecoveryMarker, SnapshotSpool,
    disk::{DiskLog, Folder as _, Sizes},
};
use praline_net::Net;
use praline_replica::assemble::{AssembleError, MemberStorage};
use std::{
    io,
    path::Path,
    sync::{Arc, OnceLock},
};

/// Smaller sizes than a native node's: a browser's storage is slower to grow, and it has less memory.
const SIZES: Sizes = Sizes {
    segment_bytes: 1 << 20,
    window_bytes: 4 << 20,
};
/// The file name of the recovery marker.
const MARK: &str = "rebuilding";
/// The prefix of the file name that holds the cluster id.
const CLUSTER: &str = "cluster-";

/// The storage of a tab.
#[derive(Clone, Debug)]
pub(crate) struct TabStorage(pub(crate) Files);

fn is_of_log(name: &str) -> bool {
    name != MARK && !name.starts_with(CLUSTER)
}

impl MemberStorage<TabRuntime> for TabStorage {
    fn chain_name(&self) -> String {
        "the stored chain".to_owned()
    }

    fn open_chain(&self) -> Result<Arc<dyn Store>, AssembleError> {
        let store = ChainStore::open_on(Path::new("the browser's storage"), || Ok(ChainFile));
        match store {
            Ok(store) => Ok(Arc::new(store)),
            Err(error) => Err(AssembleError::Store(Box::new(error))),
        }
    }

    fn has_log(&self) -> bool {
        self.0
            .list()
            .is_ok_and(|names| names.iter().any(|name| is_of_log(name)))
    }

    fn cluster(&self) -> io::Result<Option<ClusterId>> {
        Ok(self.0.find(CLUSTER).and_then(|id| id.parse().ok()))
    }

    fn open_log(&self) -> Result<Option<DiskLog<TabRuntime>>, AssembleError> {
        Ok(Some(DiskLog::open_on(Arc::new(self.0.clone()), SIZES)?))
    }

    fn remove_log(&self) -> io::Result<()> {
        self.0.remove_all(is_of_log)
    }

    fn remove_all(&self) -> io::Result<()> {
        ChainFile::remove()?;
        self.remove_log()
    }

    fn mark(&self) -> Arc<dyn RecoveryMarker> {
        Arc::new(TabMark(self.0.clone()))
    }

    fn spool(&self) -> io::Result<Arc<dyn SnapshotSpool>> {
        Ok(Arc::new(MemorySpool))
    }
}

#[derive(Debug)]
struct TabMark(Files);

impl RecoveryMarker for TabMark {
    fn is_set(&self) -> bool {
        self.0.has(MARK)
    }

    fn set(&self, recovering: bool) -> io::Result<()> {
        if recovering == self.is_set() {
            return Ok(());
        }
        if recovering {
            self.0.create(MARK)?;
        } else {
            self.0.remove(MARK)?;
        }
        self.0.sync()
    }
}

/// Stores the cluster id.
#[derive(Debug)]
pub(crate) struct TabRecord {
    files: Files,
    known: Mutex<Option<ClusterId>>,
    drawn: ClusterId,
    net: OnceLock<Net>,
}

impl TabRecord {
    /// Loads the stored id. `drawn` is a random id for a new cluster.
    pub(crate) fn new(files: Files, drawn: ClusterId) -> Self {
        let known = files.find(CLUSTER).and_then(|id| id.parse().ok());
        Self {
            files,
            known: Mutex::new(known),
            drawn,
            net: OnceLock::new(),
        }
    }

    /// Sets the network that is notified when the id changes.
    pub(crate) fn connect(&self, net: Net) {
        // This is called only once, so it cannot fail.
        let _ = self.net.set(net);
    }
}

impl ClusterRecord for TabRecord {
    fn cluster(&self) -> Option<ClusterId> {
        *self.known.lock()
    }

    fn join(&self, cluster: ClusterId) -> io::Result<()> {
        if self.cluster() != Some(cluster) {
            self.files.remove_all(|name| name.starts_with(CLUSTER))?;
            self.files.create(&format!("{CLUSTER}{cluster}"))?;
            self.files.sync()?;
        }
        *self.known.lock() = Some(cluster);
        if let Some(net) = self.net.get() {
            net.set_cluster(Some(cluster));
        }
        Ok(())
    }

    fn leave(&self) {
        *self.known.lock() = None;
        if let Some(net) = self.net.get() {
            net.set_cluster(None);
        }
    }

    fn draw(&self) -> ClusterId {
        self.drawn
    }
}
