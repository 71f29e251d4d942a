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
    /// The line with its link, if it has one.
    pub(crate) link: String,
    /// The lines for the report of its request, unless they were printed by themselves.
    pub(crate) text: Option<String>,
}

/// The result of examining a failed call.
#[derive(Clone, Debug, Default)]
pub(crate) enum Finding {
    Explained(Arc<Explained>),
    /// The line that says why there is no explanation.
    Prevented(Arc<str>),
    /// There is nothing to say, as for a batch whose items have not failed after all.
    #[default]
    Nothing,
}

/// An explanation that is due.
#[derive(Clone, Debug)]
pub(crate) struct Explanation {
    finding: Shared<Receiver<Finding>>,
    /// Whether the failure was only counted, and this is the explanation of the first of its kind.
    pub(crate) is_borrowed: bool,
}

impl Explanation {
    /// Returns it with its sender. Dropping the sender means [`Finding::Nothing`].
    pub(crate) fn channel() -> (Sender<Finding>, Self) {
        let (sender, receiver) = oneshot::channel();
        let explanation = Self {
            finding: receiver.shared(),
            is_borrowed: false,
        };
        (sender, explanation)
    }

    pub(crate) fn borrowed(self) -> Self {
        Self {
            is_borrowed: true,
            ..self
        }
    }

    pub(crate) async fn finished(self) -> Finding {
        self.finding.await.unwrap_or_default()
    }
}

impl PartialEq for Explanation {
    fn eq(&self, other: &Self) -> bool {
        self.finding.ptr_eq(&other.finding)
    }
}
