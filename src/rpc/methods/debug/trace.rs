//! `debug_trace*`: geth's tracers.
//!
//! Each trace runs on a blocking thread. The time limit is `timeout` per transaction (5 s, as in geth), and
//! [`Limits::run`](crate::protocol::limits::Limits) per request. The general limit on response size applies.

use crate::{
    context::{
        call::{Call, RpcResult, is_pending},
        execution::{self, with_context},
    },
    debugger::traces::{
        Tolerance, find_block, find_transaction, has_state_before, on_state, run_traced,
        with_block, with_calls,
    },
    methods::{
        eth::call_defaults::complete_call,
        table::{Method, methods},
    },
    protocol::{
        error::RpcError,
        format::Json,
        params::{Argument, CallRequest, TraceCallConfig, TraceConfig, parse_go_duration},
    },
};
use alloy::{
    consensus::{Block, Transaction as _},
    eips::{BlockId, BlockNumberOrTag},
    primitives::{B256, Bytes},
};
use alloy_rlp::{Decodable as _, Header};
use praline_chain::{
    block::BlockRecord,
    evm::trace::{
        self, RecordedBlock, TraceError, TraceLimits, TracedBlock, TracedCall, TracerOptions,
    },
    transaction::{Envelope, SignedTransaction},
    view::View,
};
use std::{sync::Arc, time::Duration};

pub(super) const METHODS: &[Method] = methods![
    read mined "debug_traceTransaction" => trace_transaction;
    read state "debug_traceCall" => trace_call;
    read body "debug_traceBlockByNumber" => trace_block::<BlockNumberOrTag>;
    read body "debug_traceBlockByHash" => trace_block::<B256>;
    read "debug_traceBlock" => trace_raw_block;
];

fn timeout(config: &TraceConfig) -> Result<Option<Duration>, RpcError> {
    let parse = |text: &String| {
        parse_go_duration(text)
            .ok_or_else(|| RpcError::server(format!("time: invalid duration {text:?}")))
    };
    config.timeout.as_ref().map(parse).transpose()
}

async fn trace_transaction(call: Call, hash: B256, config: Option<TraceConfig>) -> RpcResult {
    let mut config = config
        .unwrap_or_default()
        .in_form(call.node.conventions.struct_logs);
    if let TracerOptions::StructLogs(options) = &mut config.tracer {
        options.has_depth_zero = call.node.conventions.has_depth_zero;
    }
    run_traced(&call, timeout(&config)?, move |view, limits, _| {
        let ((block, index), tracer) = (find_transaction(view, hash, limits)?, &config.tracer);
        with_tracer(
            view,
            &block,
            tracer,
            |traced| trace::trace_transaction(traced, index, tracer, limits),
            |recorded| recorded.trace_transaction(index, tracer, limits),
        )
    })
    .await
}

/// Executes a block for a tracer, unless recorded calls serve it.
fn with_tracer(
    view: &View,
    block: &BlockRecord,
    tracer: &TracerOptions,
    executed: impl FnOnce(&TracedBlock<'_>) -> Result<String, TraceError>,
    recorded: impl FnOnce(&RecordedBlock<'_>) -> Result<String, TraceError>,
) -> RpcResult {
    let needs_execution = match tracer {
        // Only an execution has positions. Without a state, the calls are still of use.
        TracerOptions::Call(options) if options.with_positions => has_state_before(view, block)?,
        tracer => !RecordedBlock::serves_tracer(tracer),
    };
    // Unlike geth, return an empty list for the genesis block too: an error there stops indexers such as Ponder.
    let text = if needs_execution && !block.transactions.is_empty() {
        with_block(view, block, |traced| Ok(executed(traced)?))?
    } else {
        with_calls(view, block, Tolerance::None, executed, recorded)?
    };
    Ok(Json::raw(text))
}

/// Traces all transactions of a block of the chain.
fn trace_stored(
    view: &View,
    block: &BlockRecord,
    tracer: &TracerOptions,
    limits: TraceLimits<'_>,
) -> RpcResult {
    with_tracer(
        view,
        block,
        tracer,
        |traced| trace::trace_block(traced, tracer, limits),
        |recorded| recorded.trace_block(tracer, limits),
    )
}

async fn trace_block<B: Argument + Into<BlockId>>(
    call: Call,
    block: B,
    config: Option<TraceConfig>,
) -> RpcResult {
    let id = block.into();
    let config = config
        .unwrap_or_default()
        .in_form(call.node.conventions.struct_logs);
    run_traced(&call, timeout(&config)?, move |view, limits, _| {
        let traced = |block: &TracedBlock<'_>| {
            Ok(trace::trace_block(block, &config.tracer, limits).map(Json::raw)?)
        };
        if is_pending(id) {
            let block = view.build_pending()?.block;
            return on_state(view, &block, None, view.chain().state(), traced);
        }
        trace_stored(view, &*find_block(view, id)?, &config.tracer, limits)
    })
    .await
}

async fn trace_raw_block(call: Call, bytes: Bytes, config: Option<TraceConfig>) -> RpcResult {
    let limit = call.node.limits().block_transactions(call.group());
    let config = config
        .unwrap_or_default()
        .in_form(call.node.conventions.struct_logs);
    run_traced(&call, timeout(&config)?, move |view, limits, server| {
        let traced = |block: &TracedBlock<'_>| {
            Ok(trace::trace_block(block, &config.tracer, limits).map(Json::raw)?)
        };
        let undecodable =
            |problem: String| RpcError::server(format!("could not decode block: {problem}"));
        let mut rest = bytes.as_ref();
        limit.check(count_transactions(rest).unwrap_or_default(), "transactions")?;
        let block = Block::<Envelope>::decode(&mut rest)
            .map_err(|problem| undecodable(problem.to_string()))?;
        if !rest.is_empty() {
            return Err(undecodable(
                "rlp: input contains more than one value".into(),
            ));
        }
        let hash = block.header.hash_slow();
        // Prefer the stored block: it may have impersonated senders, and cheats may have been applied before it.
        if let Some(known) = view.block(BlockId::from(hash))? {
            return trace_stored(view, &known, &config.tracer, limits);
        }
        if block.header.number == 0 {
            return Err(TraceError::Genesis.into());
        }
        let parent = block.header.parent_hash;
        let at = view
            .block(BlockId::from(parent))?
            .ok_or_else(|| RpcError::server(format!("block {parent} not found")))?;
        let state = view.block_and_state(BlockId::from(at.hash))?.state;
        let most = server.call_gas.cap(view.chain(), at.header.gas_limit);
        let mut transactions = block.body.transactions.iter();
        transactions.try_for_each(|transaction| refuse_gas_above(most, transaction))?;
        let record = external_block(view, block, hash)?;
        on_state(view, &record, Some(hash), state.as_ref(), traced)
    })
    .await
}

/// Returns an error if a client-supplied transaction exceeds the gas limit for calls.
pub(crate) fn refuse_gas_above(most: u64, transaction: &Envelope) -> Result<(), RpcError> {
    let gas = transaction.gas_limit();
    if gas <= most {
        return Ok(());
    }
    let hash = transaction.hash();
    Err(RpcError::invalid_params(format!(
        "transaction {hash} has {gas} gas, and calls have at most {most}; raise the limit with `--call-gas-limit`"
    )))
}

/// Counts the transactions in a block's RLP, up to the first malformed one, without decoding them: a dozen bytes may
/// decode to hundreds.
fn count_transactions(mut block: &[u8]) -> alloy_rlp::Result<usize> {
    let mut fields = Header::decode_bytes(&mut block, true)?;
    let _header = Header::decode_bytes(&mut fields, true)?;
    let mut list = Header::decode_bytes(&mut fields, true)?;
    let skip = || {
        let length = Header::decode(&mut list).ok()?.payload_length;
        list = list.get(length..)?;
        Some(())
    };
    Ok(std::iter::from_fn(skip).count())
}

/// Recovers the senders of client-supplied transactions. That may take seconds, so it is cancelled with the request.
pub(super) fn recover_all<T, E: Into<RpcError>>(
    view: &View,
    given: Vec<T>,
    recover: impl Fn(T) -> Result<SignedTransaction, E>,
) -> Result<Vec<Arc<SignedTransaction>>, RpcError> {
    let one = |transaction| -> Result<_, RpcError> {
        if view.cancel_flag().is_cancelled() {
            return Err(TraceError::Timeout.into());
        }
        recover(transaction).map(Arc::new).map_err(Into::into)
    };
    given.into_iter().map(one).collect()
}

/// Converts a client-supplied block, and recovers its senders.
fn external_block(
    view: &View,
    block: Block<Envelope>,
    hash: B256,
) -> Result<BlockRecord, RpcError> {
    let recover = |envelope| SignedTransaction::recover(envelope, None);
    Ok(BlockRecord {
        transactions: recover_all(view, block.body.transactions, recover)?,
        ommers: block.body.ommers,
        withdrawals: block.body.withdrawals,
        header: block.header,
        hash,
        receipts: Vec::new(),
        version: 0,
        from_dump: false,
        range: None,
        access_list: None,
    })
}

async fn trace_call(
    call: Call,
    CallRequest(request): CallRequest,
    block: Option<BlockId>,
    config: Option<TraceCallConfig>,
) -> RpcResult {
    let (id, mut config) = (block.unwrap_or_default(), config.unwrap_or_default());
    config.trace = config.trace.in_form(call.node.conventions.struct_logs);
    if is_pending(id) && config.tx_index.is_some() {
        return Err(RpcError::server(
            "`txIndex` needs a mined block, not `pending`",
        ));
    }
    let asked = TracedCall {
        request,
        state: config.state.take(),
        block: config.block.take(),
    };
    let asked = complete_call(&call, asked, id).await?;
    let timeout = timeout(&config.trace)?;
    let call_gas = execution::call_gas(&call, asked.request.gas);
    let traced = run_traced(&call, timeout, move |view, limits, _| {
        let tracer = &config.trace.tracer;
        if is_pending(id) {
            return execution::at(view, id, call_gas, |context| {
                Ok(trace::trace_call(context, &asked, None, tracer, limits)?)
            });
        }
        find_block(view, id)?;
        let at = view.block_and_state(id)?;
        let header = &at.block.header;
        let state = at.state.as_ref();
        with_context(view, header, state, call_gas, |context| {
            let Some(index) = config.tx_index else {
                return Ok(trace::trace_call(context, &asked, None, tracer, limits)?);
            };
            with_block(view, &at.block, |block| {
                let before = Some((block, index));
                Ok(trace::trace_call(context, &asked, before, tracer, limits)?)
            })
        })
    })
    .await?;
    call.printer().print_console(&traced.console);
    Ok(Json::raw(traced.result))
}
