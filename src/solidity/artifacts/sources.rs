//! Finds the sources of an artifact and the source maps of its code.
//!
//! Foundry's artifacts contain the maps. The numbers of their sources are in `build-info/` and the texts in the
//! project; hashes in the metadata prove that a text was compiled. Hardhat keeps everything in `build-info/`.

use super::{
    ArtifactError, Artifacts, Bundle, Code, File, Metadata, builds::Build, parse, read_file,
};
use alloy::primitives::{hex, keccak256};
use serde::Deserialize;
use serde_json::Value;
use std::{collections::BTreeMap, path::Path, sync::Arc};

/// The number of parent directories that are searched for the project's root.
const PROJECT_DEPTH: usize = 4;

/// The used fields of the compiler's output for a contract.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Contract {
    evm: Evm,
    metadata: Option<String>,
    #[serde(default)]
    storage_layout: Value,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Evm {
    bytecode: Option<Code>,
    deployed_bytecode: Option<Code>,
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
        let file = parse(path, &self.text(path)?)?;
        let mut bundle = file.bundle(path);
        self.complete(path, &file, &mut bundle)?;
        let texts = bundle.mapped();
        let texts = texts.map(|(id, path, _, text)| (id, (path.to_owned(), text.to_owned())));
        let texts = texts.collect();
        let (creation, runtime) = (bundle.record.source_map, bundle.record.deployed_source_map);
        if creation.is_none() && runtime.is_none() {
            return Err(ArtifactError::NoSourceMap(path.to_owned()));
        }
        Ok(Sources {
            creation,
            runtime,
            texts,
        })
    }

    /// Reads an artifact, with those of its maps and sources that can be read.
    pub(super) fn bundle(&self, path: &str) -> Result<Bundle, ArtifactError> {
        let file = parse(path, &self.text(path)?)?;
        let mut bundle = file.bundle(path);
        let has_sources = self.complete(path, &file, &mut bundle).unwrap_or(false);
        bundle.is_complete = has_sources && bundle.record.deployed_source_map.is_some();
        self.locate(&mut bundle.record);
        Ok(bundle)
    }

    /// Adds what other files have about an artifact. Returns whether all sources were found.
    fn complete(
        &self,
        path: &str,
        file: &File,
        bundle: &mut Bundle,
    ) -> Result<bool, ArtifactError> {
        Ok(match file.foundry_metadata() {
            Some(metadata) => self.of_foundry(path, file, &metadata, bundle),
            None if file.schema_version.is_some() => self.of_truffle(path, bundle).is_some(),
            None => self.of_hardhat(path, file, bundle)?,
        })
    }

    fn of_foundry(
        &self,
        path: &str,
        file: &File,
        metadata: &Metadata,
        bundle: &mut Bundle,
    ) -> bool {
        let own = bundle.record.source.clone().zip(file.id);
        let build = (own.as_ref()).and_then(|own| self.foundry_build(path, own, metadata));
        for (source, expected) in &metadata.sources {
            let id = match (&build, &own) {
                (Some(build), _) => build.ids.get(source).copied(),
                (None, Some((own, id))) if own == source => Some(*id),
                _ => None,
            };
            match self.source(source, &expected.keccak256) {
                Some(text) => bundle.add_source(source.clone(), id, text),
                None => bundle.edited.push(source.clone()),
            }
        }
        let sources = &bundle.record.sources;
        sources.len() == metadata.sources.len() && sources.values().all(|file| file.id.is_some())
    }

    /// Returns the build of an artifact of Foundry. Several builds may give its source the same number, and its imports
    /// other ones, so the one that was written at the same time is preferred.
    fn foundry_build(
        &self,
        path: &str,
        (source, id): &(String, u32),
        metadata: &Metadata,
    ) -> Option<Arc<Build>> {
        let written = self.modified(path)?;
        let mut builds = self.builds();
        builds.sort_by_key(|(_, time)| {
            (time.duration_since(written)).unwrap_or_else(|earlier| earlier.duration())
        });
        let builds = builds.iter();
        let mut builds = builds.filter_map(|(path, _)| self.build(path).ok().flatten());
        builds.find(|build| {
            let mut imported = metadata.sources.keys();
            build.ids.get(source) == Some(id) && imported.all(|path| build.ids.contains_key(path))
        })
    }

    /// Returns the text of a source in the project, if it has the hash of the compiled text.
    fn source(&self, path: &str, hash: &str) -> Option<String> {
        let root = self.root.canonicalize().ok()?;
        let dirs = root.ancestors().take(PROJECT_DEPTH);
        let inside = inside_project(path, root.parent()?)?;
        dirs.filter(|dir| dir.parent().is_some()).find_map(|dir| {
            let text = read_file(&dir.join(&inside), path, self.limit).ok()?;
            let text = String::from_utf8(text).ok()?;
            let is_compiled = |text: &String| hex::encode_prefixed(keccak256(text)) == hash;
            // Foundry converts the line ends of Windows before it compiles.
            [text.replace("\r\n", "\n"), text]
                .into_iter()
                .find(is_compiled)
        })
    }

    fn of_hardhat(
        &self,
        path: &str,
        file: &File,
        bundle: &mut Bundle,
    ) -> Result<bool, ArtifactError> {
        let (input, output) = match &file.build_info_id {
            Some(id) => (
                format!("build-info/{id}.json"),
                format!("build-info/{id}.output.json"),
            ),
            None => match self.build_of(path) {
                Some(build) => (build.clone(), build),
                None => return Ok(false),
            },
        };
        let own = file
            .input_source_name
            .as_ref()
            .or(file.source_name.as_ref());
        let (Some(own), Some(output)) = (own, self.build(&output)?) else {
            return Ok(false);
        };
        let Some(contract) = self.contract_in::<Contract>(&output, own, &bundle.record.name) else {
            return Ok(false);
        };
        let record = &mut bundle.record;
        record.source_map = contract.evm.bytecode.as_ref().and_then(Code::source_map);
        let deployed = contract.evm.deployed_bytecode.as_ref();
        record.deployed_source_map = deployed.and_then(Code::source_map);
        record.metadata = contract.metadata;
        if !contract.storage_layout.is_null() {
            record.storage_layout = contract.storage_layout;
        }
        let (mapped, imported) = (record.mapped_ids(), output.imported_by(own));
        let Some(input) = self.build(&input)? else {
            return Ok(false);
        };
        if record.metadata.is_none() {
            record.metadata = input.metadata(own, &record.name);
        }
        let mut has_sources = true;
        for (source, id) in &output.ids {
            if mapped.contains(id) || imported.contains(source.as_str()) {
                match self.source_in(&input, source) {
                    Some(text) => bundle.add_source(source.clone(), Some(*id), text),
                    None => has_sources = false,
                }
            }
        }
        Ok(has_sources)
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
