//! `trace_*`: Parity's traces, in the form of Erigon and reth.
//!
//! The limits are those of [`super::trace`], and `trace_filter` covers at most
//! [`Limits::trace_filter_blocks`](crate::protocol::limits::Limits) blocks. A missing block or transaction is an error,
//! never an empty result.

use crate::{
    context::{
        call::{Call, RpcResult},
        execution::{at, call_gas},
    },
    debugger::traces::{
        Tolerance, find_block, find_transaction, run_traced, trace_mined, with_block, with_calls,
    },
    methods::{
        eth::transactions::Signed,
        table::{Method, methods},
    },
    protocol::{
        error::RpcError,
        format::Json,
        params::{CallAndTypes, CallRequest, TraceCriteria, TraceKinds},
        response::too_large,
    },
};
use alloy::{
    consensus::Transaction as _,
    eips::{BlockId, BlockNumberOrTag},
    primitives::B256,
    rpc::types::{
        BlockOverrides, TransactionRequest,
        state::StateOverride,
        trace::{opcode::BlockOpcodeGas, parity::LocalizedTransactionTrace},
    },
};
use praline_chain::{
    archive::Order,
    block::BlockRecord,
    evm::{
        call::WithConsole,
        trace::{RecordedBlock, TraceLimits, TracedBlock, TracedCall, opcode_gas, parity},
    },
    history::blocks,
    transaction::SignedTransaction,
    view::{View, ViewError},
};

pub(super) const METHODS: &[Method] = methods![
    read body "trace_block" => block;
    read mined "trace_transaction" => transaction;
    read mined "trace_get" => get;
    read traces "trace_filter" => filter;
    read state "trace_call" => call;
    read state "trace_callMany" => call_many;
    read state "trace_rawTransaction" => raw_transaction;
    read mined "trace_replayTransaction" => replay_transaction;
    read body "trace_replayBlockTransactions" => replay_block;
    read mined "trace_transactionOpcodeGas" => transaction_opcode_gas;
    read body "trace_blockOpcodeGas" => block_opcode_gas;
];

fn frames_of_block(
    view: &View,
    block: &BlockRecord,
    tolerance: Tolerance,
    limits: TraceLimits<'_>,
) -> Result<Vec<LocalizedTransactionTrace>, RpcError> {
    with_calls(
        view,
        block,
        tolerance,
        |traced| parity::block_traces(traced, &block.ommers, limits),
        |recorded| recorded.block_traces(limits),
    )
}

async fn block(call: Call, block: BlockId) -> RpcResult {
    run_traced(&call, None, move |view, limits, _| {
        let block = find_block(view, block)?;
        let frames = frames_of_block(view, &block, Tolerance::None, limits)?;
        Json::of(&frames, limits.bytes)
    })
    .await
}

fn frames_of_transaction(
    view: &View,
    hash: B256,
    limits: TraceLimits<'_>,
) -> Result<Vec<LocalizedTransactionTrace>, RpcError> {
    let (block, index) = find_transaction(view, hash, limits)?;
    with_calls(
        view,
        &block,
        Tolerance::None,
        |traced| parity::transaction_traces(traced, index, limits),
        |recorded| recorded.transaction_traces(index, limits),
    )
}

async fn transaction(call: Call, hash: B256) -> RpcResult {
    run_traced(&call, None, move |view, limits, _| {
        Json::of(&frames_of_transaction(view, hash, limits)?, limits.bytes)
    })
    .await
}

/// Returns the frame with an index in the transaction's list. More than one index gives `null`, as in Erigon and reth.
async fn get(call: Call, hash: B256, indexes: Vec<u64>) -> RpcResult {
    run_traced(&call, None, move |view, limits, _| {
        let frames = frames_of_transaction(view, hash, limits)?;
        let frame = match indexes.as_slice() {
            [index] => usize::try_from(*index).ok().and_then(|i| frames.get(i)),
            _ => None,
        };
        Json::of(&frame, limits.bytes)
    })
    .await
}

/// Refuses a range with more than `most` blocks. Numbers in a gap do not count, and a range of empty blocks counts once.
fn check_range(view: &View, first: u64, last: u64, most: u64) -> Result<(), RpcError> {
    let mut stored = blocks(&**view.archive(), first..=last, Order::Ascending);
    let beyond = usize::try_from(most).unwrap_or(usize::MAX);
    if last.saturating_sub(first) < most || stored.nth(beyond).is_none() {
        return Ok(());
    }
    Err(RpcError::invalid_params(format!(
        "block range is too large: {} blocks, at most {most} are searched at once (`server.trace_filter_blocks_max`)",
        last - first + 1
    )))
}

async fn filter(call: Call, criteria: TraceCriteria) -> RpcResult {
    run_traced(&call, None, move |view, limits, server| {
        let tag = |tag: Option<BlockNumberOrTag>, or| view.number_of(tag.unwrap_or(or));
        let first = tag(criteria.from, BlockNumberOrTag::Earliest);
        let head = view.number_of(BlockNumberOrTag::Latest);
        let last = tag(criteria.to, BlockNumberOrTag::Latest).min(head);
        if first > last && criteria.to.is_some() && first <= head {
            return Err(RpcError::invalid_params(
                "invalid parameters: fromBlock cannot be greater than toBlock",
            ));
        }
        view.archive().horizon().check_blocks(first, last)?;
        check_range(view, first, last, server.trace_filter_blocks)?;
        let matcher = criteria.filter.matcher();
        let mut skip = criteria.filter.after.unwrap_or_default();
        let count = criteria.filter.count.unwrap_or(u64::MAX);
        let mut found = vec![b'['];
        let mut matches = 0;
        'blocks: for block in blocks(&**view.archive(), first..=last, Order::Ascending) {
            if view.cancel_flag().is_cancelled() {
                return Err(ViewError::Cancelled.into());
            }
            for frame in frames_of_block(view, &*block?, Tolerance::Rules, limits)? {
                if matches >= count {
                    break 'blocks;
                }
                if !matcher.matches(&frame.trace) {
                    continue;
                }
                if skip > 0 {
                    skip -= 1;
                    continue;
                }
                if matches > 0 {
                    found.push(b',');
                }
                matches += 1;
                found.extend_from_slice(Json::of(&frame, limits.bytes)?.as_bytes());
                if found.len() > limits.bytes {
                    return Err(too_large(limits.bytes));
                }
                // Charge the partial response to the memory budget that all traces share.
                limits.check(found.len())?;
            }
        }
        found.push(b']');
        Ok(Json::raw(found))
    })
    .await
}

/// Traces calls after a block. Each call sees the effects of the earlier ones.
async fn traced_calls(
    call: &Call,
    id: Option<BlockId>,
    calls: Vec<(TracedCall, parity::TraceTypes)>,
    single: bool,
) -> RpcResult {
    let named_gas = calls
        .iter()
        .filter_map(|(traced, _)| traced.request.gas)
        .max();
    let call_gas = call_gas(call, named_gas);
    let (traced, console) = run_traced(call, None, move |view, limits, _| {
        at(view, id.unwrap_or_default(), call_gas, |context| {
            let WithConsole {
                result: results,
                console,
            } = parity::calls(context, &calls, limits)?;
            let traced = match results.first() {
                Some(result) if single => Json::of(result, limits.bytes),
                _ => Json::of(&results, limits.bytes),
            };
            Ok((traced?, console))
        })
    })
    .await?;
    call.printer().print_console(&console);
    Ok(traced)
}

async fn call(
    call: Call,
    CallRequest(request): CallRequest,
    TraceKinds(kinds): TraceKinds,
    id: Option<BlockId>,
    state: Option<StateOverride>,
    block: Option<BlockOverrides>,
) -> RpcResult {
    let asked = TracedCall {
        request,
        state,
        block,
    };
    traced_calls(&call, id, vec![(asked, kinds)], true).await
}

fn plain(request: TransactionRequest) -> TracedCall {
    TracedCall {
        request,
        ..TracedCall::default()
    }
}

async fn call_many(call: Call, calls: Vec<CallAndTypes>, id: Option<BlockId>) -> RpcResult {
    call.node
        .limits()
        .bundle_calls(call.group())
        .check(calls.len(), "calls")?;
    let calls = calls
        .into_iter()
        .map(|CallAndTypes(CallRequest(request), kinds)| (plain(request), kinds.0));
    traced_calls(&call, id, calls.collect(), false).await
}

/// Traces a transaction without sending it.
async fn raw_transaction(
    call: Call,
    Signed(transaction): Signed,
    TraceKinds(kinds): TraceKinds,
    id: Option<BlockId>,
) -> RpcResult {
    if transaction.is_deposit() {
        return Err(
            praline_chain::transaction::TransactionError::TypeNotSupported(transaction.type_byte())
                .into(),
        );
    }
    let asked = plain(request_of(&transaction));
    traced_calls(&call, id, vec![(asked, kinds)], true).await
}

fn request_of(transaction: &SignedTransaction) -> TransactionRequest {
    let mut request = TransactionRequest::from_transaction(transaction.envelope.clone());
    request.from = Some(transaction.sender);
    request.gas = Some(transaction.envelope.gas_limit());
    request
}

async fn replay_transaction(call: Call, hash: B256, TraceKinds(kinds): TraceKinds) -> RpcResult {
    run_traced(&call, None, move |view, limits, _| {
        let (block, index) = find_transaction(view, hash, limits)?;
        let executed =
            |traced: &TracedBlock<'_>| parity::replay_transaction(traced, index, &kinds, limits);
        let results = if RecordedBlock::serves_types(&kinds) {
            with_calls(view, &block, Tolerance::None, executed, |recorded| {
                recorded.replay_transaction(index, &kinds, limits)
            })?
        } else {
            with_block(view, &block, |traced| Ok(executed(traced)?))?
        };
        Json::of(&results, limits.bytes)
    })
    .await
}

async fn replay_block(call: Call, block: BlockId, TraceKinds(kinds): TraceKinds) -> RpcResult {
    run_traced(&call, None, move |view, limits, _| {
        let block = find_block(view, block)?;
        let executed = |traced: &TracedBlock<'_>| parity::replay_block(traced, &kinds, limits);
        let results = if RecordedBlock::serves_types(&kinds) || block.transactions.is_empty() {
            with_calls(view, &block, Tolerance::None, executed, |recorded| {
                recorded.replay_block(&kinds, limits)
            })?
        } else {
            with_block(view, &block, |traced| Ok(executed(traced)?))?
        };
        Json::of(&results, limits.bytes)
    })
    .await
}

/// Returns the gas by instruction (reth).
async fn transaction_opcode_gas(call: Call, hash: B256) -> RpcResult {
    trace_mined(&call, None, hash, |block, index, limits| {
        Json::of(
            &opcode_gas::transaction(block, index, limits)?,
            limits.bytes,
        )
    })
    .await
}

/// Returns the gas by instruction for all transactions of a block.
async fn block_opcode_gas(call: Call, block: BlockId) -> RpcResult {
    run_traced(&call, None, move |view, limits, _| {
        let block = find_block(view, block)?;
        let transactions = if block.transactions.is_empty() {
            Vec::new()
        } else {
            with_block(view, &block, |traced| {
                Ok(opcode_gas::block(traced, limits)?)
            })?
        };
        let gas = BlockOpcodeGas {
            block_hash: block.hash,
            block_number: block.header.number,
            transactions,
        };
        Json::of(&gas, limits.bytes)
    })
    .await
}
