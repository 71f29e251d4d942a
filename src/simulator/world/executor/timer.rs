//! Timers of the virtual clock.

use super::{now, try_with, with};
use std::{
    pin::Pin,
    task::{Context, Poll},
    time::Duration,
};

/// Resolves at a virtual time.
#[derive(Debug)]
pub(crate) struct Timer {
    deadline: Duration,
    key: Option<(Duration, u64)>,
}

impl Timer {
    /// Returns a timer for a time.
    pub(crate) fn at(deadline: Duration) -> Self {
        Self {
            deadline,
            key: None,
        }
    }

    /// Returns a timer for a duration.
    pub(crate) fn after(duration: Duration) -> Self {
        Self::at(now().saturating_add(duration))
    }
}

impl std::future::Future for Timer {
    type Output = ();

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<()> {
        let this = &mut *self;
        with(|executor| {
            if executor.now >= this.deadline {
                if let Some(key) = this.key.take() {
                    executor.timers.remove(&key);
                }
                return Poll::Ready(());
            }
            let key = *this.key.get_or_insert_with(|| {
                executor.next_timer += 1;
                (this.deadline, executor.next_timer)
            });
            executor.timers.insert(key, cx.waker().clone());
            Poll::Pending
        })
    }
}

impl Drop for Timer {
    fn drop(&mut self) {
        if let Some(key) = self.key.take() {
            let mut waker = None;
            try_with(|executor| waker = executor.timers.remove(&key));
            // A waker may own the last reference to a task, so drop it after the executor's borrow has ended.
            drop(waker);
        }
    }
}
