//! Selects the files of a report, and names what it lacks of them.
//!
//! *Invariant.* A line that a gap may hide is undecided, or else left out and counted in one gap.
//! So a gate can assume the worst.

use super::{Coverage, CoverageReport, File, report::Counted};
use crate::{
    Gap, GapKind, Project, Scope,
    artifacts::{outlined, usual},
    gaps::counted,
    printable,
    scope::{DEPENDENCIES, group},
};
use alloy::primitives::keccak256;
use std::collections::{BTreeMap, BTreeSet, HashSet};

/// Returns the newest text of each source in a scope, by path.
pub(super) fn files<'a>(project: &'a Project, scope: &Scope) -> BTreeMap<&'a str, &'a File> {
    let (mut files, mut whole) = (BTreeMap::new(), HashSet::new());
    for contract in project.present() {
        // An older version of a file is not even parsed.
        if (contract.source.as_ref()).is_some_and(|path| whole.contains(path)) {
            continue;
        }
        let derived = contract.derived();
        if derived.is_live {
            continue;
        }
        whole.extend(contract.source.as_ref().filter(|_| derived.has_all_files));
        for file in derived.files.iter().filter(|file| scope.has(&file.path)) {
            files.entry(file.path.as_str()).or_insert(file);
        }
    }
    // Foundry keeps the artifacts of a deleted source. But a node may also have artifacts without any sources.
    let is_own = |path: &str| group(path) != Some(DEPENDENCIES);
    if (files.keys()).any(|path| is_own(path) && project.has_file(path)) {
        files.retain(|path, _| !is_own(path) || project.has_file(path));
    }
    files
}

/// A report in the making.
struct Survey<'a> {
    project: &'a Project,
    scope: &'a Scope,
    files: BTreeMap<&'a str, Counted<'a>>,
    /// The sources that the report lacks, and that a gap has named.
    named: BTreeSet<String>,
    gaps: Vec<Gap>,
}

impl Coverage {
    /// Returns the coverage of the sources in a scope.
    pub fn report_within(&self, project: &Project, scope: &Scope) -> CoverageReport {
        let files = files(project, scope).into_iter();
        let mut survey = Survey {
            project,
            scope,
            files: files
                .map(|(path, file)| {
                    (
                        path,
                        Counted::new(file, self.sources.get(&file.key()), scope),
                    )
                })
                .collect(),
            named: BTreeSet::new(),
            gaps: Vec::new(),
        };
        survey.unreadable_artifacts();
        survey.unmeasured_runs(self);
        survey.earlier_versions(self);
        survey.absent_sources();
        survey.edited_sources();
        let mut report = CoverageReport::new(
            survey.files.values(),
            self.builds.iter().map(|build| build.name()),
        );
        report.gaps = survey.gaps;
        report
    }
}

impl Survey<'_> {
    fn add(&mut self, kind: GapKind, problem: &str, lines: Option<usize>) {
        let message = match lines {
            Some(0) => printable(problem),
            Some(lines) => printable(&format!(
                "{problem}; left out: {}",
                counted(lines as u64, "line")
            )),
            None => printable(&format!("{problem}; its lines are left out")),
        };
        self.gaps.push(Gap {
            kind,
            message,
            lines,
        });
    }

    /// Makes undecided what seems not to have run of some files. Returns the number of lines that
    /// the report loses by that, unless there is no such file.
    fn blur(&mut self, is_meant: impl Fn(&File) -> bool) -> Option<usize> {
        let meant = self
            .files
            .values_mut()
            .filter(|counted| is_meant(counted.file));
        meant.map(Counted::blur).reduce(|sum, lines| sum + lines)
    }

    /// Returns the number of lines that a file of the project would have in a report.
    fn lines_of(&self, path: &str) -> Option<usize> {
        let text = self.project.file(path)?;
        let hash = keccak256(&text);
        let file = File {
            id: None,
            path: path.to_owned(),
            hash,
            source: outlined(path, hash, &text),
        };
        Some(Counted::new(&file, None, self.scope).lines())
    }

    fn unreadable_artifacts(&mut self) {
        for artifact in self.project.compiled.unreadable() {
            let source = usual(&artifact.source);
            if !self.scope.has(&source) {
                continue;
            }
            let is_source =
                |file: &File| file.path == source || file.path.ends_with(&format!("/{source}"));
            let lines = self.blur(is_source).or_else(|| {
                if self.named.insert(source.clone()) {
                    self.lines_of(&source)
                } else {
                    Some(0)
                }
            });
            let problem = format!(
                "the artifact `{}` cannot be read: {}",
                artifact.path, artifact.reason
            );
            self.add(GapKind::UnreadableArtifact, &problem, lines);
        }
    }

    fn unmeasured_runs(&mut self, coverage: &Coverage) {
        for (kind, contracts) in &coverage.unmeasured {
            for (name, hashes) in contracts {
                let Some(lines) = self.blur(|file| hashes.contains(&file.hash)) else {
                    continue;
                };
                let problem = match kind {
                    GapKind::EditedSource => {
                        format!("{name} ran while one of its sources was edited")
                    }
                    _ => format!("{name} ran, and has no source map that fits its code"),
                };
                self.add(*kind, &problem, Some(lines));
            }
        }
        if let Some(lines) =
            self.blur(|file| file.key() != file.hash && coverage.sources.contains_key(&file.hash))
        {
            self.add(
                GapKind::Other,
                "a member of an earlier version has run sources with assembly",
                Some(lines),
            );
        }
    }

    /// Names the files of which only another text has run.
    fn earlier_versions(&mut self, coverage: &Coverage) {
        let is_outdated = |file: &&File| {
            let mut unmeasured = coverage.unmeasured.values().flat_map(BTreeMap::values);
            coverage.paths.contains(&file.path)
                && !coverage.sources.contains_key(&file.key())
                && !unmeasured.any(|hashes| hashes.contains(&file.hash))
        };
        let files = self.files.values().map(|counted| counted.file);
        let outdated: Vec<_> = files.filter(is_outdated).collect();
        for File { path, .. } in outdated {
            let problem = format!(
                "only an earlier compilation of `{path}` has run; deploy its contracts again"
            );
            self.add(GapKind::UnknownCode, &problem, Some(0));
        }
    }

    /// Names the sources of contracts that are not among the files.
    fn absent_sources(&mut self) {
        let (project, mut vyper) = (self.project, BTreeSet::new());
        for contract in project.present() {
            let own = contract
                .source
                .as_deref()
                .map_or_else(|| contract.name.clone(), usual);
            if contract.is_of_vyper() {
                vyper.extend(self.scope.has(&own).then_some(contract.name.as_str()));
                continue;
            }
            if self.files.contains_key(own.as_str()) && project.compiled.root().is_none() {
                continue;
            }
            let derived = contract.derived();
            let edited = derived.edited.iter().map(|(path, _)| (path, true));
            let lacks_all = contract.has_code()
                && !derived.is_live
                && derived.own.is_none()
                && derived.edited.is_empty();
            for (path, is_edited) in edited.chain(lacks_all.then_some((&own, false))) {
                // What is not on the disk is a deleted source, unless there are no sources at all.
                let is_deleted = contract.source.is_some()
                    && !project.has_file(path)
                    && (is_edited || !self.files.is_empty());
                if is_deleted
                    || !self.scope.has(path)
                    || self.files.contains_key(path.as_str())
                    || !self.named.insert(path.clone())
                {
                    continue;
                }
                let (kind, problem) = if is_edited {
                    (
                        GapKind::EditedSource,
                        format!("`{path}` was edited after its compilation"),
                    )
                } else {
                    (
                        GapKind::UnreadableArtifact,
                        format!(
                            "the build of {} is missing or cannot be read",
                            contract.name
                        ),
                    )
                };
                self.add(kind, &problem, self.lines_of(path));
            }
        }
        if !vyper.is_empty() {
            self.add(
                GapKind::NotSolidity,
                &format!(
                    "Vyper is not measured: {}",
                    Vec::from_iter(vyper).join(", ")
                ),
                Some(0),
            );
        }
    }

    /// Names the files whose text on the disk is another one.
    fn edited_sources(&mut self) {
        let is_edited = |Counted { file, .. }: &&Counted<'_>| {
            (self.project.file(&file.path)).is_some_and(|text| {
                !text.trim_start_matches('\u{feff}').lines().eq(file
                    .source
                    .text
                    .trim_start_matches('\u{feff}')
                    .lines())
            })
        };
        let edited: Vec<_> = self
            .files
            .values()
            .filter(is_edited)
            .map(|counted| counted.file.path.clone())
            .collect();
        for path in edited {
            let problem = format!(
                "`{path}` was edited after its compilation; the report has the lines of the compiled text"
            );
            self.add(GapKind::EditedSource, &problem, Some(0));
        }
    }
}
