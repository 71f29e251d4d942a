//! Finds the source maps and sources of Truffle's artifacts.
//!
//! Each artifact has its own source, and an AST with the source's number. Imported sources are in other artifacts,
//! which may come from another compilation with other numbers. So an import is matched by its AST id and its path.

use super::{Artifacts, Bundle, without_bom};
use serde::Deserialize;
use std::collections::{BTreeMap, BTreeSet};

/// The used fields of an artifact.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct File {
    source: String,
    source_map: Option<String>,
    deployed_source_map: Option<String>,
    ast: Tree,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Tree {
    id: u64,
    absolute_path: String,
    /// `start:length:source`.
    src: String,
    nodes: Vec<Import>,
}

/// A declaration; only imports have the fields.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Import {
    source_unit: Option<u64>,
    absolute_path: Option<String>,
}

impl Artifacts {
    pub(super) fn of_truffle(&self, path: &str, bundle: &mut Bundle) -> Option<()> {
        let read = |path: &str| {
            let parsed = self.parsed(&self.truffle, &self.root().join(path), |text| {
                serde_json::from_slice(without_bom(text))
            });
            parsed.ok()
        };
        let own = read(path)?;
        let record = &mut bundle.record;
        record.source_map.clone_from(&own.source_map);
        (record.deployed_source_map).clone_from(&own.deployed_source_map);
        let own_path = own.ast.absolute_path.as_str();
        record.source = Some(own_path.trim_start_matches("project:/").to_owned());
        let all = self.list().into_iter();
        let mut others: BTreeMap<_, _> = (all.filter_map(|listed| read(&listed.path)))
            .map(|file| ((file.ast.id, file.ast.absolute_path.clone()), file))
            .collect();
        let (mut ids, mut pending) = (BTreeSet::new(), vec![own]);
        while let Some(file) = pending.pop() {
            let imported = |import: &Import| {
                others.remove(&(import.source_unit?, import.absolute_path.clone()?))
            };
            pending.extend(file.ast.nodes.iter().filter_map(imported));
            let id: u32 = file.ast.src.rsplit(':').next()?.parse().ok()?;
            if ids.insert(id) {
                let path = file.ast.absolute_path.clone();
                bundle.add_source(path, Some(id), file.source.clone());
            }
        }
        Some(())
    }
}
