//! Caches answers of the live network about blocks up to the fork, which do not change any more.

use alloy::primitives::B256;
use parking_lot::{Mutex, MutexGuard};
use std::collections::{HashMap, VecDeque};

/// The size of all cached answers, bytes. The oldest are removed beyond it.
const BYTES_MAX: usize = 32 << 20;
/// The size of the largest cached answer, bytes.
const ANSWER_BYTES_MAX: usize = 4 << 20;

/// A method and its parameters.
type Key = (String, String);

/// The cached answers of one fork.
#[derive(Debug, Default)]
pub(crate) struct Answers(Mutex<Entries>);

#[derive(Debug, Default)]
struct Entries {
    fork: B256,
    answers: HashMap<Key, String>,
    order: VecDeque<Key>,
    bytes: usize,
}

fn size(key: &Key, answer: &str) -> usize {
    2 * (key.0.len() + key.1.len()) + answer.len()
}

impl Answers {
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
        self.of(fork).answers.get(key).cloned()
    }

    pub(super) fn insert(&self, fork: B256, key: Key, answer: &str) {
        if answer.len() > ANSWER_BYTES_MAX {
            return;
        }
        let mut entries = self.of(fork);
        let bytes = size(&key, answer);
        let known = entries.answers.insert(key.clone(), answer.to_owned());
        if known.is_some() {
            return;
        }
        entries.order.push_back(key);
        entries.bytes += bytes;
        while entries.bytes > BYTES_MAX
            && let Some(oldest) = entries.order.pop_front()
        {
            if let Some(answer) = entries.answers.remove(&oldest) {
                entries.bytes -= size(&oldest, &answer);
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
    fn the_oldest_answers_are_evicted_and_another_fork_clears_the_cache() {
        let (answers, fork) = (Answers::default(), B256::repeat_byte(1));
        let long = "x".repeat(ANSWER_BYTES_MAX);
        for number in 0..9 {
            answers.insert(fork, key(number), &long);
        }
        assert_eq!(answers.get(fork, &key(1)), None);
        assert_eq!(answers.get(fork, &key(8)).as_ref(), Some(&long));
        assert!(answers.of(fork).bytes <= BYTES_MAX);
        answers.insert(fork, key(9), &format!("{long}x"));
        assert_eq!(answers.get(fork, &key(9)), None);
        let other = B256::repeat_byte(2);
        assert_eq!(answers.get(other, &key(8)), None);
        assert_eq!(answers.of(other).bytes, 0);
    }
}
