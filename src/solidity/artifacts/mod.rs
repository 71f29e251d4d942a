//! Reads a compiler's artifacts: Foundry's `out/`, Hardhat's `artifacts/` or Truffle's `build/contracts/`. They name
//! contracts, calls and errors, and locate the Solidity line of an instruction.
//!
//! The list has each file's modification time, so that clients read only changed files again. File sizes
//! are limited. Symlinks out of the directory are rejected, so no other file of the machine is accessible.

mod builds;
mod compiled;
mod directories;
mod foundry;
mod index;
mod layout;
mod named_dir;
mod names;
mod paths;
mod project;
mod publication;
mod record;
mod sources;
mod templates;
mod truffle;

pub use {
    compiled::Compiled,
    directories::Directories,
    foundry::FoundryConfig,
    index::{Index, Unreadable},
    layout::{hardhat_config, project_around, projects_below},
    names::ContractNames,
    project::ForkedNetwork,
    project::Project,
    publication::Publication,
    record::{Bundle, Record, SourceFile},
    sources::Sources,
};

pub(crate) use {compiled::outlined, paths::usual};

use builds::{Build, Parsed};
use layout::{Layout, is_test_or_script};
use praline_chain::limits::Limit;
use serde::{
    Deserialize,
    de::{Error as _, IgnoredAny},
};
use serde_json::{Value, value::RawValue};
use std::{
    collections::BTreeMap,
    fs, io,
    path::{Component, Path, PathBuf},
    time::{SystemTime, UNIX_EPOCH},
};

/// The default limit on the size of an artifact, a source or a build file, bytes.
pub const FILE_BYTES_MAX: u64 = 256 << 20;
/// The limit for readers without a config.
pub const DEFAULT_LIMIT: Limit = Limit::new("artifact_bytes_max", FILE_BYTES_MAX, 1);

/// An error in reading an artifact.
#[derive(Debug, thiserror::Error)]
pub enum ArtifactError {
    /// The path is not that of an artifact.
    #[error("`{0}` is not an artifact of this node; `cluster_artifacts` lists them")]
    Unknown(String),
    /// The file cannot be read.
    #[error("`{path}` cannot be read: {source}")]
    Read {
        /// The path of the file.
        path: String,
        /// The system's error.
        source: io::Error,
    },
    /// The file exceeds the limit.
    #[error("`{path}` has {bytes} bytes, and the limit is {limit}")]
    TooLarge {
        /// The path of the file.
        path: String,
        /// The size of the file.
        bytes: u64,
        /// The limit.
        limit: Limit,
    },
    /// The file is not an artifact.
    #[error("`{path}` is not an artifact: {source}")]
    Parse {
        /// The path of the file.
        path: String,
        /// The error of the parser.
        source: serde_json::Error,
    },
    /// The artifact has no source map.
    #[error("`{0}` has no source map; compile it again with Foundry or Hardhat")]
    NoSourceMap(String),
}

/// A listed artifact.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Listed {
    /// The path in the directory, with `/`.
    pub path: String,
    /// The modification time, Unix milliseconds.
    pub modified_ms: u64,
}

/// An artifact without the parts for debuggers.
#[derive(Clone, Debug)]
pub struct Artifact {
    /// The path in the directory, with `/`.
    pub path: String,
    /// The name of the contract.
    pub name: String,
    /// The path of its source file.
    pub source: Option<String>,
    /// The ABI as the compiler wrote it.
    pub abi: Value,
    /// The init code as hex, with placeholders for libraries.
    pub bytecode: Option<String>,
    /// The storage layout as the compiler wrote it, or `null`.
    pub storage_layout: Value,
}

/// A directory of artifacts.
#[derive(Debug)]
pub struct Artifacts {
    layout: Layout,
    /// The limit on the size of a file.
    limit: Limit,
    builds: Parsed<Build>,
    truffle: Parsed<truffle::File>,
    cache: Parsed<foundry::Cache>,
}

/// The used fields of Foundry's and Hardhat's artifacts.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct File {
    abi: Box<RawValue>,
    #[serde(default)]
    storage_layout: Option<Box<RawValue>>,
    #[serde(default)]
    bytecode: Option<Code>,
    #[serde(default)]
    deployed_bytecode: Option<Code>,
    /// The contract's name in Hardhat's artifacts.
    #[serde(default)]
    contract_name: Option<String>,
    #[serde(default)]
    source_name: Option<String>,
    /// The name of the source in Hardhat 3's build.
    #[serde(default)]
    input_source_name: Option<String>,
    #[serde(default)]
    build_info_id: Option<String>,
    /// An object in Foundry's artifacts, and the compiler's text in Truffle's.
    #[serde(default)]
    metadata: Option<Box<RawValue>>,
    /// The compiler's text in Foundry's artifacts.
    #[serde(default)]
    raw_metadata: Option<String>,
    /// Present only in Truffle's artifacts.
    #[serde(default)]
    schema_version: Option<IgnoredAny>,
    #[serde(default)]
    id: Option<u32>,
    #[serde(default)]
    method_identifiers: Option<BTreeMap<String, String>>,
    /// The codes of an artifact that has the shape of the compiler's output, as Waffle's.
    #[serde(default)]
    evm: Option<Evm>,
}

/// The used fields of the compiler's `evm`.
#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct Evm {
    bytecode: Option<Code>,
    deployed_bytecode: Option<Code>,
    method_identifiers: BTreeMap<String, String>,
}

/// The bytecode as hex, or with a source map.
#[derive(Deserialize)]
#[serde(untagged)]
enum Code {
    Hex(String),
    Mapped {
        object: String,
        #[serde(default, rename = "sourceMap", deserialize_with = "source_map_text")]
        source_map: Option<String>,
    },
}

/// Reads a source map if it is a text. Since Vyper 0.4, that compiler's maps are objects.
pub fn source_map_text<'de, D: serde::Deserializer<'de>>(
    json: D,
) -> Result<Option<String>, D::Error> {
    #[derive(Deserialize)]
    #[serde(untagged)]
    enum SourceMap {
        Text(String),
        Other(IgnoredAny),
    }
    Ok(match SourceMap::deserialize(json)? {
        SourceMap::Text(text) => Some(text),
        SourceMap::Other(_) => None,
    })
}

impl Code {
    fn hex(&self) -> &str {
        match self {
            Self::Hex(hex) | Self::Mapped { object: hex, .. } => hex,
        }
    }

    fn source_map(&self) -> Option<String> {
        match self {
            Self::Hex(_) => None,
            Self::Mapped { source_map, .. } => source_map.clone(),
        }
    }
}

/// Solidity's metadata.
#[derive(Default, Deserialize)]
struct Metadata {
    #[serde(default)]
    settings: Settings,
    #[serde(default)]
    sources: BTreeMap<String, SourceHash>,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Settings {
    #[serde(default)]
    compilation_target: BTreeMap<String, String>,
}

#[derive(Deserialize)]
struct SourceHash {
    #[serde(default)]
    keccak256: String,
}

impl File {
    /// Returns the contract's name, or else that of the file at `path`; and the path of its source.
    fn names(&self, path: &str) -> (String, Option<String>) {
        if let Some(name) = &self.contract_name {
            return (name.clone(), self.source_name.clone());
        }
        let mut metadata = self.foundry_metadata().unwrap_or_default();
        if let Some((source, name)) = metadata.settings.compilation_target.pop_first() {
            return (name, Some(source));
        }
        let stem = Path::new(path).file_stem().unwrap_or_default();
        (stem.to_string_lossy().into_owned(), None)
    }

    fn foundry_metadata(&self) -> Option<Metadata> {
        serde_json::from_str(self.metadata.as_ref()?.get()).ok()
    }

    /// Returns whether it is one of Foundry's tests or scripts, which run on no chain and often hold keys.
    fn is_test_or_script(&self, source: Option<&str>) -> bool {
        source.is_some_and(is_test_or_script)
            || ["\"IS_TEST\"", "\"IS_SCRIPT\""]
                .iter()
                .any(|name| self.abi.get().contains(name))
    }

    /// Returns the init code and the deployed code as hex.
    fn codes(&self) -> [&str; 2] {
        [&self.bytecode, &self.deployed_bytecode].map(|code| code.as_ref().map_or("", Code::hex))
    }

    /// Returns what this file alone says about its contract.
    fn bundle(&self, path: &str) -> Bundle {
        let (name, source) = self.names(path);
        let [bytecode, deployed_bytecode] = self.codes().map(str::to_owned);
        let metadata = self
            .metadata
            .as_deref()
            .map(|metadata| match value(metadata) {
                Value::String(text) => text,
                object => object.to_string(),
            });
        let mut record = Record {
            name,
            source,
            abi: value(&self.abi),
            bytecode,
            deployed_bytecode,
            source_map: self.bytecode.as_ref().and_then(Code::source_map),
            deployed_source_map: self.deployed_bytecode.as_ref().and_then(Code::source_map),
            storage_layout: self.storage_layout.as_deref().map_or_default(value),
            metadata: self.raw_metadata.clone().or(metadata),
            ..Record::default()
        };
        record.add_signatures(self.method_identifiers.clone().unwrap_or_default());
        Bundle {
            record,
            ..Bundle::default()
        }
    }
}

/// Parses JSON; `null` if it is nested too deeply.
fn value(json: &RawValue) -> Value {
    serde_json::from_str(json.get()).unwrap_or_default()
}

/// Gives a text to the readers of all files of a build, and returns it if it is an artifact.
#[cfg(feature = "fuzzing")]
pub(crate) fn read_as_any_file(text: &[u8]) -> Option<Bundle> {
    named_dir::named_path(&String::from_utf8_lossy(text), "artifacts");
    drop(foundry::Cache::parse(text));
    if let Ok(build) = Build::parse(Path::new(""), text) {
        build.imported_by("C.sol");
        build.metadata("C.sol", "C");
    }

    let path = "C.sol/C.json";
    Some(parse(path, text).ok()?.bundle(path))
}

impl Artifacts {
    fn of(layout: Layout, limit: Limit) -> Self {
        Self {
            layout,
            limit,
            builds: Parsed::default(),
            truffle: Parsed::default(),
            cache: Parsed::default(),
        }
    }

    /// Returns the directory.
    pub fn root(&self) -> &Path {
        &self.layout.root
    }

    /// Returns all artifacts, ordered by path.
    pub fn list(&self) -> Vec<Listed> {
        let mut listed = Vec::new();
        list(self.root(), "", &mut listed);
        listed.sort_by(|a, b| a.path.cmp(&b.path));
        listed
    }

    /// Returns an artifact without the parts for debuggers.
    pub fn read(&self, path: &str) -> Result<Artifact, ArtifactError> {
        let file = parse(path, &self.text(path)?)?;
        let record = file.bundle(path).record;
        Ok(Artifact {
            path: path.to_owned(),
            name: record.name,
            source: record.source,
            bytecode: file.bytecode.map(|_| record.bytecode),
            abi: record.abi,
            storage_layout: record.storage_layout,
        })
    }

    /// Reads a file in the directory.
    fn text(&self, path: &str) -> Result<Vec<u8>, ArtifactError> {
        read_file(&self.resolve(path)?, path, self.limit)
    }

    /// Returns the full path of a JSON file in the directory.
    fn resolve(&self, path: &str) -> Result<PathBuf, ArtifactError> {
        let unknown = || ArtifactError::Unknown(path.chars().take(200).collect());
        let is_plain = |part: Component<'_>| matches!(part, Component::Normal(name) if !is_skipped(&name.to_string_lossy()));
        if !is_json(path) || !Path::new(path).components().all(is_plain) {
            return Err(unknown());
        }
        let root = self.root().canonicalize().map_err(|_| unknown())?;
        // A symlink may lead out of the directory.
        let full = root.join(path).canonicalize().map_err(|_| unknown())?;
        if !full.starts_with(&root) {
            return Err(unknown());
        }
        Ok(full)
    }
}

/// Returns the modification time of a file or directory.
fn modified(path: &Path) -> Option<SystemTime> {
    fs::metadata(path).ok()?.modified().ok()
}

fn unix_ms(time: SystemTime) -> u64 {
    let since = time.duration_since(UNIX_EPOCH).unwrap_or_default();
    u64::try_from(since.as_millis()).unwrap_or(u64::MAX)
}

fn without_bom(text: &[u8]) -> &[u8] {
    text.strip_prefix("\u{feff}".as_bytes()).unwrap_or(text)
}

fn parse(path: &str, text: &[u8]) -> Result<File, ArtifactError> {
    let text = without_bom(text);
    let parsed = serde_json::from_slice::<File>(text).map(|file| {
        // A struct is also read from a list.
        Some(file).filter(|file| {
            text.trim_ascii_start().starts_with(b"{") && file.abi.get().starts_with('[')
        })
    });
    let source = match parsed {
        Ok(Some(mut file)) => {
            if let Some(evm) = file.evm.take() {
                file.bytecode = evm.bytecode.or(file.bytecode);
                file.deployed_bytecode = evm.deployed_bytecode.or(file.deployed_bytecode);
            }
            return Ok(file);
        }
        Err(error) if !error.is_data() => error,
        // The parser would quote the file, which may be any.
        _ => serde_json::Error::custom("it is other JSON"),
    };
    let path = path.to_owned();
    Err(ArtifactError::Parse { path, source })
}

/// Reads a file within a size limit. `path` is its name for messages.
fn read_file(full: &Path, path: &str, limit: Limit) -> Result<Vec<u8>, ArtifactError> {
    let failed = |source| ArtifactError::Read {
        path: path.to_owned(),
        source,
    };
    let bytes = fs::metadata(full).map_err(failed)?.len();
    if bytes > limit.value as u64 {
        return Err(ArtifactError::TooLarge {
            path: path.to_owned(),
            bytes,
            limit,
        });
    }
    read_regular_file(full).map_err(failed)
}

/// Reads a file unless it is a pipe or a device, whose content may never begin or end.
fn read_regular_file(path: &Path) -> std::io::Result<Vec<u8>> {
    if !fs::metadata(path)?.is_file() {
        return Err(std::io::Error::other("it is no regular file"));
    }
    fs::read(path)
}

/// Returns whether a file or directory is hidden, or holds build info, dependencies, tests or scripts.
fn is_skipped(name: &str) -> bool {
    matches!(name, "build-info" | "cache" | "node_modules")
        || name.starts_with('.')
        || is_test_or_script(name)
}

fn is_json(name: &str) -> bool {
    Path::new(name)
        .extension()
        .is_some_and(|extension| extension == "json")
}

fn list(dir: &Path, prefix: &str, listed: &mut Vec<Listed>) {
    // The directory may be deleted concurrently.
    let Ok(entries) = fs::read_dir(dir) else {
        return;
    };
    for entry in entries.flatten() {
        let name = entry.file_name().to_string_lossy().into_owned();
        let Ok(metadata) = entry.metadata() else {
            continue;
        };
        if is_skipped(&name) {
            continue;
        }
        let path = format!("{prefix}{name}");
        if metadata.is_dir() && !layout::is_project(&entry.path()) {
            list(&entry.path(), &format!("{path}/"), listed);
        } else if metadata.is_file() && is_json(&name) && !name.ends_with(".dbg.json") {
            let modified_ms = metadata.modified().map_or(0, unix_ms);
            listed.push(Listed { path, modified_ms });
        }
    }
}

#[cfg(test)]
mod tests;
