//! Defines the flags of commands that create keys, call running nodes, or manage detached ones.

use clap::{Args, Subcommand};
use praline_chain::tokens::Role;
use praline_solidity::INCLUDED;
use std::{
    net::{IpAddr, Ipv4Addr},
    path::PathBuf,
};

#[derive(Debug, Args)]
#[command(next_help_heading = "Cluster")]
pub(in crate::cli) struct ConfigFlag {
    /// Config file [default: chain-config/cluster.toml, or its built-in copy]
    #[arg(
        short = 'c',
        long = "config",
        value_name = "FILE",
        env = "PRALINE_CONFIG",
        id = "config"
    )]
    pub(in crate::cli) path: Option<PathBuf>,
}

#[derive(Debug, Args)]
pub(in crate::cli) struct BrowserFlags {
    /// Config file [default: three tabs, as in chain-config/browser.toml]
    #[arg(
        short = 'c',
        long = "config",
        value_name = "FILE",
        env = "PRALINE_CONFIG",
        help_heading = "Cluster"
    )]
    pub(in crate::cli) config: Option<PathBuf>,
    /// Number of members that run in this process instead of in tabs
    #[arg(long, value_name = "N", default_value_t = 0, help_heading = "Cluster")]
    pub(in crate::cli) native: u8,
    /// The RPC port of the first native member
    #[arg(long, value_name = "PORT", default_value_t = crate::cli::start::DEFAULT_PORT, value_parser = clap::value_parser!(u16).range(1..=65_280), help_heading = "Cluster")]
    pub(in crate::cli) native_port: u16,
    /// The peer port of the first native member
    #[arg(long, value_name = "PORT", default_value_t = 3001, value_parser = clap::value_parser!(u16).range(1..=65_280), help_heading = "Cluster")]
    pub(in crate::cli) native_peer_port: u16,
    /// IP address on which the page and the relay listen. Anyone who can reach this address can read the keys of the tabs
    #[arg(
        long,
        value_name = "IP_ADDR",
        env = "PRALINE_HOST",
        default_value_t = Ipv4Addr::LOCALHOST.into(),
        help_heading = "Server"
    )]
    pub(in crate::cli) host: IpAddr,
    /// The port of the page. Browsers store separate data for each port
    #[arg(
        short,
        long,
        value_name = "PORT",
        default_value_t = 8080,
        help_heading = "Server"
    )]
    pub(in crate::cli) port: u16,
    /// The port of the relay [default: from the config file, or 3000]
    #[arg(long, value_name = "PORT", help_heading = "Server")]
    pub(in crate::cli) relay_port: Option<u16>,
    #[command(flatten)]
    pub(in crate::cli) embedding: super::EmbeddingFlags,
}

#[derive(Debug, Args)]
pub(in crate::cli) struct InitFlags {
    /// Config file to create
    #[arg(value_name = "FILE", default_value = "cluster.toml")]
    pub(in crate::cli) file: PathBuf,
    /// Number of nodes in the config
    #[arg(long, value_name = "N", default_value_t = 3,
          value_parser = clap::value_parser!(u16).range(1..=15))]
    pub(in crate::cli) nodes: u16,
    /// Port on which the first node serves clients. The other nodes use the next ports
    #[arg(short, long, default_value_t = 8545, value_parser = clap::value_parser!(u16).range(1..))]
    pub(in crate::cli) port: u16,
    /// Port on which the first node listens for its peers. The other nodes use the next ports
    #[arg(long, value_name = "PORT", default_value_t = 30545,
          value_parser = clap::value_parser!(u16).range(1..))]
    pub(in crate::cli) peer_port: u16,
}

#[derive(Debug, Args)]
pub(in crate::cli) struct KeysFlags {
    /// Number of key pairs
    #[arg(short = 'n', long, value_name = "NUM", default_value_t = 1,
          value_parser = clap::value_parser!(u16).range(1..=1000))]
    pub(in crate::cli) count: u16,
    /// Write the secret key to a new file that only you can read, and print only the public key
    #[arg(short, long, value_name = "FILE", conflicts_with = "count")]
    pub(in crate::cli) out: Option<PathBuf>,
}

#[derive(Debug, Args)]
pub(in crate::cli) struct StatusFlags {
    #[command(flatten)]
    pub(in crate::cli) config: ConfigFlag,
    /// URL of a node to ask, for example http://127.0.0.1:9545 [default: the members in the config file]
    #[arg(
        short,
        long = "url",
        value_name = "URL",
        conflicts_with = "config",
        help_heading = "Cluster"
    )]
    pub(in crate::cli) urls: Vec<String>,
}

#[derive(Debug, Args)]
pub(in crate::cli) struct GatewayFlags {
    /// URL of each member, for example http://127.0.0.1:9545 [default: the members in the config
    /// file]
    #[arg(value_name = "URL")]
    pub(in crate::cli) urls: Vec<String>,
    #[command(flatten)]
    pub(in crate::cli) config: ConfigFlag,
    /// Port of the gateway, for HTTP and WebSocket
    #[arg(
        short,
        long,
        default_value_t = 8600,
        env = "PRALINE_GATEWAY_PORT",
        help_heading = "Server"
    )]
    pub(in crate::cli) port: u16,
    /// IP address on which the gateway listens
    #[arg(long, value_name = "IP_ADDR", default_value = "127.0.0.1", value_parser = praline_rpc::parse_host, env = "PRALINE_GATEWAY_HOST", help_heading = "Server")]
    pub(in crate::cli) host: IpAddr,
    #[command(flatten)]
    pub(in crate::cli) embedding: super::EmbeddingFlags,
}

#[derive(Debug, Args)]
pub(in crate::cli) struct TransferFlags {
    /// File of RLP-encoded blocks
    #[arg(value_name = "FILE")]
    pub(in crate::cli) file: PathBuf,
    #[command(flatten)]
    pub(in crate::cli) node: OneNode,
}

#[derive(Debug, Args)]
pub(in crate::cli) struct PublishFlags {
    /// A project, Foundry's out/, Hardhat's artifacts/ or Truffle's build/contracts/
    #[arg(value_name = "DIR", default_value = ".")]
    pub(in crate::cli) dir: PathBuf,
    #[command(flatten)]
    pub(in crate::cli) node: OneNode,
}

#[derive(Debug, Args)]
pub(in crate::cli) struct CoverageFlags {
    /// Also write the coverage to this file, in lcov's format
    #[arg(long, value_name = "FILE")]
    pub(in crate::cli) lcov: Option<PathBuf>,
    /// Exit with code 1 if line coverage is below this percentage, or could be because some lines cannot be measured
    #[arg(long, value_name = "PERCENT", value_parser = percent)]
    pub(in crate::cli) min: Option<f64>,
    /// Sources to include in addition to your project's contracts [default: the node's `--coverage-include`]
    #[arg(long, value_name = "KINDS", value_delimiter = ',', value_parser = INCLUDED)]
    pub(in crate::cli) include: Vec<String>,
    /// Sources to leave out, such as contracts/mocks [default: the node's `--exclude`]
    #[arg(long, value_name = "GLOB", value_delimiter = ',')]
    pub(in crate::cli) exclude: Vec<String>,
    /// Leave undecided lines out, instead of counting them as not run [default: the node's
    /// `--skip-undecided`]
    #[arg(long)]
    pub(in crate::cli) skip_undecided: bool,
    /// Reset the counters after printing the report
    #[arg(long)]
    pub(in crate::cli) reset: bool,
    #[command(flatten)]
    pub(in crate::cli) node: OneNode,
}

fn percent(text: &str) -> Result<f64, String> {
    let number = text.trim_end_matches('%').parse().ok();
    let number = number.filter(|number| (0.0..=100.0).contains(number));
    number.ok_or_else(|| "write a number from 0 to 100".to_owned())
}

#[derive(Debug, Args)]
pub(in crate::cli) struct TraceFlags {
    /// Hash of the transaction, or the id at the end of a failed call's link
    #[arg(value_parser = hash_or_failure)]
    pub(in crate::cli) hash: String,
    /// Also show the calls inside your project's dependencies
    #[arg(long)]
    pub(in crate::cli) libraries: bool,
    #[command(flatten)]
    pub(in crate::cli) node: OneNode,
}

fn hash_or_failure(text: &str) -> Result<String, &'static str> {
    match text.parse::<alloy::primitives::B256>() {
        Ok(hash) => Ok(hash.to_string()),
        Err(_) if text.len() == 16 && text.starts_with('f') => Ok(text.to_owned()),
        Err(_) => {
            Err("expected 0x and 64 hex digits, or only the id at the end of a failed call's link")
        }
    }
}

#[derive(Debug, Args)]
pub(in crate::cli) struct GasFlags {
    /// Compare with an earlier JSON report, and exit with code 1 if a function's minimum, median or maximum has risen
    #[arg(long, value_name = "FILE")]
    pub(in crate::cli) compare: Option<PathBuf>,
    /// Increase in gas that `--compare` allows
    #[arg(long, value_name = "PERCENT", value_parser = percent, requires = "compare")]
    pub(in crate::cli) tolerance: Option<f64>,
    /// Sources to leave out, such as contracts/mocks [default: the node's `--exclude`]
    #[arg(long, value_name = "GLOB", value_delimiter = ',')]
    pub(in crate::cli) exclude: Vec<String>,
    /// Reset the counters after printing the report
    #[arg(long)]
    pub(in crate::cli) reset: bool,
    #[command(flatten)]
    pub(in crate::cli) node: OneNode,
}

#[derive(Debug, Subcommand)]
pub(in crate::cli) enum TokenAction {
    /// Create a token and print it; it cannot be shown again
    Create {
        /// Name of the token, for example the person or CI job that uses it
        name: String,
        /// What the token allows: read, send signed transactions, use dev accounts and cheats, or change the cluster
        #[arg(long, value_name = "ROLE", value_parser = Role::ALL.map(Role::name))]
        role: String,
        /// Restrict the token to these named chains. `*` matches any characters, as in 'pr-*'
        #[arg(long, value_name = "NAMES", value_delimiter = ',')]
        only: Option<Vec<String>>,
        #[command(flatten)]
        node: OneNode,
    },
    /// Show the names and roles of all tokens
    List {
        #[command(flatten)]
        node: OneNode,
    },
    /// Make tokens valid again after the restore of a backup has suspended them
    Resume {
        /// Names of the tokens
        #[arg(value_name = "NAME", required = true)]
        names: Vec<String>,
        #[command(flatten)]
        node: OneNode,
    },
    /// Revoke a token, and close its connections
    Revoke {
        /// Name of the token
        name: String,
        #[command(flatten)]
        node: OneNode,
    },
}

#[derive(Debug, Subcommand)]
pub(in crate::cli) enum BaselineAction {
    /// Save the present state and settings of the chain, and of the configured chains
    Save {
        /// Save over an earlier baseline
        #[arg(long)]
        replace: bool,
        #[command(flatten)]
        node: OneNode,
    },
    /// Return to the baseline, and keep it for the next time
    Restore {
        #[command(flatten)]
        node: OneNode,
    },
    /// Show the baseline's block and when it was saved. The command fails if there is no baseline
    Show {
        #[command(flatten)]
        node: OneNode,
    },
    /// Remove the baseline, and leave the chain as it is
    Drop {
        #[command(flatten)]
        node: OneNode,
    },
}

#[derive(Debug, Subcommand)]
pub(in crate::cli) enum SnapshotAction {
    /// Show the id and the block of each snapshot
    List {
        #[command(flatten)]
        node: OneNode,
    },
    /// Drop a snapshot without reverting to it
    Drop {
        /// Id of the snapshot, such as 0x2a or 42
        id: alloy::primitives::U64,
        /// Drop all snapshots with a lower id instead
        #[arg(long)]
        before: bool,
        #[command(flatten)]
        node: OneNode,
    },
}

/// Names the running node.
#[derive(Debug, Args)]
pub(in crate::cli) struct OneNode {
    /// HTTP or HTTPS URL of a running node. Append /t/TOKEN to send a token, and /chain/NAME to select a chain [default: the first member of the config that works]
    #[arg(
        short = 'u',
        long = "url",
        id = "url",
        short_alias = 'r',
        value_name = "URL",
        env = "PRALINE_URL"
    )]
    pub(in crate::cli) named: Option<String>,
    #[command(flatten)]
    pub(in crate::cli) config: ConfigFlag,
    /// The URL that [`choose_node`](crate::cli::node_choice::choose_node) has chosen.
    #[arg(skip)]
    pub(in crate::cli) url: String,
}

#[derive(Debug, Args)]
pub(in crate::cli) struct ExportFlags {
    #[command(flatten)]
    pub(in crate::cli) transfer: TransferFlags,
    /// First block to export [default: the block after genesis, or the oldest block that is not pruned]
    #[arg(long, value_name = "NUMBER")]
    pub(in crate::cli) first: Option<u64>,
    /// Last block to export [default: latest]
    #[arg(long, value_name = "NUMBER")]
    pub(in crate::cli) last: Option<u64>,
}

#[derive(Debug, Subcommand)]
pub(in crate::cli) enum ForkAction {
    /// Write a fork's fetched state to a file. Pass the file to `--fork-facts` to start the same fork, even offline
    Export(ForkExportFlags),
    /// Move a fork to a newer block of its network. Praline keeps your state changes, and discards the fork's local blocks and snapshots
    Refresh(super::RefreshFlags),
}

#[derive(Debug, Args)]
pub(in crate::cli) struct ForkExportFlags {
    /// File to write. An existing file is overwritten
    #[arg(value_name = "FILE")]
    pub(in crate::cli) file: PathBuf,
    #[command(flatten)]
    pub(in crate::cli) node: OneNode,
}

#[derive(Debug, Subcommand)]
pub(in crate::cli) enum InstancesAction {
    /// List the running detached instances
    List,
    /// Stop an instance, as SIGTERM does, and wait until it has exited
    Stop(StopFlags),
}

#[derive(Debug, Args)]
pub(in crate::cli) struct StopFlags {
    /// Name of the instance, as `--detach` printed it
    #[arg(value_name = "NAME")]
    pub(in crate::cli) name: String,
}

/// The flags that the simulator gets; it checks their values.
#[derive(Debug, Args)]
pub(in crate::cli) struct SimFlags {
    /// Seed for all random choices
    #[arg(long, value_name = "NUM")]
    pub(in crate::cli) seed: Option<String>,
    /// Number of clients' operations and faults in a run
    #[arg(long, value_name = "NUM")]
    pub(in crate::cli) steps: Option<String>,
    /// Number of consecutive seeds to run
    #[arg(short = 'n', long, value_name = "NUM")]
    pub(in crate::cli) count: Option<String>,
    /// Steps to execute, for example 1,4-7 [default: all]
    #[arg(long, value_name = "LIST")]
    pub(in crate::cli) only: Option<String>,
    /// Print all events
    #[arg(long)]
    pub(in crate::cli) trace: bool,
}
