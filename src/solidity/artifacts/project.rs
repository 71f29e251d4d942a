//! Joins the contracts that a node knows, and finds the one that runs at an address.

use super::{Compiled, Index};
use crate::Unit;
use alloy::primitives::{Address, Bytes, Selector};
use std::{
    collections::HashSet,
    fmt, iter,
    sync::{Arc, OnceLock},
};

/// Searches for a code or an init code that no index has. The address is that of the code.
type Search = Box<dyn Fn(&[u8], bool, Option<Address>) -> Option<Arc<Compiled>> + Send + Sync>;

/// Begins to search for the code at an address, without waiting.
type Announce = Box<dyn Fn(&[u8], Address) + Send + Sync>;
/// Returns the init code that has created the contract at an address.
type Creations = Box<dyn Fn(Address) -> Option<Bytes> + Send + Sync>;

/// The network that a chain forks.
pub trait ForkedNetwork: Send + Sync {
    /// Returns whether the network has this code at this address.
    fn has_code(&self, address: Address, code: &[u8]) -> bool;
    /// Returns whether the sources of its contracts are fetched.
    fn has_sources(&self) -> bool;
    /// Remembers the units of tokens, and asks the network for those that are not whole.
    fn learn_units(&self, tokens: Vec<(Address, Unit)>);
    /// Returns the unit of a token, if it was learned.
    fn unit(&self, token: Address) -> Option<Unit>;
}

/// The contracts that a node knows, for the time of one request. Its methods may read files, or wait for a server.
#[derive(Default)]
pub struct Project {
    /// The contracts in the directories of artifacts.
    pub(crate) compiled: Arc<Index>,
    /// The contracts that the cluster remembers, the newest first.
    remembered: Arc<Index>,
    search: Option<Search>,
    announce: Option<Announce>,
    creations: Option<Creations>,
    network: Option<Box<dyn ForkedNetwork>>,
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

    /// Sets what learns of unknown codes before they are searched, so that a server is asked for all at once.
    #[must_use]
    pub fn announcing(self, announce: impl Fn(&[u8], Address) + Send + Sync + 'static) -> Self {
        Self {
            announce: Some(Box::new(announce)),
            ..self
        }
    }

    /// Sets what finds the init code of an address, which tells contracts with the same code apart.
    #[must_use]
    pub fn with_creations(
        self,
        find: impl Fn(Address) -> Option<Bytes> + Send + Sync + 'static,
    ) -> Self {
        Self {
            creations: Some(Box::new(find)),
            ..self
        }
    }

    /// Sets the network that the chain forks.
    #[must_use]
    pub fn on_fork_of(self, network: impl ForkedNetwork + 'static) -> Self {
        Self {
            network: Some(Box::new(network)),
            ..self
        }
    }

    pub(crate) fn network(&self) -> Option<&dyn ForkedNetwork> {
        self.network.as_deref()
    }

    /// Says that the contract at an address will be needed.
    pub fn announce(&self, code: &[u8], address: Address) {
        if let Some(announce) = self.announce.as_ref().filter(|_| !code.is_empty())
            && [&self.compiled, &self.remembered]
                .iter()
                .all(|index| index.fitting(code, false).positions.is_empty())
        {
            announce(code, address);
        }
    }

    /// Returns the contract with this code, or with this init code, which ends with arguments.
    pub fn contract(&self, code: &[u8], is_creation: bool) -> Option<&Compiled> {
        self.find(code, is_creation, None, None)
    }

    /// Returns the contract with the code that is at an address; without an address, with an init code. Unlike
    /// [`Self::contract`], this also finds the live contracts of a fork.
    pub fn contract_at(&self, code: &[u8], address: Option<Address>) -> Option<&Compiled> {
        self.find(code, address.is_none(), address, address)
    }

    /// Does the same as [`Self::contract_at`], and asks no server.
    pub(crate) fn local_contract_at(
        &self,
        code: &[u8],
        address: Option<Address>,
    ) -> Option<&Compiled> {
        self.find(code, address.is_none(), address, None)
    }

    /// `live` is the address about which a server may be asked.
    fn find(
        &self,
        code: &[u8],
        is_creation: bool,
        address: Option<Address>,
        live: Option<Address>,
    ) -> Option<&Compiled> {
        if code.is_empty() {
            return None;
        }
        let found = [&self.compiled, &self.remembered]
            .map(|index| self.choose(index, code, is_creation, address));
        match found {
            // The files are newer, but their sources may have changed since the compilation.
            [Some(compiled), Some(_)] if compiled.is_complete() => Some(compiled),
            [_, Some(contract)] | [Some(contract), None] => Some(contract),
            [None, None] => {
                let search = self.search.as_ref()?;
                Some(self.keep(&search(code, is_creation, live)?))
            }
        }
    }

    /// Returns the contract of an index that fits a code. Of several, it is the one that was created at the address, or else
    /// what they have in common.
    fn choose<'a>(
        &'a self,
        index: &'a Index,
        code: &[u8],
        is_creation: bool,
        address: Option<Address>,
    ) -> Option<&'a Compiled> {
        let fitting = index.fitting(code, is_creation);
        let mut all = fitting
            .positions
            .iter()
            .map(|position| &**index.at(*position));
        let Some(shared) = &fitting.shared else {
            return all.next();
        };
        let init = address.and_then(|address| self.creations.as_ref()?(address));
        let mut created = all.filter(|contract| {
            init.as_ref()
                .is_some_and(|init| contract.code.fit(init, true))
        });
        let only = created.next().filter(|_| created.next().is_none());
        Some(only.unwrap_or_else(|| self.keep(shared)))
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
        let indexed = self
            .compiled
            .contracts()
            .iter()
            .chain(self.compiled.known_variants());
        let indexed = indexed.chain(self.remembered.contracts());
        indexed.map(|contract| &**contract).chain(self.searched())
    }

    /// Returns the contracts that make up the project, the newest first: those in files, or else the remembered ones.
    /// A file whose source was edited after the compilation is followed by what is remembered of it.
    pub(crate) fn present(&self) -> impl Iterator<Item = &Compiled> {
        let compiled = self.compiled.contracts();
        let edited = compiled.iter().filter(|contract| !contract.is_complete());
        let edited: Vec<_> = edited.map(|contract| &contract.code).collect();
        let remembered = (self.remembered.contracts().iter())
            .filter(move |contract| compiled.is_empty() || edited.contains(&&contract.code));
        compiled
            .iter()
            .chain(remembered)
            .map(|contract| &**contract)
    }

    /// Returns whether a contract belongs to the last compilation, as far as files tell.
    pub(crate) fn may_be_current(&self, contract: &Compiled) -> bool {
        let mut variants = self.compiled.known_variants().iter();
        self.compiled.contracts().is_empty()
            || variants.any(|variant| variant.code == contract.code)
    }

    /// Returns whether the project has a file, by its path from the root.
    pub(crate) fn has_file(&self, path: &str) -> bool {
        (self.compiled.root()).is_some_and(|root| root.join(path).is_file())
    }

    /// Returns the present text of a source, by its path from the root.
    pub(crate) fn file(&self, path: &str) -> Option<String> {
        let text = super::read_file(
            &self.compiled.root()?.join(path),
            path,
            super::DEFAULT_LIMIT,
        );
        String::from_utf8(text.ok()?).ok()
    }

    /// Returns whether a source is a test or a script, whose text is not given to clients.
    pub fn is_private(&self, path: &str) -> bool {
        self.compiled.is_private(path)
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
