//! Finds the artifacts of a Hardhat project.
//!
//! Its config is a program and cannot be parsed, so the directory is recognized by its `build-info/`.

use std::{
    fs,
    path::{Path, PathBuf},
};

const CONFIG_EXTENSIONS: [&str; 6] = ["ts", "js", "cjs", "mjs", "cts", "mts"];
/// Hardhat's default for `paths.artifacts`.
const DEFAULT_DIR: &str = "artifacts";

/// Returns the nearest directory with Hardhat's config, from `start` upwards.
pub(super) fn project_around(start: &Path) -> Option<&Path> {
    start.ancestors().find(|dir| {
        let config = |extension| dir.join(format!("hardhat.config.{extension}"));
        CONFIG_EXTENSIONS
            .iter()
            .any(|extension| config(extension).is_file())
    })
}

/// Returns the directory with `build-info/`, at most two levels below the project. Foundry's `out/` has one, too, so
/// Hardhat's default name is preferred.
pub(super) fn artifacts_of(project: &Path) -> PathBuf {
    let has_builds = |dir: &PathBuf| dir.join("build-info").is_dir();
    let default = project.join(DEFAULT_DIR);
    if has_builds(&default) {
        return default;
    }
    let all = dirs(project).flat_map(|dir| dirs(&dir).chain([dir]));
    all.filter(has_builds)
        .min_by_key(|dir| (!dir.ends_with(DEFAULT_DIR), dir.clone()))
        .unwrap_or(default)
}

/// Lists subdirectories, except `node_modules`, hidden ones and symlinks.
fn dirs(parent: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    let entries = fs::read_dir(parent).into_iter().flatten().flatten();
    let own = entries.filter(|entry| {
        let name = entry.file_name();
        let is_foreign = name == "node_modules" || name.as_encoded_bytes().starts_with(b".");
        !is_foreign && entry.file_type().is_ok_and(|kind| kind.is_dir())
    });
    own.map(|entry| entry.path())
}
