//! Tests of the log on a slow disk.

#![allow(clippy::unwrap_used)]

use crate::{
    Vote,
    disk::{DiskLog, Folder, LogFile, SLOW_SYNC, Sizes, system::SystemDir},
};
use openraft::storage::{RaftLogReader as _, RaftLogStorage};
use openraft_rt_tokio::TokioRuntime as Tokio;
use parking_lot::Mutex;
use std::{
    io,
    path::Path,
    sync::{Arc, mpsc},
    thread,
};

/// A directory with slow writes. While `ends` is set, the next write blocks until it receives a signal.
#[derive(Debug)]
struct Slow {
    dir: SystemDir,
    ends: Arc<Mutex<Option<mpsc::Receiver<()>>>>,
    synced: Arc<Mutex<Vec<&'static str>>>,
}

#[derive(Debug)]
struct SlowFile {
    file: Arc<dyn LogFile>,
    ends: Arc<Mutex<Option<mpsc::Receiver<()>>>>,
    synced: Arc<Mutex<Vec<&'static str>>>,
}

impl Slow {
    fn new(path: &Path) -> Arc<Self> {
        Arc::new(Self {
            dir: SystemDir(path.to_owned()),
            ends: Arc::default(),
            synced: Arc::default(),
        })
    }

    fn slow(&self, file: Arc<dyn LogFile>) -> Arc<dyn LogFile> {
        let ends = Arc::clone(&self.ends);
        let synced = Arc::clone(&self.synced);
        Arc::new(SlowFile { file, ends, synced })
    }
}

impl Folder for Slow {
    fn path(&self) -> &Path {
        self.dir.path()
    }
    fn list(&self) -> io::Result<Vec<String>> {
        self.dir.list()
    }
    fn create(&self, name: &str) -> io::Result<Arc<dyn LogFile>> {
        Ok(self.slow(self.dir.create(name)?))
    }
    fn open(&self, name: &str) -> io::Result<Arc<dyn LogFile>> {
        Ok(self.slow(self.dir.open(name)?))
    }
    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        self.dir.rename(from, to)
    }
    fn remove(&self, name: &str) -> io::Result<()> {
        self.dir.remove(name)
    }
    fn sync(&self) -> io::Result<()> {
        self.synced.lock().push("directory");
        self.dir.sync()
    }
}

impl LogFile for SlowFile {
    fn length(&self) -> io::Result<u64> {
        self.file.length()
    }
    fn read_at(&self, bytes: &mut [u8], at: u64) -> io::Result<()> {
        self.file.read_at(bytes, at)
    }
    fn write_at(&self, bytes: &[u8], at: u64) -> io::Result<()> {
        self.file.write_at(bytes, at)
    }
    fn sync(&self) -> io::Result<()> {
        self.synced.lock().push("file");
        self.file.sync()
    }
    fn sync_all(&self) -> io::Result<()> {
        self.file.sync_all()
    }
    fn write_durably(&self, bytes: &[u8], at: u64) -> io::Result<()> {
        // The lock must not be held during the wait.
        let ends = self.ends.lock().take();
        match ends {
            Some(ends) => ends.recv().map_err(io::Error::other)?,
            None => thread::sleep(2 * SLOW_SYNC),
        }
        self.file.write_durably(bytes, at)
    }
}

#[tokio::test]
async fn a_slow_disk_does_not_block_the_runtime() {
    write_beside_other_work(async |log| log.save_vote(&Vote::new(1, 1)).await.unwrap()).await;
}

#[tokio::test]
async fn a_log_with_its_own_thread_uses_it_from_the_first_write() {
    write_beside_other_work(async |log| log.write_on_own_thread()).await;
}

/// Saves a vote while another future runs. The test is single-threaded, so an inline write would deadlock.
async fn write_beside_other_work(prepare: impl AsyncFnOnce(&mut DiskLog<Tokio>)) {
    let path = tempfile::tempdir().unwrap();
    let dir = Slow::new(path.path());
    let mut log = DiskLog::<Tokio>::open_on(dir.clone(), Sizes::default()).unwrap();
    prepare(&mut log).await;
    let (end, ends) = mpsc::channel();
    *dir.ends.lock() = Some(ends);
    let vote = Vote::new(2, 1);
    let other = async {
        while dir.ends.lock().is_some() {
            tokio::task::yield_now().await;
        }
        end.send(()).unwrap();
    };
    let (saved, ()) = futures::join!(log.save_vote(&vote), other);
    saved.unwrap();
    assert_eq!(
        log.get_log_reader().await.read_vote().await.unwrap(),
        Some(vote)
    );
    log.close();
}

/// The previous process may have been killed between a write and its sync.
#[tokio::test]
async fn a_log_is_synced_when_it_is_opened() {
    let path = tempfile::tempdir().unwrap();
    let mut log = DiskLog::<Tokio>::open_on(Slow::new(path.path()), Sizes::default()).unwrap();
    log.save_vote(&Vote::new(1, 1)).await.unwrap();
    log.close();
    let dir = Slow::new(path.path());
    DiskLog::<Tokio>::open_on(dir.clone(), Sizes::default()).unwrap();
    assert_eq!(*dir.synced.lock(), ["file", "directory"]);
}
