//! Reads a compiler's artifacts: Foundry's `out/`, Hardhat's `artifacts/` or Truffle's `build/contracts/`. They name
//! contracts, calls and errors, and locate the Solidity line of an instruction.
//!
//! The list has each file's modification time, so that clients read only changed files again. File sizes
//! are limited. Symlinks out of the directory are rejected, so no other file of the machine is accessible.

mod hardhat;
mod names;
mod project;
mod sources;
mod truffle;

pub(crate) use project::Compiled;
pub use {names::ContractNames, project::Project, sources::Sources};

use parking_lot::Mutex;
use praline_chain::limits::Limit;
use serde::{Deserialize, Deserializer, de::IgnoredAny};
use serde_json::Value;
use std::{
    collections::HashMap,
    fs, io,
    path::{Component, Path, PathBuf},
    sync::Arc,
    time::UNIX_EPOCH,
};

/// The default limit on the size of an artifact, a source or a build file, bytes.
pub const FILE_BYTES_MAX: u64 = 256 << 20;
/// The limit for readers without a config.
const DEFAULT_LIMIT: Limit = Limit::new("artifact_bytes_max", FILE_BYTES_MAX, 1);

/// An error in reading an artifact.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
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
#[non_exhaustive]
pub struct Listed {
    /// The path in the directory, with `/`.
    pub path: String,
    /// The modification time, Unix milliseconds.
    pub modified_ms: u64,
}

/// An artifact without the parts for debuggers.
#[derive(Clone, Debug)]
#[non_exhaustive]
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

/// The directory with the artifacts.
#[derive(Clone, Debug)]
pub struct Artifacts {
    root: Root,
    /// The limit on the size of a file.
    limit: Limit,
    /// The cached contracts.
    project: Arc<Mutex<Arc<Project>>>,
}

#[derive(Clone, Debug)]
enum Root {
    Dir(PathBuf),
    /// A Hardhat project, which may be compiled after the start.
    Project(PathBuf),
}

/// The used fields of Foundry's and Hardhat's artifacts.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct File {
    abi: Value,
    #[serde(default)]
    storage_layout: Value,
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
    /// The metadata in Foundry's artifacts.
    #[serde(default, deserialize_with = "unless_string")]
    metadata: Option<Metadata>,
    /// Present only in Truffle's artifacts.
    #[serde(default)]
    schema_version: Option<IgnoredAny>,
    #[serde(default)]
    id: Option<u32>,
}

/// Reads Foundry's metadata, and skips Truffle's, which is a string.
fn unless_string<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Metadata>, D::Error> {
    Ok(Metadata::deserialize(Value::deserialize(deserializer)?).ok())
}

/// The bytecode as hex, or with a source map.
#[derive(Deserialize)]
#[serde(untagged)]
enum Code {
    Hex(String),
    Mapped {
        object: String,
        #[serde(default, rename = "sourceMap")]
        source_map: Option<String>,
    },
}

impl Code {
    fn hex(&self) -> &str {
        match self {
            Self::Hex(hex) | Self::Mapped { object: hex, .. } => hex,
        }
    }

    fn source_map(self) -> Option<String> {
        match self {
            Self::Hex(_) => None,
            Self::Mapped { source_map, .. } => source_map,
        }
    }
}

/// Solidity's metadata.
#[derive(Default, Deserialize)]
struct Metadata {
    #[serde(default)]
    settings: Settings,
    #[serde(default)]
    sources: HashMap<String, SourceHash>,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Settings {
    #[serde(default)]
    compilation_target: HashMap<String, String>,
}

#[derive(Deserialize)]
struct SourceHash {
    keccak256: String,
}

impl File {
    /// Returns the contract's name, or else that of the file at `path`.
    fn name(&self, path: &str) -> String {
        let stem = || {
            Path::new(path)
                .file_stem()
                .unwrap_or_default()
                .to_string_lossy()
                .into_owned()
        };
        self.target().map_or_else(stem, |(_, name)| name.to_owned())
    }

    /// Returns the source's path and the contract's name.
    fn target(&self) -> Option<(&str, &str)> {
        if let (Some(source), Some(name)) = (&self.source_name, &self.contract_name) {
            return Some((source, name));
        }
        let targets = &self.metadata.as_ref()?.settings.compilation_target;
        let (source, name) = targets.iter().next()?;
        Some((source, name))
    }
}

impl Artifacts {
    /// Creates the reader of a directory, which may not exist yet. `limit` bounds the size of each file.
    pub fn new(root: PathBuf, limit: Limit) -> Self {
        Self {
            root: Root::Dir(root),
            limit,
            project: Arc::default(),
        }
    }

    /// Creates the reader for the Hardhat project that contains a directory, if there is one.
    pub fn of_hardhat_project(dir: &Path, limit: Limit) -> Option<Self> {
        Some(Self {
            root: Root::Project(hardhat::project_around(dir)?.to_owned()),
            limit,
            project: Arc::default(),
        })
    }

    fn root(&self) -> PathBuf {
        match &self.root {
            Root::Dir(root) => root.clone(),
            Root::Project(project) => hardhat::artifacts_of(project),
        }
    }

    /// Returns all artifacts, ordered by path.
    pub fn list(&self) -> Vec<Listed> {
        let mut listed = Vec::new();
        list(&self.root(), "", &mut listed);
        listed.sort_by(|a, b| a.path.cmp(&b.path));
        listed
    }

    /// Returns an artifact without the parts for debuggers.
    pub fn read(&self, path: &str) -> Result<Artifact, ArtifactError> {
        let text = self.text(path)?;
        let file = parse(path, &text)?;
        Ok(Artifact {
            path: path.to_owned(),
            name: file.name(path),
            source: file.target().map(|(source, _)| source.to_owned()),
            bytecode: file.bytecode.map(|code| code.hex().to_owned()),
            abi: file.abi,
            storage_layout: file.storage_layout,
        })
    }

    /// Reads a file in the directory.
    fn text(&self, path: &str) -> Result<Vec<u8>, ArtifactError> {
        let unknown = || ArtifactError::Unknown(path.chars().take(200).collect());
        let is_plain = |part: Component<'_>| matches!(part, Component::Normal(_));
        if !is_json(path) || !Path::new(path).components().all(is_plain) {
            return Err(unknown());
        }
        let root = self.root().canonicalize().map_err(|_| unknown())?;
        // A symlink may lead out of the directory.
        let full = root.join(path).canonicalize().map_err(|_| unknown())?;
        if !full.starts_with(&root) {
            return Err(unknown());
        }
        read_file(&full, path, self.limit)
    }
}

fn parse(path: &str, text: &[u8]) -> Result<File, ArtifactError> {
    serde_json::from_slice(text).map_err(|source| ArtifactError::Parse {
        path: path.to_owned(),
        source,
    })
}

/// Reads a file within a size limit. `path` is its name for messages.
fn read_file(full: &Path, path: &str, limit: Limit) -> Result<Vec<u8>, ArtifactError> {
    let failed = |source| ArtifactError::Read {
        path: path.to_owned(),
        source,
    };
    let metadata = fs::metadata(full).map_err(failed)?;
    // A pipe or a device has no length.
    if !metadata.is_file() {
        return Err(failed(std::io::Error::other("it is no regular file")));
    }
    let bytes = metadata.len();
    if bytes > limit.value as u64 {
        return Err(ArtifactError::TooLarge {
            path: path.to_owned(),
            bytes,
            limit,
        });
    }
    fs::read(full).map_err(failed)
}

/// Returns whether a file or directory holds build info, dependencies, tests or scripts.
fn is_skipped(name: &str) -> bool {
    matches!(name, "build-info" | "cache" | "node_modules")
        || name.ends_with(".dbg.json")
        || name.ends_with(".t.sol")
        || name.ends_with(".s.sol")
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
        if metadata.is_dir() {
            list(&entry.path(), &format!("{path}/"), listed);
        } else if metadata.is_file() && is_json(&name) {
            let modified = metadata.modified().ok();
            let since = modified.and_then(|time| time.duration_since(UNIX_EPOCH).ok());
            let modified_ms = since.map_or(0, |since| since.as_millis());
            listed.push(Listed {
                path,
                modified_ms: u64::try_from(modified_ms).unwrap_or(u64::MAX),
            });
        }
    }
}

#[cfg(test)]
mod tests;
