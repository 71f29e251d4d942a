//! Defines the flags of `praline chain` and `praline fork refresh`.

use super::tools::OneNode;
use crate::config::block_of;
use clap::{Args, Subcommand};

#[derive(Debug, Subcommand)]
pub(in crate::cli) enum ChainAction {
    /// Create a chain and print its URL; the same command again prints the same URL
    Create(Box<CreateFlags>),
    /// Show the named chains with their sizes and their expiry
    List {
        #[command(flatten)]
        node: OneNode,
    },
    /// Delete a chain, and close its connections
    Delete {
        /// Its name
        name: String,
        #[command(flatten)]
        node: OneNode,
    },
}

#[derive(Debug, Args)]
pub(in crate::cli) struct CreateFlags {
    /// Its name: letters, digits, `-` and `_`
    pub(in crate::cli) name: String,
    /// The network that it forks, by the name that the node's operator has given it
    #[arg(long, value_name = "NETWORK")]
    pub(in crate::cli) fork: Option<String>,
    /// The block of that network [default: the newest]
    #[arg(long, value_name = "NUMBER", requires = "fork")]
    pub(in crate::cli) block: Option<u64>,
    /// The chain that it copies: main, NAME, or either with /branch/BRANCH
    #[arg(long, value_name = "CHAIN", conflicts_with_all = ["fork", "hardfork"])]
    pub(in crate::cli) from: Option<String>,
    /// Its chain id [default: that of its network or source, a name that is a number, or the main chain's]
    #[arg(long, value_name = "ID")]
    pub(in crate::cli) chain_id: Option<u64>,
    /// Its hardfork [default: that of its network, or the main chain's]
    #[arg(long, value_name = "NAME")]
    pub(in crate::cli) hardfork: Option<String>,
    /// Seconds between its blocks [default: a block for each transaction]
    #[arg(long, value_name = "SECONDS")]
    pub(in crate::cli) block_time: Option<f64>,
    /// Seconds without clients after which it is deleted; 0: never. This also changes an existing chain [default: the cluster's, a week]
    #[arg(long, value_name = "SECONDS")]
    pub(in crate::cli) ttl: Option<u64>,
    /// Print ETH_RPC_URL=… and CHAIN_ID=…, for the environment of a CI job
    #[arg(long)]
    pub(in crate::cli) env: bool,
    #[command(flatten)]
    pub(in crate::cli) node: OneNode,
}

#[derive(Debug, Args)]
pub(in crate::cli) struct RefreshFlags {
    /// The new block: a number, -N for N blocks before the newest, a hash, safe or finalized [default: latest]
    #[arg(long, value_name = "BLOCK", value_parser = block_of, allow_negative_numbers = true)]
    pub(in crate::cli) block: Option<String>,
    /// Show what would be kept and what would end, and change nothing
    #[arg(long)]
    pub(in crate::cli) dry_run: bool,
    #[command(flatten)]
    pub(in crate::cli) node: OneNode,
}
