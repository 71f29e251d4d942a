//! Reads a project's `foundry.toml` as forge does, and the cache in which forge links artifacts to builds.

use super::{read_regular_file, without_bom};
use serde::Deserialize;
use std::{
    collections::{BTreeMap, HashMap},
    env, fs, io,
    path::{Path, PathBuf},
};
use toml::{Table, Value};

pub(super) const CONFIG: &str = "foundry.toml";
const DEFAULT_PROFILE: &str = "default";

/// The config of a Foundry project, with the variables of its `.env`.
#[derive(Debug)]
pub struct FoundryConfig {
    /// The file, and then the one that it extends.
    files: Vec<Table>,
    profile: String,
    variables: HashMap<String, String>,
    /// The table in `FOUNDRY_RPC_ENDPOINTS`, which comes before those of the files.
    endpoints: Option<Value>,
    problem: Option<String>,
    /// Why some variables of `.env` may be missing.
    env_problem: Option<String>,
}

/// Reads a file. An error names the line but does not quote it, because it may have an API key.
fn table(path: &Path) -> Result<Table, String> {
    let bytes = read_regular_file(path)
        .map_err(|error| format!("cannot read {}: {error}", path.display()))?;
    let text = without_bom(&bytes);
    toml::from_slice(text).map_err(|error| {
        let before = error
            .span()
            .and_then(|span| text.get(..span.start))
            .unwrap_or_default();
        let line = before.split(|byte| *byte == b'\n').count();
        format!("{}:{line}: {}", path.display(), error.message())
    })
}

impl FoundryConfig {
    /// Reads the config in a directory. One that is no TOML has no settings, and forge reports that.
    pub fn read(project: &Path) -> Option<Self> {
        Self::read_file(&project.join(CONFIG), project)
    }

    /// Reads a config with the `.env` in the directory `project`.
    pub fn read_file(path: &Path, project: &Path) -> Option<Self> {
        Self::read_with(path, project, |env_path| fs::read(env_path))
    }

    /// Reads the config for a listing of artifacts. A password manager may serve `.env` through a
    /// pipe, where each listing would wait for the user, so only a regular file is read.
    pub(super) fn read_without_waiting(project: &Path) -> Option<Self> {
        Self::read_with(&project.join(CONFIG), project, read_regular_file)
    }

    /// Reads a config, and leaves it to `read_env` how long to wait for `.env`.
    pub fn read_with(
        path: &Path,
        project: &Path,
        read_env: impl FnOnce(&Path) -> io::Result<Vec<u8>>,
    ) -> Option<Self> {
        if !path.is_file() {
            return None;
        }
        let mut config = Self {
            files: Vec::new(),
            profile: DEFAULT_PROFILE.to_owned(),
            variables: HashMap::new(),
            endpoints: None,
            problem: None,
            env_problem: None,
        };
        let env_path = project.join(".env");
        config.add_variables(&env_path, &read_env(&env_path).unwrap_or_default());
        config.add_file(path);
        if let Some(text) = config.variable("FOUNDRY_RPC_ENDPOINTS") {
            config.endpoints = text.parse().ok().filter(Value::is_table);
            if config.endpoints.is_none() {
                config.problem = Some(
                    r#"FOUNDRY_RPC_ENDPOINTS must be a table such as {name = "URL"}"#.to_owned(),
                );
            }
        }
        if let Some(profile) = config.variable("FOUNDRY_PROFILE") {
            config.profile = profile;
        }
        let extends = config.values("extends").next();
        let base = extends.and_then(|extends| extends.get("path").unwrap_or(extends).as_str());
        if let Some(base) = base.map(|base| path.with_file_name(base)) {
            config.add_file(&base);
        }
        Some(config)
    }

    fn add_variables(&mut self, path: &Path, bytes: &[u8]) {
        if bytes.contains(&0) {
            self.env_problem = Some(format!("{} is not in UTF-8", path.display()));
            return;
        }
        let text = String::from_utf8_lossy(without_bom(bytes))
            .replace("\r\n", "\n")
            .replace('\r', "\n");
        for variable in dotenvy::from_read_iter(text.as_bytes()) {
            match variable {
                // As in Foundry, the first value of a variable counts.
                Ok((name, value)) => drop(self.variables.entry(name).or_insert(value)),
                // The error quotes the file, which may have keys.
                Err(dotenvy::Error::LineParse(quoted, _)) if self.env_problem.is_none() => {
                    let line = text[..text.find(quoted.trim()).unwrap_or_default()]
                        .split('\n')
                        .count();
                    self.env_problem = Some(format!(
                        "{}:{line} cannot be parsed; check its quotes",
                        path.display()
                    ));
                }
                Err(_) => {}
            }
        }
    }

    /// Returns why a variable of `.env` may be missing.
    pub fn env_problem(&self) -> Option<&str> {
        self.env_problem.as_deref()
    }

    fn add_file(&mut self, path: &Path) {
        match table(path) {
            Ok(file) => self.files.push(file),
            Err(problem) => self.problem = Some(problem),
        }
    }

    /// Returns why a file of the config was left out, with its path and line.
    pub fn problem(&self) -> Option<&str> {
        self.problem.as_deref()
    }

    /// Returns a variable of the environment, or else of `.env`.
    pub fn variable(&self, name: &str) -> Option<String> {
        (env::var(name).ok()).or_else(|| self.variables.get(name).cloned())
    }

    /// Returns the values that the chosen and the default profile have for a key, by precedence.
    fn values(&self, key: &str) -> impl Iterator<Item = &Value> {
        let profiles = [self.profile.as_str(), DEFAULT_PROFILE].into_iter();
        let sections = profiles.flat_map(|name| self.files.iter().map(move |file| (file, name)));
        sections.filter_map(move |(file, name)| {
            // The oldest configs have `[default]`.
            let all = file
                .get("profile")
                .and_then(Value::as_table)
                .into_iter()
                .chain([file]);
            let mut named = all
                .flatten()
                .filter(|(own, _)| own.eq_ignore_ascii_case(name));
            named.find_map(|(_, profile)| profile.get(key))
        })
    }

    /// Returns a path of the config, such as `out`.
    pub(super) fn path(&self, key: &str) -> Option<String> {
        let variable = self.variable(&format!("FOUNDRY_{}", key.to_ascii_uppercase()));
        variable.or_else(|| Some(self.values(key).next()?.as_str()?.to_owned()))
    }

    /// Returns the directories of sources and libraries, with the targets of remappings.
    pub(super) fn source_dirs(&self, project: &Path) -> Vec<String> {
        let remappings = read_regular_file(&project.join("remappings.txt")).unwrap_or_default();
        let remappings = String::from_utf8_lossy(&remappings);
        let lists = ["libs", "allow_paths", "include_paths", "remappings"]
            .into_iter()
            .filter_map(|key| self.values(key).next()?.as_array());
        let entries = lists
            .flatten()
            .filter_map(Value::as_str)
            .chain(remappings.lines());
        let dirs = entries.filter_map(|entry| Some(entry.rsplit('=').next()?.trim().to_owned()));
        dirs.chain(
            ["src", "test", "script"]
                .into_iter()
                .filter_map(|key| self.path(key)),
        )
        .collect()
    }

    /// Returns the URLs in `rpc_endpoints` by their names. Their variables are not replaced yet.
    pub fn endpoints(&self) -> BTreeMap<&str, Vec<&str>> {
        const KEY: &str = "rpc_endpoints";
        let outside = self.files.iter().filter_map(|file| file.get(KEY));
        let tables = self
            .endpoints
            .iter()
            .chain(self.values(KEY))
            .chain(self.values("rpc-endpoints"))
            .chain(outside)
            .filter_map(Value::as_table);
        let mut endpoints = BTreeMap::new();
        for (name, entry) in tables.flatten() {
            let mut keys = ["endpoint", "url", "endpoints"].into_iter();
            let urls = match keys.find_map(|key| entry.get(key)).unwrap_or(entry) {
                Value::Array(urls) => urls.iter().filter_map(Value::as_str).collect(),
                url => Vec::from_iter(url.as_str()),
            };
            if !urls.is_empty() {
                endpoints.entry(name.as_str()).or_insert(urls);
            }
        }
        endpoints
    }
}

/// What `solidity-files-cache.json` says about the artifacts.
#[derive(Debug, Default)]
pub(super) struct Cache {
    /// The directories of artifacts and of builds, from the project's root.
    pub(super) artifacts: PathBuf,
    pub(super) builds: PathBuf,
    /// The source and the id of the build, by the path of the artifact.
    pub(super) links: HashMap<String, (String, String)>,
}

impl Cache {
    pub(super) fn parse(text: &[u8]) -> Result<Self, serde_json::Error> {
        #[derive(Deserialize)]
        struct File {
            paths: Paths,
            files: HashMap<String, Source>,
        }
        #[derive(Deserialize)]
        struct Paths {
            artifacts: PathBuf,
            build_infos: PathBuf,
        }
        #[derive(Deserialize)]
        struct Source {
            /// By contract, compiler and profile.
            artifacts: HashMap<String, HashMap<String, HashMap<String, Link>>>,
        }
        #[derive(Deserialize)]
        struct Link {
            path: String,
            build_id: String,
        }
        let File { paths, files } = serde_json::from_slice(text)?;
        let mut links = HashMap::new();
        for (source, Source { artifacts }) in files {
            let compilers = artifacts.into_values().flat_map(HashMap::into_values);
            for Link { path, build_id } in compilers.flat_map(HashMap::into_values) {
                links.insert(
                    path.replace('\\', "/"),
                    (source.replace('\\', "/"), build_id),
                );
            }
        }
        Ok(Self {
            artifacts: paths.artifacts,
            builds: paths.build_infos,
            links,
        })
    }
}
