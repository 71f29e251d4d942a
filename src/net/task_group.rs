//! Runs several futures as one tokio task.
//!
//! A write passes through five tasks that wake each other. tokio wakes another thread for most of these steps, which
//! costs as much as the write itself. The futures of a group wake each other without leaving their thread.
//!
//! *Limit.* A future that blocks delays its whole group. So a member that must send heartbeats
//! keeps its chain's work out of the group.

use futures::{FutureExt as _, StreamExt as _, future::BoxFuture, stream::FuturesUnordered};
use parking_lot::Mutex;
use std::{
    future::poll_fn,
    mem,
    panic::AssertUnwindSafe,
    sync::Arc,
    task::{Context, Poll, Wake, Waker},
    time::{Duration, Instant},
};

/// The time after which a busy group yields to other tasks.
const TIME_SLICE: Duration = Duration::from_millis(1);

tokio::task_local! {
    static CURRENT: TaskGroup;
}

/// Futures that share a task. Clones add to the same group.
#[derive(Clone, Default, derive_more::Debug)]
#[debug("TaskGroup")]
pub struct TaskGroup(Arc<Shared>);

#[derive(Default)]
struct Shared(Mutex<State>);

#[derive(Default)]
struct State {
    /// The futures that the task has not taken yet.
    added: Vec<BoxFuture<'static, ()>>,
    /// Whether the task is running. It exits with its last future.
    has_task: bool,
    /// Whether a future was woken or added since the last round began.
    is_woken: bool,
    /// The task's waker, while it sleeps.
    waker: Option<Waker>,
}

impl Wake for Shared {
    fn wake(self: Arc<Self>) {
        let mut state = self.0.lock();
        state.is_woken = true;
        let waker = state.waker.take();
        drop(state);
        if let Some(waker) = waker {
            waker.wake();
        }
    }
}

impl TaskGroup {
    /// Adds a future. A panic ends only this future.
    pub fn spawn(&self, future: BoxFuture<'static, ()>) {
        let mut state = self.0.0.lock();
        state.added.push(future);
        let has_task = mem::replace(&mut state.has_task, true);
        drop(state);
        if has_task {
            Arc::clone(&self.0).wake();
        } else {
            tokio::spawn(self.scope(run(Arc::clone(&self.0))));
        }
    }

    /// Runs a future that often wakes itself, as a hyper connection does for each body. tokio would treat that as a
    /// yield, and wake another thread.
    pub async fn run_alone(future: BoxFuture<'static, ()>) {
        let shared = Arc::new(Shared::default());
        shared.0.lock().added.push(future);
        run(shared).await;
    }

    /// Awaits `future`. The tasks that it spawns through [`Tokio`](crate::Tokio) join this group.
    pub fn scope<F: Future>(&self, future: F) -> impl Future<Output = F::Output> + use<F> {
        CURRENT.scope(self.clone(), future)
    }
}

/// Adds a future to the caller's group, or spawns a tokio task if there is none.
pub(crate) fn spawn(future: BoxFuture<'static, ()>) {
    match CURRENT.try_with(TaskGroup::clone) {
        Ok(group) => group.spawn(future),
        Err(_) => drop(tokio::spawn(future)),
    }
}

/// Polls the futures of a group until all have ended.
async fn run(shared: Arc<Shared>) {
    let waker = Waker::from(Arc::clone(&shared));
    let mut futures = FuturesUnordered::new();
    poll_fn(|task| {
        let start = Instant::now();
        while start.elapsed() < TIME_SLICE {
            let mut state = shared.0.lock();
            if !mem::take(&mut state.is_woken) && state.added.is_empty() {
                if futures.is_empty() {
                    state.has_task = false;
                    return Poll::Ready(());
                }
                state.waker = Some(task.waker().clone());
                return Poll::Pending;
            }
            let added = state.added.drain(..);
            futures.extend(added.map(|future| AssertUnwindSafe(future).catch_unwind()));
            drop(state);
            let mut context = Context::from_waker(&waker);
            while let Poll::Ready(Some(_)) = futures.poll_next_unpin(&mut context) {}
        }
        task.waker().wake_by_ref();
        Poll::Pending
    })
    .await;
}

#[cfg(test)]
mod tests;
