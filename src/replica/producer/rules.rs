//! Logs the rules of the next blocks, and warns when blocks run ahead of the clock.

use super::Producer;
use crate::log::versions;
use praline_chain::{
    BlockRules,
    command::{Body, Command, Extension},
    import::ImportedBlock,
};
use std::sync::{Arc, Once};

/// The pause between two questions for the versions of members, while one of them is older.
const PROBE_PAUSE_MS: u64 = 5_000;
/// The lead over the clock from which deadlines fail, in seconds.
const FAR_AHEAD: u64 = 60;

/// The newest block's number, and the seconds by which it is ahead of the clock.
#[derive(Clone, Copy, Debug)]
pub(super) struct Lead {
    number: u64,
    seconds: u64,
}

impl Producer {
    /// Proposes the rules that the next blocks need, unless the chain has them or a member does not understand them.
    pub(super) async fn adopt_block_rules(&mut self, imported: &[Arc<ImportedBlock>]) {
        let Some(chain) = self.tip_chain() else {
            return;
        };
        let wanted = chain.wanted_block_rules(imported);
        let rules =
            (wanted != chain.appendix().block_rules).then_some(Extension::SetBlockRules(wanted));
        let (mut habits, in_force) = (
            chain.unlogged_habits(imported),
            chain.spec().local().habits_in_force,
        );
        // A habit that a member lacks must not hold back those that it knows.
        if let Some(Extension::SetHabits(wanted)) = habits
            && !self.all_know(Extension::SetHabits(wanted)).await
        {
            let known = wanted.without_newest();
            habits = (known != in_force.without_newest()).then_some(Extension::SetHabits(known));
        }
        for extension in [rules, habits].into_iter().flatten() {
            if self.all_know(extension.clone()).await {
                let body = Body::Admit(Vec::new());
                self.propose_envelope(Vec::new(), body, Some(extension), Vec::new(), Vec::new())
                    .await;
            }
        }
    }

    /// Returns whether all members understand [`BlockRules`], and with them ranges of blocks in one second.
    pub(super) async fn all_know_block_rules(&mut self) -> bool {
        self.all_know(Extension::SetBlockRules(BlockRules::default()))
            .await
    }

    /// Returns whether all members understand an extension. After a "no", the members are not asked again for a while.
    pub(super) async fn all_know(&mut self, extension: Extension) -> bool {
        let command = Command::Extension(extension);
        let protocol = command.requirement().protocol();
        if protocol >= self.lacked_protocol && self.environment.monotonic_ms() < self.next_probe_ms
        {
            return false;
        }
        let all_know = versions::outdated(&*self.log, &command).await.is_empty();
        if !all_know {
            self.lacked_protocol = protocol;
            self.next_probe_ms = self.environment.monotonic_ms() + PROBE_PAUSE_MS;
        }
        all_know
    }

    pub(super) fn lead(&self) -> Option<Lead> {
        self.tip_chain().map(|chain| Lead {
            number: chain.head().header.number,
            seconds: chain.clock_lead(self.environment.now_ms()),
        })
    }

    /// Warns if the blocks since `before` have taken the chain far ahead of the clock, once in a process.
    pub(super) fn warn_of_lead(&self, before: Option<Lead>) {
        static WARNED: Once = Once::new();
        let has_mined = |before: &Lead| {
            self.tip_chain()
                .is_some_and(|chain| chain.head().header.number > before.number)
        };
        let Some((before, after)) = before
            .filter(has_mined)
            .and_then(|before| Some((before, self.lead()?)))
        else {
            return;
        };
        // A block gains a second at most. More comes from a clock that was set back, or from imported blocks.
        let reachable = (after.number.saturating_sub(before.number)).saturating_add(before.seconds);
        if before.seconds < FAR_AHEAD && (FAR_AHEAD..=reachable).contains(&after.seconds) {
            WARNED.call_once(|| {
                tracing::warn!(
                    "block {} is {} seconds ahead of the clock, because each block is a second after its parent; \
                     deadlines may fail. `--share-timestamps` lets blocks share a second",
                    after.number,
                    after.seconds
                );
            });
        }
    }
}
