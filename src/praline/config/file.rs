//! Defines the config file. The comments of `chain-config/cluster.toml` explain the keys to users, also in the manual.
//!
//! The types check single values. `resolve` checks combinations.

use super::{
    Ether,
    chains::{NamedSection, Network},
    fork::ForkSection,
    process::{DisplayConfig, FilesConfig, ProcessConfig},
    values::{
        Coinbase, ExtraData, Gas, GasLimit, GenesisTimestamp, Increment, Number, SizeLimit, list,
        parsed,
    },
};
use praline_chain::{
    l2::FamilyName,
    pruning::Window,
    spec::Order,
    spec::{Hardfork, Instamine},
};
use praline_replica::Reads;
use praline_rpc::ServerConfig;
use serde::{Deserialize, Deserializer};
use std::{collections::BTreeMap, path::PathBuf};

/// A time or interval of the consensus. The limit is a minute.
type Milliseconds = Number<10, 60_000>;

/// The content of a file.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct File {
    pub(super) cluster: ClusterSection,
    pub(super) chain: ChainSection,
    pub(super) mining: MiningSection,
    pub(super) accounts: Option<AccountsSection>,
    pub(super) account: Vec<AccountSection>,
    pub(super) fork: ForkSection,
    pub(super) networks: BTreeMap<String, Network>,
    pub(super) chains: BTreeMap<String, NamedSection>,
    pub(super) server: ServerConfig,
    pub(super) peers: PeersSection,
    pub(super) storage: StorageSection,
    pub(super) files: FilesConfig,
    pub(super) measure: MeasureSection,
    pub(super) display: DisplayConfig,
    pub(super) process: ProcessConfig,
    pub(super) member: Vec<MemberSection>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct ClusterSection {
    pub(super) heartbeat_interval_ms: Option<Milliseconds>,
    pub(super) election_timeout_min_ms: Option<Milliseconds>,
    pub(super) election_timeout_max_ms: Option<Milliseconds>,
    pub(super) write_timeout_ms: Option<Milliseconds>,
    pub(super) reads: Reads,
    pub(super) founders: Option<String>,
    pub(super) first_rules: Option<String>,
    pub(super) bootstrap_majority: bool,
    pub(super) execute_on_each_member: bool,
    pub(super) keep_wallets: bool,
    #[serde(deserialize_with = "list")]
    pub(super) chains: Option<Vec<String>>,
    pub(super) chains_max: Option<Number<0, 65_536>>,
    pub(super) chain_bytes_max: Option<Number>,
    pub(super) chains_memory_bytes_max: Option<Number<1>>,
    pub(super) chains_disk_bytes_max: Option<Number>,
    pub(super) chain_idle_seconds: Option<Number<1>>,
    pub(super) chain_ttl_seconds: Option<Number>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
#[allow(clippy::struct_excessive_bools)] // independent keys of the file
pub(super) struct ChainSection {
    /// The limit is `Number.MAX_SAFE_INTEGER`, because JavaScript clients round greater numbers.
    pub(super) chain_id: Option<Number<1, { (1 << 53) - 1 }>>,
    pub(super) network_id: Option<Number>,
    #[serde(deserialize_with = "parsed")]
    pub(super) hardfork: Option<Hardfork>,
    #[serde(deserialize_with = "parsed")]
    pub(super) network: Option<FamilyName>,
    pub(super) genesis_file: Option<PathBuf>,
    pub(super) gas_limit: Option<GasLimit>,
    pub(super) base_fee: Option<Number>,
    pub(super) min_gas_price: Option<Number>,
    pub(super) genesis_timestamp: Option<GenesisTimestamp>,
    /// At least one block must be able to follow. The last one has the number 2^64 - 2.
    pub(super) genesis_number: Option<Number<0, { u64::MAX - 2 }>>,
    #[serde(deserialize_with = "parsed")]
    pub(super) coinbase: Option<Coinbase>,
    #[serde(deserialize_with = "parsed")]
    pub(super) extra_data: Option<ExtraData>,
    pub(super) auto_impersonate: bool,
    pub(super) code_size_limit: Option<SizeLimit>,
    pub(super) enforce_transaction_gas_limit: bool,
    pub(super) enforce_block_gas_limit: Option<bool>,
    pub(super) initcode_size_limit: Option<SizeLimit>,
    pub(super) memory_limit_bytes: Option<Number>,
    pub(super) difficulty: Option<Number>,
    pub(super) create2_deployer: Option<bool>,
    pub(super) default_gas_price: Option<Number>,
    pub(super) default_transaction_gas: Option<Gas>,
    pub(super) suggested_tip: Option<Number>,
    pub(super) pool_balance_checks: Option<bool>,
    pub(super) geth_limits: bool,
    pub(super) any_chain_id: bool,
    pub(super) lock_accounts: bool,
    #[serde(deserialize_with = "list")]
    pub(super) unlocked: Option<Vec<String>>,
    pub(super) clock: Option<Clock>,
    pub(super) genesis_as: GenesisAs,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct MiningSection {
    pub(super) automine: Option<bool>,
    /// The limit is about 30 years, because scripts pass a huge interval to turn mining off.
    pub(super) interval_ms: Option<Number<0, 1_000_000_000_000>>,
    #[serde(deserialize_with = "order")]
    pub(super) order: Order,
    pub(super) transactions_per_block: Option<Number<1, 1_000_000>>,
    pub(super) instamine: Instamine,
    pub(super) timestamp_increment_seconds: Option<Increment>,
    pub(super) price_bump_percent: Option<Number<0, 1000>>,
    pub(super) slots_in_an_epoch: Option<Number>,
    pub(super) share_timestamps: bool,
    pub(super) trailing_blocks: Option<Number<0, 1000>>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct AccountsSection {
    pub(super) mnemonic: Option<String>,
    pub(super) check_mnemonic: Option<bool>,
    pub(super) funded: Option<String>,
    pub(super) derivation_path: Option<String>,
    pub(super) count: Option<Number<0, 10_000>>,
    pub(super) balance_ether: Option<Ether>,
}

#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct AccountSection {
    pub(super) mnemonic_index: Option<u16>,
    pub(super) private_key: Option<String>,
    pub(super) address: Option<String>,
    pub(super) balance_ether: Ether,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct PeersSection {
    pub(super) host: Option<String>,
    /// The address of the relay, for members with `peer = "relay"`.
    pub(super) relay: Option<String>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct StorageSection {
    pub(super) data_dir: Option<PathBuf>,
    pub(super) ephemeral: bool,
    pub(super) snapshot_interval_entries: Option<Number<10, 100_000_000>>,
    #[serde(deserialize_with = "window")]
    pub(super) keep_history: Option<Window>,
    pub(super) prune_wait_seconds: Option<Number>,
    pub(super) prune_history: Option<Number>,
    pub(super) transaction_block_keeper: Option<Number>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct MeasureSection {
    pub(super) coverage: Option<PathBuf>,
    #[serde(deserialize_with = "list")]
    pub(super) coverage_include: Option<Vec<String>>,
    #[serde(deserialize_with = "list")]
    pub(super) exclude: Option<Vec<String>>,
    pub(super) skip_undecided: bool,
    pub(super) gas_report: Option<PathBuf>,
}

#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct MemberSection {
    pub(super) name: String,
    pub(super) peer: String,
    /// Empty for a browser tab.
    pub(super) rpc: String,
    pub(super) public_key: String,
    pub(super) secret_key: Option<String>,
    pub(super) key_file: Option<PathBuf>,
    pub(super) id: Option<u64>,
}

/// The time of the chain's clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Clock {
    Real,
    Genesis,
}

/// The program whose meaning a genesis file has.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum GenesisAs {
    #[default]
    Geth,
    Anvil,
    /// anvil with `--like anvil`, and for a file that gives geth no hardforks.
    Auto,
}

/// Reads a number of blocks, a duration, or `all`.
pub(super) fn window<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Option<Window>, D::Error> {
    #[derive(Deserialize)]
    #[serde(
        untagged,
        expecting = "expected a number of blocks, or a duration such as \"7d\""
    )]
    enum Given {
        Number(i64),
        Text(String),
    }
    let text = match Given::deserialize(deserializer)? {
        Given::Number(number) => number.to_string(),
        Given::Text(text) if text == "all" => return Ok(None),
        Given::Text(text) => text,
    };
    text.parse().map(Some).map_err(serde::de::Error::custom)
}

/// Reads the order in the config's spelling, which differs from the chain's own format.
fn order<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Order, D::Error> {
    #[derive(Deserialize)]
    #[serde(rename_all = "lowercase")]
    enum Word {
        Fees,
        Fifo,
    }
    Ok(match Word::deserialize(deserializer)? {
        Word::Fees => Order::Fees,
        Word::Fifo => Order::Fifo,
    })
}
