//! Prints requests, transactions and blocks while nodes run, with anvil's texts.
//!
//! anvil's lines stay together and unchanged, because tools parse them. What a transaction did stands before them.
//! On a terminal, a failure begins with its cause instead, and the compact style has shorter lines.

use super::{
    blocks::BlockText,
    clean::quoted,
    printer::{Format, Printer},
    style::{Mark, Style},
};
use praline_chain::block::BlockRecord;
use praline_rpc::{FailureDetail, TransactionReport};
use serde_json::{Value, json};
use std::{borrow::Cow, fmt::Write as _, sync::Arc};

/// The node and the chain that a line is about.
#[derive(Clone, Copy, Debug, Default)]
pub struct Origin<'a> {
    /// `None` where there is only one node, so that the lines are anvil's.
    pub node: Option<&'a str>,
    /// `None` for the main chain.
    pub branch: Option<&'a str>,
}

impl Origin<'_> {
    /// Returns what precedes a line of a branch.
    pub(super) fn mark(self) -> String {
        (self.branch).map_or_else(String::new, |name| format!("[{name}] "))
    }

    /// Adds the branch to an event.
    fn event(self, mut event: Value) -> Value {
        if let Some(name) = self.branch {
            event["branch"] = name.into();
        }
        event
    }
}

impl Printer {
    /// Prints the name of a requested method.
    pub fn request(&self, origin: Origin<'_>, method: &str) {
        match (self.format(), origin.node) {
            (Format::Text, Some(node)) => {
                self.request_line(format!("{node} {}", origin.mark()), method);
            }
            (Format::Text, None) => self.request_line(origin.mark(), method),
            (Format::Json, node) => {
                let event = json!({ "event": "request", "node": node, "method": method });
                self.json(&origin.event(event));
            }
            (Format::Quiet, _) => {}
        }
    }

    /// Prints that a follower has passed a write on.
    pub fn forwarded(&self, origin: Origin<'_>, leader: &str) {
        if self.format() == Format::Text {
            self.request(origin, &format!("forwarded a write to {leader} (leader)"));
        } else {
            let event = json!({ "event": "forwarded", "node": origin.node, "leader": leader });
            self.json(&origin.event(event));
        }
    }

    /// Prints a failed request, with its explanation if there is one.
    pub fn failed_request(
        &self,
        origin: Origin<'_>,
        (method, params): (&str, &str),
        message: &str,
        detail: Option<FailureDetail<'_>>,
    ) {
        let message = cut(message);
        let explanation = match detail {
            Some(FailureDetail::Explained(text)) => Some(text),
            Some(FailureDetail::Counted(_)) | None => None,
        };
        let is_counted = matches!(detail, Some(FailureDetail::Counted(_)));
        // The repetitions of a failure share its link, even if the time in its text changes.
        let link = explanation
            .and_then(|text| text.rsplit_once("\n    Debug: "))
            .map(|(_, link)| link.to_owned());
        match self.format() {
            Format::Text if self.style().is_watched() && is_counted => {
                self.request_line(origin.mark(), &format!("✗ further failures in {method}"));
            }
            Format::Text if self.style().is_watched() => {
                let asked = || {
                    let params = shortened(params);
                    let end = params.char_indices().nth(PARAMS_SHOWN_MAX);
                    end.map_or_else(|| params.clone(), |(end, _)| format!("{}…", &params[..end]))
                };
                let explained = explanation.and_then(|text| text.split_once("\n    "));
                let (call, failure) = match explained {
                    Some((headline, failure)) => {
                        (quoted(headline).into_owned(), failure.to_owned())
                    }
                    None => (asked(), quoted(&message).into_owned()),
                };
                let (mark, style) = (origin.mark(), self.style());
                // A call and its estimate have the same text, but different links.
                let unlinked = failure.split("#/failure/").next().unwrap_or_default();
                let key = format!("{mark}{call}{unlinked}");
                let request = style.mark(Mark::Faint, format!("in {method}"));
                let gap = if style.is_compact() { "" } else { "\n" };
                let lines = failure_lines(&mark, &failure, style);
                let text = format!("{gap}{lines}    {request} {call}{gap}");
                let subject = match explained {
                    Some(_) => call.split('(').next().unwrap_or_default(),
                    None => method,
                };
                self.failure(
                    text,
                    link.into_iter().chain([key]).collect(),
                    format!("✗ the same failure in {subject}"),
                );
            }
            Format::Text => {
                let (mark, asked, message) = (origin.mark(), shortened(params), quoted(&message));
                let mut text = format!(
                    "{mark}RPC request failed:\n    Request: {method} {asked}\n    Error: {message}\n"
                );
                // Tools count the three lines above, so only the explanation is left out.
                if let Some(FailureDetail::Counted(first)) = detail {
                    if let Some(first) = first {
                        let _ = writeln!(
                            text,
                            "    A failure of this kind was explained earlier: {first}"
                        );
                    }
                    return self.routine(text);
                }
                let earlier = link.as_deref().unwrap_or_default();
                let repeated = format!("{text}    This failure was explained earlier: {earlier}\n");
                if let Some(explanation) = explanation {
                    let _ = writeln!(text, "    {explanation}");
                }
                self.failure(text, Vec::from_iter(link), repeated);
            }
            Format::Json => self.json(&origin.event(json!({
                "event": "requestFailed", "node": origin.node, "method": method, "error": message,
            }))),
            Format::Quiet => {}
        }
    }

    /// Prints the parameters and the response of a request.
    pub fn bodies(&self, origin: Origin<'_>, request: (&str, &str), response: &str) {
        let (method, params, response) = (request.0, shortened(request.1), shortened(response));
        match self.format() {
            Format::Text => {
                let mark = origin.mark();
                self.text(format!("   > {mark}{method} {params}\n   < {response}"));
            }
            Format::Json => self.json(&origin.event(json!({
                "event": "bodies", "node": origin.node, "method": method,
                "params": params, "answer": response,
            }))),
            Format::Quiet => {}
        }
    }

    /// Prints the trace of a transaction or a call.
    pub fn trace(&self, origin: Origin<'_>, text: &str) {
        match self.format() {
            Format::Text => self.text(origin.mark() + text),
            Format::Json => {
                let event = json!({ "event": "trace", "node": origin.node, "text": text });
                self.json(&origin.event(event));
            }
            Format::Quiet => {}
        }
    }

    /// Prints output of `console.log` as anvil and Hardhat do.
    pub fn console(&self, origin: Origin<'_>, line: &str) {
        match self.format() {
            Format::Text => self.text(origin.mark() + &console_line(line)),
            Format::Json => {
                let event = json!({ "event": "console", "node": origin.node, "line": line });
                self.json(&origin.event(event));
            }
            Format::Quiet => {}
        }
    }

    /// Prints a new block.
    pub fn block(
        &self,
        origin: Origin<'_>,
        block: &BlockRecord,
        reports: &[TransactionReport],
        leader: Option<&str>,
    ) {
        let hashes = || block.transactions.iter().map(|mined| mined.hash());
        match self.format() {
            Format::Text => {
                let style = self.style();
                let text = BlockText {
                    origin,
                    block,
                    reports,
                    leader,
                    style,
                }
                .render();
                if reports
                    .iter()
                    .all(|report| report.console.is_empty() && report.reason.is_none())
                {
                    self.routine(text);
                } else {
                    self.text(text);
                }
            }
            Format::Json => self.json(&origin.event(json!({
                // A tool that follows the `block` events follows one chain.
                "event": if origin.branch.is_some() { "branchBlock" } else { "block" },
                "number": block.header.number,
                "hash": block.hash,
                "timestamp": block.header.timestamp,
                "leader": leader,
                "transactions": hashes().collect::<Vec<_>>(),
                "calls": reports.iter().map(|report| &report.headline).collect::<Vec<_>>(),
                "failures": hashes()
                    .zip(reports)
                    .filter_map(|(hash, report)| {
                        Some(json!({ "transaction": hash, "reason": report.reason.as_ref()? }))
                    })
                    .collect::<Vec<_>>(),
            }))),
            Format::Quiet => {}
        }
    }

    /// Prints that blocks were removed, given the highest first.
    pub fn removed(&self, origin: Origin<'_>, blocks: &[Arc<BlockRecord>]) {
        let (Some(last), Some(first)) = (blocks.first(), blocks.last()) else {
            return;
        };
        let (first, last, mark) = (first.header.number, last.header.number, origin.mark());
        match self.format() {
            Format::Text if self.style().is_compact() => {
                self.routine(format!("{mark}Blocks removed: {first} to {last}"));
            }
            Format::Text => {
                self.routine(format!("\n    {mark}Blocks removed: {first} to {last}\n"));
            }
            Format::Json => self.json(&origin.event(json!({
                "event": if origin.branch.is_some() { "branchRemoved" } else { "removed" },
                "first": first, "last": last,
            }))),
            Format::Quiet => {}
        }
    }
}

pub(super) fn console_line(line: &str) -> Cow<'_, str> {
    // Harnesses would parse a contract's `Listening on` line as the node's address.
    if line.starts_with("Listening on") {
        return Cow::Owned(format!(" {}", quoted(line)));
    }
    quoted(line)
}

/// The longest body or error that is printed, in characters.
const BODY_MAX: usize = 10_000;

/// The part of a failed request's parameters that a terminal shows, in characters.
const PARAMS_SHOWN_MAX: usize = 72;

/// Formats a cause and its frames for a terminal. Frames of libraries are faint.
pub(super) fn failure_lines(mark: &str, failure: &str, style: Style) -> String {
    let mut lines = failure.lines();
    let cause = lines.next().unwrap_or_default();
    let mut out = format!(
        "  {}\n",
        style.mark(Mark::Failure, format!("✗ {mark}{cause}"))
    );
    for line in lines {
        let is_library = ["(@", "(lib/", "(npm/", "(node_modules/"]
            .iter()
            .any(|start| line.contains(start));
        let _ = writeln!(
            out,
            "{}",
            if is_library {
                style.mark(Mark::Faint, line)
            } else {
                line.to_owned()
            }
        );
    }
    out
}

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
