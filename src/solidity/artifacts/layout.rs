//! Finds a project by its config file, and the directories into which its tools compile.
//!
//! The configs of Hardhat and Truffle are programs and cannot be parsed. So Hardhat's directory is recognized by its
//! `build-info/`, and Truffle's has its default name.

use std::{
    env, fs,
    path::{Path, PathBuf},
};

const FOUNDRY_CONFIG: &str = "foundry.toml";
const HARDHAT_EXTENSIONS: [&str; 6] = ["ts", "js", "cjs", "mjs", "cts", "mts"];
const TRUFFLE_CONFIG: &str = "truffle-config.js";
/// The tools' default directories.
const FOUNDRY_DIR: &str = "out";
const HARDHAT_DIR: &str = "artifacts";
const TRUFFLE_DIR: &str = "build/contracts";

/// Returns the nearest directory with a config of Foundry, Hardhat or Truffle, from `start` upwards.
pub fn project_around(start: &Path) -> Option<&Path> {
    start.ancestors().find(|dir| is_project(dir))
}

pub(super) fn is_project(dir: &Path) -> bool {
    let mut configs = [FOUNDRY_CONFIG, TRUFFLE_CONFIG].into_iter();
    configs.any(|config| dir.join(config).is_file()) || has_hardhat(dir)
}

fn has_hardhat(dir: &Path) -> bool {
    let config = |extension| dir.join(format!("hardhat.config.{extension}"));
    let mut extensions = HARDHAT_EXTENSIONS.into_iter();
    extensions.any(|extension| config(extension).is_file())
}

/// Returns the directories of artifacts: one for each tool of a project, or else `dir` itself.
pub(super) fn roots(dir: &Path) -> Vec<PathBuf> {
    let mut roots = Vec::new();
    if let Ok(config) = fs::read_to_string(dir.join(FOUNDRY_CONFIG)) {
        let profile = env::var("FOUNDRY_PROFILE").unwrap_or_default();
        let out = env::var("FOUNDRY_OUT").ok();
        let out = (out.as_deref())
            .or_else(|| foundry_out(&config, &profile))
            .or_else(|| foundry_out(&config, "default"));
        roots.push(dir.join(out.unwrap_or(FOUNDRY_DIR)));
    }
    if has_hardhat(dir) {
        let found = of_hardhat(dir, &roots);
        roots.push(found);
    }
    if dir.join(TRUFFLE_CONFIG).is_file() {
        roots.push(dir.join(TRUFFLE_DIR));
    }
    roots.dedup();
    if roots.is_empty() {
        roots.push(dir.to_owned());
    }
    roots
}

/// Returns the value of `out` in a profile of `foundry.toml`.
fn foundry_out<'a>(config: &'a str, profile: &str) -> Option<&'a str> {
    let heading = format!("[profile.{profile}]");
    let lines = config.lines().map(str::trim);
    let section = lines.skip_while(|line| !line.starts_with(&heading)).skip(1);
    let mut section = section.take_while(|line| !line.starts_with('['));
    section.find_map(|line| {
        let value = line.strip_prefix("out")?.trim_start().strip_prefix('=')?;
        value.split(['"', '\'']).nth(1)
    })
}

/// Returns the directory with `build-info/`, at most two levels below the project. Foundry's `out/` has one, too, so
/// `others` are left out, and Hardhat's default name is preferred.
fn of_hardhat(project: &Path, others: &[PathBuf]) -> PathBuf {
    let has_builds = |dir: &PathBuf| dir.join("build-info").is_dir() && !others.contains(dir);
    let default = project.join(HARDHAT_DIR);
    if has_builds(&default) {
        return default;
    }
    let all = dirs(project).flat_map(|dir| dirs(&dir).chain([dir]));
    all.filter(has_builds)
        .min_by_key(|dir| (!dir.ends_with(HARDHAT_DIR), dir.clone()))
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
