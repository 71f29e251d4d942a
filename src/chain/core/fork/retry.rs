//! Gives the attempts of one request the same input. Otherwise a key that depends on the time, or
//! on other clients' writes, would be another one after each fetch.

use crate::Chain;
use parking_lot::Mutex;
use std::sync::Arc;

/// The chain and the time on which a request is repeated until it lacks no facts.
#[derive(Clone, Debug, Default)]
pub struct RetryInput(Arc<Mutex<Option<ChainAtTime>>>);

type ChainAtTime = (Arc<Chain>, u64);

impl RetryInput {
    /// Returns the chain and the time of the first call, with the facts that `head` has got since.
    pub fn chain(&self, head: Arc<Chain>, now_ms: u64) -> (Arc<Chain>, u64) {
        let mut input = self.0.lock();
        let earlier = input
            .take()
            .and_then(|(chain, ms)| Some((Arc::new(chain.informed_by(&head)?), ms)));
        input.insert(earlier.unwrap_or((head, now_ms))).clone()
    }

    /// Returns the time of the first call of [`Self::chain`].
    pub fn now_ms(&self) -> Option<u64> {
        self.0.lock().as_ref().map(|(_, ms)| *ms)
    }
}

impl Chain {
    /// Returns this chain with the facts of a later one, unless that is another fork, or none.
    pub fn informed_by(&self, later: &Self) -> Option<Self> {
        let is_same_fork = self.fork.as_ref()?.point() == later.fork.as_ref()?.point()
            && self.state.forked_at() == later.state.forked_at()
            && self.state.last_facts() <= later.state.last_facts();
        is_same_fork.then(|| {
            let mut chain = self.clone();
            chain.state = chain.state.informed_by(&later.state);
            chain.state.settle();
            chain
        })
    }
}
