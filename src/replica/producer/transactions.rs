//! Adds transactions to the pool, or mines them at once.

use super::{
    BATCH_BYTES, Producer, Reply, Submission, Submitted, admission::admit, mine::unbuildable,
};
use alloy::{consensus::Transaction as _, primitives::B256};
use praline_chain::{
    BuiltBlock, Chain, Rejection,
    command::{Answer, Body, Cheat, Extension, Outcome, SHORT_GAS, Write},
    evm::execute::ExecutionError,
    pool::Pool,
    spec::Instamine,
    transaction::SignedTransaction,
};
use praline_types::task::block_in_place_if;
use std::{collections::HashMap, sync::Arc};

/// Accepted transactions that are in no entry yet, by hash, with their requests.
pub(super) type Accepted = HashMap<B256, (Arc<SignedTransaction>, Submission)>;

impl Producer {
    /// Processes a group of transactions in order. With automine they are mined at once, and the rest goes into the
    /// pool.
    pub(super) async fn transactions(&mut self, mut group: Vec<Submission>) {
        while !group.is_empty() {
            group = self.transactions_until_rival(group).await;
        }
    }

    /// Processes transactions up to the first one that has the nonce of another of the group, and
    /// returns the rest. What happens to that one depends on whether the other one is mined.
    async fn transactions_until_rival(&mut self, group: Vec<Submission>) -> Vec<Submission> {
        self.adopt_block_rules(&[]).await;
        let Some(chain) = self.tip_chain().cloned() else {
            return Vec::new();
        };
        // The pool as it will be. The chain itself changes by entries only.
        let mut pool = chain.pool().clone();
        let mut accepted = Accepted::new();
        let mut order = Vec::new();
        let now_ms = self.environment.now_ms();
        let mut group = group.into_iter().peekable();
        while let Some(submission) = group.next_if(|next| !has_rival(next, &pool, &accepted)) {
            match admit(
                &chain,
                &mut pool,
                submission.command.as_write(),
                submission.command.rules(),
                now_ms,
                &self.limits,
            ) {
                Ok(transaction) => {
                    order.push(*transaction.hash());
                    accepted.insert(*transaction.hash(), (transaction, submission));
                }
                Err(rejection) if accepted.is_empty() => {
                    submission.reply.send(Submitted::Rejected(rejection));
                }
                // The refusal may depend on the accepted transactions before this one.
                Err(rejection) => self.refused.push((submission.reply, rejection)),
            }
        }
        self.process_accepted(&chain, pool, &order, accepted).await;
        self.send_refusals();
        group.collect()
    }

    /// Mines accepted transactions, or adds them to the pool.
    async fn process_accepted(
        &mut self,
        chain: &Chain,
        mut pool: Pool,
        order: &[B256],
        mut accepted: Accepted,
    ) {
        let mines = chain.settings().automine && !accepted.is_empty();
        if mines && chain.settings().instamine == Instamine::Strict {
            // The clients get their responses when the pool's entry is committed; the block follows.
            self.admit_rest(order, accepted).await;
            return self.mine_ready(&mut pool, &mut Accepted::new()).await;
        }
        if mines {
            self.mine_ready(&mut pool, &mut accepted).await;
        }
        self.admit_rest(order, accepted).await;
    }

    /// Sends the refusals that depend on other transactions of their group, whose entries are proposed by now.
    fn send_refusals(&mut self) {
        for (reply, rejection) in std::mem::take(&mut self.refused) {
            reply.send(match self.tip {
                Some(_) => Submitted::Rejected(rejection),
                None => Submitted::NotLeader {
                    leader: None,
                    may_happen: false,
                },
            });
        }
    }

    /// Mines pooled transactions that automine has acknowledged but not mined, because facts were unknown or the leader
    /// was lost.
    pub(super) async fn mine_waiting(&mut self) {
        let Some(chain) = self.tip_chain() else {
            return;
        };
        let settings = chain.settings();
        let responds_first = settings.instamine == Instamine::Strict || chain.fork().is_some();
        if settings.automine && responds_first {
            let mut pool = chain.pool().clone();
            self.mine_ready(&mut pool, &mut Accepted::new()).await;
        }
    }

    /// Mines all transactions that are ready, in as many blocks as necessary. Empty blocks lower the fees for those that
    /// cannot pay them.
    pub(super) async fn mine_ready(&mut self, pool: &mut Pool, accepted: &mut Accepted) {
        while self.mine_paying(pool, accepted).await && self.lower_fees(pool).await {}
    }

    /// Mines empty blocks until one more transaction of `pool` can pay the fees. Returns whether it has done so.
    async fn lower_fees(&mut self, pool: &Pool) -> bool {
        let (chain, now_ms) = (self.tip_chain(), self.environment.now_ms());
        let Some(count) = chain.and_then(|chain| chain.empty_blocks_for_pool(pool, now_ms)) else {
            return false;
        };
        for _ in 0..count {
            let built = self.tip_chain().and_then(|chain| {
                let timestamp = chain.mining_timestamp(self.environment.now_ms()).ok()?;
                chain.build_block_of(&[], timestamp, None).ok()
            });
            let Some(built) = built.filter(|_| self.check_room(false).is_ok()) else {
                return false;
            };
            let body = Body::Blocks(vec![built.proposal()]);
            self.propose(Vec::new(), body, vec![built], Vec::new())
                .await;
            if self
                .tip_chain()
                .is_some_and(|chain| chain.blocks_until_chaos() == 0)
            {
                break;
            }
        }
        true
    }

    /// Mines the ready transactions that pay the fees. Returns `false` if no block can be built.
    async fn mine_paying(&mut self, pool: &mut Pool, accepted: &mut Accepted) -> bool {
        let taken_gas = accepted
            .values()
            .map(|(transaction, _)| transaction.envelope.gas_limit());
        let most_gas = taken_gas.fold(0, u64::saturating_add);
        let may_be_long = accepted.is_empty() || most_gas > SHORT_GAS;
        loop {
            self.take_finished().await;
            let lacked = self.after_block(Some(&mut *pool)).await;
            if !lacked.is_empty() {
                self.request_facts(lacked, askers(accepted));
                return false;
            }
            remove_canceled(pool, accepted);
            let now_ms = self.environment.now_ms();
            let Some(chain) = self.tip_chain() else {
                return false;
            };
            // The timestamp may have reached its maximum since the transactions were accepted.
            let Ok(timestamp) = chain.mining_timestamp(now_ms) else {
                return false;
            };
            let timestamp = self.retries.timestamp(chain).unwrap_or(timestamp);
            let is_over = self.time_to_build();
            let limit = Some(self.block_limit(&is_over));
            let build = || chain.build_block_if_ready(pool, timestamp, limit);
            let mut built = match block_in_place_if(may_be_long, build) {
                Ok(Some(built)) => built,
                Ok(None) => return true,
                Err(ExecutionError::MissingFacts(keys)) => {
                    self.request_facts(keys, askers(accepted));
                    return false;
                }
                Err(error) => {
                    let rejection = unbuildable(chain, &error);
                    self.refuse_all(accepted, &rejection);
                    return false;
                }
            };
            let waits = waits_for_pool(chain, &built, accepted);
            if let Some(fork) = chain.fork().is_some().then(|| chain.clone()) {
                if accepted.is_empty() {
                    // Their requests have been answered, so they do not return.
                    self.retries.acting.clear();
                }
                self.note_attempt(&fork, pool, &mut built, accepted);
            }
            if waits {
                let keys = built.missing_facts.into_iter().flat_map(|(_, keys)| keys);
                self.request_facts(keys.collect(), askers(accepted));
                return false;
            }
            for (hash, keys) in &built.missing_facts {
                pool.remove(hash);
                let asker = accepted.remove(hash).map(|(_, submission)| submission);
                self.request_facts(keys.clone(), asker);
            }
            self.refuse_evicted(&built, pool, accepted);
            if built.block.transactions.is_empty() {
                if built.evicted.is_empty() && built.missing_facts.is_empty() {
                    return true;
                }
                // The block would have removed them.
                self.drop_evicted(&built.evicted).await;
                continue;
            }
            self.propose_block(built, pool, accepted).await;
        }
    }

    /// Proposes a block with the responses to its accepted transactions, and takes them out of `pool`.
    async fn propose_block(&mut self, built: BuiltBlock, pool: &mut Pool, accepted: &mut Accepted) {
        let (mut answers, mut replies) = (Vec::new(), Vec::new());
        for transaction in &built.block.transactions {
            pool.remove_stale(transaction.sender, transaction.nonce() + 1);
            if let Some((_, submission)) = accepted.remove(transaction.hash()) {
                let (answer, reply) = acknowledged(submission, transaction);
                answers.push(answer);
                replies.push(reply);
            }
        }
        pool.follow(&built.state, &built.diff);
        self.fact_rounds = 0;
        let body = Body::Blocks(vec![BuiltBlock::proposal(&built)]);
        self.propose(answers, body, vec![built], replies).await;
    }

    /// Refuses all accepted transactions, because no block can be built.
    fn refuse_all(&mut self, accepted: &mut Accepted, rejection: &Rejection) {
        if accepted.is_empty() {
            tracing::warn!(%rejection, "pooled transactions are not mined");
        }
        let refused = askers(accepted)
            .into_iter()
            .map(|submission| (submission.reply, rejection.clone()));
        self.refused.extend(refused);
    }

    /// Refuses transactions that cannot be mined.
    fn refuse_evicted(&mut self, built: &BuiltBlock, pool: &mut Pool, accepted: &mut Accepted) {
        self.warn_of_stopped(built);
        for hash in &built.evicted {
            pool.remove(hash);
            let Some((_, submission)) = accepted.remove(hash) else {
                continue;
            };
            let reason = self.limit_of(built, hash).unwrap_or_else(|| {
                "transaction cannot be executed after those before it".to_owned()
            });
            let rejection = Rejection::InvalidTransaction(reason);
            self.refused.push((submission.reply, rejection));
        }
    }

    /// Removes transactions from the replicated pool that cannot be mined.
    async fn drop_evicted(&mut self, evicted: &[B256]) {
        for hash in evicted {
            let pool = self.tip_chain().map(Chain::pool);
            if pool.is_some_and(|pool| pool.get(hash).is_some()) {
                let cheat = Cheat::DropTransaction { hash: *hash };
                self.propose(Vec::new(), Body::Cheat(cheat), Vec::new(), Vec::new())
                    .await;
            }
        }
    }

    /// Returns the limit for which a transaction was left out of a block.
    fn limit_of(&self, built: &BuiltBlock, hash: &B256) -> Option<String> {
        if built.too_slow == Some(*hash) {
            return Some(format!(
                "transaction execution stopped after {} ms, half of the write timeout: use less gas, or raise `cluster.write_timeout_ms`",
                self.build_ms
            ));
        }
        let (_, reason) = built
            .exceeding
            .iter()
            .find(|(left_out, _)| left_out == hash)?;
        Some(reason.clone())
    }

    /// Logs the transactions that a limit drops, because the sender of a pooled one has its response already.
    pub(super) fn warn_of_stopped(&self, built: &BuiltBlock) {
        for hash in &built.evicted {
            if let Some(reason) = self.limit_of(built, hash) {
                tracing::warn!(%hash, %reason, "a transaction is dropped");
            }
        }
    }

    /// Adds the remaining transactions to the pool.
    async fn admit_rest(&mut self, order: &[B256], mut accepted: Accepted) {
        let rest: Vec<_> = order
            .iter()
            .filter_map(|hash| accepted.remove(hash))
            .collect();
        let mut rest = rest.into_iter().peekable();
        while rest.peek().is_some() {
            let (mut transactions, mut answers, mut replies) = (Vec::new(), Vec::new(), Vec::new());
            let mut bytes = 0;
            while let Some((transaction, submission)) =
                rest.next_if(|(next, _)| bytes == 0 || bytes + next.size() <= BATCH_BYTES)
            {
                bytes += transaction.size();
                let (answer, reply) = acknowledged(submission, &transaction);
                answers.push(answer);
                replies.push(reply);
                transactions.push(transaction);
            }
            // Members repeat the pool's check of replacements, which a rule may have waived.
            let is_waived = self
                .tip_chain()
                .is_some_and(|chain| transactions.iter().any(|new| chain.pool().is_underbid(new)));
            let extension =
                is_waived.then(|| Extension::Replacements(std::mem::take(&mut transactions)));
            self.propose_envelope(
                answers,
                Body::Admit(transactions),
                extension,
                Vec::new(),
                replies,
            )
            .await;
        }
    }
}

/// Returns whether an accepted transaction has the sender and the nonce of a request.
fn has_rival(submission: &Submission, pool: &Pool, accepted: &Accepted) -> bool {
    let place = match submission.command.as_write() {
        Some(Write::Transaction(signed)) => Some((signed.sender, signed.nonce())),
        Some(Write::Unsigned(request) | Write::Permitted { request, .. }) => {
            request.from.zip(request.nonce)
        }
        _ => None,
    };
    let rival = place.and_then(|(sender, nonce)| pool.by_nonce(sender, nonce));
    rival.is_some_and(|rival| accepted.contains_key(rival.hash()))
}

/// Removes the transactions whose clients have an error, which says that they did not happen.
fn remove_canceled(pool: &mut Pool, accepted: &mut Accepted) {
    accepted.retain(|hash, (_, submission)| {
        let is_awaited = !submission.reply.is_canceled();
        if !is_awaited {
            pool.remove(hash);
        }
        is_awaited
    });
}

/// Takes the requests of all accepted transactions, sorted, because a hash map's order differs from run to run.
fn askers(accepted: &mut Accepted) -> Vec<Submission> {
    let askers = accepted.drain().map(|(_, (_, submission))| submission);
    let mut askers: Vec<_> = askers.collect();
    askers.sort_by_key(|submission| submission.request);
    askers
}

/// Returns whether a block lacks facts for a pooled transaction while a client waits for it. Without that transaction,
/// the network's delay would decide what the block holds.
fn waits_for_pool(chain: &Chain, built: &BuiltBlock, accepted: &Accepted) -> bool {
    let mut lacking = built.missing_facts.iter();
    lacking.any(|(hash, _)| !accepted.contains_key(hash))
        && (!accepted.is_empty() || chain.due_chaos().is_some())
}

fn acknowledged(submission: Submission, transaction: &SignedTransaction) -> (Answer, Reply) {
    let answer = Answer {
        request: submission.request,
        outcome: Some(Outcome::Transaction(*transaction.hash())),
        complete: true,
    };
    (answer, submission.reply)
}
