//! Refuses a write that panics. A node retries a write until it gets a response, so a panic that stopped the leader
//! would stop one leader after the other.
//!
//! The chain is a value that only whole entries replace, so a panic leaves nothing half done. It drops the write's
//! reply, and the next attempt is refused. Transactions that were processed together are each retried alone first.

use alloy::{consensus::Transaction as _, primitives::U256};
use praline_chain::{
    Rejection,
    command::{Cheat, Command, Write},
};
use praline_types::{
    RequestId,
    failpoint::{self, Failpoint},
};
use std::collections::HashMap;

/// The most requests that are recorded. A request that was dropped from the list panics once more.
const REQUESTS_MAX: usize = 65_536;

/// The requests whose processing has panicked, each with the panic's message if it was processed alone.
#[derive(Debug, Default)]
pub(super) struct Panics(HashMap<RequestId, Option<String>>);

impl Panics {
    /// Returns whether the request must be processed alone.
    pub(super) fn is_suspect(&self, request: &RequestId) -> bool {
        self.0.contains_key(request)
    }

    /// Returns the refusal of a request that has panicked by itself.
    pub(super) fn refusal(&self, request: &RequestId) -> Option<Rejection> {
        let message = self.0.get(request)?.as_ref()?;
        Some(Rejection::InvalidValue(format!(
            "the node panicked while it processed this write ({message}); this is a bug, please report it. If a pooled \
             transaction causes it, `anvil_dropAllTransactions` removes that"
        )))
    }

    /// Records the panic of a task with these requests.
    pub(super) fn record(&mut self, requests: &[RequestId], message: &str) {
        if self.0.len() + requests.len() > REQUESTS_MAX {
            self.0.clear();
        }
        let cause = (requests.len() == 1).then(|| message.to_owned());
        self.0
            .extend(requests.iter().map(|request| (*request, cause.clone())));
    }
}

pub(super) fn panic_at_failpoint(command: &Command) {
    if !failpoint::is_enabled(Failpoint::WritePanics) {
        return;
    }
    let wei = match command.as_write() {
        Some(Write::Transaction(transaction)) => transaction.envelope.value(),
        Some(Write::Cheat(Cheat::SetBalance { balance, .. })) => *balance,
        _ => U256::ZERO,
    };
    assert!(wei != U256::from(13), "a failpoint");
}
