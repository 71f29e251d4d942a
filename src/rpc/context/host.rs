//! Defines the methods' access to the machine: time, randomness, tasks, and threads for blocking work.

use crate::protocol::error::RpcError;
use alloy::primitives::hex;
use futures::future::BoxFuture;
use praline_chain::dump::Scratch;
use std::{fmt, time::Duration};
use tokio::sync::oneshot;

/// Provides time, randomness, tasks and threads. A server uses tokio and the system, a browser tab has its own.
pub trait Host: Send + Sync + fmt::Debug + 'static {
    /// Returns the monotonic time since an arbitrary fixed point.
    fn uptime(&self) -> Duration;
    /// Fills `bytes` with cryptographically secure random numbers; returns `false` if the system has none.
    fn fill_random(&self, bytes: &mut [u8]) -> bool;
    /// Waits for a duration.
    fn sleep(&self, duration: Duration) -> BoxFuture<'static, ()>;
    /// Spawns a task.
    fn spawn(&self, task: BoxFuture<'static, ()>);
    /// Runs work on a blocking thread, and returns immediately.
    fn spawn_blocking(&self, work: Box<dyn FnOnce() + Send>);
    /// Returns a temporary file for a dump, if the node has a directory.
    fn scratch(&self) -> Option<Box<dyn Scratch>> {
        None
    }
}

/// Runs work on a blocking thread, outside of all quotas. Returns `None` if it panics.
pub(crate) async fn blocking<T: Send + 'static>(
    host: &dyn Host,
    work: impl FnOnce() -> T + Send + 'static,
) -> Option<T> {
    let (sender, receiver) = oneshot::channel();
    host.spawn_blocking(Box::new(move || drop(sender.send(work()))));
    receiver.await.ok()
}

/// Returns random bytes.
pub(crate) fn random<const N: usize>(host: &dyn Host) -> Result<[u8; N], RpcError> {
    let mut bytes = [0; N];
    if !host.fill_random(&mut bytes) {
        return Err(RpcError::internal("the system has no random numbers"));
    }
    Ok(bytes)
}

/// Returns the id of a subscription or filter: 16 random bytes as a quantity, as in geth.
pub(crate) fn random_id(host: &dyn Host) -> Result<String, RpcError> {
    let digits = hex::encode(random::<16>(host)?);
    let digits = digits.trim_start_matches('0');
    Ok(format!(
        "0x{}",
        if digits.is_empty() { "0" } else { digits }
    ))
}
