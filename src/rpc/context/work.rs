//! Runs blocking work for clients: EVM executions, searches and conversions. The number of threads is limited, so that
//! Raft heartbeats are never delayed.
//!
//! *Invariants.* A permit is held until the work's thread finishes, even if the client disconnects earlier. One
//! connection holds at most half of the permits. So do all pages of other sites together, because a page can open many
//! connections, under many host names. Remote machines and those pages together always leave one permit for local
//! programs. Work is cancelled when its client disconnects or its time limit expires.

use super::{caller::Caller, quota::Quota};
use crate::{
    context::host::Host,
    protocol::{
        error::RpcError,
        limits::{Group, Limits},
    },
};
use futures::{
    channel::oneshot,
    future::{AbortHandle, Either, abortable, select},
};
use praline_chain::cancel::CancelFlag;
use praline_types::memory::BUDGET;
use std::{sync::Arc, time::Duration};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

const COPIES_MAX: usize = 2;
/// The pause before work asks again whether the process has the memory to run it.
const TURN_CHECK: Duration = Duration::from_millis(5);

/// A server's permits for blocking threads.
#[derive(Debug)]
pub(crate) struct Workers {
    host: Arc<dyn Host>,
    permits: Arc<Semaphore>,
    /// Caps the permits that remote machines and pages of other sites hold together.
    outside: Arc<Semaphore>,
    /// Caps those of guests further, which leaves one for the holders of tokens.
    guests: Arc<Semaphore>,
    /// The time limit for each job.
    limit: Duration,
    /// Indexed by [`Group`].
    quotas: [Arc<Quota>; Group::ALL.len()],
    /// The permits for copies of chains, each of which has a whole dump in memory.
    pub(crate) copies: Semaphore,
}

/// Cancels work on drop.
#[derive(Debug)]
pub(crate) struct CancelOnDrop(pub(crate) CancelFlag);

impl Drop for CancelOnDrop {
    fn drop(&mut self) {
        self.0.cancel();
    }
}

/// Aborts a task on drop.
struct AbortOnDrop(AbortHandle);

impl Drop for AbortOnDrop {
    fn drop(&mut self) {
        self.0.abort();
    }
}

impl Workers {
    /// Creates the permits.
    pub(crate) fn new(host: Arc<dyn Host>, limits: &Limits) -> Self {
        Self {
            host,
            permits: Arc::new(Semaphore::new(limits.evm_runs.max(1))),
            outside: Arc::new(Semaphore::new(limits.evm_runs.saturating_sub(1).max(1))),
            guests: Arc::new(Semaphore::new(limits.evm_runs.saturating_sub(2).max(1))),
            copies: Semaphore::new(COPIES_MAX),
            limit: limits.run,
            quotas: Group::ALL.map(|group| Arc::new(Quota::new(group, limits))),
        }
    }

    /// Returns the permits for runs of the EVM, which the producers of branches take, too.
    pub(crate) fn permits(&self) -> Arc<Semaphore> {
        Arc::clone(&self.permits)
    }

    /// Returns the quota of a group.
    pub(crate) fn quota(&self, group: Group) -> &Arc<Quota> {
        &self.quotas[group as usize]
    }

    /// Acquires the permits, then runs `work` on a blocking thread. Sets `cancel` when the time limit expires.
    pub(crate) async fn run<T: Send + 'static>(
        &self,
        caller: &Caller,
        cancel: &CancelFlag,
        work: impl FnOnce() -> Result<T, RpcError> + Send + 'static,
    ) -> Result<T, RpcError> {
        let (sender, result) = oneshot::channel();
        let work = Box::new(move || drop(sender.send(work())));
        self.run_boxed(caller, cancel, work).await?;
        result.await.map_err(|_| failed())?
    }

    /// The non-generic part of [`Self::run`], which is compiled only once.
    async fn run_boxed(
        &self,
        caller: &Caller,
        cancel: &CancelFlag,
        work: Box<dyn FnOnce() + Send>,
    ) -> Result<(), RpcError> {
        let (sender, receiver) = oneshot::channel();
        let running = run(
            Arc::clone(&self.host),
            Arc::clone(&self.permits),
            [
                caller.guest.as_ref().map(|_| Arc::clone(&self.guests)),
                (caller.quota.group != Group::Local).then(|| Arc::clone(&self.outside)),
            ],
            Arc::clone(&caller.threads),
            cancel.clone(),
            self.limit,
            work,
        );
        // Acquire the permits in a separate task. A future that is no longer polled would hold on to them and starve
        // others.
        let (task, handle) = abortable(async move {
            // An error means that the client has disconnected.
            let _ = sender.send(running.await);
        });
        self.host.spawn(Box::pin(async move {
            let _ = task.await;
        }));
        let _guard = AbortOnDrop(handle);
        match receiver.await {
            // The connection's permit is held until the result is taken, so a client that does not read cannot start
            // more work.
            Ok((result, _permit)) => result,
            Err(_) => Err(RpcError::internal("the server is stopping")),
        }
    }
}

fn failed() -> RpcError {
    RpcError::internal("the call failed inside the node")
}

async fn run(
    host: Arc<dyn Host>,
    permits: Arc<Semaphore>,
    caps: [Option<Arc<Semaphore>>; 2],
    threads: Arc<Semaphore>,
    cancel: CancelFlag,
    limit: Duration,
    work: Box<dyn FnOnce() + Send>,
) -> (Result<(), RpcError>, Option<Arc<OwnedSemaphorePermit>>) {
    let stopping = || Err(RpcError::internal("the server is stopping"));
    let Ok(own) = threads.acquire_owned().await else {
        return (stopping(), None);
    };
    let mut outside = Vec::new();
    for cap in caps.into_iter().flatten() {
        outside.extend(cap.acquire_owned().await);
    }
    let Ok(permit) = permits.acquire_owned().await else {
        return (stopping(), None);
    };
    let turn = loop {
        match BUDGET.try_take_turn() {
            Some(turn) => break turn,
            None => host.sleep(TURN_CHECK).await,
        }
    };

    // The work may outlive its client's connection.
    let own = Arc::new(own);
    let permits = (permit, outside, turn, Arc::clone(&own));
    let (done, result) = oneshot::channel();
    host.spawn_blocking(Box::new(move || {
        let _permits = permits;
        work();
        let _ = done.send(());
    }));
    let result = match select(result, host.sleep(limit)).await {
        Either::Left((done, _)) => done.map_err(|_| failed()),
        Either::Right(_) => {
            cancel.cancel();
            Err(RpcError::server(format!(
                "execution aborted (timeout = {}s); the limit is `server.run_seconds`",
                limit.as_secs()
            )))
        }
    };
    (result, Some(own))
}

/// Runs a long computation, and lets the other tasks of this thread run whenever it yields.
#[cfg(feature = "server")]
pub(crate) async fn aside<T>(work: impl Future<Output = T>) -> T {
    use tokio::{
        runtime::{Handle, RuntimeFlavor},
        task::block_in_place,
    };
    let mut work = std::pin::pin!(work);
    let can_move = Handle::current().runtime_flavor() == RuntimeFlavor::MultiThread;
    std::future::poll_fn(|context| {
        if can_move {
            block_in_place(|| work.as_mut().poll(context))
        } else {
            work.as_mut().poll(context)
        }
    })
    .await
}

#[cfg(test)]
mod tests;
