//! Defines the environment of the replica: time, randomness and tasks.

mod branch;
mod memory;

pub(crate) use branch::BranchEnvironment;
use futures::future::BoxFuture;
pub use memory::MemoryUse;
use praline_types::RequestId;
use std::{fmt, time::Duration};

/// Provides time, randomness and tasks. Programs use the real ones, simulations their own.
pub trait Environment: Send + Sync + fmt::Debug + 'static {
    /// Returns the wall clock, Unix milliseconds.
    fn now_ms(&self) -> u64;
    /// Returns a clock that never goes back, milliseconds.
    fn monotonic_ms(&self) -> u64;
    /// Returns sixteen random bytes.
    fn request_id(&self) -> RequestId;
    /// Waits for a duration.
    fn sleep(&self, duration: Duration) -> BoxFuture<'static, ()>;
    /// Spawns a task.
    fn spawn(&self, task: BoxFuture<'static, ()>);
    /// Spawns the producer's task.
    fn spawn_producer(&self, task: BoxFuture<'static, ()>) {
        self.spawn(task);
    }
    /// Returns whether the producer's computations block the log's tasks.
    fn producer_blocks_log(&self) -> bool {
        false
    }
    /// Yields until this thread has read the requests that have arrived.
    fn yield_to_requests(&self) -> BoxFuture<'static, ()> {
        Box::pin(std::future::ready(()))
    }
    /// Returns the memory of this process, if the system tells it.
    fn memory(&self) -> Option<MemoryUse> {
        None
    }
    /// Runs a long computation without delaying other tasks.
    fn compute(&self, work: Box<dyn FnOnce() + Send>) -> BoxFuture<'static, ()> {
        work();
        Box::pin(std::future::ready(()))
    }
}
