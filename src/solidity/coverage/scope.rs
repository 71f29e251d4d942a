//! Selects the files of a report.

use super::File;
use crate::Project;
use std::collections::{BTreeMap, HashSet};

const DEPENDENCIES: &str = "dependencies";
const TESTS: &str = "tests";
const SCRIPTS: &str = "scripts";

/// The words with which a report includes more than the project's own contracts.
pub const INCLUDED: [&str; 3] = [DEPENDENCIES, TESTS, SCRIPTS];

/// Checks that each word is one of [`INCLUDED`]. The error is a message for the user.
pub fn check_included(words: &[String]) -> Result<(), String> {
    match words.iter().find(|word| !INCLUDED.contains(&word.as_str())) {
        Some(word) => {
            let word: String = word.chars().take(40).collect();
            Err(format!(
                "coverage can include `{DEPENDENCIES}`, `{TESTS}` and `{SCRIPTS}`, not {word:?}"
            ))
        }
        None => Ok(()),
    }
}

/// Returns the newest text of each source that is the project's own or is included, ordered by path.
pub(super) fn files<'a>(project: &'a Project, include: &[String]) -> Vec<&'a File> {
    let (mut files, mut whole) = (BTreeMap::new(), HashSet::new());
    for contract in project.present() {
        // An older version of a file is not even parsed.
        if contract
            .source
            .as_ref()
            .is_some_and(|path| whole.contains(path))
        {
            continue;
        }
        let derived = contract.derived();
        if derived.is_live {
            continue;
        }
        whole.extend(contract.source.as_ref().filter(|_| derived.has_all_files));
        for file in &derived.files {
            if group(&file.path).is_none_or(|group| include.iter().any(|word| word == group)) {
                files.entry(&file.path).or_insert(file);
            }
        }
    }
    // Foundry keeps the artifacts of a deleted source. But a node may also have artifacts without any sources.
    let is_own = |path: &str| group(path) != Some(DEPENDENCIES);
    if files
        .keys()
        .any(|path| is_own(path) && project.has_file(path))
    {
        files.retain(|path, _| !is_own(path) || project.has_file(path));
    }
    files.into_values().collect()
}

/// Returns the word that includes a path, unless it is the project's own.
pub(super) fn group(path: &str) -> Option<&'static str> {
    let directories: Vec<_> = path.split('/').collect();
    let directories = &directories[..directories.len() - 1];
    let has = |names: &[&str]| directories.iter().any(|name| names.contains(name));
    match directories.first().copied() {
        // The empty name begins an absolute path.
        Some("" | ".." | "lib" | "dependencies") => Some(DEPENDENCIES),
        _ if has(&["node_modules"]) || path.contains(':') => Some(DEPENDENCIES),
        _ if has(&["test", "tests"]) || path.ends_with(".t.sol") => Some(TESTS),
        Some("script" | "scripts") => Some(SCRIPTS),
        _ => path.ends_with(".s.sol").then_some(SCRIPTS),
    }
}
