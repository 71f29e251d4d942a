//! Stores the highest block number and the newest filters for the next run of the program.
//!
//! Each change is written at once but not synced. That survives `kill -9`, and a crash of the
//! machine ends the open pages as well.

use super::heights::Heights;
use crate::{
    context::{
        Context,
        filters::{FilterKind, shared::wire},
    },
    protocol::limits::Group,
};
use parking_lot::Mutex;
use praline_replica::api::{Backend, WriteError};
use std::{
    fs, io,
    path::{Path, PathBuf},
    sync::{Arc, Once},
    time::Duration,
};

/// The number of stored filters. Those that were used last stay.
const FILTERS_MAX: usize = 64;
/// The size of a stored filter's criteria, in bytes.
const FILTER_BYTES_MAX: usize = 4096;
/// The time without a change after which the files of other ports are removed.
const FILE_AGE_MAX: Duration = Duration::from_hours(90 * 24);

/// What the clients of one URL may remember.
#[derive(Debug)]
pub struct ClientMemory {
    heights: Arc<Heights>,
    filters: Mutex<Vec<(String, FilterKind)>>,
    filters_path: PathBuf,
}

impl ClientMemory {
    /// Reads the files with this name in `dir`. Missing or damaged ones count as empty.
    pub fn open(dir: &Path, name: &str) -> io::Result<Self> {
        let filters_path = dir.join(format!("{name}.filters"));
        let stored: Vec<(String, wire::Kind)> =
            serde_json::from_slice(&fs::read(&filters_path).unwrap_or_default())
                .unwrap_or_default();
        let filters = stored
            .into_iter()
            .map(|(id, kind)| (id, kind.into()))
            .collect();

        fs::create_dir_all(dir)?;
        for entry in fs::read_dir(dir)?.flatten() {
            let age = entry
                .metadata()
                .ok()
                .and_then(|file| file.modified().ok()?.elapsed().ok());
            if age > Some(FILE_AGE_MAX) {
                // Another node may have removed it.
                let _ = fs::remove_file(entry.path());
            }
        }

        Ok(Self {
            heights: Arc::new(Heights::open(dir, name)?),
            filters: Mutex::new(filters),
            filters_path,
        })
    }

    /// Brings a new chain above the highest block of the earlier ones.
    pub async fn continue_chain(&self, backend: &dyn Backend) -> Result<(), WriteError> {
        super::continue_above(backend, &self.heights.highest()).await
    }

    /// Does the same for a stored chain, unless it is the one that has reached that block.
    pub async fn resume_chain(&self, backend: &dyn Backend) -> Result<(), WriteError> {
        let highest = self.heights.highest();
        let chain = backend.local();
        if highest.for_chain(&chain) == Some(chain.head().header.number) {
            return Ok(());
        }
        super::continue_above(backend, &highest).await
    }

    #[cfg_attr(
        not(feature = "server"),
        expect(dead_code, reason = "a tab has no such files")
    )]
    pub(crate) fn attach(self: &Arc<Self>, context: &Context) {
        // The members of a cluster share their filters, and restore them in `Filters::fetch_copy`.
        if context.peers().is_none() {
            for (id, kind) in self.filters() {
                // A filter that exceeds a limit is not restored, and its next poll fails.
                let _ = context.filters.create_as(id, kind, Group::Local);
            }
        }

        context.node.wallets.memory.get_or_init(|| Arc::clone(self));
    }

    pub(crate) fn filters(&self) -> Vec<(String, FilterKind)> {
        self.filters.lock().clone()
    }

    pub(super) fn heights(&self) -> Arc<Heights> {
        Arc::clone(&self.heights)
    }

    pub(super) fn add_filter(&self, id: &str, kind: FilterKind) {
        if kind.bytes() > FILTER_BYTES_MAX {
            return;
        }
        let mut filters = self.filters.lock();
        filters.insert(0, (id.to_owned(), kind));
        filters.truncate(FILTERS_MAX);

        let stored: Vec<_> = filters
            .iter()
            .map(|(id, kind)| (id, wire::Kind::from(kind)))
            .collect();
        let json = serde_json::to_vec(&stored).map_err(io::Error::from);
        warn_of_failure(json.and_then(|json| fs::write(&self.filters_path, json)));
    }

    /// Moves a filter to the front, so that those of closed pages are forgotten first.
    pub(crate) fn note_poll(&self, id: &str) {
        let mut filters = self.filters.lock();
        if let Some(index) = filters.iter().position(|(stored, _)| stored == id) {
            filters[..=index].rotate_right(1);
        }
    }
}

pub(super) fn warn_of_failure(written: io::Result<()>) {
    static SAID: Once = Once::new();
    if let Err(error) = written {
        SAID.call_once(|| tracing::warn!("`--keep-wallets` cannot save its state: {error}"));
    }
}
