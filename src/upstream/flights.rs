//! Lets parallel readers fetch each key once: the first one claims it, and the others wait for its result.

use alloy::primitives::{B256, keccak256};
use parking_lot::Mutex;
use praline_chain::facts::{FactKey, Facts};
use std::{
    collections::{BTreeSet, HashMap, hash_map::Entry},
    sync::Arc,
};
use tokio::sync::watch;

/// The longest list that others wait for. A reader of a few keys is faster by itself than behind a longer one.
const SHARED_KEYS_MAX: usize = 256;

type Landing = watch::Receiver<Option<Arc<Facts>>>;

/// The keys that are being fetched, by their block.
#[derive(Debug, Default)]
pub(crate) struct Flights(Mutex<HashMap<(B256, FactKey), Landing>>);

/// One reader's keys. If it is dropped without a result, the waiting readers fetch theirs by themselves.
#[derive(Debug)]
pub(crate) struct Flight<'a> {
    flights: &'a Flights,
    block: B256,
    keys: Vec<FactKey>,
    result: watch::Sender<Option<Arc<Facts>>>,
}

/// The keys that a reader gets from other flights.
#[derive(Debug, Default)]
pub(crate) struct Awaited(Vec<(Landing, BTreeSet<FactKey>)>);

impl Flights {
    pub(crate) fn begin(&self, block: B256) -> Flight<'_> {
        Flight {
            flights: self,
            block,
            keys: Vec::new(),
            result: watch::Sender::default(),
        }
    }
}

impl Flight<'_> {
    /// Returns the keys that this reader must fetch, and those that others are fetching.
    pub(crate) fn claim(&mut self, mut keys: Vec<FactKey>) -> (Vec<FactKey>, Awaited) {
        let (mut flying, mut awaited) = (self.flights.0.lock(), Awaited::default());
        let is_shared = keys.len() <= SHARED_KEYS_MAX;
        keys.retain(|key| match flying.entry((self.block, *key)) {
            Entry::Occupied(other) => {
                awaited.add(other.get(), *key);
                false
            }
            Entry::Vacant(free) => {
                if is_shared {
                    free.insert(self.result.subscribe());
                    self.keys.push(*key);
                }
                true
            }
        });
        (keys, awaited)
    }

    pub(crate) fn land(self, facts: Facts) {
        self.result.send_replace(Some(Arc::new(facts)));
    }
}

impl Drop for Flight<'_> {
    fn drop(&mut self) {
        let mut flying = self.flights.0.lock();
        for key in &self.keys {
            flying.remove(&(self.block, *key));
        }
    }
}

impl Awaited {
    fn add(&mut self, landing: &Landing, key: FactKey) {
        match self
            .0
            .iter_mut()
            .find(|(known, _)| known.same_channel(landing))
        {
            Some((_, keys)) => drop(keys.insert(key)),
            None => self.0.push((landing.clone(), [key].into())),
        }
    }

    pub(crate) fn keys(&self) -> Vec<FactKey> {
        self.0.iter().flat_map(|(_, keys)| keys).copied().collect()
    }

    /// Adds the awaited values to `facts`, and returns the keys of the flights that have failed.
    pub(crate) async fn collect(self, facts: &mut Facts) -> Vec<FactKey> {
        let mut missed = Vec::new();
        for (mut landing, keys) in self.0 {
            match landing
                .wait_for(Option::is_some)
                .await
                .ok()
                .and_then(|landed| landed.clone())
            {
                Some(landed) => facts.extend(selected(&landed, &keys)),
                None => missed.extend(keys),
            }
        }
        missed
    }
}

/// Returns the facts of some keys.
pub(crate) fn selected(facts: &Facts, keys: &BTreeSet<FactKey>) -> Facts {
    let mut facts = facts.clone();
    facts
        .accounts
        .retain(|(address, _)| keys.contains(&FactKey::Account(*address)));
    facts
        .slots
        .retain(|(address, slot, _)| keys.contains(&FactKey::Slot(*address, *slot)));
    facts
        .block_hashes
        .retain(|(number, _)| keys.contains(&FactKey::BlockHash(*number)));
    let codes: BTreeSet<_> = facts
        .accounts
        .iter()
        .filter_map(|(_, account)| Some(account.as_ref()?.code_hash))
        .collect();
    facts
        .codes
        .retain(|code| !codes.is_empty() && codes.contains(&keccak256(code)));
    facts
}
