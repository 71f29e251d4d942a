//! Provides openraft's runtime, and the environment of replica, network and RPC methods, in a browser's worker.

use super::{
    executor::{self, Timer},
    host,
};
use futures::future::BoxFuture;
use openraft::OptionalSend;
use praline_consensus::single_thread::{LocalExecutor, SingleThread};
use praline_net::Executor;
use praline_replica::environment::Environment;
use praline_rpc::Host;
use praline_types::RequestId;
use std::time::Duration;

/// openraft's runtime in a browser's worker.
pub(crate) type TabRuntime = SingleThread<Browser>;

/// The browser's worker.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Browser;

impl LocalExecutor for Browser {
    type Timer = Timer;
    type Rng = rand::rngs::ThreadRng;

    fn spawn(task: impl Future<Output = ()> + OptionalSend + 'static) {
        executor::spawn(Box::pin(task));
    }

    fn now() -> Duration {
        executor::uptime()
    }

    fn sleep(duration: Duration) -> Timer {
        Timer::after(duration)
    }

    fn sleep_until(deadline: Duration) -> Timer {
        Timer::at(deadline)
    }

    fn rng() -> Self::Rng {
        rand::rng()
    }
}

impl Executor for Browser {
    fn spawn(&self, task: BoxFuture<'static, ()>) {
        executor::spawn(task);
    }

    fn sleep(&self, duration: Duration) -> BoxFuture<'static, ()> {
        Box::pin(Timer::after(duration))
    }
}

impl Environment for Browser {
    fn now_ms(&self) -> u64 {
        // The time since 1970 is not negative.
        #[allow(clippy::cast_sign_loss)]
        let now = host::today() as u64;
        now
    }

    fn monotonic_ms(&self) -> u64 {
        u64::try_from(executor::uptime().as_millis()).unwrap_or(u64::MAX)
    }

    fn request_id(&self) -> RequestId {
        let mut id = [0; 16];
        rand::Rng::fill_bytes(&mut rand::rng(), &mut id);
        RequestId(id)
    }

    fn sleep(&self, duration: Duration) -> BoxFuture<'static, ()> {
        Box::pin(Timer::after(duration))
    }

    fn spawn(&self, task: BoxFuture<'static, ()>) {
        executor::spawn(task);
    }
}

impl Host for Browser {
    fn uptime(&self) -> Duration {
        executor::uptime()
    }

    fn fill_random(&self, bytes: &mut [u8]) -> bool {
        getrandom::fill(bytes).is_ok()
    }

    fn sleep(&self, duration: Duration) -> BoxFuture<'static, ()> {
        Box::pin(Timer::after(duration))
    }

    fn spawn(&self, task: BoxFuture<'static, ()>) {
        executor::spawn(task);
    }

    fn spawn_blocking(&self, work: Box<dyn FnOnce() + Send>) {
        // There is only one thread, so spawn a task, which runs after those that are already ready.
        executor::spawn(Box::pin(async move { work() }));
    }
}
