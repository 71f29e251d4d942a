//! Does the work that blocks leave for chaos URLs: reorgs, and the release of delayed transactions.
//!
//! *Invariant.* No block and no write comes between a block and its work. While that work lacks facts of a fork, other
//! writes are refused with the keys of these facts, so that their nodes send them again afterwards.

mod owners;

use super::{
    BATCH_BYTES, Producer, Submission, Submitted, admission::admit, refuse_unproposed,
    transactions::Accepted,
};
use futures::FutureExt as _;
use praline_chain::{
    Chain, Rejection, RewindError,
    chaos::{ChaosStep, Due, Refusal, Reorg, UrlId},
    command::{Answer, Body, Command, Extension, Outcome, Rule, SendRule, Write},
    facts::FactKey,
    pool::{Delayed, Pool},
};
use std::panic::AssertUnwindSafe;

/// The producer's state for chaos URLs.
#[derive(Debug, Default)]
pub(super) struct ChaosWork {
    /// The facts that the due work has asked for.
    wanted: Vec<FactKey>,
    /// The time at which other members were last asked for their URLs, on the monotonic clock.
    asked_ms: Option<u64>,
}

impl Producer {
    fn due(&self) -> Option<Due> {
        self.tip_chain()?.due_chaos()
    }

    /// Returns the facts for which the due work waits.
    fn lacked(&self) -> Vec<FactKey> {
        let due = self.tip_chain().filter(|chain| chain.due_chaos().is_some());
        let lacks = |key: &&FactKey| due.is_some_and(|chain| chain.state().lacks(key));
        self.chaos.wanted.iter().filter(lacks).copied().collect()
    }

    /// Returns a write, unless it must wait for the facts of the due work.
    pub(super) fn behind_chaos(&mut self, submission: Submission) -> Option<Submission> {
        let may_pass = match &*submission.command {
            Command::Write(Write::Facts(_) | Write::Fork { .. }) => true,
            Command::Extension(Extension::Chaos(step)) => !matches!(step, ChaosStep::Send { .. }),
            _ => false,
        };
        let keys = self.lacked();
        if may_pass || keys.is_empty() {
            return Some(submission);
        }
        self.request_facts(keys, Some(submission));
        None
    }

    /// Does all work that is due, as far as its facts are known. Work that panics is given up.
    pub(super) async fn finish_chaos(&mut self) {
        if self.due().is_none() {
            return self.chaos.wanted.clear();
        }
        let result = AssertUnwindSafe(Box::pin(self.do_due()))
            .catch_unwind()
            .await;
        if result.is_err() {
            self.recover(&[], result);
            self.give_up("the node panicked".to_owned()).await;
        }
        let keys = self.lacked();
        self.request_facts(keys, None);
    }

    async fn do_due(&mut self) {
        if !self.lacked().is_empty() || !self.after_block(None).await.is_empty() {
            return;
        }
        let Some(chain) = self.tip_chain().filter(|_| self.due() == Some(Due::Mining)) else {
            return;
        };
        let mut pool = chain.pool().clone();
        self.awaited.clear();
        self.mine_ready(&mut pool, &mut Accepted::new()).await;
        if self.due() != Some(Due::Mining) {
            return;
        }
        self.chaos.wanted = self.awaited.concat();
        // A transaction may lack other facts each time.
        if self.lacked().is_empty() || self.fact_rounds as usize >= self.limits.fork_facts.value {
            self.log_step(ChaosStep::Mined).await;
        }
    }

    /// Does the reorgs and releases that must precede the next block, and returns the facts that they lack. `pool`, the
    /// caller's copy, gets the released transactions too.
    pub(super) async fn after_block(&mut self, mut pool: Option<&mut Pool>) -> Vec<FactKey> {
        while let Some(Due::Reorg(_) | Due::Release) = self.due() {
            let keys = self.lacked();
            if !keys.is_empty() {
                return keys;
            }
            let before = self.tip_chain().map(Chain::position);
            self.check_urls().await;
            match self.due() {
                Some(Due::Reorg(reorg)) => Box::pin(self.do_reorg(reorg)).await,
                Some(Due::Release) => Box::pin(self.release(pool.as_deref_mut())).await,
                _ => {}
            }
            if self.tip_chain().map(Chain::position) == before {
                return self.lacked();
            }
        }
        Vec::new()
    }

    async fn do_reorg(&mut self, reorg: Reorg) {
        if !self.settle().await {
            return;
        }
        match self.moved_blocks(reorg.depth, reorg.earlier) {
            Ok(blocks) => {
                self.log_step(ChaosStep::Reorg { reorg, blocks }).await;
                if self.due() == Some(Due::Reorg(reorg)) {
                    let reason = "the blocks do not fit into an entry of the log";
                    self.give_up(reason.to_owned()).await;
                }
            }
            Err(RewindError::Rejected(Rejection::MissingFacts(keys))) => self.chaos.wanted = keys,
            Err(error) => self.give_up(error.to_string()).await,
        }
    }

    async fn give_up(&mut self, reason: String) {
        if let Some(step) = self.tip_chain().and_then(|chain| chain.giving_up(reason)) {
            self.log_step(step).await;
        }
    }

    /// Sends delayed transactions that are due to the pool, as many as fit into an entry.
    async fn release(&mut self, mut copy: Option<&mut Pool>) {
        let Some(chain) = self.tip_chain() else {
            return;
        };
        let (mut pool, now_ms) = (chain.pool().clone(), self.environment.now_ms());
        let (mut admitted, mut refused, mut bytes) = (Vec::new(), Vec::new(), 0);
        while bytes < BATCH_BYTES
            && let Some(delayed) = pool.take_delayed()
            && delayed.due <= chain.head().header.number
        {
            let (url, hash) = (delayed.url, *delayed.transaction.hash());
            bytes += delayed.transaction.size();
            let write = Write::Transaction(delayed.transaction);
            match admit(chain, &mut pool, Some(&write), &[], now_ms, &self.limits) {
                Ok(transaction) => admitted.push(transaction),
                Err(rejection) => {
                    let reason = rejection.to_string();
                    refused.push(Refusal { url, hash, reason });
                }
            }
        }
        for transaction in &admitted {
            let (sender, nonce) = (transaction.sender, transaction.nonce());
            // The copy may have another transaction with this nonce, whose client waits.
            if let Some(copy) = &mut copy
                && copy.by_nonce(sender, nonce) == chain.pool().by_nonce(sender, nonce)
                && let Ok(account_nonce) = chain.nonce(sender)
            {
                let _ = copy.insert(transaction.clone(), account_nonce);
            }
        }
        let count = (admitted.len() + refused.len()) as u64;
        let step = Some(Extension::Chaos(ChaosStep::Release { count, refused }));
        let body = Body::Admit(admitted);
        self.propose_envelope(Vec::new(), body, step, Vec::new(), Vec::new())
            .await;
    }

    /// Checks and signs a transaction like any other, and delays it by `blocks`, or drops it.
    pub(super) async fn delay(
        &mut self,
        submission: Submission,
        url: UrlId,
        write: &Write,
        blocks: Option<u64>,
    ) {
        let Some(chain) = self.tip_chain() else {
            return refuse_unproposed(vec![submission.reply]);
        };
        let (mut pool, now_ms) = (chain.pool().clone(), self.environment.now_ms());
        // The rules are gone when the transaction is released, so it must outbid as the pool asks.
        let mut rules = submission.command.rules().to_vec();
        rules.retain(|rule| *rule != Rule::Send(SendRule::BidsByFeeCap));
        let admitted = admit(chain, &mut pool, Some(write), &rules, now_ms, &self.limits)
            .and_then(|transaction| pool.check_delay(&transaction).map(|()| transaction));
        let transaction = match admitted {
            Ok(transaction) => transaction,
            Err(rejection) => return submission.reply.send(Submitted::Rejected(rejection)),
        };
        let answers = vec![Answer {
            request: submission.request,
            outcome: Some(Outcome::Transaction(*transaction.hash())),
            complete: true,
        }];
        let step = blocks.map(|blocks| {
            Extension::Chaos(ChaosStep::Delay(Delayed {
                transaction,
                url,
                due: chain.head().header.number.saturating_add(blocks),
            }))
        });
        let (body, replies) = (Body::Admit(Vec::new()), vec![submission.reply]);
        self.propose_envelope(answers, body, step, Vec::new(), replies)
            .await;
    }

    /// Proposes a step that serves no request.
    async fn log_step(&mut self, step: ChaosStep) {
        let (body, step) = (Body::Admit(Vec::new()), Some(Extension::Chaos(step)));
        Box::pin(self.propose_envelope(Vec::new(), body, step, Vec::new(), Vec::new())).await;
    }
}
