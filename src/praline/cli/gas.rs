//! `praline gas`: shows the gas by function that a running cluster has measured, and compares it with an earlier report.

mod comparison;

use super::{
    CliError,
    client::{RequestError, call},
    flags::GasFlags,
    start,
    table::with_numbers,
};
use crate::{
    config::text,
    telemetry::{Printer, Target},
};
use comparison::{Change, Pair, figures, pairs, percent};
use praline_solidity::{Gap, GasRow};
use serde::Deserialize;
use serde_json::json;
use std::path::{Path, PathBuf};

/// Why the command failed.
#[derive(Debug, thiserror::Error)]
pub(super) enum GasError {
    #[error(transparent)]
    Request(#[from] RequestError),
    #[error("the node does not measure gas; start it with `--gas-report`")]
    NotMeasured,
    #[error("cannot read `{}`: {reason}; `praline gas --json` and `--gas-report` write such a file", path.display())]
    File { path: PathBuf, reason: String },
    #[error("nothing can be compared: `{}` has no function that has been called", .0.display())]
    Disjoint(PathBuf),
    #[error("dearer than in `{}`: {functions}", path.display())]
    Dearer { path: PathBuf, functions: String },
}

/// The result of `cluster_gas`.
#[derive(Deserialize)]
struct Response {
    rows: Vec<GasRow>,
    #[serde(default)]
    gaps: Vec<Gap>,
    warnings: Vec<String>,
}

pub(super) fn run(flags: &GasFlags, printer: &Printer) -> Result<(), CliError> {
    start::block_on(show(flags, printer))
}

fn read(path: &Path) -> Result<Vec<GasRow>, GasError> {
    let failed = |reason: String| GasError::File {
        path: path.to_owned(),
        reason,
    };
    let text = text::read(path);
    let text = text.map_err(|error| failed(error.to_string()))?;
    serde_json::from_str(&text).map_err(|error| failed(error.to_string()))
}

/// Returns a number with separators between its thousands.
fn grouped(number: u64) -> String {
    match number {
        0..1_000 => number.to_string(),
        _ => format!("{},{:03}", grouped(number / 1_000), number % 1_000),
    }
}

/// Returns the cells of a function, each figure with its change.
fn cells(pair: &Pair<'_>, change: Option<Change>) -> [String; 7] {
    let figure = |index: usize| match [pair.now, pair.earlier]
        .map(|row| row.map(|row| figures(row)[index]))
    {
        [Some(now), Some(earlier)] if now != earlier => {
            let sign = if now > earlier { '+' } else { '-' };
            format!(
                "{} ({sign}{}, {:+.2} %)",
                grouped(now),
                grouped(now.abs_diff(earlier)),
                percent(now, earlier)
            )
        }
        [Some(now), _] => grouped(now),
        [None, _] => "-".to_owned(),
    };
    let word = match change {
        Some(Change::Dearer) => "dearer",
        Some(Change::Changed) => "changed",
        Some(Change::New) => "new",
        Some(Change::Vanished) => "vanished",
        Some(Change::None) | None => "",
    };
    let calls = grouped(pair.now.map_or(0, |row| row.calls));
    [
        pair.contract.clone(),
        pair.function.to_owned(),
        calls,
        figure(0),
        figure(1),
        figure(2),
        word.to_owned(),
    ]
}

async fn show(flags: &GasFlags, printer: &Printer) -> Result<(), GasError> {
    // Read first: after a reset, the counts cannot be asked for again.
    let earlier = flags
        .compare
        .as_deref()
        .map(read)
        .transpose()?
        .unwrap_or_default();
    // An empty list would replace the node's own.
    let exclude = Some(&flags.exclude).filter(|exclude| !exclude.is_empty());
    let options = json!([{"reset": flags.reset, "exclude": exclude}]);
    let response: Option<Response> = call(&flags.node.url, "cluster_gas", options).await?;
    let Response {
        rows,
        gaps,
        warnings,
    } = response.ok_or(GasError::NotMeasured)?;
    let tolerance = flags
        .compare
        .as_ref()
        .map(|_| flags.tolerance.unwrap_or(0.0));
    let change = |pair: &Pair<'_>| tolerance.map(|tolerance| pair.change(tolerance));
    let mut pairs = pairs(&rows, &earlier);
    pairs.sort_by_key(change);
    let titles = ["CONTRACT", "FUNCTION", "CALLS", "MIN", "MEDIAN", "MAX", ""];
    let mut table = vec![titles.map(str::to_owned)];
    table.extend(pairs.iter().map(|pair| cells(pair, change(pair))));
    printer.text(if rows.is_empty() {
        "No transaction has reached a known contract yet".to_owned()
    } else {
        with_numbers(&table, 2)
    });
    printer.json(&json!(rows));
    // The JSON is a file for `--compare`, so it must be all of the standard output.
    for warning in &warnings {
        printer.print(Target::Stderr, format!("Warning: {warning}"));
    }
    for gap in &gaps {
        printer.print(Target::Stderr, format!("Incomplete: {}.", gap.message));
    }
    let Some(path) = flags.compare.clone() else {
        return Ok(());
    };
    if !pairs
        .iter()
        .any(|pair| pair.now.and(pair.earlier).is_some())
    {
        return Err(GasError::Disjoint(path));
    }
    let dearer = pairs
        .iter()
        .filter(|pair| change(pair) == Some(Change::Dearer));
    let names: Vec<_> = dearer
        .map(|pair| format!("{}.{}", pair.contract, pair.function))
        .collect();
    if names.is_empty() {
        return Ok(());
    }
    let functions = names.join(", ");
    Err(GasError::Dearer { path, functions })
}
