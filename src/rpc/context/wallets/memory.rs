//! Stores the highest block number and the newest filters for the next run of the program.
//!
//! Each change is written at once but not synced. That survives `kill -9`, and a crash of the
//! machine ends the open pages as well.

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
    fs::{self, File},
    io::{self, Seek as _, Write as _},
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
/// A higher number is not stored, so that a test of the last blocks cannot spoil later chains.
const BLOCK_MAX: u64 = 1 << 48;

/// What the clients of one URL may remember.
#[derive(Debug)]
pub struct ClientMemory {
    highest: Mutex<(Option<u64>, File)>,
    filters: Mutex<Vec<(String, FilterKind)>>,
    filters_path: PathBuf,
}

impl ClientMemory {
    /// Reads the files with this name in `dir`. Missing or damaged ones count as empty.
    pub fn open(dir: &Path, name: &str) -> io::Result<Self> {
        let block_path = dir.join(format!("{name}.block"));
        let highest = fs::read_to_string(&block_path)
            .ok()
            .and_then(|text| text.trim().parse().ok());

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

        let file = File::options()
            .write(true)
            .create(true)
            .truncate(highest.is_none())
            .open(block_path)?;
        Ok(Self {
            highest: Mutex::new((highest, file)),
            filters: Mutex::new(filters),
            filters_path,
        })
    }

    /// Brings a new chain above the highest block of the earlier ones.
    pub async fn continue_chain(&self, backend: &dyn Backend) -> Result<(), WriteError> {
        match self.highest_block() {
            Some(number) => super::mine_above(backend, number).await,
            None => Ok(()),
        }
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

        let memory = Arc::clone(context.node.wallets.memory.get_or_init(|| Arc::clone(self)));
        let backend = Arc::downgrade(&context.backend);
        let note_head = move || {
            if let Some(backend) = backend.upgrade() {
                memory.note_block(backend.local().head().header.number);
            }
        };
        note_head();
        context.backend.after_each_event(Box::new(note_head));
    }

    pub(crate) fn filters(&self) -> Vec<(String, FilterKind)> {
        self.filters.lock().clone()
    }

    pub(super) fn highest_block(&self) -> Option<u64> {
        self.highest.lock().0
    }

    fn note_block(&self, number: u64) {
        let (highest, file) = &mut *self.highest.lock();
        if Some(number) > *highest && number <= BLOCK_MAX {
            *highest = Some(number);
            // The text never gets shorter, so one write replaces it.
            warn_of_failure(
                file.rewind()
                    .and_then(|()| file.write_all(format!("{number}\n").as_bytes())),
            );
        }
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

fn warn_of_failure(written: io::Result<()>) {
    static SAID: Once = Once::new();
    if let Err(error) = written {
        SAID.call_once(|| tracing::warn!("`--keep-wallets` cannot save its state: {error}"));
    }
}
