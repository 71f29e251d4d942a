//! Bounds what a fork fetches on the strength of guesses.
//!
//! A run guesses zero for an unknown value and goes on, so that one round trip brings many values. But only its first
//! unknown key is certain to be needed: a loop that searches for a value other than zero runs until its gas ends.
//!
//! So a round fetches only the first keys. If the next run still reaches the key that came after them, their real
//! values have not changed its path. They then count as used, and the next round may fetch twice as many.
//!
//! A second run with other guesses shows the same without a round trip: the keys that both runs
//! reach do not depend on the guessed values, as in a loop over an array.

use super::FactKey;
use alloy::primitives::map::HashSet;

/// The number of guesses at which a run stops.
const GUESSES_MAX: usize = 4_096;
/// The number of keys in a round after many wrong guesses.
const ROUND_KEYS_MIN: usize = 4;
/// The most keys that a round takes because a second run has reached them.
const CONFIRMED_KEYS_MAX: usize = 1_024;

/// The unknown keys of a run, in the order of their first reads.
#[derive(Clone, Debug, Default)]
pub(crate) struct Guesses {
    order: Vec<FactKey>,
    seen: HashSet<FactKey>,
}

impl Guesses {
    /// Adds a key. Returns `false` if the run must stop instead.
    pub(crate) fn add(&mut self, key: FactKey) -> bool {
        let has_room = self.order.len() < GUESSES_MAX;
        if has_room && self.seen.insert(key) {
            self.order.push(key);
        }
        has_room
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.order.is_empty()
    }

    pub(crate) fn keys(&self) -> &[FactKey] {
        &self.order
    }

    pub(crate) fn truncate(&mut self, count: usize) {
        for key in self.order.drain(count.min(self.order.len())..) {
            self.seen.remove(&key);
        }
    }

    pub(crate) fn take(&mut self) -> Vec<FactKey> {
        self.seen.clear();
        std::mem::take(&mut self.order)
    }
}

/// Chooses the keys for each round of one request.
#[derive(Debug)]
pub struct Speculation {
    /// The number of keys that the request may need.
    limit: usize,
    /// The most keys in the next round.
    allowance: usize,
    /// The keys of the last round, and the first one that it has left out.
    last: (Vec<FactKey>, Option<FactKey>),
    /// The number of leading keys of the next round that a second run has reached, too.
    confirmed: usize,
    fetched: usize,
    /// The number of keys that have proved to be needed.
    needed: usize,
}

impl Speculation {
    /// The number of keys in a first round.
    pub const FIRST_KEYS: usize = 32;

    /// Begins a request that may need `limit` keys.
    pub fn new(limit: usize) -> Self {
        Self {
            limit,
            allowance: Self::FIRST_KEYS,
            last: (Vec::new(), None),
            confirmed: 0,
            fetched: 0,
            needed: 0,
        }
    }

    /// Returns whether a run has ended by itself, with more unknown keys than the next round takes.
    pub fn is_worth_comparing(&self, missing: &[FactKey]) -> bool {
        missing.len() > self.allowance && missing.len() < GUESSES_MAX
    }

    /// Lets the next round have the leading keys that a run with other guesses has read in the same
    /// order. Further reads between them show a loop that a real value may end, such as a swap's.
    pub fn compare(&mut self, missing: &[FactKey], with_other_guesses: &[FactKey]) {
        let pairs = missing.iter().zip(with_other_guesses);
        self.confirmed = pairs.take_while(|(key, other)| key == other).count();
    }

    /// Returns the keys to fetch, given the unknown keys of the newest run in order. `None`: the request needs more
    /// than its limit.
    pub fn next_round(&mut self, missing: &[FactKey]) -> Option<Vec<FactKey>> {
        self.judge_last_round(&missing.iter().copied().collect());
        self.needed += 1;
        // Wrong guesses do not fail a request, but as many as its limit end the guessing.
        let room = self.limit.checked_sub(self.needed)? + 1;
        let may_guess = self.fetched < self.needed.saturating_add(self.limit);
        let confirmed = std::mem::take(&mut self.confirmed).min(CONFIRMED_KEYS_MAX);
        let count = if may_guess {
            self.allowance.max(confirmed).min(room)
        } else {
            1
        };
        let keys: Vec<_> = missing.iter().take(count).copied().collect();
        self.last = (keys.clone(), missing.get(count).copied());
        Some(keys)
    }

    fn judge_last_round(&mut self, missing: &HashSet<FactKey>) {
        let (asked, left_out) = &self.last;
        let arrived = asked.iter().filter(|key| !missing.contains(*key)).count();
        self.fetched += arrived;
        match left_out {
            // The cache or another request has served a part of the round, which shows nothing.
            _ if arrived < asked.len() => {}
            Some(key) if missing.contains(key) => {
                self.needed += arrived - 1;
                self.allowance = (self.allowance * 2).min(GUESSES_MAX / 2);
            }
            Some(_) => {
                self.allowance = (self.allowance / 2).clamp(ROUND_KEYS_MIN, Self::FIRST_KEYS);
            }
            None => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    /// Runs searches that each end with their key number `length`, once that is known. Returns rounds and fetched keys.
    fn search(searches: u64, length: u64, limit: usize) -> Option<(usize, usize)> {
        let (mut speculation, mut known, mut rounds) =
            (Speculation::new(limit), BTreeSet::new(), 0);
        for start in (0..searches).map(|index| index << 32) {
            while !known.contains(&FactKey::BlockHash(start + length - 1)) {
                let mut guesses = Guesses::default();
                let mut unknown = (start..u64::MAX)
                    .map(FactKey::BlockHash)
                    .filter(|key| !known.contains(key));
                assert!(!unknown.all(|key| guesses.add(key)));
                known.extend(speculation.next_round(&guesses.take())?);
                rounds += 1;
            }
        }
        Some((rounds, known.len()))
    }

    #[test]
    fn a_search_fetches_in_proportion_to_what_it_reads() {
        assert_eq!(search(1, 3, 25_000), Some((1, 32)));
        assert_eq!(search(1, 200, 25_000), Some((3, 224)));
        assert_eq!(search(1, 10_000, 25_000), Some((10, 10_208)));
        assert_eq!(search(50, 3, 25_000), Some((50, 244)));
    }

    #[test]
    fn a_round_has_all_keys_that_do_not_depend_on_the_guesses() {
        let keys: Vec<_> = (0..200).map(FactKey::BlockHash).collect();
        for (reached, limit, expected) in [(200, 25_000, 200), (1, 25_000, 32), (200, 100, 100)] {
            let mut speculation = Speculation::new(limit);
            assert!(speculation.is_worth_comparing(&keys));
            speculation.compare(&keys, &keys[..reached]);
            assert_eq!(speculation.next_round(&keys).unwrap(), keys[..expected]);
        }
    }

    #[test]
    fn keys_between_which_the_second_run_reads_others_stay_guesses() {
        let all: Vec<_> = (0..400).map(FactKey::BlockHash).collect();
        let keys: Vec<_> = (0..400).step_by(2).map(FactKey::BlockHash).collect();
        let mut speculation = Speculation::new(25_000);
        speculation.compare(&keys, &all);
        assert_eq!(speculation.next_round(&keys).unwrap(), keys[..32]);
    }

    #[test]
    fn only_needed_keys_count_against_the_limit() {
        assert_eq!(search(1, 100, 100), Some((3, 100)));
        assert_eq!(search(1, 101, 100), None);
        assert_eq!(search(10, 1, 10), Some((10, 27)));
        assert_eq!(search(11, 1, 10), None);
    }
}
