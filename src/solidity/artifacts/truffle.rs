//! Finds the source maps and sources of Truffle's artifacts.
//!
//! Each artifact has its own source, and a syntax tree with the source's number. Imported sources are in other artifacts.
//! Those may be of another compilation, with other numbers; an import names its source's tree by an id that tells.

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
        let all = self.list().into_iter().filter_map(|it| read(&it.path));
        let mut others: BTreeMap<_, _> = all
            .map(|file| ((file.ast.id, file.ast.absolute_path.clone()), file))
            .collect();
        let (mut texts, mut waiting) = (BTreeMap::new(), vec![own]);
        while let Some(File { source, ast, .. }) = waiting.pop() {
            let imported = |it: Import| others.remove(&(it.source_unit?, it.absolute_path?));
            waiting.extend(ast.nodes.into_iter().filter_map(imported));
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
