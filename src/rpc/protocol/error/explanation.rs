//! Holds the explanation of a failed call, which may become ready after the call's response.

use futures::{
    FutureExt as _,
    channel::oneshot::{self, Receiver, Sender},
    future::Shared,
};
use praline_solidity::StackTrace;
use std::sync::Arc;

/// What is known about a failed call.
#[derive(Debug)]
pub(crate) struct Explained {
    pub(crate) trace: Arc<StackTrace>,
    /// The lines for the report of its request, unless they were printed by themselves.
    pub(crate) text: Option<String>,
}

/// An explanation that is due.
#[derive(Clone, Debug)]
pub(crate) struct Explanation(Shared<Receiver<Arc<Explained>>>);

impl Explanation {
    /// Returns it with its sender. Dropping the sender means that the call has no explanation.
    pub(crate) fn channel() -> (Sender<Arc<Explained>>, Self) {
        let (sender, receiver) = oneshot::channel();
        (sender, Self(receiver.shared()))
    }

    pub(crate) async fn finished(self) -> Option<Arc<Explained>> {
        self.0.await.ok()
    }
}

impl PartialEq for Explanation {
    fn eq(&self, other: &Self) -> bool {
        self.0.ptr_eq(&other.0)
    }
}
