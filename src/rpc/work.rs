//! Runs long work for clients: EVM runs, searches and conversions. A limited number of threads runs it, so that the
//! heartbeats of the consensus are never delayed.
//!
//! *Invariants.* A permit belongs to the work and is released with its thread, also if the client leaves earlier. One
//! connection has at most half of the permits. All pages of other sites together have at most half, because a page can
//! open many connections, and under many names. Other machines and these pages together leave one permit to the programs
//! of this machine. Work is cancelled when its client leaves or its time is over.
//!
//! Calls that wait for a permit take memory, so their number is limited, too (`extra_calls` in [`Limits`]). Other
//! machines, and pages of other sites, have numbers of their own, so that they do not stop the programs of this one.

use super::{Host, error::RpcError, limits::Limits};
use futures::{
    channel::oneshot,
    future::{AbortHandle, Either, OptionFuture, abortable, select},
};
use praline_chain::cancel::CancelFlag;
use praline_types::ByteBudget;
use std::{sync::Arc, time::Duration};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, SemaphorePermit};

/// The concurrent requests to the live network for all other machines, and for all pages of other sites. One of them
/// may be several batches.
const OUTSIDE_REQUESTS: usize = 4;

/// The concurrent writes with a long preparation for all other machines.
const REMOTE_PREPARATIONS: usize = 4;
/// The same for all pages of other sites. One leaves a core to the other clients, also on a machine with two.
const FOREIGN_PREPARATIONS: usize = 1;

/// The memory for traces beside the largest ones, bytes.
const TRACES_FREE_BYTES: usize = 32 << 20;

/// The clients that have limits in common.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Group {
    /// The programs of this machine.
    Local,
    /// Other machines, and the clients of proxies.
    Remote,
    /// The pages of other sites.
    ForeignPages,
}

/// The memory that the clients of a group have in common.
#[derive(Clone, Debug)]
pub(crate) struct GroupMemory {
    /// For unread answers.
    pub(crate) answers: ByteBudget,
    /// For running traces.
    pub(crate) traces: ByteBudget,
    /// For events that subscribers have not read, without their blocks.
    pub(crate) events: ByteBudget,
}

/// The permits of one connection, or of several that share them.
#[derive(Clone, Debug)]
pub(crate) struct Share {
    threads: Arc<Semaphore>,
    /// Limits the calls beside the first one of each connection and batch. Many shares have it in common.
    extra: Arc<Semaphore>,
    pub(crate) group: Group,
    pub(crate) memory: GroupMemory,
}

/// The permits of a server.
#[derive(Debug)]
pub(crate) struct Workers {
    host: Arc<dyn Host>,
    permits: Arc<Semaphore>,
    /// Limits the permits that other machines and the pages of other sites have together.
    outside: Arc<Semaphore>,
    limits: Limits,
    /// The share of the node's own work. The programs of this machine have its extra calls in common.
    own: Share,
    /// The limits that all other machines share.
    remote: Share,
    /// The share of all pages of other sites.
    foreign_pages: Share,
    /// The requests of these pages to the live network.
    foreign_requests: Semaphore,
    /// The requests of other machines to the live network.
    remote_requests: Semaphore,
    /// The writes with a long preparation of the pages of other sites.
    foreign_preparations: Semaphore,
    /// The same of other machines.
    remote_preparations: Semaphore,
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

impl Share {
    /// Creates the share of a group.
    fn new(limits: &Limits, extra_calls: usize, group: Group) -> Self {
        Self {
            threads: threads(limits),
            extra: Arc::new(Semaphore::new(extra_calls)),
            group,
            memory: GroupMemory::new(limits),
        }
    }

    /// Waits for the permit of a message beside others of its connection. The first one (`is_first`) needs none, so
    /// every connection makes progress.
    pub(crate) async fn extra(&self, is_first: bool) -> Option<OwnedSemaphorePermit> {
        if is_first {
            return None;
        }
        Arc::clone(&self.extra).acquire_owned().await.ok()
    }

    /// Returns the permit of a call beside others of its batch, if there is one.
    pub(crate) fn try_extra(&self) -> Option<OwnedSemaphorePermit> {
        Arc::clone(&self.extra).try_acquire_owned().ok()
    }
}

/// Returns the permits for half of the threads.
fn threads(limits: &Limits) -> Arc<Semaphore> {
    Arc::new(Semaphore::new((limits.evm_runs / 2).max(1)))
}

impl GroupMemory {
    fn new(limits: &Limits) -> Self {
        Self {
            answers: ByteBudget::new(limits.answer_bytes.max(limits.response_bytes)),
            // The largest trace, as records and as text.
            traces: ByteBudget::new(2 * limits.response_bytes + TRACES_FREE_BYTES),
            events: ByteBudget::new(limits.filter_bytes),
        }
    }
}

impl Workers {
    /// Creates the permits.
    pub(crate) fn new(host: Arc<dyn Host>, limits: &Limits) -> Self {
        Self {
            host,
            permits: Arc::new(Semaphore::new(limits.evm_runs.max(1))),
            outside: Arc::new(Semaphore::new(limits.evm_runs.saturating_sub(1).max(1))),
            limits: limits.clone(),
            own: Share::new(limits, limits.extra_calls, Group::Local),
            remote: Share::new(limits, limits.extra_calls, Group::Remote),
            foreign_pages: Share::new(limits, limits.extra_calls / 4, Group::ForeignPages),
            foreign_requests: Semaphore::new(OUTSIDE_REQUESTS),
            remote_requests: Semaphore::new(OUTSIDE_REQUESTS),
            foreign_preparations: Semaphore::new(FOREIGN_PREPARATIONS),
            remote_preparations: Semaphore::new(REMOTE_PREPARATIONS),
        }
    }

    /// Returns the share of a new connection, which may come from this machine (`is_local`).
    pub(crate) fn share(&self, is_local: bool) -> Share {
        let group = if is_local { &self.own } else { &self.remote };
        Share {
            threads: threads(&self.limits),
            ..group.clone()
        }
    }

    /// Returns the share for the requests that a proxy forwards over the connection with this share.
    pub(crate) fn forwarded(&self, connection: &Share) -> Share {
        Share {
            threads: Arc::clone(&connection.threads),
            ..self.remote.clone()
        }
    }

    /// Returns the share of all pages of other sites.
    pub(crate) fn foreign_pages(&self) -> &Share {
        &self.foreign_pages
    }

    /// Returns the share of the node's own work.
    pub(crate) fn own(&self) -> &Share {
        &self.own
    }

    /// Waits until a client of this group may ask the live network. Other machines and pages of other sites leave
    /// room in its queue for the programs of this machine.
    pub(crate) async fn upstream_turn(&self, group: Group) -> Option<SemaphorePermit<'_>> {
        match group {
            Group::Local => None,
            Group::Remote => self.remote_requests.acquire().await.ok(),
            Group::ForeignPages => self.foreign_requests.acquire().await.ok(),
        }
    }

    /// Waits until a client of this group may send a write with a long preparation. The replica prepares the writes of
    /// all clients in one queue, so other machines and pages of other sites wait here, in the order of their calls.
    pub(crate) async fn preparation_turn(&self, group: Group) -> Option<SemaphorePermit<'_>> {
        match group {
            Group::Local => None,
            Group::Remote => self.remote_preparations.acquire().await.ok(),
            Group::ForeignPages => self.foreign_preparations.acquire().await.ok(),
        }
    }

    /// Runs `work` on a thread that it may block, after acquiring the permits. After the time limit, `cancel` is set.
    pub(crate) async fn run<T: Send + 'static>(
        &self,
        share: &Share,
        cancel: &CancelFlag,
        work: impl FnOnce() -> Result<T, RpcError> + Send + 'static,
    ) -> Result<T, RpcError> {
        let (sender, result) = oneshot::channel();
        let work = Box::new(move || drop(sender.send(work())));
        self.run_boxed(share, cancel, work).await?;
        result.await.map_err(|_| failed())?
    }

    /// Does the part of [`Self::run`] that is the same for all methods, and so is compiled once.
    async fn run_boxed(
        &self,
        share: &Share,
        cancel: &CancelFlag,
        work: Box<dyn FnOnce() + Send>,
    ) -> Result<(), RpcError> {
        let (answer, answered) = oneshot::channel();
        let running = run(
            Arc::clone(&self.host),
            Arc::clone(&self.permits),
            (share.group != Group::Local).then(|| Arc::clone(&self.outside)),
            share.clone(),
            cancel.clone(),
            self.limits.run,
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
    share: Share,
    cancel: CancelFlag,
    limit: Duration,
    work: Box<dyn FnOnce() + Send>,
) -> (Result<(), RpcError>, Option<Arc<OwnedSemaphorePermit>>) {
    let stopping = || Err(RpcError::internal("the server is stopping"));
    let Ok(own) = share.threads.acquire_owned().await else {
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
                "execution aborted (timeout = {}s)",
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
