//! Defines which sources a report has.

use crate::{Project, artifacts::usual, printable};
use glob::{MatchOptions, Pattern};

pub(crate) const DEPENDENCIES: &str = "dependencies";
const TESTS: &str = "tests";
const SCRIPTS: &str = "scripts";

/// The limits on a glob. The time of a match grows with a power of its stars.
const GLOB_BYTES_MAX: usize = 1_024;
const STARS_MAX: usize = 8;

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

/// The sources of a report.
#[derive(Clone, Debug, Default)]
pub struct Scope {
    include: Vec<String>,
    /// Each glob as it was given, and its meaning.
    exclude: Vec<(String, Pattern)>,
    /// Whether coverage leaves out what is undecided, instead of listing it without hits.
    pub skips_undecided: bool,
}

impl Scope {
    /// Takes the project's own sources, and those that words of [`INCLUDED`] name.
    pub fn including(words: &[String]) -> Self {
        Self {
            include: words.to_vec(),
            ..Self::default()
        }
    }

    /// Leaves out the files and directories that match globs. The error is a message for the user.
    pub fn excluding(mut self, globs: &[String]) -> Result<Self, String> {
        for glob in globs {
            let refuse = |problem: &str| {
                format!(
                    "{:?} is no glob: {problem}",
                    glob.chars().take(80).collect::<String>()
                )
            };
            let path = glob.replace('\\', "/");
            let path = path.trim_end_matches('/');
            if path.is_empty()
                || path.len() > GLOB_BYTES_MAX
                || path.matches('*').count() > STARS_MAX
            {
                return Err(refuse(&format!(
                    "it must have 1 to {GLOB_BYTES_MAX} bytes, and at most {STARS_MAX} stars"
                )));
            }
            // As in `.gitignore`, a name without a slash is meant at any depth.
            let path = if path.contains('/') {
                path.trim_start_matches("./")
                    .trim_start_matches('/')
                    .to_owned()
            } else {
                format!("**/{path}")
            };
            let pattern = Pattern::new(&path).map_err(|error| refuse(error.msg))?;
            self.exclude.push((glob.clone(), pattern));
        }
        Ok(self)
    }

    /// Returns a warning for each glob that matches no source of a project.
    pub fn warnings(&self, project: &Project) -> Vec<String> {
        let is_idle = |(_, pattern): &&(String, Pattern)| {
            let own = project
                .present()
                .filter_map(|contract| contract.source.as_deref());
            // These are read only if no contract's own source matches.
            let imported = project
                .present()
                .flat_map(|contract| contract.derived().paths());
            !(own.map(usual).chain(imported)).any(|path| matches(pattern, &path))
        };
        let warning = |(glob, _): &(String, Pattern)| {
            printable(&format!(
                "`--exclude {glob}` matches no source; paths begin at the project's root"
            ))
        };
        self.exclude.iter().filter(is_idle).map(warning).collect()
    }

    /// Returns whether a source is in a report of coverage, by its path from the project's root.
    pub(crate) fn has(&self, path: &str) -> bool {
        group(path).is_none_or(|group| self.include.iter().any(|word| word == group))
            && !self.excludes(path)
    }

    pub(crate) fn excludes(&self, path: &str) -> bool {
        self.exclude
            .iter()
            .any(|(_, pattern)| matches(pattern, path))
    }
}

/// Returns whether a glob matches a path, or a directory above it.
fn matches(pattern: &Pattern, path: &str) -> bool {
    let options = MatchOptions {
        require_literal_separator: true,
        ..MatchOptions::new()
    };
    let directories = path.match_indices('/').map(|(at, _)| &path[..at]);
    directories
        .chain([path])
        .any(|place| pattern.matches_with(place, options))
}

/// Returns the word that includes a path, unless it is the project's own.
pub(crate) fn group(path: &str) -> Option<&'static str> {
    let directories: Vec<_> = path.split('/').collect();
    let directories = &directories[..directories.len() - 1];
    let has = |names: &[&str]| directories.iter().any(|name| names.contains(name));
    match directories.first().copied() {
        // The empty name begins an absolute path.
        Some("" | ".." | "lib" | "dependencies") => Some(DEPENDENCIES),
        // A drive of Windows, or a URL.
        _ if has(&["node_modules"]) || path.contains(":/") || path.contains(":\\") => {
            Some(DEPENDENCIES)
        }
        _ if has(&["test", "tests"]) || path.ends_with(".t.sol") => Some(TESTS),
        Some("script" | "scripts") => Some(SCRIPTS),
        _ => path.ends_with(".s.sol").then_some(SCRIPTS),
    }
}
