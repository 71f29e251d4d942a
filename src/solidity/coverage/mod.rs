//! Counts which statements, functions and branches of the sources the frames of executions have run.
//!
//! ```text
//! parse → flow     a source → its statements as a graph     marks   a code → instructions that show statements
//! names → program  a contract's sources → one graph         walk    a frame → passes through functions and loops
//! route            a pass → the statements that it ran      report  the sums → files, lines and lcov
//! failure          a walk → the statement that reverted     gaps    a project → its files, and what they lack
//! gates, witness   a code → what a statement must run       proof   a frame → the statements that it may have run
//! runs             a frame → the statements of each call, for call trees
//! ```
//!
//! *Invariants.* A step is missed only if the [`proof`] has ruled it out in every frame. The [`walk`] uses heuristics, so
//! it only counts: what it discards or fails to find stays undecided, and so does a count that the proof contradicts.
//!
//! A frame is judged once, by its own code and path. So the sums need no build, and do not depend on the order of additions.

mod failure;
mod flow;
mod gaps;
mod gates;
mod lcov;
mod marks;
mod names;
mod parse;
mod program;
mod proof;
mod report;
mod route;
pub(crate) mod runs;
#[cfg(test)]
mod tests;
mod walk;
mod witness;

pub use report::{
    BranchCoverage, Count, CoverageReport, FileCoverage, FunctionCoverage, LineCoverage,
    StatementCoverage,
};
pub(crate) use {
    failure::{called_function, calls_in, stack_at_revert},
    flow::Flow,
};

use crate::{
    Bundle, Compiled, GapKind, INCLUDED, Project, Scope, Value,
    artifacts::{outlined, usual},
    code_map::{CodeMap, Span},
    outline::Source,
    scope::{DEPENDENCIES, group},
    storage::Layout,
    types::{NamedTypes, Remapping},
};
use alloy::{
    primitives::{B256, keccak256},
    sol_types::{Panic, PanicKind, Revert, SolError as _},
};
use flow::Reason;
use marks::{Build, Marks};
use praline_chain::evm::trace::paths::{Frame, Position};
use program::Program;
use proof::{Proof, Record, Verdict};
use serde::{Deserialize, Serialize};
use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    sync::{Arc, OnceLock},
};
use walk::{Listener, Outcome, Walk};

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
    /// By the [key](File::key) of the source.
    sources: BTreeMap<B256, Counts>,
    builds: BTreeSet<Build>,
    /// The paths of the sources that have run, with or without counts.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    paths: BTreeSet<String>,
    /// The hashes of the sources that contracts may have run unnoticed, by the reason and the contract's name.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    unmeasured: BTreeMap<GapKind, BTreeMap<String, BTreeSet<B256>>>,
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

impl File {
    /// Returns the key of its counts, which must equal that of the other members.
    fn key(&self) -> B256 {
        if self.source.flow().has_assembly {
            keccak256(self.hash)
        } else {
            self.hash
        }
    }
}

/// What coverage derives from a contract. All but its files is made when its code first runs.
#[derive(Debug, Default)]
pub(crate) struct Derived {
    /// The name in its source.
    name: String,
    files: Vec<File>,
    /// The sources that were edited since its compilation, with the hashes of the compiled texts.
    edited: Vec<(String, Option<B256>)>,
    /// The index of the file that declares the contract.
    own: Option<usize>,
    remappings: Vec<Remapping>,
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
        let metadata: serde_json::Value = (record.metadata.as_deref())
            .and_then(|text| serde_json::from_str(text).ok())
            .unwrap_or_default();
        let remappings = metadata["settings"]["remappings"].as_array();
        let remappings = (remappings.into_iter().flatten())
            .filter_map(|remapping| Remapping::parse(remapping.as_str()?));
        let edited = |path: &String| {
            (
                usual(path),
                metadata["sources"][path]["keccak256"]
                    .as_str()
                    .and_then(|hash| hash.parse().ok()),
            )
        };
        Self {
            name: record.name.clone(),
            edited: bundle.edited.iter().map(edited).collect(),
            has_all_files: own.is_some()
                && bundle.edited.is_empty()
                && files.len() == record.sources.len(),
            files,
            own,
            remappings: remappings.collect(),
            build: record.metadata.as_deref().and_then(Build::of_metadata),
            is_live: record.is_live,
            ..Self::default()
        }
    }

    /// Returns whether another contract was compiled from the same texts.
    pub(crate) fn has_texts_of(&self, other: &Self) -> bool {
        let hash = |file: &File| file.hash;
        !self.files.is_empty() && self.files.iter().map(hash).eq(other.files.iter().map(hash))
    }

    /// Returns the layout of its storage. An edited source may have declared a base or a type, so
    /// then only the compiler's own layout counts.
    pub(crate) fn layout(&self, compiled: &serde_json::Value) -> Layout {
        let own = self.own.filter(|_| self.edited.is_empty());
        let own = own.map(|own| &*self.files[own].source);
        Layout::new(&self.name, own, &self.types(), compiled)
    }

    /// Returns the declarations of its sources.
    pub(crate) fn types(&self) -> NamedTypes<'_> {
        NamedTypes::new(
            self.sources().map(AsRef::as_ref).collect(),
            &self.remappings,
        )
    }

    /// Returns whether a source declares the contract, as any may if the artifact does not say.
    pub(crate) fn may_be_own(&self, source: &Source) -> bool {
        (self.own).is_none_or(|own| std::ptr::eq(&raw const *self.files[own].source, source))
    }

    /// Returns whether a span is in the contract itself, and not in a base of the same name.
    pub(crate) fn declares(&self, span: &Span<'_>) -> bool {
        span.contract() == Some(&self.name) && self.may_be_own(span.source)
    }

    fn program(&self) -> &Program {
        self.program.get_or_init(|| {
            let mut program = Program::new(&self.files, self.types(), &self.name, self.own);
            program.is_whole &= self.edited.is_empty();
            program
        })
    }

    /// Returns the path of the contract's source from the project's root.
    pub(crate) fn path(&self) -> Option<&str> {
        Some(&self.files[self.own?].path)
    }

    /// Returns the paths of all its sources from the project's root, also of the edited ones.
    pub(crate) fn paths(&self) -> impl Iterator<Item = String> {
        let edited = self.edited.iter().map(|(path, _)| path);
        self.files
            .iter()
            .map(|file| &file.path)
            .chain(edited)
            .cloned()
    }

    /// Returns whether one of its sources is from a package, and not from the project itself.
    pub(crate) fn is_dependency(&self, source: &Source) -> bool {
        let file = self
            .files
            .iter()
            .find(|file| std::ptr::eq(&raw const *file.source, source));
        file.is_some_and(|file| group(&file.path) == Some(DEPENDENCIES))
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
    if derived.files.is_empty() {
        return None;
    }
    let program = derived.program();
    let marks = derived.marks[usize::from(is_creation)].get_or_init(|| {
        let (map, sources) = contract.source_map(is_creation)?;
        let code = contract.template(is_creation);
        let guess = || {
            Build::of_code(
                code,
                map,
                CodeMap::new(code, map, sources)
                    .built_as(Some(contract))
                    .is_from_ir,
            )
        };
        let build = derived.build.unwrap_or_else(guess);
        Some(Marks::new(
            (code, map),
            is_creation,
            build,
            &derived.files,
            program,
        ))
    });
    Some((program, marks.as_ref()?))
}

impl Coverage {
    /// Adds the frames of one execution. Returns `false` if the code of any is not known.
    pub fn add(&mut self, frames: &[Frame], project: &Project) -> bool {
        // A search hashes the code, and the frames of one contract share theirs.
        let mut found = HashMap::new();
        let mut calls = vec![Vec::new(); frames.len()];
        for frame in frames {
            if let Some((parent, position)) = frame.parent
                && let Some(calls) = calls.get_mut(parent)
            {
                calls.push((position, frame));
            }
        }
        for (frame, calls) in frames
            .iter()
            .zip(calls)
            .filter(|(frame, _)| !frame.code.is_empty())
        {
            let key = (frame.code.as_ptr(), frame.code.len(), frame.address);
            let search = || project.local_contract_at(&frame.code, frame.address);
            if let Some(contract) = *found.entry(key).or_insert_with(search) {
                self.add_frame(frame, contract, &calls);
            }
        }
        found.values().all(Option::is_some)
    }

    fn add_frame(&mut self, frame: &Frame, contract: &Compiled, calls: &[(Position, &Frame)]) {
        let (is_creation, derived) = (frame.address.is_none(), contract.derived());
        if derived.is_live {
            return;
        }
        self.note(
            GapKind::EditedSource,
            contract,
            derived.edited.iter().filter_map(|(_, hash)| *hash),
        );
        self.paths
            .extend(derived.edited.iter().map(|(path, _)| path.clone()));
        let Some((program, marks)) = marked(contract, is_creation) else {
            self.paths.extend(contract.source.as_deref().map(usual));
            return self.note(
                GapKind::UnfitMap,
                contract,
                derived.files.iter().map(|file| file.hash),
            );
        };
        self.note(
            GapKind::UnfitMap,
            contract,
            derived
                .files
                .iter()
                .filter(|file| file.id.is_none())
                .map(|file| file.hash),
        );
        let counts = judge((program, marks), contract, frame, calls, None);
        self.builds.insert(marks.build);
        for (file, offset) in derived.files.iter().zip(&program.offsets) {
            let mut own = counts
                .range(*offset..offset + file.source.flow().nodes.len())
                .peekable();
            if own.peek().is_some() {
                let sums = self.sources.entry(file.key()).or_insert_with(|| {
                    self.paths.insert(file.path.clone());
                    Counts::new()
                });
                own.for_each(|(step, count)| add(sums, (step - offset) as u32, *count));
            }
        }
    }

    /// Notes sources that a contract may have run unnoticed.
    fn note(&mut self, kind: GapKind, contract: &Compiled, hashes: impl Iterator<Item = B256>) {
        for hash in hashes {
            self.unmeasured
                .entry(kind)
                .or_default()
                .entry(contract.name.clone())
                .or_default()
                .insert(hash);
        }
    }

    /// Adds other sums.
    pub fn merge(&mut self, other: &Self) {
        self.builds.extend(&other.builds);
        self.paths.extend(other.paths.iter().cloned());
        for (kind, contracts) in &other.unmeasured {
            for (name, hashes) in contracts {
                self.unmeasured
                    .entry(*kind)
                    .or_default()
                    .entry(name.clone())
                    .or_default()
                    .extend(hashes);
            }
        }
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
        let unmeasured = self
            .unmeasured
            .values()
            .flatten()
            .map(|(name, hashes)| name.len() + hashes.len() * size_of::<B256>());
        let paths = self.paths.iter().map(String::len);
        self.sources
            .values()
            .map(source)
            .chain(unmeasured)
            .chain(paths)
            .sum()
    }

    /// Returns the coverage of the project's sources. `include` has words of [`INCLUDED`]; others are ignored.
    pub fn report(&self, project: &Project, include: &[String]) -> CoverageReport {
        self.report_within(project, &Scope::including(include))
    }
}

impl CoverageReport {
    /// Returns the text of a report's file by its hash.
    pub fn text_of(project: &Project, hash: B256) -> Option<String> {
        let files = gaps::files(project, &Scope::including(&INCLUDED.map(str::to_owned)));
        let listed = files.into_values().find(|file| file.hash == hash);
        // Older versions are not parsed for this.
        let older = || {
            project
                .contracts()
                .find_map(|contract| contract.bundle()?.texts.remove(&hash))
        };
        listed.map(|file| file.source.text.clone()).or_else(older)
    }
}

/// Returns how often each step ran in a frame: zero if that is undecided, and nothing if the step is ruled out.
fn judge(
    marked: (&Program, &Marks),
    contract: &Compiled,
    frame: &Frame,
    calls: &[(Position, &Frame)],
    listener: Option<Listener<'_>>,
) -> BTreeMap<usize, u64> {
    // It may only have passed on the revert data of its last call.
    let has_own_data = calls
        .last()
        .is_none_or(|(_, last)| last.revert_data != frame.revert_data);
    let calls: Vec<_> = calls
        .iter()
        .map(|(position, inner)| (*position, inner.has_succeeded))
        .collect();
    let reasons = reasons(&frame.revert_data, contract, marked.0);
    let entry = marked
        .0
        .entry_of(contract, frame.address.is_none(), &frame.input);
    let record = Record {
        frame,
        entry,
        calls: &calls,
        reasons: &reasons,
        has_own_data,
    };
    let Verdict {
        explained,
        possible,
    } = Proof::verdict(marked, &record);
    let outcome = if frame.has_succeeded {
        Outcome::Success
    } else if has_own_data && !frame.revert_data.is_empty() {
        Outcome::Reverted(reasons)
    } else {
        Outcome::Failure
    };
    let stretches = (frame.stretches())
        .filter(|pcs| marked.1.shared_reverts.binary_search(pcs.start()).is_err());
    let mut counts = Walk::follow(
        marked,
        entry,
        stretches,
        &calls,
        Some(&explained),
        listener.map(|listener| listener as _),
    )
    .count(&outcome);
    // Where the two disagree, neither is believed.
    for (_, count) in counts
        .iter_mut()
        .filter(|(step, _)| !explained.contains(step))
    {
        *count = 0;
    }
    for step in possible {
        counts.entry(step).or_default();
    }
    counts
}

/// Returns the units of the reasons that revert data may have, the most telling one first.
fn reasons(data: &[u8], contract: &Compiled, program: &Program) -> Vec<usize> {
    let mut reasons = Vec::new();
    if let Ok(Revert { reason }) = Revert::abi_decode(data) {
        reasons.push(Reason::Text(reason));
    } else if let Ok(panic) = Panic::abi_decode(data) {
        reasons.extend((panic.kind() == Some(PanicKind::Assert)).then_some(Reason::Assertion));
    } else if let Some(error) = contract.abi.error(data) {
        for argument in error.arguments(data).unwrap_or_default() {
            if let Value::Text(text) = argument.value {
                reasons.push(Reason::Labelled(error.name().to_owned(), text));
            }
        }
        reasons.push(Reason::Named(error.signature()));
        reasons.push(Reason::Named(error.name().to_owned()));
    }
    reasons.extend(
        data.first_chunk::<4>()
            .map(|selector| Reason::Selector(selector.into())),
    );
    reasons
        .iter()
        .filter_map(|reason| program.reasons.get(reason).copied())
        .collect()
}

fn add(sums: &mut Counts, node: u32, count: u64) {
    let sum = sums.entry(node).or_default();
    *sum = sum.saturating_add(count);
}
