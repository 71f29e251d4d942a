//! Proposes the entries that bound the chain's history, by this leader's config.

use super::Producer;
use crate::log::versions;
use alloy::primitives::B256;
use futures::future::{BoxFuture, FutureExt as _, pending};
use praline_chain::{
    command::{Body, Command, Extension},
    pruning::KeepHistory,
};
use praline_types::task::block_in_place;
use std::time::Duration;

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
    /// The time of the next check, on the monotonic clock.
    next_ms: u64,
    /// Whether the log has the warning about older members.
    has_warned: bool,
}

impl Producer {
    /// Returns the config, if this node leads a chain that is bounded and has changed since the last check.
    fn unchecked(&self) -> Option<KeepHistory> {
        let keep = *self.shared.keep_history.get()?;
        let is_new = self.tip_chain()?.head().hash != self.pruning.hash;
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
        let Some(keep) = self.unchecked() else { return };
        let (now_ms, applied) = (self.environment.monotonic_ms(), self.shared.head());
        let (head, last) = (applied.head(), &mut self.pruning);
        if now_ms < last.next_ms && head.header.number < last.number.saturating_add(CHECK_BLOCKS) {
            return;
        }
        (last.hash, last.number) = (head.hash, head.header.number);
        last.next_ms = now_ms.saturating_add(CHECK_INTERVAL_MS);
        if self.due_pruning(keep).is_some() && !self.prune(keep).await {
            self.pruning.hash = B256::ZERO;
        }
    }

    /// Returns the entry that the applied chain needs.
    fn due_pruning(&self, keep: KeepHistory) -> Option<Extension> {
        let (chain, history) = (self.shared.head(), &*self.shared.archive);
        let due = block_in_place(|| chain.due_pruning(keep, history));
        due.inspect_err(|error| tracing::error!(%error, "cannot find the history to prune"))
            .ok()?
    }

    /// Proposes the entry, and returns whether that was possible.
    async fn prune(&mut self, keep: KeepHistory) -> bool {
        // The entry reads the archive, which must have all blocks of the tip.
        if self.shared.is_initializing() || !self.leads_a_majority().await || !self.settle().await {
            return false;
        }
        let Some(extension) = self.due_pruning(keep) else {
            return true;
        };
        let command = Command::Extension(extension.clone());
        if !versions::outdated(&*self.log, &command).await.is_empty() {
            if !std::mem::replace(&mut self.pruning.has_warned, true) {
                tracing::warn!("the history is not pruned while a member runs an older version");
            }
            return false;
        }
        let body = Body::Admit(Vec::new());
        self.propose_envelope(Vec::new(), body, Some(extension), Vec::new(), Vec::new())
            .await;
        true
    }
}
