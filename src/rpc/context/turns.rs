//! Keeps the calls of a gateway's socket in their order, without running them one at a time.
//!
//! *Invariant.* Reads run beside reads, and sends beside sends, which they follow to the leader in
//! their order. Every other call waits for all calls before it, and holds back those behind it.

use alloy::primitives::{Address, U256};
use futures::future::poll_fn;
use parking_lot::Mutex;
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
    /// The last call that has sent its transaction.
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
        queue.wake();
    }

    /// Holds the later calls back for good. Returns whether one of them has sent a transaction.
    pub(crate) fn block(&self) -> bool {
        let mut queue = self.queue.lock();
        queue.set(self.call, Stage::Alone);
        queue.last_sent > self.call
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
