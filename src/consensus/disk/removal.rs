//! Removes unused segments.
//!
//! *Invariant.* A power loss never leaves a gap between segments: they are removed oldest first, with a directory sync
//! after each. A round of removals stops at the first error, and is retried when the next segment becomes unused or
//! after a restart. Writes do not wait for removals.

use super::{dir::Folder, segment::Segment};
use parking_lot::Mutex;
use praline_types::failpoint::{self, Failpoint};
use std::{collections::VecDeque, io, sync::Arc, thread::JoinHandle};

/// The unused segments, oldest first, and the thread that removes them.
#[derive(Debug, Default)]
pub(super) struct Removal {
    unused: Arc<Mutex<VecDeque<Segment>>>,
    thread: Option<JoinHandle<()>>,
}

impl Removal {
    /// Adds unused segments, which must be newer than all earlier ones, and removes them in the background.
    pub(super) fn add(&mut self, segments: Vec<Segment>, dir: &Arc<dyn Folder>) {
        if segments.is_empty() {
            return;
        }
        self.unused.lock().extend(segments);
        if !dir.has_threads() {
            return remove(&**dir, &self.unused);
        }
        // A running thread also removes the new segments, or leaves them to the next round.
        if self.thread.as_ref().is_none_or(JoinHandle::is_finished) {
            let (dir, unused) = (Arc::clone(dir), Arc::clone(&self.unused));
            let thread = std::thread::Builder::new().name("log removal".to_owned());
            self.thread = thread.spawn(move || remove(&*dir, &unused)).ok();
        }
    }

    /// Removes the remaining segments, and returns after the last one or an error.
    pub(super) fn finish(&mut self, dir: &Arc<dyn Folder>) {
        if let Some(thread) = self.thread.take() {
            // If the thread panicked, its segment is still queued and is removed below.
            let _ = thread.join();
        }
        remove(&**dir, &self.unused);
    }
}

/// Removes segments in order and durably, until the first error.
fn remove(dir: &dyn Folder, unused: &Mutex<VecDeque<Segment>>) {
    loop {
        let Some(segment) = unused.lock().front().cloned() else {
            return;
        };
        let removed = match segment.remove(dir) {
            // An earlier round removed the file, but its directory sync failed.
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            result => result,
        };
        let synced = if failpoint::is_enabled(Failpoint::GapOfRemovalsRefused) {
            removed
        } else {
            removed.and_then(|()| dir.sync())
        };
        if let Err(error) = synced {
            tracing::warn!(path = %segment.path.display(), %error, "cannot remove an unused log segment");
            return;
        }
        unused.lock().pop_front();
    }
}

#[cfg(test)]
mod tests;
