//! Lets a client or a proxy repeat an HTTP request, also at another member.
//!
//! *Invariants.* Requests with the same `Idempotency-Key` and the same calls have one effect. A request gets the status that
//! asks for a repetition only if that cannot double an effect.

use super::{peers::encode, turns::Turn};
use alloy::primitives::{B256, Keccak256, map::B256Map};
use parking_lot::Mutex;
use praline_chain::{
    catalogue::CatalogueChange,
    command::{Cheat, Command, Extension, Outcome, WireCommand, Write},
    session::Sessions,
};
use praline_types::RequestId;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering::Relaxed};

/// One HTTP request, one batch, or one message of a gateway's socket, that may be repeated.
#[derive(Debug, Default)]
pub(crate) struct Attempt {
    key: Option<Vec<u8>>,
    /// How often the request has made each call so far.
    calls: Mutex<B256Map<u64>>,
    is_turned_away: AtomicBool,
    may_have_effect: AtomicBool,
    has_met_outage: AtomicBool,
    /// A gateway repeats the request after any outage, and not only in a partition.
    pub(crate) is_of_gateway: bool,
    /// Whether an earlier attempt may have passed a write on to the leader.
    pub(crate) is_repeat: bool,
    /// Its place among the calls of its socket.
    pub(crate) turn: Option<Turn>,
    subscriptions: Mutex<Vec<(String, Option<String>)>>,
}

impl Attempt {
    pub(crate) fn new(key: Option<&[u8]>) -> Self {
        Self {
            key: key.map(<[u8]>::to_vec),
            ..Self::default()
        }
    }

    pub(crate) fn of_gateway(key: Option<&[u8]>, is_repeat: bool, turn: Option<Turn>) -> Self {
        Self {
            is_of_gateway: true,
            is_repeat,
            turn,
            ..Self::new(key)
        }
    }

    /// Lets the later calls of its socket begin.
    pub(crate) fn end_turn(&self) {
        if let Some(turn) = &self.turn {
            turn.end();
        }
    }

    /// Records a subscription that has ended, or has begun with these parameters.
    pub(crate) fn note_subscription(&self, id: String, params: Option<String>) {
        self.subscriptions.lock().push((id, params));
    }

    pub(crate) fn take_subscriptions(&self) -> Vec<(String, Option<String>)> {
        std::mem::take(&mut self.subscriptions.lock())
    }

    pub(crate) fn has_key(&self) -> bool {
        self.key.is_some()
    }

    /// Records a call that has failed for lack of a majority, so that the others do not wait again.
    pub(crate) fn note_outage(&self) {
        self.has_met_outage.store(true, Relaxed);
    }

    pub(crate) fn has_met_outage(&self) -> bool {
        self.has_met_outage.load(Relaxed)
    }

    pub(crate) fn may_have_effect(&self) -> bool {
        self.may_have_effect.load(Relaxed)
    }

    /// Returns the key of one of its calls, by the call's id, method and parameters.
    pub(crate) fn key_of(&self, call: [&str; 3]) -> Option<CallKey> {
        let key = self.key.as_deref()?;
        let first = hash(call.map(str::as_bytes).into_iter().chain([key]));
        // A batch may have equal calls, and each has its own effect. The first one keeps the key that older members give it.
        let earlier = count(&self.calls, first);
        Some(CallKey {
            hash: if earlier == 0 {
                first
            } else {
                hash([&first[..], &earlier.to_be_bytes()])
            },
            ..CallKey::default()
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
#[derive(Debug, Default)]
pub(crate) struct CallKey {
    pub(crate) hash: B256,
    /// The number of its writes so far that are numbered in their order.
    numbered: AtomicU32,
    /// How often it has taken each of the other steps.
    steps: Mutex<B256Map<u64>>,
    /// The hash of the parts of a dump that it has loaded so far.
    loaded: Mutex<B256>,
}

impl CallKey {
    /// Returns the id of the call's next write. Facts need none, because adding them again changes nothing.
    pub(crate) fn id_of(&self, command: &Command) -> Option<RequestId> {
        // These ids must not change, because a retry may reach a member of another version.
        let numbered =
            |content: &[u8]| self.numbered_id(self.numbered.fetch_add(1, Relaxed), content);
        Some(match &command.clone().into_wire() {
            WireCommand::Write(Write::Facts(_)) => return None,
            // Another attempt may fill in other fees, or read another time.
            WireCommand::Write(
                Write::Transaction(_)
                | Write::Unsigned(_)
                | Write::Permitted { .. }
                | Write::Cheat(Cheat::SetTime { .. } | Cheat::UnlockAccount { .. }),
            )
            | WireCommand::Extension(Extension::Chaos(_)) => numbered(&[]),
            // A part builds on those before it, so it counts as done only if they are the same.
            WireCommand::Write(write @ Write::Load(_)) => {
                let mut loaded = self.loaded.lock();
                *loaded = hash([&loaded[..], &encode(write)]);
                self.id_of_step(&loaded[..])
            }
            WireCommand::Write(write @ (Write::Import(_) | Write::Fork { .. })) => {
                self.id_of_step(&encode(write))
            }
            WireCommand::Write(write) => numbered(&encode(write)),
            // Another chain may have the name by the next attempt.
            WireCommand::Extension(Extension::Catalogue(change))
                if matches!(**change, CatalogueChange::Delete(_)) =>
            {
                self.id_of_step(b"delete")
            }
            WireCommand::Extension(extension) => self.id_of_step(&encode(extension)),
        })
    }

    /// Returns the id of a step that does not depend on the steps before it, which another attempt may skip.
    pub(crate) fn id_of_step(&self, step: &[u8]) -> RequestId {
        let step = hash([&self.hash[..], step]);
        request_id([&step[..], &count(&self.steps, step).to_be_bytes()])
    }

    fn numbered_id(&self, number: u32, content: &[u8]) -> RequestId {
        request_id([&self.hash[..], &number.to_be_bytes(), content])
    }

    /// Returns the id that the call's next write gets if it is a transaction.
    pub(crate) fn id_of_next_transaction(&self) -> RequestId {
        self.numbered_id(self.numbered.load(Relaxed), &[])
    }

    /// Returns the hash of the call's next transaction, and skips its writes, if an earlier attempt has sent it.
    pub(crate) fn earlier_transaction(&self, sessions: &Sessions) -> Option<B256> {
        let Outcome::Transaction(hash) = sessions.outcome(&self.id_of_next_transaction())? else {
            return None;
        };
        self.numbered.fetch_add(1, Relaxed);
        Some(*hash)
    }

    /// Returns the place of the call's next memo for a purpose.
    pub(crate) fn memo(&self, purpose: &[u8]) -> Memo {
        let id = self.id_of_step(purpose);
        Memo {
            id,
            secret: hash([&b"mask"[..], &self.hash[..], &id.0]),
        }
    }
}

/// The place of a value that all attempts of a call share.
#[derive(derive_more::Debug)]
#[debug("Memo({id:?})")]
pub(crate) struct Memo {
    pub(crate) id: RequestId,
    secret: B256,
}

impl Memo {
    /// Masks or unmasks the value. It may be a token, which the log must not reveal to a reader who lacks the request's key.
    pub(crate) fn masked(&self, bytes: &[u8]) -> Vec<u8> {
        let mask = (0..u64::MAX).flat_map(|block| hash([&self.secret[..], &block.to_be_bytes()]).0);
        bytes
            .iter()
            .zip(mask)
            .map(|(byte, mask)| byte ^ mask)
            .collect()
    }
}

/// Counts an item, and returns how often it has occurred before.
fn count(counts: &Mutex<B256Map<u64>>, item: B256) -> u64 {
    *counts
        .lock()
        .entry(item)
        .and_modify(|count| *count += 1)
        .or_default()
}

fn request_id<'a>(parts: impl IntoIterator<Item = &'a [u8]>) -> RequestId {
    let hash = hash(parts);
    RequestId(std::array::from_fn(|index| hash[index]))
}

fn hash<'a>(parts: impl IntoIterator<Item = &'a [u8]>) -> B256 {
    let mut hasher = Keccak256::new();
    for part in parts {
        hasher.update((part.len() as u64).to_be_bytes());
        hasher.update(part);
    }
    hasher.finalize()
}
