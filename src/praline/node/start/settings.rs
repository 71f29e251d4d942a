//! Continues a chain with another config than it began with.
//!
//! Entries of the log must have the same effect on all members and at each replay. So a chain keeps its initial chain
//! spec (`rules.json`), also with another config. A config for another chain is refused with the difference. Mining,
//! prices, accounts and unlocking may change from start to start, through the cluster's [policy](super::policy).
//!
//! A chain has no policy yet after an upgrade or a restore, and a node without peers may never need one. Then the
//! differences from the last start (`settings.json`) become one entry of the log, which has an effect once, however many
//! members restart with that config.

use super::earlier_meaning::keep_earlier_meaning;
use crate::{
    config::{Config, Resumed},
    node::{
        NodeError,
        dir::{
            data_dir::{RULES_FILE, SETTINGS_FILE, write_durably},
            survey::{DirSurvey, StoredSettings},
        },
        retry::until_available,
    },
    telemetry::Printer,
};
use alloy::primitives::{Address, B256, Bytes, keccak256};
use praline_chain::{
    accounts::DevAccount,
    command::{SettingsChange, StartStep, Write},
    policy::spec::{self, account_changes, addresses, setting_changes},
    spec::{ChainSpec, GenesisAccount},
};
use praline_replica::{
    Replica,
    api::{Backend, WriteError},
};
use serde::Deserialize;
use serde_json::{Map, Value};
use std::{
    path::{Path, PathBuf},
    sync::Arc,
};

/// The initial chain spec, as a directory or a config stores it.
#[derive(Debug)]
pub(in crate::node) struct InitialSpec<'a> {
    /// The directory or the config that stores it.
    source: &'a Path,
    /// The chain spec as JSON, without accounts.
    text: String,
    /// The config's digest; `None` if it is lost.
    digest: Option<B256>,
    /// The accounts; `None` if release 9bdc5ad made the directory.
    accounts: Option<Vec<Address>>,
    /// The settings of the last start; `None`: the first ones.
    last: Option<&'a StoredSettings>,
    /// Whether it may have rules that no config has named.
    has_dumped_rules: bool,
}

impl<'a> InitialSpec<'a> {
    pub(in crate::node) fn of(survey: &'a DirSurvey) -> Option<Self> {
        let last = survey.settings.as_ref();
        Some(Self {
            source: &survey.path,
            text: survey.spec.clone()?,
            digest: survey.identity.and_then(|identity| identity.config_id()),
            accounts: last.map(|stored| stored.first_accounts.clone()),
            last,
            has_dumped_rules: (survey.first_start.as_ref())
                .is_some_and(|first| first.has_dumped_rules),
        })
    }

    /// Reads the config's `cluster.first_rules`.
    pub(super) fn of_config(config: &Config) -> Result<Option<Self>, NodeError> {
        #[derive(Deserialize)]
        struct Given {
            digest: B256,
            accounts: Vec<Address>,
            rules: Value,
        }
        let Some(text) = &config.first_rules else {
            return Ok(None);
        };
        let given: Given = serde_json::from_str(text).map_err(|source| NodeError::FirstRules {
            config: config.name(),
            source,
        })?;
        Ok(Some(Self {
            source: Path::new("cluster.first_rules"),
            text: given.rules.to_string(),
            digest: Some(given.digest),
            accounts: Some(given.accounts),
            last: None,
            has_dumped_rules: true,
        }))
    }

    /// Returns the chain spec with its accounts. `asked` provides the keys, and values that older versions did not
    /// have.
    pub(in crate::node) fn spec(&self, asked: &ChainSpec) -> Result<ChainSpec, NodeError> {
        let mut spec = with_defaults(&self.text, asked).map_err(|error| NodeError::Identity {
            path: self.source.join(RULES_FILE),
            reason: error.to_string(),
        })?;
        let accounts = self.accounts.clone().unwrap_or_else(|| {
            let is_funded = |address: &Address| spec.genesis.alloc.contains_key(address);
            addresses(asked).into_iter().filter(is_funded).collect()
        });
        spec.accounts = accounts
            .iter()
            .map(|address| account(address, asked))
            .collect();
        Ok(spec)
    }
}

/// The changes of the config since the last start.
#[derive(Debug)]
pub(in crate::node) struct Changes {
    pub(super) change: SettingsChange,
    stored: StoredSettings,
}

/// Gives the config the spec of an existing chain, and returns the other changes.
pub(in crate::node) fn resume(
    config: &mut Config,
    first: &InitialSpec<'_>,
) -> Result<Changes, NodeError> {
    let mut spec = first.spec(&config.chain)?;
    if first.has_dumped_rules {
        super::dumped_rules::keep(config, &spec);
    }
    keep_earlier_meaning(config, &spec);
    let asked = config.chain.clone();
    if let Some(Difference { what, made, asked }) = difference(&spec, &asked) {
        return Err(NodeError::OtherChain {
            path: first.source.to_owned(),
            config: config.asker(),
            what,
            made,
            asked,
        });
    }
    let (last, accounts) = match first.last {
        Some(stored) => (
            with_defaults(&stored.rules.to_string(), &asked).unwrap_or_else(|_| asked.clone()),
            stored.accounts.clone(),
        ),
        None => (spec.clone(), addresses(&spec)),
    };
    let mut cheats = setting_changes(&last, &asked);
    let funded = account_changes(&accounts, &asked, &mut cheats);
    let stored = stored_settings(&spec, &asked);
    let config_id = first.digest.unwrap_or_else(|| config.digest_with(&spec));
    follow_config(&mut spec, &asked);
    config.resumed = Some(Resumed {
        config_id,
        rules: Arc::new(spec),
    });
    let change = SettingsChange {
        digest: keccak256(format!("{:?} {}", stored.accounts, stored.rules)),
        cheats,
        funded,
    };
    Ok(Changes { change, stored })
}

/// Returns whether a config can continue the chain of its `cluster.first_rules`.
pub(crate) fn continues_first_rules(config: &Config) -> bool {
    let first = InitialSpec::of_config(config).ok().flatten();
    first.is_some_and(|first| resume(&mut config.clone(), &first).is_ok())
}

/// Reads a chain spec that another version may have written. The config provides missing values.
fn with_defaults(text: &str, config: &ChainSpec) -> Result<ChainSpec, serde_json::Error> {
    if let Ok(spec) = serde_json::from_str(text) {
        return Ok(spec);
    }
    let known: Map<String, Value> = serde_json::from_str(text)?;
    let mut config = config.clone();
    // Versions that wrote such a spec had no finality lag.
    config.dev.slots_in_an_epoch = 0;
    let mut all = serde_json::to_value(config)?;
    for (section, value) in &known {
        match (all[section].as_object_mut(), value.as_object()) {
            (Some(all), Some(known)) => all.extend(known.clone()),
            _ => all[section] = value.clone(),
        }
    }
    serde_json::from_value(all)
}

fn without_state(spec: &ChainSpec) -> Value {
    let mut spec = praline_replica::backup::public_rules(spec);
    spec.genesis.alloc.clear();
    serde_json::to_value(spec).unwrap_or_default()
}

/// Returns an account of the first start, with its key if the config still has that, and otherwise with zero.
fn account(address: &Address, config: &ChainSpec) -> DevAccount {
    let mut configured = config.accounts.iter();
    let found = configured
        .find(|account| account.address == *address)
        .cloned();
    found.unwrap_or(DevAccount {
        address: *address,
        key: B256::ZERO,
    })
}

/// A property in which a config differs from an existing chain.
#[derive(Debug)]
pub(in crate::node) struct Difference {
    pub(in crate::node) what: &'static str,
    pub(in crate::node) made: String,
    pub(in crate::node) asked: String,
}

/// Returns the first property that makes a config one for another chain.
pub(in crate::node) fn difference(made: &ChainSpec, asked: &ChainSpec) -> Option<Difference> {
    let mut pairs = properties(made).into_iter().zip(properties(asked));
    let ((what, made), (_, asked)) = pairs.find(|(made, asked)| made != asked)?;
    Some(Difference { what, made, asked })
}

/// Lists the properties that define a chain, as error messages name them.
fn properties(spec: &ChainSpec) -> Vec<(&'static str, String)> {
    let ChainSpec {
        genesis,
        limits,
        dev,
        ..
    } = spec;
    let is_contract = |account: &&GenesisAccount| account.nonce > 0 || !account.code.is_empty();
    let contracts = genesis.alloc.values().filter(is_contract);
    let contracts: Vec<&Bytes> = contracts.map(|account| &account.code).collect();
    let limit = |limit: Option<usize>| match limit {
        None => "the hardfork's".to_owned(),
        Some(usize::MAX) => "none".to_owned(),
        Some(bytes) => format!("{bytes} bytes"),
    };
    vec![
        ("chain id", spec.chain_id.to_string()),
        ("hardfork", spec.genesis_rules().fork.name().to_owned()),
        (
            "hardfork schedule",
            serde_json::to_string(&spec.forks.without_draft()).unwrap_or_default(),
        ),
        ("first block number", genesis.number.to_string()),
        ("first block time", genesis.timestamp.to_string()),
        ("first base fee", genesis.base_fee.to_string()),
        ("first difficulty", genesis.difficulty.to_string()),
        (
            "number of contracts in the first block",
            contracts.len().to_string(),
        ),
        ("CREATE2 deployer", dev.create2_deployer.to_string()),
        (
            "clock from the first block",
            dev.clock_from_genesis.to_string(),
        ),
        ("code size limit", limit(limits.code_size)),
        ("creation code size limit", limit(dev.initcode_size)),
        ("memory limit", format!("{:?}", dev.memory_bytes)),
        (
            "enforced transaction gas limit",
            limits.transaction_gas_limit.to_string(),
        ),
        (
            "enforced block gas limit",
            limits.block_gas_limit.to_string(),
        ),
    ]
}

/// Takes settings from the config that do not affect log entries.
pub(in crate::node) fn follow_config(spec: &mut ChainSpec, config: &ChainSpec) {
    spec.network_id = config.network_id;
    spec::follow_building(spec, config);
}

impl Changes {
    /// Sends the changes when there is a leader, and stores the config in `dirs` for the next start.
    pub(super) async fn apply(self, replica: Replica, dirs: Vec<PathBuf>, printer: Printer) {
        let Self { change, stored } = self;
        let is_due = replica.local().startup().settings != Some(change.digest);
        let has_policy = async || {
            until_available(|| replica.read())
                .await
                .is_ok_and(|chain| chain.adopted().is_some())
        };
        if is_due && !change.cheats.is_empty() && !has_policy().await {
            send(&replica, change, &printer).await;
        }
        for dir in &dirs {
            store(&stored, dir);
        }
    }
}

async fn send(backend: &dyn Backend, change: SettingsChange, printer: &Printer) {
    let warn = |reason: &dyn std::fmt::Display| {
        printer.warning(&format!("cannot apply a setting of the config: {reason}"));
    };
    let step = Write::Start(Arc::new(StartStep::Configure(change.clone())));
    match write_with_retry(backend, step).await {
        Ok(()) => (backend.local().skipped_settings(&change)).for_each(|reason| warn(&reason)),
        Err(reason) => warn(&reason),
    }
}

/// Writes as soon as there is a leader.
pub(super) async fn write_with_retry(
    backend: &dyn Backend,
    write: Write,
) -> Result<(), WriteError> {
    until_available(|| backend.write(write.clone()))
        .await
        .map(drop)
}

/// Returns the content of `settings.json` for the initial chain spec `first` and the current one, `last`.
pub(super) fn stored_settings(first: &ChainSpec, last: &ChainSpec) -> StoredSettings {
    StoredSettings {
        first_accounts: addresses(first),
        accounts: addresses(last),
        rules: without_state(last),
    }
}

/// Stores the settings of a new directory.
pub(in crate::node) fn begin(first: &ChainSpec, last: &ChainSpec, dir: &Path) {
    store(&stored_settings(first, last), dir);
}

/// Without this file, the next start compares with the initial chain spec.
fn store(stored: &StoredSettings, dir: &Path) {
    let text = serde_json::to_vec(stored).unwrap_or_default();
    if let Err(error) = write_durably(&dir.join(SETTINGS_FILE), &text) {
        tracing::warn!(%error, "cannot store the settings of this start");
    }
}
