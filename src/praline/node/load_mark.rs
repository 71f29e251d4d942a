//! Marks the load of a dump in the data folder until it is complete, so that the next start repeats an interrupted one.
//!
//! *Invariant.* A load is continued or repeated only on a chain that has no writes but its own. Meanwhile other members
//! may have served clients, whose writes must stay. The chain keeps the ids of all requests, and an id identifies the
//! start that made the request.

use super::{NodeError, clock::have_one_origin, data_dir::write_durably, last_dump::Stamp};
use crate::config::sync_name;
use praline_chain::Chain;
use praline_types::RequestId;
use serde::{Deserialize, Serialize};
use std::{
    fs,
    path::{Path, PathBuf},
};

/// The file of the data folder.
const MARK_FILE: &str = "unfinished-load";

/// The content of the file.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Marked {
    /// `None`: no start could read the dump, so any one may be loaded.
    dump: Option<Stamp>,
    /// A request of each start that has worked on the load.
    starts: Vec<RequestId>,
}

/// The load of a dump, over all its starts.
#[derive(Debug)]
pub(super) struct LoadMark {
    /// `None`: the chain ends with the process.
    path: Option<PathBuf>,
    /// A request of this start.
    own: RequestId,
    marked: Marked,
}

impl LoadMark {
    /// Reads the mark of an interrupted load, if there is one.
    pub(super) fn read(folder: Option<&Path>, own: RequestId) -> Self {
        let path = folder.map(|folder| folder.join(MARK_FILE));
        let text = path.as_ref().and_then(|path| fs::read(path).ok());
        let marked = text.and_then(|text| serde_json::from_slice(&text).ok());
        Self {
            path,
            own,
            marked: marked.unwrap_or_default(),
        }
    }

    /// Returns whether the chain has at most the beginning of this dump, from earlier starts.
    pub(super) fn is_repeated(&self, dump: Option<&Stamp>, chain: &Chain) -> bool {
        let marked = &self.marked;
        let is_same = marked.dump.is_none() || marked.dump.as_ref() == dump;
        is_same && !marked.starts.is_empty() && !self.has_foreign_request(chain, usize::MAX)
    }

    /// Returns whether another member or a client has written to the chain, so that the load must stop. On a fork, other
    /// members also add facts that blocks and reads need, so only the first request counts.
    pub(super) fn is_taken(&self, chain: &Chain) -> bool {
        self.has_foreign_request(chain, chain.fork().map_or(usize::MAX, |_| 1))
    }

    /// Returns whether one of the first `counted` requests to the chain came from outside this load.
    fn has_foreign_request(&self, chain: &Chain, counted: usize) -> bool {
        let is_own = |request: &RequestId| {
            let mut starts = self.marked.starts.iter();
            starts.any(|start| have_one_origin(start, request))
        };
        let mut requests = chain.sessions().requests().take(counted);
        requests.any(|request| !is_own(&request))
    }

    /// Marks the load before it changes the chain. `dump`: the file, if it could be read.
    pub(super) fn set(&mut self, dump: Option<Stamp>) -> Result<(), NodeError> {
        self.marked.dump = dump;
        self.marked.starts.push(self.own);
        let Some(path) = &self.path else {
            return Ok(());
        };
        let text = serde_json::to_vec(&self.marked).unwrap_or_default();
        write_durably(path, &text)
    }

    /// Removes the mark before clients of this node can write.
    pub(super) fn remove(&self) -> Result<(), NodeError> {
        match self.path.as_ref().filter(|path| path.exists()) {
            Some(path) => fs::remove_file(path)
                .and_then(|()| sync_name(path))
                .map_err(NodeError::io("remove", path)),
            None => Ok(()),
        }
    }
}
