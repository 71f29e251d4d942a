//! Tracks the fetches in flight. Clients that need the same upstream values share one request.

use crate::{api::WriteError, environment::Environment};
use futures::future::{BoxFuture, Either, select};
use parking_lot::Mutex;
use praline_chain::{ForkPoint, facts::FactKey};
use std::{
    collections::BTreeSet,
    pin::pin,
    sync::{Arc, Weak},
};
use tokio::sync::watch;

type Fetched = Result<(), WriteError>;

/// The fetches of this node.
#[derive(Clone, Debug, Default)]
pub(crate) struct Fetches(Arc<Mutex<Vec<Fetch>>>);

#[derive(Debug)]
struct Fetch {
    /// The fork that lacks the values. Fetches of different forks are not shared.
    fork: Option<ForkPoint>,
    keys: BTreeSet<FactKey>,
    result: Weak<watch::Sender<Option<Fetched>>>,
}

impl Fetches {
    /// Waits for a fetch in flight that covers all these keys, or for the new one that `begin` returns. A task of its
    /// own drives it, so a client that stops polling delays no other. It is cancelled when the last client disconnects.
    pub(crate) async fn join(
        &self,
        environment: &dyn Environment,
        (fork, keys): (Option<ForkPoint>, &[FactKey]),
        begin: impl FnOnce() -> BoxFuture<'static, Fetched>,
    ) -> Fetched {
        let mut result = self.find(fork, keys).unwrap_or_else(|| {
            let (sender, result) = watch::channel(None);
            let sender = Arc::new(sender);
            self.0.lock().push(Fetch {
                fork,
                keys: keys.iter().copied().collect(),
                result: Arc::downgrade(&sender),
            });
            let fetch = begin();
            environment.spawn(Box::pin(async move {
                let hung_up = pin!(sender.closed());
                if let Either::Left((fetched, _)) = select(fetch, hung_up).await {
                    sender.send_replace(Some(fetched));
                }
            }));
            result
        });
        let fetched = result.wait_for(Option::is_some).await;
        // If the fetch was just cancelled, this client's next attempt misses the values and fetches again.
        fetched.map_or(Ok(()), |fetched| fetched.clone().unwrap_or(Ok(())))
    }

    /// Returns the result of a fetch in flight.
    fn find(
        &self,
        fork: Option<ForkPoint>,
        keys: &[FactKey],
    ) -> Option<watch::Receiver<Option<Fetched>>> {
        let mut open = self.0.lock();
        // A task may still exist after its result. A client that joined it would get nothing new.
        open.retain(|fetch| {
            let result = fetch.result.upgrade();
            result.is_some_and(|result| result.borrow().is_none())
        });
        let has_all =
            |fetch: &&Fetch| fetch.fork == fork && keys.iter().all(|key| fetch.keys.contains(key));
        let fetch = open.iter().find(has_all)?;
        Some(fetch.result.upgrade()?.subscribe())
    }
}

#[cfg(test)]
mod tests;
