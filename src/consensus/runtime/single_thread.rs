//! Implements openraft's runtime on one thread: for browser tabs and the simulator.
//!
//! *Invariant.* All tasks, time and randomness come from a [`LocalExecutor`].

use super::channels::{SyncMpsc, SyncMutex, SyncOneshot, SyncWatch};
use futures::{FutureExt as _, channel::oneshot};
use openraft::{AsyncRuntime, OptionalSend, OptionalSync};
use std::{
    fmt,
    marker::PhantomData,
    ops::{Add, AddAssign, Sub, SubAssign},
    panic::{RefUnwindSafe, UnwindSafe},
    pin::Pin,
    task::{Context, Poll},
    time::Duration,
};

/// Provides the tasks, the clock and the random numbers of a thread. Implementations are empty types.
pub trait LocalExecutor:
    fmt::Debug + Copy + Ord + OptionalSend + OptionalSync + Unpin + RefUnwindSafe + UnwindSafe + 'static
{
    /// The future of a sleep.
    type Timer: Future<Output = ()> + OptionalSend + Unpin;
    /// The random number generator.
    type Rng: rand::Rng;

    /// Spawns a task.
    fn spawn(task: impl Future<Output = ()> + OptionalSend + 'static);

    /// Returns the time on a monotonic clock.
    fn now() -> Duration;

    /// Waits for a duration.
    fn sleep(duration: Duration) -> Self::Timer;

    /// Waits until a time on the clock.
    fn sleep_until(deadline: Duration) -> Self::Timer;

    /// Returns the random number generator.
    fn rng() -> Self::Rng;
}

/// openraft's runtime over an executor.
#[derive(Clone, Copy, Debug)]
pub struct SingleThread<E>(PhantomData<E>);

/// A time on the executor's clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Instant<E>(Duration, PhantomData<E>);

impl<E> Add<Duration> for Instant<E> {
    type Output = Self;
    fn add(self, duration: Duration) -> Self {
        Self(self.0.saturating_add(duration), PhantomData)
    }
}

impl<E: Copy> AddAssign<Duration> for Instant<E> {
    fn add_assign(&mut self, duration: Duration) {
        *self = *self + duration;
    }
}

impl<E> Sub<Duration> for Instant<E> {
    type Output = Self;
    fn sub(self, duration: Duration) -> Self {
        Self(self.0.saturating_sub(duration), PhantomData)
    }
}

impl<E: Copy> SubAssign<Duration> for Instant<E> {
    fn sub_assign(&mut self, duration: Duration) {
        *self = *self - duration;
    }
}

impl<E> Sub for Instant<E> {
    type Output = Duration;
    fn sub(self, earlier: Self) -> Duration {
        self.0.saturating_sub(earlier.0)
    }
}

impl<E: LocalExecutor> openraft::Instant for Instant<E> {
    fn now() -> Self {
        Self(E::now(), PhantomData)
    }

    fn checked_add(&self, duration: Duration) -> Option<Self> {
        Some(Self(self.0.checked_add(duration)?, PhantomData))
    }

    fn checked_sub(&self, duration: Duration) -> Option<Self> {
        Some(Self(self.0.checked_sub(duration)?, PhantomData))
    }
}

/// The error of an elapsed timeout or a dropped task.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the time limit has passed, or the task was dropped")]
pub struct Ended;

/// Resolves to the result of a task.
#[derive(Debug)]
pub struct JoinHandle<T>(oneshot::Receiver<T>);

impl<T> Future for JoinHandle<T> {
    type Output = Result<T, Ended>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        self.0.poll_unpin(context).map_err(|_| Ended)
    }
}

/// A future with a timeout.
#[derive(Debug)]
pub struct Timeout<F, T> {
    future: Pin<Box<F>>,
    timer: T,
}

impl<F: Future, T: Future<Output = ()> + Unpin> Future for Timeout<F, T> {
    type Output = Result<F::Output, Ended>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        if let Poll::Ready(value) = self.future.as_mut().poll(context) {
            return Poll::Ready(Ok(value));
        }
        self.timer.poll_unpin(context).map(|()| Err(Ended))
    }
}

impl<E: LocalExecutor> AsyncRuntime for SingleThread<E> {
    type JoinError = Ended;
    type JoinHandle<T: OptionalSend + 'static> = JoinHandle<T>;
    type Sleep = E::Timer;
    type Instant = Instant<E>;
    type TimeoutError = Ended;
    type Timeout<R, T: Future<Output = R> + OptionalSend> = Timeout<T, E::Timer>;
    type ThreadLocalRng = E::Rng;
    type Mpsc = SyncMpsc;
    type Watch = SyncWatch;
    type Oneshot = SyncOneshot;
    type Mutex<T: OptionalSend + 'static> = SyncMutex<T>;

    fn spawn<T>(future: T) -> JoinHandle<T::Output>
    where
        T: Future + OptionalSend + 'static,
        T::Output: OptionalSend + 'static,
    {
        let (sender, receiver) = oneshot::channel();
        E::spawn(async move {
            // The handle may be dropped.
            let _ = sender.send(future.await);
        });
        JoinHandle(receiver)
    }

    fn sleep(duration: Duration) -> E::Timer {
        E::sleep(duration)
    }

    fn sleep_until(deadline: Instant<E>) -> E::Timer {
        E::sleep_until(deadline.0)
    }

    fn timeout<R, F: Future<Output = R> + OptionalSend>(
        duration: Duration,
        future: F,
    ) -> Timeout<F, E::Timer> {
        Timeout {
            future: Box::pin(future),
            timer: E::sleep(duration),
        }
    }

    fn timeout_at<R, F: Future<Output = R> + OptionalSend>(
        deadline: Instant<E>,
        future: F,
    ) -> Timeout<F, E::Timer> {
        Timeout {
            future: Box::pin(future),
            timer: E::sleep_until(deadline.0),
        }
    }

    fn is_panic(_: &Ended) -> bool {
        false
    }

    fn thread_rng() -> E::Rng {
        E::rng()
    }

    fn new(_threads: usize) -> Self {
        Self(PhantomData)
    }

    fn block_on<F, T>(&mut self, _future: F) -> T
    where
        F: Future<Output = T>,
    {
        unreachable!("the thread belongs to the executor, which runs all tasks")
    }
}
