//! Implements [`Host`] with tokio and the system.

use crate::context::host::Host;
use futures::future::BoxFuture;
use std::time::{Duration, Instant};
use tokio::task::spawn_blocking;

/// Provides tokio's runtime, the system's clock and its random numbers.
#[derive(Debug)]
pub(crate) struct Tokio {
    started: Instant,
}

impl Default for Tokio {
    fn default() -> Self {
        Self {
            started: Instant::now(),
        }
    }
}

impl Host for Tokio {
    fn uptime(&self) -> Duration {
        self.started.elapsed()
    }

    fn fill_random(&self, bytes: &mut [u8]) -> bool {
        getrandom::fill(bytes).is_ok()
    }

    fn sleep(&self, duration: Duration) -> BoxFuture<'static, ()> {
        Box::pin(tokio::time::sleep(duration))
    }

    fn spawn(&self, task: BoxFuture<'static, ()>) {
        tokio::spawn(task);
    }

    fn spawn_blocking(&self, work: Box<dyn FnOnce() + Send>) {
        spawn_blocking(work);
    }
}
