//! `praline` and `praline node`: choose the config and the data directory, then run.

use super::{
    CliError,
    flags::{NodeFlags, RunFlags},
    foreground::{ClusterRun, MemberRun, StorageMode, run_cluster, run_member},
    gateway::OwnGateway,
    instances, like, project,
};
use crate::{
    config::{Config, Settings},
    node::{self, INSTANCE_VARIABLE, Mnemonic, dir::generated::generate_members},
    telemetry::Printer,
};
use std::{
    future::Future,
    path::{Path, PathBuf},
};

/// The port of anvil and ganache.
pub(super) const DEFAULT_PORT: u16 = 8545;
/// The largest number of threads.
const THREADS_MAX: usize = 1024;
/// The data directory of `praline node`, beside the config.
const DEFAULT_DATA_DIR: &str = ".praline";

/// `praline`: a whole cluster in this process, with its checked config.
pub(super) struct Cluster {
    flags: RunFlags,
    pub(super) config: Config,
    storage: StorageMode,
    mnemonic: Mnemonic,
}

impl Cluster {
    pub(super) fn new(flags: RunFlags, settings: &Settings) -> Result<Self, CliError> {
        let path = flags.config.path.as_deref();
        // anvil, ganache and Hardhat are single nodes, so `--like` implies one node.
        let stands_in = path.is_none() && settings.get("server.like").is_some();
        let mut settings = settings.clone();
        if stands_in {
            like::add_defaults_of_new_chain(&mut settings, flags.restore.is_some())?;
        }
        let settings = &settings;
        let asked = flags.nodes.map(usize::from).or(stands_in.then_some(1));
        let mut config = match (asked, path) {
            (None, path) => Config::find(path, settings)?,
            (Some(_), Some(path)) => Config::load(path, settings)?,
            (Some(_), None) => Config::parse("", None, settings)?,
        };
        let nodes = match (asked, path) {
            // The config names the members.
            (None, Some(_)) => None,
            _ => node::generated_count(config.storage.data_dir.as_deref(), asked)?,
        };
        if let Some(nodes) = nodes {
            generate_members(&mut config, nodes)?;
        }
        if let Some(port) = flags.port.or(nodes.map(|_| DEFAULT_PORT)) {
            config.listen_from(port)?;
        }
        project::complete(&mut config, settings)?;
        let storage = match config.storage.data_dir.clone() {
            Some(dir) => StorageMode::Folder(dir),
            None if config.storage.ephemeral => StorageMode::Memory,
            None => StorageMode::Temporary,
        };
        Ok(Self {
            flags,
            mnemonic: Mnemonic::of(&config, settings),
            config,
            storage,
        })
    }

    /// Refuses flags that describe a fork if there is nothing to fork, and no stored chain that may be one.
    fn check_fork_source(&self) -> Result<(), CliError> {
        let (fork, files) = (&self.config.fork, &self.config.files);
        let stored = [&files.fork_facts, &files.state, &files.load_state];
        let entries = self
            .config
            .storage
            .data_dir
            .as_ref()
            .and_then(|dir| dir.read_dir().ok());
        let has_source = !fork.urls.is_empty()
            || self.flags.restore.is_some()
            || stored.into_iter().flatten().any(|path| path.exists())
            || entries.is_some_and(|mut entries| entries.next().is_some());
        let no_url = "there is no network to fork; add `--fork-url`";
        let (flag, reason) = match (&files.fork_facts, fork.offline) {
            _ if has_source => return Ok(()),
            // The start reports the missing file.
            (Some(_), true) => return Ok(()),
            (None, true) => (
                "--fork-offline",
                "it needs a fork's dump or `--fork-facts FILE`; a run without `--fork-offline` writes that file",
            ),
            (Some(_), false) => (
                "--fork-facts",
                "the file does not exist; add `--fork-url` to create it",
            ),
            _ if fork.target.block.is_some() => ("--fork-block-number", no_url),
            _ if fork.target.transaction.is_some() => ("--fork-transaction-hash", no_url),
            _ => return Ok(()),
        };
        Err(CliError::Flag {
            flag,
            reason: reason.to_owned(),
        })
    }

    pub(super) fn run(self, printer: &Printer) -> Result<(), CliError> {
        self.check_fork_source()?;
        for message in self.flags.compat.warnings() {
            printer.warning(&message);
        }
        let threads = self.config.process.threads;
        let gateway = self
            .flags
            .gateway
            .map(|port| OwnGateway::bind(&self.config, port));
        let run = ClusterRun {
            gateway: gateway.transpose()?,
            config: self.config,
            mnemonic: self.mnemonic,
            storage: self.storage,
            instance: std::env::var_os(INSTANCE_VARIABLE).map(PathBuf::from),
            restore: self.flags.restore,
            // A background program must outlive its parent.
            exit_with_stdin: self.flags.embedding.exit_with_stdin && !instances::is_instance(),
        };
        block_on_threads(threads, run_cluster(run, printer))
    }
}

/// `praline node`: one member, with its checked config.
pub(super) struct Member {
    flags: NodeFlags,
    pub(super) config: Config,
    mnemonic: Mnemonic,
}

impl Member {
    pub(super) fn new(flags: NodeFlags, settings: &Settings) -> Result<Self, CliError> {
        let mut config = Config::find(flags.config.path.as_deref(), settings)?;
        project::complete(&mut config, settings)?;
        let mnemonic = Mnemonic::of(&config, settings);
        Ok(Self {
            flags,
            config,
            mnemonic,
        })
    }

    pub(super) fn run(self, printer: &Printer) -> Result<(), CliError> {
        let Self {
            flags,
            config,
            mnemonic,
        } = self;
        let threads = config.process.threads;
        let run = MemberRun {
            outlives_kill: false,
            mnemonic,
            data_root: data_root(&config),
            config,
            node: flags.node,
            exit_with_stdin: flags.embedding.exit_with_stdin,
        };
        block_on_threads(threads, run_member(run, printer))
    }
}

/// Returns the data directory of `praline node`.
pub(super) fn data_root(config: &Config) -> PathBuf {
    let beside = || {
        let file = config.file.as_deref().and_then(Path::parent);
        file.unwrap_or(Path::new("")).join(DEFAULT_DATA_DIR)
    };
    config.storage.data_dir.clone().unwrap_or_else(beside)
}

/// Runs a future on a new runtime. Remaining tasks are aborted at the end.
pub(super) fn block_on<E>(future: impl Future<Output = Result<(), E>>) -> Result<(), CliError>
where
    CliError: From<E>,
{
    block_on_threads(None, future)
}

pub(super) fn block_on_threads<E>(
    threads: Option<usize>,
    future: impl Future<Output = Result<(), E>>,
) -> Result<(), CliError>
where
    CliError: From<E>,
{
    // Each connection needs a file handle, and the usual limit of 1024 is too low. A failure to raise it is
    // not fatal.
    let _ = rlimit::increase_nofile_limit(u64::MAX);
    let cores = std::thread::available_parallelism().map_or(2, usize::from);
    let threads = match threads {
        // There are more threads than cores, so that a sync or a short EVM run delays no other request.
        None => cores.max(2) * 2,
        Some(0) => cores,
        Some(threads) => threads.min(THREADS_MAX),
    };
    let runtime = crate::node::engine::common_runtime(threads).map_err(CliError::Runtime)?;
    let result = runtime.block_on(future);
    runtime.shutdown_background();
    Ok(result?)
}
