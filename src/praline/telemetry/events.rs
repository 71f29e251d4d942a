//! Prints requests, transactions and blocks while nodes run, with anvil's texts.

use super::{
    clean::quoted,
    printer::{Format, Printer},
    time::rfc_2822,
};
use futures::future::BoxFuture;
use praline_chain::block::BlockRecord;
use praline_replica::api::ChainEvent;
use serde_json::json;
use std::{borrow::Cow, collections::BTreeMap, fmt::Write as _, sync::Arc};
use tokio::sync::broadcast::{self, error::RecvError};

/// Returns why a transaction failed, with anvil's text, by block and index.
pub type FailureReasons =
    Arc<dyn Fn(Arc<BlockRecord>, usize) -> BoxFuture<'static, Option<String>> + Send + Sync>;

/// The number of failed transactions of a block that are explained. Each is executed again.
const REASONS_MAX: usize = 16;

/// Prints events of the chain until the node stops. One node of a process suffices, because all have the same events.
pub async fn narrate(
    printer: Printer,
    mut events: broadcast::Receiver<ChainEvent>,
    reasons: FailureReasons,
) {
    loop {
        match events.recv().await {
            Ok(ChainEvent::Block(block)) => {
                let failures = failures(&block, &reasons).await;
                printer.block(&block, &failures);
            }
            Ok(ChainEvent::Removed(blocks)) => printer.removed(&blocks),
            // Missed events are not printed.
            Ok(
                ChainEvent::Transaction(_)
                | ChainEvent::Entry(_)
                | ChainEvent::Console(_)
                | ChainEvent::Diverged(_)
                | ChainEvent::Replaced,
            )
            | Err(RecvError::Lagged(_)) => {}
            Err(RecvError::Closed) => return,
        }
    }
}

/// Returns the reasons of failed transactions, by index.
async fn failures(block: &Arc<BlockRecord>, reasons: &FailureReasons) -> BTreeMap<usize, String> {
    let failed = (0..block.receipts.len()).filter(|index| !block.receipts[*index].receipt.status());
    let mut found = BTreeMap::new();
    for index in failed.take(REASONS_MAX) {
        if let Some(reason) = reasons(Arc::clone(block), index).await {
            found.insert(index, reason);
        }
    }
    found
}

impl Printer {
    /// Prints a request. `node` is `None` where there is only one, so that the line is anvil's.
    pub fn request(&self, node: Option<&str>, method: &str) {
        match (self.format(), node) {
            (Format::Text, Some(node)) => self.text(format!("{node} {method}")),
            (Format::Text, None) => self.text(method),
            (Format::Json, node) => {
                self.json(&json!({ "event": "request", "node": node, "method": method }));
            }
            (Format::Quiet, _) => {}
        }
    }

    /// Prints a failed request as anvil does: the request on one line, the error on the next.
    pub fn failed_request(&self, node: Option<&str>, method: &str, params: &str, message: &str) {
        let message = cut(message);
        match self.format() {
            Format::Text => {
                let (asked, message) = (shortened(params), quoted(&message));
                self.text(format!(
                    "RPC request failed:\n    Request: {method} {asked}\n    Error: {message}\n"
                ));
            }
            Format::Json => self.json(&json!({
                "event": "requestFailed", "node": node, "method": method, "error": message,
            })),
            Format::Quiet => {}
        }
    }

    /// Prints parameters and response of a request.
    pub fn bodies(&self, node: Option<&str>, method: &str, params: &str, response: &str) {
        match self.format() {
            Format::Text => self.text(format!(
                "   > {method} {}\n   < {}",
                shortened(params),
                shortened(response)
            )),
            Format::Json => self.json(&json!({
                "event": "bodies", "node": node, "method": method,
                "params": shortened(params), "answer": shortened(response),
            })),
            Format::Quiet => {}
        }
    }

    /// Prints the trace of a transaction or a call.
    pub fn trace(&self, node: Option<&str>, text: &str) {
        match self.format() {
            Format::Text => self.text(text),
            Format::Json => {
                self.json(&json!({ "event": "trace", "node": node, "text": text }));
            }
            Format::Quiet => {}
        }
    }

    /// Prints output of `console.log` as anvil and Hardhat do.
    pub fn console(&self, node: Option<&str>, line: &str) {
        match self.format() {
            // Harnesses would parse a contract's `Listening on` line as the node's address.
            Format::Text if line.starts_with("Listening on") => {
                self.text(format!(" {}", quoted(line)));
            }
            Format::Text => self.text(quoted(line)),
            Format::Json => {
                self.json(&json!({ "event": "console", "node": node, "line": line }));
            }
            Format::Quiet => {}
        }
    }

    /// Prints a new block.
    pub fn block(&self, block: &BlockRecord, failures: &BTreeMap<usize, String>) {
        match self.format() {
            Format::Text => self.text(block_text(block, failures)),
            Format::Json => self.json(&json!({
                "event": "block",
                "number": block.header.number,
                "hash": block.hash,
                "timestamp": block.header.timestamp,
                "transactions": block.transactions.iter().map(|t| t.hash()).collect::<Vec<_>>(),
                "failures": failures
                    .iter()
                    .filter_map(|(index, reason)| {
                        let transaction = block.transactions.get(*index)?;
                        Some(json!({ "transaction": transaction.hash(), "reason": reason }))
                    })
                    .collect::<Vec<_>>(),
            })),
            Format::Quiet => {}
        }
    }

    /// Prints that `evm_revert` removed blocks, highest first.
    pub fn removed(&self, blocks: &[Arc<BlockRecord>]) {
        let (Some(last), Some(first)) = (blocks.first(), blocks.last()) else {
            return;
        };
        let (first, last) = (first.header.number, last.header.number);
        match self.format() {
            Format::Text => self.text(format!("\n    Blocks removed: {first} to {last}\n")),
            Format::Json => {
                self.json(&json!({ "event": "removed", "first": first, "last": last }));
            }
            Format::Quiet => {}
        }
    }
}

/// The longest body or error that is printed, in characters.
const BODY_MAX: usize = 10_000;

/// Puts a body on one line, and cuts a long one.
fn shortened(json: &str) -> String {
    quoted(&cut(json)).replace("\n    ", " ")
}

/// Cuts a long text. This precedes the escapes, which multiply its size.
fn cut(text: &str) -> Cow<'_, str> {
    match text.char_indices().nth(BODY_MAX) {
        Some((end, _)) => Cow::Owned(format!("{}…", &text[..end])),
        None => Cow::Borrowed(text),
    }
}

/// Formats transactions, then their block, as anvil does.
fn block_text(block: &BlockRecord, failures: &BTreeMap<usize, String>) -> String {
    let mut out = String::new();
    let mined = block.transactions.iter().zip(&block.receipts);
    for (index, (transaction, receipt)) in mined.enumerate() {
        let _ = writeln!(out, "\n    Transaction: {}", transaction.hash());
        if let Some(address) = receipt.contract_address {
            let _ = writeln!(out, "    Contract created: {address}");
        }
        let _ = writeln!(out, "    Gas used: {}", receipt.gas_used);
        if !receipt.receipt.status() {
            let _ = match failures.get(&index) {
                Some(reason) => writeln!(out, "    Error: reverted with: {}", quoted(reason)),
                None => writeln!(out, "    Status: failed"),
            };
        }
    }
    let (number, hash) = (block.header.number, block.hash);
    let time = rfc_2822(block.header.timestamp);
    let _ = writeln!(out, "\n    Block Number: {number}\n    Block Hash: {hash}");
    let _ = writeln!(out, "    Block Time: \"{time}\"");
    out
}
