//! Declares for each key of the config whether it is the cluster's or the member's.
//!
//! What a member writes to the log, what `praline member add` copies, and what members compare all follow from here.

use super::{Config, ServerConfig};
use alloy::primitives::keccak256;
use praline_chain::{
    policy::{Declaration, Values, names, spec},
    pruning::Window,
};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};

/// Whose setting a key is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Owner {
    /// The cluster's, and fixed at its first start. A member needs it to join.
    Genesis,
    /// The cluster's. The log has it, so a member's config may leave it out.
    Log,
    /// The member's.
    Member(Sharing),
}

/// What other members have to do with a member's own setting.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Sharing {
    /// A new member gets it, and members warn if they differ, because clients would notice.
    Compared,
    /// A new member gets it.
    Copied,
    /// It is about one machine, or may be a secret.
    Private,
}

const COMPARED: Owner = Owner::Member(Sharing::Compared);
const COPIED: Owner = Owner::Member(Sharing::Copied);
const PRIVATE: Owner = Owner::Member(Sharing::Private);

/// Tables with some of their keys. `*` stands for any beginning. The [limits that the leader enforces](leader_limits)
/// are compared.
#[rustfmt::skip]
const OWNERS: &[(&str, Owner, &str)] = &[
    ("cluster", Owner::Log, "chains chains_max chain_bytes_max chains_disk_bytes_max chain_ttl_seconds"),
    ("cluster", COPIED, "heartbeat_interval_ms election_timeout_min_ms election_timeout_max_ms write_timeout_ms reads chain_idle_seconds \
        chains_memory_bytes_max"),
    ("cluster", COMPARED, "keep_wallets"),
    ("cluster", PRIVATE, "bootstrap_majority execute_on_each_member founders first_rules"),
    ("chain", Owner::Genesis, "chain_id hardfork network genesis_file genesis_as base_fee genesis_timestamp genesis_number clock \
        difficulty create2_deployer code_size_limit initcode_size_limit memory_limit_bytes enforce_block_gas_limit \
        enforce_transaction_gas_limit"),
    ("chain", Owner::Log, "gas_limit min_gas_price coinbase extra_data default_gas_price suggested_tip default_transaction_gas \
        pool_balance_checks unlocked auto_impersonate"),
    ("chain", COPIED, "network_id"),
    ("chain", COMPARED, "any_chain_id geth_limits"),
    ("chain", PRIVATE, "lock_accounts"),
    ("mining", COMPARED, "trailing_blocks"),
    ("mining", Owner::Log, "*"),
    ("accounts", Owner::Log, "*"),
    ("account", Owner::Log, "*"),
    ("chains", Owner::Log, "*"),
    ("fork", COPIED, "own_chain_id own_network_id rules own_gas_limit own_base_fee keep_chain_id keep_delegations"),
    ("fork", PRIVATE, "url url_file block transaction chain_id offline headers username password sources cache cache_path retries \
        retry_backoff_ms timeout_ms compute_units_per_second rate_limit requests_per_second"),
    ("server", COMPARED, "anonymous cheats allow_remote_admin allow_faults like call_gas_limit"),
    ("server", COPIED, "host cors allow_origin allowed_hosts rpc_endpoint websockets page errors vm_errors_on_rpc_response \
        throw_on_transaction_failures branches *_max *_seconds"),
    ("server", PRIVATE, "ipc"),
    ("storage", Owner::Log, "keep_history prune_wait_seconds prune_history transaction_block_keeper"),
    ("storage", COPIED, "snapshot_interval_entries"),
    ("storage", PRIVATE, "data_dir ephemeral"),
    ("networks", PRIVATE, "*"),
    ("peers", PRIVATE, "*"),
    ("files", PRIVATE, "*"),
    ("measure", PRIVATE, "*"),
    ("display", PRIVATE, "*"),
    ("process", PRIVATE, "*"),
    ("member", PRIVATE, "*"),
];

/// Returns whether a key has its effect in a tab, or on the process that serves the tabs.
fn tabs_follow(table: &str, name: &str) -> bool {
    match table {
        "chain" => !matches!(name, "any_chain_id" | "lock_accounts"),
        "cluster" => {
            name.ends_with("_ms") || matches!(name, "reads" | "bootstrap_majority" | "founders")
        }
        "server" => !matches!(
            name,
            "allow_origin"
                | "allow_remote_admin"
                | "allowed_hosts"
                | "anonymous"
                | "branches"
                | "cors"
                | "host"
                | "ipc"
                | "page"
                | "rpc_endpoint"
                | "websockets"
        ),
        "storage" => name == "snapshot_interval_entries",
        "mining" | "accounts" | "account" | "member" | "peers" | "display" | "process" => true,
        _ => false,
    }
}

impl Owner {
    /// Returns the owner of a key. That of a list of tables has an empty name.
    pub(crate) fn of(table: &str, name: &str) -> Option<Self> {
        let fits = |key: &str| {
            key.strip_prefix('*')
                .map_or(key == name, |end| name.ends_with(end))
        };
        let mut rows = OWNERS.iter();
        Some(
            rows.find(|(own, _, keys)| *own == table && keys.split(' ').any(fits))?
                .1,
        )
    }
}

macro_rules! leader_limits {
    ($($(#[doc = $_doc:literal])+ $_field:ident: $_type:ty, $key:ident: $_key_type:ty = $_default:expr, $_parts:expr;)*) => {
        /// Returns the limits of `[server]` that the leader applies to the writes of all members.
        fn leader_limits(server: &ServerConfig) -> Vec<(&'static str, Value)> {
            vec![$((stringify!($key), json!(server.$key))),*]
        }
    };
}
praline_chain::node_limits!(leader_limits {});

/// Returns the name that the log has for a key. Keys that only make sense together are one setting.
pub(super) fn setting_of(table: &str, name: &str) -> String {
    match (table, name) {
        ("accounts" | "account", _) => names::ACCOUNTS.to_owned(),
        ("mining", "automine" | "interval_ms") => names::MINING_MODE.to_owned(),
        _ => format!("{table}.{name}"),
    }
}

impl Config {
    /// Returns the keys that the file or a flag sets, with their owners.
    fn written_keys(&self) -> impl Iterator<Item = (&str, &str, Option<Owner>, &toml::Value)> {
        self.written.iter().flat_map(|(table, content)| {
            let keys = content
                .as_table()
                .into_iter()
                .flatten()
                .map(|(name, value)| (name.as_str(), value));
            let keys = keys.chain(content.is_array().then_some(("", content)));
            keys.map(move |(name, value)| (table.as_str(), name, Owner::of(table, name), value))
        })
    }

    /// Returns the keys that are set, but that only native members follow.
    pub(crate) fn ignored_by_tabs(&self) -> Vec<String> {
        self.written_keys()
            .filter(|(table, name, ..)| !tabs_follow(table, name))
            .map(|(table, name, ..)| format!("`{table}.{name}`"))
            .collect()
    }

    /// Returns what the config says about the cluster's settings.
    pub(crate) fn declaration(&self) -> Declaration {
        let logged = self
            .written_keys()
            .filter(|(_, _, owner, _)| *owner == Some(Owner::Log));
        let written: BTreeSet<_> = logged
            .map(|(table, name, ..)| setting_of(table, name))
            .collect();
        let mut asked = self.chain.clone();
        asked.local.shares_seconds = self.local.shares_seconds;
        let mut config = Declaration::default();
        (config.mentioned, config.defaults) = spec::values_of(&asked)
            .into_iter()
            .partition(|(name, _)| written.contains(name));
        let mut others = self.retention_settings();
        others.retain(|name, value| {
            !value.is_null() || (name == names::KEEP_BLOCKS && written.contains(name))
        });
        config.mentioned.extend(others);
        let mut funded = spec::changed_balances(&self.rules(), &asked);
        funded.retain(|(address, _)| self.funded.contains(address));
        if !funded.is_empty() {
            config
                .mentioned
                .insert(names::FUNDED.to_owned(), json!(funded));
        }
        for (name, chain) in &self.chains.configured {
            config
                .mentioned
                .insert(format!("{}{name}", names::CHAIN_PREFIX), true.into());
            let own = self
                .written
                .get("chains")
                .and_then(|all| all.get(name)?.get("keep_history"));
            config
                .mentioned
                .extend(own.map(|_| (names::keep_blocks_of(name), window_json(chain.keep))));
        }
        config.set_keys(&asked.accounts);
        config
    }

    /// Returns the settings that bound what the cluster keeps; `null` for one without a value.
    fn retention_settings(&self) -> Values {
        let (kept, chains) = (self.history.kept(), &self.chains);
        let values = [
            (names::KEEP_BLOCKS, window_json(kept.blocks)),
            (names::KEEP_STATES, window_json(kept.states)),
            (names::KEEP_TRANSACTIONS, window_json(kept.transactions)),
            (names::PRUNE_WAIT, json!(self.history.wait_seconds)),
            (names::CHAINS_MAX, json!(chains.count_max)),
            (names::CHAIN_BYTES_MAX, json!(chains.bytes_max)),
            (names::CHAINS_DISK_BYTES_MAX, json!(chains.disk_bytes_max)),
            (names::CHAIN_TTL, json!(chains.ttl_seconds)),
        ];
        values.map(|(name, value)| (name.to_owned(), value)).into()
    }

    /// Returns the keys that `praline member add` copies from this member.
    pub(crate) fn copied_keys(&self) -> Values {
        let keys = self
            .written_keys()
            .filter(|(_, _, owner, _)| matches!(owner, Some(Owner::Genesis | COMPARED | COPIED)));
        keys.map(|(table, name, _, value)| (format!("{table}.{name}"), json!(value)))
            .collect()
    }

    /// Returns the values that members compare. A setting of the cluster counts only where a config mentions it.
    pub(crate) fn compared_keys(&self) -> BTreeMap<String, String> {
        let (server, mut values) = (&self.server, self.declaration().mentioned);
        // A written default equals a missing key.
        let resolved = json!({
            "anonymous": server.anonymous.unwrap_or_default(), "cheats": server.cheats, "allow_remote_admin": server.allow_remote_admin,
            "allow_faults": server.allow_faults,
        });
        for (table, _, keys) in OWNERS.iter().filter(|(_, owner, _)| *owner == COMPARED) {
            for name in keys.split(' ') {
                let written = || json!(self.written.get(*table).and_then(|keys| keys.get(name)));
                values.insert(
                    format!("{table}.{name}"),
                    resolved.get(name).cloned().unwrap_or_else(written),
                );
            }
        }
        values.extend(
            leader_limits(server)
                .into_iter()
                .map(|(name, value)| (format!("server.{name}"), value)),
        );
        values
            .into_iter()
            .map(|(name, value)| (name, short_text(&value)))
            .collect()
    }
}

fn window_json(window: Option<Window>) -> Value {
    json!(window.map(|window| window.to_string()))
}

/// Returns a value for a warning of one line.
fn short_text(value: &Value) -> String {
    match value {
        Value::Null => "none".to_owned(),
        Value::Array(items) => format!(
            "a list of {} (digest {:#})",
            items.len(),
            keccak256(value.to_string())
        ),
        _ => value.to_string(),
    }
}
