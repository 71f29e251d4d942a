//! Prefetches the facts of pooled transactions while they wait for an interval block. Without that, the leader would
//! discover only one dependent read with each block.

use super::Router;
use futures::channel::oneshot;
use praline_chain::{
    RetryInput,
    evm::{execute::ExecutionError, time_limit::TimeLimit},
    facts::{Certainty, FactKey, Speculation},
};
use std::{collections::HashSet, sync::Arc};

impl Router {
    /// Begins to fetch what the next block lacks.
    pub(crate) fn fetch_for_pool(&self) {
        let head = self.shared.head();
        let waits = head.settings().interval_mining_ms > 0 && !head.pool().is_empty();
        if head.fork().is_none() || !waits || !self.fetcher.pooled.note_change() {
            return;
        }
        let router = self.clone();
        self.environment.spawn(Box::pin(async move {
            while router.fetcher.pooled.begin_pass() {
                router.complete_pool().await;
            }
        }));
    }

    /// Fetches until the next block lacks nothing. After an error, the leader asks again with its next block.
    async fn complete_pool(&self) {
        let mut speculation = Speculation::new(self.limits.fork_facts.value);
        let input = RetryInput::default();
        while let Some(keys) = speculation.next_round(&self.lacked_by_pool(&input).await) {
            if keys.is_empty() || self.fetch_facts(keys, Certainty::Guessed).await.is_err() {
                return;
            }
        }
    }

    /// Builds the next block without delaying other tasks, and returns the facts that its transactions lack.
    async fn lacked_by_pool(&self, input: &RetryInput) -> Vec<FactKey> {
        let environment = Arc::clone(&self.environment);
        let newest = self.shared.head();
        let (head, now_ms) = input.chain(Arc::clone(&newest), environment.now_ms());
        if newest.pool().is_empty() {
            return Vec::new();
        }

        let end_ms = environment.monotonic_ms().saturating_add(self.timeout_ms);
        let (sender, lacked) = oneshot::channel();
        let limits = Arc::clone(&self.limits);
        let work = move || {
            let is_over = || environment.monotonic_ms() >= end_ms;
            let lacked_at = |timestamp| {
                let limit = Some(TimeLimit::new(&is_over).within(&limits));
                match head.build_block_if_ready(head.pool(), timestamp, limit) {
                    Ok(Some(built)) => built
                        .missing_facts
                        .into_iter()
                        .flat_map(|(_, keys)| keys)
                        .collect(),
                    Err(ExecutionError::MissingFacts(keys)) => keys,
                    _ => Vec::new(),
                }
            };

            // The block's time is not known yet, so the keys that depend on it would be of no use.
            let timestamp = head.next_timestamp(now_ms);
            let mut keys: Vec<_> = lacked_at(timestamp);
            if !keys.is_empty() {
                let later: HashSet<_> =
                    lacked_at(timestamp.saturating_add(1)).into_iter().collect();
                keys.retain(|key| later.contains(key) && newest.state().lacks(key));
            }
            let _ = sender.send(keys);
        };
        self.environment.compute(Box::new(work)).await;
        lacked.await.unwrap_or_default()
    }
}
