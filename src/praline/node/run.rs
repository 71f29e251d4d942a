//! Runs all members of a config in this process, or one of them.

use super::{
    Instance, NodeError, Output,
    assemble::{self, Member, Process},
    chain_file::import_file,
    clock,
    data_dir::{DataLocation, DataRoot, TemporaryRoot},
    dump_file::{DumpFiles, FirstDump},
    engine::{EngineThread, run_long},
    first_rules::{adopt_from_sibling, forget_unjoined, refuse_other_backup},
    forking,
    generated::store_keys,
    identity,
    listeners::{Listeners, PortChoice},
    load_mark::LoadMark,
    restart::{self, Restarter},
    restore::restore_new,
    resume::{self, Changes, resume, resume_without_digest},
    running::wait,
    signals::Signals,
    slot,
};
use crate::{
    config::{ClusterConfig, create_private},
    telemetry::{Banner, DataPlace, NodeRow, Printer, account_keys, config_out},
};
use praline_consensus::{BACKUP_SUPERSEDED, ClusterId};
use praline_net::LocalPeers;
use praline_replica::api::Backend as _;
use praline_types::{MemberId, task::set_blocking_runner};
use std::{
    fs,
    io::Write as _,
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

/// The place of the data of a cluster in one process.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StorageMode {
    /// In memory.
    Memory,
    /// In a temporary folder, which is removed at exit.
    Temporary,
    /// In a permanent folder.
    Folder(PathBuf),
}

/// A whole cluster in one process.
#[derive(Debug)]
pub struct RunCluster {
    /// The cluster.
    pub config: ClusterConfig,
    /// The place of the data.
    pub storage: StorageMode,
    /// The file that describes a detached program.
    pub instance: Option<PathBuf>,
    /// Whether the end of standard input stops it, as SIGTERM does.
    pub exit_with_stdin: bool,
    /// A backup to start with.
    pub restore: Option<PathBuf>,
}

/// One member as a process.
#[derive(Debug)]
pub struct RunMember {
    /// The cluster.
    pub config: ClusterConfig,
    /// The folder of folders.
    pub data_root: PathBuf,
    /// Which member; `None`: the first free one.
    pub node: Option<String>,
    /// Whether the end of standard input stops it, as SIGTERM does.
    pub exit_with_stdin: bool,
}

/// Runs all members until a signal arrives.
pub async fn run_cluster(run: RunCluster, printer: &Printer) -> Result<(), NodeError> {
    let mut signals = Signals::catch(run.exit_with_stdin)?;
    let RunCluster {
        mut config,
        storage,
        instance,
        exit_with_stdin: _,
        restore,
    } = run;
    if !config.is_on_one_machine() {
        return Err(NodeError::NotOneMachine {
            config: config.name(),
        });
    }
    let root = match storage {
        StorageMode::Memory => DataRoot::Memory,
        StorageMode::Temporary => DataRoot::Temporary(TemporaryRoot::create()?),
        StorageMode::Folder(path) => DataRoot::Kept(path),
    };
    let mut opened = Vec::with_capacity(config.members.len());
    for index in 0..config.members.len() {
        let data = root.member(&config.members[index].member.name)?;
        forget_unjoined(&data)?;
        let listeners = Listeners::bind(&config, &config.members[index], PortChoice::Flag)?;
        listeners.settle(&mut config, index);
        opened.push((config.members[index].id, data, listeners));
    }
    if let Some(file) = &restore {
        restore_into(
            file,
            &mut config,
            opened.iter().map(|(_, data, _)| data),
            printer,
        )
        .await?;
    }
    let places = || opened.iter().map(|(_, data, _)| data);
    let kept = kept_genesis_time(places())?;
    config.settle_genesis_time(kept.unwrap_or_else(clock::now_seconds));
    let cluster = common_cluster(places())?;
    refuse_other_backup(places())?;
    let mut changes = resume_first(&mut config, places(), resume)?;
    if changes.is_none() {
        changes = resume_first(&mut config, places(), resume_without_digest)?;
    }
    let place = place_of(&root);
    run_opened(
        (config, changes),
        opened,
        Run {
            cluster,
            root: Some(&root),
            place: &place,
            instance: instance.as_deref(),
        },
        printer,
        &mut signals,
    )
    .await
}

/// Restores a backup into the folders of a new cluster.
async fn restore_into(
    file: &Path,
    config: &mut ClusterConfig,
    places: impl Iterator<Item = &DataLocation>,
    printer: &Printer,
) -> Result<(), NodeError> {
    let folders = places.map(|place| match place {
        DataLocation::Memory => Err(NodeError::RestoreNeedsFolders),
        DataLocation::Disk(folder) => Ok(folder),
    });
    let folders: Vec<_> = folders.collect::<Result<_, _>>()?;
    let restored = restore_new(file, config, &folders, printer).await;
    Ok(restored.map_err(Box::new)?)
}

/// Runs one member until a signal arrives.
pub async fn run_member(run: RunMember, printer: &Printer) -> Result<(), NodeError> {
    let mut signals = Signals::catch(run.exit_with_stdin)?;
    let RunMember {
        mut config,
        data_root,
        node,
        exit_with_stdin: _,
    } = run;
    let slot = slot::take(&config, &data_root, node.as_deref())?;
    forget_unjoined(&slot.data)?;
    let kept = kept_genesis_time([&slot.data])?;
    if let Some(seconds) = kept {
        // The folder may belong to a cluster in one process, with a genesis time of its own.
        config.settle_genesis_time(seconds);
    }
    let mut changes = resume_first(&mut config, [&slot.data], resume)?;
    if changes.is_none() && !adopt_from_sibling(&mut config, &data_root) {
        changes = resume_first(&mut config, [&slot.data], resume_without_digest)?;
    }
    let place = slot
        .data
        .path()
        .map_or(DataPlace::Memory, |path| DataPlace::Kept(path.to_owned()));
    let opened = vec![(slot.member, slot.data, slot.listeners)];
    let ended = run_opened(
        (config, changes),
        opened,
        Run {
            cluster: None,
            root: None,
            place: &place,
            instance: None,
        },
        printer,
        &mut signals,
    )
    .await;
    match ended {
        Err(NodeError::Stopped { reason, .. }) if reason == BACKUP_SUPERSEDED => {
            Err(start_again(printer))
        }
        ended => ended,
    }
}

/// Replaces this process with a new start of the program. The call returns only on failure.
fn start_again(printer: &Printer) -> NodeError {
    printer.text(
        "A cluster runs already: leaving the restored backup and syncing from the other members",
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

/// Returns the genesis time that one of the folders holds.
fn kept_genesis_time<'a>(
    places: impl IntoIterator<Item = &'a DataLocation>,
) -> Result<Option<u64>, NodeError> {
    for place in places {
        if let DataLocation::Disk(dir) = place
            && let Some(seconds) = dir.genesis_time()?
        {
            return Ok(Some(seconds));
        }
    }
    Ok(None)
}

/// Gives the config the rules of the chain that one of the folders holds.
fn resume_first<'a>(
    config: &mut ClusterConfig,
    places: impl IntoIterator<Item = &'a DataLocation>,
    resume: fn(&mut ClusterConfig, &Path) -> Result<Option<Changes>, NodeError>,
) -> Result<Option<Changes>, NodeError> {
    let folders: Vec<&Path> = places.into_iter().filter_map(DataLocation::path).collect();
    for folder in &folders {
        if let Some(mut changes) = resume(config, folder)? {
            changes.folders = folders.iter().map(PathBuf::from).collect();
            return Ok(Some(changes));
        }
    }
    Ok(None)
}

/// Returns the id of the cluster that all folders belong to, or a new one; `None` if the folders have lost their records
/// of it. Then the stored chains have the id.
fn common_cluster<'a>(
    places: impl IntoIterator<Item = &'a DataLocation>,
) -> Result<Option<ClusterId>, NodeError> {
    let mut first: Option<(ClusterId, &Path)> = None;
    let mut is_used = false;
    for place in places {
        if let DataLocation::Disk(dir) = place {
            is_used |= dir.is_used();
        }
        if let DataLocation::Disk(dir) = place
            && let Some(cluster) = dir.identity()?.and_then(|it| it.cluster_id)
        {
            match first {
                Some((known, other)) if known != cluster => {
                    return Err(NodeError::TwoClusters(
                        other.to_owned(),
                        dir.path().to_owned(),
                    ));
                }
                _ => first = Some((cluster, dir.path())),
            }
        }
    }
    match first {
        Some((cluster, _)) => Ok(Some(cluster)),
        None if is_used => Ok(None),
        None => identity::draw().map(Some),
    }
}

fn place_of(root: &DataRoot) -> DataPlace {
    match root {
        DataRoot::Memory => DataPlace::Memory,
        DataRoot::Kept(path) => DataPlace::Kept(path.clone()),
        DataRoot::Temporary(root) => DataPlace::Temporary(root.path().to_owned()),
    }
}

/// The time limit for the last lines before a new start.
const FLUSH_LIMIT: Duration = Duration::from_secs(1);
/// The time of a usual start. A longer one says what it waits for.
const SILENT_START: Duration = Duration::from_secs(5);

/// The settings of one run.
#[derive(Clone, Copy)]
struct Run<'a> {
    /// The cluster's id, if this process runs all members and it is known.
    cluster: Option<ClusterId>,
    /// The folder for their data.
    root: Option<&'a DataRoot>,
    place: &'a DataPlace,
    instance: Option<&'a Path>,
}

async fn run_opened(
    (config, changes): (ClusterConfig, Option<Changes>),
    opened: Vec<(MemberId, DataLocation, Listeners)>,
    run: Run<'_>,
    printer: &Printer,
    signals: &mut Signals,
) -> Result<(), NodeError> {
    for sentence in config.warnings() {
        printer.warning(&sentence);
    }
    let dumps = dump_files(&config, &opened);
    let dump = tokio::select! {
        dump = read_dump(&dumps, &opened, run, printer) => dump?,
        // No member runs yet.
        () = signals.next() => return Ok(()),
    };
    let own = opened.iter().filter_map(|(id, ..)| config.member(*id));
    let keys: Result<Vec<_>, _> = own.map(|member| config.secret_key(member)).collect();
    drop(keys?);
    let config = Arc::new(config);
    let has_chain = changes.is_some();
    set_blocking_runner(run_long);
    let has_peers = opened.iter().any(|(_, _, it)| it.peer.is_some());
    let engine = EngineThread::start(has_peers).map_err(NodeError::Threads)?;
    let local_peers = LocalPeers::default();
    let upstream = forking::upstream(&config.fork);
    let process = Process {
        upstream: &upstream,
        local_peers: &local_peers,
        engine: engine.handle(),
        printer,
        output: Output::new(&config.display, printer),
    };
    let (rows, mut members) = start_members(&config, opened, run.cluster, process).await?;
    let sources = ((changes, run), (&dumps, dump));
    fill_first(&config, &members, sources, printer, signals).await?;
    let (restart, requests) = restart::requests();
    let restarter = run.root.map(|root| Restarter {
        config: &config,
        root,
        cluster: run.cluster,
        process,
        restart: &restart,
    });
    for member in &mut members {
        if restarter.is_some() {
            member.set_restart(restart.clone());
        }
        member.serve().await?;
    }
    write_files(&config, &rows)?;
    print_banner(
        (&config, &rows, run.place),
        (&members, has_chain),
        upstream.host(),
        printer,
    );
    for member in &members {
        // The user sees all members of this process.
        let printer = run.root.is_none().then(|| printer.clone());
        tokio::spawn(member.watch_cluster(&config, printer));
    }
    let urls = rows.iter().map(|row| format!("http://{}", row.rpc));
    let instance = run
        .instance
        .map(|path| Instance::hold(path, urls.collect()).map_err(NodeError::io("write", path)));
    let _held = instance.transpose()?;
    wait(
        members,
        (restarter, requests),
        (&dumps, run.place),
        printer,
        signals,
    )
    .await
}

fn dump_files(config: &ClusterConfig, opened: &[(MemberId, DataLocation, Listeners)]) -> DumpFiles {
    let folder = opened.first().and_then(|(_, data, _)| data.path());
    DumpFiles::from(&config.files).recorded_in(folder)
}

/// Checks the files of dumps, and reads the one to load if no data folder has a chain that would continue.
async fn read_dump(
    dumps: &DumpFiles,
    opened: &[(MemberId, DataLocation, Listeners)],
    run: Run<'_>,
    printer: &Printer,
) -> Result<FirstDump, NodeError> {
    dumps.check()?;
    if opened.iter().any(|(_, data, _)| data.is_used()) {
        return Ok(None);
    }
    let dump = dumps.read().await;
    if run.root.is_some() {
        return Ok(dump.transpose()?.map(Ok));
    }
    // A member alone may join a running cluster, which needs no dump.
    if let Some(Err(error)) = &dump {
        printer.warning(&format!(
            "{error}; looking for a running cluster, which needs no dump"
        ));
    }
    Ok(dump)
}

/// Fills the chain before the members answer clients.
async fn fill_first(
    config: &ClusterConfig,
    members: &[Member],
    (settings, dumps): ((Option<Changes>, Run<'_>), (&DumpFiles, FirstDump)),
    printer: &Printer,
    signals: &mut Signals,
) -> Result<(), NodeError> {
    let Some(first) = members.first() else {
        return Ok(());
    };
    for member in members {
        member.set_filling(true);
    }
    let run = settings.1;
    let filling = fill_chain(config, first, settings, dumps, printer);
    let watch = first.watch_start(config, printer, run.root.is_none());
    unless_stopped(filling, watch, run, printer, signals).await?;
    for member in members {
        member.set_filling(false);
    }
    Ok(())
}

/// Waits until the chain is filled. This may take long, so `watch` soon prints what the cluster waits for, and a signal ends
/// the process: what it has is on its disk, and the next start repeats an interrupted load.
async fn unless_stopped(
    filling: impl Future<Output = Result<(), NodeError>>,
    watch: impl Future<Output = NodeError>,
    run: Run<'_>,
    printer: &Printer,
    signals: &mut Signals,
) -> Result<(), NodeError> {
    let watch = async {
        tokio::time::sleep(SILENT_START).await;
        watch.await
    };
    tokio::select! {
        filled = filling => filled,
        error = watch => Err(error),
        () = signals.next() => {
            if let Some(DataRoot::Temporary(root)) = run.root {
                // The next start removes the rest.
                let _ = fs::remove_dir_all(root.path());
            }
            printer.flush(FLUSH_LIMIT);
            std::process::exit(0);
        }
    }
}

/// Prints the banner. `has_chain`: whether the data is from an earlier start.
fn print_banner(
    (config, rows, place): (&ClusterConfig, &[NodeRow], &DataPlace),
    (members, has_chain): (&[Member], bool),
    upstream: Option<String>,
    printer: &Printer,
) {
    let chain = members.first().map(|member| member.backend().local());
    let fork = chain.as_ref().and_then(|chain| chain.fork().cloned());
    Banner {
        config,
        nodes: rows,
        data: place,
        fork: fork.map(|fork| (fork, upstream)),
        continues_at: chain
            .filter(|_| has_chain)
            .map(|chain| chain.head().header.number),
    }
    .print(printer);
}

/// Applies the flags to the chain: changed settings, a fork, blocks of a file, a dump.
async fn fill_chain(
    config: &ClusterConfig,
    member: &Member,
    (changes, run): (Option<Changes>, Run<'_>),
    (dumps, dump): (&DumpFiles, FirstDump),
    printer: &Printer,
) -> Result<(), NodeError> {
    let mut mark = LoadMark::read(dumps.folder(), member.request());
    let planning = dumps.plan(member.backend(), dump, &mut mark);
    let plan = planning.await?;
    // A fork begins with the settings of a new chain.
    forking::begin(config, member.backend(), printer).await?;
    if let Some(changes) = changes {
        let applying = Box::pin(changes.apply(member.backend().clone(), printer.clone()));
        if run.root.is_some() {
            applying.await;
        } else {
            // The other members may start later.
            tokio::spawn(applying);
        }
    }
    if let Some(path) = &config.files.import_chain {
        import_file(member.backend(), path, printer)
            .await
            .map_err(Box::new)?;
    }
    let loading = dumps.load_into(member.backend(), plan, &mark, printer);
    loading.await?;
    mark.remove()
}

/// Starts the members of this process, one after the other.
async fn start_members(
    config: &Arc<ClusterConfig>,
    opened: Vec<(MemberId, DataLocation, Listeners)>,
    cluster: Option<ClusterId>,
    process: Process<'_>,
) -> Result<(Vec<NodeRow>, Vec<Member>), NodeError> {
    let mut rows = Vec::with_capacity(opened.len());
    let mut members = Vec::with_capacity(opened.len());
    for (_, data, _) in &opened {
        if let DataLocation::Disk(dir) = data
            && dir.is_restoring()
        {
            return Err(NodeError::HalfRestored(dir.path().to_owned()));
        }
    }
    for (id, data, listeners) in opened {
        if let DataLocation::Disk(dir) = &data {
            dir.end_restoration()?;
            store_keys(config, dir)?;
            if dir.identity()?.is_none() && dir.rules().is_none() {
                // A member that lost its folder begins with the chain of the others.
                resume::begin(&config.rules(), &config.chain, dir.path());
            }
            dir.claim(config, cluster)?;
        }
        let name = config
            .member(id)
            .map_or_else(String::new, |m| m.member.name.clone());
        rows.push(NodeRow {
            name,
            rpc: listeners.rpc_address,
            peer: listeners.peer_address,
        });
        let place = (data, cluster);
        members.push(assemble::start_member(config, id, place, listeners, process).await?);
    }
    Ok((rows, members))
}

/// Writes the files that scripts read.
fn write_files(config: &ClusterConfig, rows: &[NodeRow]) -> Result<(), NodeError> {
    let files = &config.files;
    let accounts = files.config_out.as_ref();
    let keys = files.account_keys.as_ref();
    let wanted = [
        accounts.map(|path| (path, config_out(config, rows))),
        keys.map(|path| (path, account_keys(config))),
    ];
    for (path, json) in wanted.into_iter().flatten() {
        create_private(path)
            .and_then(|mut file| file.write_all(json.to_string().as_bytes()))
            .map_err(NodeError::io("write", path))?;
    }
    Ok(())
}
