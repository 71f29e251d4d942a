//! Converts between a chain spec and those of its settings that may change while a chain exists.

use super::{
    Keys, Values,
    names::{ACCOUNTS, FUNDED, MINING_MODE},
};
use crate::{
    accounts::DevAccount,
    command::Cheat,
    keyring::{FOREVER, passphrase_hash},
    spec::ChainSpec,
};
use alloy::primitives::{Address, U256};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use std::collections::BTreeSet;

const SHARES_SECONDS: &str = "mining.share_timestamps";

/// Defines the settings that are one field of the spec.
macro_rules! fields {
    ($($name:literal: $($field:ident).+,)+) => {
        const FIELDS: &[&str] = &[$($name),+];

        fn read_fields(spec: &ChainSpec) -> Vec<(&'static str, Value)> {
            vec![$(($name, json!(spec.$($field).+))),+]
        }

        fn write_fields(spec: &mut ChainSpec, values: &Values) {
            $(set(&mut spec.$($field).+, values.get($name));)+
        }
    };
}

fields! {
    "chain.auto_impersonate": auto_impersonate,
    "chain.coinbase": genesis.coinbase,
    "chain.default_gas_price": dev.default_gas_price,
    "chain.default_transaction_gas": dev.default_transaction_gas,
    "chain.extra_data": dev.extra_data,
    "chain.gas_limit": genesis.gas_limit,
    "chain.min_gas_price": min_gas_price,
    "chain.pool_balance_checks": dev.pool_balance_checks,
    "chain.suggested_tip": dev.suggested_tip,
    "chain.unlocked": dev.unlocked,
    "mining.instamine": mining.instamine,
    "mining.order": order,
    "mining.price_bump_percent": dev.price_bump_percent,
    "mining.slots_in_an_epoch": dev.slots_in_an_epoch,
    "mining.timestamp_increment_seconds": dev.timestamp_increment,
    "mining.transactions_per_block": limits.transactions_per_block,
}

fn set<T: DeserializeOwned>(field: &mut T, value: Option<&Value>) {
    if let Some(Ok(value)) = value.map(T::deserialize) {
        *field = value;
    }
}

/// Returns whether a setting is a part of the chain spec.
pub fn has_setting(name: &str) -> bool {
    [ACCOUNTS, FUNDED, MINING_MODE, SHARES_SECONDS].contains(&name) || FIELDS.contains(&name)
}

/// Returns the settings of a spec, without private keys.
pub fn values_of(spec: &ChainSpec) -> Values {
    let balance = |address| {
        spec.genesis
            .alloc
            .get(&address)
            .map(|account| account.balance)
    };
    let accounts = addresses(spec)
        .into_iter()
        .map(|address| json!([address, balance(address)]));
    let mining = json!({"automine": spec.mining.automine, "interval_ms": spec.mining.interval_ms});
    let others = [
        (ACCOUNTS, accounts.collect()),
        (MINING_MODE, mining),
        (SHARES_SECONDS, json!(spec.local.shares_seconds)),
    ];
    let all = read_fields(spec).into_iter().chain(others);
    all.map(|(name, value)| (name.to_owned(), value)).collect()
}

/// Returns the spec that a config with these settings would have. A key that is not known is zero.
pub fn with_values(first: &ChainSpec, values: &Values, keys: &Keys) -> ChainSpec {
    let mut spec = first.clone();
    write_fields(&mut spec, values);
    set(&mut spec.local.shares_seconds, values.get(SHARES_SECONDS));
    if let Some(mode) = values.get(MINING_MODE) {
        set(&mut spec.mining.automine, mode.get("automine"));
        set(&mut spec.mining.interval_ms, mode.get("interval_ms"));
    }
    if let Some(accounts) = values.get(ACCOUNTS) {
        spec.accounts.clear();
        for (address, _) in listed_accounts(accounts) {
            let key = keys.get(&address).copied().unwrap_or_default();
            spec.accounts.push(DevAccount { address, key });
        }
    }
    let lists = [FUNDED, ACCOUNTS].map(|name| values.get(name));
    for (address, balance) in lists.into_iter().flatten().flat_map(listed_accounts) {
        if let Some(balance) = balance {
            spec.genesis.alloc.entry(address).or_default().balance = balance;
        }
    }
    spec
}

pub(super) fn listed_accounts(value: &Value) -> Vec<(Address, Option<U256>)> {
    serde::Deserialize::deserialize(value).unwrap_or_default()
}

/// Returns the addresses of the dev accounts.
pub fn addresses(spec: &ChainSpec) -> Vec<Address> {
    spec.accounts
        .iter()
        .map(|account| account.address)
        .collect()
}

/// Takes the settings that only matter while a block is built or a transaction is filled, and so need no cheat.
pub fn follow_building(spec: &mut ChainSpec, asked: &ChainSpec) {
    spec.order = asked.order;
    spec.limits.transactions_per_block = asked.limits.transactions_per_block;
    let (dev, asked) = (&mut spec.dev, &asked.dev);
    dev.default_gas_price = asked.default_gas_price;
    dev.default_transaction_gas = asked.default_transaction_gas;
    dev.suggested_tip = asked.suggested_tip;
    dev.pool_balance_checks = asked.pool_balance_checks;
}

/// Returns the cheats that follow a reset, which restores the chain's first settings.
pub fn after_reset(first: &ChainSpec, asked: &ChainSpec) -> Vec<Cheat> {
    let mut cheats = setting_changes(first, asked);
    account_changes(&addresses(first), asked, &mut cheats);
    for (address, balance) in changed_balances(first, asked) {
        cheats.push(Cheat::SetBalance { address, balance });
    }
    cheats
}

/// Returns the changes that lead from the settings of one chain spec to those of another.
pub fn setting_changes(last: &ChainSpec, asked: &ChainSpec) -> Vec<Cheat> {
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
pub fn account_changes(
    last: &[Address],
    asked: &ChainSpec,
    cheats: &mut Vec<Cheat>,
) -> Vec<(Address, U256)> {
    let passphrase = passphrase_hash("");
    let before: BTreeSet<&Address> = last.iter().collect();
    let now: BTreeSet<&Address> = asked
        .accounts
        .iter()
        .map(|account| &account.address)
        .collect();
    for address in last
        .iter()
        .filter(|address| !now.contains(address))
        .copied()
    {
        cheats.push(Cheat::RemoveAccount {
            address,
            passphrase,
        });
    }
    let mut funded = Vec::new();
    let new = asked.accounts.iter();
    for DevAccount { address, key } in new.filter(|account| !before.contains(&account.address)) {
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

/// Returns the addresses that begin with another balance in `asked`, with that balance.
pub fn changed_balances(first: &ChainSpec, asked: &ChainSpec) -> Vec<(Address, U256)> {
    let before = |address| {
        first
            .genesis
            .alloc
            .get(address)
            .map(|account| account.balance)
    };
    (asked.genesis.alloc.iter())
        .filter(|(address, account)| before(*address) != Some(account.balance))
        .map(|(address, account)| (*address, account.balance))
        .collect()
}

/// Returns the addresses without keys that only `asked` funds, with their balances.
pub fn newly_funded(last: &ChainSpec, asked: &ChainSpec) -> Vec<(Address, U256)> {
    let with_keys: BTreeSet<Address> = addresses(asked).into_iter().collect();
    (asked.genesis.alloc.iter())
        .filter(|(address, _)| !last.genesis.alloc.contains_key(*address))
        .filter(|(address, _)| !with_keys.contains(*address))
        .map(|(address, account)| (*address, account.balance))
        .collect()
}
