//! Raises an account's nonce to that of its waiting transaction (`--keep-wallets`), because a
//! wallet keeps counting when the chain starts over.
//!
//! Concurrent requests overtake each other, so a gap is closed only once its sender is quiet.

use super::{Producer, transactions::Accepted};
use alloy::primitives::Address;
use futures::future::{BoxFuture, FutureExt as _, pending};
use praline_chain::{
    Chain,
    command::{Body, Cheat},
};
use std::{collections::BTreeMap, ops::Range, time::Duration};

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

impl Producer {
    /// Returns the chain if it has gaps that this leader is to close.
    fn chain_with_gaps(&self) -> Option<&Chain> {
        self.tip_chain().filter(|chain| {
            chain.configured_spec().local().keeps_wallets
                && self.shared.branch.is_none()
                && !self.shared.is_named
                && chain.pool().len() > chain.pool().pending_len()
        })
    }

    pub(super) fn gap_timer(&self) -> BoxFuture<'static, ()> {
        match self.chain_with_gaps() {
            Some(_) => self.environment.sleep(Duration::from_millis(CHECK_MS)),
            None => pending().boxed(),
        }
    }

    pub(super) async fn close_nonce_gaps(&mut self) {
        let Some(chain) = self.chain_with_gaps().cloned() else {
            return self.nonce_gaps.by_sender.clear();
        };
        let now_ms = self.environment.monotonic_ms();
        if now_ms < self.nonce_gaps.next_check_ms {
            return;
        }
        self.nonce_gaps.next_check_ms = now_ms + CHECK_MS;

        let due = self.nonce_gaps.due(&chain, now_ms);
        if due.is_empty() || self.check_room(false).is_err() || !self.leads_a_majority().await {
            return;
        }
        for (address, Range { start, end: nonce }) in due {
            tracing::warn!(
                "raised the nonce of {address} from {start} to {nonce}, as its wallet expects (`--keep-wallets`)"
            );
            let body = Body::Cheat(Cheat::SetNonce { address, nonce });
            self.propose(Vec::new(), body, Vec::new(), Vec::new()).await;
        }

        if let Some(chain) = self.tip_chain().filter(|chain| chain.settings().automine) {
            let mut pool = chain.pool().clone();
            self.mine_ready(&mut pool, &mut Accepted::new()).await;
        }
    }
}
