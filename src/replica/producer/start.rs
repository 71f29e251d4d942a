//! Proposes what a member's start does once; see [`praline_chain::startup`].

use super::{Producer, Submission, Submitted, refuse_unproposed};
use praline_chain::{
    Rejection,
    command::{Body, StartStep, Write},
    startup::{Filling, taken},
};
use std::sync::Arc;

impl Producer {
    pub(super) async fn start_step(&mut self, submission: Submission, step: Arc<StartStep>) {
        // A claim may reset the chain, which needs its history.
        let is_settled = self.settle().await;
        let Some(chain) = self.tip_chain().filter(|_| is_settled) else {
            return refuse_unproposed(vec![submission.reply]);
        };
        match chain.check_start(&step, &submission.request) {
            Ok(()) => self.propose_one(submission, Body::Start(step)).await,
            Err(rejection) => submission.reply.send(Submitted::Rejected(rejection)),
        }
    }

    /// Refuses the fork or the dump of a start if it could remove other writes.
    pub(super) fn check_first_data(&self, submission: &Submission) -> Result<(), Rejection> {
        let newest = match submission.command.as_write() {
            Some(Write::Fork { only_new: true, .. }) => None,
            Some(Write::LoadFirst { newest, .. }) => *newest,
            _ => return Ok(()),
        };
        let is_allowed = self.tip_chain().is_none_or(|chain| {
            if chain.startup().filling == Filling::Unclaimed {
                // Members before version 0.2.0 make no claim.
                chain.sessions().newest() == newest
            } else {
                chain.is_claimed_by(&submission.request)
            }
        });
        is_allowed.then_some(()).ok_or_else(taken)
    }
}
