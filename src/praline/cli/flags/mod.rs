//! Defines the flags. Those that set config keys are rows in `settings`. This file and `tools` have those of a single
//! start or command. The comments of fields are printed as help, so they have no Markdown.
//!
//! A flag has anvil's name, if anvil has the flag. `../ganache.rs` translates ganache's spellings, and `../compat.rs`
//! has the flags without a meaning here.

#![allow(clippy::doc_markdown, rustdoc::bare_urls)] // comments of fields are printed, not rendered

mod chain;
pub(super) mod endpoints;
pub(super) mod env_file;
mod groups;
mod member;
mod proof;
mod settings;
mod tools;
mod values;

use super::compat::CompatFlags;
use crate::config::Settings;
use clap::{
    ArgMatches, Args, Parser, Subcommand,
    builder::{BoolishValueParser, Styles},
};
use std::{
    ffi::{OsStr, OsString},
    path::PathBuf,
};

#[cfg(test)]
pub(super) use settings::{keys, variable_and_keys, variables};

pub(super) use chain::{ChainAction, RefreshFlags};
pub(super) use member::{
    AddFlags, ClusterArgs, ConfigFlags, MachineFlags, MemberCommand, MemberFlags, NameFlags,
};
pub(super) use proof::{BackupFlags, ReplayFlags, RestoreFlags, VerifyFlags};
pub(super) use settings::key_of;
pub(super) use tools::{
    BaselineAction, BrowserFlags, ConfigFlag, CoverageFlags, ExportFlags, ForkAction,
    ForkExportFlags, GasFlags, GatewayFlags, InitFlags, InstancesAction, KeysFlags, OneNode,
    PublishFlags, SimFlags, SnapshotAction, StatusFlags, TokenAction, TraceFlags, TransferFlags,
};
pub(super) use values::random_phrase;

const EXAMPLES: &str = "\
Examples:
  praline                             start three nodes on ports 8545 to 8547
  praline --gateway                   add one URL that survives a lost node
  praline --data-dir mychain          persist the chain across restarts
  praline --nodes 1 --port 9545       start a single node on port 9545
  praline --nodes 5 -b 2              run five nodes, and mine every 2 seconds
  praline --chains mainnet,31338      add a fork and an empty chain
  praline --nodes 1 --detach          run a node in the background
  praline init lab.toml               write a config file with fresh keys
  praline node --config lab.toml      start one of its nodes in this process
  praline status                      show which nodes lead, lag or are down
  praline gateway                     serve a gateway to running nodes

Every flag has an environment variable, such as PRALINE_CHAIN_ID for
`--chain-id`. A flag overrides its variable, which overrides the config.
docs/options.md lists all flags, variables and config keys.";

const NODE_EXAMPLES: &str = "\
Examples:
  praline node                        start the first node that is not running
  praline node --node node2           start a specific node
  praline node -c lab.toml --node node2 --host 0.0.0.0 --peer-host 0.0.0.0
                                      start a node for other machines to reach

Set the chain's options in the config file, because all nodes must agree on
them. The node always stores its data on disk, and resumes where it stopped,
even after SIGKILL.";

const COMPLETIONS_EXAMPLES: &str = "\
Examples:
  echo 'eval \"$(praline completions bash)\"' >> ~/.bashrc
  echo 'eval \"$(praline completions zsh)\"' >> ~/.zshrc
  praline completions fish > ~/.config/fish/completions/praline.fish";

/// The flags that `praline -h` shows.
const COMMON: [&str; 17] = [
    "nodes",
    "port",
    "gateway",
    "help",
    "like",
    "fork-url",
    "chains",
    "coverage",
    "detach",
    "artifacts",
    "chain-id",
    "hardfork",
    "block-time",
    "host",
    "data-dir",
    "keep-wallets",
    "verbosity",
];

/// The commands that `praline -h` shows.
const COMMON_COMMANDS: [&str; 5] = ["node", "init", "status", "gateway", "trace"];

const COMMON_EXAMPLES: &str = "\
Examples:
  praline                      start three nodes on ports 8545, 8546 and 8547
  praline --nodes 1            start a single node, like anvil or ganache
  praline --data-dir mychain   persist the chain across restarts
  praline --fork-url URL       fork mainnet or another network

`praline --help` lists all commands and flags.";

/// A local Ethereum chain that runs on several nodes and survives the loss of one
#[derive(Debug, Parser)]
#[command(
    name = "praline",
    version,
    args_conflicts_with_subcommands = true,
    disable_help_subcommand = true,
    after_help = EXAMPLES,
    styles = Styles::plain(),
    max_term_width = 100
)]
pub(super) struct Cli {
    #[command(subcommand)]
    pub(super) command: Option<Command>,
    #[command(flatten)]
    pub(super) run: Box<RunFlags>,
}

#[derive(Debug, Subcommand)]
pub(super) enum Command {
    /// Run one node of a cluster as a separate process, with its data on disk
    Node(Box<NodeFlags>),
    /// Run a cluster whose nodes are browser tabs
    Browser(BrowserFlags),
    /// Write the config file of a new cluster, with fresh keys
    Init(InitFlags),
    /// Generate the ed25519 key pairs that identify nodes
    Keys(KeysFlags),
    /// Show the state of a cluster's nodes
    Status(StatusFlags),
    /// Serve one URL that keeps working when a node fails
    Gateway(GatewayFlags),
    /// Check that the node of this container is ready, on whichever port it listens
    Health,
    /// Import blocks from a file into a running chain
    Import(TransferFlags),
    /// Export the blocks of a running chain to a file, as geth's `export` does
    Export(ExportFlags),
    /// Create, list and delete the named chains of a running cluster
    #[command(subcommand)]
    Chain(ChainAction),
    /// Move a running fork to a newer block, or export the state that it has fetched from upstream
    #[command(subcommand)]
    Fork(ForkAction),
    /// Check a certificate, a backup or the data directory of a stopped node, offline
    Verify(VerifyFlags),
    /// Save the whole chain of a running cluster to one file
    Backup(BackupFlags),
    /// Replay the log of a stopped node, or a backup, and print the blocks
    Replay(ReplayFlags),
    /// Create the data directories of a cluster from a backup
    Restore(Box<RestoreFlags>),
    /// Shrink the data directories of stopped nodes to free disk space
    Compact(super::compact::CompactFlags),
    /// Add, promote, remove and list the members of a running cluster
    Member(MemberFlags),
    /// Upload compiled contracts and their sources to a running cluster
    Publish(PublishFlags),
    /// Show the coverage that a cluster with `--coverage` has measured
    Coverage(CoverageFlags),
    /// Show the gas by function that a cluster with `--gas-report` has measured
    Gas(GasFlags),
    /// Show the call tree of a transaction or of a failed call
    Trace(TraceFlags),
    /// Create, list and revoke the tokens of a running cluster
    #[command(subcommand)]
    Token(TokenAction),
    /// Save a point of the chain, and return to it as often as you want
    #[command(subcommand)]
    Baseline(BaselineAction),
    /// List and drop the snapshots that `evm_snapshot` has created
    #[command(subcommand)]
    Snapshot(SnapshotAction),
    /// List and stop instances in the background (`praline --detach`)
    #[command(subcommand)]
    Instances(InstancesAction),
    /// Print a tab completion script for your shell
    #[command(after_help = COMPLETIONS_EXAMPLES)]
    Completions {
        /// The shell to print the script for
        #[arg(value_name = "SHELL")]
        shell: clap_complete::Shell,
    },
    /// Simulate whole clusters in virtual time, with the simulator beside this program
    #[command(hide = true)]
    Sim(SimFlags),
}

/// The flags of one start of `praline`.
#[derive(Debug, Args)]
#[command(next_display_order = 0)]
pub(super) struct RunFlags {
    #[command(flatten)]
    pub(super) config: ConfigFlag,
    /// Number of nodes to start. This replaces the members in the config file; pass 1 for a single node
    #[arg(long, value_name = "N", env = "PRALINE_NODES", help_heading = "Cluster",
          value_parser = clap::value_parser!(u8).range(1..=15))]
    pub(super) nodes: Option<u8>,
    /// RPC port of the first node. The other nodes use the next ports. Pass 0 to pick free ports [default: from the config file, or 8545]
    #[arg(
        short,
        long,
        value_name = "PORT",
        env = "PRALINE_PORT",
        help_heading = "Cluster"
    )]
    pub(super) port: Option<u16>,
    /// Also serve one URL that survives the loss of any node. It uses this port, or a free
    /// one for 0 [default without a port: 8600]
    #[arg(long, value_name = "PORT", env = "PRALINE_GATEWAY", help_heading = "Cluster",
          num_args = 0..=1, default_missing_value = "8600")]
    pub(super) gateway: Option<u16>,
    /// Start from a backup that `praline backup` has written
    #[arg(
        long,
        value_name = "FILE",
        env = "PRALINE_RESTORE",
        conflicts_with = "ephemeral",
        help_heading = "State"
    )]
    pub(super) restore: Option<PathBuf>,
    /// Run in the background. The command prints the name of the instance, and returns when the chain is ready
    #[arg(short = 'D', long, env = "PRALINE_DETACH", help_heading = "Process",
          value_parser = BoolishValueParser::new())]
    pub(super) detach: bool,
    #[command(flatten)]
    pub(super) embedding: EmbeddingFlags,
    #[command(flatten)]
    pub(super) compat: CompatFlags,
}

/// The flags of one start of `praline node`.
#[derive(Debug, Args)]
#[command(after_help = NODE_EXAMPLES)]
pub(super) struct NodeFlags {
    #[command(flatten)]
    pub(super) config: ConfigFlag,
    /// Name of the member to start [default: the first member whose RPC port is free]
    #[arg(
        short,
        long,
        value_name = "NAME",
        env = "PRALINE_NODE",
        help_heading = "Cluster"
    )]
    pub(super) node: Option<String>,
    /// Always an error: the other members rely on the address in the config
    #[arg(short, long, hide = true, value_parser = no_port)]
    port: Option<u16>,
    #[command(flatten)]
    pub(super) embedding: EmbeddingFlags,
}

fn no_port(_: &str) -> Result<u16, String> {
    Err("the port of a node is `rpc` of its `[[member]]` in the config".to_owned())
}

#[derive(Debug, Args)]
pub(super) struct EmbeddingFlags {
    /// Stop when standard input closes. Use this flag when another program starts the node
    #[arg(long, env = "PRALINE_EXIT_WITH_STDIN", help_heading = "Process",
          value_parser = BoolishValueParser::new())]
    pub(super) exit_with_stdin: bool,
}

/// Creates the parser. Environment variables are explained once, at the end of the help.
pub(super) fn command() -> clap::Command {
    fn complete(command: clap::Command) -> clap::Command {
        let command = command.mut_args(|arg| match arg.get_long() {
            // The spelling of cast and forge.
            Some("url") => arg.hide_env(true).visible_alias("rpc-url"),
            _ if arg.get_env().is_some_and(is_service_link) => arg.env(None::<&'static str>),
            _ => arg.hide_env(true),
        });
        if command.has_subcommands() {
            command.mut_subcommands(complete)
        } else {
            settings::add(command)
        }
    }
    // The rows come first, because the help shows their headings in order.
    let command = settings::add(clap::Command::new("praline"));
    complete(<Cli as Args>::augment_args(command))
}

/// Creates the parser for a command line. `praline -h` shows the common flags on one screen.
pub(super) fn command_for(words: &[OsString]) -> clap::Command {
    let is_command = words
        .get(1)
        .is_some_and(|word| !word.to_string_lossy().starts_with('-'));
    let has = |flag: &str| !is_command && words.iter().any(|word| word == flag);
    if !has("-h") {
        return if has("--help") {
            groups::with_grouped_help(command())
        } else {
            command()
        };
    }
    let command = command().after_help(COMMON_EXAMPLES);
    let command = command.mut_subcommands(|command| {
        let is_common = COMMON_COMMANDS.contains(&command.get_name());
        command.hide(!is_common)
    });
    command.mut_args(|arg| {
        if !COMMON.contains(&arg.get_id().as_str()) {
            return arg.hide(true);
        }
        // Only `--help` shows defaults and details.
        let help = arg.get_help().map_or_default(ToString::to_string);
        let end = [" [", "; ", ": ", ". "]
            .iter()
            .filter_map(|separator| help.find(separator))
            .min();
        let help = help[..end.unwrap_or(help.len())].to_owned();
        arg.help(help).help_heading(None::<&'static str>)
    })
}

/// Returns whether Kubernetes has set a variable, as it sets `PRALINE_PORT=tcp://10.0.0.1:8545` in
/// every pod beside a service that is called `praline`.
fn is_service_link(variable: &OsStr) -> bool {
    variable.as_encoded_bytes().ends_with(b"_PORT")
        && std::env::var(variable).is_ok_and(|value| value.starts_with("tcp://"))
}

fn innermost_command(matches: &ArgMatches) -> (&str, &ArgMatches) {
    let mut command = ("praline", matches);
    while let Some(inner) = command.1.subcommand() {
        command = inner;
    }
    command
}

/// Returns the config keys that flags and variables set.
pub(super) fn settings(matches: &ArgMatches) -> Result<Settings, super::CliError> {
    let (name, matches) = innermost_command(matches);
    settings::settings(name, matches)
}

/// Returns the variable that has given a flag its value, unless the flag was typed.
pub(super) fn variable_behind(flag: &str, matches: &ArgMatches) -> Option<String> {
    let (name, matches) = innermost_command(matches);
    settings::variable_behind(name, flag, matches)
}
