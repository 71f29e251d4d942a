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
    /// Number of members that run here instead of in tabs, with RPC ports from 8545 on
    #[arg(long, value_name = "N", default_value_t = 0, help_heading = "Cluster")]
    pub(in crate::cli) native: u8,
    /// The address at which page and relay listen. Others who can reach it can read the keys of the tabs
    #[arg(
        long,
        value_name = "IP_ADDR",
        env = "PRALINE_HOST",
        default_value_t = Ipv4Addr::LOCALHOST.into(),
        help_heading = "Server"
    )]
    pub(in crate::cli) host: IpAddr,
    /// The port of the page. Browsers keep the data of each port apart
    #[arg(
        short,
        long,
        value_name = "PORT",
        default_value_t = 8080,
        help_heading = "Server"
    )]
    pub(in crate::cli) port: u16,
    /// The port of the relay [default: the config's, or 3000]
    #[arg(long, value_name = "PORT", help_heading = "Server")]
    pub(in crate::cli) relay_port: Option<u16>,
}

#[derive(Debug, Args)]
pub(in crate::cli) struct KeysFlags {
    /// Number of pairs
    #[arg(short = 'n', long, value_name = "NUM", default_value_t = 1,
          value_parser = clap::value_parser!(u16).range(1..=1000))]
    pub(in crate::cli) count: u16,
    /// Write the secret key to a new file that only you can read, and print the public key alone
    #[arg(short, long, value_name = "FILE", conflicts_with = "count")]
    pub(in crate::cli) out: Option<PathBuf>,
}

#[derive(Debug, Args)]
pub(in crate::cli) struct StatusFlags {
    #[command(flatten)]
    pub(in crate::cli) config: ConfigFlag,
    /// URL of a node, instead of the config's members, for example http://127.0.0.1:9545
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
pub(in crate::cli) struct TransferFlags {
    /// The file: RLP blocks, one after the other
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
    /// Exit with code 1 if less than this share of the lines has run, or may have
    #[arg(long, value_name = "PERCENT", value_parser = percent)]
    pub(in crate::cli) min: Option<f64>,
    /// Sources beside the project's own [default: the node's `--coverage-include`]
    #[arg(long, value_name = "KINDS", value_delimiter = ',', value_parser = INCLUDED)]
    pub(in crate::cli) include: Vec<String>,
    /// Sources to leave out, such as contracts/mocks [default: the node's `--exclude`]
    #[arg(long, value_name = "GLOB", value_delimiter = ',')]
    pub(in crate::cli) exclude: Vec<String>,
    /// Begin at zero afterwards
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
pub(in crate::cli) struct GasFlags {
    /// An earlier report as JSON; exit with code 1 if a function's minimum, median or maximum has risen
    #[arg(long, value_name = "FILE")]
    pub(in crate::cli) compare: Option<PathBuf>,
    /// The rise that `--compare` allows
    #[arg(long, value_name = "PERCENT", value_parser = percent, requires = "compare")]
    pub(in crate::cli) tolerance: Option<f64>,
    /// Sources to leave out, such as contracts/mocks [default: the node's `--exclude`]
    #[arg(long, value_name = "GLOB", value_delimiter = ',')]
    pub(in crate::cli) exclude: Vec<String>,
    /// Begin at zero afterwards
    #[arg(long)]
    pub(in crate::cli) reset: bool,
    #[command(flatten)]
    pub(in crate::cli) node: OneNode,
}

#[derive(Debug, Subcommand)]
pub(in crate::cli) enum TokenAction {
    /// Create a token and print it; it cannot be shown again
    Create {
        /// Its name, for example that of a person or a job
        name: String,
        /// What its bearer may do: read, send signed transactions, use dev accounts and cheats, or change the cluster
        #[arg(long, value_name = "ROLE", value_parser = Role::ALL.map(Role::name))]
        role: String,
        /// The named chains that it reaches, and nothing else; `*` stands for any characters, as in 'pr-*'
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
    /// Revoke a token, and close its connections
    Revoke {
        /// Its name
        name: String,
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
    /// Drop a snapshot without a revert
    Drop {
        /// Its id, such as 0x2a or 42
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
    /// A running node, by http:// or https://; URL/t/TOKEN sends a token
    #[arg(
        short,
        long,
        value_name = "URL",
        env = "PRALINE_URL",
        default_value = "http://127.0.0.1:8545"
    )]
    pub(in crate::cli) url: String,
}

#[derive(Debug, Args)]
pub(in crate::cli) struct ExportFlags {
    #[command(flatten)]
    pub(in crate::cli) transfer: TransferFlags,
    /// The first block [default: the one after the genesis block, or the first that is not pruned]
    #[arg(long, value_name = "NUMBER")]
    pub(in crate::cli) first: Option<u64>,
    /// The last block [default: the head]
    #[arg(long, value_name = "NUMBER")]
    pub(in crate::cli) last: Option<u64>,
}

#[derive(Debug, Subcommand)]
pub(in crate::cli) enum ForkAction {
    /// Write a fork's fetched state to a file, from which `--fork-facts` starts the same fork, also offline
    Export(ForkExportFlags),
    /// Move a fork to a newer block of its network, and keep its changes; its own blocks and snapshots end
    Refresh(super::RefreshFlags),
}

#[derive(Debug, Args)]
pub(in crate::cli) struct ForkExportFlags {
    /// The file, which is replaced
    #[arg(value_name = "FILE")]
    pub(in crate::cli) file: PathBuf,
    #[command(flatten)]
    pub(in crate::cli) node: OneNode,
}

#[derive(Debug, Subcommand)]
pub(in crate::cli) enum InstancesAction {
    /// List the running detached instances
    List,
    /// Stop an instance, as SIGTERM does, and wait until it has ended
    Stop(StopFlags),
}

#[derive(Debug, Args)]
pub(in crate::cli) struct StopFlags {
    /// Its name, as `--detach` printed it
    #[arg(value_name = "NAME")]
    pub(in crate::cli) name: String,
}

/// The flags that the simulator gets; it checks their values.
#[derive(Debug, Args)]
pub(in crate::cli) struct SimFlags {
    /// The seed of everything random
    #[arg(long, value_name = "NUM")]
    pub(in crate::cli) seed: Option<String>,
    /// Number of clients' operations and faults in a run
    #[arg(long, value_name = "NUM")]
    pub(in crate::cli) steps: Option<String>,
    /// Number of seeds, one after the other
    #[arg(short = 'n', long, value_name = "NUM")]
    pub(in crate::cli) count: Option<String>,
    /// Steps to execute, for example 1,4-7 [default: all]
    #[arg(long, value_name = "LIST")]
    pub(in crate::cli) only: Option<String>,
    /// Print all events
    #[arg(long)]
    pub(in crate::cli) trace: bool,
}
