//! Turns counts into the lines, functions, branches and statements of files.

use super::{
    Counts, File,
    flow::{Flow, Function, Kind, last_name},
};
use crate::{Gap, Scope, printable};
use alloy::primitives::B256;
use serde::{Deserialize, Serialize};
use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    ops::Range,
};

/// The coverage of a project.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct CoverageReport {
    /// The files with a statement or a function, ordered by path.
    pub files: Vec<FileCoverage>,
    /// The kinds of build whose code ran, such as `with the optimizer`.
    pub builds: Vec<String>,
    /// What the report does not know.
    #[serde(default)]
    pub gaps: Vec<Gap>,
}

/// The coverage of a source.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct FileCoverage {
    /// The path from the project's root.
    pub path: String,
    /// The Keccak-256 of its text.
    pub hash: B256,
    /// The lines on which a statement or a function begins.
    pub lines: Vec<LineCoverage>,
    /// The functions and modifiers with a body.
    pub functions: Vec<FunctionCoverage>,
    /// The sides of `if`, `?:`, `require`, `assert`, `try` and `switch`.
    pub branches: Vec<BranchCoverage>,
    /// The statements, and the state variables with a value.
    pub statements: Vec<StatementCoverage>,
    /// The number of statements that may have run, but have no instruction that shows it.
    pub undecided_statements: usize,
    /// The number of such branches.
    pub undecided_branches: usize,
}

/// How often something has run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Count {
    /// Zero if it was missed, or is undecided.
    pub hits: u64,
    /// Whether it may have run, but has no instruction that shows it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub undecided: bool,
}

impl Count {
    fn new(hits: Option<u64>) -> Self {
        Self {
            hits: hits.unwrap_or(0),
            undecided: hits.is_none(),
        }
    }

    /// Returns the count of a line on which both begin.
    fn joined(self, other: Self) -> Self {
        let hits = self.hits.max(other.hits);
        Self {
            hits,
            undecided: hits == 0 && (self.undecided || other.undecided),
        }
    }
}

/// A line of a source.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LineCoverage {
    /// Its number, from 1.
    pub line: usize,
    /// The highest count of what begins on it.
    #[serde(flatten)]
    pub count: Count,
}

/// A function or a modifier.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FunctionCoverage {
    /// Unique in its file: `Token.transfer`, and for an overload `Token.mint(address;uint256)`.
    pub name: String,
    /// The line on which it begins.
    pub line: usize,
    /// How often it began.
    #[serde(flatten)]
    pub count: Count,
}

/// A side of a fork.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BranchCoverage {
    /// The line on which its statement begins.
    pub line: usize,
    /// The number of the fork in its file, in the order of the text.
    pub block: usize,
    /// 0 for a condition that holds, or a `try` that succeeds; 1 for the opposite; more for later `catch` clauses and cases.
    pub branch: usize,
    /// How often it was taken.
    #[serde(flatten)]
    pub count: Count,
}

/// A statement, with those in it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StatementCoverage {
    /// The offset of its first byte.
    pub start: usize,
    /// The offset after its last byte.
    pub end: usize,
    /// The line on which it begins.
    pub line: usize,
    /// How often it began.
    #[serde(flatten)]
    pub count: Count,
}

impl CoverageReport {
    pub(super) fn new<'a>(
        files: impl Iterator<Item = &'a Counted<'a>>,
        builds: impl Iterator<Item = &'static str>,
    ) -> Self {
        let files = files.map(Counted::coverage);
        let has_code =
            |file: &FileCoverage| !file.lines.is_empty() || file.undecided_statements > 0;
        Self {
            files: files.filter(has_code).collect(),
            builds: builds.map(str::to_owned).collect(),
            gaps: Vec::new(),
        }
    }
}

/// A file with its counts.
pub(super) struct Counted<'a> {
    pub(super) file: &'a File,
    flow: &'a Flow,
    counts: Option<&'a Counts>,
    /// The offsets of its line feeds.
    breaks: Vec<usize>,
    /// Whether code of it may have run that was not measured.
    is_blurred: bool,
    skips_undecided: bool,
}

impl<'a> Counted<'a> {
    pub(super) fn new(file: &'a File, counts: Option<&'a Counts>, scope: &Scope) -> Self {
        let breaks = file.source.text.match_indices('\n');
        Self {
            file,
            flow: file.source.flow(),
            counts,
            breaks: breaks.map(|(at, _)| at).collect(),
            is_blurred: false,
            skips_undecided: scope.skips_undecided,
        }
    }

    /// Returns the number of its lines in a report.
    pub(super) fn lines(&self) -> usize {
        self.coverage().lines.len()
    }

    /// Makes undecided what has no count, and returns the number of lines that a report loses.
    pub(super) fn blur(&mut self) -> usize {
        let before = self.lines();
        self.is_blurred = true;
        before - self.lines()
    }

    /// Returns how often a node ran, unless that is undecided.
    fn hits(&self, node: usize) -> Option<u64> {
        match self.counts.and_then(|counts| counts.get(&(node as u32))) {
            Some(0) => None,
            None if self.is_blurred => None,
            count => Some(count.copied().unwrap_or(0)),
        }
    }

    fn line(&self, node: usize) -> usize {
        let start = self.flow.nodes[node].bytes.start;
        1 + self.breaks.partition_point(|at| *at < start)
    }

    fn coverage(&self) -> FileCoverage {
        let mut lines = BTreeMap::<usize, Count>::new();
        let mut statements = Vec::new();
        for (index, node) in self.flow.nodes.iter().enumerate() {
            let is_statement = node.kind.is_statement();
            if !is_statement && !matches!(node.kind, Kind::Function | Kind::Modifier) {
                continue;
            }
            let line = self.line(index);
            let count = Count::new(self.hits(index));
            let joined = lines.entry(line).or_insert(count);
            *joined = joined.joined(count);
            if is_statement {
                let Range { start, end } = node.bytes;
                statements.push(StatementCoverage {
                    start,
                    end,
                    line,
                    count,
                });
            }
        }

        // lcov has no function and no branch without its line.
        let count_of = |node: usize, line: usize| {
            let is_decided = lines.get(&line).is_some_and(|count| !count.undecided);
            Count::new(if is_decided { self.hits(node) } else { None })
        };
        let branches = self.branches(count_of);
        let mut coverage = FileCoverage {
            path: printable(&self.file.path),
            hash: self.file.hash,
            functions: self.functions(count_of),
            lines: (lines.iter())
                .map(|(&line, &count)| LineCoverage { line, count })
                .collect(),
            undecided_statements: statements.iter().filter(|it| it.count.undecided).count(),
            undecided_branches: branches.iter().filter(|it| it.count.undecided).count(),
            branches,
            statements,
        };
        if self.skips_undecided {
            coverage.lines.retain(|it| !it.count.undecided);
            coverage.functions.retain(|it| !it.count.undecided);
            coverage.branches.retain(|it| !it.count.undecided);
            coverage.statements.retain(|it| !it.count.undecided);
        }
        coverage
    }

    fn functions(&self, count_of: impl Fn(usize, usize) -> Count) -> Vec<FunctionCoverage> {
        let plain = |function: &Function| match self.flow.nodes[function.unit].contract {
            Some(contract) => format!("{}.{}", self.flow.contracts[contract].name, function.name),
            None => function.name.clone(),
        };
        let mut overloads = HashMap::<String, usize>::new();
        for function in &self.flow.functions {
            *overloads.entry(plain(function)).or_default() += 1;
        }
        let (mut functions, mut names) = (Vec::new(), BTreeSet::new());
        for (number, function) in self.flow.functions.iter().enumerate() {
            let mut name = plain(function);
            if overloads[&name] > 1 {
                // A comma would end the name in lcov's format.
                let types = function.parameters.iter();
                let types: Vec<String> = types
                    .map(|parts| parts.iter().map(|part| last_name(part)).collect())
                    .collect();
                name = format!("{name}({})", types.join(";").replace(',', ";"));
            }
            // Structs of two contracts can have the same name.
            if !names.insert(name.clone()) {
                name = format!("{name}#{number}");
            }
            let line = self.line(function.unit);
            functions.push(FunctionCoverage {
                name: printable(&name),
                line,
                count: count_of(function.unit, line),
            });
        }
        functions
    }

    fn branches(&self, count_of: impl Fn(usize, usize) -> Count) -> Vec<BranchCoverage> {
        let mut branches = Vec::new();
        let nodes = &self.flow.nodes;
        let mut forks: Vec<_> = self.flow.forks.iter().collect();
        forks.sort();
        for (block, sides) in forks.into_iter().enumerate() {
            let mut around =
                std::iter::successors(sides.first().copied(), |node| nodes[*node].parent);
            let has_line = |node: &usize| {
                nodes[*node].kind.is_statement() || nodes[*node].kind == Kind::Function
            };
            // Among the arguments of a contract's bases, no line is counted.
            let Some(line) = around.find(has_line).map(|node| self.line(node)) else {
                continue;
            };
            branches.extend(
                sides
                    .iter()
                    .enumerate()
                    .map(|(branch, side)| BranchCoverage {
                        line,
                        block,
                        branch,
                        count: count_of(*side, line),
                    }),
            );
        }
        branches.sort_by_key(|branch| branch.line);
        branches
    }
}
