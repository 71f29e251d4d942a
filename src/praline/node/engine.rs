//! Runs the consensus and the peers' connections on a thread of their own.
//!
//! A leader that sends no heartbeat for some hundred milliseconds is replaced. Clients' requests, the EVM, the chain
//! and the archive may occupy a thread for longer, so they run elsewhere, as do the log's writes. The rest is short
//! steps that wake each other, and a second thread would cost more in wakeups than it saves.

use praline_net::TaskGroup;
use std::{future::poll_fn, io};
use tokio::runtime::{Builder, Handle, Runtime, RuntimeFlavor};

/// The number of polls after which a busy thread fires its timers and reads its sockets. A large message is encrypted
/// in slices of about a millisecond, so tokio's default of 61 would delay a heartbeat by more than its interval.
const POLLS_BETWEEN_EVENTS: u32 = 4;

/// The stack of a thread that reads requests. Unoptimized code keeps many copies of a blob there, which do not fit
/// the default of 2 MiB. A `ulimit` counts whole stacks, so they are no larger than needed.
pub(super) const REQUEST_STACK_BYTES: usize =
    if matches!(env!("PRALINE_BUILD_PROFILE").as_bytes(), b"debug") {
        4 << 20
    } else {
        2 << 20
    };

/// Builds the runtime for everything but the consensus.
pub(crate) fn common_runtime(threads: usize) -> io::Result<Runtime> {
    Builder::new_multi_thread()
        .worker_threads(threads)
        .thread_stack_size(REQUEST_STACK_BYTES)
        .enable_all()
        .thread_name("praline")
        .build()
}

/// The thread, which ends on drop.
#[derive(Debug)]
pub(super) struct EngineThread(Option<Runtime>, TaskGroup);

impl EngineThread {
    /// Starts the thread for all members of this process. Without `peers` there are no elections, so the consensus
    /// shares the caller's threads, which is faster.
    pub(super) fn start(peers: bool) -> io::Result<Self> {
        if !peers {
            return Ok(Self(None, TaskGroup::default()));
        }
        let runtime = Builder::new_multi_thread()
            .worker_threads(1)
            .thread_stack_size(REQUEST_STACK_BYTES)
            .event_interval(POLLS_BETWEEN_EVENTS)
            .enable_all()
            .thread_name("consensus")
            .build()?;
        Ok(Self(Some(runtime), TaskGroup::default()))
    }

    /// Returns the group in which Raft runs for all members. A message then goes from one member to
    /// another and back within one poll, without a look at the sockets and timers in between.
    pub(super) fn tasks(&self) -> TaskGroup {
        self.1.clone()
    }

    /// Returns the runtime of the consensus; `None`: the common one.
    pub(super) fn handle(&self) -> Option<&Handle> {
        self.0.as_ref().map(Runtime::handle)
    }
}

impl Drop for EngineThread {
    fn drop(&mut self) {
        if let Some(runtime) = self.0.take() {
            runtime.shutdown_background();
        }
    }
}

/// Awaits `future`. Its tasks, timers and sockets belong to `runtime`, and its tasks to `group`.
pub(super) fn within<F: Future>(
    runtime: Option<&Handle>,
    group: &TaskGroup,
    future: F,
) -> impl Future<Output = F::Output> + use<F> {
    let (runtime, mut future) = (runtime.cloned(), Box::pin(future));
    let entered = poll_fn(move |context| {
        let _entered = runtime.as_ref().map(Handle::enter);
        future.as_mut().poll(context)
    });
    group.scope(entered)
}

/// Runs long work on this thread, while another thread takes over the waiting tasks.
pub(super) fn run_long(work: &mut dyn FnMut()) {
    let flavor = Handle::try_current().map(|runtime| runtime.runtime_flavor());
    if matches!(flavor, Ok(RuntimeFlavor::MultiThread)) {
        tokio::task::block_in_place(work);
    } else {
        work();
    }
}
