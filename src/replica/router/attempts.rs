//! Tracks a node's attempts to send one write to a leader.

use parking_lot::Mutex;
use praline_chain::{
    RetryInput,
    session::{Anchor, Sessions},
};
use praline_types::RequestId;

/// The attempts of one write.
#[derive(Debug)]
pub(super) struct Attempts {
    /// The id that makes them one write.
    pub(super) request: RequestId,
    pub(super) estimate: EstimateRetry,
    state: Mutex<State>,
}

/// How the gas of a write is estimated again, after a fork has lacked facts.
#[derive(Clone, Debug, Default)]
pub(super) struct EstimateRetry {
    pub(super) input: Option<RetryInput>,
    /// Whether a fetch has failed, so that only the necessary facts may be missed.
    pub(super) skips_refinements: bool,
}

#[derive(Debug, Default)]
struct State {
    may_happen: bool,
    anchor: Anchor,
}

impl Attempts {
    pub(super) fn new(request: RequestId) -> Self {
        Self {
            request,
            estimate: EstimateRetry::default(),
            state: Mutex::default(),
        }
    }

    /// Returns whether an attempt without a response may have reached a leader, or may still reach one.
    pub(super) fn may_happen(&self) -> bool {
        self.state.lock().may_happen
    }

    pub(super) fn set_may_happen(&self, may_happen: bool) {
        self.state.lock().may_happen = may_happen;
    }

    /// Returns the anchor of the next attempt. The anchor follows this node's chain until an attempt may have taken
    /// effect, because the node may be far behind.
    pub(super) fn anchor(&self, applied: &Sessions) -> Anchor {
        let mut state = self.state.lock();
        if !state.may_happen {
            state.anchor = applied.anchor();
        }
        state.anchor
    }
}
