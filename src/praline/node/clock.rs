//! Provides time and randomness. Lower layers get them as arguments.

use super::NodeError;
use futures::future::BoxFuture;
use praline_net::TaskGroup;
use praline_replica::environment::Environment;
use praline_types::RequestId;
use std::{
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::{Duration, Instant, SystemTime, UNIX_EPOCH},
};
use tokio::sync::Semaphore;

/// The size of the part that all request ids of one start of a member have in common.
const PREFIX_BYTES: usize = RequestId::ORIGIN_BYTES;

/// Returns the time in Unix milliseconds.
pub(crate) fn now_ms() -> u64 {
    let since = SystemTime::now()
        .duration_since(UNIX_EPOCH)
        .unwrap_or_default();
    u64::try_from(since.as_millis()).unwrap_or(u64::MAX)
}

/// Returns the time in Unix seconds.
pub(crate) fn now_seconds() -> u64 {
    now_ms() / 1000
}

/// Runs work on this thread, and returns the CPU time that it took. Unlike the elapsed time, that
/// does not grow while the process is suspended.
#[cfg(unix)]
pub(crate) fn timed<T>(work: impl FnOnce() -> T) -> (T, Duration) {
    use rustix::time::{ClockId, clock_gettime};
    let began = clock_gettime(ClockId::ThreadCPUTime);
    let result = work();
    let spent = clock_gettime(ClockId::ThreadCPUTime) - began;
    (result, Duration::try_from(spent).unwrap_or_default())
}

/// Runs work, and returns the elapsed time in place of its CPU time.
#[cfg(not(unix))]
pub(crate) fn timed<T>(work: impl FnOnce() -> T) -> (T, Duration) {
    let began = Instant::now();
    (work(), began.elapsed())
}

/// Returns random bytes of the system.
pub(crate) fn random_bytes<const N: usize>() -> Result<[u8; N], NodeError> {
    let mut bytes = [0; N];
    getrandom::fill(&mut bytes).map_err(NodeError::Randomness)?;
    Ok(bytes)
}

/// Provides a replica with the system's clocks and tokio's tasks.
///
/// A request id has a random prefix and a counter, so only the prefix needs the system's random numbers.
#[derive(Debug)]
pub(crate) struct SystemEnvironment {
    started: Instant,
    prefix: [u8; PREFIX_BYTES],
    next_request: AtomicU64,
    /// One permit per core for long computations.
    computing: Arc<Semaphore>,
    /// The tasks of the consensus, if the producer runs among them.
    group: Option<TaskGroup>,
}

impl SystemEnvironment {
    /// Draws the prefix of this process's request ids.
    pub(crate) fn new(group: Option<TaskGroup>) -> Result<Self, NodeError> {
        Ok(Self {
            group,
            started: Instant::now(),
            prefix: random_bytes()?,
            next_request: AtomicU64::new(u64::from_le_bytes(random_bytes()?)),
            computing: Arc::new(Semaphore::new(
                std::thread::available_parallelism().map_or(1, usize::from),
            )),
        })
    }
}

impl Environment for SystemEnvironment {
    fn memory(&self) -> Option<praline_replica::environment::MemoryUse> {
        super::memory::in_use()
    }

    fn now_ms(&self) -> u64 {
        now_ms()
    }

    fn monotonic_ms(&self) -> u64 {
        u64::try_from(self.started.elapsed().as_millis()).unwrap_or(u64::MAX)
    }

    fn request_id(&self) -> RequestId {
        let counter = self.next_request.fetch_add(1, Ordering::Relaxed);
        let mut id = [0; 16];
        id[..PREFIX_BYTES].copy_from_slice(&self.prefix);
        id[PREFIX_BYTES..].copy_from_slice(&counter.to_be_bytes());
        RequestId(id)
    }

    fn sleep(&self, duration: Duration) -> BoxFuture<'static, ()> {
        praline_native::sleep(duration)
    }

    fn spawn(&self, task: BoxFuture<'static, ()>) {
        praline_native::spawn(task);
    }

    fn spawn_producer(&self, task: BoxFuture<'static, ()>) {
        match &self.group {
            Some(group) => group.spawn(task),
            None => self.spawn(task),
        }
    }

    fn producer_blocks_log(&self) -> bool {
        self.group.is_some()
    }

    fn yield_to_requests(&self) -> BoxFuture<'static, ()> {
        Box::pin(tokio::task::yield_now())
    }

    fn compute(&self, work: Box<dyn FnOnce() + Send>) -> BoxFuture<'static, ()> {
        let permits = Arc::clone(&self.computing);
        // A separate task waits for the permit: a future that is not polled again would hold it forever.
        let task = tokio::spawn(async move {
            let permit = permits.acquire_owned().await;
            let working = tokio::task::spawn_blocking(move || {
                let _permit = permit;
                work();
            });
            // A panic has been reported, and its caller gets no result.
            let _ = working.await;
        });
        Box::pin(async move {
            let _ = task.await;
        })
    }
}
