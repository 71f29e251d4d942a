//! Runs openraft on tokio.
//!
//! *Invariant.* [`Tokio`] differs from openraft's own binding in two ways. A task joins the
//! [`TaskGroup`](crate::TaskGroup) of the task that spawns it, if there is one. A sleep shorter than [`SHORT`] only
//! yields: openraft sleeps for a microsecond in every commit to batch flushes, which tokio's timer would round up to a
//! millisecond.

use crate::task_group;
use futures::{FutureExt as _, channel::oneshot};
use openraft::{AsyncRuntime, OptionalSend};
use openraft_rt_tokio::TokioRuntime;
use std::{
    pin::Pin,
    task::{Context, Poll},
    time::Duration,
};

/// Sleeps shorter than this only yield.
const SHORT: Duration = Duration::from_micros(100);

/// The tokio runtime for openraft, with short sleeps as yields.
#[derive(Debug)]
pub struct Tokio(TokioRuntime);

type Inner = TokioRuntime;

/// The future of a sleep.
#[derive(Debug)]
pub enum Sleep {
    /// Waits for tokio's timer.
    Timer(Pin<Box<tokio::time::Sleep>>),
    /// Yields once to other tasks.
    Yield {
        /// Whether it has yielded.
        yielded: bool,
    },
}

impl Future for Sleep {
    type Output = ();

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<()> {
        match &mut *self {
            Self::Timer(sleep) => sleep.as_mut().poll(cx),
            Self::Yield { yielded: true } => Poll::Ready(()),
            Self::Yield { yielded } => {
                *yielded = true;
                cx.waker().wake_by_ref();
                Poll::Pending
            }
        }
    }
}

impl AsyncRuntime for Tokio {
    type JoinError = oneshot::Canceled;
    type JoinHandle<T: OptionalSend + 'static> = oneshot::Receiver<T>;
    type Sleep = Sleep;
    type Instant = <Inner as AsyncRuntime>::Instant;
    type TimeoutError = <Inner as AsyncRuntime>::TimeoutError;
    type Timeout<R, T: Future<Output = R> + OptionalSend> = <Inner as AsyncRuntime>::Timeout<R, T>;
    type ThreadLocalRng = <Inner as AsyncRuntime>::ThreadLocalRng;
    type Mpsc = <Inner as AsyncRuntime>::Mpsc;
    type Watch = <Inner as AsyncRuntime>::Watch;
    type Oneshot = <Inner as AsyncRuntime>::Oneshot;
    type Mutex<T: OptionalSend + 'static> = <Inner as AsyncRuntime>::Mutex<T>;

    fn spawn<T>(future: T) -> Self::JoinHandle<T::Output>
    where
        T: Future + OptionalSend + 'static,
        T::Output: OptionalSend + 'static,
    {
        let (sender, output) = oneshot::channel();
        // Most tasks are not awaited.
        task_group::spawn(future.map(|output| drop(sender.send(output))).boxed());
        output
    }

    fn sleep(duration: Duration) -> Sleep {
        if duration < SHORT {
            Sleep::Yield { yielded: false }
        } else {
            Sleep::Timer(Box::pin(tokio::time::sleep(duration)))
        }
    }

    fn sleep_until(deadline: Self::Instant) -> Sleep {
        let now = <Self::Instant as openraft::Instant>::now();
        let left = openraft::Instant::saturating_duration_since(&deadline, now);
        if left < SHORT {
            Sleep::Yield { yielded: false }
        } else {
            Sleep::Timer(Box::pin(Inner::sleep_until(deadline)))
        }
    }

    fn timeout<R, F: Future<Output = R> + OptionalSend>(
        duration: Duration,
        future: F,
    ) -> Self::Timeout<R, F> {
        Inner::timeout(duration, future)
    }

    fn timeout_at<R, F: Future<Output = R> + OptionalSend>(
        deadline: Self::Instant,
        future: F,
    ) -> Self::Timeout<R, F> {
        Inner::timeout_at(deadline, future)
    }

    fn is_panic(_: &Self::JoinError) -> bool {
        // Only a panic drops the sender: no task is aborted, and the runtime outlives its members.
        true
    }

    fn thread_rng() -> Self::ThreadLocalRng {
        Inner::thread_rng()
    }

    fn new(threads: usize) -> Self {
        Self(Inner::new(threads))
    }

    fn block_on<F, T>(&mut self, future: F) -> T
    where
        F: Future<Output = T>,
    {
        self.0.block_on(future)
    }
}
