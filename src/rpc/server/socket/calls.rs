//! Runs the calls of a WebSocket or IPC connection, even while its client does not read.
//!
//! *Invariant.* A finished call is polled immediately, because only then is its response charged to the memory budget
//! or rejected. A response holds its call's permit until it is taken, which bounds the number of small responses.

use futures::{FutureExt as _, StreamExt as _, future::BoxFuture, stream::FuturesUnordered};
use std::{collections::VecDeque, pin::pin};
use tokio::sync::OwnedSemaphorePermit;

type Finished<R> = (Option<R>, Option<OwnedSemaphorePermit>);

/// The calls whose responses are not sent yet.
pub(super) struct Calls<'a, R> {
    running: FuturesUnordered<BoxFuture<'a, Finished<R>>>,
    finished: VecDeque<Finished<R>>,
}

impl<R> Default for Calls<'_, R> {
    fn default() -> Self {
        Self {
            running: FuturesUnordered::new(),
            finished: VecDeque::new(),
        }
    }
}

impl<'a, R> Calls<'a, R> {
    /// Adds a call.
    pub(super) fn push(
        &mut self,
        call: impl Future<Output = Option<R>> + Send + 'a,
        permit: Option<OwnedSemaphorePermit>,
    ) {
        self.running.push(call.map(|reply| (reply, permit)).boxed());
    }

    /// Returns the number of calls.
    pub(super) fn len(&self) -> usize {
        self.running.len() + self.finished.len()
    }

    /// Waits for a call to finish, and returns its response. Returns `None` for a notification, or if there are no
    /// calls.
    pub(super) async fn next(&mut self) -> Option<R> {
        match self.finished.pop_front() {
            Some((reply, _)) => reply,
            None => self.running.next().await?.0,
        }
    }

    /// Awaits `sending` while the calls continue.
    pub(super) async fn during<T>(&mut self, sending: impl Future<Output = T>) -> T {
        let mut sending = pin!(sending);
        loop {
            tokio::select! {
                biased;
                sent = &mut sending => return sent,
                Some(finished) = self.running.next() => self.finished.push_back(finished),
            }
        }
    }
}

#[cfg(test)]
mod tests;
