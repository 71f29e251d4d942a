//! Plans rollbacks and reorgs.

use super::{Leader, Proposal, Refusal, admission::sign};
use crate::router::prepare::{Estimator, estimate, sender_of};
use alloy::{consensus::Transaction as _, rpc::types::TransactionRequest};
use praline_chain::{
    BuiltBlock, Chain, LaterCheats, Rejection, RewindError,
    archive::StoreError,
    block::ProposedBlock,
    cancel::CancelFlag,
    command::{Body, Extension, ReorgTransaction},
    evm::{call::Precision, time_limit::TimeLimit},
    history::History,
    pending::PendingBlock,
    spec::ForkRules,
    transaction::{SignedTransaction, pending_kzg_setup},
};
use praline_types::task::block_in_place;
use std::{collections::HashMap, sync::Arc, time::Duration};

/// The transactions of a reorg, by the index of their block.
type ByBlock<'a> = HashMap<u64, Vec<&'a ReorgTransaction>>;

/// Removes the newest blocks.
pub(super) fn roll_back(leader: &Leader<'_>, depth: u64) -> Result<Proposal, Refusal> {
    let history = leader.history()?;
    let target = leader.chain.rollback_target(depth, "Rollback", history)?;
    let rewind = Body::Rewind {
        depth,
        blocks: Vec::new(),
    };
    Ok(Proposal::from(rewind).with(leader.chain.keeping_earlier_time(&target)))
}

/// Replaces the newest blocks.
pub(super) fn reorg(
    leader: &Leader<'_>,
    depth: u64,
    transactions: &[(ReorgTransaction, u64)],
) -> Result<Proposal, Refusal> {
    let blocks = new_blocks(leader, leader.history()?, depth, transactions)?;
    Ok(Extension::Reorg(blocks).into())
}

/// Builds blocks with the same transactions, in place of the newest ones that are neither final
/// nor in the baseline.
pub(super) fn moved_blocks(
    leader: &Leader<'_>,
    history: &dyn History,
    depth: u64,
    earlier: bool,
) -> Result<Vec<ProposedBlock>, RewindError> {
    let last = leader.chain.head().header.number;
    let depth = depth
        .min(last - leader.chain.finalized_number())
        .min(leader.chain.blocks_after_baseline());
    let transactions = moved(last, depth, earlier, history)?;
    new_blocks(leader, history, depth, &transactions)
}

/// Builds the blocks that replace the newest ones.
fn new_blocks(
    leader: &Leader<'_>,
    history: &dyn History,
    depth: u64,
    transactions: &[(ReorgTransaction, u64)],
) -> Result<Vec<ProposedBlock>, RewindError> {
    let Leader { chain, node, .. } = *leader;
    // The setup is a cost of the process, not of these blocks.
    if transactions.iter().any(|(it, _)| it.has_blobs())
        && let Some(load) = pending_kzg_setup()
    {
        block_in_place(load);
    }

    // An estimate does not read the clock, so a timer cancels it.
    let cancel = CancelFlag::within(&node.limits);
    let flag = cancel.clone();
    let timer = node.environment.sleep(Duration::from_millis(node.build_ms));
    node.environment.spawn(Box::pin(async move {
        timer.await;
        flag.cancel();
    }));

    let branch = Branch {
        cancel,
        depth,
        transactions,
    };
    block_in_place(|| node.limited(|limit| branch.build(chain, history, leader.now_ms(), limit)))
}

/// Returns the transactions of the `depth` blocks up to `last`, in their order, each with the index
/// of the block before or after its own.
fn moved(
    last: u64,
    depth: u64,
    earlier: bool,
    history: &dyn History,
) -> Result<Vec<(ReorgTransaction, u64)>, RewindError> {
    let Some(last_index) = depth.checked_sub(1) else {
        let reason = format!("block {last} is finalized, or in the baseline");
        return Err(Rejection::InvalidValue(reason).into());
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
        limit: Option<TimeLimit<'_>>,
    ) -> Result<Vec<ProposedBlock>, RewindError> {
        let depth = self.depth;
        let mut by_block = self.by_block()?;
        let target = chain.rollback_target(depth, "Reorg", history)?;
        if depth == 0 {
            return Ok(Vec::new());
        }
        let mut branch = chain.rolled_back(depth, LaterCheats::Kept, history)?;
        branch.clear_next_block();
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
                .build_block_of(&signed, timestamp, limit)
                .map_err(Rejection::from)?;
            branch
                .append_block(&built, now_ms)
                .map_err(Rejection::from)?;
            blocks.push(BuiltBlock::proposal(&built));
        }
        Ok(blocks)
    }

    /// Sorts the transactions by their blocks. Refuses a branch that one entry cannot hold, and
    /// blocks outside of it.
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

/// Completes a request with a sender and gas. If the estimate fails, the block's gas limit is used,
/// as in anvil.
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
