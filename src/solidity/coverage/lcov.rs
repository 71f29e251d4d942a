//! Writes a report in the tracefile format of lcov.

use super::{BranchCoverage, Count, CoverageReport, FileCoverage};
use crate::printable;
use std::fmt;

impl CoverageReport {
    /// Returns the report as lcov's text. The test name is the kind of build.
    pub fn lcov(&self) -> String {
        // A test name has only letters, digits and underscores.
        let name = self.builds.join(" and ");
        let name = name.replace(|c: char| !c.is_ascii_alphanumeric(), "_");
        let files = self.files.iter().filter(|file| !file.lines.is_empty());
        let records: Vec<_> = files.map(|file| Record(&name, file).to_string()).collect();
        records.concat()
    }
}

/// The record of a file, with the test name.
struct Record<'a>(&'a str, &'a FileCoverage);

impl fmt::Display for Record<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self(name, file) = self;
        // An artifact is a file from anywhere, and a line break in a path would forge a record.
        let path = printable(&file.path);
        writeln!(f, "TN:{name}\nSF:{path}")?;
        for function in &file.functions {
            writeln!(f, "FN:{},{}", function.line, printable(&function.name))?;
        }
        for function in &file.functions {
            writeln!(
                f,
                "FNDA:{},{}",
                function.count.hits,
                printable(&function.name)
            )?;
        }
        totals(
            f,
            "FN",
            file.functions.iter().map(|function| function.count.hits),
        )?;
        let mut counts = Vec::new();
        for branches in file.branches.chunk_by(|a, b| a.line == b.line) {
            let number = branches[0].line;
            let line = file.lines.binary_search_by_key(&number, |line| line.line);
            let has_run = line.is_ok_and(|index| file.lines[index].count.hits > 0);
            // lcov 2 rejects a line that ran without any of its branches, as when its condition has reverted.
            if has_run && branches.iter().all(|branch| branch.count.hits == 0) {
                continue;
            }
            for BranchCoverage {
                block,
                branch,
                count: Count { hits, .. },
                ..
            } in branches
            {
                let taken = if has_run {
                    hits.to_string()
                } else {
                    "-".to_owned()
                };
                writeln!(f, "BRDA:{number},{block},{branch},{taken}")?;
                counts.push(*hits);
            }
        }
        totals(f, "BR", counts.into_iter())?;
        for line in &file.lines {
            writeln!(f, "DA:{},{}", line.line, line.count.hits)?;
        }
        totals(f, "L", file.lines.iter().map(|line| line.count.hits))?;
        writeln!(f, "end_of_record")
    }
}

/// Writes how many were found, and how many of them were hit.
fn totals(
    f: &mut fmt::Formatter<'_>,
    kind: &str,
    hits: impl ExactSizeIterator<Item = u64>,
) -> fmt::Result {
    let found = hits.len();
    writeln!(
        f,
        "{kind}F:{found}\n{kind}H:{}",
        hits.filter(|hits| *hits > 0).count()
    )
}
