//! Defines the flags of `praline chain` and `praline fork refresh`.

use super::tools::OneNode;
use crate::config::block_of;
use clap::{Args, Subcommand};
use praline_chain::pruning::Window;

#[derive(Debug, Subcommand)]
pub(in crate::cli) enum ChainAction {
    /// Create a chain and print its URL. If you repeat the command, it prints the same URL
    Create(Box<CreateFlags>),
    /// Show the named chains with their sizes and their expiry
    List {
        #[command(flatten)]
        node: OneNode,
    },
    /// Delete a chain, and close its connections
    Delete {
        /// Name of the chain
        name: String,
        #[command(flatten)]
        node: OneNode,
    },
}

#[derive(Debug, Args)]
pub(in crate::cli) struct CreateFlags {
    /// Name of the new chain, made of letters, digits, `-` and `_`
    pub(in crate::cli) name: String,
    /// Network to fork, such as base. The node must know the name from `--networks`, its config file or foundry.toml
    #[arg(long, value_name = "NETWORK")]
    pub(in crate::cli) fork: Option<String>,
    /// Block at which to fork the network [default: latest]
    #[arg(long, value_name = "NUMBER", requires = "fork")]
    pub(in crate::cli) block: Option<u64>,
    /// Chain to copy: main, or the name of a chain. To copy a branch, append /branch/BRANCH
    #[arg(long, value_name = "CHAIN", conflicts_with_all = ["fork", "hardfork"])]
    pub(in crate::cli) from: Option<String>,
    /// Chain id [default: the copied chain's id, else NAME if it is a number, else the main chain's id, which for a fork is followed by its network's]
    #[arg(long, value_name = "ID")]
    pub(in crate::cli) chain_id: Option<u64>,
    /// Hardfork [default: the hardfork of the forked network, or of the main chain]
    #[arg(long, value_name = "NAME")]
    pub(in crate::cli) hardfork: Option<String>,
    /// Seconds between blocks [default: a block for each transaction]
    #[arg(long, value_name = "SECONDS")]
    pub(in crate::cli) block_time: Option<f64>,
    /// Delete the chain after this long without clients, such as 2d, 12h or 600 (seconds). Pass 0 to keep it forever. This also updates an existing chain [default: never, or the cluster's `chain_ttl_seconds`]
    #[arg(long, value_name = "DURATION", value_parser = seconds)]
    pub(in crate::cli) ttl: Option<u64>,
    /// Print ETH_RPC_URL=… and CHAIN_ID=…, for the environment of a CI job
    #[arg(long)]
    pub(in crate::cli) env: bool,
    #[command(flatten)]
    pub(in crate::cli) node: OneNode,
}

/// Reads seconds, or a duration with the units of `--keep-history`.
fn seconds(text: &str) -> Result<u64, &'static str> {
    match text.parse() {
        Ok(Window::Seconds(seconds)) => Ok(seconds),
        _ => text
            .parse()
            .map_err(|_| "pass a number of seconds, or a duration in s, m, h, d or w, such as 2d"),
    }
}

#[derive(Debug, Args)]
pub(in crate::cli) struct RefreshFlags {
    /// Block to move the fork to: a number, -N for N blocks before the newest, a hash, safe or finalized [default: latest]
    #[arg(long, value_name = "BLOCK", value_parser = block_of, allow_negative_numbers = true)]
    pub(in crate::cli) block: Option<String>,
    /// Show what the refresh would keep and discard, without changing anything
    #[arg(long)]
    pub(in crate::cli) dry_run: bool,
    #[command(flatten)]
    pub(in crate::cli) node: OneNode,
}
