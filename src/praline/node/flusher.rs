//! Writes applied blocks and states to the archive, about once a second, on a thread of its own. The same thread
//! deletes pruned history, and empties the archive's caches when memory is tight.
//!
//! A write is durable in the log. The archive only limits how much of the log a restart applies again.

use praline_chain::archive::{Archive, StoreError};
use praline_types::memory::BUDGET;
use std::{
    panic::resume_unwind,
    sync::{Arc, mpsc},
    thread::{self, JoinHandle},
    time::{Duration, Instant},
};
use tokio::sync::oneshot;

/// The interval between writes.
const FLUSH_INTERVAL: Duration = Duration::from_secs(1);
/// The interval at which the unwritten data is measured.
const CHECK_INTERVAL: Duration = Duration::from_millis(250);
/// The pause between two steps of a long deletion, in which others may write.
const SWEEP_PAUSE: Duration = Duration::from_millis(5);
/// The size from which it is written early. A write needs several times as much memory.
const EARLY_BYTES: usize = 8 << 20;
/// The size from which a write gets a new thread. An allocator keeps a thread's free memory until the thread ends.
const LARGE_BYTES: usize = 1 << 20;

/// The thread, which ends with a last write in [`Flusher::stop`].
#[derive(Debug)]
pub(super) struct Flusher {
    stop: mpsc::Sender<()>,
    thread: JoinHandle<()>,
}

impl Flusher {
    /// Starts the thread; the receiver gets the error that ends it.
    pub(super) fn start(
        archive: Arc<Archive>,
    ) -> std::io::Result<(Self, oneshot::Receiver<StoreError>)> {
        let (stop, stopped) = mpsc::channel();
        let (failed, failure) = oneshot::channel();
        let thread = writer().spawn(move || {
            if let Err(error) = run(&archive, &stopped) {
                // The node may be stopping.
                let _ = failed.send(error);
            }
        })?;
        Ok((Self { stop, thread }, failure))
    }

    /// Flushes the remaining data and ends the thread.
    pub(super) fn stop(self) {
        drop(self.stop);
        // The thread itself has reported a panic.
        let _ = self.thread.join();
    }
}

fn run(archive: &Archive, stopped: &mpsc::Receiver<()>) -> Result<(), StoreError> {
    let (mut last, mut pause) = (Instant::now(), CHECK_INTERVAL);
    loop {
        if stopped.recv_timeout(pause) != Err(mpsc::RecvTimeoutError::Timeout) {
            return archive.flush();
        }
        if super::memory::in_use().is_some_and(|memory| memory.is_tight()) {
            archive.trim_caches();
        }
        let early_bytes = BUDGET.cache_bytes(EARLY_BYTES).max(LARGE_BYTES);
        let is_due = last.elapsed() >= FLUSH_INTERVAL || archive.pending_bytes() >= early_bytes;
        if is_due && flush_if_due(archive, last.elapsed())? {
            last = Instant::now();
        }
        pause = if archive.sweep()? {
            SWEEP_PAUSE
        } else {
            CHECK_INTERVAL
        };
    }
}

fn writer() -> thread::Builder {
    thread::Builder::new().name("archive writer".to_owned())
}

fn flush_if_due(archive: &Archive, waited: Duration) -> Result<bool, StoreError> {
    let flush = || archive.flush_if_due(waited);
    if archive.pending_bytes() < LARGE_BYTES {
        return flush();
    }
    thread::scope(|scope| match writer().spawn_scoped(scope, flush) {
        Ok(thread) => thread.join().unwrap_or_else(|panic| resume_unwind(panic)),
        // The limit of threads is reached.
        Err(_) => flush(),
    })
}
