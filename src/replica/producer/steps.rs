//! Takes the steps of an intent, or of a command with rules, with no other write in between.

use super::{Producer, Submission, Submitted, refuse_without_leader};
use crate::shared::is_mined;
use praline_chain::{
    Chain,
    command::{Body, Moment, Outcome, Rule, Step},
    memo::part_of,
    session::Session,
};
use praline_types::RequestId;
use std::sync::Arc;

impl Producer {
    pub(super) async fn take_steps(&mut self, mut submission: Submission) {
        let (command, request) = (Arc::clone(&submission.command), submission.request);
        if !command.rules().is_empty() {
            self.adopt_block_rules(&[]).await;
        }
        let reads_archive = command
            .rules()
            .iter()
            .any(|rule| matches!(rule, Rule::UnlessMined(_)));
        if reads_archive && !self.settle().await {
            return refuse_without_leader(vec![submission.reply], false);
        }
        let mut earlier = Vec::new();
        while let Some(chain) = self.tip_chain() {
            while let Some(step) = finished_step(chain, request, earlier.len()) {
                earlier.push(step.clone());
            }
            submission.reply.has_begun |= chain.sessions().get(&part_of(request, 0)).is_some();
            let step = command.next_step(Moment {
                chain,
                now_ms: self.environment.now_ms(),
                request: Some(request),
                earlier: &earlier,
                is_mined: &|hash| is_mined(self.shared.head(), &self.shared.archive, hash),
            });
            let partial = match step {
                Err(rejection) => return submission.reply.send(Submitted::Rejected(rejection)),
                Ok(Step::Done(outcome)) => {
                    submission.reply.outcome = Some(outcome);
                    return self.propose_one(submission, Body::Admit(Vec::new())).await;
                }
                Ok(Step::Last(last, outcome)) => {
                    (submission.command, submission.reply.outcome) = (Arc::new(last), outcome);
                    return Box::pin(self.process_plain(submission)).await;
                }
                Ok(Step::Partial(partial)) => partial,
            };
            let id = part_of(request, earlier.len());
            let (part, mut response) = submission.part(id, partial);
            Box::pin(self.process_plain(part)).await;
            if self
                .tip_chain()
                .is_none_or(|chain| chain.sessions().outcome(&id).is_none())
            {
                // A refusal arrives once the entries before it are decided.
                self.settle().await;
                if let Ok(Some(refusal @ Submitted::Rejected(_))) = response.try_recv() {
                    return submission.reply.send(refusal);
                }
                break;
            }
        }
        // The sender repeats the request, which then continues at this step.
        refuse_without_leader(vec![submission.reply], true);
    }
}

/// Returns the outcome of a step that needs no further work. Interrupted blocks after the first
/// step are not continued, because the next step counts anew how many are needed.
fn finished_step(chain: &Chain, request: RequestId, index: usize) -> Option<&Session> {
    let step = chain.sessions().get(&part_of(request, index))?;
    (step.complete || (index > 0 && matches!(step.outcome, Outcome::Mined { .. }))).then_some(step)
}
