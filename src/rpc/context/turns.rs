//! Keeps the calls of a gateway's socket in their order, without running them one at a time.
//!
//! *Invariant.* Reads run beside reads, and sends beside sends, which they follow to the leader in
//! their order. Cheats that change different values of accounts run beside each other, too. Every
//! other call waits for all calls before it, and holds back those behind it.

use alloy::primitives::{Address, U256};
use futures::future::poll_fn;
use parking_lot::Mutex;
use praline_chain::command::{Cheat, Write};
use praline_types::{MemberId, Term};
use std::{
    collections::BTreeMap,
    sync::Arc,
    task::{Poll, Waker},
};

/// What an unfinished call is doing, as far as it concerns the calls behind it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Stage {
    Reading,
    /// It has a transaction that is not on its way to the leader yet.
    Preparing,
    /// Its transaction is on its way.
    Sent,
    /// It has a cheat for an account that is not on its way yet.
    Cheating,
    /// That cheat is on its way.
    CheatSent,
    Alone,
}

/// The facts about a transaction that decide whether another one can follow it at once.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Footprint {
    pub(crate) sender: Address,
    /// The fee cap and the tip that the client has chosen.
    pub(crate) fees: (Option<u128>, Option<u128>),
    pub(crate) max_cost: U256,
    pub(crate) runs_code: bool,
}

/// The value that a cheat changes: a slot of an account, or else its balance, nonce or code.
type Target = (Address, Option<U256>);

/// A leader with its term.
pub(crate) type Leadership = (Option<MemberId>, Term);

/// The unfinished calls of a socket.
#[derive(Debug, Default)]
pub(crate) struct Turns(Arc<Mutex<Queue>>);

#[derive(Debug, Default)]
struct Queue {
    places: BTreeMap<u64, Place>,
    /// The calls whose transactions are on their way.
    sent: BTreeMap<u64, Footprint>,
    /// The calls whose cheats are on their way.
    cheats: BTreeMap<u64, Target>,
    /// The last call that has sent its transaction or its cheat.
    last_sent: u64,
    /// The leader that the first of the transactions on their way was sent to.
    receiver: Leadership,
}

#[derive(Debug)]
struct Place {
    stage: Stage,
    /// The stages of earlier calls that let this one go on, if it is waiting.
    waiting: Option<(&'static [Stage], Waker)>,
}

/// The place of one call.
#[derive(Debug)]
pub(crate) struct Turn {
    queue: Arc<Mutex<Queue>>,
    call: u64,
    first_stage: Stage,
}

impl Turns {
    /// Adds a call behind the others, and waits until it may begin.
    pub(crate) async fn take(&self, call: u64, stage: Stage) -> Turn {
        let turn = Turn {
            queue: Arc::clone(&self.0),
            call,
            first_stage: stage,
        };
        turn.queue.lock().set(call, stage);
        turn.until_earlier_are(match stage {
            Stage::Reading => &[Stage::Reading],
            Stage::Preparing => &[Stage::Preparing, Stage::Sent],
            Stage::Cheating => &[Stage::CheatSent],
            _ => &[],
        })
        .await;
        turn
    }
}

impl Turn {
    /// Returns whether the call is a send that may run beside others.
    pub(crate) fn is_of_send(&self) -> bool {
        self.first_stage == Stage::Preparing
    }

    /// Waits until each earlier call has finished, or is in one of these stages.
    pub(crate) async fn until_earlier_are(&self, stages: &'static [Stage]) {
        poll_fn(|context| {
            let places = &mut self.queue.lock().places;
            let mut earlier = places.range(..self.call);
            let may_go_on = earlier.all(|(_, place)| stages.contains(&place.stage));
            match places.get_mut(&self.call) {
                Some(place) if !may_go_on => {
                    place.waiting = Some((stages, context.waker().clone()));
                    Poll::Pending
                }
                _ => Poll::Ready(()),
            }
        })
        .await;
    }

    /// Returns the socket's transactions that are on their way.
    pub(crate) fn sent(&self) -> Vec<Footprint> {
        self.queue.lock().sent.values().copied().collect()
    }

    /// Lets the next send follow this one, which is about to go to `leadership`.
    pub(crate) fn note_sent(&self, footprint: Footprint, leadership: Leadership) {
        let mut queue = self.queue.lock();
        if queue.sent.is_empty() {
            queue.receiver = leadership;
        }
        queue.sent.insert(self.call, footprint);
        queue.last_sent = self.call;
        queue.set(self.call, Stage::Sent);
    }

    /// Waits for the earlier cheats if one of them changes the same value as this call's write, and
    /// then lets the next cheat follow. The others commute with it, so a retry may reorder them.
    pub(crate) async fn pass_cheat(&self, write: Option<&Write>) {
        if self.first_stage != Stage::Cheating {
            return;
        }
        let Some(target) = write.and_then(target_of) else {
            return self.until_earlier_are(&[]).await;
        };
        let is_taken = self
            .queue
            .lock()
            .cheats
            .values()
            .any(|sent| *sent == target);
        self.until_earlier_are(if is_taken { &[] } else { &[Stage::CheatSent] })
            .await;

        let mut queue = self.queue.lock();
        queue.cheats.insert(self.call, target);
        queue.last_sent = self.call;
        queue.set(self.call, Stage::CheatSent);
    }

    /// Returns whether several transactions are on their way to a leader that has been replaced.
    /// If each of them found the new leader by itself, they could change their order.
    pub(crate) fn is_order_at_risk(&self, leadership: Leadership) -> bool {
        let queue = self.queue.lock();
        queue.receiver != leadership && queue.sent.len() > 1
    }

    /// Lets the later calls pass.
    pub(crate) fn end(&self) {
        let mut queue = self.queue.lock();
        queue.places.remove(&self.call);
        queue.sent.remove(&self.call);
        queue.cheats.remove(&self.call);
        queue.wake();
    }

    /// Holds the later calls back for good. Returns whether one of them has sent its write.
    pub(crate) fn block(&self) -> bool {
        let mut queue = self.queue.lock();
        queue.set(self.call, Stage::Alone);
        queue.last_sent > self.call
    }
}

fn target_of(write: &Write) -> Option<Target> {
    let Write::Cheat(cheat) = write else {
        return None;
    };
    match cheat {
        Cheat::SetStorageAt { address, slot, .. } => Some((*address, Some(*slot))),
        Cheat::SetBalance { address, .. }
        | Cheat::AddBalance { address, .. }
        | Cheat::SetNonce { address, .. }
        | Cheat::SetCode { address, .. } => Some((*address, None)),
        _ => None,
    }
}

impl Queue {
    fn set(&mut self, call: u64, stage: Stage) {
        let waiting = None;
        if self.places.insert(call, Place { stage, waiting }).is_some() {
            self.wake();
        }
    }

    fn wake(&mut self) {
        let mut earlier = Vec::new();
        for place in self.places.values_mut() {
            let due = place
                .waiting
                .take_if(|(stages, _)| earlier.iter().all(|stage| stages.contains(stage)));
            if let Some((_, waker)) = due {
                waker.wake();
            }
            if !earlier.contains(&place.stage) {
                earlier.push(place.stage);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use super::*;
    use futures::FutureExt as _;

    #[test]
    fn a_cheat_waits_only_for_cheats_of_the_same_value_and_holds_back_other_calls() {
        let turns = Turns::default();
        let begin = |call, stage| turns.take(call, stage).now_or_never();
        let passes = |turn: &Turn, slot: u64| {
            let write = Write::Cheat(Cheat::SetStorageAt {
                address: Address::ZERO,
                slot: U256::from(slot),
                value: U256::ONE,
            });
            turn.pass_cheat(Some(&write)).now_or_never().is_some()
        };

        let first = begin(1, Stage::Cheating).unwrap();
        assert!(passes(&first, 7));
        let second = begin(2, Stage::Cheating).unwrap();
        assert!(passes(&second, 8));
        let third = begin(3, Stage::Cheating).unwrap();
        assert!(!passes(&third, 7));
        first.end();
        second.end();
        assert!(passes(&third, 7));
        assert!(begin(4, Stage::Reading).is_none());
    }
}
