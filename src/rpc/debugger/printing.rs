//! Prints executions of mined transactions: Solidity's `console.log`, and traces.
//!
//! While it executes a block, every node notes which transactions may have called the console
//! ([`ChainEvent::Console`]). The server records the hashes of the transactions that its own clients sent. A
//! transaction is executed again for printing only if it is in both sets. Traces work the same way, with the block
//! event. The formats of console calls and traces are defined elsewhere.
//!
//! Where a narrator wants details, `console.log` and stack traces are part of its report of the block instead.

use super::{
    narration::{Narration, report_missed_blocks, with_names},
    printer::{CAN_PRINT, Traces, headed},
};
use crate::{
    context::{Context, call::Call},
    debugger::{
        failures::{self, Depth},
        traces::{find_transaction, run_traced, trace_mined, with_block},
    },
};
use alloy::primitives::B256;
use praline_chain::{
    block::BlockRecord,
    evm::trace::{
        self, StructLogOptions, TracerOptions, console::transaction_lines, tree::transaction_tree,
    },
};
use praline_replica::api::ChainEvent;
use praline_types::Role;
use serde::Deserialize;
use std::{
    fmt::Write as _,
    sync::{Arc, Weak, atomic::Ordering::Relaxed},
};
use tokio::sync::{
    broadcast::{Receiver, error::RecvError},
    mpsc,
};

/// The maximum number of printed instructions per transaction.
const OPCODES_MAX: usize = 100_000;
/// The number of a branch's events that wait to be narrated; further ones are not printed.
const QUEUE_MAX: usize = 4_096;

/// Records a transaction from a client of this node, so that it is printed once it is mined.
pub(crate) fn sent(context: &Arc<Context>, hash: B256) {
    if !CAN_PRINT {
        return;
    }
    let printer = &context.printer;
    let is_separate = !printer.is_narrated();
    if is_separate && printer.console.is_some() && printer.console_callers.sent(hash) {
        let printing = print_console(Arc::clone(context), hash);
        context.node.host.spawn(Box::pin(printing));
    }
    if is_separate && printer.stack_traces.is_some() && printer.failed.sent(hash) {
        let printing = print_stack_trace(Arc::clone(context), hash);
        context.node.host.spawn(Box::pin(printing));
    }
    if printer.traces.is_some() && printer.mined.sent(hash) {
        let printing = print_traces(Arc::clone(context), hash);
        context.node.host.spawn(Box::pin(printing));
    }
}

/// Processes the chain's events until the chain or the server stops.
pub(crate) async fn follow(context: Weak<Context>, mut events: Receiver<ChainEvent>) {
    loop {
        let event = match events.recv().await {
            Ok(event) => event,
            Err(RecvError::Lagged(_)) => {
                context
                    .upgrade()
                    .inspect(|context| report_missed_blocks(context));
                continue;
            }
            Err(RecvError::Closed) => return,
        };
        let Some(context) = context.upgrade() else {
            return;
        };
        print(context, event).await;
    }
}

/// Processes one event of a chain that has no [`follow`] task.
pub(crate) fn happened(context: &Arc<Context>, event: &ChainEvent) {
    if !CAN_PRINT {
        return;
    }
    narrate(context, event);
    let is_separate = !context.printer.is_narrated();
    let is_printed = match event {
        ChainEvent::Console(_) => is_separate && context.printer.wants_console(),
        ChainEvent::Block(block) => {
            let has_failure = || block.receipts.iter().any(|record| !record.receipt.status());
            let printer = &context.printer;
            printer.traces.is_some()
                || (is_separate && printer.stack_traces.is_some() && has_failure())
        }
        _ => false,
    };
    if is_printed {
        let printing = print(Arc::clone(context), event.clone());
        context.node.host.spawn(Box::pin(printing));
    }
}

/// Passes an event of a branch or of a named chain to its narration, in order.
fn narrate(context: &Arc<Context>, event: &ChainEvent) {
    let is_told = match event {
        // An empty block of a branch is not worth five lines.
        ChainEvent::Block(block) => !block.transactions.is_empty(),
        ChainEvent::Console(_) | ChainEvent::Removed(_) => true,
        _ => false,
    };
    if !is_told || context.printer.narrator.is_none() {
        return;
    }
    // The members of one process share a terminal.
    if context.branch.is_none() && context.backend.status().role != Role::Leader {
        return;
    }
    let queue = context.printer.queue.get_or_init(|| {
        let (queue, mut events) = mpsc::channel(QUEUE_MAX);
        let mut narration = Narration::new(context);
        // The task ends with the context, which has the sender.
        context.node.host.spawn(Box::pin(async move {
            while let Some((event, _context)) = events.recv().await {
                narration.event(event).await;
            }
        }));
        queue
    });
    let is_full = &context.printer.is_queue_full;
    if queue.capacity() > QUEUE_MAX / 2 {
        is_full.store(false, Relaxed);
    }
    let queued = queue.try_send((event.clone(), Arc::clone(context)));
    if queued.is_err() && !is_full.swap(true, Relaxed) {
        report_missed_blocks(context);
    }
}

async fn print(context: Arc<Context>, event: ChainEvent) {
    match event {
        ChainEvent::Console(hash) if context.printer.console_callers.reported(hash) => {
            print_console(context, hash).await;
        }
        ChainEvent::Block(block) => print_traces_of(context, &block).await,
        _ => {}
    }
}

async fn print_traces_of(context: Arc<Context>, block: &BlockRecord) {
    let printer = &context.printer;
    for (transaction, record) in block.transactions.iter().zip(&block.receipts) {
        let hash = *transaction.hash();
        let has_failed = !record.receipt.status();
        if has_failed && printer.stack_traces.is_some() && printer.failed.reported(hash) {
            print_stack_trace(Arc::clone(&context), hash).await;
        }
        if printer.traces.is_some() && printer.mined.reported(hash) {
            print_traces(Arc::clone(&context), hash).await;
        }
    }
}

async fn print_stack_trace(context: Arc<Context>, hash: B256) {
    match failures::of_transaction(&Call::own(&context), hash, Depth::Values).await {
        Ok(Some(trace)) => {
            let link = super::narration::debug_link(&context, format_args!("tx/{hash}"));
            context.printer.print_stack_trace(&trace, &link);
        }
        Ok(None) => {}
        Err(error) => {
            context
                .printer
                .print_obstacle(format_args!("transaction {hash}"), error.message());
        }
    }
}

async fn print_console(context: Arc<Context>, hash: B256) {
    match trace_mined(&Call::own(&context), None, hash, transaction_lines).await {
        Ok(lines) => context.printer.print_console(&lines),
        Err(error) => {
            tracing::debug!(%hash, ?error, "cannot print the console.log of a transaction");
        }
    }
}

async fn print_traces(context: Arc<Context>, hash: B256) {
    let Some(Traces {
        print,
        trees,
        opcodes,
    }) = context.printer.traces.clone()
    else {
        return;
    };
    let call = Call::own(&context);
    let named = call.clone();
    let texts = run_traced(&call, None, move |view, limits, _| {
        let (record, index) = find_transaction(view, hash, limits)?;
        with_block(view, &record, |block| {
            let mut texts = Vec::new();
            let failed = !record.receipts[index].receipt.status();
            if let Some(trees) = trees.filter(|trees| failed || !trees.failed_only) {
                let tree = with_names(&named, Some(record.hash), |names| {
                    let tree = transaction_tree(block, index, trees.style, Some(names), limits);
                    Ok(tree?)
                })?;
                texts.push(headed(&tree));
            }
            if opcodes {
                let options = TracerOptions::StructLogs(StructLogOptions {
                    disable_stack: true,
                    disable_storage: true,
                    ..StructLogOptions::default()
                });
                let json = trace::trace_transaction(block, index, &options, limits)?;
                texts.push(instructions(&json));
            }
            Ok(texts)
        })
    });
    match texts.await {
        Ok(texts) => texts.iter().for_each(|text| (print.0)(text)),
        Err(error) => tracing::debug!(%hash, ?error, "cannot print the trace of a transaction"),
    }
}

/// An instruction of geth's struct logs.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Step {
    pc: u64,
    op: String,
    gas: u64,
    gas_cost: u64,
    depth: usize,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Steps {
    struct_logs: Vec<Step>,
}

/// Formats struct logs as lines: position, instruction, remaining gas and cost, indented by depth.
fn instructions(json: &str) -> String {
    let Ok(Steps { struct_logs }) = serde_json::from_str(json) else {
        return String::new();
    };
    let mut out = String::from("Instructions:\n");
    for step in struct_logs.iter().take(OPCODES_MAX) {
        let indent = 2 * step.depth;
        let Step {
            pc,
            op,
            gas,
            gas_cost,
            ..
        } = step;
        let _ = writeln!(
            out,
            "{:indent$}{pc:>6} {op:<14} gas {gas} cost {gas_cost}",
            ""
        );
    }
    if struct_logs.len() > OPCODES_MAX {
        let _ = writeln!(out, "  … {} more", struct_logs.len() - OPCODES_MAX);
    }
    out
}
