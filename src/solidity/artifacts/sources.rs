//! Finds the sources of an artifact and the source maps of its code.
//!
//! Foundry's artifacts contain the maps. The numbers of their sources are in `build-info/` and the texts in the
//! project; hashes in the metadata prove that a text was compiled. Hardhat keeps everything in `build-info/`.

use super::{ArtifactError, Artifacts, Code, File, Metadata, parse, read_file};
use alloy::primitives::{hex, keccak256};
use praline_chain::limits::Limit;
use serde::Deserialize;
use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    fs,
    path::{Path, PathBuf},
    time::SystemTime,
};

/// The number of parent directories that are searched for the project's root.
const PROJECT_DEPTH: usize = 4;

/// The used fields of a build file.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Build {
    input: Input,
    output: Output,
    /// Foundry's sources by number.
    source_id_to_path: HashMap<String, String>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Input {
    sources: HashMap<String, SourceText>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct SourceText {
    content: Option<String>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Output {
    contracts: HashMap<String, HashMap<String, Contract>>,
    sources: HashMap<String, SourceId>,
}

#[derive(Deserialize)]
struct Contract {
    evm: Evm,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Evm {
    bytecode: Option<Code>,
    deployed_bytecode: Option<Code>,
}

#[derive(Deserialize)]
struct SourceId {
    id: u32,
}

/// A contract's source maps, and the source files to which they refer.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct Sources {
    /// The source map of the init code.
    pub creation: Option<String>,
    /// The source map of the deployed code.
    pub runtime: Option<String>,
    /// The path and text of each source, by number.
    pub texts: BTreeMap<u32, (String, String)>,
}

impl Artifacts {
    /// Reads the source maps of an artifact, and the texts that they name.
    pub fn sources(&self, path: &str) -> Result<Sources, ArtifactError> {
        let text = self.text(path)?;
        let file = parse(path, &text)?;
        let found = match &file.metadata {
            Some(_) => self.of_foundry(file),
            None if file.schema_version.is_some() => self.of_truffle(path),
            None => self.of_hardhat(path, &file)?,
        };
        let mut sources = found.ok_or_else(|| ArtifactError::NoSourceMap(path.to_owned()))?;
        let mut used = numbers(sources.creation.as_ref());
        used.append(&mut numbers(sources.runtime.as_ref()));
        sources.texts.retain(|id, _| used.contains(id));
        Ok(sources)
    }

    fn of_foundry(&self, file: File) -> Option<Sources> {
        let own = (file.id?, file.target()?.0.to_owned());
        let metadata = file.metadata?;
        let paths = self
            .paths_of_build(&own)
            .unwrap_or_else(|| BTreeMap::from([own]));
        let read = |(id, path): (u32, String)| {
            let text = self.source(&path, &metadata)?;
            Some((id, (path, text)))
        };
        Some(Sources {
            creation: file.bytecode.and_then(Code::source_map),
            runtime: file.deployed_bytecode.and_then(Code::source_map),
            texts: paths.into_iter().filter_map(read).collect(),
        })
    }

    /// Returns the sources by number, from the newest build in which a source has this number.
    fn paths_of_build(&self, (id, path): &(u32, String)) -> Option<BTreeMap<u32, String>> {
        let mut builds: Vec<(SystemTime, PathBuf)> = fs::read_dir(self.root().join("build-info"))
            .ok()?
            .flatten()
            .filter_map(|entry| Some((entry.metadata().ok()?.modified().ok()?, entry.path())))
            .collect();
        builds.sort();
        builds.iter().rev().find_map(|(_, file)| {
            let build: Build = read_json(file, self.limit)?;
            let paths = build.source_id_to_path;
            (paths.get(&id.to_string()) == Some(path)).then(|| {
                let numbers = paths.into_iter();
                numbers
                    .filter_map(|(id, path)| Some((id.parse().ok()?, path)))
                    .collect()
            })
        })
    }

    /// Returns the text of a source in the project, if its hash is that of the compiled text.
    fn source(&self, path: &str, metadata: &Metadata) -> Option<String> {
        let expected = &metadata.sources.get(path)?.keccak256;
        let root = self.root().canonicalize().ok()?;
        let dirs = root.ancestors().take(PROJECT_DEPTH);
        let inside = inside_project(path, root.parent()?)?;
        dirs.filter(|dir| dir.parent().is_some()).find_map(|dir| {
            let text = read_file(&dir.join(&inside), path, self.limit).ok()?;
            let is_compiled = hex::encode_prefixed(keccak256(&text)) == *expected;
            String::from_utf8(text).ok().filter(|_| is_compiled)
        })
    }

    fn of_hardhat(&self, path: &str, file: &File) -> Result<Option<Sources>, ArtifactError> {
        let Some((source, name)) = file.target() else {
            return Ok(None);
        };
        let (input, output) = match &file.build_info_id {
            Some(id) => (
                format!("build-info/{id}.json"),
                format!("build-info/{id}.output.json"),
            ),
            None => match self.build_of(path) {
                Some(build) => (build.clone(), build),
                None => return Ok(None),
            },
        };
        let Some(mut build) = self.build(&output)? else {
            return Ok(None);
        };
        if input != output {
            build.input = self.build(&input)?.unwrap_or_default().input;
        }
        let source = file.input_source_name.as_deref().unwrap_or(source);
        let contract = build.output.contracts.get_mut(source);
        let Some(contract) = contract.and_then(|contracts| contracts.remove(name)) else {
            return Ok(None);
        };
        let mut texts = BTreeMap::new();
        for (path, SourceId { id }) in build.output.sources {
            if let Some(text) = build
                .input
                .sources
                .remove(&path)
                .and_then(|source| source.content)
            {
                texts.insert(id, (path, text));
            }
        }
        Ok(Some(Sources {
            creation: contract.evm.bytecode.and_then(Code::source_map),
            runtime: contract.evm.deployed_bytecode.and_then(Code::source_map),
            texts,
        }))
    }

    /// Returns the build of an artifact of Hardhat 2.
    fn build_of(&self, path: &str) -> Option<String> {
        #[derive(Deserialize)]
        #[serde(rename_all = "camelCase")]
        struct Debug {
            build_info: String,
        }
        let path = format!("{}.dbg.json", path.strip_suffix(".json")?);
        let text = self.text(&path).ok()?;
        let debug: Debug = serde_json::from_slice(&text).ok()?;
        let name = Path::new(&debug.build_info).file_name()?.to_str()?;
        Some(format!("build-info/{name}"))
    }

    fn build(&self, path: &str) -> Result<Option<Build>, ArtifactError> {
        match self.text(path) {
            Ok(text) => {
                serde_json::from_slice(&text)
                    .map(Some)
                    .map_err(|source| ArtifactError::Parse {
                        path: path.to_owned(),
                        source,
                    })
            }
            Err(ArtifactError::Unknown(_)) => Ok(None),
            Err(error) => Err(error),
        }
    }
}

fn read_json<T: for<'a> Deserialize<'a>>(path: &Path, limit: Limit) -> Option<T> {
    let text = read_file(path, "", limit).ok()?;
    serde_json::from_slice(&text).ok()
}

/// Returns the source numbers in a map: the third field of its entries (`start:length:source:jump`).
fn numbers(map: Option<&String>) -> BTreeSet<u32> {
    let entries = map.into_iter().flat_map(|map| map.split(';'));
    entries
        .filter_map(|entry| entry.split(':').nth(2)?.parse().ok())
        .collect()
}

/// Returns the path of a source in a form that cannot leave a directory. A leading `..` is dropped, because the
/// directories above the project are searched anyway.
fn inside_project(path: &str, project: &std::path::Path) -> Option<std::path::PathBuf> {
    use std::path::{Component, Path};
    let path = Path::new(path);
    let parts = path.strip_prefix(project).unwrap_or(path).components();
    let parts = parts.skip_while(|part| matches!(part, Component::ParentDir | Component::CurDir));
    parts
        .map(|part| matches!(part, Component::Normal(_)).then_some(part))
        .collect()
}

#[cfg(test)]
mod tests {
    use std::path::{Path, PathBuf};

    #[test]
    fn an_artifact_names_no_source_outside_its_project() {
        for (path, expected) in [
            ("src/A.sol", Some("src/A.sol")),
            ("../lib/A.sol", Some("lib/A.sol")),
            ("/home/a/project/src/A.sol", Some("src/A.sol")),
            ("/home/a/other/A.sol", None),
            ("src/../../../A.sol", None),
        ] {
            let inside = super::inside_project(path, Path::new("/home/a/project"));
            assert_eq!(inside, expected.map(PathBuf::from), "{path}");
        }
    }
}
