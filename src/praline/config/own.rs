//! The program's own config. [`ClusterConfig`] is released and cannot grow, so newer settings stand beside it here.

use super::{
    BUILTIN_CONFIG, ClusterConfig, ConfigError, DEFAULT_CONFIG_PATH, OwnKeys, Settings,
    chains::ChainsConfig, document::Document, resolve::resolve, text,
};
use praline_chain::spec::{ChainSpec, LocalOptions};
use praline_chain::{policy::names, pruning::Window};
use std::{
    mem,
    net::SocketAddr,
    ops::{Deref, DerefMut},
    path::Path,
    sync::Arc,
};

/// The checked settings of a cluster, with those that each member has for itself.
#[derive(Clone, derive_more::Debug)]
pub(crate) struct Config {
    pub(super) cluster: Arc<ClusterConfig>,
    /// The settings that are neither stored with the chain nor compared between members.
    pub(crate) local: LocalOptions,
    /// The named chains, and the networks that they may fork.
    pub(crate) chains: ChainsConfig,
    /// The indexes of the dev accounts that `--lock` locks.
    pub(crate) locked_accounts: Vec<usize>,
    /// The keys that are not meant for tests.
    pub(crate) own_keys: OwnKeys,
    /// The keys that the file and the flags set, without any default.
    #[debug(skip)]
    pub(super) written: Arc<toml::Table>,
    /// The windows of history that flags set, each with the file's own value.
    pub(crate) replaced_windows: Vec<(&'static str, Option<Window>)>,
    /// Whether a stored chain keeps the real clock, although the config asks for another one.
    pub(crate) keeps_real_clock: bool,
    /// Whether the chain takes the rules that the config does not name from its first dump.
    pub(crate) has_dumped_rules: bool,
    /// The address of the gateway that this process serves.
    pub(crate) gateway: Option<SocketAddr>,
}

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

    /// Replaces the chain spec by another reading of the same config.
    pub(crate) fn read_as(&mut self, mut spec: ChainSpec) {
        let source = spec.local_mut().genesis_source.take();
        self.local.genesis_source = source.or(self.local.genesis_source.take());
        self.chain = spec;
    }

    /// Returns whether the file or a flag sets a key.
    pub(crate) fn is_written(&self, table: &str, key: &str) -> bool {
        self.written
            .get(table)
            .is_some_and(|keys| keys.get(key).is_some())
    }

    /// Returns the chain spec for a replica, whose released constructor takes this node's options from there.
    pub(crate) fn replica_rules(&self) -> Arc<ChainSpec> {
        let mut rules = self.rules();
        let local = Arc::make_mut(&mut rules).local_mut();
        (local.shares_seconds, local.habits) = (self.local.shares_seconds, self.local.habits);
        local.chosen_base_fee = self.local.chosen_base_fee;
        local.keeps_wallets = self.local.keeps_wallets;
        rules
    }

    /// Returns warnings for the user, to be shown before the start.
    pub(crate) fn warnings(&self) -> Vec<String> {
        let mut warnings = self.warnings_with(&self.local);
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
    let in_file = section
        .as_ref()
        .map(super::resolve::history)
        .unwrap_or_default();
    let mut windows = vec![
        (names::KEEP_BLOCKS, in_file.keep),
        (names::KEEP_STATES, in_file.of_anvil.states),
        (names::KEEP_TRANSACTIONS, in_file.of_anvil.blocks),
    ];
    windows.retain(|(name, _)| settings.get(name).is_some());
    windows
}

impl Deref for Config {
    type Target = ClusterConfig;

    fn deref(&self) -> &ClusterConfig {
        &self.cluster
    }
}

impl DerefMut for Config {
    fn deref_mut(&mut self) -> &mut ClusterConfig {
        Arc::make_mut(&mut self.cluster)
    }
}

/// The released API has the local settings in the chain spec.
impl From<ClusterConfig> for Config {
    fn from(mut cluster: ClusterConfig) -> Self {
        Self {
            local: mem::take(cluster.chain.local_mut()),
            cluster: Arc::new(cluster),
            chains: ChainsConfig::default(),
            locked_accounts: Vec::new(),
            own_keys: OwnKeys::default(),
            written: Arc::default(),
            replaced_windows: Vec::new(),
            keeps_real_clock: false,
            has_dumped_rules: false,
            gateway: None,
        }
    }
}

impl From<Config> for ClusterConfig {
    fn from(config: Config) -> Self {
        let mut cluster = Arc::unwrap_or_clone(config.cluster);
        *cluster.chain.local_mut() = config.local;
        cluster
    }
}
