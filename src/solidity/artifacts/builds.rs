//! Reads the files of `build-info/`.
//!
//! One may have hundreds of megabytes. It is parsed once, for the positions of its contracts and sources, and these are
//! read when they are needed.

use super::{ArtifactError, Artifacts, foundry::Cache, modified, read_file, without_bom};
use parking_lot::Mutex;
use serde::{Deserialize, de::DeserializeOwned};
use serde_json::{Map, Value, json, value::RawValue};
use std::{
    collections::{HashMap, HashSet},
    fs,
    io::{Read as _, Seek as _, SeekFrom},
    ops::Range,
    path::{Path, PathBuf},
    sync::Arc,
    time::SystemTime,
};

/// The table of contents of a build file.
#[derive(Debug)]
pub(super) struct Build {
    path: PathBuf,
    /// The number of each source, by path.
    pub(super) ids: HashMap<String, u32>,
    /// The paths that each source imports, if the output has syntax trees.
    imports: HashMap<String, Vec<String>>,
    /// The compiler's version.
    compiler: Option<String>,
    /// The settings of the compiler's input.
    settings: Map<String, Value>,
    /// The position of each source's entry in the compiler's input.
    sources: HashMap<String, Range<usize>>,
    /// The position of each contract's output, by path and name.
    pub(super) contracts: HashMap<(String, String), Range<usize>>,
}

/// What was parsed from files, by path, each with the file's modification time.
#[derive(Debug)]
pub(super) struct Parsed<T>(Mutex<HashMap<PathBuf, (SystemTime, Arc<T>)>>);

impl<T> Default for Parsed<T> {
    fn default() -> Self {
        Self(Mutex::default())
    }
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct File<'a> {
    #[serde(borrow)]
    input: Input<'a>,
    #[serde(borrow)]
    output: Output<'a>,
    /// Foundry's sources by number.
    source_id_to_path: HashMap<u32, String>,
    #[serde(rename = "solcLongVersion")]
    compiler: Option<String>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Input<'a> {
    #[serde(borrow)]
    sources: HashMap<String, &'a RawValue>,
    settings: Map<String, Value>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Output<'a> {
    #[serde(borrow)]
    contracts: HashMap<String, HashMap<String, &'a RawValue>>,
    sources: HashMap<String, SourceId>,
}

#[derive(Deserialize)]
struct SourceId {
    /// A file that another compiler has built may have none.
    id: Option<u32>,
    #[serde(default)]
    ast: Option<Tree>,
}

#[derive(Deserialize)]
struct Tree {
    #[serde(default)]
    nodes: Vec<Import>,
}

/// A declaration; only imports have the field.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Import {
    absolute_path: Option<String>,
}

impl Artifacts {
    /// Returns what `parse` makes of a file, and parses it again only after a change.
    pub(super) fn parsed<T>(
        &self,
        cache: &Parsed<T>,
        path: &Path,
        parse: impl FnOnce(&[u8]) -> Result<T, serde_json::Error>,
    ) -> Result<Arc<T>, ArtifactError> {
        let modified = modified(path).unwrap_or(SystemTime::UNIX_EPOCH);
        // Held while a large file is parsed, so that only one thread has it in memory.
        let mut cache = cache.0.lock();
        if let Some((_, known)) = cache.get(path).filter(|(time, _)| *time == modified) {
            return Ok(Arc::clone(known));
        }
        let name = path
            .strip_prefix(self.root())
            .unwrap_or(path)
            .to_string_lossy();
        let value =
            parse(&read_file(path, &name, self.limit)?).map_err(|source| ArtifactError::Parse {
                path: name.into_owned(),
                source,
            })?;
        let value = Arc::new(value);
        cache.retain(|path, _| path.exists());
        cache.insert(path.to_owned(), (modified, Arc::clone(&value)));
        Ok(value)
    }

    /// Returns Foundry's cache, if it is that of this directory.
    pub(super) fn cache(&self) -> Option<Arc<Cache>> {
        let cache = self
            .parsed(&self.cache, self.layout.cache.as_ref()?, Cache::parse)
            .ok()?;
        let [linked, own] =
            [&*self.layout.project.join(&cache.artifacts), self.root()].map(Path::canonicalize);
        (linked.ok()? == own.ok()?).then_some(cache)
    }

    /// Returns the path of a build. `name` comes from a file, which may have been written on Windows.
    pub(super) fn build_path(&self, name: &str) -> PathBuf {
        self.layout
            .builds
            .join(name.rsplit(['/', '\\', ':']).next().unwrap_or(name))
    }

    /// Returns a build, or `None` if there is no such file.
    pub(super) fn build(&self, path: &Path) -> Result<Option<Arc<Build>>, ArtifactError> {
        let read = || self.parsed(&self.builds, path, |text| Build::parse(path, text));
        path.is_file().then(read).transpose()
    }

    /// Returns the paths of all builds, with their modification times.
    pub(super) fn builds(&self) -> Vec<(PathBuf, SystemTime)> {
        let entries = fs::read_dir(&self.layout.builds)
            .into_iter()
            .flatten()
            .flatten();
        let build =
            |entry: fs::DirEntry| Some((entry.path(), entry.metadata().ok()?.modified().ok()?));
        let mut builds: Vec<_> = entries.filter_map(build).collect();
        builds.sort();
        builds
    }
}

impl Build {
    /// Returns the text of a source in a build's input.
    pub(super) fn source(&self, path: &str) -> Option<String> {
        #[derive(Deserialize)]
        struct Entry {
            content: String,
        }
        let entry: Entry = self.part(self.sources.get(path)?)?;
        Some(entry.content)
    }

    /// Returns the compiler's output for a contract.
    pub(super) fn contract<T: DeserializeOwned>(&self, path: &str, name: &str) -> Option<T> {
        let key = (path.to_owned(), name.to_owned());
        self.part(self.contracts.get(&key)?)
    }

    fn part<T: DeserializeOwned>(&self, bytes: &Range<usize>) -> Option<T> {
        let mut file = fs::File::open(&self.path).ok()?;
        file.seek(SeekFrom::Start(bytes.start as u64)).ok()?;
        let mut text = vec![0; bytes.len()];
        file.read_exact(&mut text).ok()?;
        serde_json::from_slice(&text).ok()
    }

    /// Returns a source's path with all that it imports, directly or not.
    pub(super) fn imported_by<'a>(&'a self, path: &'a str) -> HashSet<&'a str> {
        let (mut all, mut pending) = (HashSet::new(), vec![path]);
        while let Some(path) = pending.pop() {
            if all.insert(path) {
                let imports = self.imports.get(path).into_iter().flatten();
                pending.extend(imports.map(String::as_str));
            }
        }
        all
    }

    /// Returns the compiler's version and settings in the form of a contract's metadata, which Hardhat 3 leaves out.
    pub(super) fn metadata(&self, path: &str, name: &str) -> Option<String> {
        let (version, mut settings) = (self.compiler.as_ref()?, self.settings.clone());
        settings.remove("outputSelection");
        settings.insert("compilationTarget".to_owned(), json!({path: name}));
        let metadata =
            json!({"compiler": {"version": version}, "language": "Solidity", "settings": settings});
        Some(metadata.to_string())
    }

    pub(super) fn parse(path: &Path, text: &[u8]) -> Result<Self, serde_json::Error> {
        let file: File<'_> = serde_json::from_slice(without_bom(text))?;
        let position = |part: &RawValue| {
            let start = part.get().as_ptr().addr() - text.as_ptr().addr();
            start..start + part.get().len()
        };
        let of_foundry = file.source_id_to_path.into_iter();
        let mut ids: HashMap<_, _> = of_foundry.map(|(id, path)| (path, id)).collect();
        let mut imports = HashMap::new();
        for (path, SourceId { id, ast }) in file.output.sources {
            let nodes = ast.into_iter().flat_map(|ast| ast.nodes);
            let imported: Vec<_> = nodes.filter_map(|node| node.absolute_path).collect();
            imports.insert(path.clone(), imported);
            ids.extend(id.map(|id| (path, id)));
        }
        let mut contracts = HashMap::new();
        for (path, named) in file.output.contracts {
            for (name, part) in named {
                contracts.insert((path.clone(), name), position(part));
            }
        }
        let sources = file.input.sources.into_iter();
        Ok(Self {
            path: path.to_owned(),
            ids,
            imports,
            compiler: file.compiler,
            settings: file.input.settings,
            sources: sources.map(|(path, part)| (path, position(part))).collect(),
            contracts,
        })
    }
}
