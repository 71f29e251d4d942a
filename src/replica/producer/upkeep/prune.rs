//! Proposes the entries that bound the chain's history, by the cluster's settings.

use super::{Job, Timer, sleep};
use crate::{
    contact::clocks::span_text,
    producer::plan::{Decision, Leader, Task, from_fn, once},
    shared::Shared,
};
use alloy::primitives::B256;
use praline_chain::{
    archive::UnusedCodes,
    command::Extension,
    pruning::{KeepHistory, Window},
};
use praline_types::{Term, task::block_in_place};
use std::collections::VecDeque;

/// The time between two checks. The archive is written as often.
const CHECK_INTERVAL_MS: u64 = 1000;
/// The number of new blocks after which a check comes earlier.
const CHECK_BLOCKS: u64 = 1024;
/// The default of `--prune-wait`.
const WAIT_SECONDS: u64 = 86_400;

/// Moves the chain's horizon if it has more history than the config asks for.
#[derive(Debug, Default)]
pub(super) struct OldBlocks {
    /// The head's hash at the last check; zero if the check must be repeated.
    hash: B256,
    number: u64,
    keep: KeepHistory,
    /// The time of the next check, on the monotonic clock.
    next_ms: u64,
    /// The head when this leader began to wait for a jump of time, and that moment by the monotonic
    /// clock.
    waiting: Option<(u64, u64)>,
    /// The block up to which it has waited for all jumps.
    waited: u64,
}

impl Job for OldBlocks {
    fn timer(&mut self, leader: &mut Leader<'_>) -> Option<Timer> {
        self.unchecked(leader)?;
        let left_ms = self.next_ms.saturating_sub(leader.node.monotonic_ms());
        Some(sleep(leader, left_ms))
    }

    fn begin(&mut self, leader: Leader<'_>) -> Option<Box<dyn Task + '_>> {
        let shared = &*leader.node.shared;
        if self.keep.blocks.is_some() && self.keep != shared.kept_history() {
            *shared.pruning_warning.lock() = None;
        }
        let keep = self.unchecked(&leader)?;
        let now_ms = leader.node.monotonic_ms();
        let applied = shared.head();
        let head = applied.head();
        if now_ms < self.next_ms && head.header.number < self.number.saturating_add(CHECK_BLOCKS) {
            return None;
        }
        self.hash = head.hash;
        self.number = head.header.number;
        self.keep = keep;
        self.next_ms = now_ms.saturating_add(CHECK_INTERVAL_MS);
        due_pruning(shared, self.before_jumps(shared, keep, now_ms))?;

        // The check is repeated unless the task comes to its end.
        let checked = std::mem::take(&mut self.hash);
        if shared.is_initializing() {
            return None;
        }
        // One entry is for blocks and states, and one for transactions.
        let mut entries_left = 1 + usize::from(keep.transactions.is_some());
        Some(Box::new(from_fn(move |leader| {
            let mut due = None;
            if entries_left > 0 {
                leader.history()?;
                // The wait for the history may have applied a block whose time jumps.
                let shared = &*leader.node.shared;
                let held = self.before_jumps(shared, keep, leader.node.monotonic_ms());
                due = due_pruning(shared, held);
            }
            let Some(extension) = due else {
                self.hash = checked;
                return Ok(Decision::Done);
            };
            entries_left -= 1;
            Ok(Decision::Propose(extension.into()))
        })))
    }
}

impl OldBlocks {
    /// Returns the config, if the chain is bounded and has changed since the last check.
    fn unchecked(&self, leader: &Leader<'_>) -> Option<KeepHistory> {
        let keep = leader.node.shared.kept_history();
        let is_new = || leader.chain.head().hash != self.hash || keep != self.keep;
        (keep != KeepHistory::default() && is_new()).then_some(keep)
    }

    /// Returns what is kept if an age counts from the time before a recent jump, which may be a
    /// wrong clock's.
    fn before_jumps(&mut self, shared: &Shared, keep: KeepHistory, now_ms: u64) -> KeepHistory {
        let Some(Window::Seconds(window)) = keep.blocks else {
            return keep;
        };
        let chain = shared.head();
        let head = &chain.head().header;
        let wait = keep.wait_seconds.unwrap_or(WAIT_SECONDS);
        // A chain that is seldom used has too few blocks to show that the time has passed.
        if let Some((number, _)) = self
            .waiting
            .take_if(|(_, since)| (now_ms - *since) / 1000 >= wait)
        {
            self.waited = number;
        }
        self.waited = self.waited.min(head.number);
        let jump =
            block_in_place(|| chain.recent_jump(self.waited, window, wait, &*shared.archive));
        let mut held = keep;
        let mut warning = None;
        match jump {
            Ok(None) => self.waiting = None,
            Ok(Some(jump)) => {
                self.waiting.get_or_insert((head.number, now_ms));
                held.blocks = Some(Window::Seconds(
                    window.saturating_add(head.timestamp.saturating_sub(jump.from)),
                ));
                let name = shared.policy.chain_name();
                let name = name.map_or_default(|name| format!("`{name}`: "));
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
        let is_known = warning.is_some() && *shared.pruning_warning.lock() == warning;
        if !is_known {
            if warning.is_some() && due_pruning(shared, keep) == due_pruning(shared, held) {
                warning = None;
            }
            if let Some(warning) = &warning {
                tracing::warn!("{warning}");
            }
            *shared.pruning_warning.lock() = warning;
        }
        held
    }
}

/// Returns the entry that the applied chain needs.
fn due_pruning(shared: &Shared, keep: KeepHistory) -> Option<Extension> {
    let due = block_in_place(|| shared.head().due_pruning(keep, &*shared.archive));
    due.inspect_err(|error| tracing::error!(%error, "cannot find the history to prune"))
        .ok()?
}

/// Frees the codes that no kept state has. A branch counts them instead, and ends.
#[derive(Debug, Default)]
pub(super) struct OldCodes(UnusedCodes);

impl Job for OldCodes {
    fn begin(&mut self, leader: Leader<'_>) -> Option<Box<dyn Task + '_>> {
        let shared = &leader.node.shared;
        if !self.0.is_due(&shared.archive) || shared.branch.is_some() || shared.is_initializing() {
            return None;
        }
        Some(Box::new(once(|leader| {
            let archive = leader.history()?;
            let chain = leader.node.shared.head();
            let unused = block_in_place(|| self.0.search(archive, chain.state(), chain.version()))
                .inspect_err(|error| tracing::error!(%error, "cannot find the unused codes"))
                .unwrap_or_default();
            Ok((!unused.is_empty()).then(|| Extension::FreeCodes(unused).into()))
        })))
    }
}

/// Drops the outcomes of old requests, if the user has bounded the chain's history. A shortage of
/// memory drops none, because they keep a retry from paying twice.
#[derive(Debug)]
pub(super) struct OldOutcomes {
    /// The time after which no one repeats a request.
    retention_ms: u64,
    /// The age of the chain's outcomes at moments of the monotonic clock, about a second apart.
    marks: VecDeque<(u64, u64)>,
    /// The term in which the marks were made.
    term: Term,
}

impl OldOutcomes {
    pub(super) fn after(retention_ms: u64) -> Self {
        Self {
            retention_ms,
            marks: VecDeque::new(),
            term: Term::default(),
        }
    }
}

impl Job for OldOutcomes {
    fn begin(&mut self, leader: Leader<'_>) -> Option<Box<dyn Task + '_>> {
        let Leader { node, .. } = leader;
        if node.shared.kept_history().blocks.is_none() {
            self.marks.clear();
            return None;
        }
        let now_ms = node.monotonic_ms();
        let is_recent = |(at_ms, _): &(u64, u64)| now_ms < at_ms + CHECK_INTERVAL_MS;
        if self.marks.back().is_some_and(is_recent) {
            return None;
        }
        let term = node.log.view().term;
        if std::mem::replace(&mut self.term, term) != term {
            self.marks.clear();
        }

        let applied = node.shared.head();
        self.marks.push_back((now_ms, applied.sessions().age()));
        let is_old = |(at_ms, _): &mut (u64, u64)| now_ms - *at_ms > self.retention_ms;
        let (_, old_age) = std::iter::from_fn(|| self.marks.pop_front_if(is_old)).last()?;
        applied.sessions().worth_keeping(old_age)?;
        if node.shared.is_initializing() {
            return None;
        }
        Some(Box::new(once(move |leader| {
            leader.history()?;
            let count = leader.chain.sessions().worth_keeping(old_age);
            Ok(count.map(|count| Extension::KeepOutcomes(count).into()))
        })))
    }
}
