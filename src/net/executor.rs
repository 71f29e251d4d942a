//! Abstracts the tasks and timers of a network.

use futures::future::{BoxFuture, Either, select};
use std::{fmt, pin::pin, time::Duration};

/// Spawns tasks and sleeps. `tcp` implements the trait with tokio, and a browser tab has its own implementation.
pub trait Executor: Send + Sync + fmt::Debug + 'static {
    /// Spawns a task.
    fn spawn(&self, task: BoxFuture<'static, ()>);
    /// Waits for a duration.
    fn sleep(&self, duration: Duration) -> BoxFuture<'static, ()>;
}

/// Awaits `future`; returns `None` on timeout.
pub(super) async fn timeout<F: Future>(
    executor: &dyn Executor,
    limit: Duration,
    future: F,
) -> Option<F::Output> {
    match select(pin!(future), executor.sleep(limit)).await {
        Either::Left((output, _)) => Some(output),
        Either::Right(_) => None,
    }
}
