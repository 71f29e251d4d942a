//! Makes room for the large messages of peers, which a member cannot refuse.
//!
//! Such a message may be an entry that the cluster commits. While it arrives, its memory is
//! announced to the budget, so that large requests of clients are refused. If that memory is not
//! free, the server also drops the responses that clients have not read.

use super::executor::Executor;
use futures::{FutureExt as _, future::BoxFuture};
use praline_consensus::MAX_ENTRY_BYTES;
use praline_types::memory::{BUDGET, MemoryReservation, User};
use std::time::Duration;
use tokio::sync::{Notify, futures::Notified};

/// The growth of a message after which its memory is announced again.
const STEP_BYTES: usize = 1 << 20;
/// The time within which a member logs, applies and stores an entry.
const ENTRY_TIME: Duration = Duration::from_secs(2);

static MEMORY_WANTED: Notify = Notify::const_new();

/// Resolves when a peer's message needs memory that is not free.
pub fn memory_wanted() -> Notified<'static> {
    MEMORY_WANTED.notified()
}

/// The memory for the recent messages of one connection.
#[derive(Default)]
pub(super) struct LargeMessages {
    /// The number of whole steps in the longest unfinished message.
    steps: usize,
    announced: Option<Announced>,
}

struct Announced {
    entry_bytes: usize,
    _memory: MemoryReservation,
    expiry: BoxFuture<'static, ()>,
}

impl LargeMessages {
    /// Follows the length of the longest unfinished message. A connection calls this for each
    /// frame, including its pings.
    pub(super) fn follow(&mut self, bytes: usize, executor: &dyn Executor) {
        let steps = bytes / STEP_BYTES;
        if steps <= std::mem::replace(&mut self.steps, steps) {
            self.announced
                .take_if(|announced| (&mut announced.expiry).now_or_never().is_some());
            return;
        }

        // The final length is unknown, and dropping responses takes a moment.
        let expected = (4 * bytes).min(MAX_ENTRY_BYTES);
        let earlier = self.announced.take().map_or(0, |last| last.entry_bytes);
        let entry_bytes = expected.max(earlier);
        let (memory, is_free) = BUDGET.insist(User::Requests, BUDGET.write_bytes(entry_bytes));
        if !is_free {
            MEMORY_WANTED.notify_waiters();
        }
        self.announced = Some(Announced {
            entry_bytes,
            _memory: memory,
            expiry: executor.sleep(ENTRY_TIME),
        });
    }
}
