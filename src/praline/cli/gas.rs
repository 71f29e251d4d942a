//! `praline gas`: shows the gas by function that a running cluster has measured, and compares it with an earlier report.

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
use praline_solidity::GasRow;
use serde::Deserialize;
use serde_json::json;
use std::{
    fs,
    path::{Path, PathBuf},
};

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
    let text = fs::read(path).and_then(text::decode);
    let text = text.map_err(|error| failed(error.to_string()))?;
    serde_json::from_str(&text).map_err(|error| failed(error.to_string()))
}

fn figures(row: &GasRow) -> [u64; 3] {
    [row.min, row.median, row.max]
}

/// Returns the cells of a row, each figure with its change.
fn cells(row: &GasRow, earlier: Option<&GasRow>) -> [String; 6] {
    let before = figures(earlier.unwrap_or(row));
    let [min, median, max] = [0, 1, 2].map(|index| {
        let gas = figures(row)[index];
        match i128::from(gas) - i128::from(before[index]) {
            0 => gas.to_string(),
            change => format!("{gas} ({change:+})"),
        }
    });
    [
        row.contract.clone(),
        row.function.clone(),
        row.calls.to_string(),
        min,
        median,
        max,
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
    let options = json!([{"reset": flags.reset}]);
    let response: Option<Response> = call(&flags.node.url, "cluster_gas", options).await?;
    let Response { rows, warnings } = response.ok_or(GasError::NotMeasured)?;
    // The JSON is a file for `--compare`, so it must be all of the standard output.
    for warning in &warnings {
        printer.print(Target::Stderr, format!("Warning: {warning}"));
    }
    let earlier_of = |row: &GasRow| {
        (earlier.iter()).find(|old| old.contract == row.contract && old.function == row.function)
    };
    let titles = ["CONTRACT", "FUNCTION", "CALLS", "MIN", "MEDIAN", "MAX"];
    let mut table = vec![titles.map(str::to_owned)];
    table.extend(rows.iter().map(|row| cells(row, earlier_of(row))));
    printer.text(if rows.is_empty() {
        "No transaction has reached a known contract yet".to_owned()
    } else {
        with_numbers(&table, 2)
    });
    printer.json(&json!(rows));
    let Some(path) = flags.compare.clone() else {
        return Ok(());
    };
    let pairs = rows.iter().filter_map(|row| Some((row, earlier_of(row)?)));
    if pairs.clone().next().is_none() {
        return Err(GasError::Disjoint(path));
    }
    let dearer =
        pairs.filter(|(row, old)| (0..3).any(|index| figures(row)[index] > figures(old)[index]));
    let names: Vec<_> = dearer
        .map(|(row, _)| format!("{}.{}", row.contract, row.function))
        .collect();
    if names.is_empty() {
        return Ok(());
    }
    let functions = names.join(", ");
    Err(GasError::Dearer { path, functions })
}
