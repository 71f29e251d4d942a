//! Continues a chain with another config than it began with.
//!
//! Entries of the log must have the same effect on all members and at each replay. So a chain keeps the rules that it
//! began with (`rules.json`), also with another config. A config for another chain is refused with the difference.
//! Mining, prices, accounts and unlocking may change from start to start: the differences from the last start
//! (`settings.json`) become one entry of the log, which has an effect once, however many members restart with that
//! config. A restart with the same config changes nothing, so settings that clients have made stay. A reset restores the
//! first settings, and is followed by the differences from those.
//!
//! Settings that only matter while a block is built or a transaction is filled follow the config of each node.

use crate::{
    config::{ClusterConfig, Resumed},
    node::{
        NodeError,
        dir::{
            data_dir::{RULES_FILE, SETTINGS_FILE, write_durably},
            survey::{Folder, Kept},
        },
        dump::RETRY_PAUSE,
    },
    telemetry::Printer,
};
use alloy::primitives::{Address, B256, Bytes, U256, keccak256};
use praline_chain::{
    accounts::DevAccount,
    command::{Cheat, SettingsChange, StartStep, Write},
    keyring::{FOREVER, passphrase_hash},
    spec::{ChainSpec, GenesisAccount},
};
use praline_replica::{
    Replica,
    api::{Backend, WriteError},
};
use serde::Deserialize;
use serde_json::{Map, Value};
use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
    sync::Arc,
};

/// What a chain began with.
#[derive(Debug)]
pub(in crate::node) struct FirstRules<'a> {
    /// The folder or the config that has them.
    place: &'a Path,
    /// The rules as JSON, without accounts.
    text: String,
    /// The config's digest; `None` if it is lost.
    digest: Option<B256>,
    /// The accounts; `None` if version 0.1.0 made the folder.
    accounts: Option<Vec<Address>>,
    /// The settings of the last start; `None`: the first ones.
    last: Option<&'a Kept>,
}

impl<'a> FirstRules<'a> {
    pub(in crate::node) fn of(folder: &'a Folder) -> Option<Self> {
        let last = folder.settings.as_ref();
        Some(Self {
            place: &folder.path,
            text: folder.rules.clone()?,
            digest: folder.identity.and_then(|it| it.config_id()),
            accounts: last.map(|kept| kept.first_accounts.clone()),
            last,
        })
    }

    /// Reads the config's `cluster.first_rules`.
    pub(super) fn of_config(config: &ClusterConfig) -> Result<Option<Self>, NodeError> {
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
            place: Path::new("cluster.first_rules"),
            text: given.rules.to_string(),
            digest: Some(given.digest),
            accounts: Some(given.accounts),
            last: None,
        }))
    }

    /// Returns the rules with their accounts. `asked` provides the keys, and values that older versions did not have.
    pub(in crate::node) fn spec(&self, asked: &ChainSpec) -> Result<ChainSpec, NodeError> {
        let mut rules = with_defaults(&self.text, asked).map_err(|error| NodeError::Identity {
            path: self.place.join(RULES_FILE),
            reason: error.to_string(),
        })?;
        let accounts = self.accounts.clone().unwrap_or_else(|| {
            let is_funded = |address: &Address| rules.genesis.alloc.contains_key(address);
            addresses(asked).into_iter().filter(is_funded).collect()
        });
        rules.accounts = accounts.iter().map(|it| account(it, asked)).collect();
        Ok(rules)
    }
}

/// The changes of the config since the last start.
#[derive(Debug)]
pub(in crate::node) struct Changes {
    pub(super) change: SettingsChange,
    kept: Kept,
}

/// Gives the config the rules of an existing chain, and returns the other changes.
pub(in crate::node) fn resume(
    config: &mut ClusterConfig,
    first: &FirstRules<'_>,
) -> Result<Changes, NodeError> {
    let asked = config.chain.clone();
    let mut rules = first.spec(&asked)?;
    if let Some(Difference { what, made, asked }) = difference(&rules, &asked) {
        return Err(NodeError::OtherChain {
            path: first.place.to_owned(),
            config: config.name(),
            what,
            made,
            asked,
        });
    }
    let (last, accounts) = match first.last {
        Some(kept) => (
            with_defaults(&kept.rules.to_string(), &asked).unwrap_or_else(|_| asked.clone()),
            kept.accounts.clone(),
        ),
        None => (rules.clone(), addresses(&rules)),
    };
    let mut cheats = settings(&last, &asked);
    let funded = account_changes(&accounts, &asked, &mut cheats);
    let kept = kept(&rules, &asked);
    let config_id = first.digest.unwrap_or_else(|| config.digest_with(&rules));
    follow_config(&mut rules, &asked);
    config.resumed = Some(Resumed {
        config_id,
        rules: Arc::new(rules),
    });
    let change = SettingsChange {
        digest: keccak256(format!("{:?} {}", kept.accounts, kept.rules)),
        cheats,
        funded,
    };
    Ok(Changes { change, kept })
}

/// Returns whether a config can continue the chain of its `cluster.first_rules`.
pub(crate) fn continues_first_rules(config: &ClusterConfig) -> bool {
    let first = FirstRules::of_config(config).ok().flatten();
    first.is_some_and(|first| resume(&mut config.clone(), &first).is_ok())
}

/// Returns the changes that lead from the chain's start to the config.
pub(in crate::node) fn after_reset(config: &ClusterConfig) -> Vec<Cheat> {
    let (first, asked) = (config.rules(), &config.chain);
    let mut cheats = settings(&first, asked);
    for (address, balance) in account_changes(&addresses(&first), asked, &mut cheats) {
        if !first.genesis.alloc.contains_key(&address) {
            cheats.push(Cheat::SetBalance { address, balance });
        }
    }
    cheats
}

fn addresses(spec: &ChainSpec) -> Vec<Address> {
    spec.accounts.iter().map(|one| one.address).collect()
}

/// Reads rules that another version may have written. The config provides missing values.
fn with_defaults(text: &str, config: &ChainSpec) -> Result<ChainSpec, serde_json::Error> {
    if let Ok(rules) = serde_json::from_str(text) {
        return Ok(rules);
    }
    let known: Map<String, Value> = serde_json::from_str(text)?;
    let mut config = config.clone();
    // No version that wrote such rules let finality lag.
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
    let found = configured.find(|one| one.address == *address).cloned();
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
    let mut pairs = facts(made).into_iter().zip(facts(asked));
    let ((what, made), (_, asked)) = pairs.find(|(made, asked)| made != asked)?;
    Some(Difference { what, made, asked })
}

/// Lists the properties that define a chain, as error messages name them.
fn facts(spec: &ChainSpec) -> Vec<(&'static str, String)> {
    let ChainSpec {
        genesis,
        limits,
        dev,
        ..
    } = spec;
    let is_contract = |it: &&GenesisAccount| it.nonce > 0 || !it.code.is_empty();
    let contracts = genesis.alloc.values().filter(is_contract);
    let contracts: Vec<&Bytes> = contracts.map(|it| &it.code).collect();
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
pub(in crate::node) fn follow_config(rules: &mut ChainSpec, config: &ChainSpec) {
    rules.network_id = config.network_id;
    rules.order = config.order;
    rules.limits.transactions_per_block = config.limits.transactions_per_block;
    let (rules, config) = (&mut rules.dev, &config.dev);
    rules.default_gas_price = config.default_gas_price;
    rules.default_transaction_gas = config.default_transaction_gas;
    rules.suggested_tip = config.suggested_tip;
    rules.pool_balance_checks = config.pool_balance_checks;
}

/// Returns the changes that lead from the settings of one start to those of another.
fn settings(last: &ChainSpec, asked: &ChainSpec) -> Vec<Cheat> {
    let mut cheats = Vec::new();
    let mut when = |differs: bool, cheat: Cheat| {
        if differs {
            cheats.push(cheat);
        }
    };
    let (before, now) = (&last.mining, &asked.mining);
    let interval_ms = now.interval_ms;
    let is_other = before.automine != now.automine || before.interval_ms != interval_ms;
    let is_mixed = now.automine && interval_ms > 0;
    when(is_other && is_mixed, Cheat::SetMixedMining { interval_ms });
    // Each of the two modes switches the other one off.
    when(
        is_other && !is_mixed,
        Cheat::SetIntervalMining { interval_ms },
    );
    let enabled = now.automine;
    when(is_other && interval_ms == 0, Cheat::SetAutomine { enabled });
    let mode = now.instamine;
    when(before.instamine != mode, Cheat::SetInstamine { mode });
    let price = asked.min_gas_price;
    when(last.min_gas_price != price, Cheat::SetMinGasPrice { price });
    let percent = asked.dev.price_bump_percent;
    when(
        last.dev.price_bump_percent != percent,
        Cheat::SetPriceBump { percent },
    );
    when(
        last.dev.slots_in_an_epoch != asked.dev.slots_in_an_epoch,
        Cheat::SetFinality {
            slots_in_an_epoch: Some(asked.dev.slots_in_an_epoch),
            halted: None,
        },
    );
    let enabled = asked.auto_impersonate;
    when(
        last.auto_impersonate != enabled,
        Cheat::AutoImpersonate { enabled },
    );
    let seconds = asked.dev.timestamp_increment;
    when(
        last.dev.timestamp_increment != seconds,
        Cheat::SetBlockTimestampInterval { seconds },
    );
    let gas_limit = asked.genesis.gas_limit;
    when(
        last.genesis.gas_limit != gas_limit,
        Cheat::SetBlockGasLimit { gas_limit },
    );
    let address = asked.genesis.coinbase;
    when(
        last.genesis.coinbase != address,
        Cheat::SetCoinbase { address },
    );
    let data = asked.dev.extra_data.clone();
    when(last.dev.extra_data != data, Cheat::SetExtraData { data });
    for address in &asked.dev.unlocked {
        let address = *address;
        when(
            !last.dev.unlocked.contains(&address),
            Cheat::Impersonate { address },
        );
    }
    for address in &last.dev.unlocked {
        let address = *address;
        when(
            !asked.dev.unlocked.contains(&address),
            Cheat::StopImpersonating { address },
        );
    }
    cheats
}

/// Does the same for accounts, and returns the new ones with their balances.
fn account_changes(
    last: &[Address],
    asked: &ChainSpec,
    cheats: &mut Vec<Cheat>,
) -> Vec<(Address, U256)> {
    let passphrase = passphrase_hash("");
    let before: BTreeSet<&Address> = last.iter().collect();
    let now: BTreeSet<&Address> = asked.accounts.iter().map(|one| &one.address).collect();
    for address in last.iter().filter(|it| !now.contains(it)).copied() {
        cheats.push(Cheat::RemoveAccount {
            address,
            passphrase,
        });
    }
    let mut funded = Vec::new();
    let new = asked.accounts.iter();
    for DevAccount { address, key } in new.filter(|it| !before.contains(&it.address)) {
        let address = *address;
        cheats.push(Cheat::AddAccount {
            address,
            key: Some(*key),
            passphrase,
        });
        cheats.push(Cheat::UnlockAccount {
            address,
            passphrase,
            until_ms: FOREVER,
        });
        let account = asked.genesis.alloc.get(&address);
        funded.extend(account.map(|account| (address, account.balance)));
    }
    funded
}

impl Changes {
    /// Sends the changes when there is a leader, and stores the config in `folders` for the next start.
    pub(super) async fn apply(self, replica: Replica, folders: Vec<PathBuf>, printer: Printer) {
        let Self { change, kept } = self;
        let is_due = replica.local().startup().settings != Some(change.digest);
        if is_due && !change.cheats.is_empty() {
            send(&replica, change, &printer).await;
        }
        for folder in &folders {
            store(&kept, folder);
        }
    }
}

async fn send(backend: &dyn Backend, change: SettingsChange, printer: &Printer) {
    let warn = |reason: &dyn std::fmt::Display| {
        printer.warning(&format!("cannot apply a setting of the config: {reason}"));
    };
    let step = Write::Start(Arc::new(StartStep::Configure(change.clone())));
    if decided(backend, step).await.is_ok() {
        // The entry has skipped these. Accounts are added and unlocked in turn, so they cannot be checked alone.
        let chain = backend.local();
        let settings = change.cheats.iter().filter(|it| !is_about_account(it));
        let refused = settings.filter_map(|cheat| chain.check_cheat(cheat).err());
        return refused.for_each(|reason| warn(&reason));
    }
    // Members of an earlier version know single cheats only.
    let funding = backend.local().funding(&change);
    for cheat in change.cheats.into_iter().chain(funding) {
        if let Err(reason) = decided(backend, Write::Cheat(cheat)).await {
            warn(&reason);
        }
    }
}

fn is_about_account(cheat: &Cheat) -> bool {
    matches!(
        cheat,
        Cheat::AddAccount { .. } | Cheat::UnlockAccount { .. } | Cheat::RemoveAccount { .. }
    )
}

/// Writes as soon as there is a leader.
async fn decided(backend: &dyn Backend, write: Write) -> Result<(), WriteError> {
    loop {
        match backend.write(write.clone()).await {
            Err(WriteError::Unavailable(_)) => tokio::time::sleep(RETRY_PAUSE).await,
            decided => return decided.map(drop),
        }
    }
}

/// `first`: the rules that a chain began with; `last`: the settings that hold now.
pub(super) fn kept(first: &ChainSpec, last: &ChainSpec) -> Kept {
    Kept {
        first_accounts: addresses(first),
        accounts: addresses(last),
        rules: without_state(last),
    }
}

/// Stores the settings of a new folder.
pub(in crate::node) fn begin(first: &ChainSpec, last: &ChainSpec, folder: &Path) {
    store(&kept(first, last), folder);
}

/// Without this file, the next start compares with the rules that the chain began with.
fn store(kept: &Kept, folder: &Path) {
    let text = serde_json::to_vec(kept).unwrap_or_default();
    if let Err(error) = write_durably(&folder.join(SETTINGS_FILE), &text) {
        tracing::warn!(%error, "cannot store the settings of this start");
    }
}
