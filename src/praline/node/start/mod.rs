//! Starts the members of this process, one or all, by one path.
//!
//! ```text
//! lock folders, bind sockets ─► survey ─► plan (pure) ─► mark folders ─► members ─► fill ─► settings ─► serve
//! ```
//!
//! *Invariants.* A refusal of the plan comes before a folder is marked. No client is served before the chain is filled.
//! Signals, the banner and the end of the process are the caller's.

mod fill;
mod plan;
pub(super) mod settings;

use super::{
    DumpFiles, NodeError, Output,
    assemble::Member,
    clock,
    dir::{data_dir::DataRoot, generated::store_keys, identity, survey::Folder},
    engine::{EngineThread, run_long},
    forking,
    listeners::{Listeners, PortChoice},
    nodes::{Nodes, Shared},
    offline::restore::restore_new,
    slot::{self, Slot},
};
use crate::{
    config::ClusterConfig,
    telemetry::{NodeRow, Notice, Printer},
};
pub(super) use fill::FirstData;
use plan::{Plan, Scope, plan};
use praline_net::LocalPeers;
use praline_types::task::set_blocking_runner;
use std::{path::PathBuf, sync::Arc, time::Duration};

/// The time after which a start watches the cluster, and says which members it waits for.
const SILENT_START: Duration = Duration::from_secs(1);

/// The members that a process runs.
#[derive(Debug)]
pub(crate) enum Members {
    /// All of them.
    All {
        /// The place of their data.
        root: DataRoot,
        /// A backup to start with.
        restore: Option<PathBuf>,
    },
    /// One, while the others have processes of their own.
    One {
        /// The folder of folders.
        root: PathBuf,
        /// Its name; `None`: the first free one.
        name: Option<String>,
    },
}

/// Starts members, and returns when they serve clients. Dropping the future abandons the start: what it has is on its
/// disk, and the next start repeats an unfinished fork or load.
pub(crate) async fn start(
    mut config: ClusterConfig,
    members: Members,
    printer: &Printer,
) -> Result<Nodes, NodeError> {
    let slots = open(&mut config, &members, printer).await?;
    let dirs = slots.iter().filter_map(|slot| slot.data.dir());
    let folders = dirs.map(Folder::survey).collect::<Result<Vec<_>, _>>()?;
    let (plan, root) = match members {
        Members::All { root, .. } => {
            let (now, drawn) = (clock::now_seconds(), identity::draw()?);
            (
                plan(config, &folders, Scope::All { now, drawn })?,
                Some(root),
            )
        }
        Members::One { root, .. } => {
            let siblings = &Folder::of_members(&config, &root);
            (plan(config, &folders, Scope::One { siblings })?, None)
        }
    };
    let Plan {
        config,
        cluster,
        changes,
    } = plan;
    for sentence in config.warnings() {
        printer.warning(&sentence);
    }
    let dumps = DumpFiles::of(&config, folders.first().map(|folder| &*folder.path));
    let first_data = FirstData::read(&config, &dumps, &folders, root.is_some(), printer).await?;
    for member in slots.iter().filter_map(|slot| config.member(slot.member)) {
        config.secret_key(member)?;
    }
    set_blocking_runner(run_long);
    let has_peers = slots.iter().any(|slot| slot.listeners.peer.is_some());
    let shared = Arc::new(Shared {
        engine: EngineThread::start(has_peers).map_err(NodeError::Threads)?,
        local_peers: LocalPeers::default(),
        upstream: forking::upstream(&config.fork),
        output: Output::new(&config.display, printer),
        printer: printer.clone(),
        config: Arc::new(config),
        cluster,
        root,
    });
    let (rows, members) = start_members(&shared, slots, &folders).await?;
    let continues = changes.is_some();
    if let Some(member) = members.first() {
        let filling = async {
            first_data
                .fill(&shared.config, member.backend(), &dumps, printer)
                .await?;
            if let Some(changes) = changes {
                let paths = folders.into_iter().map(|folder| folder.path).collect();
                let applying = changes.apply(member.backend().clone(), paths, printer.clone());
                if shared.root.is_some() {
                    Box::pin(applying).await;
                } else {
                    // The other members may start later.
                    tokio::spawn(applying);
                }
            }
            Ok(())
        };
        while_filling(&shared, &members, Box::pin(filling)).await?;
    }
    Nodes::serve(shared, members, rows, dumps, continues).await
}

/// Locks the members' folders and binds their sockets. A backup is restored into the folders.
async fn open(
    config: &mut ClusterConfig,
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
            // What a start without a cluster has left is no chain that could continue.
            Folder::survey(dir)?;
        }
        let _notice = Notice::start(printer, format!("Restoring `{}`", file.display()));
        let restored = restore_new(file, config, &dirs, printer).await;
        restored.map_err(Box::new)?;
    }
    Ok(slots)
}

/// Marks the folders and starts their members, one after the other.
async fn start_members(
    shared: &Shared,
    slots: Vec<Slot>,
    folders: &[Folder],
) -> Result<(Vec<NodeRow>, Vec<Member>), NodeError> {
    let config = &shared.config;
    let _notice = Notice::start(&shared.printer, "Opening the chain and its log".to_owned());
    let (mut rows, mut members) = (Vec::new(), Vec::new());
    for (index, slot) in slots.into_iter().enumerate() {
        if let (Some(dir), Some(folder)) = (slot.data.dir(), folders.get(index)) {
            dir.end_restoration()?;
            store_keys(config, dir)?;
            if folder.identity.is_none() && folder.rules.is_none() {
                // A member that lost its folder begins with the chain of the others.
                settings::begin(&config.rules(), &config.chain, dir.path());
            }
            dir.mark(config, shared.cluster, folder)?;
        }
        let (rpc, peer) = (slot.listeners.rpc_address, slot.listeners.peer_address);
        let member = shared.start_member(slot).await?;
        let name = member.name().to_owned();
        rows.push(NodeRow { name, rpc, peer });
        members.push(member);
    }
    Ok((rows, members))
}

/// Awaits `filling`, without blocks at intervals meanwhile. Fails if the first member stops.
async fn while_filling(
    shared: &Shared,
    members: &[Member],
    filling: impl Future<Output = Result<(), NodeError>>,
) -> Result<(), NodeError> {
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
    let set_filling = |is_filling| {
        for member in members {
            member.set_filling(is_filling);
        }
    };
    set_filling(true);
    tokio::select! {
        filled = filling => filled?,
        Some(error) = watch => return Err(error),
    }
    set_filling(false);
    Ok(())
}
