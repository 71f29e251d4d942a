//! `praline trace`: prints the call tree of a transaction or of a failed call.

use super::{
    CliError,
    client::{RequestError, call},
    flags::TraceFlags,
    start,
};
use crate::telemetry::Printer;
use serde_json::{Value, json};
use std::{env, io};

pub(super) fn run(flags: &TraceFlags, printer: &Printer) -> Result<(), CliError> {
    start::block_on(async {
        let ask = |method| call::<Value>(&flags.node.url, method, json!([flags.hash]));
        let mut tree = ask("debug_callTree").await?;
        printer.json(&tree);
        // The failed check follows the stack trace here, so the tree leaves it out.
        let failure = tree.get_mut("stackTrace").map(Value::take);
        let json = tree.to_string();
        printer.text(
            praline_rpc::tree_text(json.as_bytes(), width(), flags.libraries).unwrap_or(json),
        );
        if tree["rows"][0]["failed"] == true {
            let failure = match failure {
                Some(failure) => failure,
                None => ask("debug_stackTrace").await?,
            };
            printer.text(format!("\n{}", explanation_of(&failure)));
            if let Some(hint) = failure["hint"].as_str() {
                printer.text(hint);
            }
        }
        Ok::<_, RequestError>(())
    })
}

/// Returns the text of a stack trace with its checks and inner causes.
fn explanation_of(failure: &Value) -> String {
    if let Some(explanation) = failure["explanation"].as_str() {
        return explanation.to_owned();
    }

    // A failure without inner causes has only the parts.
    let branches = ["enclosedBy", "decidedBy"].map(|key| failure[key].as_array());
    let parts = [failure, &failure["check"]]
        .into_iter()
        .chain(branches.into_iter().flatten().flatten());
    let texts: Vec<_> = parts.filter_map(|part| part["text"].as_str()).collect();
    texts.join("\n")
}

/// Returns the columns of the terminal. In a pipe, each row stays on one line.
fn width() -> usize {
    let chosen = env::var("COLUMNS")
        .ok()
        .and_then(|columns| columns.parse().ok());
    let measured =
        || terminal_size::terminal_size_of(io::stdout()).map(|(width, _)| width.0.into());
    chosen.or_else(measured).unwrap_or(usize::MAX)
}
