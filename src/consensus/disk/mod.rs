//! Stores Raft's log and vote durably, in append-only files.
//!
//! ```text
//! log/                            one directory
//!   lock                          locked while a process uses the log
//!   0000000000000000.segment      consecutive frames (see `segment`, `frame`)
//!   0000000000000001.segment      … the newest one is written; old ones are removed once they are purged
//! ```
//!
//! *Invariants.* All writes go through one queue, so votes and entries keep their order. Queued writes share a frame
//! and an fsync (group commit). An append or a vote is acknowledged after this fsync. After the first error nothing
//! more is written. Entries that are not durable yet are read from memory, as are the newest durable ones.
//!
//! *Why no database.* A durable commit takes redb 4.5 eight writes and 400 µs, and this log one write and 60 µs. A log
//! must also tell a torn write, which was never acknowledged, from a corrupt acknowledged entry, which must not be
//! dropped silently.
//!
//! Source: openraft's `RaftLogStorage`; T. Pillai et al., *All File Systems Are Not Created Equal* (OSDI 2014).

mod any_log;
mod codec;
mod dir;
#[cfg(any(unix, windows))]
mod direct;
mod error;
mod frame;
mod helper;
mod index;
#[cfg(any(unix, windows))]
mod read;
#[cfg(any(unix, windows))]
pub mod recovery_marker;
mod removal;
mod replay;
mod segment;
#[cfg(any(unix, windows))]
mod system;
mod writer;

pub use any_log::AnyLog;
pub use dir::{Folder, LogFile};
pub use error::LogError;
#[cfg(any(unix, windows))]
pub use read::LogReader;

use crate::{Entry, EntryWindow, LogId, MAX_APPEND_BYTES, TypeConfig, Vote, from_start, half_open};
use futures::channel::oneshot;
use helper::Helper;
use index::Index;
use openraft::{
    AsyncRuntime, LogState, OptionalSend, RaftLogReader,
    storage::{IOFlushed, RaftLogStorage},
};
use parking_lot::Mutex;
use praline_types::{
    failpoint::{self, Failpoint},
    task::{block_in_place, yield_now},
    volatile::is_volatile,
};
use segment::Access;
use std::{
    collections::VecDeque, fmt::Debug, fs::File, io, ops::RangeBounds, sync::Arc, time::Duration,
};
use writer::{Op, Writer};

/// The maximum number of queued writes. At the limit the caller writes the queue itself (backpressure).
const QUEUE_LIMIT: usize = 4_096;
/// The size of the in-memory cache of durable entries, in bytes.
const WINDOW_BYTES: usize = 16 << 20;
/// If a sync takes longer than this, writes move from the runtime to a dedicated thread (see `helper`).
const SLOW_SYNC: Duration = Duration::from_millis(1);

/// The sizes of segments and of the entry cache.
#[derive(Clone, Copy, Debug)]
pub struct Sizes {
    /// The preallocated size of a segment in bytes. A larger frame extends its segment.
    pub segment_bytes: usize,
    /// The size of the in-memory cache of durable entries, in bytes.
    pub window_bytes: usize,
}

impl Default for Sizes {
    fn default() -> Self {
        Self {
            segment_bytes: segment::SEGMENT_BYTES,
            window_bytes: WINDOW_BYTES,
        }
    }
}

/// The state that readers and the writer share.
#[derive(Debug)]
struct State {
    window: EntryWindow,
    last: Option<LogId>,
    purged: Option<LogId>,
    vote: Option<Vote>,
    committed: Option<LogId>,
    /// The number of truncations. An append from before a truncation must not mark later entries as durable.
    truncations: u64,
    /// The first write error. Nothing is written after it.
    failed: Option<Arc<LogError>>,
}

impl State {
    fn check(&self) -> io::Result<()> {
        match &self.failed {
            Some(error) => Err(io::Error::other(Arc::clone(error))),
            None => Ok(()),
        }
    }
}

/// The pending writes.
struct Queue<RT: AsyncRuntime> {
    ops: VecDeque<Op<RT>>,
    /// Whether a task is scheduled to write them.
    has_writer: bool,
    /// Whether the dedicated thread writes them, even on a fast disk.
    uses_helper: bool,
    closed: bool,
}

struct Shared<RT: AsyncRuntime> {
    dir: Arc<dyn Folder>,
    state: Arc<Mutex<State>>,
    index: Arc<Mutex<Index>>,
    queue: Mutex<Queue<RT>>,
    /// `None` once closed. The writer holds this lock during I/O; readers never do.
    writer: Mutex<Option<Writer>>,
    helper: Helper,
    /// Whether the log is never synced, so that a write gains nothing from waiting for others.
    is_volatile: bool,
    /// The directory's lock file, released when the log is closed.
    lock: Mutex<Option<File>>,
}

/// A log on disk. Clones share it.
#[derive(derive_more::Debug)]
#[debug("DiskLog(state: {:?})", _0.state)]
pub struct DiskLog<RT: AsyncRuntime>(Arc<Shared<RT>>);

impl<RT: AsyncRuntime> Clone for DiskLog<RT> {
    fn clone(&self) -> Self {
        Self(Arc::clone(&self.0))
    }
}

impl<RT: AsyncRuntime> DiskLog<RT> {
    /// Opens or creates the log in a directory, and checks every stored entry. No other process may use the directory.
    ///
    /// # Errors
    /// The directory is damaged or from a newer version, or reading or writing fails.
    pub fn open_on(dir: Arc<dyn Folder>, sizes: Sizes) -> Result<Self, LogError> {
        Self::open_in(dir, sizes, None)
    }

    fn open_in(dir: Arc<dyn Folder>, sizes: Sizes, held: Option<File>) -> Result<Self, LogError> {
        let replayed = replay::replay(&*dir, sizes, Access::Write)?;
        let state = replayed.end.state;
        let state = Arc::new(Mutex::new(State {
            window: replayed.window,
            last: replayed.last,
            purged: state.purged,
            vote: state.vote,
            committed: state.committed,
            truncations: 0,
            failed: None,
        }));
        let index = Arc::new(Mutex::new(replayed.index));
        let shared = (Arc::clone(&state), Arc::clone(&index));
        let writer = Writer::new(Arc::clone(&dir), sizes, replayed.end, shared);
        Ok(Self(Arc::new(Shared {
            is_volatile: is_volatile(dir.path()),
            dir,
            state,
            index,
            queue: Mutex::new(Queue {
                ops: VecDeque::new(),
                has_writer: false,
                uses_helper: false,
                closed: false,
            }),
            writer: Mutex::new(Some(writer)),
            helper: Helper::default(),
            lock: Mutex::new(held),
        })))
    }

    /// Flushes the queue and unlocks the directory. Later calls on any clone fail. The call blocks.
    pub fn close(&self) {
        self.0.queue.lock().closed = true;
        self.0.write_queue();
        if let Some(mut writer) = self.0.writer.lock().take() {
            writer.finish::<RT>();
        }
        self.0.index.lock().segments.clear();
        self.0.lock.lock().take();
    }

    /// Moves all later writes to a dedicated thread, so that no sync blocks a task of the runtime. A log that is
    /// never synced needs none.
    pub fn write_on_own_thread(&self) {
        self.0.queue.lock().uses_helper = !self.0.is_volatile;
    }

    /// Returns the first write error. Nothing is written after it.
    pub fn failure(&self) -> Option<Arc<LogError>> {
        self.0.state.lock().failed.clone()
    }

    fn enqueue(&self, op: Op<RT>) -> io::Result<()> {
        self.0.state.lock().check()?;
        let (has_writer, full) = {
            let mut queue = self.0.queue.lock();
            if queue.closed {
                return Err(io::Error::other("the log is closed"));
            }
            // The commit index is written with the next frame.
            let can_wait = matches!(op, Op::Committed(_));
            queue.ops.push_back(op);
            if queue.ops.len() < QUEUE_LIMIT
                && (can_wait
                    || (queue.uses_helper && self.0.helper.wake(&self.0, Shared::write_queue)))
            {
                return Ok(());
            }
            let has_writer = std::mem::replace(&mut queue.has_writer, true);
            (has_writer, queue.ops.len() >= QUEUE_LIMIT)
        };
        if full {
            block_in_place(|| self.0.write_queue());
        } else if !has_writer && self.0.is_volatile {
            self.0.spawn_writer();
        } else if !has_writer {
            // Defer the write to a task, so that openraft can notify followers and queue more writes for the same
            // fsync. A task starts faster than a thread, because the runtime is already running.
            let shared = Arc::clone(&self.0);
            let delay = shared.dir.delay();
            drop(RT::spawn(async move {
                if !delay.is_zero() {
                    RT::sleep(delay).await;
                }
                yield_now().await;
                shared.spawn_writer();
            }));
        }
        Ok(())
    }

    /// Returns the entries of `start..end`, from memory if possible.
    fn read(&self, start: u64, end: u64, limit_bytes: usize) -> io::Result<Vec<Entry>> {
        let mut entries = Vec::new();
        let (start, in_memory) = {
            let state = self.0.state.lock();
            let start = start.max(state.purged.map_or(0, |purged| purged.index + 1));
            let end = end.min(state.last.map_or(0, |last| last.index + 1));
            if start >= end {
                return Ok(entries);
            }
            let in_memory = state.window.first().map_or(end, |first| first.min(end));
            if start >= in_memory {
                state.window.read(start, end, limit_bytes, &mut entries);
                return Ok(entries);
            }
            (start, in_memory)
        };
        if self.0.queue.lock().closed {
            return Err(io::Error::other("the log is closed"));
        }
        let located = self.0.index.lock().locate(start, in_memory);
        let mut bytes = 0usize;
        for (index, segment, location) in located {
            bytes = bytes.saturating_add(location.length as usize);
            if bytes > limit_bytes && !entries.is_empty() {
                return Ok(entries);
            }
            let entry = replay::read_entry(index, &segment, location).map_err(io::Error::other)?;
            entries.push(entry);
        }
        if limit_bytes == usize::MAX {
            // The window only moves forward, so the entries from disk leave no gap before the rest.
            let rest = self.read(in_memory, end, limit_bytes)?;
            entries.extend(rest);
        }
        Ok(entries)
    }
}

impl<RT: AsyncRuntime> Shared<RT> {
    /// Writes the queue inline, or on the dedicated thread if the disk is slow.
    fn spawn_writer(self: &Arc<Self>) {
        let is_slow = self
            .writer
            .lock()
            .as_ref()
            .is_some_and(|writer| writer.last_sync() > SLOW_SYNC);
        let is_delegated =
            is_slow && self.dir.has_threads() && self.helper.wake(self, Self::write_queue);
        if !is_delegated {
            self.write_queue();
        }
    }

    /// Writes until the queue is empty.
    fn write_queue(&self) {
        let mut writer = self.writer.lock();
        let mut ops = VecDeque::new();
        loop {
            if ops.is_empty() {
                let mut queue = self.queue.lock();
                if queue.ops.is_empty() {
                    queue.has_writer = false;
                    return;
                }
                ops = std::mem::take(&mut queue.ops);
            }
            match writer.as_mut() {
                Some(writer) => writer.write(&mut ops),
                // The log is closed. Dropping the operations fails their callers.
                None => ops.clear(),
            }
        }
    }
}

/// Waits until an operation is durable.
async fn finished(saved: oneshot::Receiver<io::Result<()>>) -> io::Result<()> {
    let result = saved.await;
    result.map_err(|_| io::Error::other("the log's writer has ended"))?
}

impl<RT: AsyncRuntime> RaftLogReader<TypeConfig<RT>> for DiskLog<RT> {
    async fn try_get_log_entries<RB: RangeBounds<u64> + Clone + Debug + OptionalSend>(
        &mut self,
        range: RB,
    ) -> Result<Vec<Entry>, io::Error> {
        let (start, end) = half_open(&range);
        self.read(start, end, usize::MAX)
    }

    async fn limited_get_log_entries(
        &mut self,
        start: u64,
        end: u64,
    ) -> Result<Vec<Entry>, io::Error> {
        let entries = self.read(start, end, MAX_APPEND_BYTES)?;
        Ok(from_start(entries, start))
    }

    async fn read_vote(&mut self) -> Result<Option<Vote>, io::Error> {
        Ok(self.0.state.lock().vote)
    }
}

impl<RT: AsyncRuntime> RaftLogStorage<TypeConfig<RT>> for DiskLog<RT> {
    type LogReader = Self;

    async fn get_log_state(&mut self) -> Result<LogState<TypeConfig<RT>>, io::Error> {
        let state = self.0.state.lock();
        Ok(LogState {
            last_purged_log_id: state.purged,
            last_log_id: state.last,
        })
    }

    async fn get_log_reader(&mut self) -> Self {
        self.clone()
    }

    async fn save_vote(&mut self, vote: &Vote) -> Result<(), io::Error> {
        if failpoint::is_enabled(Failpoint::VoteNotSynced) {
            self.0.state.lock().vote = Some(*vote);
            return Ok(());
        }
        let (done, saved) = oneshot::channel();
        self.enqueue(Op::Vote(*vote, done))?;
        finished(saved).await?;
        self.0.state.lock().vote = Some(*vote);
        Ok(())
    }

    async fn save_committed(&mut self, committed: Option<LogId>) -> Result<(), io::Error> {
        if let Some(committed) = committed {
            let mut state = self.0.state.lock();
            state.committed = state.committed.max(Some(committed));
            drop(state);
            self.enqueue(Op::Committed(committed))?;
        }
        Ok(())
    }

    async fn read_committed(&mut self) -> Result<Option<LogId>, io::Error> {
        Ok(self.0.state.lock().committed)
    }

    async fn append<I>(
        &mut self,
        entries: I,
        callback: IOFlushed<TypeConfig<RT>>,
    ) -> Result<(), io::Error>
    where
        I: IntoIterator<Item = Entry> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        let entries: Vec<Entry> = entries.into_iter().collect();
        let truncations = {
            let mut state = self.0.state.lock();
            state.check()?;
            for entry in &entries {
                state.last = Some(entry.log_id);
                state.window.push(entry.clone());
            }
            state.truncations
        };
        self.enqueue(Op::Append {
            entries,
            truncations,
            flushed: callback,
        })
    }

    async fn truncate_after(&mut self, last: Option<LogId>) -> Result<(), io::Error> {
        let from = last.map_or(0, |last| last.index + 1);
        {
            let mut state = self.0.state.lock();
            state.check()?;
            let is_committed = |committed: &LogId| {
                committed.index >= from
                    && !failpoint::is_enabled(Failpoint::DivergedHistoryAccepted)
            };
            if let Some(committed) = state.committed.filter(is_committed) {
                let error = Arc::new(LogError::Committed {
                    path: self.0.dir.path().to_owned(),
                    from,
                    committed: committed.index,
                });
                state.failed = Some(Arc::clone(&error));
                return Err(io::Error::other(error));
            }
            state.window.truncate_from(from);
            state.truncations += 1;
            state.last = state.last.min(last).max(state.purged);
        }
        self.enqueue(Op::Truncate(from))
    }

    async fn purge(&mut self, log_id: LogId) -> Result<(), io::Error> {
        let replaces_all = {
            let mut state = self.0.state.lock();
            let replaces_all = state.last < Some(log_id);
            state.window.purge_through(log_id.index);
            state.purged = state.purged.max(Some(log_id));
            state.last = state.last.max(Some(log_id));
            replaces_all
        };
        if !replaces_all {
            return self.enqueue(Op::Purge(log_id));
        }
        // Wait for the purge record. Without it, a member that lost its chain would look like a new one.
        let (done, saved) = oneshot::channel();
        self.enqueue(Op::Replace(log_id, done))?;
        finished(saved).await
    }
}

#[cfg(any(test, feature = "fuzzing"))]
mod fuzz;
#[cfg(any(test, feature = "fuzzing"))]
pub use fuzz::segment as fuzz_segment;

#[cfg(test)]
mod tests;
