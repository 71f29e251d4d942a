//! Connects the chaos URLs of this node to their chain; see [`praline_chain::chaos`].
//!
//! *Invariant.* A URL changes the chain only while its node says that it lives, so nothing outlasts a crash or a restart.

use parking_lot::Mutex;
use praline_chain::chaos::ChaosStep;
use std::{
    collections::BTreeMap,
    sync::{Arc, Weak},
};

/// A chaos URL, as its chain sees it. Neither method may block.
pub trait ChaosUrl: Send + Sync {
    /// Returns whether the URL may still change the chain.
    fn is_alive(&self) -> bool;
    /// Observes a step of any URL of the chain, before clients can see its effect.
    fn applied(&self, step: &ChaosStep);
}

/// The URLs that this node serves for a chain, by the numbers of their ids.
#[derive(Default)]
pub(crate) struct ChaosUrls(Mutex<BTreeMap<u64, Weak<dyn ChaosUrl>>>);

impl ChaosUrls {
    pub(crate) fn add(&self, number: u64, url: Weak<dyn ChaosUrl>) {
        let mut urls = self.0.lock();
        urls.retain(|_, url| url.strong_count() > 0);
        urls.insert(number, url);
    }

    /// Returns the numbers of the URLs that live.
    pub(crate) fn alive(&self) -> Vec<u64> {
        let alive = self.all().into_iter().filter(|(_, url)| url.is_alive());
        alive.map(|(number, _)| number).collect()
    }

    /// Passes a step to all URLs.
    pub(crate) fn applied(&self, step: &ChaosStep) {
        for (_, url) in self.all() {
            url.applied(step);
        }
    }

    fn all(&self) -> Vec<(u64, Arc<dyn ChaosUrl>)> {
        let urls = self.0.lock();
        let upgraded = urls.iter().map(|(number, url)| (*number, url.upgrade()));
        upgraded
            .filter_map(|(number, url)| Some((number, url?)))
            .collect()
    }
}
