//! Proposes the entries that bound the chain's history, by the cluster's settings.

use super::Producer;
use crate::{contact::clocks::span_text, log::versions, shared::Shared};
use alloy::primitives::B256;
use futures::future::{BoxFuture, FutureExt as _, pending};
use praline_chain::{
    archive::UnusedCodes,
    command::{Body, Command, Extension},
    pruning::{KeepHistory, Window},
};
use praline_types::task::block_in_place;
use std::{collections::VecDeque, sync::Arc, time::Duration};

/// The time between two checks. The archive is written as often.
const CHECK_INTERVAL_MS: u64 = 1000;
/// The number of new blocks after which a check comes earlier.
const CHECK_BLOCKS: u64 = 1024;

/// The last time at which the chain was compared with the config.
#[derive(Debug, Default)]
pub(super) struct LastCheck {
    /// The head's hash; zero if the check must be repeated.
    hash: B256,
    number: u64,
    keep: KeepHistory,
    /// The time of the next check, on the monotonic clock.
    next_ms: u64,
    /// Whether the log has the warning about older members.
    has_warned: bool,
    codes: UnusedCodes,
    /// The head when this leader began to wait for a jump of time, and that moment by the monotonic clock.
    waiting: Option<(u64, u64)>,
    /// The age of the chain's outcomes at moments of the monotonic clock, about a second apart.
    outcomes: VecDeque<(u64, u64)>,
    /// The block up to which it has waited for all jumps.
    waited: u64,
}

/// The default of `--prune-wait`.
const WAIT_SECONDS: u64 = 86_400;

impl Producer {
    /// Returns the config, if this node leads a chain that is bounded and has changed since the last check.
    fn unchecked(&self) -> Option<KeepHistory> {
        let (head, keep) = (self.tip_chain()?.head(), self.shared.kept_history());
        let is_new = (head.hash, keep) != (self.pruning.hash, self.pruning.keep);
        (is_new && keep != KeepHistory::default()).then_some(keep)
    }

    /// Waits until the next check is due.
    pub(super) fn prune_timer(&self) -> BoxFuture<'static, ()> {
        if self.unchecked().is_none() {
            return pending().boxed();
        }
        let now_ms = self.environment.monotonic_ms();
        let left_ms = self.pruning.next_ms.saturating_sub(now_ms);
        self.environment.sleep(Duration::from_millis(left_ms))
    }

    /// Moves the chain's horizon if it has more history than the config asks for.
    pub(super) async fn prune_if_due(&mut self) {
        if self.pruning.keep.blocks.is_some() && self.pruning.keep != self.shared.kept_history() {
            *self.shared.pruning_warning.lock() = None;
        }
        let Some(keep) = self.unchecked() else { return };
        let (now_ms, applied) = (self.environment.monotonic_ms(), self.shared.head());
        let (head, last) = (applied.head(), &mut self.pruning);
        if now_ms < last.next_ms && head.header.number < last.number.saturating_add(CHECK_BLOCKS) {
            return;
        }
        (last.hash, last.number, last.keep) = (head.hash, head.header.number, keep);
        last.next_ms = now_ms.saturating_add(CHECK_INTERVAL_MS);
        let held = self.before_jumps(keep, now_ms);
        if self.due_pruning(held).is_some() && !self.prune(keep).await {
            self.pruning.hash = B256::ZERO;
        }
    }

    /// Returns what is kept if an age counts from the time before a recent jump, which may be a wrong clock's.
    fn before_jumps(&mut self, keep: KeepHistory, now_ms: u64) -> KeepHistory {
        let Some(Window::Seconds(window)) = keep.blocks else {
            return keep;
        };
        let (chain, last) = (self.shared.head(), &mut self.pruning);
        let (head, wait) = (
            &chain.head().header,
            keep.wait_seconds.unwrap_or(WAIT_SECONDS),
        );
        // A chain that is seldom used has too few blocks to show that the time has passed.
        if let Some((number, _)) = last
            .waiting
            .take_if(|(_, since)| (now_ms - *since) / 1000 >= wait)
        {
            last.waited = number;
        }
        last.waited = last.waited.min(head.number);
        let jump =
            block_in_place(|| chain.recent_jump(last.waited, window, wait, &*self.shared.archive));
        let mut held = keep;
        let mut warning = None;
        match jump {
            Ok(None) => last.waiting = None,
            Ok(Some(jump)) => {
                last.waiting.get_or_insert((head.number, now_ms));
                held.blocks = Some(Window::Seconds(
                    window.saturating_add(head.timestamp.saturating_sub(jump.from)),
                ));
                let name = self.shared.policy.chain_name();
                let name = name.map(|name| format!("`{name}`: ")).unwrap_or_default();
                warning = Some(format!(
                    "{name}the chain's time jumps by {} at block {}, so pruning by age waits for {} (`--prune-wait`). If the time is wrong, \
                     restart a member with `--keep-history all`, and take a backup",
                    span_text(jump.seconds),
                    jump.block,
                    span_text(wait)
                ));
            }
            Err(error) => {
                tracing::error!(%error, "cannot search the history for jumps of time");
                held.blocks = None;
            }
        }
        let is_known = warning.is_some() && *self.shared.pruning_warning.lock() == warning;
        if !is_known {
            let warning = warning.filter(|_| self.due_pruning(keep) != self.due_pruning(held));
            if let Some(warning) = &warning {
                tracing::warn!("{warning}");
            }
            *self.shared.pruning_warning.lock() = warning;
        }
        held
    }

    /// Returns the entry that the applied chain needs.
    fn due_pruning(&self, keep: KeepHistory) -> Option<Extension> {
        let (chain, history) = (self.shared.head(), &*self.shared.archive);
        let due = block_in_place(|| chain.due_pruning(keep, history));
        due.inspect_err(|error| tracing::error!(%error, "cannot find the history to prune"))
            .ok()?
    }

    /// Proposes the entries, and returns whether that was possible.
    async fn prune(&mut self, keep: KeepHistory) -> bool {
        // One entry is for blocks and states, and one for transactions.
        for _ in 0..2 {
            if !self.may_clean_up().await {
                return false;
            }
            // The wait above may have applied a block whose time jumps.
            let held = self.before_jumps(keep, self.environment.monotonic_ms());
            let Some(extension) = self.due_pruning(held) else {
                break;
            };
            if !self.clean_up(extension).await {
                if !std::mem::replace(&mut self.pruning.has_warned, true) {
                    tracing::warn!(
                        "some history is not pruned while a member runs an older version"
                    );
                }
                return false;
            }
            if keep.transactions.is_none() {
                break;
            }
        }
        true
    }

    /// Frees the codes that no kept state has. A branch counts them instead, and ends.
    pub(super) async fn free_codes_if_due(&mut self) {
        let archive = Arc::clone(&self.shared.archive);
        let is_due = self.tip_chain().is_some() && self.pruning.codes.is_due(&archive);
        if !is_due || self.shared.branch.is_some() || !self.may_clean_up().await {
            return;
        }
        let (chain, codes) = (self.shared.head(), &mut self.pruning.codes);
        match block_in_place(|| codes.search(&archive, chain.state(), chain.version())) {
            Ok(unused) if unused.is_empty() => {}
            Ok(unused) => drop(self.clean_up(Extension::FreeCodes(unused)).await),
            Err(error) => tracing::error!(%error, "cannot find the unused codes"),
        }
    }

    /// Drops the outcomes of old requests, if the user has bounded the chain's history. A shortage
    /// of memory drops none, because they keep a retry from paying twice.
    pub(super) async fn drop_outcomes_if_due(&mut self) {
        if self.tip.is_none() || self.shared.kept_history().blocks.is_none() {
            return self.pruning.outcomes.clear();
        }
        let (now_ms, marks) = (self.environment.monotonic_ms(), &mut self.pruning.outcomes);
        if marks
            .back()
            .is_some_and(|(at_ms, _)| now_ms < at_ms + CHECK_INTERVAL_MS)
        {
            return;
        }
        marks.push_back((now_ms, self.shared.head().sessions().age()));
        let mut old = None;
        while let Some((_, age)) =
            marks.pop_front_if(|(at_ms, _)| now_ms - *at_ms > self.outcome_ms)
        {
            old = Some(age);
        }
        let kept = |shared: &Shared| shared.head().sessions().worth_keeping(old?);
        if kept(&self.shared).is_some()
            && self.may_clean_up().await
            && let Some(count) = kept(&self.shared)
        {
            self.clean_up(Extension::KeepOutcomes(count)).await;
        }
    }

    /// Waits until the archive has all entries of the tip, and returns whether this node still leads.
    async fn may_clean_up(&mut self) -> bool {
        !self.shared.is_initializing() && self.leads_a_majority().await && self.settle().await
    }

    /// Proposes an extension, and returns whether all members understand it.
    async fn clean_up(&mut self, extension: Extension) -> bool {
        let command = Command::Extension(extension.clone());
        let is_understood = versions::outdated(&*self.log, &command).await.is_empty();
        if is_understood {
            let body = Body::Admit(Vec::new());
            self.propose_envelope(Vec::new(), body, Some(extension), Vec::new(), Vec::new())
                .await;
        }
        is_understood
    }
}
