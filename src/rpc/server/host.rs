//! Implements [`Host`] with tokio and the system.

use crate::context::host::Host;
use futures::future::BoxFuture;
use praline_chain::dump::{SCRATCH_MEMORY_BYTES, Scratch};
use std::{
    path::{Path, PathBuf},
    time::{Duration, Instant},
};
use tokio::task::spawn_blocking;

/// Provides tokio's runtime, the system's clock and its random numbers.
#[derive(Debug)]
pub(crate) struct Tokio {
    started: Instant,
    dir: Option<PathBuf>,
}

impl Tokio {
    /// Creates the host of a node with this directory.
    pub(super) fn new(dir: Option<PathBuf>) -> Self {
        Self {
            started: Instant::now(),
            dir,
        }
    }
}

impl Default for Tokio {
    fn default() -> Self {
        Self::new(None)
    }
}

/// Returns a temporary file for a dump. It has no name, so not even a crash leaves it behind.
pub fn scratch_in(dir: &Path) -> Box<dyn Scratch> {
    Box::new(tempfile::spooled_tempfile_in(SCRATCH_MEMORY_BYTES, dir))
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

    fn scratch(&self) -> Option<Box<dyn Scratch>> {
        self.dir.as_deref().map(scratch_in)
    }
}
