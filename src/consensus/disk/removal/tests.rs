//! Tests of power losses during the removal of segments.

#![allow(clippy::unwrap_used)]

use super::*;
use crate::{
    Entry, EntryContent, LogId, TypeConfig,
    disk::{DiskLog, LogFile, Sizes, segment, system::SystemDir},
};
use openraft::{
    AsyncRuntime,
    async_runtime::Oneshot,
    entry::RaftEntry,
    storage::{IOFlushed, RaftLogStorage},
};
use openraft_rt_tokio::TokioRuntime as Tokio;
use praline_types::Payload;
use std::{
    fs,
    path::Path,
    sync::atomic::{AtomicBool, Ordering},
};

const SIZES: Sizes = Sizes {
    segment_bytes: 16 << 10,
    window_bytes: 16 << 10,
};

/// A directory that simulates a power loss at each removal, which may undo any unsynced removal.
#[derive(Debug)]
struct PowerLossDir {
    dir: SystemDir,
    /// Whether a sync makes removals durable.
    syncs: bool,
    /// Whether the next removal fails.
    refuses: AtomicBool,
    unsynced: Mutex<Vec<(String, Vec<u8>)>>,
    /// The segments after each power loss.
    found: Mutex<Vec<Vec<u64>>>,
}

impl PowerLossDir {
    fn new(path: &Path, syncs: bool) -> Arc<Self> {
        Arc::new(Self {
            dir: SystemDir(path.to_owned()),
            syncs,
            refuses: AtomicBool::new(false),
            unsynced: Mutex::default(),
            found: Mutex::default(),
        })
    }

    /// Opens the log in each state that a power loss can leave: one for each subset of the unsynced removals.
    fn lose_power(&self) {
        let unsynced = self.unsynced.lock().clone();
        for undone in 0..1u32 << unsynced.len() {
            let copy = tempfile::tempdir().unwrap();
            for name in self.list().unwrap() {
                fs::copy(self.path().join(&name), copy.path().join(&name)).unwrap();
            }
            for (at, (name, bytes)) in unsynced.iter().enumerate() {
                if undone & (1 << at) != 0 {
                    fs::write(copy.path().join(name), bytes).unwrap();
                }
            }
            let dir = Arc::new(SystemDir(copy.path().to_owned()));
            let segments = segment::list(&*dir, segment::Access::Write).unwrap();
            let log = DiskLog::<Tokio>::open_on(dir, SIZES);
            let log = log.unwrap_or_else(|error| panic!("{segments:?}: {error}"));
            log.close();
            self.found.lock().push(segments);
        }
    }

    fn has_gaps(&self) -> bool {
        let found = self.found.lock();
        assert!(found.len() > 5, "{found:?}");
        found
            .iter()
            .any(|segments| segments.windows(2).any(|two| two[0] + 1 != two[1]))
    }
}

impl Folder for PowerLossDir {
    fn path(&self) -> &Path {
        self.dir.path()
    }
    fn list(&self) -> io::Result<Vec<String>> {
        self.dir.list()
    }
    fn create(&self, name: &str) -> io::Result<Arc<dyn LogFile>> {
        self.dir.create(name)
    }
    fn open(&self, name: &str) -> io::Result<Arc<dyn LogFile>> {
        self.dir.open(name)
    }
    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        self.dir.rename(from, to)
    }
    fn remove(&self, name: &str) -> io::Result<()> {
        if self.refuses.swap(false, Ordering::Relaxed) {
            return Err(io::ErrorKind::PermissionDenied.into());
        }
        let bytes = fs::read(self.path().join(name))?;
        self.dir.remove(name)?;
        self.unsynced.lock().push((name.to_owned(), bytes));
        self.lose_power();
        Ok(())
    }
    fn sync(&self) -> io::Result<()> {
        if self.syncs {
            self.unsynced.lock().clear();
        }
        self.dir.sync()
    }
    fn has_threads(&self) -> bool {
        false
    }
}

fn log_id(index: u64) -> LogId {
    let leader = openraft::impls::leader_id_adv::LeaderId {
        term: 1,
        node_id: 1,
    };
    LogId::new(leader, index)
}

async fn append(log: &mut DiskLog<Tokio>, indexes: std::ops::Range<u64>) {
    for index in indexes {
        let payload = Payload(vec![7; 3_000].into());
        let entry = Entry::new(log_id(index), EntryContent::Normal(payload));
        let (sender, receiver) = <<Tokio as AsyncRuntime>::Oneshot as Oneshot>::channel();
        let callback = IOFlushed::<TypeConfig<Tokio>>::signal(sender);
        RaftLogStorage::append(log, vec![entry], callback)
            .await
            .unwrap();
        receiver.await.unwrap().unwrap();
    }
}

/// Takes two checkpoints, each of which frees several segments.
async fn remove_some(dir: &Arc<PowerLossDir>) {
    let mut log = DiskLog::<Tokio>::open_on(dir.clone(), SIZES).unwrap();
    append(&mut log, 0..11).await;
    log.purge(log_id(9)).await.unwrap();
    append(&mut log, 11..22).await;
    log.purge(log_id(20)).await.unwrap();
    append(&mut log, 22..24).await;
    log.close();
}

#[tokio::test]
async fn unused_segments_are_removed_without_a_gap_whenever_the_power_fails() {
    let path = tempfile::tempdir().unwrap();
    let dir = PowerLossDir::new(path.path(), true);
    remove_some(&dir).await;
    assert!(!dir.has_gaps(), "{:?}", dir.found);
}

/// Release 9bdc5ad could leave such a gap.
#[tokio::test]
async fn a_gap_among_purged_segments_is_not_corruption() {
    let path = tempfile::tempdir().unwrap();
    let dir = PowerLossDir::new(path.path(), false);
    remove_some(&dir).await;
    assert!(dir.has_gaps(), "{:?}", dir.found);
}

#[tokio::test]
async fn a_segment_that_cannot_be_removed_keeps_the_newer_ones() {
    let path = tempfile::tempdir().unwrap();
    let dir = PowerLossDir::new(path.path(), true);
    dir.refuses.store(true, Ordering::Relaxed);
    remove_some(&dir).await;
    assert!(!dir.has_gaps(), "{:?}", dir.found);
    let left = segment::list(&*dir, segment::Access::Read).unwrap();
    assert!(left[0] > 3, "the next round removes what is left: {left:?}");
}
