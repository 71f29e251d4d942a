//! Finds a source's path from the project's root. The compiler sees other paths: Hardhat and Truffle name a package's
//! file as it is imported, and put a prefix before the project's own.

use super::{Artifacts, Record};
use std::path::Path;

const PACKAGES: &str = "node_modules/";

impl Record {
    /// Returns the path from the project's root for a key of `sources`.
    pub(crate) fn path_in_project(&self, path: &str) -> String {
        (self.paths.get(path).cloned()).unwrap_or_else(|| usual(path))
    }
}

/// Returns the path under which an artifact names a source of a build.
pub(super) fn as_imported(path: &str) -> String {
    usual(path).trim_start_matches(PACKAGES).to_owned()
}

/// Returns the path that a source has by its name alone.
pub(crate) fn usual(path: &str) -> String {
    let own = ["project/", "project:/", "./"].map(|prefix| path.strip_prefix(prefix));
    if let Some(own) = own.into_iter().flatten().next() {
        return own.to_owned();
    }
    // Hardhat 3 writes `npm/NAME@VERSION/FILE`.
    let versioned = path.strip_prefix("npm/").and_then(|rest| {
        let (name, rest) = rest.split_at(1 + rest.get(1..)?.find('@')?);
        Some(format!("{PACKAGES}{name}/{}", rest.split_once('/')?.1))
    });
    match versioned {
        Some(path) => path,
        None if path.starts_with('@') || path == "hardhat/console.sol" => {
            format!("{PACKAGES}{path}")
        }
        None => path.to_owned(),
    }
}

impl Artifacts {
    /// Notes in a record those sources that are not at their usual paths.
    pub(super) fn locate(&self, record: &mut Record) {
        for path in record.sources.keys() {
            if let Some(found) = unusual(&self.layout.project, path) {
                record.paths.insert(path.clone(), found);
            }
        }
    }
}

fn unusual(project: &Path, path: &str) -> Option<String> {
    if let Ok(inside) = Path::new(path).strip_prefix(project) {
        return Some(inside.to_str()?.replace('\\', "/"));
    }
    let usual = usual(path);
    if project.join(&usual).is_file() {
        return None;
    }
    let imported = usual.strip_prefix(PACKAGES).unwrap_or(&usual);
    // A workspace of npm has its packages above the project.
    let packaged = (0..project.ancestors().count())
        .map(|up| format!("{}{PACKAGES}{imported}", "../".repeat(up)));
    let mut places = std::iter::once(path.to_owned()).chain(packaged);
    places.find(|place| project.join(place).is_file())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use std::fs;

    #[test]
    fn each_tool_has_its_names_for_sources() {
        for (path, expected) in [
            ("src/A.sol", "src/A.sol"),
            ("project/contracts/A.sol", "contracts/A.sol"),
            ("project:/contracts/A.sol", "contracts/A.sol"),
            (
                "npm/@oz/contracts@5.7.0/a/A.sol",
                "node_modules/@oz/contracts/a/A.sol",
            ),
            ("npm/solady@0.1.0/A.sol", "node_modules/solady/A.sol"),
            ("@oz/contracts/A.sol", "node_modules/@oz/contracts/A.sol"),
            ("npm/A.sol", "npm/A.sol"),
        ] {
            assert_eq!(usual(path), expected);
        }
    }

    #[test]
    fn a_package_is_found_in_the_project_and_above_it() {
        let dir = tempfile::tempdir().unwrap();
        let project = dir.path().join("app");
        for file in [
            "app/src/A.sol",
            "app/node_modules/solady/B.sol",
            "node_modules/@oz/c/C.sol",
        ] {
            let file = dir.path().join(file);
            fs::create_dir_all(file.parent().unwrap()).unwrap();
            fs::write(file, "").unwrap();
        }
        let absolute = project.join("src/A.sol");
        for (path, expected) in [
            ("src/A.sol", None),
            ("src/Deleted.sol", None),
            (absolute.to_str().unwrap(), Some("src/A.sol")),
            ("solady/B.sol", Some("node_modules/solady/B.sol")),
            ("npm/@oz/c@1.0.0/C.sol", Some("../node_modules/@oz/c/C.sol")),
        ] {
            assert_eq!(unusual(&project, path).as_deref(), expected, "{path}");
        }
    }
}
