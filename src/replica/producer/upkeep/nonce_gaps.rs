//! Raises an account's nonce to that of its waiting transaction (`--keep-wallets`), because a
//! wallet keeps counting when the chain starts over.
//!
//! Concurrent requests overtake each other, so a gap is closed only once its sender is quiet.

use super::{Job, Timer, sleep};
use crate::producer::plan::{Decision, Leader, Sends, Task, from_fn};
use alloy::primitives::Address;
use praline_chain::{
    Chain,
    command::{Body, Cheat},
};
use std::{collections::BTreeMap, ops::Range};

/// The time without a new transaction of the sender after which its gap is closed.
const QUIET_MS: u64 = 2_000;
/// The time after which an unchanged gap is closed, even if its sender keeps sending.
const AGE_MS_MAX: u64 = 10_000;
/// The time between two looks at a pool that has gaps.
const CHECK_MS: u64 = 100;

#[derive(Debug, Default)]
pub(super) struct NonceGaps {
    by_sender: BTreeMap<Address, Gap>,
    next_check_ms: u64,
}

#[derive(Debug)]
struct Gap {
    unsent: Range<u64>,
    waiting: usize,
    opened_ms: u64,
    last_send_ms: u64,
}

impl NonceGaps {
    /// Updates the gaps, and returns those that are to be closed now.
    fn due(&mut self, chain: &Chain, now_ms: u64) -> Vec<(Address, Range<u64>)> {
        let mut gaps = BTreeMap::new();
        for pooled in chain
            .pool()
            .queued(|sender| chain.nonce(sender))
            .into_iter()
            .flatten()
        {
            // A higher nonce would drop the sender's earlier transactions, so those go first.
            let Ok(next) = chain.nonce(pooled.sender) else {
                continue;
            };
            if chain.pool().free_nonce(pooled.sender, next) == next {
                let new = Gap {
                    unsent: next..pooled.nonce(),
                    waiting: 0,
                    opened_ms: now_ms,
                    last_send_ms: now_ms,
                };
                gaps.entry(pooled.sender).or_insert(new).waiting += 1;
            }
        }

        for (sender, gap) in &mut gaps {
            if let Some(earlier) = self
                .by_sender
                .get(sender)
                .filter(|earlier| earlier.unsent == gap.unsent)
            {
                gap.opened_ms = earlier.opened_ms;
                if earlier.waiting == gap.waiting {
                    gap.last_send_ms = earlier.last_send_ms;
                }
            }
        }
        self.by_sender = gaps;

        let is_due = |_: &Address, gap: &mut Gap| {
            now_ms >= (gap.last_send_ms + QUIET_MS).min(gap.opened_ms + AGE_MS_MAX)
        };
        self.by_sender
            .extract_if(.., is_due)
            .map(|(sender, gap)| (sender, gap.unsent))
            .collect()
    }
}

impl Job for NonceGaps {
    fn timer(&mut self, leader: &mut Leader<'_>) -> Option<Timer> {
        has_gaps(leader).then(|| sleep(leader, CHECK_MS))
    }

    fn begin(&mut self, leader: Leader<'_>) -> Option<Box<dyn Task + '_>> {
        if !has_gaps(&leader) {
            self.by_sender.clear();
            return None;
        }
        let now_ms = leader.node.monotonic_ms();
        if now_ms < self.next_check_ms || leader.notes.drafts.holds_writes() {
            return None;
        }
        self.next_check_ms = now_ms + CHECK_MS;

        let mut due = self.due(leader.chain, now_ms).into_iter();
        if due.len() == 0 || leader.node.check_room().is_err() {
            return None;
        }
        let mut mining = leader.chain.settings().automine.then(Sends::of_pool);
        Some(Box::new(from_fn(move |leader| {
            let Some((address, Range { start, end: nonce })) = due.next() else {
                return mining
                    .as_mut()
                    .map_or(Ok(Decision::Done), |it| it.next(leader));
            };
            tracing::warn!(
                "raised the nonce of {address} from {start} to {nonce}, as its wallet expects (`--keep-wallets`)"
            );
            let body = Body::Cheat(Cheat::SetNonce { address, nonce });
            Ok(Decision::Propose(body.into()))
        })))
    }
}

fn has_gaps(leader: &Leader<'_>) -> bool {
    let pool = leader.chain.pool();
    pool.len() > pool.pending_len() && leader.keeps_wallets()
}
