//! Lets a proxy repeat an HTTP request at another member.
//!
//! *Invariants.* Requests with the same `Idempotency-Key` and the same calls have one effect. A request gets the status that
//! asks for a repetition only if that cannot double an effect.

use alloy::primitives::{B256, Keccak256, map::B256Map};
use parking_lot::Mutex;
use praline_types::RequestId;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering::Relaxed};

/// One HTTP request to a member of a cluster.
#[derive(Debug, Default)]
pub(crate) struct Attempt {
    key: Option<Vec<u8>>,
    /// How often the request has made each call so far.
    calls: Mutex<B256Map<u64>>,
    is_turned_away: AtomicBool,
    may_have_effect: AtomicBool,
}

impl Attempt {
    pub(crate) fn new(key: Option<&[u8]>) -> Self {
        Self {
            key: key.map(<[u8]>::to_vec),
            ..Self::default()
        }
    }

    /// Returns the key of one of its calls, by the call's id, method and parameters.
    pub(crate) fn key_of(&self, call: [&str; 3]) -> Option<CallKey> {
        let key = self.key.as_deref()?;
        let first = hash(call.map(str::as_bytes).into_iter().chain([key]));
        // A batch may have equal calls, and each has its own effect. The first one keeps the key that older members give it.
        let earlier = *self
            .calls
            .lock()
            .entry(first)
            .and_modify(|count| *count += 1)
            .or_default();
        Some(CallKey {
            hash: if earlier == 0 {
                first
            } else {
                hash([&first[..], &earlier.to_be_bytes()])
            },
            writes: AtomicU32::new(0),
        })
    }

    /// Records a call that has failed because this node is cut off.
    pub(crate) fn turn_away(&self) {
        self.is_turned_away.store(true, Relaxed);
    }

    /// Records a call that a repetition without a key would double.
    pub(crate) fn note_effect(&self) {
        self.may_have_effect.store(true, Relaxed);
    }

    pub(crate) fn asks_for_repetition(&self) -> bool {
        self.is_turned_away.load(Relaxed)
            && (self.key.is_some() || !self.may_have_effect.load(Relaxed))
    }
}

/// Names a call in all attempts.
#[derive(Debug)]
pub(crate) struct CallKey {
    pub(crate) hash: B256,
    writes: AtomicU32,
}

impl CallKey {
    /// Returns the id of the call's next write. Another `content` makes it another write.
    pub(crate) fn next_id(&self, content: &[u8]) -> RequestId {
        let number = self.writes.fetch_add(1, Relaxed).to_be_bytes();
        let hash = hash([&self.hash[..], &number, content]);
        RequestId(std::array::from_fn(|index| hash[index]))
    }
}

fn hash<'a>(parts: impl IntoIterator<Item = &'a [u8]>) -> B256 {
    let mut hasher = Keccak256::new();
    for part in parts {
        hasher.update((part.len() as u64).to_be_bytes());
        hasher.update(part);
    }
    hasher.finalize()
}
