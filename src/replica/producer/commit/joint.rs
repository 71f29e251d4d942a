//! Gathers the parts of a [joint entry](praline_chain::command::JointEntry).
//!
//! The main chain's producer sends each named chain an ordinary write. That chain's producer plans
//! and executes the entry as usual, but hands it back instead of proposing it, and then waits.
//!
//! *Invariant.* A named chain has no entry in flight when it plans its part, and proposes none
//! until the joint entry is decided or given up. So within one term, all parts fit their chains.

use super::Committer;
use crate::{
    message::Submitted,
    producer::{
        plan::Refusal,
        submission::{Gathered, Part, PartSender},
    },
};
use futures::{channel::oneshot, future::join_all};
use praline_chain::{
    Rejection,
    baseline::BaselineChange,
    command::{Entry, Extension, Outcome},
};
use praline_types::{
    Payload,
    failpoint::{self, Failpoint},
};

impl Committer {
    /// Asks named chains for their parts, and keeps them in the notes until the task ends.
    pub(super) async fn gather_parts(
        &mut self,
        change: BaselineChange,
        named: Vec<(u64, String)>,
    ) -> Result<(), Refusal> {
        let term = self.tip.as_ref().ok_or(Refusal::Unavailable)?.term;
        let shared = &self.node.shared;
        let environment = &*self.node.environment;
        let chains = shared.chains.as_ref().ok_or(Refusal::Unavailable)?;
        let asked = named.iter().map(async |(number, name)| {
            let opened = chains.submissions_of(shared, *number, environment).await;
            let (submissions, held) = opened.ok_or(Refusal::Busy)?;
            // The main chain recognizes a repeated request, so each attempt has new parts.
            let request = environment.request_id();
            let command = Extension::Baseline(change).into();
            match submissions.ask_for_part(request, command).await {
                Ok(part) if part.term == term => Ok(((*number, part), held)),
                Ok(_) => Err(Refusal::Unavailable),
                Err(response) => Err(refusal_by(name, response)),
            }
        });
        let answered: Result<Vec<_>, _> = join_all(asked).await.into_iter().collect();
        let (parts, held): (Vec<_>, Vec<_>) = answered?.into_iter().unzip();
        self.notes.gathered = Some(Gathered {
            term,
            parts,
            _awake: Box::new(held),
        });
        Ok(())
    }

    /// Lets the named chains go on, once the joint entry is decided.
    pub(super) async fn release_parts(&mut self) {
        if let Some(gathered) = self.notes.gathered.take() {
            self.wait_for_fewer_than(1).await;
            drop(gathered);
        }
    }

    /// Ends the request that an entry answers, if that is for a part, and returns where it goes.
    pub(super) fn take_part_sender(&mut self, entry: &Entry) -> Option<PartSender> {
        let request = entry.answers.first()?.request;
        let sender = self.requests.get_mut(&request)?.part.take()?;
        self.requests.remove(&request);
        Some(sender)
    }

    /// Gives the main chain's producer an entry that the tip has executed, and waits for its fate.
    pub(super) async fn hand_to_main(
        &mut self,
        entry: &Entry,
        payload: Payload,
        sender: PartSender,
    ) {
        let Some(tip) = &mut self.tip else {
            return;
        };
        let (pause, released) = oneshot::channel();
        let outcome = entry.answers.first().and_then(|it| it.outcome.as_ref());
        drop(sender.send(Part {
            term: tip.term,
            payload,
            has_effect: outcome == Some(&Outcome::Flag(true)),
            _pause: pause,
        }));
        if !failpoint::is_enabled(Failpoint::ChainMovesAfterItsPart) {
            let _ = released.await;
        }
        tip.settle(&self.node.shared.head());
        self.notes.drafts.note_entry(&entry.body, tip.chain());
    }
}

/// Returns what a named chain's refusal of its part means for the whole request.
fn refusal_by(name: &str, response: Submitted) -> Refusal {
    match response {
        // The chain fetches the facts for its due work by itself.
        Submitted::Rejected(Rejection::MissingFacts(_)) => Refusal::Busy,
        Submitted::Rejected(rejection) => {
            Rejection::InvalidValue(format!("{rejection}; this concerns the chain `{name}`")).into()
        }
        Submitted::Done | Submitted::NotLeader { .. } => Refusal::Unavailable,
    }
}
