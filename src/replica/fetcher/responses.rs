//! Caches responses of the upstream network about blocks up to the fork, which do not change any more.

use alloy::primitives::B256;
use parking_lot::{Mutex, MutexGuard};
use praline_types::memory::BUDGET;
use std::collections::{HashMap, VecDeque};

/// The size of all cached responses, bytes. The oldest are removed beyond it.
const BYTES_MAX: usize = 32 << 20;
/// The size of the largest cached response, bytes.
const RESPONSE_BYTES_MAX: usize = 4 << 20;

/// A method and its parameters.
type Key = (String, String);

/// The cached responses of one fork.
#[derive(Debug, Default)]
pub(crate) struct ResponseCache(Mutex<Entries>);

#[derive(Debug, Default)]
struct Entries {
    fork: B256,
    responses: HashMap<Key, String>,
    order: VecDeque<Key>,
    bytes: usize,
}

fn size(key: &Key, response: &str) -> usize {
    2 * (key.0.len() + key.1.len()) + response.len()
}

impl ResponseCache {
    /// Returns the entries of a fork. Those of another one are dropped.
    fn of(&self, fork: B256) -> MutexGuard<'_, Entries> {
        let mut entries = self.0.lock();
        if entries.fork != fork {
            *entries = Entries {
                fork,
                ..Entries::default()
            };
        }
        entries
    }

    pub(super) fn get(&self, fork: B256, key: &Key) -> Option<String> {
        self.of(fork).responses.get(key).cloned()
    }

    pub(super) fn insert(&self, fork: B256, key: Key, response: &str) {
        if response.len() > RESPONSE_BYTES_MAX {
            return;
        }
        let mut entries = self.of(fork);
        let bytes = size(&key, response);
        let known = entries.responses.insert(key.clone(), response.to_owned());
        if known.is_some() {
            return;
        }
        entries.order.push_back(key);
        entries.bytes += bytes;
        while entries.bytes > BUDGET.cache_bytes(BYTES_MAX)
            && let Some(oldest) = entries.order.pop_front()
        {
            if let Some(response) = entries.responses.remove(&oldest) {
                entries.bytes -= size(&oldest, &response);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key(number: usize) -> Key {
        ("eth_getBlockByNumber".to_owned(), number.to_string())
    }

    #[test]
    fn the_oldest_responses_are_evicted_and_another_fork_clears_the_cache() {
        let (responses, fork) = (ResponseCache::default(), B256::repeat_byte(1));
        let long = "x".repeat(RESPONSE_BYTES_MAX);
        for number in 0..9 {
            responses.insert(fork, key(number), &long);
        }
        assert_eq!(responses.get(fork, &key(1)), None);
        assert_eq!(responses.get(fork, &key(8)).as_ref(), Some(&long));
        assert!(responses.of(fork).bytes <= BYTES_MAX);
        responses.insert(fork, key(9), &format!("{long}x"));
        assert_eq!(responses.get(fork, &key(9)), None);
        let other = B256::repeat_byte(2);
        assert_eq!(responses.get(other, &key(8)), None);
        assert_eq!(responses.of(other).bytes, 0);
    }
}
