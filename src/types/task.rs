//! Keeps long work from delaying other tasks.
//!
//! tokio puts a task that was just woken into the current worker's LIFO slot, which other workers cannot steal. So a
//! task woken by a long-running one waits until that one yields. Long work therefore yields ([`yield_now`]), and work
//! of more than a few milliseconds hands the worker's other tasks to another thread ([`block_in_place`]).
//!
//! The consensus needs neither: in a cluster of several members it has its own thread (`praline::node::engine`).

use std::{any::Any, future::poll_fn, sync::OnceLock, task::Poll};

/// Runs work on the calling thread while other threads take over its tasks, as tokio's `block_in_place` does.
pub type BlockingRunner = fn(&mut dyn FnMut());

/// The runner of this process. The program sets it, because the lower crates do not depend on tokio's runtime.
static RUNNER: OnceLock<BlockingRunner> = OnceLock::new();

/// Sets the runner for [`block_in_place`]; only the first call in a process has an effect.
pub fn set_blocking_runner(runner: BlockingRunner) {
    let _ = RUNNER.set(runner);
}

/// Runs work that may take long, without delaying other tasks.
pub fn block_in_place<T>(work: impl FnOnce() -> T) -> T {
    let Some(runner) = RUNNER.get() else {
        return work();
    };
    let (mut work, mut result) = (Some(work), None);
    runner(&mut || result = work.take().map(|work| work()));
    match (result, work) {
        (Some(result), _) => result,
        (None, Some(work)) => work(),
        (None, None) => unreachable!("the work has ended without a result"),
    }
}

/// Runs work with [`block_in_place`] if `is_long`, and directly otherwise: the handoff costs more than short work.
pub fn block_in_place_if<T>(is_long: bool, work: impl FnOnce() -> T) -> T {
    if is_long {
        block_in_place(work)
    } else {
        work()
    }
}

/// Yields to all tasks that are ready.
pub async fn yield_now() {
    let mut yielded = false;
    poll_fn(|context| {
        if std::mem::replace(&mut yielded, true) {
            return Poll::Ready(());
        }
        context.waker().wake_by_ref();
        Poll::Pending
    })
    .await;
}

/// Returns the message of a caught panic.
pub fn panic_message(panic: &(dyn Any + Send)) -> &str {
    let literal = panic.downcast_ref::<&str>().copied();
    let formatted = || panic.downcast_ref::<String>().map(String::as_str);
    literal.or_else(formatted).unwrap_or("no message")
}
