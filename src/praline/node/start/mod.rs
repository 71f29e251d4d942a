//! Starts the members of this process, one or all, by one path.
//!
//! ```text
//! lock dirs, bind sockets ─► survey ─► plan (pure) ─► mark ─► members ─► initialize ─► identity, settings, chains ─► serve
//! ```
//!
//! *Invariants.* A start that the plan rejects marks no directory. No client is served before the chain is initialized.
//! Signals, the banner and the end of the process are the caller's.

pub(super) mod chains;
mod dumped_fork;
mod dumped_rules;
pub(super) mod earlier_meaning;
mod exposure;
pub(super) mod fork_flags;
pub(super) mod genesis;
mod identity;
mod imitation;
mod initialize;
mod key_kinds;
mod plan;
mod policy;
pub(super) mod settings;
mod wallets;

use super::{
    DumpFiles, NodeError, Output,
    assemble::Member,
    clock,
    dir::{
        self, data_dir::DataRoot, first_start::FirstStart, generated::store_keys, survey::DirSurvey,
    },
    dump::recover_state,
    engine::{EngineThread, run_long},
    forking,
    listeners::{Listeners, PortChoice},
    nodes::{Declared, Nodes, Shared},
    offline::restore::restore_for_start,
    owner::OwnerFile,
    slot::{self, Slot},
};
use crate::{
    config::Config,
    telemetry::{NodeRow, Notice, Printer},
};
use fork_flags::ForkFlags;
pub(crate) use identity::Mnemonic;
use identity::Phrase;
pub(super) use initialize::InitialData;
use plan::{Scope, StartPlan, plan};
use praline_chain::policy::Declaration;
use praline_net::LocalPeers;
use praline_replica::api::Backend as _;
use praline_types::task::set_blocking_runner;
use settings::Changes;
use std::{net::SocketAddr, path::PathBuf, sync::Arc, time::Duration};

/// The time after which a start watches the cluster, and prints which members it waits for.
const SILENT_START: Duration = Duration::from_secs(1);

/// The members that a process runs.
#[derive(Debug)]
pub(crate) enum Members {
    /// All of them.
    All {
        /// The location of their data.
        root: DataRoot,
        /// A backup to start with.
        restore: Option<PathBuf>,
    },
    /// One, while the others have processes of their own.
    One {
        /// The parent of the members' directories.
        root: PathBuf,
        /// Its name; `None`: the first free one.
        name: Option<String>,
    },
}

impl Members {
    /// Returns the location of the data, if this process runs all members.
    fn root(&self) -> Option<&DataRoot> {
        match self {
            Self::All { root, .. } => Some(root),
            Self::One { .. } => None,
        }
    }
}

/// Starts members, and returns when they serve clients. Dropping the future abandons the start: its progress is on
/// disk, and the next start repeats an unfinished fork or load.
pub(crate) async fn start(
    mut config: Config,
    members: Members,
    mnemonic: Mnemonic,
    printer: &Printer,
) -> Result<Nodes, NodeError> {
    recover_state(&config.files, members.root(), printer).await?;
    refuse_exposure(&config, &members).await?;
    refuse_what_state_would_lose(&config, &members, mnemonic)?;
    let slots = open(&mut config, &members, printer).await?;
    let dirs = slots.iter().filter_map(|slot| slot.data.dir());
    let surveys = dirs
        .map(DirSurvey::of_locked)
        .collect::<Result<Vec<_>, _>>()?;
    earlier_meaning::accept_chain_id_in_force(&mut config, &surveys)?;
    let (plan, root, mut phrase) = decide(config, members, mnemonic, &surveys)?;
    phrase.note_plan(&plan);
    let StartPlan {
        mut config,
        cluster,
        changes,
    } = plan;
    let first_dir = surveys.first().map(|survey| &*survey.path);
    let dumps = DumpFiles::of(&config, root.as_ref(), first_dir);
    super::memory::start_measuring(slots.len());
    let initial_data =
        InitialData::read(&config, &dumps, &surveys, root.is_some(), printer).await?;
    if root.is_some() && config.resumed.is_none() && !surveys.iter().any(DirSurvey::is_used) {
        settle_new_rules(&mut config, &initial_data);
    }
    warn(&config, &surveys, printer);
    for member in slots.iter().filter_map(|slot| config.member(slot.member)) {
        config.secret_key(member)?;
    }
    set_blocking_runner(run_long);
    super::memory::scale_defaults(&mut config, slots.len());
    let has_peers = slots.iter().any(|slot| slot.listeners.peer.is_some());
    let mut shared = Shared {
        engine: EngineThread::start(has_peers).map_err(NodeError::Threads)?,
        local_peers: LocalPeers::default(),
        siblings: praline_replica::Siblings::default(),
        upstream: forking::upstream(&config.fork),
        networks: chains::networks(&config),
        chains_refusal: lost_by_state(&config, root.as_ref(), chains::NAMED_CHAINS)
            .map(|error| error.to_string()),
        baseline_refusal: lost_by_state(&config, root.as_ref(), chains::BASELINE)
            .map(|error| error.to_string()),
        output: Output::new(&config.display, printer),
        printer: printer.clone(),
        owner: owner_file(&config, &slots)?,
        config,
        cluster,
        root,
        declared: None,
        is_forked_by_other: false,
        reporter: Arc::default(),
        client_memory: None,
    };
    let (rows, members) = start_members(&shared, slots, &surveys).await?;
    let continues = changes.is_some();
    Box::pin(initialize_chain(
        &mut shared,
        &members,
        &surveys,
        (initial_data, &dumps),
        (phrase, changes),
    ))
    .await?;
    complete(&shared, &members, &surveys, continues).await?;
    if let Some(first) = members.first().zip(rows.first()) {
        shared.client_memory = wallets::resume(&shared, first, continues).await?;
    }
    Nodes::serve(Arc::new(shared), members, rows, dumps, continues).await
}

/// Gives a new chain the rules that its dump or its file of blocks needs.
fn settle_new_rules(config: &mut Config, initial_data: &InitialData) {
    if let Some(read) = initial_data.dump() {
        dumped_rules::adopt(config, &read.dump);
    }
    genesis::settle_by_import(config);
}

/// Fills a new chain or checks a stored one, and gives the config its final form.
async fn initialize_chain(
    shared: &mut Shared,
    members: &[Member],
    surveys: &[DirSurvey],
    (initial_data, dumps): (InitialData, &DumpFiles),
    (phrase, changes): (Phrase, Option<Changes>),
) -> Result<(), NodeError> {
    let Some(member) = members.first() else {
        return Ok(());
    };
    let replica = member.backend();
    let initialization = async {
        let flags = ForkFlags::check(&shared.config, surveys, replica).await?;
        let is_late = initial_data
            .initialize(&shared.config, replica, dumps, &shared.printer)
            .await?;
        flags.accept(replica, &shared.printer);
        let configured = configure(shared, (member, members), surveys, phrase, changes).await?;
        Ok((is_late, configured))
    };
    let initialized = while_initializing(shared, members, Box::pin(initialization)).await?;
    let (is_late, (config, declaration)) = initialized;
    shared.is_forked_by_other = is_late;
    shared.declared = Some(Declared {
        declaration,
        compared: config.compared_keys(),
    });
    shared.config = policy::with_settings_in_force(config, replica);
    key_kinds::judge_stored(&mut shared.config, &replica.local());
    exposure::check_own_keys(&shared.config)?;
    key_kinds::record(shared, member).await;
    exposure::check_tokens(&shared.config, &replica.local())
}

/// Makes the checks that need no chain, before any directory or socket is opened.
async fn refuse_exposure(config: &Config, members: &Members) -> Result<(), NodeError> {
    exposure::check_own_keys(config)?;
    let surveys = match members {
        Members::One { .. } if !config.locked_accounts.is_empty() => {
            return Err(NodeError::LockNeedsAll);
        }
        Members::One { root, .. }
        | Members::All {
            root: DataRoot::Kept(root),
            ..
        } => DirSurvey::of_members(config, root),
        Members::All { .. } => Vec::new(),
    };
    exposure::check_member_keys(config, &surveys).await
}

/// Refuses what a dump cannot hold, if only a dump keeps the chain.
fn refuse_what_state_would_lose(
    config: &Config,
    members: &Members,
    mnemonic: Mnemonic,
) -> Result<(), NodeError> {
    let lost = if !config.chains.configured.is_empty() {
        chains::NAMED_CHAINS
    } else if mnemonic == Mnemonic::Random {
        "a random mnemonic"
    } else {
        return Ok(());
    };
    lost_by_state(config, members.root(), lost).map_or(Ok(()), Err)
}

/// Returns the error for something that no dump holds, unless a directory keeps it.
fn lost_by_state(
    config: &Config,
    root: Option<&DataRoot>,
    lost: &'static str,
) -> Option<NodeError> {
    let path = DumpFiles::from(&config.files).written_back()?;
    let is_only_place = !matches!(root?, DataRoot::Kept(_));
    is_only_place.then_some(NodeError::LostByState { path, lost })
}

/// Gives the node's owner a way to prove that.
fn owner_file(config: &Config, slots: &[Slot]) -> Result<Arc<OwnerFile>, NodeError> {
    let ports = slots.iter().map(|slot| slot.listeners.rpc_address.port());
    let hosts = &config.server.host;
    let addresses = ports.flat_map(|port| hosts.iter().map(move |ip| SocketAddr::new(*ip, port)));
    let addresses = addresses.chain(config.gateway).collect();
    OwnerFile::new(config.owner_secret.clone(), addresses)
}

/// Does what follows the initialization of the main chain, before any client is served.
async fn complete(
    shared: &Shared,
    members: &[Member],
    surveys: &[DirSurvey],
    continues: bool,
) -> Result<(), NodeError> {
    let Some(member) = members.first() else {
        return Ok(());
    };
    let (config, printer, is_alone) = (&shared.config, &shared.printer, shared.root.is_none());
    if !is_alone && !continues {
        imitation::complete_new_chain(config, member.backend(), printer).await;
    }
    imitation::lock_accounts(config, member.backend()).await?;
    chains::check_stored(shared, member.backend(), surveys)?;
    chains::end_old_expiry(config, member.backend(), surveys);
    chains::create(config, member.backend(), is_alone, printer).await
}

fn warn(config: &Config, surveys: &[DirSurvey], printer: &Printer) {
    for message in config.warnings() {
        printer.warning(&message);
    }
    for file in surveys
        .iter()
        .filter_map(|survey| super::dir::stranded::linked_file(&survey.path))
    {
        let file = file.display();
        printer.warning(&format!("`praline compact` has left the chain in a temporary directory, as `{file}`; taking it home"));
    }
}

/// Chooses the mnemonic and plans the start. Also returns the location of the data, if this process runs all members.
fn decide(
    mut config: Config,
    members: Members,
    mnemonic: Mnemonic,
    surveys: &[DirSurvey],
) -> Result<(StartPlan, Option<DataRoot>, Phrase), NodeError> {
    match members {
        Members::All { root, .. } => {
            let phrase = Phrase::choose(mnemonic, &mut config, surveys, None)?;
            let (now, random_id) = (clock::now_seconds(), dir::identity::draw()?);
            let plan = plan(config, surveys, Scope::All { now, random_id })?;
            Ok((plan, Some(root), phrase))
        }
        Members::One { root, .. } => {
            let siblings = &DirSurvey::of_members(&config, &root)[..];
            let phrase = Phrase::choose(mnemonic, &mut config, surveys, Some(siblings))?;
            Ok((
                plan(config, surveys, Scope::One { siblings })?,
                None,
                phrase,
            ))
        }
    }
}

/// Brings the chain in line with the config, through one of the members. Returns the config with its final accounts, and
/// what it declares.
async fn configure(
    shared: &Shared,
    (member, members): (&Member, &[Member]),
    surveys: &[DirSurvey],
    mut phrase: Phrase,
    changes: Option<Changes>,
) -> Result<(Config, Declaration), NodeError> {
    let (printer, is_alone) = (&shared.printer, shared.root.is_none());
    let replica = member.backend();
    if shared.config.founders.is_some() && !surveys.iter().any(DirSurvey::is_used) {
        // The banner of an added member describes the cluster's chain, if that comes in time.
        drop(replica.read().await);
    }
    if is_alone {
        tokio::spawn(identity::until_upgraded(member.consensus.clone()));
    }
    // The other members may start later, unless this one has heard from them.
    let is_in_background = is_alone && !phrase.is_open();
    let (config, changes) = match phrase
        .settle(&shared.config, replica, surveys, printer)
        .await?
    {
        Some((config, changes)) => (config, changes),
        None => (shared.config.clone(), changes),
    };
    let ids = members.iter().map(|member| member.backend().status().node);
    let declaration = policy::declaration(&config, ids.collect(), phrase.source);
    for member in members {
        member.backend().complete(Some(declaration.clone()));
    }
    // A used log may have entries about settings that are not applied yet.
    let must_share = replica.has_unshared_config() || surveys.iter().any(DirSurvey::is_used);
    let paths = surveys.iter().map(|survey| survey.path.clone()).collect();
    let (replica, printer) = (replica.clone(), printer.clone());
    let consensus = member.consensus.clone();
    let applying = Box::pin(async move {
        if let Some(changes) = changes {
            changes.apply(replica.clone(), paths, printer.clone()).await;
        }
        if must_share {
            policy::share(replica.clone(), consensus.clone(), printer).await;
        }
        phrase
            .share(replica, is_in_background.then_some(consensus))
            .await;
    });
    if is_in_background {
        tokio::spawn(applying);
    } else {
        applying.await;
    }
    Ok((config, declaration))
}

/// Locks the members' directories and binds their sockets. A backup is restored into the directories.
async fn open(
    config: &mut Config,
    members: &Members,
    printer: &Printer,
) -> Result<Vec<Slot>, NodeError> {
    let (root, restore) = match members {
        Members::One { root, name } => return Ok(vec![slot::take(config, root, name.as_deref())?]),
        Members::All { root, restore } => (root, restore),
    };
    if !config.is_on_one_machine() {
        return Err(NodeError::NotOneMachine {
            config: config.name(),
        });
    }
    let mut slots = Vec::with_capacity(config.members.len());
    for index in 0..config.members.len() {
        let member = &config.members[index];
        let slot = Slot {
            member: member.id,
            data: root.member(&member.member.name)?,
            listeners: Listeners::bind(config, member, PortChoice::Flag)?,
        };
        slot.listeners.settle(config, index);
        slots.push(slot);
    }
    if let Some(file) = restore {
        let dirs = slots.iter().map(|slot| slot.data.dir());
        let dirs: Option<Vec<_>> = dirs.collect();
        let dirs = dirs.ok_or(NodeError::RestoreNeedsFolders)?;
        for dir in &dirs {
            // Remove the leftovers of a start that joined no cluster, which would prevent the restore.
            DirSurvey::of_locked(dir)?;
        }
        let _notice = Notice::start(printer, format!("Restoring `{}`", file.display()));
        let restored = restore_for_start(file, config, &dirs, printer).await;
        restored.map_err(Box::new)?;
    }
    Ok(slots)
}

/// Marks the directories and starts their members, one after the other.
async fn start_members(
    shared: &Shared,
    slots: Vec<Slot>,
    surveys: &[DirSurvey],
) -> Result<(Vec<NodeRow>, Vec<Member>), NodeError> {
    let config = &shared.config;
    let _notice = Notice::start(&shared.printer, "Opening the chain and its log".to_owned());
    let (mut rows, mut members) = (Vec::new(), Vec::new());
    for (index, slot) in slots.into_iter().enumerate() {
        if let (Some(dir), Some(survey)) = (slot.data.dir(), surveys.get(index)) {
            dir.end_restoration()?;
            store_keys(config, dir)?;
            if survey.identity.is_none() && survey.spec.is_none() {
                // A member that lost its directory begins with the chain of the others.
                settings::begin(&config.rules(), &config.chain, dir.path());
                let first = FirstStart {
                    accepted: Vec::new(),
                    has_dumped_rules: config.has_dumped_rules,
                };
                first.store(dir.path());
            }
            dir.mark(config, shared.cluster, survey)?;
        }
        let (rpc, peer) = (slot.listeners.rpc_address, slot.listeners.peer_address);
        let member = shared.start_member(slot).await?;
        let name = member.name().to_owned();
        rows.push(NodeRow { name, rpc, peer });
        members.push(member);
    }
    Ok((rows, members))
}

/// Awaits `initialization` with interval mining paused. Fails if the first member stops.
async fn while_initializing<T>(
    shared: &Shared,
    members: &[Member],
    initialization: impl Future<Output = Result<T, NodeError>>,
) -> Result<T, NodeError> {
    let watch = async {
        tokio::time::sleep(SILENT_START).await;
        let is_alone = shared.root.is_none();
        let first = members.first()?;
        Some(
            first
                .watch_start(&shared.config, &shared.printer, is_alone)
                .await,
        )
    };
    let set_initializing = |is_initializing| {
        for member in members {
            member.set_filling(is_initializing);
        }
    };
    set_initializing(true);
    let initialized = tokio::select! {
        result = initialization => result?,
        Some(error) = watch => return Err(error),
    };
    set_initializing(false);
    Ok(initialized)
}
