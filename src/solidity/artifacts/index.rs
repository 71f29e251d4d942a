//! Finds the contracts that fit a code, at a cost that does not depend on the number of contracts.

use super::{Compiled, Record, layout::Layout};
use alloy::primitives::{B256, Selector, keccak256};
use parking_lot::Mutex;
use std::{
    collections::{HashMap, HashSet},
    fmt,
    path::Path,
    sync::{Arc, OnceLock},
};

/// The number of codes whose results an index keeps.
const RESULTS_MAX: usize = 16_384;
/// The memory for the parsed sources of the newest version of each contract, and of all older versions, bytes.
const PARSED_BYTES_MAX: [usize; 2] = [256 << 20, 16 << 20];

/// Reads the contracts of all builds that have code.
type ReadBuilds = Box<dyn Fn(&mut dyn FnMut(Compiled)) + Send + Sync>;

/// A list of contracts that never changes, with the results of earlier searches.
#[derive(Default)]
pub struct Index {
    contracts: Vec<Arc<Compiled>>,
    /// The directories of the contracts, if they are from files.
    pub(super) layouts: Vec<Layout>,
    pub(super) unreadable: Vec<Unreadable>,
    pub(super) read_builds: Option<ReadBuilds>,
    /// The contracts of builds whose code no artifact has, such as what a factory with other settings creates.
    variants: OnceLock<Vec<Arc<Compiled>>>,
    /// By the hash of a code or init code.
    results: Mutex<HashMap<(B256, bool), Arc<Fitting>>>,
    /// The positions of the contracts with a function or an error.
    selectors: OnceLock<HashMap<Selector, Vec<usize>>>,
}

/// A file that a compiler has written, and that cannot be read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Unreadable {
    /// The path in its directory.
    pub path: String,
    /// The path of its source, or the end of that path.
    pub source: String,
    /// Why it cannot be read.
    pub reason: String,
}

/// The contracts that fit a code.
#[derive(Debug, Default)]
pub(super) struct Fitting {
    /// The position of the first one with each path and name.
    pub(super) positions: Vec<usize>,
    /// What they have in common, if there are several.
    pub(super) shared: Option<Arc<Compiled>>,
}

impl fmt::Debug for Index {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Index({} contracts)", self.contracts.len())
    }
}

impl Index {
    /// Creates an index. Of two contracts with the same path, name and code, the first one is found.
    pub fn new(contracts: Vec<Arc<Compiled>>) -> Self {
        Self {
            contracts,
            ..Self::default()
        }
    }

    /// Returns all contracts.
    pub fn contracts(&self) -> &[Arc<Compiled>] {
        &self.contracts
    }

    /// Returns the artifacts that cannot be read.
    pub fn unreadable(&self) -> &[Unreadable] {
        &self.unreadable
    }

    /// Returns the contracts that are meant for others: those of all builds, without tests and scripts.
    pub fn shareable(&self) -> impl Iterator<Item = &Arc<Compiled>> {
        let all = self.contracts.iter().chain(self.variants());
        all.filter(|contract| !self.is_private(contract.source.as_deref().unwrap_or_default()))
    }

    /// Returns whether a source is a test or a script. These often hold keys.
    pub(crate) fn is_private(&self, path: &str) -> bool {
        Layout::default().is_private(path)
            || self.layouts.iter().any(|layout| layout.is_private(path))
    }

    /// Returns the root of the project, if the contracts are from its files.
    pub(crate) fn root(&self) -> Option<&Path> {
        self.layouts.first().map(|layout| &*layout.project)
    }

    fn variants(&self) -> &[Arc<Compiled>] {
        self.variants.get_or_init(|| {
            let mut known: HashSet<_> = self
                .contracts
                .iter()
                .map(|contract| contract.build())
                .collect();
            let mut variants = Vec::new();
            if let Some(read) = &self.read_builds {
                read(&mut |contract| {
                    variants.extend(known.insert(contract.build()).then(|| Arc::new(contract)));
                });
            }
            variants
        })
    }

    /// Returns the variants, if a search has needed them.
    pub(super) fn known_variants(&self) -> &[Arc<Compiled>] {
        self.variants.get().map_or(&[], Vec::as_slice)
    }

    pub(super) fn at(&self, position: usize) -> &Arc<Compiled> {
        (self.contracts.get(position))
            .unwrap_or_else(|| &self.variants()[position - self.contracts.len()])
    }

    /// Returns a copy whose older contracts have dropped their parsed sources, if those take too much memory.
    pub fn unloaded(&self) -> Option<Self> {
        let (mut names, mut counted) = (HashSet::new(), HashSet::new());
        let (mut room, mut is_lighter) = (PARSED_BYTES_MAX, false);
        let contracts = self.contracts.iter().map(|contract| {
            let is_replaced = !names.insert((&contract.name, &contract.source));
            if let Some((sources, bytes)) = contract.loaded() {
                let own = sources.filter(|source| counted.insert(Arc::as_ptr(source)));
                let room = &mut room[usize::from(is_replaced)];
                *room =
                    room.saturating_sub(bytes + own.map(|source| source.bytes()).sum::<usize>());
                if *room == 0 {
                    is_lighter = true;
                    return Arc::new(contract.unloaded());
                }
            }
            Arc::clone(contract)
        });
        let contracts = contracts.collect();
        is_lighter.then(|| Self::new(contracts))
    }

    /// Returns whether a contract has the same code and init code as another one.
    pub fn has_code_of(&self, other: &Compiled) -> bool {
        (self.contracts.iter()).any(|contract| contract.code == other.code)
    }

    /// Returns whether a contract has the code of a record, all its sources, and further ones.
    pub fn has_more_of(&self, record: &Record) -> bool {
        let code = record.templates();
        let same = (self.contracts.iter()).filter(|contract| contract.code == code);
        same.filter_map(|contract| contract.bundle()).any(|known| {
            let mut sources = record.sources.values();
            known.record.sources.len() > record.sources.len()
                && sources.all(|file| known.texts.contains_key(&file.hash))
        })
    }

    /// Returns the contract with this code or init code, unless several match.
    pub fn find(&self, code: &[u8], is_creation: bool) -> Option<&Arc<Compiled>> {
        match self.fitting(code, is_creation).positions[..] {
            [position] => Some(self.at(position)),
            _ => None,
        }
    }

    /// Returns all contracts with this code.
    pub fn find_all(&self, code: &[u8]) -> Vec<&Arc<Compiled>> {
        let fitting = self.fitting(code, false);
        fitting
            .positions
            .iter()
            .map(|position| self.at(*position))
            .collect()
    }

    pub(super) fn fitting(&self, code: &[u8], is_creation: bool) -> Arc<Fitting> {
        if self.contracts.is_empty() {
            return Arc::default();
        }
        let key = (keccak256(code), is_creation);
        let known = self.results.lock().get(&key).cloned();
        known.unwrap_or_else(|| {
            let found = Arc::new(self.search(code, is_creation));
            let mut results = self.results.lock();
            if results.len() >= RESULTS_MAX {
                results.clear();
            }
            results.insert(key, Arc::clone(&found));
            found
        })
    }

    fn search(&self, code: &[u8], is_creation: bool) -> Fitting {
        let among = |contracts: &[Arc<Compiled>], first: usize| -> Vec<usize> {
            let found = (first..)
                .zip(contracts)
                .filter(|(_, contract)| contract.code.fit(code, is_creation));
            found.map(|(position, _)| position).collect()
        };
        let mut positions = among(&self.contracts, 0);
        if positions.is_empty() {
            positions = among(self.variants(), self.contracts.len());
        }
        // Without the metadata's hash, one init code can begin with another.
        let length = |position: &usize| self.at(*position).template(is_creation).len();
        let (longest, mut seen) = (positions.iter().map(length).max(), HashSet::new());
        positions.retain(|position| {
            let contract = self.at(*position);
            Some(length(position)) == longest && seen.insert((&contract.source, &contract.name))
        });
        let all: Vec<_> = positions
            .iter()
            .map(|position| Arc::clone(self.at(*position)))
            .collect();
        Fitting {
            positions,
            shared: Compiled::shared(all, is_creation).map(Arc::new),
        }
    }

    pub(super) fn declaring(&self, selector: Selector) -> impl Iterator<Item = &Compiled> {
        let selectors = self.selectors.get_or_init(|| {
            let mut selectors = HashMap::<Selector, Vec<usize>>::new();
            for (position, contract) in self.contracts.iter().enumerate() {
                for selector in contract.abi.selectors() {
                    selectors.entry(selector).or_default().push(position);
                }
            }
            selectors
        });
        let positions = selectors.get(&selector).into_iter().flatten();
        positions.map(|position| &*self.contracts[*position])
    }
}
