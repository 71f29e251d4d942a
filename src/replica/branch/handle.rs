//! Connects a running branch with its node: its size, its clients, and its turns at the EVM.
//!
//! A branch without a [`Watcher`] is *asleep*: its producer has no timer, and mines the blocks of the missed intervals
//! before the next read or write.

use super::memory::Account;
use crate::environment::Environment;
use futures::future::select;
use std::{
    pin::pin,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicUsize, Ordering::SeqCst},
    },
    time::Duration,
};
use tokio::sync::{Notify, Semaphore, watch};

/// A node's handle of a running branch.
#[derive(Clone, Debug)]
pub struct BranchHandle {
    pub(crate) account: Arc<Account>,
    pub(crate) activity: Arc<Activity>,
    /// The node's permits for runs of the EVM.
    pub(crate) runs: Option<Arc<Semaphore>>,
}

impl BranchHandle {
    /// Returns the bytes for which the branch counts in its [`BranchMemory`](super::BranchMemory).
    pub fn bytes(&self) -> usize {
        self.account.bytes()
    }

    /// Makes the branch mine at each interval while the result exists, for a client that waits for its events.
    pub fn watch(&self) -> Watcher {
        self.activity.add_watcher();
        Watcher(Arc::clone(&self.activity))
    }
}

/// Keeps a branch mining on time until it is dropped.
#[derive(Debug)]
pub struct Watcher(Arc<Activity>);

impl Drop for Watcher {
    fn drop(&mut self) {
        self.0.watchers.fetch_sub(1, SeqCst);
    }
}

/// The use of a branch, which its clients and its producer share.
#[derive(Debug, Default)]
pub(crate) struct Activity {
    watchers: AtomicUsize,
    /// Whether a client waits for the missed blocks.
    is_asked: AtomicBool,
    /// Wakes the producer.
    pub(crate) wake: Notify,
    /// The time of the next interval block on the monotonic clock, while the branch is asleep.
    due_ms: watch::Sender<Option<u64>>,
}

impl Activity {
    pub(super) fn add_watcher(&self) {
        if self.watchers.fetch_add(1, SeqCst) == 0 {
            self.ask();
        }
    }

    fn ask(&self) {
        self.is_asked.store(true, SeqCst);
        self.wake.notify_one();
    }

    /// Returns whether a client has asked for the missed blocks since the last call.
    pub(crate) fn take_request(&self) -> bool {
        self.is_asked.swap(false, SeqCst)
    }

    /// Publishes the time of the next interval block. Without a watcher, the branch is asleep from here on.
    pub(crate) fn schedule(&self, next_ms: Option<u64>) {
        let is_unwatched = self.watchers.load(SeqCst) == 0;
        self.due_ms.send_replace(next_ms.filter(|_| is_unwatched));
    }

    pub(crate) fn is_asleep(&self) -> bool {
        self.due_ms.borrow().is_some()
    }

    /// Waits until the blocks of all past intervals are mined, at most for `timeout_ms`.
    pub(crate) async fn catch_up(&self, environment: &dyn Environment, timeout_ms: u64) {
        let now_ms = environment.monotonic_ms();
        let is_current = move |due_ms: &Option<u64>| due_ms.is_none_or(|due_ms| due_ms > now_ms);
        if is_current(&self.due_ms.borrow()) {
            return;
        }
        self.ask();
        let mut due_ms = self.due_ms.subscribe();
        let mined = pin!(async move { due_ms.wait_for(is_current).await.is_ok() });
        select(mined, environment.sleep(Duration::from_millis(timeout_ms))).await;
    }
}
