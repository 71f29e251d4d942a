//! Gives a branch the clock and the tasks of its node.

use crate::environment::Environment;
use futures::future::BoxFuture;
use praline_types::RequestId;
use std::{sync::Arc, time::Duration};

/// A node's environment, except that the producer is an ordinary task. The main chain's producer may share a thread
/// with the consensus, where branches would block each other and the consensus.
#[derive(Debug)]
pub(crate) struct BranchEnvironment {
    pub(crate) node: Arc<dyn Environment>,
}

impl Environment for BranchEnvironment {
    fn memory(&self) -> Option<crate::environment::MemoryUse> {
        self.node.memory()
    }

    fn now_ms(&self) -> u64 {
        self.node.now_ms()
    }

    fn monotonic_ms(&self) -> u64 {
        self.node.monotonic_ms()
    }

    fn request_id(&self) -> RequestId {
        self.node.request_id()
    }

    fn sleep(&self, duration: Duration) -> BoxFuture<'static, ()> {
        self.node.sleep(duration)
    }

    fn spawn(&self, task: BoxFuture<'static, ()>) {
        self.node.spawn(task);
    }

    fn yield_to_requests(&self) -> BoxFuture<'static, ()> {
        self.node.yield_to_requests()
    }

    fn compute(&self, work: Box<dyn FnOnce() + Send>) -> BoxFuture<'static, ()> {
        self.node.compute(work)
    }
}
