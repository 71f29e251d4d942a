//! Takes the steps of an intent, or of a command with rules. Each step is a task of its own.

use super::block_rules::adopt_block_rules;
use super::{Decision, Leader, Proposal, Refusal, Task, task_for};
use crate::shared::is_mined;
use praline_chain::{
    Chain,
    command::{Command, Moment, Outcome, Rule, Step},
    memo::part_of,
    session::Session,
};
use praline_types::RequestId;
use std::sync::Arc;

pub(super) struct Steps {
    request: RequestId,
    command: Arc<Command>,
    /// The outcomes of the finished steps, some of which an earlier leader may have taken.
    earlier: Vec<Session>,
    current: Option<Box<dyn Task>>,
    is_last: bool,
    /// The outcome that a rule puts in place of the last step's own.
    outcome: Option<Outcome>,
}

impl Steps {
    pub(super) fn new(request: RequestId, command: Arc<Command>) -> Self {
        Self {
            request,
            command,
            earlier: Vec::new(),
            current: None,
            is_last: false,
            outcome: None,
        }
    }

    fn next_step(&mut self, leader: &mut Leader<'_>) -> Result<Step, Refusal> {
        let rules = self.command.rules();
        if !rules.is_empty() {
            adopt_block_rules(leader, &[])?;
        }
        if rules
            .iter()
            .any(|rule| matches!(rule, Rule::UnlessMined(_)))
        {
            leader.history()?;
        }

        while let Some(step) = finished_step(leader.chain, self.request, self.earlier.len()) {
            self.earlier.push(step.clone());
        }
        let shared = &leader.node.shared;
        Ok(self.command.next_step(Moment {
            chain: leader.chain,
            now_ms: leader.now_ms(),
            request: Some(self.request),
            earlier: &self.earlier,
            is_mined: &|hash| is_mined(shared.head(), &shared.archive, hash),
        })?)
    }
}

impl Task for Steps {
    fn next(&mut self, leader: &mut Leader<'_>) -> Result<Decision, Refusal> {
        if let Some(current) = &mut self.current {
            match current.next(leader)? {
                Decision::Propose(mut proposal) => {
                    if self.outcome.is_some()
                        && let [answer] = &mut *proposal.answers
                        && answer.complete
                    {
                        answer.outcome.clone_from(&self.outcome);
                    }
                    return Ok(Decision::Propose(proposal));
                }
                Decision::Refuse(_, refusal) => return Err(refusal),
                Decision::Done => self.current = None,
            }
            if !self.is_last
                && finished_step(leader.chain, self.request, self.earlier.len()).is_none()
            {
                // The sender repeats the request, which then continues at this step.
                return Err(Refusal::Unavailable);
            }
        }
        if self.is_last {
            return Ok(Decision::Done);
        }

        let (id, command) = match self.next_step(leader)? {
            Step::Partial(command) => (part_of(self.request, self.earlier.len()), command),
            Step::Last(command, outcome) => {
                self.is_last = true;
                self.outcome = outcome;
                (self.request, command)
            }
            Step::Done(outcome) => {
                self.is_last = true;
                let proposal = Proposal::empty().completing(self.request, Some(outcome));
                return Ok(Decision::Propose(proposal));
            }
        };
        self.current = Some(task_for(id, self.request, Arc::new(command)));
        self.next(leader)
    }
}

/// Returns the outcome of a step that needs no further work. Interrupted blocks after the first
/// step are not continued, because the next step counts anew how many are needed.
fn finished_step(chain: &Chain, request: RequestId, index: usize) -> Option<&Session> {
    let step = chain.sessions().get(&part_of(request, index))?;
    (step.complete || (index > 0 && matches!(step.outcome, Outcome::Mined { .. }))).then_some(step)
}
