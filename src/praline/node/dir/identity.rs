//! Stores the cluster's id and its members' versions in the data directory, and passes the id to the network.

use super::{data_dir, protocols};
use crate::node::{DataLocation, NodeError, clock};
use parking_lot::Mutex;
use praline_consensus::{ClusterId, ClusterRecord, KnownProtocols};
use praline_net::Net;
use std::{io, path::PathBuf, sync::OnceLock};

/// Stores the id in `cluster.json`. The network then refuses members of other clusters.
#[derive(Debug)]
pub(crate) struct DirRecord {
    /// `None`: the data is in memory.
    dir: Option<PathBuf>,
    cluster: Mutex<Option<ClusterId>>,
    protocols: Mutex<KnownProtocols>,
    random: ClusterId,
    net: OnceLock<Net>,
}

impl DirRecord {
    /// Reads the id from a member's directory; `given` is the id where this process runs all members.
    pub(crate) fn new(data: &DataLocation, given: Option<ClusterId>) -> Result<Self, NodeError> {
        let cluster = match data {
            DataLocation::Disk(dir) => dir.identity()?.and_then(|identity| identity.cluster_id),
            DataLocation::Memory => given,
        };
        let protocols = data.path().map(protocols::read).transpose()?;
        Ok(Self {
            dir: data.path().map(PathBuf::from),
            cluster: Mutex::new(cluster),
            protocols: Mutex::new(protocols.unwrap_or_default()),
            random: draw()?,
            net: OnceLock::new(),
        })
    }

    /// Sets the network that uses the id.
    pub(crate) fn connect(&self, net: Option<&Net>) {
        if let Some(net) = net {
            // This is called once, so the cell is empty.
            let _ = self.net.set(net.clone());
        }
    }
}

/// Returns a random id.
pub(crate) fn draw() -> Result<ClusterId, NodeError> {
    clock::random_bytes().map(ClusterId::new)
}

impl ClusterRecord for DirRecord {
    fn cluster(&self) -> Option<ClusterId> {
        *self.cluster.lock()
    }

    fn join(&self, cluster: ClusterId) -> io::Result<()> {
        if self.cluster() != Some(cluster)
            && let Some(dir) = &self.dir
        {
            data_dir::join(dir, cluster).map_err(io::Error::other)?;
        }
        *self.cluster.lock() = Some(cluster);
        if let Some(net) = self.net.get() {
            net.set_cluster(Some(cluster));
        }
        Ok(())
    }

    fn leave(&self) {
        *self.cluster.lock() = None;
        if let Some(net) = self.net.get() {
            net.set_cluster(None);
        }
    }

    fn draw(&self) -> ClusterId {
        self.random
    }

    fn protocols(&self) -> KnownProtocols {
        self.protocols.lock().clone()
    }

    fn store_protocols(&self, known: &KnownProtocols) -> io::Result<()> {
        if let Some(dir) = &self.dir {
            protocols::store(dir, known).map_err(io::Error::other)?;
        }
        self.protocols.lock().clone_from(known);
        Ok(())
    }
}
