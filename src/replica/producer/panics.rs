//! Refuses a write that panics. A node retries a write until it gets a response, so a panic that stopped the leader
//! would stop one leader after the other.
//!
//! The chain is a value that only whole entries replace, so a panic leaves nothing half done. It drops the write's
//! reply, and the next attempt is refused. Transactions that were processed together are each retried alone first.

use super::{Producer, Submission};
use alloy::{consensus::Transaction as _, primitives::U256};
use futures::FutureExt as _;
use praline_chain::{
    Rejection,
    command::{Cheat, Command, Write},
};
use praline_types::{
    RequestId,
    failpoint::{self, Failpoint},
    task::panic_message,
};
use std::{any::Any, collections::HashMap, panic::AssertUnwindSafe};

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
}

impl Producer {
    /// Processes transactions together.
    pub(super) async fn guarded_group(&mut self, group: Vec<Submission>) {
        self.finish_chaos().await;
        let group = group.into_iter();
        let group: Vec<_> = group
            .filter_map(|submission| {
                self.unless_held(submission)
                    .and_then(|submission| self.behind_chaos(submission))
            })
            .collect();
        let requests: Vec<RequestId> = group.iter().map(|submission| submission.request).collect();
        self.retries.acting.clone_from(&requests);
        let work = async {
            for submission in &group {
                panic_at_failpoint(&submission.command);
            }
            self.transactions(group).await;
        };
        let result = AssertUnwindSafe(work).catch_unwind().await;
        self.recover(&requests, result);
    }

    /// Processes a write by itself.
    pub(super) async fn guarded_single(&mut self, submission: Submission) {
        self.finish_chaos().await;
        let Some(submission) = self
            .unless_held(submission)
            .and_then(|submission| self.behind_chaos(submission))
        else {
            return;
        };
        let request = submission.request;
        if super::retries::can_move_keys(&submission.command) {
            self.retries.acting.push(request);
        }
        let work = async {
            panic_at_failpoint(&submission.command);
            self.process_single(submission).await;
        };
        let result = AssertUnwindSafe(work).catch_unwind().await;
        self.recover(&[request], result);
    }

    /// Ends the work on these requests, and records its panic if there was one.
    pub(super) fn recover(
        &mut self,
        requests: &[RequestId],
        result: Result<(), Box<dyn Any + Send>>,
    ) {
        self.retries.acting.clear();
        let Err(panic) = result else { return };
        let message = panic_message(panic.as_ref());
        tracing::error!(%message, "the block producer panicked, and continues");
        // These refusals may depend on a write that did not happen, so their requests are sent again.
        self.refused.clear();
        let Panics(panics) = &mut self.panics;
        if panics.len() + requests.len() > REQUESTS_MAX {
            panics.clear();
        }
        let cause = (requests.len() == 1).then(|| message.to_string());
        panics.extend(requests.iter().map(|request| (*request, cause.clone())));
    }
}

fn panic_at_failpoint(command: &Command) {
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
