//! Continues a chain with another config than it began with.
//!
//! Entries of the log must have the same effect on all members and at each replay. So a chain keeps the rules that it
//! began with (`rules.json`), also with another config. A config for another chain is refused with the difference.
//! Mining, prices, accounts and unlocking may change from start to start: differences from the last start
//! (`settings.json`) become entries of the log, which reach all members. A restart with the same config changes
//! nothing, so settings that clients have made stay. A reset restores the first settings, and is followed by the
//! differences from those.
//!
//! Settings that only matter while a block is built or a transaction is filled follow the config of each node.

use super::{
    NodeError,
    data_dir::{Identity, RULES_FILE, SETTINGS_FILE, write_durably},
};
use crate::{
    config::{ClusterConfig, Resumed},
    telemetry::Printer,
};
use alloy::primitives::{Address, B256, Bytes, U256};
use praline_chain::{
    accounts::DevAccount,
    command::{Cheat, Write},
    keyring::{FOREVER, passphrase_hash},
    spec::{ChainSpec, GenesisAccount},
    state::StateRead as _,
};
use praline_replica::{
    Replica,
    api::{Backend as _, WriteError},
};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use std::{
    collections::BTreeSet,
    fs,
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

/// The pause between attempts without a leader.
const RETRY_PAUSE: Duration = Duration::from_millis(200);

/// The configs of earlier starts, without keys.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Kept {
    /// The accounts of the first start.
    first_accounts: Vec<Address>,
    /// Those of the last start.
    accounts: Vec<Address>,
    /// The rest of the last start's rules, without the first state.
    rules: Value,
}

impl Kept {
    /// Stores the settings for the next start. Without them, that start compares with the rules that the chain began
    /// with.
    fn store(&self, folder: &Path) {
        let text = serde_json::to_vec(self).unwrap_or_default();
        if let Err(error) = write_durably(&folder.join(SETTINGS_FILE), &text) {
            tracing::warn!(%error, "cannot store the settings of this start");
        }
    }
}

/// The changes of the config since the last start.
#[derive(Debug)]
pub(super) struct Changes {
    /// The folders that store the settings of this start.
    pub(super) folders: Vec<PathBuf>,
    cheats: Vec<Cheat>,
    /// New accounts with their balances; those that exist keep theirs.
    funded: Vec<(Address, U256)>,
    kept: Kept,
}

/// Gives the config the rules of an existing chain, and returns the other changes.
pub(super) fn resume(
    config: &mut ClusterConfig,
    folder: &Path,
) -> Result<Option<Changes>, NodeError> {
    match Identity::read(folder)? {
        Some(identity) => resume_with(config, folder, identity.config_id()),
        None => Ok(None),
    }
}

/// Does the same in a folder that has lost `cluster.json`, and computes the digest again. That covers the keys of the
/// first accounts, which the config may lack by now, so the digest in another member's folder counts more.
pub(super) fn resume_without_digest(
    config: &mut ClusterConfig,
    folder: &Path,
) -> Result<Option<Changes>, NodeError> {
    resume_with(config, folder, None)
}

fn resume_with(
    config: &mut ClusterConfig,
    folder: &Path,
    config_id: Option<B256>,
) -> Result<Option<Changes>, NodeError> {
    let path = folder.join(RULES_FILE);
    let Ok(text) = fs::read_to_string(&path) else {
        return Ok(None);
    };
    let asked = config.chain.clone();
    let mut rules = with_defaults(&text, &asked).map_err(|error| NodeError::Identity {
        path,
        reason: error.to_string(),
    })?;
    if let Some(Difference { what, made, asked }) = difference(&rules, &asked) {
        return Err(NodeError::OtherChain {
            path: folder.to_owned(),
            config: config.name(),
            what,
            made,
            asked,
        });
    }
    let kept: Option<Kept> = fs::read(folder.join(SETTINGS_FILE))
        .ok()
        .and_then(|bytes| serde_json::from_slice(&bytes).ok());
    let first_accounts = match &kept {
        Some(kept) => kept.first_accounts.clone(),
        // Version 0.1.0 stored none, so accounts with funds are used.
        None => addresses(&asked)
            .into_iter()
            .filter(|address| rules.genesis.alloc.contains_key(address))
            .collect(),
    };
    rules.accounts = first_accounts
        .iter()
        .map(|it| account(it, &asked))
        .collect();
    let (last, accounts) = match &kept {
        Some(kept) => (
            with_defaults(&kept.rules.to_string(), &asked).unwrap_or_else(|_| asked.clone()),
            kept.accounts.clone(),
        ),
        None => (rules.clone(), first_accounts.clone()),
    };
    let mut cheats = settings(&last, &asked);
    let funded = account_changes(&accounts, &asked, &mut cheats);
    let config_id = config_id.unwrap_or_else(|| config.digest_with(&rules));
    follow_config(&mut rules, &asked);
    config.resumed = Some(Resumed {
        config_id,
        rules: Arc::new(rules),
    });
    Ok(Some(Changes {
        folders: vec![folder.to_owned()],
        cheats,
        funded,
        kept: Kept {
            first_accounts,
            accounts: addresses(&asked),
            rules: without_state(&asked),
        },
    }))
}

/// Returns the changes that lead from the chain's start to the config.
pub(super) fn after_reset(config: &ClusterConfig) -> Vec<Cheat> {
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
pub(super) struct Difference {
    pub(super) what: &'static str,
    pub(super) made: String,
    pub(super) asked: String,
}

/// Returns the first property that makes a config one for another chain.
pub(super) fn difference(made: &ChainSpec, asked: &ChainSpec) -> Option<Difference> {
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
pub(super) fn follow_config(rules: &mut ChainSpec, config: &ChainSpec) {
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
    /// Sends the changes when there is a leader, and stores the config for the next start.
    pub(super) async fn apply(self, replica: Replica, printer: Printer) {
        for cheat in self.cheats {
            change(&replica, cheat, &printer).await;
        }
        for (address, balance) in self.funded {
            let chain = replica.local();
            // A fork that lacks the account's facts has not changed it.
            if !matches!(chain.state().account(address), Ok(Some(_))) {
                change(&replica, Cheat::SetBalance { address, balance }, &printer).await;
            }
        }
        for folder in &self.folders {
            self.kept.store(folder);
        }
    }
}

async fn change(replica: &Replica, cheat: Cheat, printer: &Printer) {
    loop {
        match replica.write(Write::Cheat(cheat.clone())).await {
            Ok(_) => return,
            Err(WriteError::Rejected(reason)) => {
                return printer.warning(&format!("cannot apply a setting of the config: {reason}"));
            }
            Err(WriteError::Unavailable(_)) => tokio::time::sleep(RETRY_PAUSE).await,
        }
    }
}

/// Stores the settings of a new folder. `first`: the rules that its chain began with; `last`: the settings that hold now.
pub(super) fn begin(first: &ChainSpec, last: &ChainSpec, folder: &Path) {
    let kept = Kept {
        first_accounts: addresses(first),
        accounts: addresses(last),
        rules: without_state(last),
    };
    kept.store(folder);
}
