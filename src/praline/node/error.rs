//! Defines the errors that end a node, each with a one-line message.

use crate::config::ConfigError;
use praline_types::PublicKey;
use std::{
    io,
    net::SocketAddr,
    path::{Path, PathBuf},
};

/// The reason for which a node cannot run.
#[derive(Debug, thiserror::Error)]
pub(crate) enum NodeError {
    /// The initial chain spec in the config cannot be parsed.
    #[error(
        "`first_rules` in {config} is damaged ({source}); print the config again with `praline member config`"
    )]
    FirstRules {
        /// The config.
        config: String,
        /// The reason.
        source: serde_json::Error,
    },
    /// Other machines would get signatures of the user's own keys.
    #[error(
        "this node would sign for any machine that reaches it, with keys from the environment, a \
         file or the stored chain; pass `--anonymous none`, `read` or `send` to require a token \
         for that, or `--anonymous cheat` to allow it"
    )]
    OwnKeysExposed,
    /// The chain's tokens would restrict no client.
    #[error(
        "this chain has tokens, which restrict nobody while clients can leave them out; pass \
         `--anonymous none`, `read` or `send`, or `--anonymous cheat` to keep the chain open"
    )]
    TokensWithoutRole,
    /// Anybody on the network could act as a member.
    #[error(
        "the key of {member} in {config} is published in Praline's repository, so a new cluster \
         does not listen for peers on other machines; give each member a pair from `praline keys`. \
         To rejoin a stored cluster after the loss of a disk, start the other members first"
    )]
    PublishedKey {
        /// The name of the config.
        config: String,
        /// The first member with such a key.
        member: String,
    },
    /// The accounts of `--lock` would stay open.
    #[error("cannot lock the dev accounts: {0}")]
    Lock(praline_replica::api::WriteError),
    /// `lock_accounts` would have no effect.
    #[error(
        "`chain.lock_accounts` needs all members in one process; remove it, and pass `--anonymous \
         send` to keep others from using the dev accounts"
    )]
    LockNeedsAll,
    /// The config.
    #[error(transparent)]
    Config(#[from] ConfigError),
    /// A dump of the chain.
    #[error(transparent)]
    DumpFile(Box<super::dump::DumpFileError>),
    /// The blocks to start with.
    #[error(transparent)]
    ChainFile(#[from] Box<super::offline::chain_file::ChainFileError>),
    /// The upstream network to fork.
    #[error("the chain cannot fork {host}: {reason}")]
    Fork {
        /// Its scheme and host.
        host: String,
        /// The reason.
        reason: String,
    },
    /// The file with the facts of a fork.
    #[error("the fork cannot begin with `{}`: {reason}", path.display())]
    ForkFacts {
        /// The file.
        path: PathBuf,
        /// The reason.
        reason: String,
    },
    /// Another write has ended this start's claim on the new chain, before a fork or a dump changed it.
    #[error("another member or a client has written to the new chain")]
    Taken,
    /// The backup to start with.
    #[error(transparent)]
    Restore(#[from] Box<super::offline::restore::RestoreError>),
    /// A backup can only be restored to directories.
    #[error("a cluster in memory cannot start from a backup: leave `--ephemeral` out")]
    RestoreNeedsFolders,
    /// The program ended while it restored a backup.
    #[error(
        "the backup in `{}` was not restored completely: restore it again, or remove the directory to begin a new chain",
        .0.display()
    )]
    HalfRestored(PathBuf),
    /// A socket cannot be bound. The message begins with the OS error, which test harnesses match.
    #[error(
        "{source}: {member} cannot listen for {purpose} on {address}; stop the program that uses it, or {advice}"
    )]
    Listen {
        /// The member.
        member: String,
        /// "clients" or "peers".
        purpose: &'static str,
        /// The address.
        address: SocketAddr,
        /// The reason.
        source: io::Error,
        /// The remedy.
        advice: &'static str,
    },
    /// Every member of the config runs already or its ports are taken.
    #[error(
        "no member of {config} is free to start here: {reasons}; stop one, or name one with `--node`"
    )]
    NoFreeSlot {
        /// The config's name.
        config: String,
        /// Each member with the reason.
        reasons: String,
    },
    /// The local member is ambiguous.
    #[error(
        "the members of {config} are on several machines; choose the local one with `--node NAME` ({names})"
    )]
    SlotUnknown {
        /// The config's name.
        config: String,
        /// The members.
        names: String,
    },
    /// One process cannot run members of several machines.
    #[error(
        "the members of {config} are on several machines; start each there with `praline node --node NAME`"
    )]
    NotOneMachine {
        /// The config's name.
        config: String,
    },
    /// No member has the name.
    #[error("{config} has no member `{name}`; its members are {names}")]
    UnknownMember {
        /// The config's name.
        config: String,
        /// The name.
        name: String,
        /// The members.
        names: String,
    },
    /// Another process has locked this directory.
    #[error(
        "the data directory `{}` is in use by another praline; stop that one or choose another directory with `--data-dir`",
        .0.display()
    )]
    DataInUse(PathBuf),
    /// The directory belongs to a cluster with another chain spec, other members or other keys.
    #[error(
        "the data in `{}` belongs to another cluster (its id is {found}, that of {config} is {expected}); use the config \
         it was made with. {}",
        path.display(), other_ways(path)
    )]
    OtherCluster {
        /// The directory.
        path: PathBuf,
        /// The config's name.
        config: String,
        /// The id that the config gives, shortened.
        expected: String,
        /// The id that the directory names, shortened.
        found: String,
    },
    /// A restored directory does not fit those of the cluster.
    #[error(
        "`{0}` was restored with other rules, accounts or members than the chain in `{1}` began with: remove `{0}` and \
         start again, and its member gets everything from the others",
        restored.display(), joined.display()
    )]
    OtherBackup {
        /// The restored directory.
        restored: PathBuf,
        /// A directory of the cluster.
        joined: PathBuf,
    },
    /// The directory is a copy of another member's.
    #[error(
        "`{}` is a copy of the directory of {member}, with votes that this node never gave: remove it and start the node \
         again, and it gets everything from the other members",
        path.display()
    )]
    CopiedFolder {
        /// The directory.
        path: PathBuf,
        /// The name of the other member.
        member: String,
    },
    /// The chain in the directory differs from the config.
    #[error(
        "the chain in `{}` was made with {what} {made}, and {config} asks for {asked}. To continue \
         that chain, use the config, flags and variables that it was made with. {}",
        path.display(), other_ways(path)
    )]
    OtherChain {
        /// The directory.
        path: PathBuf,
        /// The config's name.
        config: String,
        /// "chain id", …
        what: &'static str,
        /// The value of the chain.
        made: String,
        /// The value of the config.
        asked: String,
    },
    /// A fork's dump would show zeros for the values that it lacks.
    #[error(
        "the dump is of a fork of block {0}, and holds only the values that this fork has read. \
         Add `--fork-url` to read the others, `--fork-offline` to open it at that block alone, or \
         `--drop-fork` to continue it as a plain chain, in which the others are zero"
    )]
    DumpNeedsProvider(u64),
    /// `--drop-fork` can have no effect, for this reason.
    #[error("`--drop-fork` makes a plain chain of a fork's dump, but {0}")]
    DropFork(&'static str),
    /// The config describes a stored named chain differently.
    #[error(
        "the chain `{name}` was made with {what} {made}, and {config} asks for {asked}. To \
         continue that chain, use the earlier value. To start over, start without that chain, run \
         `praline chain delete {name}`, and start again"
    )]
    OtherNamedChain {
        /// The chain's name.
        name: String,
        /// The config's name.
        config: String,
        /// "the network", …
        what: &'static str,
        /// The chain's value.
        made: String,
        /// The config's value.
        asked: String,
    },
    /// The next start would lack something that the user expects the state file to keep.
    #[error(
        "the dump `{}` cannot keep {lost}, but a data directory can. Use `--data-dir DIR` \
         instead{}",
        path.display(), moving_from(path)
    )]
    LostByState {
        /// The file.
        path: PathBuf,
        /// What it cannot keep.
        lost: &'static str,
    },
    /// The chain in the directory has another number of members.
    #[error(
        "the chain in `{}` keeps the nodes that it was made with: {remedy}. {}",
        path.display(), other_ways_in(path)
    )]
    OtherCount {
        /// The directory.
        path: PathBuf,
        /// The flag for the chain in the directory.
        remedy: String,
    },
    /// The directory belongs to a member with another key.
    #[error(
        "the data in `{}` belongs to a member with the key {known}, and {config} gives this node the key {given}: use the \
         config that the directory was made with. {}",
        path.display(), other_ways(path)
    )]
    OtherKey {
        /// The directory.
        path: PathBuf,
        /// The config's name.
        config: String,
        /// The key in the directory.
        known: PublicKey,
        /// The key in the config.
        given: PublicKey,
    },
    /// Directories of two clusters under one root.
    #[error(
        "`{}` and `{}` hold members of two clusters, which were started separately: remove the one whose chain is not \
         needed, or give each cluster its own `--data-dir`",
        .0.display(), .1.display()
    )]
    TwoClusters(PathBuf, PathBuf),
    /// A newer program created the directory. Nothing was changed.
    #[error(
        "the data in `{}` is from a newer version of praline: its format is {found}, and this version reads up to {known}. Start \
         the newer version, or choose another `--data-dir`",
        folder.display()
    )]
    Newer {
        /// The directory.
        folder: PathBuf,
        /// Its format.
        found: u32,
        /// The newest format known here.
        known: u32,
    },
    /// A damaged file.
    #[error("the file `{}` is damaged: {reason}; remove it, or choose another `--data-dir`", path.display())]
    Identity {
        /// The file.
        path: PathBuf,
        /// The reason.
        reason: String,
    },
    /// A file or directory.
    #[error("cannot {action} `{}`: {source}", path.display())]
    Io {
        /// "create", "write", …
        action: &'static str,
        /// The file or directory.
        path: PathBuf,
        /// The reason.
        source: io::Error,
    },
    /// The OS random number generator failed.
    #[error("the system gives no random bytes: {0}")]
    Randomness(getrandom::Error),
    /// A thread cannot be spawned.
    #[error("cannot start threads for the consensus: {0}")]
    Threads(io::Error),
    /// Signals cannot be caught.
    #[error("signals cannot be caught: {0}")]
    Signals(io::Error),
    /// A member could not be started.
    #[error("{member} cannot start: {source}")]
    Start {
        /// The member.
        member: String,
        /// The reason.
        source: Box<dyn std::error::Error + Send + Sync>,
    },
    /// A member stopped by itself.
    #[error("{member} has stopped: {reason}")]
    Stopped {
        /// The member.
        member: String,
        /// The reason.
        reason: String,
    },
}

/// Says how to start a new chain although a member's directory holds another one.
fn other_ways(member_dir: &Path) -> String {
    match member_dir.parent() {
        Some(root) if !root.as_os_str().is_empty() => other_ways_in(root),
        // The stored chain is described by a key of the config, which has no directory to delete.
        _ => "For a new chain, write a new config with `praline init`".to_owned(),
    }
}

fn moving_from(dump: &Path) -> String {
    if !dump.exists() {
        return String::new();
    }
    let dump = dump.display();
    format!(", and add `--load-state {dump}` at the first start to bring your chain along")
}

/// Names only the nodes' own directories, because `root` may hold the user's files, too.
fn other_ways_in(root: &Path) -> String {
    format!(
        "To start over, stop the nodes and delete their directories in `{}`. To keep both chains, \
         choose another `--data-dir`",
        root.display()
    )
}

impl NodeError {
    pub(crate) fn io(
        action: &'static str,
        path: impl Into<PathBuf>,
    ) -> impl FnOnce(io::Error) -> Self {
        let path = path.into();
        move |source| Self::Io {
            action,
            path,
            source,
        }
    }
}
