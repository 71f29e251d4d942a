//! `praline trace`: prints the call tree of a mined transaction.

use super::{
    CliError,
    client::{RequestError, call},
    flags::TraceFlags,
    start,
};
use crate::telemetry::Printer;
use serde_json::{Value, json};
use std::{collections::BTreeSet, fmt::Write as _};

pub(super) fn run(flags: &TraceFlags, printer: &Printer) -> Result<(), CliError> {
    start::block_on(async {
        let tree: Value = call(&flags.node.url, "debug_callTree", json!([flags.hash])).await?;
        printer.text(text(&tree));
        printer.json(&tree);
        if tree["rows"][0]["failed"] == true {
            let failure: Value =
                call(&flags.node.url, "debug_stackTrace", json!([flags.hash])).await?;
            printer.text(format!(
                "\n{}",
                failure["text"].as_str().unwrap_or_default()
            ));
        }
        Ok::<_, RequestError>(())
    })
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

fn text(tree: &Value) -> String {
    let (mut lines, mut doubts, mut ancestors) = (
        vec![format!("{:>9}  CALL", "GAS")],
        BTreeSet::new(),
        Vec::<&Value>::new(),
    );
    for row in items(&tree["rows"]) {
        ancestors.truncate(row["depth"].as_u64().unwrap_or_default() as usize);
        let gas = row["gas"]
            .as_u64()
            .map(|gas| gas.to_string())
            .unwrap_or_default();
        let mut line = format!(
            "{gas:>9}  {}{}",
            "│ ".repeat(ancestors.len()),
            row["text"].as_str().unwrap_or_default()
        );
        match row["kind"].as_str() {
            Some("function" | "modifier") if row["failed"] == true => line += " → failed",
            Some("write" | "event") if row["undone"] == true => line += " (undone)",
            _ => {}
        }
        let source = ancestors
            .last()
            .and_then(|parent| parent["code"]["source"].as_u64());
        let path = source.and_then(|source| tree["sources"][source as usize]["path"].as_str());
        if let Some((path, number)) = path.zip(row["line"].as_u64()) {
            // Writing to a string cannot fail.
            let _ = write!(
                line,
                "  {}:{number}",
                path.rsplit('/').next().unwrap_or(path)
            );
        }
        doubts.extend(
            items(&row["arguments"])
                .chain(items(&row["results"]))
                .filter_map(|slot| slot["unknown"].as_str()),
        );
        lines.push(line);
        ancestors.push(row);
    }
    lines.extend(
        doubts
            .iter()
            .map(|doubt| format!("A value is shown as ? if {doubt}.")),
    );
    if tree["truncated"] == true {
        lines.push("The tree has reached its size limit, so some rows are missing.".to_owned());
    }
    if items(&tree["sources"]).next().is_none() && tree["rows"][0]["gas"] != 0 {
        lines.push("To see internal functions, start the node in your compiled project, or run `praline publish` there.".to_owned());
    }
    lines.join("\n")
}
