//! Defines the flags of `praline member`.

use clap::{Args, Subcommand};
use std::path::PathBuf;

const EXAMPLES: &str = "\
Examples:
  praline keys --out node4.key                   generate a key on the new node's machine
  praline member add --name node4 --peer 127.0.0.1:30548 --rpc 127.0.0.1:8548 --key-file node4.key --out node4.toml
                                                 add the node as a learner, and write its config
  praline node --config node4.toml --node node4  start the node, which downloads the chain
  praline member promote node4                   let the node vote
  praline member remove node2                    remove a node whose machine is lost

A node that lost its disk can start again under its own name: it syncs from the others and votes when that is safe.";

#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(in crate::cli) struct MemberFlags {
    #[command(subcommand)]
    pub(in crate::cli) command: MemberCommand,
}

#[derive(Debug, Subcommand)]
pub(in crate::cli) enum MemberCommand {
    /// Add a learner (a read replica), and print the config for its machine
    Add(Box<AddFlags>),
    /// Print the config for a member's machine again
    Config(ConfigFlags),
    /// Promote a learner to a voter
    Promote(NameFlags),
    /// Remove a member. You can reuse its name and key, but not its id
    Remove(NameFlags),
    /// Show all members
    List(ListFlags),
}

/// Selects the cluster.
#[derive(Debug, Args)]
pub(in crate::cli) struct ClusterArgs {
    /// Config file [default: chain-config/cluster.toml, or its built-in copy]
    #[arg(
        short,
        long,
        value_name = "FILE",
        env = "PRALINE_CONFIG",
        help_heading = "Cluster"
    )]
    pub(in crate::cli) config: Option<PathBuf>,
    /// URL of any node of the cluster, for example <http://127.0.0.1:8546> [default: the members in the config file]
    #[arg(short, long, value_name = "URL", help_heading = "Cluster")]
    pub(in crate::cli) url: Option<String>,
}

#[derive(Debug, Args)]
pub(in crate::cli) struct AddFlags {
    /// Name of the new member, made of letters, digits, - and _
    #[arg(long, value_name = "NAME")]
    pub(in crate::cli) name: String,
    /// Address at which the other members reach the new member
    #[arg(long, value_name = "HOST:PORT")]
    pub(in crate::cli) peer: String,
    /// Address at which clients reach the new member
    #[arg(long, value_name = "HOST:PORT")]
    pub(in crate::cli) rpc: String,
    /// Public key of the new member, as `praline keys --out FILE` printed it
    #[arg(long, value_name = "HEX")]
    pub(in crate::cli) public_key: Option<String>,
    #[command(flatten)]
    pub(in crate::cli) machine: MachineFlags,
    #[command(flatten)]
    pub(in crate::cli) cluster: ClusterArgs,
}

#[derive(Debug, Args)]
pub(in crate::cli) struct ConfigFlags {
    /// Name of the member
    #[arg(value_name = "NAME")]
    pub(in crate::cli) name: String,
    #[command(flatten)]
    pub(in crate::cli) machine: MachineFlags,
    #[command(flatten)]
    pub(in crate::cli) cluster: ClusterArgs,
}

/// The settings of one machine.
#[derive(Debug, Args)]
pub(in crate::cli) struct MachineFlags {
    /// Path of the member's key file, to write into the member's config [default: NAME.key]
    #[arg(long, value_name = "FILE")]
    pub(in crate::cli) key_file: Option<PathBuf>,
    /// Write the member's config to a new file, instead of printing it
    #[arg(short, long, value_name = "FILE")]
    pub(in crate::cli) out: Option<PathBuf>,
}

#[derive(Debug, Args)]
pub(in crate::cli) struct NameFlags {
    /// Name of the member
    #[arg(value_name = "NAME")]
    pub(in crate::cli) name: String,
    #[command(flatten)]
    pub(in crate::cli) cluster: ClusterArgs,
}

#[derive(Debug, Args)]
pub(in crate::cli) struct ListFlags {
    #[command(flatten)]
    pub(in crate::cli) cluster: ClusterArgs,
}
