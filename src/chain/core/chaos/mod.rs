//! Holds the faults of chaos URLs that change the chain: reorgs and delayed transactions.
//!
//! A new block draws its reorg, and may end a delay. The chain then has [`Due`] work, which the leader does before any
//! other write. All of it is replicated, so a new leader continues where the old one stopped.
//!
//! *Invariants.* A draw depends only on a URL's seed and the block's number. Each delayed transaction belongs to a URL
//! that the chain lists.

mod draw;
mod step;
#[cfg(test)]
mod tests;

pub use draw::{Draw, identity};
pub use step::{ChaosStep, Refusal};

use crate::Chain;
use praline_types::MemberId;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// Identifies a chaos URL in its cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct UrlId {
    /// The member that serves the URL.
    pub node: MemberId,
    /// A random number, which no later URL of that member repeats.
    pub number: u64,
}

/// The reorgs of a URL.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reorgs {
    seed: u64,
    /// The bits of the probability for each block.
    rate: u64,
    depth: u64,
}

impl Reorgs {
    /// Replaces `depth` blocks after a new block, with the probability `rate`.
    pub fn new(seed: u64, rate: f64, depth: u64) -> Self {
        let rate = rate.to_bits();
        Self { seed, rate, depth }
    }
}

/// A reorg that a block has drawn.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reorg {
    /// The URL whose seed has drawn it.
    pub url: UrlId,
    /// The number of blocks; fewer are replaced if the others are finalized.
    pub depth: u64,
    /// Whether each transaction moves to the block before its own, or to the one after it.
    pub earlier: bool,
}

/// The work that the newest block has left.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Due {
    /// Blocks are to be replaced.
    Reorg(Reorg),
    /// Delayed transactions are to enter the pool.
    Release,
    /// Automine is to mine them.
    Mining,
}

/// A URL that changes the chain.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Url {
    id: UrlId,
    reorgs: Reorgs,
    /// The number of next blocks that have a reorg, whatever they draw.
    ordered: u32,
    due: Option<Reorg>,
}

/// The chaos URLs of a chain. Their delayed transactions are in its pool.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct Chaos {
    /// In the order of their first entry, which is that of their reorgs after one block.
    urls: Arc<Vec<Url>>,
    is_mining: bool,
}

impl Chaos {
    pub(crate) fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    fn url(&self, id: UrlId) -> Option<&Url> {
        self.urls.iter().find(|url| url.id == id)
    }

    /// Changes a URL, and lists it if it is new.
    fn change(&mut self, id: UrlId, change: impl FnOnce(&mut Url)) {
        let urls = Arc::make_mut(&mut self.urls);
        if let Some(url) = urls.iter_mut().find(|url| url.id == id) {
            return change(url);
        }
        let mut url = Url {
            id,
            reorgs: Reorgs::default(),
            ordered: 0,
            due: None,
        };
        change(&mut url);
        urls.push(url);
    }

    /// Draws the reorgs after a new block.
    pub(crate) fn draw(&mut self, number: u64) {
        if self.urls.is_empty() {
            return;
        }
        let block = identity("block", &number.to_string());
        for url in Arc::make_mut(&mut self.urls) {
            let Reorgs { seed, rate, depth } = url.reorgs;
            let draw = Draw::new(seed, block, 0);
            if url.due.is_none() && (url.ordered > 0 || draw.hits("reorg", f64::from_bits(rate))) {
                url.ordered = url.ordered.saturating_sub(1);
                url.due = Some(Reorg {
                    url: url.id,
                    depth,
                    earlier: draw.hits("earlier", 0.5),
                });
            }
        }
    }
}

impl Chain {
    /// Returns the URLs that have reorgs or have delayed a transaction.
    pub fn chaos_urls(&self) -> impl Iterator<Item = UrlId> {
        self.appendix.chaos.urls.iter().map(|url| url.id)
    }

    /// Returns what must happen before the next write.
    pub fn due_chaos(&self) -> Option<Due> {
        let chaos = &self.appendix.chaos;
        let reorg = chaos.urls.iter().find_map(|url| url.due).map(Due::Reorg);
        reorg
            .or_else(|| (self.blocks_until_release() == 0).then_some(Due::Release))
            .or_else(|| chaos.is_mining.then_some(Due::Mining))
    }

    /// Returns the number of blocks that can follow the head without a reorg or a release before them.
    pub fn blocks_until_chaos(&self) -> u64 {
        match self.due_chaos() {
            Some(Due::Reorg(_)) => 0,
            _ => self.blocks_until_release(),
        }
    }

    fn blocks_until_release(&self) -> u64 {
        let first = self.pool.delayed().next();
        first.map_or(u64::MAX, |delayed| {
            delayed.due.saturating_sub(self.head.header.number)
        })
    }

    /// Drops the delayed transactions of URLs that have ended. A snapshot may still hold some.
    pub(crate) fn drop_orphans(&mut self) {
        let chaos = &self.appendix.chaos;
        self.pool
            .retain_delayed(|delayed| chaos.url(delayed.url).is_some());
    }
}
