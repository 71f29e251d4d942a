//! Lays out the result of `debug_callTree` for a terminal.

use serde::Deserialize;
use std::{collections::BTreeSet, fmt::Write as _};

/// The columns before the tree, and the fewest that are left for a row's text.
const GAS_COLUMNS: usize = 11;
const TEXT_COLUMNS_MIN: usize = 24;

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Tree {
    rows: Vec<Row>,
    sources: Vec<Source>,
    truncated: bool,
    #[serde(default)]
    knows_sources: bool,
    #[serde(default)]
    stack_trace: serde_json::Value,
    #[serde(default, rename = "failedItems")]
    failed_items: serde_json::Value,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Source {
    path: String,
    dependency: bool,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Row {
    depth: usize,
    kind: String,
    text: String,
    gas: Option<u64>,
    failed: bool,
    undone: bool,
    line: Option<usize>,
    code: Option<Code>,
    arguments: Vec<Slot>,
    results: Vec<Slot>,
}

#[derive(Deserialize)]
struct Code {
    source: usize,
}

#[derive(Deserialize)]
struct Slot {
    unknown: Option<String>,
}

/// Returns the text of a tree's JSON. Unless it `shows_libraries`, it leaves out the functions that
/// a dependency calls in a dependency, except on the way to a failure.
///
/// # Errors
/// The JSON is not that of a tree.
pub fn tree_text(json: &[u8], width: usize, shows_libraries: bool) -> serde_json::Result<String> {
    let tree: Tree = serde_json::from_slice(json)?;
    let source_of = |row: &Row| tree.sources.get(row.code.as_ref()?.source);
    let is_dependency = |source: Option<&Source>| source.is_some_and(|source| source.dependency);
    let mut out = format!("{:>9}  CALL", "GAS");
    // Each ancestor comes with the level at which its children are shown.
    let (mut ancestors, mut doubts, mut folded) = (Vec::new(), BTreeSet::new(), 0);
    for row in &tree.rows {
        ancestors.truncate(row.depth);
        let (caller, level) = ancestors.last().copied().unwrap_or((None, 0));
        let is_internal = matches!(&*row.kind, "function" | "modifier");
        // The printed line follows in a row of its own.
        let is_console = row.text.starts_with("console::");
        let is_folded = is_internal
            && !shows_libraries
            && !row.failed
            && (is_console || (is_dependency(caller) && is_dependency(source_of(row))));
        ancestors.push((source_of(row), level + usize::from(!is_folded)));
        if is_folded {
            folded += usize::from(!is_console);
            continue;
        }
        let mut text = row.text.clone();
        if is_internal && row.failed {
            text += " → failed";
        } else if row.undone && row.gas.is_none() {
            text += " (undone)";
        }
        if let Some((Source { path, .. }, line)) = caller.zip(row.line) {
            // Writing to a string cannot fail.
            let _ = write!(text, "  {}:{line}", path.rsplit('/').next().unwrap_or(path));
        }
        let bars =
            "│ ".repeat(level.min(width.saturating_sub(GAS_COLUMNS + TEXT_COLUMNS_MIN + 4) / 2));
        let gas = row.gas.map_or_default(|gas| gas.to_string());
        wrap(
            &mut out,
            [
                &format!("{gas:>9}  {bars}"),
                &format!("{:GAS_COLUMNS$}{bars}    ", ""),
            ],
            &text,
            width,
        );
        doubts.extend(
            row.arguments
                .iter()
                .chain(&row.results)
                .filter_map(|slot| slot.unknown.as_ref()),
        );
    }
    add_notes(&mut out, &tree, doubts, folded, width);
    Ok(out)
}

/// Adds the values of a failed check, and says what the tree leaves out.
fn add_notes(
    out: &mut String,
    tree: &Tree,
    doubts: BTreeSet<&String>,
    folded: usize,
    width: usize,
) {
    let trace = &tree.stack_trace;
    let branches = ["enclosedBy", "decidedBy"].map(|key| trace[key].as_array());
    let checks = [&trace["check"]]
        .into_iter()
        .chain(branches.into_iter().flatten().flatten());
    let checks = checks.filter_map(|check| Some(check["text"].as_str()?.to_owned()));
    let inner = [&tree.stack_trace, &tree.failed_items]
        .into_iter()
        .filter_map(|trace| trace["causedBy"].as_array())
        .flatten();
    let causes = inner.filter_map(|inner| {
        Some(format!(
            "    caused by {}, which {}",
            inner["call"].as_str()?,
            inner["explanation"].as_str()?
        ))
    });
    for (index, text) in checks.chain(causes).enumerate() {
        out.push_str(if index == 0 { "\nWhy it failed:" } else { "" });
        text.lines()
            .for_each(|line| wrap(out, ["", "          "], line, width));
    }
    let mut note = |text: &str| wrap(out, ["", ""], text, width);
    for doubt in doubts {
        note(&format!("A value is shown as ? if {doubt}."));
    }
    if folded > 0 {
        note(&format!(
            "Calls inside dependencies are folded ({folded} in all)."
        ));
    }
    if tree.truncated {
        note("The tree has reached its size limit, so some rows or details are missing.");
    }
    if tree.sources.is_empty()
        && !tree.knows_sources
        && tree.rows.first().is_some_and(|root| root.gas != Some(0))
    {
        note(
            "Internal functions need Solidity sources. For a Solidity contract, start the node in your compiled project, or run `praline publish` there.",
        );
    }
}

/// Adds the lines of a text, with one margin before the first of them and another before the rest.
fn wrap(out: &mut String, [mut margin, later_margin]: [&str; 2], mut text: &str, width: usize) {
    while !text.is_empty() {
        let room = width
            .saturating_sub(margin.chars().count())
            .max(TEXT_COLUMNS_MIN);
        let end = text
            .char_indices()
            .nth(room)
            .map_or(text.len(), |(end, _)| {
                // A name stays with its value, where the line has another space.
                let mut spaces = text[..end]
                    .rmatch_indices(' ')
                    .map(|(at, _)| at)
                    .filter(|at| *at > 0);
                spaces
                    .clone()
                    .find(|at| !text[..*at].ends_with([':', '→']))
                    .or(spaces.next())
                    .unwrap_or(end)
            });
        let _ = write!(out, "\n{margin}{}", text[..end].trim_end());
        (margin, text) = (later_margin, text[end..].trim_start());
    }
}
