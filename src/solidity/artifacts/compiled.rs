//! Holds a known contract. Only its name, ABI and code are in memory; the rest is loaded at its first use.

use super::{Bundle, Record, templates::Templates, value};
use crate::{
    abi::Abi,
    code_map::entries,
    coverage::Derived,
    outline::Source,
    printable,
    realign::{Fit, fit},
    storage::Layout,
    types::NamedTypes,
};
use alloy::primitives::{B256, hex, keccak256};
use parking_lot::Mutex;
use serde_json::{Value, value::RawValue};
use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
    ops::Range,
    sync::{Arc, LazyLock, OnceLock, Weak},
};

/// Loads all about a contract from its files, or from the archive.
type Load = Arc<dyn Fn() -> Option<Bundle> + Send + Sync>;

/// A contract whose artifact is known.
pub struct Compiled {
    /// The name of the contract.
    pub name: String,
    /// The path of its source file in the project.
    pub source: Option<String>,
    pub(crate) abi: LazyLock<Abi, Box<dyn FnOnce() -> Abi + Send>>,
    abi_json: Arc<RawValue>,
    pub(super) code: Templates,
    load: Load,
    details: OnceLock<Details>,
    derived: OnceLock<Derived>,
    build: OnceLock<B256>,
}

#[derive(Default)]
struct Details {
    storage_layout: Value,
    layout: OnceLock<Layout>,
    errors: OnceLock<Abi>,
    /// The compiler's settings from the metadata, or `null`.
    settings: Value,
    /// The source maps of the code and of the init code, and how they fit.
    maps: [Option<String>; 2],
    fits: [OnceLock<Fit>; 2],
    signatures: BTreeMap<String, String>,
    sources: BTreeMap<u32, Arc<Source>>,
    is_complete: bool,
}

impl fmt::Debug for Compiled {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Compiled({})", self.name)
    }
}

impl From<Bundle> for Compiled {
    /// Creates a contract that has all its data in memory.
    fn from(bundle: Bundle) -> Self {
        let record = bundle.record.clone();
        Self::of_record(&record, move || Some(bundle.clone()))
    }
}

impl Compiled {
    pub(super) fn new(
        (name, source): (String, Option<String>),
        abi_json: Arc<RawValue>,
        code: Templates,
        load: Load,
    ) -> Self {
        let json = Arc::clone(&abi_json);
        let parse: Box<dyn FnOnce() -> Abi + Send> = Box::new(move || Abi::new(&value(&json)));
        Self {
            // An artifact is a file from anywhere, and its names reach terminals.
            name: printable(&name),
            source: source.as_deref().map(printable),
            abi: LazyLock::new(parse),
            abi_json,
            code,
            load,
            details: OnceLock::new(),
            derived: OnceLock::new(),
            build: OnceLock::new(),
        }
    }

    /// Creates the contract of a record, which `load` reads again with its sources.
    pub fn of_record(
        record: &Record,
        load: impl Fn() -> Option<Bundle> + Send + Sync + 'static,
    ) -> Self {
        let abi: Box<RawValue> = serde_json::value::to_raw_value(&record.abi).unwrap_or_default();
        Self::new(
            (record.name.clone(), record.source.clone()),
            abi.into(),
            record.templates(),
            Arc::new(load),
        )
    }

    /// Returns what several contracts with one code have in common. It has their lines only if these are the same.
    pub(super) fn shared(all: Vec<Arc<Self>>, is_creation: bool) -> Option<Self> {
        let first = Arc::clone(all.first().filter(|_| all.len() > 1)?);
        let names: BTreeSet<_> = all.iter().map(|contract| contract.name.as_str()).collect();
        let name = Vec::from_iter(names).join(" or ");
        let source = first
            .source
            .clone()
            .filter(|_| all.iter().all(|other| other.source == first.source));
        let load = move || {
            let (mut bundle, lines) = (all[0].bundle()?, all[0].lines(is_creation));
            if all.iter().any(|other| other.lines(is_creation) != lines) {
                (bundle.record.source_map, bundle.record.deployed_source_map) = (None, None);
                for other in all.iter().filter_map(|other| other.bundle()) {
                    bundle.record.sources.extend(other.record.sources);
                    bundle.texts.extend(other.texts);
                }
            }
            Some(bundle)
        };
        Some(Self::new(
            (name, source),
            Arc::clone(&first.abi_json),
            first.code.clone(),
            Arc::new(load),
        ))
    }

    /// Returns the place of each instruction that is in a function.
    fn lines(&self, is_creation: bool) -> Vec<Option<(&str, Range<usize>)>> {
        let Some((map, sources)) = self.source_map(is_creation) else {
            return Vec::new();
        };
        let place = |(id, bytes): (u32, Range<usize>)| {
            let source = sources.get(&id)?;
            source
                .function_at(&bytes)
                .map(|_| (source.path.as_str(), bytes))
        };
        entries(map)
            .map(|entry| entry.span.and_then(place))
            .collect()
    }

    /// Returns a copy that loads its details again, if some were missing or its build may have changed.
    pub(super) fn retried(&self, is_rebuilt: bool) -> Option<Self> {
        self.details
            .get()
            .filter(|details| is_rebuilt || !details.is_complete)?;
        Some(self.unloaded())
    }

    /// Returns a copy without what was loaded.
    pub(super) fn unloaded(&self) -> Self {
        Self::new(
            (self.name.clone(), self.source.clone()),
            Arc::clone(&self.abi_json),
            self.code.clone(),
            Arc::clone(&self.load),
        )
    }

    /// Returns the sources that it has loaded, which others may share, and the rough memory of the rest, bytes.
    pub(super) fn loaded(&self) -> Option<(impl Iterator<Item = &Arc<Source>>, usize)> {
        let (details, derived) = (self.details.get()?, self.derived.get());
        let maps = details.maps.iter().flatten();
        let bytes = maps.map(String::len).sum::<usize>()
            + derived.map_or(0, Derived::bytes)
            + details.layout.get().map_or(0, Layout::bytes);
        let sources = details
            .sources
            .values()
            .chain(derived.into_iter().flat_map(Derived::sources));
        Some((sources, bytes))
    }

    /// Returns the ABI as the compiler wrote it.
    pub fn abi_json(&self) -> &RawValue {
        &self.abi_json
    }

    /// Returns whether the contract has code, unlike an interface or an abstract contract.
    pub fn has_code(&self) -> bool {
        self.code.has_code()
    }

    /// Returns the length of the init code, after which a creation has the constructor's arguments.
    pub fn creation_bytes(&self) -> usize {
        self.template(true).len()
    }

    /// Returns whether Vyper has compiled it.
    pub fn is_of_vyper(&self) -> bool {
        self.code.is_of_vyper()
    }

    /// Returns the signature of a library's function that its ABI lacks.
    pub(crate) fn signature(&self, selector: &[u8]) -> Option<String> {
        self.details()
            .signatures
            .get(&hex::encode(selector))
            .map(|signature| printable(signature))
    }

    /// Reads all that is known, with the code as hex and the texts of the sources. Nothing of it is cached. Returns
    /// `None` if a compilation has replaced the artifact.
    pub fn bundle(&self) -> Option<Bundle> {
        (self.load)().filter(|bundle| bundle.record.templates() == self.code)
    }

    /// Returns the storage layout as the compiler wrote it, or `null`.
    pub fn storage_layout(&self) -> &Value {
        &self.details().storage_layout
    }

    /// Returns the layout of its storage, completed or derived from the sources.
    pub fn layout(&self) -> &Layout {
        let derive = || self.derived().layout(self.storage_layout());
        self.details().layout.get_or_init(derive)
    }

    /// Returns all errors that its sources declare.
    pub(crate) fn declared_errors(&self) -> &Abi {
        let read = || Abi::of_errors(NamedTypes::of(self).errors());
        self.details().errors.get_or_init(read)
    }

    /// Returns whether it was compiled with `viaIR`, if its metadata or its compiler's age tells.
    pub(crate) fn is_from_ir(&self) -> Option<bool> {
        let settings = &self.details().settings;
        if settings.is_object() {
            return Some(settings["viaIR"] == true);
        }
        let code = self.template(false);
        let mut trailer = code[code.len().saturating_sub(80)..].windows(7);
        trailer
            .any(|bytes| {
                matches!(
                    bytes,
                    [b's', b'o', b'l', b'c', 0x43, 0, ..8] | [_, 0x65, b'b', b'z', b'z', b'r', _]
                )
            })
            .then_some(false)
    }

    /// Returns whether its inline assembly was optimized, which can be so without the optimizer.
    pub(crate) fn has_optimized_assembly(&self) -> bool {
        self.details().settings["optimizer"]["details"]["yul"] == true
    }

    pub(super) fn is_complete(&self) -> bool {
        self.details().is_complete
    }

    /// Returns the source map of the code or the init code, with the sources by number; none that does not fit.
    pub(crate) fn source_map(
        &self,
        is_creation: bool,
    ) -> Option<(&str, &BTreeMap<u32, Arc<Source>>)> {
        let details = self.details();
        let (kind, sources) = (usize::from(is_creation), &details.sources);
        let map = details.maps[kind]
            .as_deref()
            .filter(|map| !map.is_empty() && !self.is_of_vyper())?;
        let text = |id: u32| Some(sources.get(&id)?.text.as_str());
        match details.fits[kind].get_or_init(|| fit(self.template(is_creation), map, text)) {
            Fit::Exact => Some((map, sources)),
            Fit::Realigned(map) => Some((map, sources)),
            Fit::None => None,
        }
    }

    /// Returns the sources to which the maps refer.
    pub(crate) fn sources(&self) -> impl Iterator<Item = &Source> {
        self.details().sources.values().map(|source| &**source)
    }

    /// Returns the code or the init code, with zeros for immutables and libraries.
    pub(crate) fn template(&self, is_creation: bool) -> &[u8] {
        self.code.get(is_creation)
    }

    /// Returns a hash of its code and init code, which tells its compilations apart.
    pub(crate) fn build(&self) -> B256 {
        let hash = || keccak256([self.template(true), self.template(false)].concat());
        *self.build.get_or_init(hash)
    }

    /// Returns what coverage derives from it.
    pub(crate) fn derived(&self) -> &Derived {
        // With the details, so that `retried` notices if the compiler was still writing.
        self.details();
        let derive = || self.bundle().as_ref().map_or_default(Derived::new);
        self.derived.get_or_init(derive)
    }

    fn details(&self) -> &Details {
        self.details.get_or_init(|| {
            let Some(bundle) = self.bundle() else {
                return Details::default();
            };
            let mapped = bundle.mapped();
            let sources = mapped.map(|(id, path, hash, text)| (id, outlined(path, hash, text)));
            let sources = sources.collect();
            Details {
                sources,
                layout: OnceLock::new(),
                errors: OnceLock::new(),
                settings: bundle
                    .record
                    .metadata
                    .as_deref()
                    .and_then(settings_in)
                    .unwrap_or_default(),
                storage_layout: bundle.record.storage_layout,
                maps: [bundle.record.deployed_source_map, bundle.record.source_map],
                fits: Default::default(),
                signatures: bundle.record.signatures,
                is_complete: bundle.is_complete,
            }
        })
    }
}

fn settings_in(metadata: &str) -> Option<Value> {
    let fields: BTreeMap<&str, &RawValue> = serde_json::from_str(metadata).ok()?;
    Some(value(fields.get("settings")?))
}

/// Returns the outline of a source, which all contracts that import it share.
pub(crate) fn outlined(path: &str, hash: B256, text: &str) -> Arc<Source> {
    type Outlines = BTreeMap<(B256, String), Weak<Source>>;
    static IN_USE: Mutex<Outlines> = Mutex::new(BTreeMap::new());
    let (mut in_use, key) = (IN_USE.lock(), (hash, path.to_owned()));
    if let Some(source) = in_use.get(&key).and_then(Weak::upgrade) {
        return source;
    }
    let source = Arc::new(Source::new(path, text.to_owned()));
    in_use.retain(|_, source| source.strong_count() > 0);
    in_use.insert(key, Arc::downgrade(&source));
    source
}
