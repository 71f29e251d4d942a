//! Reads a config from its file, and finds what to warn about.

use super::{
    BUILTIN_CONFIG, Config, ConfigError, DEFAULT_CONFIG_PATH, MemberConfig, SecretSource, Settings,
    document::Document, genesis, resolve::resolve, text,
};
use praline_chain::{
    policy::names,
    pruning::Window,
    spec::{ChainSpec, Hardfork},
};
use praline_types::is_loopback;
use std::path::Path;

impl Config {
    /// Reads a file, applies the flags and checks the result.
    pub(crate) fn load(path: &Path, settings: &Settings) -> Result<Self, ConfigError> {
        let text = text::read(path).map_err(|source| ConfigError::Read {
            path: path.to_owned(),
            source,
        })?;
        Self::parse(&text, Some(path), settings)
    }

    /// Reads the given config, the default file, or the built-in one.
    pub(crate) fn find(path: Option<&Path>, settings: &Settings) -> Result<Self, ConfigError> {
        let default = Path::new(DEFAULT_CONFIG_PATH);
        match path.or(default.exists().then_some(default)) {
            Some(path) => Self::load(path, settings),
            None => Self::parse(BUILTIN_CONFIG, None, settings),
        }
    }

    /// Reads a text. Relative paths start at the directory of `path`.
    pub(crate) fn parse(
        text: &str,
        path: Option<&Path>,
        settings: &Settings,
    ) -> Result<Self, ConfigError> {
        let document = Document::of_file(path, text)?;
        let dir = path.and_then(Path::parent).unwrap_or(Path::new(""));
        let file = settings.over(&document, dir)?;
        // The built-in config only shows the defaults. A copy from another release has other comments.
        let mut own = document.table()?;
        if text == BUILTIN_CONFIG
            || BUILTIN_CONFIG
                .parse::<toml::Table>()
                .is_ok_and(|builtin| builtin == own)
        {
            own.clear();
        }
        let written = settings.laid_over(own.clone());
        let mut config = resolve(&document, file, path, settings, written)?;
        config.replaced_windows = replaced_windows(&own, settings);
        Ok(config)
    }

    /// Returns what version 0.2.0 made of the same genesis file, if that is another chain.
    pub(crate) fn earlier_reading(&self) -> Option<&ChainSpec> {
        let (spec, _) = self.genesis_source.as_ref()?.earlier.as_ref()?;
        Some(spec)
    }

    /// Replaces the chain spec by another reading of the same config.
    pub(crate) fn read_as(&mut self, spec: ChainSpec) {
        if self.earlier_reading() == Some(&spec) {
            let earlier = self
                .genesis_source
                .take()
                .and_then(|new| new.earlier.clone());
            self.genesis_source = earlier.map(|(_, source)| source);
        }
        self.chain = spec;
    }

    /// Returns whether the file or a flag sets a key.
    pub(crate) fn is_written(&self, table: &str, key: &str) -> bool {
        self.written
            .get(table)
            .is_some_and(|keys| keys.get(key).is_some())
    }

    /// Returns warnings for the user, to be shown before the start.
    pub(crate) fn warnings(&self) -> Vec<String> {
        let mut members = self.members.iter();
        let is_exposed = members.any(|member| matches!(member.secret, SecretSource::InFile(_)));
        let is_private = self.is_on_one_machine() && self.peer_host.is_loopback();
        let mut warnings = Vec::new();
        // The key of a single node needs no protection, because there are no peers.
        if is_exposed && !is_private && self.members.len() > 1 {
            warnings.push(
                "the config shows the secret keys of this cluster; create private ones with `praline keys --out FILE`"
                    .to_owned(),
            );
        }
        // Tabs connect through the relay, which is local.
        let is_elsewhere =
            |entry: &MemberConfig| !entry.is_tab() && !is_loopback(&entry.member.peer_address);
        if self.members.iter().any(is_elsewhere) && self.peer_host.is_loopback() {
            warnings.push(format!(
                "members of {} are on other machines, but this node listens for peers at {} alone: set `host` in \
                 `[peers]` or pass `--peer-host 0.0.0.0`",
                self.name(),
                self.peer_host,
            ));
        }
        if self
            .rules()
            .forks
            .activation(Hardfork::AmsterdamDraft)
            .is_some()
        {
            warnings.push(
                "this chain began with a draft of `amsterdam` and keeps its rules: no access lists, slot numbers or \
                 reservoir of state gas (EIP-7928, 7843, 8037); start a new chain for the final ones"
                    .to_owned(),
            );
        }
        warnings.extend(genesis::warnings(self));
        if self.history.ignores_anvil() {
            warnings.push(
                "`--prune-history` and `--transaction-block-keeper` delete nothing, because an earlier version may have \
                 begun this chain; `--keep-history` prunes it"
                    .to_owned(),
            );
        }
        if self.keeps_real_clock {
            warnings.push(
                "this chain keeps the real clock that it began with; only a new chain continues \
                 from the time of its genesis block"
                    .to_owned(),
            );
        }
        warnings.extend(self.missing_precompiles());
        warnings
    }

    /// Describes what a new chain lacks if the user has named a network with precompiles of its
    /// own. On a fork, a call of such a precompile says so itself.
    fn missing_precompiles(&self) -> Option<String> {
        if !self.fork.urls.is_empty() {
            return None;
        }
        let network = self.written.get("chain")?.get("network")?.as_str()?;
        let precompiles = praline_chain::own_precompiles_of(network)?;
        Some(format!(
            "the network `{network}` runs with the rules of optimism, and lacks its own \
             precompiles: {precompiles}. A call of one returns nothing, unless you mock it with \
             `anvil_mockCall`"
        ))
    }
}

fn replaced_windows(
    file: &toml::Table,
    settings: &Settings,
) -> Vec<(&'static str, Option<Window>)> {
    let section = file
        .get("storage")
        .and_then(|section| section.clone().try_into().ok());
    let in_file = section.as_ref().map_or_default(super::resolve::history);
    let mut windows = vec![
        (names::KEEP_BLOCKS, in_file.keep),
        (names::KEEP_STATES, in_file.of_anvil.states),
        (names::KEEP_TRANSACTIONS, in_file.of_anvil.blocks),
    ];
    windows.retain(|(name, _)| settings.get(name).is_some());
    windows
}
