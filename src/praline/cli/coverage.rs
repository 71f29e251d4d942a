//! `praline coverage`: shows the coverage that a running cluster has measured.

use super::{
    CliError,
    client::{RequestError, call},
    flags::CoverageFlags,
    start,
    table::with_numbers,
};
use crate::{
    node::{NodeError, reports},
    telemetry::Printer,
};
use praline_solidity::{Count, CoverageReport, FileCoverage, Gap, GapKind};
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::{fmt, slice};

/// Why the command failed.
#[derive(Debug, thiserror::Error)]
pub(super) enum CoverageError {
    #[error(transparent)]
    Request(#[from] RequestError),
    #[error(transparent)]
    File(#[from] NodeError),
    #[error("the node does not measure coverage; start it with `--coverage`")]
    NotMeasured,
    #[error(
        "the node knows no sources of a project; start it in a compiled project, or run `praline publish`"
    )]
    NoSources,
    #[error("no source of the project can be measured, for the reasons above")]
    OnlyGaps,
    #[error("no source is left to report; `--exclude` may match too much")]
    AllExcluded,
    #[error("the coverage of lines is {lines}, below the minimum of {min} %")]
    TooLow { lines: Share, min: f64 },
    #[error(
        "the coverage of lines is {lines}, below the minimum of {min} %, because undecided lines count as not run; test them, compile without `viaIR`, or pass `--skip-undecided`"
    )]
    Undecided { lines: Share, min: f64 },
    #[error(
        "the coverage of lines may be below the minimum of {0} %, because lines are left out; compile again, or `--exclude` them"
    )]
    Uncertain(f64),
}

/// The result of `cluster_coverage`.
#[derive(Deserialize)]
struct Response {
    #[serde(flatten)]
    report: CoverageReport,
    warnings: Vec<String>,
}

/// How many of some things have run.
#[derive(Clone, Copy, Debug, Default, Serialize)]
pub(super) struct Share {
    covered: u32,
    /// Those of the others that may have run.
    undecided: u32,
    total: u32,
}

impl Share {
    fn add(&mut self, counts: impl Iterator<Item = Count>) {
        for Count { hits, undecided } in counts {
            self.covered += u32::from(hits > 0);
            self.undecided += u32::from(undecided);
            self.total += 1;
        }
    }

    fn is_below(self, percent: f64) -> bool {
        self.total > 0 && f64::from(self.covered) * 100.0 / f64::from(self.total) < percent
    }
}

impl fmt::Display for Share {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { covered, total, .. } = *self;
        // Rounded down, so that only all is 100 %.
        match (u64::from(covered) * 1000).checked_div(total.into()) {
            Some(tenths) => write!(f, "{}.{} % ({covered}/{total})", tenths / 10, tenths % 10),
            None => f.write_str("-"),
        }
    }
}

/// A row of the table.
#[derive(Default, Serialize)]
struct Summary<'a> {
    #[serde(skip_serializing_if = "Option::is_none")]
    path: Option<&'a str>,
    lines: Share,
    functions: Share,
    branches: Share,
}

impl<'a> Summary<'a> {
    fn of(path: Option<&'a str>, files: &[FileCoverage]) -> Self {
        let mut sum = Self {
            path,
            ..Self::default()
        };
        for file in files {
            sum.lines.add(file.lines.iter().map(|line| line.count));
            sum.functions
                .add(file.functions.iter().map(|function| function.count));
            sum.branches
                .add(file.branches.iter().map(|branch| branch.count));
        }
        sum
    }

    fn cells(&self) -> [String; 5] {
        [
            self.path.unwrap_or("total").to_owned(),
            self.lines.to_string(),
            self.functions.to_string(),
            self.branches.to_string(),
            self.lines.undecided.to_string(),
        ]
    }
}

pub(super) fn run(flags: &CoverageFlags, printer: &Printer) -> Result<(), CliError> {
    start::block_on(show(flags, printer))
}

async fn show(flags: &CoverageFlags, printer: &Printer) -> Result<(), CoverageError> {
    // After a reset, the counts cannot be asked for again.
    flags.lcov.as_deref().map(reports::prepare).transpose()?;
    let include = Some(&flags.include).filter(|include| !include.is_empty());
    let exclude = Some(&flags.exclude).filter(|exclude| !exclude.is_empty());
    let mut options = json!({"reset": flags.reset, "include": include, "exclude": exclude});
    if flags.skip_undecided {
        options["skipUndecided"] = true.into();
    }
    let response: Option<Response> =
        call(&flags.node.url, "cluster_coverage", json!([options])).await?;
    let Response { report, warnings } = response.ok_or(CoverageError::NotMeasured)?;
    for warning in &warnings {
        printer.warning(warning);
    }
    if report.files.is_empty() {
        report
            .gaps
            .iter()
            .for_each(|gap| printer.warning(&gap.message));
        let has_project = (report.gaps.iter()).any(|gap| gap.kind != GapKind::UnknownCode);
        return Err(match (flags.exclude.is_empty(), has_project) {
            (true, false) => CoverageError::NoSources,
            (true, true) => CoverageError::OnlyGaps,
            (false, _) => CoverageError::AllExcluded,
        });
    }
    if let Some(path) = &flags.lcov {
        reports::write(path, &report.lcov())?;
    }
    let lines = print(&report, printer);
    flags
        .min
        .map_or(Ok(()), |min| judge(lines, &report.gaps, min))
}

/// Prints the table with its notes, and returns the share of all lines.
fn print(report: &CoverageReport, printer: &Printer) -> Share {
    let files = report.files.iter();
    let files: Vec<_> = files
        .map(|file| Summary::of(Some(&file.path), slice::from_ref(file)))
        .collect();
    let total = Summary::of(None, &report.files);
    let mut rows =
        vec![["FILE", "LINES", "FUNCTIONS", "BRANCHES", "UNDECIDED LINES"].map(str::to_owned)];
    rows.extend(files.iter().chain([&total]).map(Summary::cells));
    let statements: usize = report
        .files
        .iter()
        .map(|file| file.undecided_statements)
        .sum();
    let branches: usize = report
        .files
        .iter()
        .map(|file| file.undecided_branches)
        .sum();
    printer.text(if total.lines.undecided > 0 {
        with_numbers(&rows, 1)
    } else {
        let rows: Vec<_> = rows.into_iter().map(|[cells @ .., _]| cells).collect();
        with_numbers(&rows, 1)
    });
    printer.text(if report.builds.is_empty() {
        "\nNo known contract has run since the start or the last reset.".to_owned()
    } else {
        format!("\nBuilt {}.", report.builds.join(", and "))
    });
    if statements + branches > 0 {
        let is_listed = (report.files.iter())
            .any(|file| file.statements.iter().any(|it| it.count.undecided))
            || total.branches.undecided > 0;
        let treatment = if is_listed {
            "Counted as not run"
        } else {
            "Left out"
        };
        printer.text(format!(
            "{treatment}, because the code does not show whether they ran: {statements} statements, {branches} branches."
        ));
    }
    for gap in &report.gaps {
        printer.text(format!("Incomplete: {}.", gap.message));
    }
    printer.json(&json!({
        "files": files, "total": total, "builds": report.builds, "gaps": report.gaps,
        "undecidedStatements": statements, "undecidedBranches": branches,
    }));
    total.lines
}

/// Checks that the share of lines reaches a minimum, whatever the gaps hide.
fn judge(lines: Share, gaps: &[Gap], min: f64) -> Result<(), CoverageError> {
    // At worst, none of the lines that the gaps hide has run.
    let hidden: Option<usize> = gaps.iter().map(|gap| gap.lines).sum();
    let hidden = hidden
        .and_then(|hidden| u32::try_from(hidden).ok())
        .unwrap_or(u32::MAX);
    let worst = Share {
        total: lines.total.saturating_add(hidden),
        ..lines
    };
    let decided = Share {
        total: lines.total - lines.undecided,
        ..lines
    };
    if decided.is_below(min) {
        Err(CoverageError::TooLow { lines, min })
    } else if lines.is_below(min) {
        Err(CoverageError::Undecided { lines, min })
    } else if worst.is_below(min) {
        Err(CoverageError::Uncertain(min))
    } else {
        Ok(())
    }
}
