//! Finds the artifacts of a Hardhat project. Its config is a program, so the folder is known by its `build-info/`.

use std::{
    fs,
    path::{Path, PathBuf},
};

const CONFIG_EXTENSIONS: [&str; 6] = ["ts", "js", "cjs", "mjs", "cts", "mts"];
/// Hardhat's default for `paths.artifacts`.
const USUAL: &str = "artifacts";

/// Returns the nearest folder with Hardhat's config, from `start` upwards.
pub(super) fn project_around(start: &Path) -> Option<&Path> {
    start.ancestors().find(|folder| {
        let config = |extension| folder.join(format!("hardhat.config.{extension}"));
        CONFIG_EXTENSIONS.iter().any(|it| config(it).is_file())
    })
}

/// Returns the folder with builds, at most two levels below the project. Foundry's `out/` has some, too, so the usual
/// name comes first.
pub(super) fn artifacts_of(project: &Path) -> PathBuf {
    let has_builds = |folder: &PathBuf| folder.join("build-info").is_dir();
    let usual = project.join(USUAL);
    if has_builds(&usual) {
        return usual;
    }
    let all = folders(project).flat_map(|folder| folders(&folder).chain([folder]));
    all.filter(has_builds)
        .min_by_key(|folder| (!folder.ends_with(USUAL), folder.clone()))
        .unwrap_or(usual)
}

/// Lists the project's own folders in a folder, without links.
fn folders(parent: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    let entries = fs::read_dir(parent).into_iter().flatten().flatten();
    let own = entries.filter(|entry| {
        let name = entry.file_name();
        let is_foreign = name == "node_modules" || name.as_encoded_bytes().starts_with(b".");
        !is_foreign && entry.file_type().is_ok_and(|it| it.is_dir())
    });
    own.map(|entry| entry.path())
}
