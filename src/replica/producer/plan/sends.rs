//! Adds transactions to the pool, or mines them at once.

use super::block_rules::adopt_block_rules;
use super::{
    BATCH_BYTES, Decision, Leader, Proposal, Refusal, Task,
    admission::admit,
    mine::{limit_of, unbuildable, warn_of_stopped},
};
use crate::producer::drafts::{Asker, Attempt, Lacking};
use alloy::{
    consensus::Transaction as _,
    primitives::{B256, map::B256Map},
};
use praline_chain::{
    BuiltBlock, Chain, Rejection,
    command::{Body, Cheat, Command, Extension, Outcome, SHORT_GAS, Write},
    evm::execute::ExecutionError,
    pool::Pool,
    spec::Instamine,
    transaction::SignedTransaction,
};
use praline_types::{RequestId, task::block_in_place_if};
use std::{collections::VecDeque, sync::Arc};

/// Processes transactions in their order. It accepts as many as it can into a copy of the pool.
/// Automine then mines them, and the rest enters the chain's pool.
#[derive(Default)]
pub(in crate::producer) struct Sends {
    waiting: VecDeque<(RequestId, Arc<Command>)>,
    /// What is left to do for the accepted transactions.
    stages: &'static [Stage],
    /// The pool as it will be. The chain itself changes by entries only.
    pool: Pool,
    /// The number of releases by chaos URLs that `pool` has followed.
    releases: u64,
    /// The accepted transactions that are in no entry yet, by hash.
    accepted: B256Map<(Arc<SignedTransaction>, RequestId)>,
    order: VecDeque<B256>,
    /// Refusals that may depend on accepted transactions, so they follow the entries of those.
    refused: VecDeque<(RequestId, Refusal)>,
    /// Pooled transactions that cannot be mined, and that no block has removed.
    evicted: VecDeque<B256>,
    /// The number of empty blocks after which one more transaction can pay the fees.
    empty_blocks: u64,
    /// The timestamp that the next block keeps from an earlier attempt.
    timestamp: Option<u64>,
}

#[derive(Clone, Copy)]
enum Stage {
    /// Takes over the chain's pool, and the leader's earlier attempt to mine it.
    Resume,
    /// Only finds out which facts are missing, because a fork pauses.
    Try,
    Mine,
    Pool,
}

impl Sends {
    pub(in crate::producer) fn new(
        sends: impl IntoIterator<Item = (RequestId, Arc<Command>)>,
    ) -> Self {
        Self {
            waiting: sends.into_iter().collect(),
            ..Self::default()
        }
    }

    /// Returns the task that mines the ready transactions of the pool, as automine does.
    pub(in crate::producer) fn of_pool() -> Self {
        Self {
            stages: &[Stage::Resume, Stage::Mine],
            ..Self::default()
        }
    }

    /// Returns that task if automine may have acknowledged transactions without mining them,
    /// because facts were unknown or the leader was lost.
    pub(in crate::producer) fn left_over(chain: &Chain) -> Option<Self> {
        let settings = chain.settings();
        let responds_first = settings.instamine == Instamine::Strict || chain.fork().is_some();
        (settings.automine && responds_first).then(Self::of_pool)
    }

    /// Accepts transactions up to the first one that has the nonce of an accepted one. What happens
    /// to that one depends on whether the other one is mined.
    fn accept(&mut self, leader: &Leader<'_>) -> Result<Option<Decision>, Refusal> {
        adopt_block_rules(leader, &[])?;
        self.copy_pool(leader);
        let settings = leader.chain.settings();
        let is_paused = settings.automine && leader.notes.drafts.holds_writes();

        while let Some((request, command)) = self.waiting.pop_front() {
            if self.has_rival(&command) {
                self.waiting.push_front((request, command));
                break;
            }
            match admit(leader, &mut self.pool, command.as_write(), command.rules()) {
                Ok(transaction) => {
                    let hash = *transaction.hash();
                    self.order.push_back(hash);
                    self.accepted.insert(hash, (transaction, request));
                }
                // It may depend on a transaction that waits for the pause.
                Err(rejection) if is_paused && !matches!(rejection, Rejection::MissingFacts(_)) => {
                    self.refused.push_back((request, Refusal::Paused));
                }
                Err(rejection) if self.accepted.is_empty() => {
                    return Ok(Some(Decision::Refuse(request, rejection.into())));
                }
                Err(rejection) => self.refused.push_back((request, rejection.into())),
            }
        }

        self.stages = match settings.instamine {
            _ if !settings.automine || self.accepted.is_empty() => &[Stage::Pool],
            _ if is_paused => &[Stage::Try],
            // The clients get their responses when the pool's entry is committed; the block
            // follows.
            Instamine::Strict => &[Stage::Pool, Stage::Mine],
            Instamine::Eager => &[Stage::Mine, Stage::Pool],
        };
        Ok(None)
    }

    /// Returns whether an accepted transaction has the sender and the nonce of a command.
    fn has_rival(&self, command: &Command) -> bool {
        let place = match command.as_write() {
            Some(Write::Transaction(signed)) => Some((signed.sender, signed.nonce())),
            Some(Write::Unsigned(request) | Write::Permitted { request, .. }) => {
                request.from.zip(request.nonce)
            }
            _ => None,
        };
        let rival = place.and_then(|(sender, nonce)| self.pool.by_nonce(sender, nonce));
        rival.is_some_and(|rival| self.accepted.contains_key(rival.hash()))
    }

    /// Copies the chain's pool, and adds the accepted transactions.
    fn copy_pool(&mut self, leader: &Leader<'_>) {
        self.pool = leader.chain.pool().clone();
        self.releases = leader.notes.releases;
        for (transaction, _) in self.order.iter().filter_map(|hash| self.accepted.get(hash)) {
            if let Ok(nonce) = leader.chain.nonce(transaction.sender) {
                // A transaction that no longer fits is not mined at once.
                let _ = self.pool.replace(Arc::clone(transaction), nonce);
            }
        }
    }

    /// Returns the next entry that mines what is ready. Empty blocks lower the fees for the
    /// transactions that cannot pay them.
    fn mine(&mut self, leader: &mut Leader<'_>) -> Result<Option<Proposal>, Refusal> {
        let chain = leader.chain;
        if self.releases != leader.notes.releases {
            self.copy_pool(leader);
            self.empty_blocks = 0;
        }
        loop {
            while let Some(hash) = self.evicted.pop_front() {
                if chain.pool().get(&hash).is_some() {
                    return Ok(Some(Body::Cheat(Cheat::DropTransaction { hash }).into()));
                }
            }
            if self.empty_blocks > 0 {
                self.empty_blocks -= 1;
                return Ok(empty_block(leader));
            }
            if self.pool.is_empty() {
                return Ok(None);
            }

            leader.before_execution()?;
            let built = match self.build(leader) {
                Ok(built) => built,
                Err(refusal) => {
                    self.refuse_accepted(&refusal);
                    return Ok(None);
                }
            };
            if let Some(built) = built {
                self.refuse_evicted(leader, &built);
                if !built.block.transactions.is_empty() {
                    return Ok(Some(self.block_entry(leader, built)));
                }
                if !built.evicted.is_empty() || !built.missing_facts.is_empty() {
                    // Only now is it certain on which parent the others will be mined.
                    self.refuse_lacking(leader, &built, true);
                    self.evicted = built.evicted.into();
                    continue;
                }
            }
            match chain.empty_blocks_for_pool(&self.pool, leader.now_ms()) {
                Some(count) => self.empty_blocks = count,
                None => return Ok(None),
            }
        }
    }

    /// Builds the next block, unless no transaction is ready. An error concerns all accepted ones.
    fn build(&mut self, leader: &mut Leader<'_>) -> Result<Option<BuiltBlock>, Refusal> {
        let Leader { chain, node, .. } = *leader;
        self.accepted.retain(|hash, (_, request)| {
            let is_canceled = leader.is_canceled(request);
            if is_canceled {
                self.pool.remove(hash);
            }
            !is_canceled
        });

        let requests = self.accepted.values().map(|(_, request)| *request);
        let kept = leader.notes.drafts.timestamp(chain, requests);
        let timestamp = match kept.or(self.timestamp.take()) {
            Some(timestamp) => timestamp,
            None => chain.mining_timestamp(leader.now_ms())?,
        };
        let gas_limits = self
            .accepted
            .values()
            .map(|(it, _)| it.envelope.gas_limit());
        let is_long =
            self.accepted.is_empty() || gas_limits.fold(0, u64::saturating_add) > SHORT_GAS;
        let built = block_in_place_if(is_long, || {
            node.limited(|limit| chain.build_block_if_ready(&self.pool, timestamp, limit))
        });

        let lacking = match built {
            Ok(Some(built)) if self.waits_for_pool(leader, &built) => built.missing_facts,
            Ok(built) => return Ok(built),
            Err(ExecutionError::MissingFacts(keys)) => vec![(B256::ZERO, keys)],
            Err(error) => {
                let rejection = unbuildable(chain, &error);
                if self.accepted.is_empty() {
                    tracing::warn!(%rejection, "pooled transactions are not mined");
                }
                return Err(rejection.into());
            }
        };
        let first = self.order.iter().find_map(|hash| self.accepted.get(hash));
        let asker = first.map_or(Asker::Pool, |(it, request)| {
            Asker::Send(*request, *it.hash())
        });
        let attempt = Attempt::new(leader, &self.pool, timestamp);
        Err(leader.notes.drafts.record(node, &attempt, asker, &lacking))
    }

    /// Returns whether a block waits for a pooled transaction that lacks facts, so that the
    /// provider's delay does not decide what it holds. Only a lone client can rely on that.
    fn waits_for_pool(&self, leader: &Leader<'_>, built: &BuiltBlock) -> bool {
        let is_pooled = |(hash, _): &Lacking| !self.accepted.contains_key(hash);
        if !built.missing_facts.iter().any(is_pooled) {
            return false;
        }
        let mut requests = self.accepted.values().map(|(_, request)| *request);
        match (requests.next(), requests.next()) {
            _ if leader.chain.due_chaos().is_some() => true,
            (Some(lone), None) => leader.notes.drafts.may_wait_for_pool(leader.node, lone),
            _ => false,
        }
    }

    /// Makes an entry of a block that answers its accepted transactions, and takes them out of the
    /// pool.
    fn block_entry(&mut self, leader: &mut Leader<'_>, built: BuiltBlock) -> Proposal {
        leader.notes.drafts.note_block();
        let block = Arc::clone(&built.block);
        for mined in &block.transactions {
            self.pool.remove_stale(mined.sender, mined.nonce() + 1);
        }
        self.pool.follow(&built.state, &built.diff);

        let mut proposal = Proposal::of_blocks(vec![built]);
        for mined in &block.transactions {
            if let Some((_, request)) = self.accepted.remove(mined.hash()) {
                proposal = proposal.completing(request, Some(Outcome::Transaction(*mined.hash())));
            }
        }
        proposal
    }

    /// Returns the next entry that adds accepted transactions to the chain's pool.
    fn pool_entry(&mut self, chain: &Chain) -> Option<Proposal> {
        let mut proposal = Proposal::empty();
        let mut transactions = Vec::new();
        let mut bytes = 0;
        while let Some(hash) = self.order.front() {
            let size = self.accepted.get(hash).map_or(0, |(it, _)| it.size());
            if bytes > 0 && bytes + size > BATCH_BYTES {
                break;
            }
            if let Some((transaction, request)) = self.accepted.remove(hash) {
                bytes += size;
                transactions.push(transaction);
                proposal = proposal.completing(request, Some(Outcome::Transaction(*hash)));
            }
            self.order.pop_front();
        }

        if transactions.is_empty() {
            return None;
        }
        // Members repeat the pool's check of replacements, which a rule may have waived.
        if transactions.iter().any(|new| chain.pool().is_underbid(new)) {
            proposal.extension = Some(Extension::Replacements(transactions));
        } else {
            proposal.body = Body::Admit(transactions);
        }
        Some(proposal)
    }

    /// Lets the accepted transactions fetch their facts during a pause. Those that have all of them
    /// wait for its end.
    fn try_during_pause(&mut self, leader: &mut Leader<'_>) {
        match self.build(leader) {
            Ok(Some(built)) => self.refuse_lacking(leader, &built, false),
            Ok(None) => {}
            Err(refusal) => self.refuse_accepted(&refusal),
        }
        let paused = std::mem::take(&mut self.refused);
        self.refuse_accepted(&Refusal::Paused);
        self.refused.extend(paused);
    }

    /// Takes the transactions that lack facts out of the pool, and has those facts fetched.
    fn refuse_lacking(&mut self, leader: &mut Leader<'_>, built: &BuiltBlock, with_pooled: bool) {
        if built.missing_facts.is_empty() {
            return;
        }
        let attempt = Attempt::new(leader, &self.pool, built.block.header.timestamp);
        let drafts = &mut leader.notes.drafts;
        let mut pooled = Vec::new();
        for lacking @ (hash, _) in &built.missing_facts {
            self.pool.remove(hash);
            let Some((_, request)) = self.accepted.remove(hash) else {
                pooled.push(lacking.clone());
                continue;
            };
            let asker = Asker::Send(request, *hash);
            let refusal =
                drafts.record(leader.node, &attempt, asker, std::slice::from_ref(lacking));
            self.refused.push_back((request, refusal));
        }
        if with_pooled && !pooled.is_empty() {
            drafts.record(leader.node, &attempt, Asker::Pool, &pooled);
        }
    }

    /// Refuses transactions that cannot be mined.
    fn refuse_evicted(&mut self, leader: &Leader<'_>, built: &BuiltBlock) {
        warn_of_stopped(leader.node, built);
        for hash in &built.evicted {
            self.pool.remove(hash);
            if let Some((_, request)) = self.accepted.remove(hash) {
                let reason = limit_of(leader.node, built, hash).unwrap_or_else(|| {
                    "transaction cannot be executed after those before it".to_owned()
                });
                let rejection = Rejection::InvalidTransaction(reason);
                self.refused.push_back((request, rejection.into()));
            }
        }
    }

    fn refuse_accepted(&mut self, refusal: &Refusal) {
        for hash in self.order.drain(..) {
            if let Some((_, request)) = self.accepted.remove(&hash) {
                self.refused.push_back((request, refusal.clone()));
            }
        }
    }
}

impl Task for Sends {
    fn next(&mut self, leader: &mut Leader<'_>) -> Result<Decision, Refusal> {
        loop {
            while let [stage, later @ ..] = self.stages {
                let proposal = match stage {
                    Stage::Mine => self.mine(leader)?,
                    Stage::Pool => self.pool_entry(leader.chain),
                    Stage::Try => {
                        self.try_during_pause(leader);
                        None
                    }
                    Stage::Resume => {
                        self.copy_pool(leader);
                        self.timestamp = leader.notes.drafts.resume_pool(leader.node, leader.chain);
                        None
                    }
                };
                match proposal {
                    Some(proposal) => return Ok(Decision::Propose(proposal)),
                    None => self.stages = later,
                }
            }

            if let Some((request, refusal)) = self.refused.pop_front() {
                return Ok(Decision::Refuse(request, refusal));
            }
            if self.waiting.is_empty() {
                return Ok(Decision::Done);
            }
            if let Some(refusal) = self.accept(leader)? {
                return Ok(refusal);
            }
        }
    }
}

fn empty_block(leader: &Leader<'_>) -> Option<Proposal> {
    leader.node.check_room().ok()?;
    let timestamp = leader.chain.mining_timestamp(leader.now_ms()).ok()?;
    let built = leader.chain.build_block_of(&[], timestamp, None).ok()?;
    Some(Proposal::of_blocks(vec![built]))
}
