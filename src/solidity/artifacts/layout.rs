//! Finds a project by its config file, and the directories into which its tools compile.
//!
//! The configs of Hardhat and Truffle are programs, so only a path that they spell out can be read.
//! Otherwise, Hardhat's directory is recognized by its `build-info/`, and Truffle's has its default
//! name.

use super::{
    foundry::{CONFIG as FOUNDRY_CONFIG, FoundryConfig},
    named_dir::named_dir,
    sources::PROJECT_DEPTH,
};
use std::{
    fs,
    path::{self, Path, PathBuf},
};

const HARDHAT_EXTENSIONS: [&str; 6] = ["ts", "js", "cjs", "mjs", "cts", "mts"];
const TRUFFLE_CONFIGS: [&str; 2] = ["truffle-config.js", "truffle.js"];
/// The tools' default directories.
const FOUNDRY_DIR: &str = "out";
const HARDHAT_DIR: &str = "artifacts";
const TRUFFLE_DIR: &str = "build/contracts";
const BUILDS_DIR: &str = "build-info";
const CACHE_FILE: &str = "solidity-files-cache.json";

const SOURCE_EXTENSIONS: [&str; 4] = ["sol", "vy", "vyi", "yul"];

/// A directory of artifacts, with the places that belong to it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Layout {
    pub(super) root: PathBuf,
    /// The root of the project; without a config, the directory above the artifacts.
    pub(super) project: PathBuf,
    pub(super) builds: PathBuf,
    /// Foundry's cache file.
    pub(super) cache: Option<PathBuf>,
    /// The directories of tests and scripts that a config names, from the project's root.
    private: Vec<String>,
    /// The directories from which a config lets the compiler read, beside the project.
    libraries: Vec<PathBuf>,
}

/// Returns the nearest directory with a config of Foundry, Hardhat or Truffle, from `start` upwards.
pub fn project_around(start: &Path) -> Option<&Path> {
    start.ancestors().find(|dir| is_project(dir))
}

/// Returns the projects up to three levels below a directory, as in a monorepo. The search follows
/// no link, and leaves out hidden directories, dependencies and the fixtures of tests.
pub fn projects_below(start: &Path) -> Vec<PathBuf> {
    const SKIPPED: [&str; 6] = ["node_modules", "lib", "target", "vendor", "test", "tests"];
    const ENTRIES_PER_LEVEL_MAX: usize = 2_000;
    const PROJECTS_MAX: usize = 16;
    let is_searched = |entry: &fs::DirEntry| {
        let is_wanted = |name: &str| !name.starts_with('.') && !SKIPPED.contains(&name);
        entry.file_type().is_ok_and(|kind| kind.is_dir())
            && entry.file_name().to_str().is_some_and(is_wanted)
    };

    let mut projects = Vec::new();
    let mut level = vec![start.to_owned()];
    for _ in 0..3 {
        let entries = level
            .iter()
            .flat_map(fs::read_dir)
            .flatten()
            .take(ENTRIES_PER_LEVEL_MAX)
            .flatten();
        level = entries
            .filter(is_searched)
            .map(|entry| entry.path())
            .collect();
        level.sort();
        projects.extend(level.extract_if(.., |dir| is_project(dir)));
    }
    projects.truncate(PROJECTS_MAX);
    projects
}

pub(super) fn is_project(dir: &Path) -> bool {
    dir.join(FOUNDRY_CONFIG).is_file()
        || truffle_config(dir)
            .or_else(|| hardhat_config(dir))
            .is_some()
}

/// Returns the config of Hardhat in a directory.
pub fn hardhat_config(dir: &Path) -> Option<PathBuf> {
    let config = |extension| dir.join(format!("hardhat.config.{extension}"));
    HARDHAT_EXTENSIONS
        .into_iter()
        .map(config)
        .find(|path| path.is_file())
}

fn truffle_config(dir: &Path) -> Option<PathBuf> {
    TRUFFLE_CONFIGS
        .iter()
        .map(|name| dir.join(name))
        .find(|path| path.is_file())
}

/// Returns whether the name of a file says that it is one of Foundry's tests or scripts.
pub(super) fn is_test_or_script(path: &str) -> bool {
    let path = path.to_ascii_lowercase();
    path.ends_with(".t.sol") || path.ends_with(".s.sol")
}

impl Layout {
    /// Returns the directories of artifacts: one for each tool of a project, or else `dir` itself.
    pub(super) fn all(dir: &Path) -> Vec<Self> {
        let all = Self::of_tools(dir);
        if all.is_empty() {
            vec![Self::around(dir)]
        } else {
            all
        }
    }

    /// Returns the layout of a directory of artifacts, by the project around it.
    pub(super) fn around(root: &Path) -> Self {
        let full = (root.canonicalize().or_else(|_| path::absolute(root)))
            .unwrap_or_else(|_| root.to_owned());
        let project = project_around(&full).or(full.parent()).unwrap_or(&full);
        let own = Self::of_foundry(project).filter(|layout| layout.root == full);
        Self {
            root: root.to_owned(),
            ..own.unwrap_or_else(|| Self::plain(project, root.to_owned()))
        }
    }

    fn plain(project: &Path, root: PathBuf) -> Self {
        Self {
            project: project
                .canonicalize()
                .unwrap_or_else(|_| project.to_owned()),
            builds: root.join(BUILDS_DIR),
            root,
            ..Self::default()
        }
    }

    fn of_foundry(project: &Path) -> Option<Self> {
        let config = FoundryConfig::read_without_waiting(project)?;
        let place =
            |key, default: &str| project.join(config.path(key).as_deref().unwrap_or(default));
        let plain = Self::plain(project, place("out", FOUNDRY_DIR));
        // A project may keep its tests among its sources.
        let sources = place("src", "src");
        let private = ["test", "script"]
            .into_iter()
            .filter_map(|key| config.path(key));
        Some(Self {
            builds: (config.path("build_info_path"))
                .map_or_else(|| plain.builds.clone(), |path| project.join(path)),
            cache: Some(place("cache_path", "cache").join(CACHE_FILE)),
            private: private
                .filter(|dir| !sources.starts_with(project.join(dir)))
                .collect(),
            libraries: config
                .source_dirs(project)
                .iter()
                .map(|dir| without_dots(&plain.project.join(dir)))
                .collect(),
            ..plain
        })
    }

    fn of_tools(project: &Path) -> Vec<Self> {
        let mut all = Vec::from_iter(Self::of_foundry(project));
        if let Some(config) = hardhat_config(project) {
            let named = named_dir(&config, "artifacts").filter(|dir| dir.join(BUILDS_DIR).is_dir());
            let root = named.unwrap_or_else(|| of_hardhat(project, all.first()));
            all.push(Self::plain(project, root));
        }
        if let Some(config) = truffle_config(project) {
            let default = project.join(TRUFFLE_DIR);
            let named = named_dir(&config, "contracts_build_directory")
                .or_else(|| Some(named_dir(&config, "build_directory")?.join("contracts")))
                .filter(|dir| dir.is_dir() || !default.is_dir());
            all.push(Self::plain(project, named.unwrap_or(default)));
        }
        all.dedup_by(|a, b| a.root == b.root);
        all
    }

    /// Returns whether a file may be read as a source. An artifact can name any path, and anyone with a token gets the text.
    pub(super) fn may_have_source(&self, file: &Path) -> bool {
        let file = without_dots(file);
        let is_source = file
            .extension()
            .is_some_and(|own| SOURCE_EXTENSIONS.iter().any(|known| own == *known));
        let packages = self.project.ancestors().map(|dir| dir.join("node_modules"));
        // Without a config, the project's root is one of the directories above the artifacts.
        let roots = self.project.ancestors().take(if is_project(&self.project) {
            1
        } else {
            PROJECT_DEPTH - 1
        });
        let roots = roots
            .filter(|dir| dir.parent().is_some())
            .map(Path::to_owned);
        is_source
            && roots
                .chain(packages)
                .chain(self.libraries.iter().cloned())
                .any(|dir| file.starts_with(dir))
    }

    /// Returns whether a source is a test or a script, by its path from the project's root.
    pub(super) fn is_private(&self, path: &str) -> bool {
        let mut dirs = self
            .private
            .iter()
            .map(String::as_str)
            .chain(["test", "tests", "script", "scripts"]);
        is_test_or_script(path)
            || dirs.any(|dir| Path::new(path).starts_with(dir.trim_start_matches("./")))
    }
}

/// Resolves `..` without following links, which package managers put into a project.
fn without_dots(path: &Path) -> PathBuf {
    let mut plain = PathBuf::new();
    for part in path.components() {
        if part == path::Component::ParentDir {
            plain.pop();
        } else {
            plain.push(part);
        }
    }
    plain
}

/// Returns the directory with `build-info/`, at most two levels below the project. Foundry's `out/` has one, too, so
/// that is left out, and Hardhat's default name is preferred.
fn of_hardhat(project: &Path, foundry: Option<&Layout>) -> PathBuf {
    let has_builds = |dir: &PathBuf| {
        dir.join(BUILDS_DIR).is_dir() && foundry.is_none_or(|foundry| foundry.root != *dir)
    };
    let default = project.join(HARDHAT_DIR);
    if has_builds(&default) {
        return default;
    }
    let all = dirs(project).flat_map(|dir| dirs(&dir).chain([dir]));
    all.filter(has_builds)
        .min_by_key(|dir| (!dir.ends_with(HARDHAT_DIR), dir.clone()))
        .unwrap_or(default)
}

/// Lists subdirectories, except `node_modules`, hidden ones, symlinks and other projects.
fn dirs(parent: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    let entries = fs::read_dir(parent).into_iter().flatten().flatten();
    let own = entries.filter(|entry| {
        let name = entry.file_name();
        let is_foreign = name == "node_modules" || name.as_encoded_bytes().starts_with(b".");
        !is_foreign && entry.file_type().is_ok_and(|kind| kind.is_dir())
    });
    own.map(|entry| entry.path()).filter(|dir| !is_project(dir))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn only_sources_of_the_project_and_its_libraries_may_be_read() {
        let dir = tempfile::tempdir().unwrap();
        let project = dir.path().canonicalize().unwrap().join("app");
        std::fs::create_dir(&project).unwrap();
        std::fs::write(
            project.join(FOUNDRY_CONFIG),
            "[profile.default]\nlibs = ['../lib']",
        )
        .unwrap();
        std::fs::write(project.join("remappings.txt"), "shared/=../shared/\n").unwrap();
        let layout = Layout::of_foundry(&project).unwrap();
        for path in [
            "src/A.sol",
            "../lib/A.sol",
            "../shared/A.vy",
            "../node_modules/a/A.sol",
        ] {
            assert!(layout.may_have_source(&project.join(path)), "{path}");
        }
        for path in [
            ".env",
            "notes.txt",
            "../other/A.sol",
            "../lib/../A.sol",
            "/elsewhere/A.sol",
        ] {
            assert!(!layout.may_have_source(&project.join(path)), "{path}");
        }
    }
}
