//! Finds the source maps and sources of Truffle's artifacts.
//!
//! Each artifact has its own source, and an AST with the source's number. Imported sources are in other artifacts,
//! which may come from another compilation with other numbers. So an import is matched by its AST id and its path.

use super::{Artifacts, sources::Sources};
use serde::Deserialize;
use std::collections::BTreeMap;

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct File {
    source: String,
    source_map: Option<String>,
    deployed_source_map: Option<String>,
    ast: Tree,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Tree {
    id: u64,
    absolute_path: String,
    /// `start:length:source`.
    src: String,
    nodes: Vec<Import>,
}

/// A declaration; only imports have the fields.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Import {
    source_unit: Option<u64>,
    absolute_path: Option<String>,
}

impl Artifacts {
    pub(super) fn of_truffle(&self, path: &str) -> Option<Sources> {
        let read =
            |path: &str| -> Option<File> { serde_json::from_slice(&self.text(path).ok()?).ok() };
        let mut own = read(path)?;
        let (creation, runtime) = (own.source_map.take(), own.deployed_source_map.take());
        let all = self
            .list()
            .into_iter()
            .filter_map(|listed| read(&listed.path));
        let mut others: BTreeMap<_, _> = all
            .map(|file| ((file.ast.id, file.ast.absolute_path.clone()), file))
            .collect();
        let (mut texts, mut pending) = (BTreeMap::new(), vec![own]);
        while let Some(File { source, ast, .. }) = pending.pop() {
            let imported =
                |import: Import| others.remove(&(import.source_unit?, import.absolute_path?));
            pending.extend(ast.nodes.into_iter().filter_map(imported));
            let number = ast.src.rsplit(':').next()?.parse().ok()?;
            texts.entry(number).or_insert((ast.absolute_path, source));
        }
        Some(Sources {
            creation,
            runtime,
            texts,
        })
    }
}
