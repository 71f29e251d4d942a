//! Writes the files of coverage and gas at the end of a run.

use super::{
    NodeError,
    dir::new_file::{check_target, replace},
};
use crate::telemetry::Printer;
use praline_rpc::Measures;
use praline_rpc::Reports;
use std::{
    io::{self, Write as _},
    path::{Path, PathBuf},
};

/// Returns the path of a report, unless it is not measured or has no file.
fn file(path: Option<&PathBuf>) -> Option<&Path> {
    path.map(PathBuf::as_path)
        .filter(|path| !path.as_os_str().is_empty())
}

/// Checks that a report can be written to a path, and creates its directory.
pub(crate) fn prepare(path: &Path) -> Result<(), NodeError> {
    let prepare = || {
        if path.is_dir() {
            return Err(io::ErrorKind::IsADirectory.into());
        }
        if path.ancestors().skip(1).any(Path::is_file) {
            return Err(io::ErrorKind::NotADirectory.into());
        }
        path.parent().map(std::fs::create_dir_all).transpose()?;
        check_target(path)
    };
    prepare().map_err(NodeError::io("write", path))
}

/// Checks the files before the start, so that no run is measured in vain.
pub(crate) fn prepare_all(measures: &Measures) -> Result<(), NodeError> {
    let files = [measures.coverage.as_ref(), measures.gas_report.as_ref()];
    files.into_iter().filter_map(file).try_for_each(prepare)
}

/// Replaces a file. A tool may have removed its directory since the start.
pub(crate) fn write(path: &Path, text: &str) -> Result<(), NodeError> {
    prepare(path)?;
    let written = replace(path, |out| Ok(out.write_all(text.as_bytes())?));
    written.map_err(|error| NodeError::io("write", path)(io::Error::other(error)))
}

/// Leaves this process's counts with the other members, and writes the sums of all. `members` are those of this process.
pub(crate) async fn write_all(
    members: &[Reports],
    measures: &Measures,
    printer: &Printer,
) -> Result<(), NodeError> {
    let Some(first) = members.first() else {
        return Ok(());
    };
    let gas = first.gas().await.map(|(rows, warnings)| {
        let text = serde_json::to_string_pretty(&rows).unwrap_or_default();
        (text + "\n", warnings)
    });
    let reports = [
        ("coverage", measures.coverage.as_ref(), first.lcov().await),
        ("gas report", measures.gas_report.as_ref(), gas),
    ];
    let written = reports.map(|(name, path, report)| {
        let (Some(path), Some((text, warnings))) = (file(path), report) else {
            return Ok(());
        };
        for warning in warnings {
            printer.warning(&format!("the {name} is incomplete: {warning}"));
        }
        write(path, &text)?;
        printer.text(format!("Wrote the {name} to {}", path.display()));
        Ok(())
    });
    written.into_iter().collect()
}
