//! Runs members as this process: the banner, signals, and the exit.

use super::gateway::OwnGateway;
use crate::{
    config::{Config, create_private},
    node::{
        Event, Instance, Members, Mnemonic, NodeError, Nodes,
        assemble::Member,
        dir::data_dir::DataRoot,
        dir::user_file::{append_to_stream, is_stream},
        reports,
        signals::{ANSWER_LIMIT, STOP_LIMIT, Signals},
        start, temporary_root,
    },
    telemetry::{Banner, DataPlace, Printer, account_keys, config_out},
};
use praline_consensus::BACKUP_SUPERSEDED;
use std::{
    fs,
    io::Write as _,
    path::{Path, PathBuf},
    time::Duration,
};

/// The exit code that a shell shows after SIGKILL.
const EXIT_KILLED: i32 = 128 + 9;
/// The timeout for flushing the output before an exit or a restart.
const FLUSH_LIMIT: Duration = Duration::from_secs(1);

/// Where a cluster in one process stores its data.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum StorageMode {
    /// In memory.
    Memory,
    /// In a temporary directory, which is removed at exit.
    Temporary,
    /// In a permanent directory.
    Folder(PathBuf),
}

/// A whole cluster in one process.
pub(super) struct ClusterRun {
    pub(super) config: Config,
    pub(super) mnemonic: Mnemonic,
    pub(super) storage: StorageMode,
    /// The file that describes a detached instance.
    pub(super) instance: Option<PathBuf>,
    /// Whether the end of standard input stops it, as SIGTERM does.
    pub(super) exit_with_stdin: bool,
    /// A backup to start with.
    pub(super) restore: Option<PathBuf>,
    pub(super) gateway: Option<OwnGateway>,
}

/// One member as a process.
pub(crate) struct MemberRun {
    pub(crate) config: Config,
    pub(crate) mnemonic: Mnemonic,
    /// The parent of the members' directories.
    pub(crate) data_root: PathBuf,
    /// Which member; `None`: the first free one.
    pub(crate) node: Option<String>,
    /// Whether the process has other work, which a kill of the member must not end.
    pub(crate) outlives_kill: bool,
    pub(crate) exit_with_stdin: bool,
}

/// Runs all members until a signal arrives.
pub(super) async fn run_cluster(mut run: ClusterRun, printer: &Printer) -> Result<(), NodeError> {
    // A recovery is safe to interrupt, so signals still end the process at once.
    let root = match run.storage {
        StorageMode::Memory => DataRoot::Memory,
        StorageMode::Folder(path) => DataRoot::Kept(path),
        StorageMode::Temporary => temporary_root(&run.config.files, printer).await?,
    };
    let mut signals = Signals::catch(run.exit_with_stdin)?;
    let place = match &root {
        DataRoot::Memory => DataPlace::Memory,
        DataRoot::Kept(path) => DataPlace::Kept(path.clone()),
        DataRoot::Temporary(root) => DataPlace::Temporary(root.path().to_owned()),
        DataRoot::BesideState(dir) => DataPlace::BesideState(dir.path().to_owned()),
    };
    let members = Members::All {
        root,
        restore: run.restore,
    };
    run.config.gateway = run.gateway.as_ref().map(OwnGateway::address);
    let nodes = start_or_exit(
        run.config,
        members,
        run.mnemonic,
        Some(&place),
        printer,
        &mut signals,
    )
    .await?;
    if let Some(gateway) = run.gateway {
        gateway.serve(&nodes.rows).await?;
    }
    serve(
        nodes,
        &place,
        run.instance.as_deref(),
        false,
        printer,
        &mut signals,
    )
    .await
}

/// Runs one member until a signal arrives.
pub(crate) async fn run_member(run: MemberRun, printer: &Printer) -> Result<(), NodeError> {
    let mut signals = Signals::catch(run.exit_with_stdin)?;
    let members = Members::One {
        root: run.data_root.clone(),
        name: run.node,
    };
    let running = async {
        let nodes = start_or_exit(
            run.config,
            members,
            run.mnemonic,
            None,
            printer,
            &mut signals,
        )
        .await?;
        let dir = nodes.rows.first().map(|row| run.data_root.join(&row.name));
        let place = dir.map_or(DataPlace::Memory, DataPlace::Kept);
        serve(
            nodes,
            &place,
            None,
            run.outlives_kill,
            printer,
            &mut signals,
        )
        .await
    };
    match running.await {
        Err(NodeError::Stopped { reason, .. }) if reason == BACKUP_SUPERSEDED => {
            Err(start_again(printer))
        }
        ended => ended,
    }
}

/// Starts the members. A signal during startup ends the process, without a dump of the unfinished chain.
async fn start_or_exit(
    config: Config,
    members: Members,
    mnemonic: Mnemonic,
    place: Option<&DataPlace>,
    printer: &Printer,
    signals: &mut Signals,
) -> Result<Nodes, NodeError> {
    reports::prepare_all(&config.measures)?;
    let mut starting = Box::pin(start(config, members, mnemonic, printer));
    tokio::select! {
        started = &mut starting => started,
        () = signals.next() => {
            if let Some(DataPlace::Temporary(root) | DataPlace::BesideState(root)) = place {
                // No client has been served. The next start removes any leftovers.
                let _ = fs::remove_dir_all(root);
            }
            printer.flush(FLUSH_LIMIT);
            std::process::exit(0);
        }
    }
}

/// Announces the members, waits for a signal or until none of them runs, and stops them.
async fn serve(
    mut nodes: Nodes,
    place: &DataPlace,
    instance: Option<&Path>,
    outlives_kill: bool,
    printer: &Printer,
    signals: &mut Signals,
) -> Result<(), NodeError> {
    write_files(&nodes, printer)?;
    let urls: Vec<_> = nodes
        .rows
        .iter()
        .map(|row| format!("http://{}", row.rpc))
        .collect();
    let _announced = super::health::announce(urls.clone(), printer);
    let chain = nodes.chain();
    let fork = chain.as_ref().and_then(|chain| chain.fork().cloned());
    let chain_id = chain.as_ref().map(|chain| chain.settings().chain_id);
    let continued = chain.filter(|_| nodes.continues);
    Banner {
        config: nodes.config(),
        own_keys: &nodes.config().own_keys,
        nodes: &nodes.rows,
        data: place,
        fork: fork.map(|fork| (fork, nodes.upstream_host())),
        chain_id: chain_id.unwrap_or(nodes.config().chain.chain_id),
        continues_at: continued.map(|chain| chain.head().header.number),
    }
    .print(&nodes.configured_chains(), printer);
    if let Some(chain) = nodes.chain()
        && nodes.config().keeps_wallets()
    {
        let head = chain.head().header.number;
        printer.text(format!(
            "Keeping wallets working: the chain is at block {head}"
        ));
    }
    nodes.watch();
    let hold = |path| Instance::hold(path, urls).map_err(NodeError::io("write", path));
    let _held = instance.map(hold).transpose()?;
    signals.end_start();
    signals.echo_marks(nodes.following.clone(), printer.clone());
    let result = loop {
        let event = tokio::select! {
            () = signals.next() => break Ok(()),
            event = nodes.run() => event,
        };
        let is_last = nodes.members().is_empty();
        match event {
            Event::Killed if outlives_kill => printer.text(
                "The native node was killed, and the tabs carry on. To start it again, restart this command.",
            ),
            Event::Killed if is_last => std::process::exit(EXIT_KILLED),
            Event::Failed(error) if is_last || place.is_removed() => break Err(error),
            Event::Failed(error) => printer.error(&error.to_string()),
            Event::Killed | Event::Restarted => {}
        }
    };
    let members = nodes.members().iter();
    let measured: Vec<_> = members.filter_map(Member::reports).collect();
    signals.finish(ANSWER_LIMIT, nodes.finish_calls()).await;
    let reported = tokio::select! {
        biased;
        written = reports::write_all(&measured, &nodes.config().measures, printer) => written,
        () = signals.next() => Ok(()),
    };
    drop(measured);
    // A dump may take long, so another signal cancels it.
    let dumped = nodes.dump(signals.next()).await;
    signals.finish(STOP_LIMIT, nodes.stop()).await;
    result.and(dumped).and(reported)
}

/// Writes the files that scripts read. They are written in place, because a script may hold one
/// open or pass a pipe, and each start writes them anew.
fn write_files(nodes: &Nodes, printer: &Printer) -> Result<(), NodeError> {
    let config = nodes.config();
    let accounts = config.files.config_out.as_ref();
    let keys = config.files.account_keys.as_ref();
    let wanted = [
        accounts.map(|path| (path, config_out(config, &nodes.rows))),
        keys.map(|path| (path, account_keys(config))),
    ];
    for (path, json) in wanted.into_iter().flatten() {
        if is_stream(path) {
            append_to_stream(path, json.to_string().as_bytes())
                .map_err(NodeError::io("write", path))?;
            continue;
        }
        create_private(path)
            .or_else(|error| {
                // Only its owner can make a file private, and a mounted file often has another one.
                let file = fs::File::options().write(true).truncate(true).open(path);
                file.map_err(|_| error).inspect(|_| {
                    printer.warning(&format!(
                        "`{}` holds private keys, and other users can read it",
                        path.display()
                    ));
                })
            })
            .and_then(|mut file| file.write_all(json.to_string().as_bytes()))
            .map_err(NodeError::io("write", path))?;
    }
    Ok(())
}

/// Replaces this process with a new start of the program. The call returns only on failure.
fn start_again(printer: &Printer) -> NodeError {
    printer.text(
        "A cluster is already running: discarding the restored backup and syncing from the other members",
    );
    printer.flush(FLUSH_LIMIT);
    let program = match std::env::current_exe() {
        Ok(program) => program,
        Err(error) => return NodeError::io("find", "praline")(error),
    };
    let mut command = std::process::Command::new(&program);
    command.args(std::env::args_os().skip(1));
    #[cfg(unix)]
    let error = std::os::unix::process::CommandExt::exec(&mut command);
    #[cfg(not(unix))]
    let error = std::io::Error::other(BACKUP_SUPERSEDED);
    NodeError::io("start", program)(error)
}
