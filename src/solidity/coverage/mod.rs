//! Counts which statements, functions and branches of the sources the frames of executions have run.
//!
//! ```text
//! parse → flow     a source → its statements as a graph     marks   a code → instructions that show statements
//! names → program  a contract's sources → one graph         walk    a frame → passes through functions and loops
//! route            a pass → the statements that it ran      report  the sums → files, lines and lcov
//! ```
//!
//! *Invariant.* A frame is judged once, by its own code and path. What it may have run is noted as undecided, so the
//! sums need no build, and do not depend on the order of additions.

mod flow;
mod lcov;
mod marks;
mod names;
mod parse;
mod program;
mod report;
mod route;
mod scope;
#[cfg(test)]
mod tests;
mod walk;

pub(crate) use flow::Flow;
pub use report::{
    BranchCoverage, CoverageReport, FileCoverage, FunctionCoverage, LineCoverage, StatementCoverage,
};
pub use scope::{INCLUDED, check_included};

use crate::{Bundle, Compiled, Project, artifacts::outlined, code_map::CodeMap, outline::Source};
use alloy::{
    primitives::B256,
    sol_types::{Panic, PanicKind, Revert, SolError as _},
};
use flow::Reason;
use marks::{Build, Marks};
use praline_chain::evm::trace::paths::Frame;
use program::Program;
use serde::{Deserialize, Serialize};
use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    sync::{Arc, OnceLock},
};
use walk::{Outcome, Walk};

/// The rough size of a count in memory, bytes.
const COUNT_BYTES: usize = 24;
/// The rough size of a step of a program with its edges and marks, bytes.
const STEP_BYTES: usize = 500;

/// How often each node of a source's flow ran. Zero means that it may have; a missing one did not.
type Counts = BTreeMap<u32, u64>;

/// The sums of what executions have run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Coverage {
    /// By the hash of the source's text.
    sources: BTreeMap<B256, Counts>,
    builds: BTreeSet<Build>,
}

/// A source of a contract.
#[derive(Debug)]
struct File {
    /// Its number in the source maps.
    id: Option<u32>,
    /// Its path from the project's root.
    path: String,
    hash: B256,
    source: Arc<Source>,
}

/// What coverage derives from a contract. All but its files is made when its code first runs.
#[derive(Debug, Default)]
pub(crate) struct Derived {
    files: Vec<File>,
    /// The index of the file that declares the contract.
    own: Option<usize>,
    build: Option<Build>,
    is_live: bool,
    /// Whether it has the contract's own file, and all that this imports.
    has_all_files: bool,
    program: OnceLock<Program>,
    /// Of the code, and of the init code.
    marks: [OnceLock<Option<Marks>>; 2],
}

impl Derived {
    pub(crate) fn new(bundle: &Bundle) -> Self {
        let record = &bundle.record;
        let (mut files, mut own) = (Vec::new(), None);
        for (path, file) in &record.sources {
            let text = bundle.texts.get(&file.hash);
            let is_vyper = matches!(path.rsplit_once('.'), Some((_, "vy" | "vyi")));
            let Some(text) = text.filter(|_| !is_vyper) else {
                continue;
            };
            let source = outlined(path, file.hash, text);
            if [path, &source.path]
                .map(Some)
                .contains(&record.source.as_ref())
            {
                own = Some(files.len());
            }
            files.push(File {
                id: file.id,
                path: record.path_in_project(path),
                hash: file.hash,
                source,
            });
        }
        Self {
            has_all_files: own.is_some()
                && bundle.edited.is_empty()
                && files.len() == record.sources.len(),
            files,
            own,
            build: record.metadata.as_deref().and_then(Build::of_metadata),
            is_live: record.is_live,
            ..Self::default()
        }
    }

    pub(crate) fn sources(&self) -> impl Iterator<Item = &Arc<Source>> {
        self.files.iter().map(|file| &file.source)
    }

    /// Returns its rough size in memory without the sources, bytes.
    pub(crate) fn bytes(&self) -> usize {
        self.program
            .get()
            .map_or(0, |program| program.steps.len() * STEP_BYTES)
    }
}

/// Returns the graph and the marks of a contract's code or init code, if it has sources and a source map.
fn marked(contract: &Compiled, is_creation: bool) -> Option<(&Program, &Marks)> {
    let derived = contract.derived();
    if derived.files.is_empty() || derived.is_live {
        return None;
    }
    let program =
        (derived.program).get_or_init(|| Program::new(&derived.files, &contract.name, derived.own));
    let marks = derived.marks[usize::from(is_creation)].get_or_init(|| {
        let (map, sources) = contract.source_map(is_creation)?;
        let code = contract.template(is_creation);
        let guess = || Build::of_code(code, map, CodeMap::new(code, map, sources).is_from_ir);
        let build = derived.build.unwrap_or_else(guess);
        (!map.is_empty()).then(|| Marks::new(code, map, build, &derived.files, program))
    });
    Some((program, marks.as_ref()?))
}

impl Coverage {
    /// Adds the frames of one execution. Returns `false` if the code of any is not known.
    pub fn add(&mut self, frames: &[Frame], project: &Project) -> bool {
        // A search hashes the code, and the frames of one contract share theirs.
        let mut found = HashMap::new();
        // The revert data of each frame's last call, which it may only have passed on.
        let mut passed_on = vec![None; frames.len()];
        for frame in frames {
            if let Some(last) = frame
                .parent
                .and_then(|(parent, _)| passed_on.get_mut(parent))
            {
                *last = Some(&frame.revert_data);
            }
        }
        for (frame, passed_on) in frames
            .iter()
            .zip(passed_on)
            .filter(|(frame, _)| !frame.code.is_empty())
        {
            let is_creation = frame.address.is_none();
            let key = (frame.code.as_ptr(), frame.code.len(), is_creation);
            let search = || project.contract(&frame.code, is_creation);
            if let Some(contract) = *found.entry(key).or_insert_with(search) {
                self.add_frame(frame, contract, passed_on != Some(&frame.revert_data));
            }
        }
        found.values().all(Option::is_some)
    }

    fn add_frame(&mut self, frame: &Frame, contract: &Compiled, has_own_data: bool) {
        let is_creation = frame.address.is_none();
        let Some((program, marks)) = marked(contract, is_creation) else {
            return;
        };
        let entry = if is_creation {
            program.creation
        } else {
            let called = contract.abi.called(&frame.input);
            let entry = called.and_then(|item| program.entry(item.name(), item.parameters()));
            entry.unwrap_or(program.unknown)
        };
        let outcome = if frame.has_succeeded {
            Outcome::Success
        } else if has_own_data && !frame.revert_data.is_empty() {
            let reason = reason(&frame.revert_data, contract);
            Outcome::Reverted(reason.and_then(|reason| program.reasons.get(&reason).copied()))
        } else {
            Outcome::Failure
        };
        let counts = Walk::count((program, marks), entry, frame.stretches(), outcome);
        self.builds.insert(marks.build);
        for (file, offset) in contract.derived().files.iter().zip(&program.offsets) {
            let mut own = counts
                .range(*offset..offset + file.source.flow().nodes.len())
                .peekable();
            if own.peek().is_some() {
                let sums = self.sources.entry(file.hash).or_default();
                own.for_each(|(step, count)| add(sums, (step - offset) as u32, *count));
            }
        }
    }

    /// Adds other sums.
    pub fn merge(&mut self, other: &Self) {
        self.builds.extend(&other.builds);
        for (hash, counts) in &other.sources {
            let sums = self.sources.entry(*hash).or_default();
            for (node, count) in counts {
                add(sums, *node, *count);
            }
        }
    }

    /// Returns whether no known code has run.
    pub fn is_empty(&self) -> bool {
        self.sources.is_empty() && self.builds.is_empty()
    }

    /// Returns the rough size in memory, bytes.
    pub fn bytes(&self) -> usize {
        let source = |counts: &Counts| size_of::<(B256, Counts)>() + counts.len() * COUNT_BYTES;
        self.sources.values().map(source).sum()
    }

    /// Returns the coverage of the project's sources. `include` has words of [`INCLUDED`]; others are ignored.
    pub fn report(&self, project: &Project, include: &[String]) -> CoverageReport {
        let files = scope::files(project, include).into_iter();
        let counted = files.map(|file| (file, self.sources.get(&file.hash)));
        CoverageReport::new(counted, self.builds.iter().map(|build| build.name()))
    }
}

impl CoverageReport {
    /// Returns the text of a report's file by its hash.
    pub fn text_of(project: &Project, hash: B256) -> Option<String> {
        let files = scope::files(project, &INCLUDED.map(str::to_owned));
        let listed = files.into_iter().find(|file| file.hash == hash);
        // Older versions are not parsed for this.
        let older = || {
            project
                .contracts()
                .find_map(|contract| contract.bundle()?.texts.remove(&hash))
        };
        listed.map(|file| file.source.text.clone()).or_else(older)
    }
}

/// Returns what revert data says about the statement that made it.
fn reason(data: &[u8], contract: &Compiled) -> Option<Reason> {
    if let Ok(Revert { reason }) = Revert::abi_decode(data) {
        Some(Reason::Text(reason))
    } else if let Ok(panic) = Panic::abi_decode(data) {
        (panic.kind() == Some(PanicKind::Assert)).then_some(Reason::Assertion)
    } else {
        Some(Reason::Named(contract.abi.error(data)?.name().to_owned()))
    }
}

fn add(sums: &mut Counts, node: u32, count: u64) {
    let sum = sums.entry(node).or_default();
    *sum = sum.saturating_add(count);
}
