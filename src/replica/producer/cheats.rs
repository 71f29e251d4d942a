//! Proposes cheats, and the entries of a reset.

use super::{Producer, Submission, Submitted, refuse_unproposed};
use crate::log::versions;
use praline_chain::{
    Chain,
    command::{Answer, Body, Cheat, Command, Extension, Outcome, Write},
    state::StateRead as _,
};

impl Producer {
    pub(super) async fn cheat(&mut self, submission: Submission, cheat: Cheat) {
        if matches!(
            cheat,
            Cheat::SetTime { .. }
                | Cheat::IncreaseTime { .. }
                | Cheat::Revert { .. }
                | Cheat::SetBlockGasLimit { .. }
                | Cheat::SetNextBlockTimestamp { .. }
        ) {
            self.adopt_block_rules(&[]).await;
        }
        let Some(submission) = self.ready_for(submission, &cheat).await else {
            return;
        };
        let extension = self.extension_beside(&cheat).await;
        let Some(tip) = &self.tip else { return };
        let (chain, now_ms) = (tip.chain(), self.environment.now_ms());
        let room = chain.check_room_for(&cheat, &self.limits);
        let room = room.and_then(|()| match self.shared.branch {
            Some(_) => chain.check_kept(&cheat, &*self.shared.archive),
            None => Ok(()),
        });
        let (cheat, outcome) = match room.and_then(|()| chain.resolve_cheat(cheat, now_ms)) {
            Ok(settled) => settled,
            Err(rejection) => {
                submission.reply.send(Submitted::Rejected(rejection));
                return;
            }
        };
        let (automine, interval_ms) = (
            chain.settings().automine,
            chain.settings().interval_mining_ms,
        );
        let only_adds_automine = !automine && cheat == Cheat::SetMixedMining { interval_ms };
        if !only_adds_automine
            && matches!(
                cheat,
                Cheat::SetIntervalMining { .. } | Cheat::SetMixedMining { .. }
            )
        {
            // The new interval counts from now, and not from the last block.
            self.next_interval_ms = None;
        }
        let answer = Answer {
            request: submission.request,
            outcome,
            complete: true,
        };
        let (body, replies) = (Body::Cheat(cheat), vec![submission.reply]);
        self.propose_envelope(vec![answer], body, extension, Vec::new(), replies)
            .await;
    }

    /// Returns the extension for the first snapshot since all members can store snapshots apart.
    async fn extension_beside(&mut self, cheat: &Cheat) -> Option<Extension> {
        if !matches!(cheat, Cheat::Snapshot | Cheat::FurtherSnapshot)
            || self.tip_chain()?.appendix().separate_snapshots
        {
            return None;
        }
        let command = Command::Extension(Extension::SeparateSnapshots);
        let outdated = versions::outdated(&*self.log, &command).await;
        outdated.is_empty().then_some(Extension::SeparateSnapshots)
    }

    /// Resets the chain. That entry must have the same effect on all members and in all versions, so it restores the
    /// first settings. Further entries apply the cluster's settings, and the clock of `--timestamp`.
    pub(super) async fn reset(&mut self, mut submission: Submission) {
        let mut cheats = Vec::new();
        for cheat in self.shared.policy.after_reset() {
            let command = Write::Cheat(cheat.clone()).into();
            if versions::outdated(&*self.log, &command).await.is_empty() {
                cheats.push(cheat);
            }
        }
        let Some(chain) = self.tip_chain() else {
            return;
        };
        let (spec, request) = (chain.configured_spec(), submission.request);
        if spec.dev.clock_from_genesis {
            let (timestamp, now_ms) = (spec.genesis.timestamp, self.environment.now_ms());
            cheats.push(Cheat::SetTime { timestamp, now_ms });
        }
        // An earlier leader, with other cheats, may have committed the first entry.
        let has_begun = chain.sessions().get(&request).is_some();
        if !has_begun && cheats.is_empty() {
            return self.cheat(submission, Cheat::Reset).await;
        }
        let answers = |complete| {
            let outcome = Some(Outcome::Done);
            vec![Answer {
                request,
                outcome,
                complete,
            }]
        };
        if !has_begun {
            if !self.settle().await {
                return refuse_unproposed(vec![submission.reply]);
            }
            let body = Body::Cheat(Cheat::Reset);
            self.propose(answers(false), body, Vec::new(), Vec::new())
                .await;
        }
        submission.reply.has_begun = true;
        let last = cheats.pop();
        for cheat in cheats {
            let body = self.body_after_reset(cheat);
            self.propose(answers(false), body, Vec::new(), Vec::new())
                .await;
        }
        let body = last.map_or(Body::Admit(Vec::new()), |cheat| {
            self.body_after_reset(cheat)
        });
        self.propose(answers(true), body, Vec::new(), vec![submission.reply])
            .await;
    }

    /// Returns the body for a cheat that follows a reset. The body is empty if the chain refuses the cheat, or already
    /// has the account to fund: if an earlier leader began the reset, other writes may have come between.
    fn body_after_reset(&self, cheat: Cheat) -> Body {
        let is_due = |chain: &Chain| match &cheat {
            Cheat::SetBalance { address, .. } => {
                matches!(chain.state().account(*address), Ok(None))
            }
            _ => chain.check_cheat(&cheat).is_ok(),
        };
        if self.tip_chain().is_some_and(is_due) {
            Body::Cheat(cheat)
        } else {
            Body::Admit(Vec::new())
        }
    }
}
