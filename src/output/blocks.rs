//! Formats a block with what its transactions did: in anvil's lines, or compactly for a terminal.

use super::{
    clean::quoted,
    events::{Origin, console_line, failure_lines},
    style::{Mark, Style},
    time::rfc_2822,
};
use praline_chain::block::BlockRecord;
use praline_rpc::TransactionReport;
use std::fmt::Write as _;

/// A block with everything that is printed about it.
#[derive(Clone, Copy)]
pub(super) struct BlockText<'a> {
    pub(super) origin: Origin<'a>,
    pub(super) block: &'a BlockRecord,
    pub(super) reports: &'a [TransactionReport],
    /// The member that mined the block, if the cluster has several.
    pub(super) leader: Option<&'a str>,
    pub(super) style: Style,
}

impl BlockText<'_> {
    pub(super) fn render(self) -> String {
        if self.style.is_compact() {
            self.compact()
        } else {
            self.like_anvil()
        }
    }

    /// Formats one line for the block and two for each transaction, followed by its details.
    fn compact(self) -> String {
        let Self { block, style, .. } = self;
        let mut heading = format!("{}Block {}", self.origin.mark(), block.header.number);
        if let Some(leader) = self.leader {
            let _ = write!(heading, ", mined by {leader} (leader)");
        }
        let time = style.mark(Mark::Faint, rfc_2822(block.header.timestamp));
        let mut out = format!("{heading}  {time}\n");

        let unknown = TransactionReport::default();
        let mined = block.transactions.iter().zip(&block.receipts);
        for (index, (transaction, receipt)) in mined.enumerate() {
            let report = self.reports.get(index).unwrap_or(&unknown);
            let has_failed = !receipt.receipt.status();
            if has_failed {
                out += &failure_lines("", failure_of(report).as_deref().unwrap_or("failed"), style);
            }
            if !report.headline.is_empty() {
                let headline = style.mark(Mark::Strong, quoted(&report.headline));
                let _ = writeln!(out, "  {headline}");
            }

            let facts = format!("  {}  {} gas", transaction.hash(), receipt.gas_used);
            let _ = writeln!(out, "{}", style.mark(Mark::Faint, facts));
            if let Some(address) = receipt.contract_address
                && !has_failed
            {
                let _ = writeln!(out, "    created {address}");
            }
            for line in &report.console {
                let _ = writeln!(out, "    {}", console_line(line));
            }
            for event in &report.events {
                let _ = writeln!(out, "    emitted {}", quoted(event));
            }
            if !has_failed && let Some(items) = &report.failure {
                out += &failure_lines("", items, style);
            }
        }
        out.pop();
        out
    }

    /// Formats the transactions, and then their block. A branch's block has one line, which no tool
    /// takes for the main chain's.
    fn like_anvil(self) -> String {
        let Self { block, style, .. } = self;
        let mark = self.origin.mark();
        // In a pipe, a line of `console.log` is a whole line, as with anvil.
        let indent = if style.is_watched() { "      " } else { "" };
        let faint = |lines: String| style.mark(Mark::Faint, lines) + "\n";

        let mut out = String::new();
        let unknown = TransactionReport::default();
        let mined = block.transactions.iter().zip(&block.receipts);
        for (index, (transaction, receipt)) in mined.enumerate() {
            let report = self.reports.get(index).unwrap_or(&unknown);
            let has_failed = !receipt.receipt.status();
            out.push('\n');
            if has_failed && style.is_watched() {
                let failure = failure_of(report);
                out += &failure_lines(&mark, failure.as_deref().unwrap_or("failed"), style);
            }
            if !report.headline.is_empty() {
                let headline = style.mark(Mark::Strong, quoted(&report.headline));
                let _ = writeln!(out, "    {mark}{headline}");
            }
            for line in &report.console {
                let _ = writeln!(out, "{indent}{}", console_line(line));
            }

            out += &faint(format!("    Transaction: {}", transaction.hash()));
            if let Some(address) = receipt.contract_address {
                let _ = writeln!(out, "    Contract created: {address}");
            }
            out += &faint(format!("    Gas used: {}", receipt.gas_used));
            if has_failed && !style.is_watched() {
                let _ = match failure_of(report) {
                    Some(text) => writeln!(out, "    Error: {text}"),
                    None => writeln!(out, "    Status: failed"),
                };
            }
            if !has_failed && let Some(items) = &report.failure {
                out += &failure_lines(&mark, items, style);
            }
        }

        let number = block.header.number;
        let hash = block.hash;
        out.push('\n');
        if self.origin.branch.is_some() {
            return out + &faint(format!("    {mark}Block {number}: {hash}"));
        }
        let time = rfc_2822(block.header.timestamp);
        let mut lines = format!(
            "    Block Number: {number}\n    Block Hash: {hash}\n    Block Time: \"{time}\""
        );
        if let Some(leader) = self.leader {
            let _ = write!(lines, "\n    Mined by: {leader} (leader)");
        }
        out + &faint(lines)
    }
}

/// Returns the explanation of a failed transaction, or else anvil's reason.
fn failure_of(report: &TransactionReport) -> Option<String> {
    let reason = || {
        Some(format!(
            "reverted with: {}",
            quoted(report.reason.as_ref()?)
        ))
    };
    report.failure.clone().or_else(reason)
}
