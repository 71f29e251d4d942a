//! Lets readers wait until an index is applied on this member.
//!
//! *Invariant.* A waiter is woken only when its index is reached. The callers bound the number of waiters.

use futures::channel::oneshot;
use parking_lot::Mutex;
use praline_types::LogIndex;
use std::{collections::BTreeMap, sync::Arc};

/// The node stopped before the index was applied.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the node has stopped")]
pub struct Stopped;

#[derive(Debug, Default)]
struct Inner {
    applied: Option<LogIndex>,
    ended: bool,
    waiters: BTreeMap<LogIndex, Vec<oneshot::Sender<()>>>,
}

/// The applied index. Clones share it.
#[derive(Clone, Debug, Default)]
pub struct Progress(Arc<Mutex<Inner>>);

impl Progress {
    /// Returns the last applied index.
    pub fn applied(&self) -> Option<LogIndex> {
        self.0.lock().applied
    }

    /// Records that `index` is applied, and wakes its waiters.
    pub fn advance(&self, index: LogIndex) {
        let mut inner = self.0.lock();
        inner.applied = inner.applied.max(Some(index));
        while let Some(first) = inner.waiters.first_entry() {
            if *first.key() > index {
                break;
            }
            for waiter in first.remove() {
                let _ = waiter.send(());
            }
        }
    }

    /// Fails all waits, because nothing more will be applied.
    pub fn end(&self) {
        let mut inner = self.0.lock();
        inner.ended = true;
        inner.waiters.clear();
    }

    /// Waits until `index` is applied.
    pub async fn wait(&self, index: LogIndex) -> Result<(), Stopped> {
        let receiver = {
            let mut inner = self.0.lock();
            if inner.applied >= Some(index) {
                return Ok(());
            }
            if inner.ended {
                return Err(Stopped);
            }
            let (sender, receiver) = oneshot::channel();
            inner.waiters.entry(index).or_default().push(sender);
            receiver
        };
        receiver.await.map_err(|_| Stopped)
    }
}
