//! Holds the contracts of a directory for stack traces.
//!
//! They are read at the first failure, and again when a file changes.

use super::{Artifacts, Listed, names::Templates, parse};
use crate::{abi::Abi, outline::Source};
use std::{
    collections::BTreeMap,
    sync::{Arc, OnceLock},
};

/// A snapshot of the contracts in a directory.
#[derive(Debug, Default)]
pub struct Project {
    /// `None` for a node without artifacts.
    dir: Option<Artifacts>,
    files: Vec<Listed>,
    contracts: Vec<Compiled>,
}

/// A contract of a project.
#[derive(Debug)]
pub(crate) struct Compiled {
    pub(crate) name: String,
    pub(crate) abi: Abi,
    path: String,
    code: Templates,
    /// Read lazily, because a build file may have hundreds of megabytes.
    maps: OnceLock<Option<Maps>>,
}

#[derive(Debug)]
struct Maps {
    creation: Option<String>,
    runtime: Option<String>,
    sources: BTreeMap<u32, Source>,
}

impl Artifacts {
    /// Returns the contracts that are currently in the directory. Files that are not artifacts are skipped.
    pub fn project(&self) -> Arc<Project> {
        let dir = Self::new(self.root(), self.limit);
        let files = dir.list();
        let known = Arc::clone(&self.project.lock());
        if known.files == files {
            return known;
        }
        let compiled = |Listed { path, .. }: &Listed| {
            let file = parse(path, &dir.text(path).ok()?).ok()?;
            Some(Compiled {
                name: file.name(path),
                abi: Abi::new(&file.abi),
                path: path.clone(),
                code: Templates::of(&file),
                maps: OnceLock::new(),
            })
        };
        let project = Arc::new(Project {
            contracts: files.iter().filter_map(compiled).collect(),
            dir: Some(dir),
            files,
        });
        *self.project.lock() = Arc::clone(&project);
        project
    }
}

impl Project {
    pub(crate) fn contracts(&self) -> &[Compiled] {
        &self.contracts
    }

    /// Returns the contract with this code or init code, unless contracts of different names match.
    pub(crate) fn contract(&self, code: &[u8], is_creation: bool) -> Option<&Compiled> {
        let mut found =
            (self.contracts.iter()).filter(|contract| contract.code.fit(code, is_creation));
        let first = found.next()?;
        found.all(|other| other.name == first.name).then_some(first)
    }

    /// Returns the source map of a contract's code or init code, with the sources by number.
    pub(crate) fn source_map<'a>(
        &self,
        contract: &'a Compiled,
        is_creation: bool,
    ) -> Option<(&'a str, &'a BTreeMap<u32, Source>)> {
        let maps = contract.maps.get_or_init(|| {
            let found = self.dir.as_ref()?.sources(&contract.path).ok()?;
            let outlined =
                |(id, (path, text)): (u32, (String, String))| (id, Source::new(&path, text));
            Some(Maps {
                creation: found.creation,
                runtime: found.runtime,
                sources: found.texts.into_iter().map(outlined).collect(),
            })
        });
        let maps = maps.as_ref()?;
        let map = if is_creation {
            &maps.creation
        } else {
            &maps.runtime
        };
        Some((map.as_deref()?, &maps.sources))
    }
}

impl Compiled {
    /// Returns the sources that [`Project::source_map`] has read.
    pub(crate) fn sources(&self) -> impl Iterator<Item = &Source> {
        let maps = self.maps.get().into_iter().flatten();
        maps.flat_map(|maps| maps.sources.values())
    }
}
