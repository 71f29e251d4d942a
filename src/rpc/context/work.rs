//! Runs long work for clients: EVM runs, searches and conversions. A limited number of threads runs it, so that the
//! heartbeats of the consensus are never delayed.
//!
//! *Invariants.* A permit belongs to the work and is released with its thread, also if the client leaves earlier. One
//! connection has at most half of the permits. All pages of other sites together have at most half, because a page can
//! open many connections, and under many names. Other machines and these pages together leave one permit to the programs
//! of this machine. Work is cancelled when its client leaves or its time is over.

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
    future::{AbortHandle, Either, OptionFuture, abortable, select},
};
use praline_chain::cancel::CancelFlag;
use std::{sync::Arc, time::Duration};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// The permits of a server.
#[derive(Debug)]
pub(crate) struct Workers {
    host: Arc<dyn Host>,
    permits: Arc<Semaphore>,
    /// Limits the permits that other machines and the pages of other sites have together.
    outside: Arc<Semaphore>,
    /// The time limit of a piece of work.
    limit: Duration,
    /// In the order of [`Group`].
    quotas: [Arc<Quota>; 3],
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
            limit: limits.run,
            quotas: Group::ALL.map(|group| Arc::new(Quota::new(group, limits))),
        }
    }

    /// Returns what the callers of a group have in common.
    pub(crate) fn quota(&self, group: Group) -> &Arc<Quota> {
        &self.quotas[group as usize]
    }

    /// Runs `work` on a thread that it may block, after acquiring the permits. After the time limit, `cancel` is set.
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

    /// Does the part of [`Self::run`] that is the same for all methods, and so is compiled once.
    async fn run_boxed(
        &self,
        caller: &Caller,
        cancel: &CancelFlag,
        work: Box<dyn FnOnce() + Send>,
    ) -> Result<(), RpcError> {
        let (answer, answered) = oneshot::channel();
        let running = run(
            Arc::clone(&self.host),
            Arc::clone(&self.permits),
            (caller.quota.group != Group::Local).then(|| Arc::clone(&self.outside)),
            Arc::clone(&caller.threads),
            cancel.clone(),
            self.limit,
            work,
        );
        // A separate task waits for the permits. In a future that is no longer polled, they would be lost for all
        // others.
        let (task, handle) = abortable(async move {
            // An error means that the client has hung up.
            let _ = answer.send(running.await);
        });
        self.host.spawn(Box::pin(async move {
            let _ = task.await;
        }));
        let _guard = AbortOnDrop(handle);
        match answered.await {
            // The connection keeps its permit until the result is fetched, so a client that does not read gets no
            // further ones.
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
    outside: Option<Arc<Semaphore>>,
    threads: Arc<Semaphore>,
    cancel: CancelFlag,
    limit: Duration,
    work: Box<dyn FnOnce() + Send>,
) -> (Result<(), RpcError>, Option<Arc<OwnedSemaphorePermit>>) {
    let stopping = || Err(RpcError::internal("the server is stopping"));
    let Ok(own) = threads.acquire_owned().await else {
        return (stopping(), None);
    };
    let outside = OptionFuture::from(outside.map(Semaphore::acquire_owned));
    let Ok(outside) = outside.await.transpose() else {
        return (stopping(), None);
    };
    let Ok(permit) = permits.acquire_owned().await else {
        return (stopping(), None);
    };
    // The work may continue after its client has left.
    let own = Arc::new(own);
    let permits = (permit, outside, Arc::clone(&own));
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

/// Runs a long computation while the other tasks of this thread continue between its pauses.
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
