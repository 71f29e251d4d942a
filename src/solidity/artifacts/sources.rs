//! Finds the sources of an artifact and the source maps of its code.
//!
//! Foundry's artifacts contain the maps. The numbers of their sources are in `build-info/` and the texts in the
//! project; hashes in the metadata prove that a text was compiled. Hardhat keeps everything in `build-info/`.

use super::{
    ArtifactError, Artifacts, Bundle, Code, Compiled, Evm, File, Metadata, Record, builds::Build,
    is_test_or_script, modified, parse, paths::as_imported, read_file, without_bom,
};
use alloy::primitives::{hex, keccak256};
use serde::Deserialize;
use serde_json::Value;
use std::{
    collections::BTreeMap,
    path::{Component, Path, PathBuf},
    sync::Arc,
};

/// The number of directories from that of the artifacts upwards in which sources are searched, if no config has them.
pub(super) const PROJECT_DEPTH: usize = 4;

/// The used fields of the compiler's output for a contract.
#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct Contract {
    abi: Value,
    evm: Evm,
    metadata: Option<String>,
    storage_layout: Value,
}

/// A contract's source maps, and the source files to which they refer.
#[derive(Debug, Default)]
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
        let record = &mut bundle.record;
        bundle.is_complete = has_sources && record.deployed_source_map.is_some();
        record.source = record.source.take().or_else(|| self.linked_source(path));
        self.locate(record);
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
        let has_all = |build: &Arc<Build>| {
            metadata
                .sources
                .keys()
                .all(|path| build.ids.contains_key(path))
        };
        let build = self.linked_build(path).filter(has_all).or_else(|| {
            let (source, id) = own.as_ref()?;
            self.builds_near(path)
                .find(|build| build.ids.get(source) == Some(id) && has_all(build))
        });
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

    /// Returns the source that Foundry's cache names for an artifact. One of Vyper does not name it itself.
    pub(super) fn linked_source(&self, path: &str) -> Option<String> {
        Some(self.cache()?.links.get(path)?.0.clone())
    }

    /// Returns the build that Foundry's cache names for an artifact. With compiler profiles, the artifact's own `id` is wrong.
    fn linked_build(&self, path: &str) -> Option<Arc<Build>> {
        let cache = self.cache()?;
        let name = self.build_path(&format!("{}.json", cache.links.get(path)?.1));
        self.build(
            &self
                .layout
                .project
                .join(&cache.builds)
                .join(name.file_name()?),
        )
        .ok()?
    }

    /// Returns all builds, that first which was written with an artifact.
    fn builds_near(&self, path: &str) -> impl Iterator<Item = Arc<Build>> {
        let (written, mut builds) = (modified(&self.root().join(path)), self.builds());
        builds.sort_by_key(|(_, time)| {
            written.map(|written| {
                (time.duration_since(written)).unwrap_or_else(|earlier| earlier.duration())
            })
        });
        builds
            .into_iter()
            .filter_map(|(path, _)| self.build(&path).ok()?)
    }

    /// Returns the text of a source of the project or its libraries, if it has the hash of the compiled text.
    fn source(&self, path: &str, hash: &str) -> Option<String> {
        let (root, project) = (self.root().canonicalize().ok()?, &self.layout.project);
        let dirs = root
            .ancestors()
            .take(PROJECT_DEPTH)
            .filter(|dir| dir.parent().is_some());
        let inside = inside_project(path, project);
        let elsewhere = dirs.filter_map(|dir| Some(dir.join(inside.as_ref()?)));
        std::iter::once(project.join(path))
            .chain(elsewhere)
            .filter(|place| self.layout.may_have_source(place))
            .find_map(|place| {
                let text = read_file(&place, path, self.limit).ok()?;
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
        let output = match &file.build_info_id {
            Some(id) => Some(self.build_path(&format!("{id}.output.json"))),
            None => self.build_of(path),
        };
        match (
            output,
            file.input_source_name
                .as_ref()
                .or(file.source_name.as_ref()),
        ) {
            (Some(output), Some(own)) => self.of_build(&output, own, bundle),
            _ => Ok(false),
        }
    }

    /// Passes on each contract with code in the builds that have the compiler's output.
    pub(super) fn read_builds(self: &Arc<Self>, visit: &mut dyn FnMut(Compiled)) {
        let mut builds = self.builds();
        builds.sort_by_key(|(_, time)| std::cmp::Reverse(*time));
        for (path, _) in builds {
            let Ok(Some(build)) = self.build(&path) else {
                continue;
            };
            for key in build
                .contracts
                .keys()
                .filter(|(source, _)| !is_test_or_script(source))
            {
                let Some(record) =
                    record_in(&build, key).filter(|record| record.templates().has_code())
                else {
                    continue;
                };
                let (artifacts, path, key) = (Arc::clone(self), path.clone(), key.clone());
                visit(Compiled::of_record(&record, move || {
                    let mut bundle = Bundle {
                        record: record_in(&*artifacts.build(&path).ok()??, &key)?,
                        ..Bundle::default()
                    };
                    bundle.is_complete = artifacts.of_build(&path, &key.0, &mut bundle).ok()?;
                    artifacts.locate(&mut bundle.record);
                    Some(bundle)
                }));
            }
        }
    }

    /// Adds what the build with this output has about a contract of a source. Returns whether all sources were found.
    fn of_build(&self, path: &Path, own: &str, bundle: &mut Bundle) -> Result<bool, ArtifactError> {
        let Some(output) = self.build(path)? else {
            return Ok(false);
        };
        let Some(contract) = output.contract::<Contract>(own, &bundle.record.name) else {
            return Ok(false);
        };
        let record = &mut bundle.record;
        record.source_map = contract.evm.bytecode.as_ref().and_then(Code::source_map);
        let deployed = contract.evm.deployed_bytecode.as_ref();
        record.deployed_source_map = deployed.and_then(Code::source_map);
        record.metadata = contract.metadata;
        record.add_signatures(contract.evm.method_identifiers);
        if !contract.storage_layout.is_null() {
            record.storage_layout = contract.storage_layout;
        }
        let (mapped, imported) = (record.mapped_ids(), output.imported_by(own));
        // Hardhat 3 has the input in a file of its own.
        let input = path
            .to_str()
            .and_then(|path| path.strip_suffix(".output.json"));
        let input = input.map_or_else(|| path.to_owned(), |stem| format!("{stem}.json").into());
        let Some(input) = self.build(&input)? else {
            return Ok(false);
        };
        if record.metadata.is_none() {
            record.metadata = input.metadata(own, &record.name);
        }
        let mut has_sources = true;
        for (source, id) in &output.ids {
            if mapped.contains(id) || imported.contains(source.as_str()) {
                match input.source(source) {
                    Some(text) => bundle.add_source(source.clone(), Some(*id), text),
                    None => has_sources = false,
                }
            }
        }
        Ok(has_sources)
    }

    /// Returns the build of an artifact of Hardhat 2.
    fn build_of(&self, path: &str) -> Option<PathBuf> {
        #[derive(Deserialize)]
        #[serde(rename_all = "camelCase")]
        struct Debug {
            build_info: String,
        }
        let path = format!("{}.dbg.json", path.strip_suffix(".json")?);
        let text = self.text(&path).ok()?;
        let debug: Debug = serde_json::from_slice(without_bom(&text)).ok()?;
        Some(self.build_path(&debug.build_info))
    }
}

/// Returns the names, the ABI and the codes of a contract in a build.
fn record_in(build: &Build, (source, name): &(String, String)) -> Option<Record> {
    let Contract { abi, evm, .. } = build.contract(source, name)?;
    let hex = |code: Option<Code>| {
        format!(
            "0x{}",
            code.as_ref().map_or("", Code::hex).trim_start_matches("0x")
        )
    };
    Some(Record {
        name: name.clone(),
        source: Some(as_imported(source)),
        abi,
        bytecode: hex(evm.bytecode),
        deployed_bytecode: hex(evm.deployed_bytecode),
        ..Record::default()
    })
}

/// Returns the path of a source in a form that cannot leave a directory. A leading `..` is dropped, because the
/// directories above the project are searched anyway.
fn inside_project(path: &str, project: &Path) -> Option<PathBuf> {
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
    fn a_source_is_searched_below_the_directories_around_the_artifacts() {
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
