//! Reports a transaction that was mined and has failed as an error, if the config asks for that.

use super::{ganache, ganache6};
use crate::{
    context::call::Call,
    debugger::{
        failures::{names_cause, shown_cause},
        traces::{on_state, run_traced, with_block},
    },
    protocol::{
        error::{Failures, RpcError},
        like::Like,
    },
};
use praline_chain::{
    block::BlockRecord,
    command::Outcome,
    evm::trace::{TraceLimits, TracedBlock, failed_run, failure::transaction_failure},
    view::View,
};
use praline_replica::failure_watch::FailureWatch;
use praline_solidity::explain;
use std::sync::Arc;

/// Returns whether a call fails if a transaction that it mines fails.
pub(super) fn are_reported(call: &Call) -> bool {
    let node = &call.node;
    node.settings.failures != Failures::InReceipts
        && match call.method {
            "eth_sendRawTransaction" | "eth_sendTransaction" | "eth_sendUnsignedTransaction" => {
                true
            }
            "personal_sendTransaction" => node.settings.like == Some(Like::Ganache6),
            "evm_mine" | "miner_start" => {
                node.settings.failures == Failures::AsGanache
                    && matches!(node.settings.like, Some(Like::Ganache | Like::Ganache6))
            }
            _ => false,
        }
}

/// Fails with the first failed transaction of a write. `watch` must be older than the write.
pub(super) async fn check_write(
    call: &Call,
    outcome: Outcome,
    watch: Option<Arc<FailureWatch>>,
) -> Result<(), RpcError> {
    let own_call = call.clone();
    let Some(blocks) = watch.and_then(|watch| watch.failures_up_to(&outcome)) else {
        return run_traced(call, None, move |view, limits, _| {
            let Some((record, index)) = find_stored_failure(view, &outcome)? else {
                return Ok(());
            };
            with_block(view, &record, |block| {
                report(&own_call, view, block, index, limits)
            })
        })
        .await;
    };
    let mut failures = blocks.into_iter();
    let Some((index, mined)) =
        failures.find_map(|mined| Some((first_failure(&mined.block, &outcome)?, mined)))
    else {
        return Ok(());
    };
    run_traced(call, None, move |_, limits, _| {
        on_state(&mined.view, &mined.block, None, &mined.state, |block| {
            report(&own_call, &mined.view, block, index, limits)
        })
    })
    .await
}

/// Returns the index of a block's first failed transaction that belongs to a write.
fn first_failure(block: &BlockRecord, outcome: &Outcome) -> Option<usize> {
    let mut all = block.transactions.iter().zip(&block.receipts);
    all.position(|(transaction, record)| {
        !record.receipt.status()
            && match outcome {
                Outcome::Transaction(hash) => transaction.hash() == hash,
                Outcome::Mined { first, last } => (*first..=*last).contains(&block.header.number),
                _ => false,
            }
    })
}

/// Looks up a write that this call has not seen happen, such as that of an earlier attempt.
fn find_stored_failure(
    view: &View,
    outcome: &Outcome,
) -> Result<Option<(Arc<BlockRecord>, usize)>, RpcError> {
    let removed = || {
        RpcError::server(
            "the write has happened, but whether its transaction has succeeded is unknown, because \
             a revert or pruning has removed it since",
        )
    };
    let failure_in =
        |block: Arc<BlockRecord>| first_failure(&block, outcome).map(|index| (block, index));
    match *outcome {
        Outcome::Transaction(hash) if view.chain().pool().get(&hash).is_none() => {
            return Ok(failure_in(view.transaction(hash)?.ok_or_else(removed)?.0));
        }
        Outcome::Mined { first, last } => {
            for number in first..=last {
                let block = view.block(number.into())?.ok_or_else(removed)?;
                if block.transactions.is_empty() {
                    break;
                }
                if let Some(failure) = failure_in(block) {
                    return Ok(Some(failure));
                }
            }
        }
        _ => {}
    }
    Ok(None)
}

/// Runs a failed transaction again, and returns the imitated node's error for it.
fn report(
    call: &Call,
    view: &View,
    block: &TracedBlock<'_>,
    index: usize,
    limits: TraceLimits<'_>,
) -> Result<(), RpcError> {
    let (node, hash) = (&call.node, *block.transactions[index].hash());
    let failure = transaction_failure(block, index, limits)?
        .ok_or_else(|| RpcError::server(format!("transaction {hash} has failed")))?;
    let error = match node.settings.failures {
        Failures::AsGanache if node.settings.like == Some(Like::Ganache6) => {
            ganache6::errors::runtime_error(hash, &failure)
        }
        Failures::AsGanache => ganache::errors::runtime_error(Some(hash), &failure),
        Failures::AsHardhat | Failures::InReceipts => RpcError::failed(&failure),
    };
    if names_cause(call)
        && let Ok(Some(frame)) =
            failed_run::of_transaction(failed_run::Detail::Path, block, index, limits)
    {
        let trace = explain(&frame, &call.lookup().project(view));
        return Err(error.inferring(shown_cause(call, &trace)));
    }
    Err(error)
}
