//! The flags of `verify`, `replay`, `backup` and `restore`.

use super::tools::OneNode;
use clap::Args;
use praline_chain::spec::Hardfork;
use std::path::PathBuf;

#[derive(Debug, Args)]
pub(in crate::cli) struct VerifyFlags {
    /// A certificate (JSON, as cluster_getCertificate returns it), a backup, or the data directory of a stopped node
    #[arg(value_name = "FILE|DIR")]
    pub(in crate::cli) path: PathBuf,
    /// Config file of the cluster. It supplies the keys to check a certificate, or the chain spec to check a data directory
    #[arg(short, long, value_name = "FILE", env = "PRALINE_CONFIG")]
    pub(in crate::cli) config: Option<PathBuf>,
    /// Public keys of all members, separated by commas. More than half of the members must have signed a certificate
    #[arg(
        long,
        value_name = "HEX,…",
        value_delimiter = ',',
        conflicts_with = "config"
    )]
    pub(in crate::cli) public_keys: Vec<String>,
}

#[derive(Debug, Args)]
pub(in crate::cli) struct BackupFlags {
    /// File or directory to write to. In a directory, the backup is named after its hash. End the path with a slash to create the directory
    #[arg(value_name = "FILE|DIR", default_value = ".")]
    pub(in crate::cli) path: PathBuf,
    #[command(flatten)]
    pub(in crate::cli) node: OneNode,
}

#[derive(Debug, Args)]
pub(in crate::cli) struct RestoreFlags {
    /// Backup file to restore
    #[arg(value_name = "FILE")]
    pub(in crate::cli) file: PathBuf,
    /// Config of the new cluster [default: chain-config/cluster.toml, or its built-in copy]
    #[arg(short, long, value_name = "FILE", env = "PRALINE_CONFIG")]
    pub(in crate::cli) config: Option<PathBuf>,
    /// Create a cluster of N nodes without a config, for `praline --nodes N --data-dir DIR`
    #[arg(long, value_name = "N", conflicts_with = "config", requires = "data_dir",
          value_parser = clap::value_parser!(u8).range(1..=15))]
    pub(in crate::cli) nodes: Option<u8>,
    /// Restore only this member. Use this flag when each member runs on a separate machine
    #[arg(long, value_name = "NAME", conflicts_with = "nodes")]
    pub(in crate::cli) node: Option<String>,
    /// Parent of the nodes' directories [default: from the config file, or .praline next to that file]
    #[arg(long, value_name = "DIR", env = "PRALINE_DATA_DIR")]
    pub(in crate::cli) data_dir: Option<PathBuf>,
}

#[derive(Debug, Args)]
pub(in crate::cli) struct ReplayFlags {
    /// The data directory of a stopped node, or a backup
    #[arg(value_name = "DIR|FILE")]
    pub(in crate::cli) path: PathBuf,
    /// Stop after this entry of the log [default: the last entry known to be committed]
    #[arg(long, value_name = "INDEX")]
    pub(in crate::cli) to: Option<u64>,
    /// After the replay, serve the chain read-only on this port of 127.0.0.1 until you stop the command
    #[arg(long, value_name = "PORT")]
    pub(in crate::cli) serve: Option<u16>,
    /// Also run each transaction under this hardfork, and list the transactions whose outcome changes. The command
    /// fails if a transaction breaks
    #[arg(long, value_name = "FORK", conflicts_with = "serve")]
    pub(in crate::cli) compare: Option<Hardfork>,
    /// The hardfork to compare with [default: the hardfork of each transaction's block]
    #[arg(long, value_name = "FORK", requires = "compare")]
    pub(in crate::cli) baseline: Option<Hardfork>,
    /// Foundry's out/ or Hardhat's artifacts/, for names of contracts and functions in the comparison
    #[arg(long, value_name = "DIR", requires = "compare")]
    pub(in crate::cli) artifacts: Option<PathBuf>,
    /// The config of the cluster, for data directories that do not store their chain spec
    #[arg(short, long, value_name = "FILE", env = "PRALINE_CONFIG")]
    pub(in crate::cli) config: Option<PathBuf>,
    #[command(flatten)]
    pub(in crate::cli) embedding: super::EmbeddingFlags,
}
