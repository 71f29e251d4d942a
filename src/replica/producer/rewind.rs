//! Reverts and replaces blocks, and loads dumps. These writes need the chain's history, so all entries in flight must
//! be applied first.

use super::{Producer, Reply, Submission, Submitted, admission::sign, refuse_unproposed};
use crate::{
    log::versions,
    router::prepare::{Estimator, estimate, sender_of},
};
use alloy::{consensus::Transaction as _, rpc::types::TransactionRequest};
use praline_chain::{
    BuiltBlock, Chain, LaterCheats, Rejection, RewindError,
    archive::StoreError,
    block::ProposedBlock,
    cancel::CancelFlag,
    command::{Answer, Body, Cheat, Command, Extension, Outcome, ReorgTransaction},
    evm::{call::Precision, time_limit::TimeLimit},
    history::History,
    load::LoadPart,
    pending::PendingBlock,
    spec::ForkRules,
    transaction::{SignedTransaction, pending_kzg_setup},
};
use praline_types::task::block_in_place;
use std::{collections::HashMap, sync::Arc, time::Duration};

/// The transactions of a reorg, by the index of their block.
type ByBlock<'a> = HashMap<u64, Vec<&'a ReorgTransaction>>;

impl Producer {
    /// Waits until all entries in flight are applied, so that archive and tip agree. Returns `false` if the tip was
    /// lost.
    pub(super) async fn settle(&mut self) -> bool {
        use futures::StreamExt as _;
        while let Some(done) = self.in_flight.next().await {
            self.finished(&done);
        }
        let applied = self.shared.head().position();
        self.tip_chain()
            .is_some_and(|chain| chain.position() == applied)
    }

    /// Waits until the history is complete, if the cheat needs it. If the tip is lost meanwhile, the write is refused.
    pub(super) async fn ready_for(
        &mut self,
        submission: Submission,
        cheat: &Cheat,
    ) -> Option<Submission> {
        let chain = self.tip_chain();
        let reads_archive =
            cheat.needs_history() || chain.is_some_and(|chain| chain.reverts_to_pruned(cheat));
        if !reads_archive || self.settle().await {
            return Some(submission);
        }
        refuse_unproposed(vec![submission.reply]);
        None
    }

    /// Returns what a rollback does with cheats: release 9bdc5ad cannot decode an entry that keeps them.
    fn later_cheats(&self) -> impl Future<Output = LaterCheats> + Send + use<> {
        let older = self.log.older_members();
        async move {
            if older.await.is_empty() {
                LaterCheats::Kept
            } else {
                LaterCheats::Removed
            }
        }
    }

    /// Removes the newest blocks.
    pub(super) async fn roll_back(&mut self, submission: Submission, depth: u64) {
        let cheats = self.later_cheats().await;
        if !self.settle().await {
            return refuse_unproposed(vec![submission.reply]);
        }
        let Some(chain) = self.tip_chain() else {
            return refuse_unproposed(vec![submission.reply]);
        };
        let history = &*self.shared.archive;
        let mut extension = match chain.rollback_target(depth, "Rollback", history) {
            Ok(target) => chain.keeping_earlier_time(&target),
            Err(error) => return refuse(submission.reply, error),
        };
        if let Some(needed) = extension.clone()
            && !self.all_know(needed).await
        {
            extension = None;
        }
        let body = match cheats {
            LaterCheats::Kept => Body::Rewind {
                depth,
                blocks: Vec::new(),
            },
            LaterCheats::Removed => Body::Cheat(Cheat::Rollback { depth }),
        };
        let answers = vec![Answer {
            request: submission.request,
            outcome: None,
            complete: true,
        }];
        self.propose_envelope(answers, body, extension, Vec::new(), vec![submission.reply])
            .await;
    }

    /// Replaces the newest blocks that are not final by blocks with the same transactions.
    pub(super) async fn remine(&mut self, submission: Submission, depth: u64, earlier: bool) {
        if !self.settle().await {
            return refuse_unproposed(vec![submission.reply]);
        }
        let Some(chain) = self.tip_chain() else {
            return refuse_unproposed(vec![submission.reply]);
        };
        let last = chain.head().header.number;
        let depth = depth.min(last - chain.finalized_number());
        match moved(last, depth, earlier, &*self.shared.archive) {
            Err(error) => refuse(submission.reply, error),
            Ok(transactions) => {
                let first = last - (depth - 1);
                let outcome = Some(Outcome::Mined { first, last });
                self.reorg(submission, depth, &transactions, outcome).await;
            }
        }
    }

    /// Replaces the newest blocks, and responds with `outcome`.
    pub(super) async fn reorg(
        &mut self,
        submission: Submission,
        depth: u64,
        transactions: &[(ReorgTransaction, u64)],
        outcome: Option<Outcome>,
    ) {
        let cheats = self.later_cheats().await;
        let extension = Command::Extension(Extension::Reorg(Vec::new()));
        let keeps_next_block = versions::outdated(&*self.log, &extension).await.is_empty();
        if !self.settle().await {
            return refuse_unproposed(vec![submission.reply]);
        }
        let blocks = match self.new_blocks(depth, transactions, cheats, keeps_next_block) {
            Ok(blocks) => blocks,
            Err(error) => return refuse(submission.reply, error),
        };
        let (body, extension) = match cheats {
            _ if keeps_next_block => (Body::Admit(Vec::new()), Some(Extension::Reorg(blocks))),
            LaterCheats::Kept => (Body::Rewind { depth, blocks }, None),
            LaterCheats::Removed => (Body::Reorg { depth, blocks }, None),
        };
        let answers = vec![Answer {
            request: submission.request,
            outcome,
            complete: true,
        }];
        self.propose_envelope(answers, body, extension, Vec::new(), vec![submission.reply])
            .await;
    }

    /// Builds the blocks that replace the newest ones that are not final, with the same transactions.
    pub(super) fn moved_blocks(
        &self,
        depth: u64,
        earlier: bool,
    ) -> Result<Vec<ProposedBlock>, RewindError> {
        let chain = self.tip_chain().ok_or(StoreError::Stale)?;
        let last = chain.head().header.number;
        let depth = depth.min(last - chain.finalized_number());
        let transactions = moved(last, depth, earlier, &*self.shared.archive)?;
        self.new_blocks(depth, &transactions, LaterCheats::Kept, true)
    }

    /// Builds the blocks that replace the newest ones. All entries must be applied.
    fn new_blocks(
        &self,
        depth: u64,
        transactions: &[(ReorgTransaction, u64)],
        cheats: LaterCheats,
        keeps_next_block: bool,
    ) -> Result<Vec<ProposedBlock>, RewindError> {
        let chain = self.tip_chain().ok_or(StoreError::Stale)?;
        let has_blobs = transactions
            .iter()
            .any(|(transaction, _)| transaction.has_blobs());
        // The setup is a cost of the process, not of these blocks.
        if let Some(load) = pending_kzg_setup().filter(|_| has_blobs) {
            block_in_place(load);
        }
        let now_ms = self.environment.now_ms();
        let is_over = self.time_to_build();
        let limit = self.block_limit(&is_over);
        let history = &*self.shared.archive;
        // An estimate does not read the clock, so a timer cancels it.
        let cancel = CancelFlag::within(&self.limits);
        let (flag, timer) = (
            cancel.clone(),
            self.environment.sleep(Duration::from_millis(self.build_ms)),
        );
        self.environment.spawn(Box::pin(async move {
            timer.await;
            flag.cancel();
        }));
        let branch = Branch {
            cancel,
            depth,
            cheats,
            keeps_next_block,
            transactions,
        };
        block_in_place(|| branch.build(chain, history, now_ms, limit))
    }

    /// Loads a part of a dump.
    pub(super) async fn load(&mut self, submission: Submission, part: Arc<LoadPart>) {
        if !self.settle().await {
            return refuse_unproposed(vec![submission.reply]);
        }
        let Some(chain) = self.tip_chain() else {
            return refuse_unproposed(vec![submission.reply]);
        };
        if let Err(rejection) = chain.check_load(&part) {
            submission.reply.send(Submitted::Rejected(rejection));
            return;
        }
        self.propose_one(submission, Body::Load(part)).await;
    }

    pub(super) async fn propose_one(&mut self, submission: Submission, body: Body) {
        let answer = Answer {
            request: submission.request,
            outcome: None,
            complete: true,
        };
        self.propose(vec![answer], body, Vec::new(), vec![submission.reply])
            .await;
    }
}

/// Refuses a request. If the store failed, another attempt may succeed, here or at the next leader.
fn refuse(reply: Reply, error: RewindError) {
    match error {
        RewindError::Rejected(rejection) => {
            reply.send(Submitted::Rejected(rejection));
        }
        RewindError::Store(error) => {
            tracing::error!(%error, "cannot read the blocks to replace");
            refuse_unproposed(vec![reply]);
        }
    }
}

/// Returns the transactions of the `depth` blocks up to `last`, in their order, each with the index of the block before
/// or after its own.
fn moved(
    last: u64,
    depth: u64,
    earlier: bool,
    history: &dyn History,
) -> Result<Vec<(ReorgTransaction, u64)>, RewindError> {
    let Some(last_index) = depth.checked_sub(1) else {
        return Err(Rejection::InvalidValue(format!("block {last} is finalized")).into());
    };
    let mut transactions = Vec::new();
    for index in 0..depth {
        let block = history.block(last - last_index + index)?;
        let block = block.ok_or_else(|| {
            Rejection::InvalidValue("the chain lacks a block that is to be replaced".to_owned())
        })?;
        let target = if earlier {
            index.saturating_sub(1)
        } else {
            last_index.min(index + 1)
        };
        let signed = block.transactions.iter().cloned();
        transactions
            .extend(signed.map(|transaction| (ReorgTransaction::Signed(transaction), target)));
    }
    Ok(transactions)
}

/// The branch that replaces the newest blocks in a reorg.
struct Branch<'a> {
    /// Cancels estimates.
    cancel: CancelFlag,
    depth: u64,
    cheats: LaterCheats,
    /// Whether the settings for the next block are left to it. Members up to version 0.2.0 use them up.
    keeps_next_block: bool,
    /// Each with the index of its block.
    transactions: &'a [(ReorgTransaction, u64)],
}

impl Branch<'_> {
    /// Builds the blocks of the new branch.
    fn build(
        &self,
        chain: &Chain,
        history: &dyn History,
        now_ms: u64,
        limit: TimeLimit<'_>,
    ) -> Result<Vec<ProposedBlock>, RewindError> {
        let depth = self.depth;
        let mut by_block = self.by_block()?;
        let target = chain.rollback_target(depth, "Reorg", history)?;
        if depth == 0 {
            return Ok(Vec::new());
        }
        let mut branch = chain.rolled_back(depth, self.cheats, history)?;
        if self.keeps_next_block {
            branch.clear_next_block();
        }
        let mut blocks = Vec::new();
        for index in 0..depth {
            let number = target.header.number + 1 + index;
            let replaced = history.block(number)?.ok_or(StoreError::Stale)?;
            let wanted = by_block.remove(&index).unwrap_or_default();
            let signed = signed(&branch, &wanted, (now_ms, &self.cancel))?;
            let later = replaced.header.timestamp.checked_add(1);
            let timestamp = later.ok_or_else(|| branch.past_end())?;
            check_blobs(&signed, &branch.next_rules(timestamp))?;
            let built = branch
                .build_block_of(&signed, timestamp, Some(limit))
                .map_err(Rejection::from)?;
            branch
                .append_block(&built, now_ms)
                .map_err(Rejection::from)?;
            blocks.push(BuiltBlock::proposal(&built));
        }
        Ok(blocks)
    }

    /// Sorts the transactions by their blocks. Refuses a branch that one entry cannot hold, and blocks outside of it.
    fn by_block(&self) -> Result<ByBlock<'_>, Rejection> {
        let depth = self.depth;
        let limit = self.cancel.limits().reorg_blocks;
        if depth > limit.value as u64 {
            return Err(Rejection::InvalidValue(format!(
                "Reorg depth {depth} is more than the {} blocks that one reorg replaces (`server.{}`); use \
                 `anvil_rollback` and mine",
                limit.value, limit.key
            )));
        }
        let mut by_block = ByBlock::new();
        for (transaction, index) in self.transactions {
            if *index >= depth {
                return Err(Rejection::InvalidValue(format!(
                    "Block number for reorg tx will exceed the reorged chain height. Block number {index} must not exceed \
                     (depth-1) {}",
                    depth.saturating_sub(1)
                )));
            }
            by_block.entry(*index).or_default().push(transaction);
        }
        Ok(by_block)
    }
}

/// Checks the blobs of a block, as the pool and the builder do for other blocks.
fn check_blobs(block: &[Arc<SignedTransaction>], rules: &ForkRules) -> Result<(), Rejection> {
    let have: u64 = block
        .iter()
        .filter_map(|transaction| transaction.envelope.blob_count())
        .sum();
    let permitted = rules.blobs.map_or(0, |params| params.max_blob_count);
    if have > permitted {
        return Err(Rejection::InvalidTransaction(format!(
            "too many blobs in block: have {have}, permitted {permitted}"
        )));
    }
    let mut carriers = block
        .iter()
        .filter(|transaction| transaction.sidecar.is_some());
    let verified = carriers.try_for_each(|transaction| transaction.verify_blobs());
    verified.map_err(|error| Rejection::InvalidTransaction(error.to_string()))
}

/// Signs the transactions of a block with consecutive nonces.
fn signed(
    branch: &Chain,
    wanted: &[&ReorgTransaction],
    (now_ms, cancel): (u64, &CancelFlag),
) -> Result<Vec<Arc<SignedTransaction>>, Rejection> {
    // A temporary pool assigns the nonces.
    let mut pool = praline_chain::pool::Pool::default();
    let mut signed_ones = Vec::with_capacity(wanted.len());
    for transaction in wanted {
        let signed = match transaction {
            ReorgTransaction::Signed(signed) => Arc::clone(signed),
            ReorgTransaction::Unsigned(request) => {
                let request = completed(branch, request, (now_ms, cancel))?;
                Arc::new(sign(branch, &pool, &request, None, &[], now_ms)?)
            }
        };
        pool.insert(Arc::clone(&signed), branch.nonce(signed.sender)?)?;
        signed_ones.push(signed);
    }
    Ok(signed_ones)
}

/// Completes a request with a sender and gas. If the estimate fails, the block's gas limit is used, as in anvil.
fn completed(
    branch: &Chain,
    request: &TransactionRequest,
    (now_ms, cancel): (u64, &CancelFlag),
) -> Result<TransactionRequest, Rejection> {
    let mut request = request.clone();
    request.from = Some(sender_of(branch, &request, None, now_ms)?);
    if request.gas.is_none() {
        let pending = &PendingBlock::default();
        let estimated = estimate(
            branch,
            &request,
            now_ms,
            Precision::Tolerant,
            Estimator {
                pending,
                cancel,
                rules: &[],
            },
        );
        let whole_block = branch.usable_gas_limit(branch.settings().block_gas_limit);
        request.gas = Some(estimated.unwrap_or(whole_block));
    }
    Ok(request)
}
