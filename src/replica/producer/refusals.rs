//! Responds to refused writes, and records the most recent ones.
//!
//! *Invariants.* A refused write never takes effect. A client's node retries a write when it loses the connection to
//! the leader, so the leader may read the retry first, refuse it, and then receive the first attempt. Therefore the
//! leader records refused writes. A write that lacks facts is not recorded: its node retries it with the facts.
//!
//! A refusal depends on all entries before it. So its response waits until those in flight are decided: if they are
//! lost, the next leader decides about the write again.

use crate::message::Submitted;
use futures::channel::oneshot;
use parking_lot::Mutex;
use praline_chain::Rejection;
use praline_types::RequestId;
use std::{
    collections::{HashMap, VecDeque},
    sync::Arc,
};

/// The number of refused writes that are kept.
const REFUSALS_MAX: usize = 4_096;

/// The refused writes of this leader. Clones share them.
#[derive(Clone, Debug, Default)]
pub(super) struct Refusals(Arc<Mutex<Inner>>);

#[derive(Debug, Default)]
struct Inner {
    reasons: HashMap<RequestId, Rejection>,
    /// The oldest one first.
    order: VecDeque<RequestId>,
    /// The number of entries that were proposed.
    proposed: u64,
    /// The number of the newest entry that is decided.
    decided: u64,
    waiting: Vec<Waiting>,
}

/// A response that waits for the entries before it.
#[derive(Debug)]
struct Waiting {
    /// The number of the last entry before it.
    after: u64,
    request: RequestId,
    rejection: Rejection,
    sender: oneshot::Sender<Submitted>,
    /// Whether earlier entries have done a part of the write.
    has_begun: bool,
    /// Whether this is the first refusal of the request, so that no client has seen one.
    is_new: bool,
}

impl Inner {
    /// Adds a refusal; returns whether it is new.
    fn remember(&mut self, request: RequestId, rejection: Rejection) -> bool {
        if self.order.len() >= REFUSALS_MAX
            && let Some(oldest) = self.order.pop_front()
        {
            self.reasons.remove(&oldest);
        }
        let is_new = self.reasons.insert(request, rejection).is_none();
        if is_new {
            self.order.push_back(request);
        }
        is_new
    }

    fn forget(&mut self, request: &RequestId) {
        if self.reasons.remove(request).is_some() {
            self.order.retain(|other| other != request);
        }
    }
}

impl Refusals {
    /// Responds to a refused write when the entries before it are decided.
    pub(super) fn refuse(
        &self,
        request: RequestId,
        rejection: Rejection,
        (sender, has_begun): (oneshot::Sender<Submitted>, bool),
    ) {
        let mut inner = self.0.lock();
        let is_new = inner.remember(request, rejection.clone());
        if inner.decided < inner.proposed {
            let after = inner.proposed;
            if inner.waiting.len() >= REFUSALS_MAX {
                // Their clients have disconnected.
                inner
                    .waiting
                    .retain(|waiting| !waiting.sender.is_canceled());
            }
            inner.waiting.push(Waiting {
                after,
                request,
                rejection,
                sender,
                has_begun,
                is_new,
            });
            return;
        }
        drop(inner);
        // The client may have disconnected.
        let _ = sender.send(Submitted::Rejected(rejection));
    }

    /// Returns why a write was refused, if it was.
    pub(super) fn get(&self, request: &RequestId) -> Option<Rejection> {
        self.0.lock().reasons.get(request).cloned()
    }

    /// Counts a proposed entry, and returns its number.
    pub(super) fn proposed(&self) -> u64 {
        let mut inner = self.0.lock();
        inner.proposed += 1;
        inner.proposed
    }

    /// Sends the responses that have waited for an entry. If the entry is lost, so are those after it.
    pub(super) fn decided(&self, entry: u64, is_applied: bool) {
        let mut inner = self.0.lock();
        inner.decided = inner.decided.max(entry);
        let is_ready = |waiting: &mut Waiting| {
            if is_applied {
                waiting.after <= entry
            } else {
                waiting.after >= entry
            }
        };
        let ready: Vec<_> = inner.waiting.extract_if(.., is_ready).collect();
        if !is_applied {
            for waiting in ready.iter().filter(|waiting| waiting.is_new) {
                inner.forget(&waiting.request);
            }
        }
        drop(inner);
        for Waiting {
            rejection,
            sender,
            has_begun,
            ..
        } in ready
        {
            let response = if is_applied {
                Submitted::Rejected(rejection)
            } else {
                Submitted::NotLeader {
                    leader: None,
                    may_happen: has_begun,
                }
            };
            let _ = sender.send(response);
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use super::*;

    fn refuse(refusals: &Refusals, number: u8) -> oneshot::Receiver<Submitted> {
        let (sender, response) = oneshot::channel();
        let request = RequestId([number; 16]);
        refusals.refuse(request, Rejection::ReplacementUnderpriced, (sender, false));
        response
    }

    #[test]
    fn a_refusal_waits_for_the_entries_before_it() {
        let refusals = Refusals::default();
        let at_once = refuse(&refusals, 0).try_recv().unwrap();
        assert!(matches!(at_once, Some(Submitted::Rejected(_))));
        let (first, second) = (refusals.proposed(), refusals.proposed());
        let mut kept = refuse(&refusals, 1);
        refusals.decided(first, true);
        assert!(kept.try_recv().unwrap().is_none());
        refusals.decided(second, true);
        assert!(matches!(
            kept.try_recv().unwrap(),
            Some(Submitted::Rejected(_))
        ));
        assert!(refusals.get(&RequestId([1; 16])).is_some());
    }

    #[test]
    fn a_refusal_after_a_lost_entry_is_discarded() {
        let refusals = Refusals::default();
        let entry = refusals.proposed();
        let mut lost = refuse(&refusals, 1);
        refusals.decided(entry, false);
        assert!(matches!(
            lost.try_recv().unwrap(),
            Some(Submitted::NotLeader {
                may_happen: false,
                ..
            })
        ));
        assert!(refusals.get(&RequestId([1; 16])).is_none());
    }
}
