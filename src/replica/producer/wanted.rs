//! Passes the keys of facts that no client waits for from the producer to the task that fetches
//! them.

use futures::{StreamExt as _, channel::mpsc};
use parking_lot::Mutex;
use praline_chain::facts::FactKey;
use std::sync::Arc;

/// The number of lists that may wait. Newer ones replace older ones, whose facts are requested with
/// a later block.
const LISTS_MAX: usize = 1024;

/// A list for each transaction, so that a value that cannot be read holds up no other one.
type Lists = Arc<Mutex<Vec<Vec<FactKey>>>>;

/// Adds lists of wanted facts.
#[derive(Debug)]
pub(super) struct Wants {
    lists: Lists,
    added: mpsc::Sender<()>,
}

/// Receives lists of wanted facts. A list stays until it is removed.
#[derive(Debug)]
pub(crate) struct WantedFacts {
    lists: Lists,
    added: mpsc::Receiver<()>,
}

pub(super) fn channel() -> (Wants, WantedFacts) {
    let (sender, added) = mpsc::channel(1);
    let lists = Lists::default();
    let wants = Wants {
        lists: lists.clone(),
        added: sender,
    };
    (wants, WantedFacts { lists, added })
}

impl Wants {
    /// Adds a list, unless it is queued already.
    pub(super) fn add(&mut self, keys: Vec<FactKey>) {
        let mut lists = self.lists.lock();
        if keys.is_empty() || lists.contains(&keys) {
            return;
        }
        if lists.len() == LISTS_MAX {
            lists.remove(0);
        }
        lists.push(keys);
        // A full channel already holds a wakeup for the receiver.
        let _ = self.added.try_send(());
    }
}

impl WantedFacts {
    /// Returns all lists, or waits for one. Returns `None` if no more lists can come.
    pub(crate) async fn all(&mut self) -> Option<Vec<Vec<FactKey>>> {
        while self.lists.lock().is_empty() {
            self.added.next().await?;
        }
        Some(self.lists.lock().clone())
    }

    /// Removes a list, because its facts are known.
    pub(crate) fn remove(&self, keys: &[FactKey]) {
        self.lists.lock().retain(|list| list != keys);
    }

    /// Moves a list behind the others, because its facts cannot be read.
    pub(crate) fn postpone(&self, keys: &[FactKey]) {
        self.lists.lock().sort_by_key(|list| list == keys);
    }

    /// Removes all lists, because no transaction needs them.
    pub(crate) fn clear(&self) {
        self.lists.lock().clear();
    }
}
