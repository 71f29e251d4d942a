//! Reads the settings of a cluster from a TOML file, environment variables, flags and defaults.
//!
//! A flag takes precedence over a `PRALINE_…` variable, the file and the default. Flags are keys of the file's table
//! (`settings`). An error is one line that names the file, the line and the key, or the flag.
//!
//! *Invariants.* Only the config file and key files are opened here; there are no sockets, no clock and no randomness.
//! A [`Config`] is always consistent, as far as this can be checked without a start.

mod accounts;
mod chain;
pub(crate) mod chains;
mod document;
mod durable;
mod error;
mod ether;
mod file;
mod fork;
mod genesis;
mod identity;
mod load;
mod member_settings;
mod members;
mod original;
mod own_keys;
pub(crate) mod owners;
mod parent;
mod process;
mod resolve;
mod settings;
pub(crate) mod text;
mod values;

#[cfg(test)]
mod tests;

pub(crate) use durable::sync_content;
pub(crate) use durable::sync_name;
pub(crate) use error::{ConfigError, Place, Problem};
pub(crate) use ether::Ether;
pub(crate) use fork::ForkConfig;
pub(crate) use fork::block_of;
pub(crate) use genesis::GenesisSource;
pub(crate) use identity::{
    SecretSource, parse_public_key, public_key_of, read_key_file, write_key_file,
};
pub(crate) use own_keys::{OwnKeys, is_published, is_well_known, well_known_among};
pub(crate) use parent::{ConfigKeys, Parent, ParentError};
pub(crate) use praline_output::{create_private, open_private};
pub(crate) use praline_rpc::ServerConfig;
pub(crate) use process::{DisplayConfig, FilesConfig, ProcessConfig};
pub(crate) use settings::Settings;

use alloy::primitives::{Address, B256, keccak256};
use chains::ChainsConfig;
use praline_chain::{
    pruning::{HistoryOptions, Window},
    spec::{ChainSpec, LocalOptions},
};
use praline_rpc::{Listen, Measures, RpcConfig};
use praline_types::{Member, MemberId, PublicKey, is_loopback, split_address};
use std::{
    collections::BTreeMap,
    net::{IpAddr, Ipv4Addr, SocketAddr},
    path::{Path, PathBuf},
    sync::Arc,
};

/// The default config, relative to the current directory.
pub(crate) const DEFAULT_CONFIG_PATH: &str = "chain-config/cluster.toml";

/// The same config, built into the program.
pub(crate) const BUILTIN_CONFIG: &str = include_str!("../../../chain-config/cluster.toml");

/// The largest number of members. The cost of a write grows with it, and five members survive two losses.
pub(crate) const MEMBERS_MAX: usize = 15;

/// The meaning of `genesis_timestamp = "start"` for members in separate processes: 2026-01-01T00:00:00Z.
///
/// The members must agree on the genesis block before they can communicate, also after a loss of data. So the time
/// cannot come from a clock.
pub(crate) const SEPARATE_GENESIS_TIMESTAMP: u64 = 1_767_225_600;

/// Timing of the consensus.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(clippy::struct_field_names, reason = "the keys of the config")]
pub(crate) struct Timing {
    /// Milliseconds between a leader's heartbeats.
    pub(crate) heartbeat_interval_ms: u64,
    /// The shortest time without a leader before an election, milliseconds.
    pub(crate) election_timeout_min_ms: u64,
    /// The longest such time, milliseconds.
    pub(crate) election_timeout_max_ms: u64,
    /// The time limit of writes and linearizable reads without a leader, milliseconds.
    pub(crate) write_timeout_ms: u64,
}

/// Where the data is stored.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct StorageConfig {
    /// The parent of the members' directories; `None`: the default of the command.
    pub(crate) data_dir: Option<PathBuf>,
    /// Whether all data stays in memory, if one process runs all members.
    pub(crate) ephemeral: bool,
    /// The number of log entries between two snapshots. Older entries are purged.
    pub(crate) snapshot_interval_entries: u64,
}

/// The time of the genesis block.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum GenesisTime {
    /// Unix seconds.
    Fixed(u64),
    /// The first start of the cluster, if one process runs all members; see [`SEPARATE_GENESIS_TIMESTAMP`].
    Start,
}

/// The mnemonic of the dev accounts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Wallet {
    /// The BIP-39 mnemonic.
    pub(crate) mnemonic: String,
    /// The BIP-32 path, without the account's index at the end.
    pub(crate) derivation_path: String,
}

/// A member, with the settings of its own process.
#[derive(Clone, Debug)]
pub(crate) struct MemberConfig {
    /// The id: the position in the file, from 1, or the id of a later member.
    pub(crate) id: MemberId,
    /// The public properties.
    pub(crate) member: Member,
    /// Where the secret key is stored.
    pub(crate) secret: SecretSource,
}

/// The settings with which an existing chain began.
#[derive(Clone, Debug)]
pub(crate) struct Resumed {
    /// The [`Config::cluster_id`] at that time.
    pub(crate) config_id: B256,
    /// The chain spec for executing log entries.
    pub(crate) rules: Arc<ChainSpec>,
}

/// The checked settings of a cluster.
#[derive(Clone, derive_more::Debug)]
pub(crate) struct Config {
    /// The file, if there is one.
    pub(crate) file: Option<PathBuf>,
    /// The members by id. For a member that was added later, these are the members at that time.
    pub(crate) members: Vec<MemberConfig>,
    /// The digest of the initial members, for a member that was added later. Others compute it.
    pub(crate) founders: Option<B256>,
    /// The initial chain spec as JSON, for a member that was added after a change of the config.
    pub(crate) first_rules: Option<String>,
    /// The chain spec. Its genesis timestamp is final after [`Config::settle_genesis_time`].
    pub(crate) chain: ChainSpec,
    /// The initial settings of an existing chain.
    pub(crate) resumed: Option<Resumed>,
    /// The source of the genesis timestamp.
    pub(crate) genesis_time: GenesisTime,
    /// The mnemonic of the dev accounts, if there is one.
    pub(crate) wallet: Option<Wallet>,
    /// Timing of the consensus.
    pub(crate) timing: Timing,
    /// The other keys of `[cluster]`, for [`Config::member_settings`].
    #[debug(skip)]
    cluster: file::ClusterSection,
    /// The upstream network of a new chain.
    pub(crate) fork: ForkConfig,
    /// The settings of RPC servers.
    pub(crate) server: ServerConfig,
    /// The address of this machine for peers.
    pub(crate) peer_host: IpAddr,
    /// The settings of storage.
    pub(crate) storage: StorageConfig,
    /// The files beside the data.
    pub(crate) files: FilesConfig,
    /// The settings of the output.
    pub(crate) display: DisplayConfig,
    /// The settings of the process.
    pub(crate) process: ProcessConfig,
    /// The settings of this node that its chain needs.
    pub(crate) local: LocalOptions,
    /// The genesis file, if there is one.
    pub(crate) genesis_source: Option<Arc<GenesisSource>>,
    /// The history that this node keeps as the leader.
    pub(crate) history: HistoryOptions,
    pub(crate) measures: Measures,
    /// The named chains, and the networks that they may fork.
    pub(crate) chains: ChainsConfig,
    /// The number of empty blocks after the last transaction.
    trailing_blocks: u64,
    /// The indexes of the dev accounts that `--lock` locks.
    pub(crate) locked_accounts: Vec<usize>,
    /// The addresses without keys that `accounts.funded` and `[[account]]` name.
    funded: Vec<Address>,
    /// The keys that are not meant for tests.
    pub(crate) own_keys: OwnKeys,
    /// The owner's secret, if the program that starts the node has chosen it.
    #[debug(skip)]
    pub(crate) owner_secret: Option<String>,
    /// The keys that the file and the flags set, without any default.
    #[debug(skip)]
    written: Arc<toml::Table>,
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
    /// Creates a cluster without a file: a member for each of these ed25519 secret keys, with RPC ports from `port` on
    /// (0: the system chooses).
    #[cfg(test)]
    pub(crate) fn generate(
        secrets: &[[u8; 32]],
        port: u16,
        settings: &Settings,
    ) -> Result<Self, ConfigError> {
        let mut config = Self::parse("", None, settings)?;
        config.set_members(secrets);
        config.listen_from(port)?;
        Ok(config)
    }

    /// Returns a member by its number.
    pub(crate) fn member(&self, id: MemberId) -> Option<&MemberConfig> {
        self.members.iter().find(|member| member.id == id)
    }

    /// Returns a member by its name.
    pub(crate) fn member_named(&self, name: &str) -> Option<&MemberConfig> {
        self.members
            .iter()
            .find(|member| member.member.name == name)
    }

    /// Returns the members as the consensus needs them.
    pub(crate) fn membership(&self) -> BTreeMap<MemberId, Member> {
        self.members
            .iter()
            .map(|member| (member.id, member.member.clone()))
            .collect()
    }

    /// Returns whether the config names something from which a new chain would fork.
    pub(crate) fn asks_for_fork(&self) -> bool {
        !self.fork.urls.is_empty() || self.files.fork_facts.is_some()
    }

    /// Returns whether all members have loopback addresses.
    pub(crate) fn is_on_one_machine(&self) -> bool {
        self.members
            .iter()
            .all(|member| is_loopback(&member.member.peer_address))
    }

    /// Returns the address of a member's RPC server.
    pub(crate) fn rpc_bind(&self, member: &MemberConfig) -> SocketAddr {
        let host = self.server.host.first().copied();
        SocketAddr::new(
            host.unwrap_or(Ipv4Addr::LOCALHOST.into()),
            members::port_of(&member.member.rpc_address),
        )
    }

    /// Creates the config of a member's server.
    pub(crate) fn serve_on(&self, listen: Listen) -> RpcConfig {
        let addresses = self.members.iter().map(|entry| &entry.member.rpc_address);
        let own = addresses.filter_map(|address| Some(split_address(address)?.0.to_owned()));
        self.server.serve_on(listen, own.chain(machine_names()))
    }

    /// Returns the IPC path of a member, if the config has one.
    pub(crate) fn ipc_path(&self, member: &MemberConfig) -> Option<PathBuf> {
        let first = self.server.ipc.as_ref()?;
        if member.id == 1 {
            return Some(first.clone());
        }
        let stem = first.file_stem().unwrap_or_default().to_string_lossy();
        let extension = first.extension().map_or_else(String::new, |extension| {
            format!(".{}", extension.to_string_lossy())
        });
        Some(first.with_file_name(format!("{stem}-{}{extension}", member.id)))
    }

    /// Returns the address at which a member listens for peers.
    pub(crate) fn peer_bind(&self, member: &MemberConfig) -> SocketAddr {
        SocketAddr::new(
            self.peer_host,
            members::port_of(&member.member.peer_address),
        )
    }

    /// Sets the genesis time, if the config leaves it open.
    pub(crate) fn settle_genesis_time(&mut self, start_timestamp: u64) {
        if self.genesis_time == GenesisTime::Start {
            self.chain.genesis.timestamp = start_timestamp;
        }
    }

    /// Returns a digest of the settings that all members share: the chain spec, and the names and keys of the
    /// initial members, in order. Nodes with different digests refuse each other. Addresses, timing and server limits
    /// may differ. Later members are in the log, not in the digest.
    pub(crate) fn cluster_id(&self) -> B256 {
        let resumed = self.resumed.as_ref();
        resumed.map_or_else(
            || self.digest_with(&self.chain),
            |resumed| resumed.config_id,
        )
    }

    /// Returns the [`Config::cluster_id`] of these members for a chain that begins with `rules`.
    pub(crate) fn digest_with(&self, rules: &ChainSpec) -> B256 {
        digest(&("praline cluster 2", rules, self.initial_members_digest()))
    }

    /// Returns the chain spec for executing log entries.
    pub(crate) fn rules(&self) -> Arc<ChainSpec> {
        let resumed = self.resumed.as_ref();
        resumed.map_or_else(
            || Arc::new(self.chain.clone()),
            |resumed| Arc::clone(&resumed.rules),
        )
    }

    /// Returns a digest of the initial members' names and keys, in order.
    pub(crate) fn initial_members_digest(&self) -> B256 {
        self.founders.unwrap_or_else(|| {
            let members: Vec<(&str, &PublicKey)> = self
                .members
                .iter()
                .map(|member| (member.member.name.as_str(), &member.member.public_key))
                .collect();
            digest(&("praline founders", members))
        })
    }

    /// Returns the command that starts one more member.
    pub(crate) fn node_command(&self) -> String {
        match &self.file {
            Some(path) if path != Path::new(DEFAULT_CONFIG_PATH) => {
                format!("praline node --config {}", path.display())
            }
            _ => "praline node".to_owned(),
        }
    }

    /// Returns the config's name for messages.
    pub(crate) fn name(&self) -> String {
        match &self.file {
            Some(path) => format!("`{}`", path.display()),
            None if self.file_or_builtin() => "the built-in config".to_owned(),
            None => "the generated cluster".to_owned(),
        }
    }

    /// Names what has chosen the settings, for a message about one of them.
    pub(crate) fn asker(&self) -> String {
        match self.file {
            Some(_) => self.name(),
            None => "this command".to_owned(),
        }
    }

    /// Does the same in a message about the fork.
    pub(crate) fn asker_of_fork(&self) -> String {
        if self.fork.is_from_environment {
            format!("{}, with the variable `PRALINE_FORK_URL`,", self.asker())
        } else {
            self.asker()
        }
    }

    fn file_or_builtin(&self) -> bool {
        !self
            .members
            .iter()
            .any(|member| matches!(member.secret, SecretSource::Generated(_)))
    }
}

/// Returns Praline's directory below the one that a variable names, which is `in_home` by default.
/// On Windows, libraries choose other paths than those in which wallets' heights already are.
pub(crate) fn user_dir(variable: &str, in_home: &[&str]) -> Option<PathBuf> {
    let absolute = |name| {
        let path = std::env::var_os(name).map(PathBuf::from);
        path.filter(|path| path.is_absolute())
    };
    let base = absolute(variable)
        .or_else(|| Some(absolute("HOME")?.join(PathBuf::from_iter(in_home))))
        .or_else(|| absolute("LOCALAPPDATA"))?;
    Some(base.join("praline"))
}

/// Returns this machine's host name, also without its domain and as mDNS announces it.
fn machine_names() -> Vec<String> {
    let Ok(full) = whoami::hostname() else {
        return Vec::new();
    };
    let short = full.split('.').next().unwrap_or_default();
    vec![short.to_owned(), format!("{short}.local"), full]
}

fn digest(value: &impl serde::Serialize) -> B256 {
    // The data has no unordered maps, and encoding it cannot fail. An empty digest would only make nodes refuse each
    // other.
    keccak256(postcard::to_vec(value).unwrap_or_default())
}
