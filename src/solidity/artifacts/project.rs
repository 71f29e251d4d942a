//! Finds the known contract of a code, at a cost that does not depend on the number of contracts.

use super::{Compiled, Record};
use alloy::primitives::{Address, B256, Selector, keccak256};
use parking_lot::Mutex;
use std::{
    collections::{HashMap, HashSet},
    fmt, iter,
    path::PathBuf,
    sync::{Arc, OnceLock},
};

/// The number of codes whose results an index keeps.
const RESULTS_MAX: usize = 16_384;
/// The memory for the parsed sources of the newest version of each contract, and of all older versions, bytes.
const PARSED_BYTES_MAX: [usize; 2] = [256 << 20, 16 << 20];

/// A list of contracts that never changes, with the results of earlier searches.
#[derive(Debug, Default)]
pub struct Index {
    contracts: Vec<Arc<Compiled>>,
    /// The root of the project, if the contracts are from its files.
    pub(super) root: Option<PathBuf>,
    /// The position for the hash of a code or init code.
    results: Mutex<HashMap<(B256, bool), Option<usize>>>,
    /// The positions of the contracts with a function or an error.
    selectors: OnceLock<HashMap<Selector, Vec<usize>>>,
}

impl Index {
    /// Creates an index. Of two contracts with the same name and code, the first one is found.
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

    /// Returns a copy whose older contracts have dropped their parsed sources, if those take too much memory.
    #[doc(hidden)]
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
        is_lighter.then(|| Self {
            root: self.root.clone(),
            ..Self::new(contracts)
        })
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

    /// Returns the contract with this code or init code, unless contracts of different names match.
    pub fn find(&self, code: &[u8], is_creation: bool) -> Option<&Arc<Compiled>> {
        if self.contracts.is_empty() {
            return None;
        }
        let key = (keccak256(code), is_creation);
        let known = self.results.lock().get(&key).copied();
        let position = known.unwrap_or_else(|| {
            let position = self.search(code, is_creation);
            let mut results = self.results.lock();
            if results.len() >= RESULTS_MAX {
                results.clear();
            }
            results.insert(key, position);
            position
        });
        self.contracts.get(position?)
    }

    fn search(&self, code: &[u8], is_creation: bool) -> Option<usize> {
        let contracts = self.contracts.iter().enumerate();
        let mut found = contracts.filter(|(_, contract)| contract.code.fit(code, is_creation));
        let (position, first) = found.next()?;
        (found.all(|(_, other)| other.name == first.name)).then_some(position)
    }

    fn declaring(&self, selector: Selector) -> impl Iterator<Item = &Compiled> {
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

/// Searches for a code or an init code that no index has. The address is that of the code.
type Search = Box<dyn Fn(&[u8], bool, Option<Address>) -> Option<Arc<Compiled>> + Send + Sync>;

/// The contracts that a node knows, for the time of one request. Its methods may read files, or wait for a server.
#[derive(Default)]
pub struct Project {
    /// The contracts in the directories of artifacts.
    compiled: Arc<Index>,
    /// The contracts that the cluster remembers, the newest first.
    remembered: Arc<Index>,
    search: Option<Search>,
    /// The results of `search`. A list that only grows can lend them as long as the project lives.
    searched: OnceLock<Box<Searched>>,
}

struct Searched {
    contract: Arc<Compiled>,
    next: OnceLock<Box<Self>>,
}

impl fmt::Debug for Project {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Project({} contracts)", self.contracts().count())
    }
}

impl Project {
    /// Joins the contracts in files and those that the cluster remembers.
    pub fn new(compiled: Arc<Index>, remembered: Arc<Index>) -> Self {
        Self {
            compiled,
            remembered,
            ..Self::default()
        }
    }

    /// Sets what is asked about an unknown code: it gets the code, whether that is an init code, and its address.
    #[must_use]
    pub fn searching(
        self,
        search: impl Fn(&[u8], bool, Option<Address>) -> Option<Arc<Compiled>> + Send + Sync + 'static,
    ) -> Self {
        Self {
            search: Some(Box::new(search)),
            ..self
        }
    }

    /// Returns the contract with this code, or with this init code, which ends with arguments.
    pub fn contract(&self, code: &[u8], is_creation: bool) -> Option<&Compiled> {
        self.find(code, is_creation, None)
    }

    /// Returns the contract with the code that is at an address; without an address, with an init code. Unlike
    /// [`Self::contract`], this also finds the live contracts of a fork.
    pub fn contract_at(&self, code: &[u8], address: Option<Address>) -> Option<&Compiled> {
        self.find(code, address.is_none(), address)
    }

    fn find(&self, code: &[u8], is_creation: bool, address: Option<Address>) -> Option<&Compiled> {
        if code.is_empty() {
            return None;
        }
        let found = [&self.compiled, &self.remembered].map(|index| index.find(code, is_creation));
        match found {
            // The files are newer, but their sources may have changed since the compilation.
            [Some(compiled), Some(_)] if compiled.is_complete() => Some(&**compiled),
            [_, Some(contract)] | [Some(contract), None] => Some(&**contract),
            [None, None] => {
                let search = self.search.as_ref()?;
                Some(self.keep(&search(code, is_creation, address)?))
            }
        }
    }

    fn keep(&self, contract: &Arc<Compiled>) -> &Compiled {
        let mut place = &self.searched;
        loop {
            let kept = place.get_or_init(|| {
                Box::new(Searched {
                    contract: Arc::clone(contract),
                    next: OnceLock::new(),
                })
            });
            if Arc::ptr_eq(&kept.contract, contract) {
                return &kept.contract;
            }
            place = &kept.next;
        }
    }

    fn searched(&self) -> impl Iterator<Item = &Compiled> {
        let all = iter::successors(self.searched.get(), |kept| kept.next.get());
        all.map(|kept| &*kept.contract)
    }

    /// Returns all contracts, those in files first. One that is also remembered comes twice; see [`Self::all`].
    pub fn contracts(&self) -> impl Iterator<Item = &Compiled> {
        let indexed = self.compiled.contracts.iter();
        let indexed = indexed.chain(&self.remembered.contracts);
        indexed.map(|contract| &**contract).chain(self.searched())
    }

    /// Returns the contracts that make up the project, the newest first: those in files, or else the remembered ones.
    /// A file whose source was edited after the compilation is followed by what is remembered of it.
    pub(crate) fn present(&self) -> impl Iterator<Item = &Compiled> {
        let compiled = &self.compiled.contracts;
        let edited = compiled.iter().filter(|contract| !contract.is_complete());
        let edited: Vec<_> = edited.map(|contract| &contract.code).collect();
        let remembered = (self.remembered.contracts.iter())
            .filter(move |contract| compiled.is_empty() || edited.contains(&&contract.code));
        compiled
            .iter()
            .chain(remembered)
            .map(|contract| &**contract)
    }

    /// Returns whether the project has a file, by its path from the root.
    pub(crate) fn has_file(&self, path: &str) -> bool {
        (self.compiled.root.as_ref()).is_some_and(|root| root.join(path).is_file())
    }

    /// Returns each contract once. Older versions of a contract follow the newest one.
    pub fn all(&self) -> Vec<&Compiled> {
        let (mut all, mut seen) = (Vec::new(), HashSet::new());
        for contract in self.contracts() {
            if seen.insert((&contract.name, &contract.code)) {
                all.push(contract);
            }
        }
        all
    }

    /// Returns the contracts that may have a function or an error whose selector begins the data.
    pub fn declaring(&self, data: &[u8]) -> impl Iterator<Item = &Compiled> + use<'_> {
        let selector = data.first_chunk::<4>().copied().map(Selector::new);
        let indexes = [&self.compiled, &self.remembered].into_iter();
        let indexes = indexes.filter_map(move |index| Some((index, selector?)));
        (indexes.flat_map(|(index, selector)| index.declaring(selector))).chain(self.searched())
    }
}
