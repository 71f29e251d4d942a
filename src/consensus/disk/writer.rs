//! Writes the log.
//!
//! *Invariants.* Operations take effect in queue order. Queued operations share a frame and an fsync. An operation is
//! acknowledged only after its frame is durable. After an error, all later operations fail with that error.

use super::{
    Sizes, State, codec,
    dir::Folder,
    error::LogError,
    frame::{Builder, Kind},
    index::{Index, Location},
    removal::Removal,
    replay::{End, HardState},
    segment::{HEADER_BYTES, Segment},
};
use crate::{Entry, EntryContent, LogId, TypeConfig, Vote};
use futures::channel::oneshot;
use openraft::{AsyncRuntime, Instant as _, storage::IOFlushed};
use parking_lot::Mutex;
use praline_types::failpoint::{self, Failpoint};
use serde::Serialize;
use std::{
    collections::VecDeque,
    io,
    ops::Range,
    panic::{AssertUnwindSafe, catch_unwind},
    path::Path,
    sync::Arc,
    thread::JoinHandle,
    time::Duration,
};

/// The maximum number of operations in a frame.
const BATCH_LIMIT: usize = 1_024;
/// The approximate size of the entries in a frame, in bytes. A single larger entry gets a frame of its own.
const BATCH_BYTES: usize = 4 << 20;
/// The maximum capacity of the buffers that are reused between frames, in bytes.
const BUFFER_KEPT_BYTES: usize = 1 << 20;

/// A write operation.
pub(super) enum Op<RT: AsyncRuntime> {
    Append {
        entries: Vec<Entry>,
        /// The value of [`State::truncations`] at the time of the append.
        truncations: u64,
        flushed: IOFlushed<TypeConfig<RT>>,
    },
    Vote(Vote, oneshot::Sender<io::Result<()>>),
    /// Removes the entries from this index on.
    Truncate(u64),
    /// Purges entries. The record is written with the next durable operation.
    Purge(LogId),
    /// Replaces all entries with a snapshot.
    Replace(LogId, oneshot::Sender<io::Result<()>>),
    /// Marks entries as committed. The record is written with the next durable operation.
    Committed(LogId),
}

impl<RT: AsyncRuntime> Op<RT> {
    fn bytes(&self) -> usize {
        let Self::Append { entries, .. } = self else {
            return 0;
        };
        let bytes = entries.iter().map(|entry| match &entry.payload {
            EntryContent::Normal(payload) => payload.0.len(),
            EntryContent::Blank | EntryContent::Membership(_) => 0,
        });
        bytes.sum()
    }
}

/// Appends frames to the log. Only one thread writes at a time.
pub(super) struct Writer {
    dir: Arc<dyn Folder>,
    sizes: Sizes,
    state: Arc<Mutex<State>>,
    index: Arc<Mutex<Index>>,
    current: Segment,
    /// The offset of the next frame in the current segment.
    end: u64,
    sequence: u64,
    /// The state that each segment repeats at its beginning, so that earlier ones can be removed.
    hard_state: HardState,
    /// The purge and commit positions that will be written with the next frame.
    deferred: HardState,
    spare: Option<Segment>,
    preparing: Option<JoinHandle<Result<Segment, LogError>>>,
    removal: Removal,
    frame: Builder,
    buffer: Vec<u8>,
    /// The duration of the last write to the disk.
    last_sync: Duration,
}

/// An update of the index, applied once its frame is durable.
enum Change {
    Entry(u64, Range<usize>),
    Truncate(u64),
    Purge(u64),
}

impl Writer {
    /// Creates a writer that resumes at the end of the log.
    pub(super) fn new(
        dir: Arc<dyn Folder>,
        sizes: Sizes,
        end: End,
        shared: (Arc<Mutex<State>>, Arc<Mutex<Index>>),
    ) -> Self {
        let (state, index) = shared;
        Self {
            dir,
            sizes,
            state,
            index,
            current: end.segment,
            end: end.at,
            sequence: end.sequence,
            hard_state: end.state,
            deferred: HardState::default(),
            spare: end.spare,
            preparing: None,
            removal: Removal::default(),
            frame: Builder::default(),
            buffer: Vec::new(),
            last_sync: Duration::ZERO,
        }
    }

    /// Returns the duration of the last write to the disk.
    pub(super) fn last_sync(&self) -> Duration {
        self.last_sync
    }

    /// Writes the first operations of `queue` and acknowledges them.
    pub(super) fn write<RT: AsyncRuntime>(&mut self, queue: &mut VecDeque<Op<RT>>) {
        let mut batch = Vec::with_capacity(queue.len().min(BATCH_LIMIT));
        let (mut bytes, mut only_purges) = (0usize, true);
        while batch.len() < BATCH_LIMIT
            && bytes < BATCH_BYTES
            && let Some(op) = queue.pop_front()
        {
            match op {
                Op::Committed(log_id) => {
                    self.deferred.committed = self.deferred.committed.max(Some(log_id));
                }
                op => {
                    only_purges &= matches!(op, Op::Purge(_));
                    bytes = bytes.saturating_add(op.bytes());
                    batch.push(op);
                }
            }
        }
        if !only_purges {
            return self.write_durably(batch);
        }
        // The batch has only purges. Defer them to the next frame instead of paying for an fsync.
        for op in batch {
            if let Op::Purge(log_id) = op {
                self.deferred.purged = self.deferred.purged.max(Some(log_id));
            }
        }
    }

    /// Writes the deferred records and joins the background threads.
    pub(super) fn finish<RT: AsyncRuntime>(&mut self) {
        if self.deferred.purged.is_some() || self.deferred.committed.is_some() {
            self.write_durably::<RT>(Vec::new());
        }
        if let Some(preparing) = self.preparing.take() {
            // The spare segment is not needed, so its result is ignored.
            let _ = preparing.join();
        }
        self.removal.finish(&self.dir);
    }

    fn write_durably<RT: AsyncRuntime>(&mut self, batch: Vec<Op<RT>>) {
        let failed = self.state.lock().failed.clone();
        let result = match failed {
            Some(error) => Err(error),
            None => catch_unwind(AssertUnwindSafe(|| self.write_frame(&batch)))
                .unwrap_or_else(|_| Err(LogError::damaged(self.dir.path(), "writing it failed")))
                .map_err(Arc::new),
        };
        match result {
            Ok(()) => self.report(batch),
            Err(error) => self.fail(batch, &error),
        }
    }

    /// Writes one frame with all operations of `batch`.
    fn write_frame<RT: AsyncRuntime>(&mut self, batch: &[Op<RT>]) -> Result<(), LogError> {
        self.frame.clear();
        let mut changes = Vec::new();
        let deferred = std::mem::take(&mut self.deferred);
        if let Some(purged) = deferred.purged {
            self.push(Kind::Purged, 0, &purged)?;
            changes.push(Change::Purge(purged.index));
        }
        if let Some(committed) = deferred.committed {
            self.push(Kind::Committed, 0, &committed)?;
        }
        let mut written = deferred;
        for op in batch {
            match op {
                Op::Append { entries, .. } => {
                    for entry in entries {
                        let index = entry.log_id.index;
                        let range = self.push(Kind::Entry, index, entry)?;
                        changes.push(Change::Entry(index, range));
                    }
                }
                Op::Vote(vote, _) => {
                    self.push(Kind::Vote, 0, vote)?;
                    written.vote = Some(*vote);
                }
                Op::Truncate(from) => {
                    self.frame.push(Kind::Truncated, *from, &[]);
                    changes.push(Change::Truncate(*from));
                }
                Op::Purge(log_id) | Op::Replace(log_id, _) => {
                    self.push(Kind::Purged, 0, log_id)?;
                    written.purged = written.purged.max(Some(*log_id));
                    changes.push(Change::Purge(log_id.index));
                }
                Op::Committed(_) => {}
            }
        }
        let at = self.write_out::<RT>()?;
        self.hard_state.vote = written.vote.or(self.hard_state.vote);
        self.hard_state.purged = self.hard_state.purged.max(written.purged);
        self.hard_state.committed = self.hard_state.committed.max(written.committed);
        self.change_index(&changes, at);
        self.prepare_next();
        Ok(())
    }

    fn push<T: Serialize>(
        &mut self,
        kind: Kind,
        key: u64,
        value: &T,
    ) -> Result<Range<usize>, LogError> {
        let buffer = std::mem::take(&mut self.buffer);
        self.buffer = encode(self.dir.path(), key, value, buffer)?;
        Ok(self.frame.push(kind, key, &self.buffer))
    }

    /// Writes the frame and returns its offset in the current segment.
    fn write_out<RT: AsyncRuntime>(&mut self) -> Result<u64, LogError> {
        let empty = self.end == HEADER_BYTES as u64;
        if !empty && self.end + self.frame.len() as u64 > self.sizes.segment_bytes as u64 {
            self.begin_segment()?;
        }
        let at = self.end;
        let frame = self.frame.finish(self.sequence);
        let length = frame.len() as u64;
        let start = RT::Instant::now();
        if failpoint::is_enabled(Failpoint::AnsweredBeforeSync) {
            self.current.write(frame, at)?;
        } else {
            self.current.write_durably(frame, at)?;
        }
        self.last_sync = start.elapsed();
        self.end = at + length;
        self.sequence += 1;
        self.frame.shrink_to(BUFFER_KEPT_BYTES);
        self.buffer.shrink_to(BUFFER_KEPT_BYTES);
        Ok(at)
    }

    /// Starts the next segment with a copy of the hard state, so that earlier segments can be removed.
    fn begin_segment(&mut self) -> Result<(), LogError> {
        let number = self.current.number + 1;
        let prepared = match self.preparing.take().map(JoinHandle::join) {
            Some(Ok(Ok(segment))) => Some(segment),
            // If preallocation failed, it is retried below, and that error is reported.
            Some(_) | None => self.spare.take(),
        };
        let next = match prepared {
            Some(segment) => segment,
            None => Segment::create(&*self.dir, number, self.sizes.segment_bytes)?,
        };
        let mut frame = Builder::default();
        frame.clear();
        let mut push = |kind, value: Result<Vec<u8>, LogError>| -> Result<(), LogError> {
            frame.push(kind, 0, &value?);
            Ok(())
        };
        if let Some(vote) = &self.hard_state.vote {
            push(Kind::Vote, encode(self.dir.path(), 0, vote, Vec::new()))?;
        }
        if let Some(purged) = &self.hard_state.purged {
            push(Kind::Purged, encode(self.dir.path(), 0, purged, Vec::new()))?;
        }
        if let Some(committed) = &self.hard_state.committed {
            push(
                Kind::Committed,
                encode(self.dir.path(), 0, committed, Vec::new()),
            )?;
        }
        let frame = frame.finish(self.sequence);
        // Sync before the next frame is written, because at most one frame may be torn.
        next.write_durably(frame, HEADER_BYTES as u64)?;
        self.end = HEADER_BYTES as u64 + frame.len() as u64;
        self.sequence += 1;
        self.index.lock().segments.insert(number, next.clone());
        self.current = next;
        Ok(())
    }

    fn change_index(&mut self, changes: &[Change], at: u64) {
        let unused = {
            let mut index = self.index.lock();
            for change in changes {
                match change {
                    Change::Entry(entry, range) => {
                        let location = Location {
                            segment: self.current.number,
                            at: at + range.start as u64,
                            length: range.len() as u32,
                        };
                        index.push(*entry, location);
                    }
                    Change::Truncate(from) => index.truncate_from(*from),
                    Change::Purge(through) => index.purge_through(*through),
                }
            }
            index.take_unused(self.current.number)
        };
        self.removal.add(unused, &self.dir);
    }

    /// Preallocates the next segment in the background, once the current one is half full.
    fn prepare_next(&mut self) {
        let is_early = self.end < self.sizes.segment_bytes as u64 / 2;
        if is_early || self.preparing.is_some() || self.spare.is_some() {
            return;
        }
        let (dir, number) = (Arc::clone(&self.dir), self.current.number + 1);
        let space_bytes = self.sizes.segment_bytes;
        let prepare = move || Segment::create(&*dir, number, space_bytes);
        if !self.dir.has_threads() {
            self.spare = prepare().ok();
            return;
        }
        let thread = std::thread::Builder::new().name("log segment".to_owned());
        // If the thread cannot be spawned, the segment is created on demand.
        self.preparing = thread.spawn(prepare).ok();
    }

    /// Acknowledges durable writes.
    fn report<RT: AsyncRuntime>(&self, batch: Vec<Op<RT>>) {
        for op in batch {
            match op {
                Op::Append {
                    entries,
                    truncations,
                    flushed,
                } => {
                    flushed.io_completed(Ok(()));
                    let mut state = self.state.lock();
                    if let Some(last) = entries.last()
                        && state.truncations == truncations
                    {
                        state.window.set_durable(last.log_id.index + 1);
                    }
                }
                Op::Vote(_, done) | Op::Replace(_, done) => {
                    let _ = done.send(Ok(()));
                }
                Op::Truncate(_) | Op::Purge(_) | Op::Committed(_) => {}
            }
        }
    }

    fn fail<RT: AsyncRuntime>(&self, batch: Vec<Op<RT>>, error: &Arc<LogError>) {
        self.state.lock().failed.get_or_insert(Arc::clone(error));
        for op in batch {
            let error = io::Error::other(Arc::clone(error));
            match op {
                Op::Append { flushed, .. } => flushed.io_completed(Err(error)),
                Op::Vote(_, done) | Op::Replace(_, done) => {
                    let _ = done.send(Err(error));
                }
                Op::Truncate(_) | Op::Purge(_) | Op::Committed(_) => {}
            }
        }
    }
}

fn encode<T: Serialize>(
    path: &Path,
    key: u64,
    value: &T,
    buffer: Vec<u8>,
) -> Result<Vec<u8>, LogError> {
    codec::encode(&key.to_le_bytes(), value, buffer)
        .map_err(|error| LogError::io(path, io::Error::other(error)))
}
