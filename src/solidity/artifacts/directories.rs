//! Follows the artifacts of a project, or of one directory, through compilations.
//!
//! A listing costs milliseconds in a large project. So it is made only if a directory or its `build-info/` has a new
//! modification time, or for a code that was not looked for before. Then only changed files are read.

use super::{
    Artifact, ArtifactError, Artifacts, Compiled, Index, Listed, Sources, layout, names::Templates,
    parse,
};
use alloy::primitives::{B256, keccak256};
use parking_lot::Mutex;
use praline_chain::limits::Limit;
use std::{
    collections::{BTreeMap, HashSet},
    mem,
    path::{Path, PathBuf},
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
    dir: PathBuf,
    limit: Limit,
    state: Mutex<State>,
}

/// The modification times of a directory and of its `build-info/`.
type Stamp = [Option<SystemTime>; 2];

#[derive(Debug, Default)]
struct State {
    roots: Vec<(Arc<Artifacts>, Stamp)>,
    builds: Vec<(String, SystemTime)>,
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
    /// `None` if the file is no artifact.
    contract: Option<Arc<Compiled>>,
}

impl Directories {
    /// Creates the reader of a project's root, or of a directory of artifacts. `limit` bounds the size of each file.
    pub fn new(dir: PathBuf, limit: Limit) -> Self {
        Self {
            dir,
            limit,
            state: Mutex::default(),
        }
    }

    /// Returns whether the directory has a config of Foundry, Hardhat or Truffle.
    pub fn is_project(&self) -> bool {
        layout::is_project(&self.dir)
    }

    /// Returns each directory with the number of its artifacts. It reads only as many files as it takes to find one.
    pub fn survey(&self) -> Vec<(PathBuf, usize)> {
        let count = |artifacts: Artifacts| {
            let listed = artifacts.list();
            let has_artifact = listed.iter().any(|file| artifacts.read(&file.path).is_ok());
            (artifacts.root, if has_artifact { listed.len() } else { 0 })
        };
        self.readers().map(count).collect()
    }

    fn readers(&self) -> impl Iterator<Item = Artifacts> {
        let roots = layout::roots(&self.dir).into_iter();
        roots.map(|root| Artifacts::new(root, self.limit))
    }

    /// Returns all artifacts, ordered by path.
    pub fn list(&self) -> Vec<Listed> {
        let mut listed: Vec<_> = self.readers().flat_map(|root| root.list()).collect();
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

    /// Returns the first directory that has a file.
    fn holding(&self, path: &str) -> Result<Arc<Artifacts>, ArtifactError> {
        let roots = self.roots(&self.state.lock());
        let found = roots.into_iter().find(|root| root.resolve(path).is_ok());
        found.ok_or_else(|| ArtifactError::Unknown(path.chars().take(200).collect()))
    }

    /// Returns the present directories. Those that are in use keep what they have parsed.
    fn roots(&self, state: &State) -> Vec<Arc<Artifacts>> {
        let in_use = |root: &Path| state.roots.iter().find(|(known, _)| known.root == root);
        let reader = |new: Artifacts| match in_use(&new.root) {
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
        state.index.find(code, is_creation).cloned()
    }

    fn refresh(&self, state: &mut State) {
        let roots = self.roots(state);
        let known = state.roots.iter().map(|(root, _)| &root.root);
        let has_moved = !known.eq(roots.iter().map(|root| &root.root));
        let now = SystemTime::now();
        state.roots = (roots.iter().map(|root| (Arc::clone(root), stamp(root)))).collect();
        let times = state.roots.iter().flat_map(|(_, stamp)| stamp).flatten();
        let settled_at = times.max().and_then(|time| time.checked_add(WRITING));
        state.again_at = settled_at.filter(|at| *at > now);
        let builds: Vec<_> = roots.iter().flat_map(|root| root.builds()).collect();
        let mut has_changed = has_moved || builds != state.builds;
        state.builds = builds;
        let mut before = mem::take(&mut state.files);
        if has_moved {
            before.clear();
        }
        for (number, root) in roots.iter().enumerate() {
            for Listed { path, modified_ms } in root.list() {
                let key = (number, path);
                let known = before.remove(&key);
                let known = known.filter(|known| known.modified_ms == modified_ms);
                has_changed |= known.is_none();
                let known = known.unwrap_or_else(|| Known {
                    modified_ms,
                    contract: contract(root, &key.1).map(Arc::new),
                });
                state.files.insert(key, known);
            }
        }
        if has_changed || !before.is_empty() {
            let files = state.files.values_mut();
            let contracts = files.filter_map(|known| {
                let contract = known.contract.as_mut()?;
                // The compiler may have written the missing parts by now.
                if let Some(retried) = contract.retried() {
                    *contract = Arc::new(retried);
                }
                Some(Arc::clone(contract))
            });
            let mut index = Index::new(contracts.collect());
            index.root = roots.iter().find_map(|root| root.project());
            state.index = Arc::new(index);
        }
    }
}

fn stamp(root: &Artifacts) -> Stamp {
    ["", "build-info"].map(|path| root.modified(path))
}

fn contract(root: &Arc<Artifacts>, path: &str) -> Option<Compiled> {
    let file = parse(path, &root.text(path).ok()?).ok()?;
    let (names, code) = (file.names(path), Templates::new(file.codes()));
    let (root, path) = (Arc::clone(root), path.to_owned());
    let load = move || root.bundle(&path).ok();
    Some(Compiled::new(names, file.abi.into(), code, Arc::new(load)))
}
