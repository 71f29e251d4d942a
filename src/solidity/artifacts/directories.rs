//! Follows the artifacts of a project, or of one directory, through compilations.
//!
//! A listing costs milliseconds in a large project. So it is made only if a directory or its `build-info/` has a new
//! modification time, or for a code that was not looked for before. Then only changed files are read.

use super::{
    Artifact, ArtifactError, Artifacts, Compiled, Index, Listed, Sources, Unreadable,
    is_test_or_script,
    layout::{self, Layout},
    modified, parse,
    templates::Templates,
};
use alloy::primitives::{B256, keccak256};
use parking_lot::Mutex;
use praline_chain::limits::Limit;
use std::{
    collections::{BTreeMap, HashSet},
    mem,
    path::PathBuf,
    sync::Arc,
    time::{Duration, SystemTime},
};

/// The time within which a compiler writes its files. A listing that is this close to a change is made again.
const WRITING: Duration = Duration::from_secs(5);
/// The number of unknown codes that are kept.
const UNKNOWN_MAX: usize = 16_384;

/// The directories of a project's tools, or a single one. They need not exist yet.
#[derive(Debug)]
pub struct Directories {
    /// The given directory, or the projects below it.
    dirs: Vec<PathBuf>,
    limit: Limit,
    state: Mutex<State>,
}

/// The modification times of a directory, of its `build-info/`, and of Foundry's cache.
type Stamp = [Option<SystemTime>; 3];

#[derive(Debug, Default)]
struct State {
    roots: Vec<(Arc<Artifacts>, Stamp)>,
    /// The files that say what artifacts lack.
    builds: Vec<(PathBuf, SystemTime)>,
    /// The artifacts that could not be read, which a compiler may still have been writing.
    unfinished: Vec<(PathBuf, Option<SystemTime>)>,
    /// Each listed file, by the number of its directory and its path.
    files: BTreeMap<(usize, String), Known>,
    index: Arc<Index>,
    /// The time of a further listing, because the last one may have met a compiler at work.
    again_at: Option<SystemTime>,
    /// The hashes of the codes that have caused a listing.
    unknown: HashSet<B256>,
}

/// A file as it was read.
#[derive(Debug)]
struct Known {
    modified_ms: u64,
    content: Content,
}

#[derive(Debug)]
enum Content {
    /// A contract, and whether clients may ask for it by its path. Any other is known only by its code.
    Contract(Arc<Compiled>, bool),
    /// The reason why it cannot be read.
    Unreadable(String),
    /// Other JSON, a test or a script.
    Other,
}

impl Directories {
    /// Creates the reader of a project's root, or of a directory of artifacts. `limit` bounds the size of each file.
    pub fn new(dir: PathBuf, limit: Limit) -> Self {
        let below = layout::project_around(&dir)
            .is_none()
            .then(|| layout::projects_below(&dir));
        Self {
            dirs: below.filter(|below| !below.is_empty()).unwrap_or(vec![dir]),
            limit,
            state: Mutex::default(),
        }
    }

    /// Returns whether the directory has a config of Foundry, Hardhat or Truffle.
    pub fn is_project(&self) -> bool {
        self.dirs.iter().any(|dir| layout::is_project(dir))
    }

    /// Returns each directory with the number of its artifacts. It reads only as many files as it takes to find one.
    pub fn survey(&self) -> Vec<(PathBuf, usize)> {
        let count = |artifacts: Artifacts| {
            let listed = artifacts.list();
            let has_artifact = listed.iter().any(|file| artifacts.read(&file.path).is_ok());
            (
                artifacts.layout.root,
                if has_artifact { listed.len() } else { 0 },
            )
        };
        self.readers().map(count).collect()
    }

    fn readers(&self) -> impl Iterator<Item = Artifacts> {
        let layouts = self.dirs.iter().flat_map(|dir| Layout::all(dir));
        layouts.map(|layout| Artifacts::of(layout, self.limit))
    }

    /// Returns all artifacts but those of tests and scripts, ordered by path.
    pub fn list(&self) -> Vec<Listed> {
        let mut state = self.state.lock();
        self.refresh(&mut state);
        let shared = state
            .files
            .iter()
            .filter(|(_, known)| matches!(known.content, Content::Contract(_, true)));
        let mut listed: Vec<_> = shared
            .map(|((_, path), known)| Listed {
                path: path.clone(),
                modified_ms: known.modified_ms,
            })
            .collect();
        listed.sort_by(|a, b| a.path.cmp(&b.path));
        listed.dedup_by(|a, b| a.path == b.path);
        listed
    }

    /// Returns an artifact without the parts for debuggers.
    pub fn read(&self, path: &str) -> Result<Artifact, ArtifactError> {
        self.holding(path)?.read(path)
    }

    /// Reads the source maps of an artifact, and the texts that they name.
    pub fn sources(&self, path: &str) -> Result<Sources, ArtifactError> {
        self.holding(path)?.sources(path)
    }

    /// Returns the first directory that lists a file.
    fn holding(&self, path: &str) -> Result<Arc<Artifacts>, ArtifactError> {
        let mut state = self.state.lock();
        // The file may have become that of a script.
        let find = |state: &State| {
            state
                .roots
                .iter()
                .enumerate()
                .find_map(|(number, (root, _))| {
                    let known = state.files.get(&(number, path.to_owned()))?;
                    let is_same = || {
                        modified(&root.root().join(path)).map(super::unix_ms)
                            == Some(known.modified_ms)
                    };
                    (matches!(known.content, Content::Contract(_, true)) && is_same())
                        .then(|| Arc::clone(root))
                })
        };
        let found = find(&state).or_else(|| {
            self.refresh(&mut state);
            find(&state)
        });
        found.ok_or_else(|| ArtifactError::Unknown(path.chars().take(200).collect()))
    }

    /// Returns the present directories. Those that are in use keep what they have parsed.
    fn roots(&self, state: &State) -> Vec<Arc<Artifacts>> {
        let in_use = |layout: &Layout| {
            state
                .roots
                .iter()
                .find(|(known, _)| known.layout == *layout)
        };
        let reader = |new: Artifacts| match in_use(&new.layout) {
            Some((known, _)) => Arc::clone(known),
            None => Arc::new(new),
        };
        self.readers().map(reader).collect()
    }

    /// Returns the contracts, without a listing unless there is a sign of a compilation.
    pub fn index(&self) -> Arc<Index> {
        let mut state = self.state.lock();
        // An empty project costs little to list, and Hardhat's directory may appear anywhere in it.
        let is_stale = state.files.is_empty()
            || (state.roots.iter()).any(|(root, known)| stamp(root) != *known)
            || (state.unfinished.iter()).any(|(path, known)| modified(path) != *known)
            || state.again_at.is_some_and(|at| at <= SystemTime::now());
        if is_stale {
            self.refresh(&mut state);
        }
        Arc::clone(&state.index)
    }

    /// Returns the contracts after a listing.
    pub fn listed_index(&self) -> Arc<Index> {
        let mut state = self.state.lock();
        self.refresh(&mut state);
        Arc::clone(&state.index)
    }

    /// Looks for a code that an earlier index lacks. Each code causes one listing.
    pub fn find_new(&self, code: &[u8], is_creation: bool) -> Option<Arc<Compiled>> {
        let mut state = self.state.lock();
        if state.unknown.len() >= UNKNOWN_MAX {
            state.unknown.clear();
        }
        if state.unknown.insert(keccak256(code)) {
            self.refresh(&mut state);
        }
        let index = Arc::clone(&state.index);
        drop(state);
        let fitting = index.fitting(code, is_creation);
        (fitting
            .shared
            .as_ref()
            .or_else(|| Some(index.at(*fitting.positions.first()?))))
        .cloned()
    }

    fn refresh(&self, state: &mut State) {
        let roots = self.roots(state);
        let known = state.roots.iter().map(|(root, _)| &root.layout);
        let has_moved = !known.eq(roots.iter().map(|root| &root.layout));
        let now = SystemTime::now();
        state.roots = (roots.iter().map(|root| (Arc::clone(root), stamp(root)))).collect();
        let times = state.roots.iter().flat_map(|(_, stamp)| stamp).flatten();
        let settled_at = times.max().and_then(|time| time.checked_add(WRITING));
        state.again_at = settled_at.filter(|at| *at > now);
        let caches = state
            .roots
            .iter()
            .filter_map(|(root, [.., time])| root.layout.cache.clone().zip(*time));
        let builds: Vec<_> = roots
            .iter()
            .flat_map(|root| root.builds())
            .chain(caches)
            .collect();
        let is_rebuilt = mem::replace(&mut state.builds, builds) != state.builds;
        let mut has_changed = has_moved || is_rebuilt;
        let mut before = mem::take(&mut state.files);
        if has_moved {
            before.clear();
        }
        for (number, root) in roots.iter().enumerate() {
            for Listed { path, modified_ms } in root.list() {
                let key = (number, path);
                let known = before.remove(&key);
                // A file can be finished within the millisecond in which it was begun.
                let is_read = |known: &Known| !matches!(known.content, Content::Unreadable(_));
                let known =
                    known.filter(|known| known.modified_ms == modified_ms && is_read(known));
                let known = known.unwrap_or_else(|| {
                    let known = Known {
                        modified_ms,
                        content: content(root, &key.1),
                    };
                    has_changed |= is_read(&known);
                    known
                });
                state.files.insert(key, known);
            }
        }
        let unreadable = state.unreadable();
        if has_changed || !before.is_empty() || unreadable != state.index.unreadable {
            let contracts = state.files.values_mut().filter_map(|known| {
                let Content::Contract(contract, _) = &mut known.content else {
                    return None;
                };
                // The compiler may have written the missing parts by now, or linked it to another build.
                if let Some(retried) = contract.retried(is_rebuilt) {
                    *contract = Arc::new(retried);
                }
                Some(Arc::clone(contract))
            });
            let mut index = Index::new(contracts.collect());
            index.layouts = roots.iter().map(|root| root.layout.clone()).collect();
            index.unreadable = unreadable;
            index.read_builds = Some(Box::new(move |visit| {
                for root in &roots {
                    root.read_builds(visit);
                }
            }));
            state.index = Arc::new(index);
        }
    }
}

impl State {
    /// Returns the artifacts that cannot be read, or that Foundry's cache names in vain, and notes their times.
    fn unreadable(&mut self) -> Vec<Unreadable> {
        let mut all = Vec::new();
        self.unfinished.clear();
        for (number, (root, _)) in self.roots.iter().enumerate() {
            let cache = root.cache().unwrap_or_default();
            let files = self.files.iter().filter(|((own, _), _)| *own == number);
            let broken = files.filter_map(|((_, path), known)| match &known.content {
                Content::Unreadable(reason) => Some((path, reason.as_str())),
                _ => None,
            });
            let absent = cache.links.iter().filter(|(path, (source, _))| {
                !is_test_or_script(source)
                    && !self.files.contains_key(&(number, (*path).clone()))
                    && root.layout.project.join(source).is_file()
            });
            for (path, reason) in broken.chain(absent.map(|(path, _)| (path, "it is missing"))) {
                let full = root.root().join(path);
                self.unfinished.push((full.clone(), modified(&full)));
                // Foundry and Hardhat name a directory after the source, and Truffle the file after the contract.
                let source = match (cache.links.get(path), path.rsplit_once('/')) {
                    (Some((source, _)), _) => source.clone(),
                    (_, Some((dir, _))) if [".sol", ".vy"].iter().any(|end| dir.ends_with(end)) => {
                        dir.to_owned()
                    }
                    (_, None) if root.root().ends_with("contracts") => {
                        path.replace(".json", ".sol")
                    }
                    _ => continue,
                };
                all.push(Unreadable {
                    path: path.clone(),
                    source,
                    reason: reason.to_owned(),
                });
            }
        }
        all.sort_by(|a, b| a.path.cmp(&b.path));
        all
    }
}

fn stamp(root: &Artifacts) -> Stamp {
    let Layout {
        root,
        builds,
        cache,
        ..
    } = &root.layout;
    [Some(root), Some(builds), cache.as_ref()].map(|path| modified(path?))
}

fn content(root: &Arc<Artifacts>, path: &str) -> Content {
    let file = match root.text(path).and_then(|text| parse(path, &text)) {
        Ok(file) => file,
        Err(ArtifactError::Parse { source, .. }) if source.is_data() => return Content::Other,
        Err(ArtifactError::Parse { source, .. }) => return Content::Unreadable(source.to_string()),
        Err(ArtifactError::Read { source, .. }) => return Content::Unreadable(source.to_string()),
        Err(ArtifactError::TooLarge { limit, .. }) => {
            return Content::Unreadable(format!("its bytes exceed {limit}"));
        }
        Err(_) => return Content::Other,
    };
    let (name, source) = file.names(path);
    let names = (name, source.or_else(|| root.linked_source(path)));
    let code = Templates::new(file.codes());
    if file.is_test_or_script(names.1.as_deref()) {
        return Content::Other;
    }
    let imported = file.foundry_metadata().unwrap_or_default().sources;
    let is_private = names
        .1
        .as_ref()
        .is_some_and(|own| root.layout.is_private(own))
        || imported.keys().any(|path| is_test_or_script(path));
    let (root, path) = (Arc::clone(root), path.to_owned());
    let load = move || root.bundle(&path).ok();
    Content::Contract(
        Arc::new(Compiled::new(names, file.abi.into(), code, Arc::new(load))),
        !is_private,
    )
}
