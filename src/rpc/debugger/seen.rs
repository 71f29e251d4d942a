//! Matches the transactions that clients sent to this node with those that the chain reports. Either may come first.

use alloy::primitives::{B256, map::B256Set};
use parking_lot::Mutex;
use std::collections::VecDeque;

/// The number of stored hashes of each kind.
const HASHES_MAX: usize = 4_096;

/// The transactions that were sent here, and those that the chain reported.
#[derive(Debug, Default)]
pub(crate) struct SeenTransactions(Mutex<Seen>);

#[derive(Debug, Default)]
struct Seen {
    sent: Newest,
    reported: Newest,
}

/// The newest hashes.
#[derive(Debug, Default)]
struct Newest {
    order: VecDeque<B256>,
    hashes: B256Set,
}

impl Newest {
    fn insert(&mut self, hash: B256) {
        if self.hashes.insert(hash) {
            self.order.push_back(hash);
            if self.order.len() > HASHES_MAX
                && let Some(oldest) = self.order.pop_front()
            {
                self.hashes.remove(&oldest);
            }
        }
    }
}

impl SeenTransactions {
    /// Records a sent transaction; returns whether the chain has reported it.
    pub(crate) fn sent(&self, hash: B256) -> bool {
        let mut seen = self.0.lock();
        seen.sent.insert(hash);
        seen.reported.hashes.contains(&hash)
    }

    /// Records a reported transaction; returns whether it was sent here.
    pub(crate) fn reported(&self, hash: B256) -> bool {
        let mut seen = self.0.lock();
        seen.reported.insert(hash);
        seen.sent.hashes.contains(&hash)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_orders_meet_and_the_oldest_are_forgotten() {
        let seen = SeenTransactions::default();
        let [early, late, lone] = [1, 2, 3].map(B256::repeat_byte);
        assert!(!seen.sent(early) && seen.reported(early));
        assert!(!seen.reported(late) && seen.sent(late));
        assert!(!seen.sent(lone));
        for number in 0..HASHES_MAX as u64 {
            seen.sent(B256::from(alloy::primitives::U256::from(number + 1000)));
        }
        assert!(!seen.reported(lone), "forgotten");
    }
}
