//! Completes the file of `--state` from the logs that a killed process has left beside it.
//!
//! An acknowledged write is in the logs of a majority. By Raft's rule for elections, the log with
//! the highest last term and index therefore has all of them. Its uncommitted entries are applied
//! too, because no client was told that they had failed.
//!
//! *Invariant.* The logs are only read until the file is complete, so an interrupted recovery is
//! simply repeated.

use super::{
    DumpFileError, DumpFiles, Dumped, file_at,
    last::{LastDumps, Metadata},
    write::Occasion,
};
use crate::{
    config::FilesConfig,
    node::{
        NodeError,
        dir::{
            data_dir::{DataRoot, TemporaryRoot},
            state_dir::{Run, Serving, StateDir, VERSION},
            user_file::is_stream,
        },
        offline::replay::{ReplayError, StoppedNode},
    },
    telemetry::{Notice, Printer},
};
use praline_chain::dump::{DumpError, omissions};
use praline_types::LogIndex;
use serde::de::IgnoredAny;
use std::{
    cmp::Reverse,
    fs::{self, File},
    io::{self, BufReader},
    path::{Path, PathBuf},
    time::{Duration, SystemTime},
};

/// The time in which a process that has just been killed releases its directory.
const RELEASE_LIMIT: Duration = Duration::from_secs(1);

/// Why the directory of a killed process is set aside.
#[derive(Debug, thiserror::Error)]
enum Unusable {
    #[error("they are damaged: {0}")]
    Damaged(String),
    #[error("they are from Praline {0}")]
    OtherVersion(String),
    #[error("they are behind the file")]
    Behind,
    #[error("the file was replaced since then")]
    Replaced,
    /// This one stops the start instead, because the logs are intact.
    #[error(transparent)]
    Unwritten(DumpFileError),
}

fn damaged(error: impl std::error::Error) -> Unusable {
    Unusable::Damaged(error.to_string())
}

/// Returns the directory for members without `--data-dir`, after any recovery. It lies beside the
/// file of `--state` if that is possible.
pub(crate) async fn temporary_root(
    files: &FilesConfig,
    printer: &Printer,
) -> Result<DataRoot, NodeError> {
    let files = DumpFiles::from(files);
    let needs_dir = files.state_file().is_some();
    Ok(match take_dir(&files, needs_dir, printer).await? {
        Some(dir) if needs_dir => DataRoot::BesideState(dir),
        _ => DataRoot::Temporary(TemporaryRoot::create()?),
    })
}

/// Completes the file that a start is about to load, unless [`temporary_root`] has done that.
pub(crate) async fn recover_state(
    files: &FilesConfig,
    root: Option<&DataRoot>,
    printer: &Printer,
) -> Result<(), NodeError> {
    let files = DumpFiles::from(files);
    if let Some(DataRoot::Temporary(_) | DataRoot::BesideState(_)) = root {
        return Ok(());
    }
    take_dir(&files, false, printer).await?;
    if let (Some(DataRoot::Memory), Some(file)) = (root, files.state_file()) {
        warn_of_kill(&file, "`--ephemeral` keeps no log", printer);
    }
    Ok(())
}

fn warn_of_kill(file: &Path, reason: &str, printer: &Printer) {
    printer.warning(&format!(
        "{reason}, so a kill can lose the writes that have not reached `{}` yet",
        file.display()
    ));
}

/// Locks the directory beside the file to load, and returns it empty. A missing one is created only
/// if `needs_dir` is set.
async fn take_dir(
    files: &DumpFiles,
    needs_dir: bool,
    printer: &Printer,
) -> Result<Option<StateDir>, NodeError> {
    let Some(file) = files.load.as_deref().map(file_at) else {
        return Ok(None);
    };
    let path = StateDir::path_for(&file);
    if is_stream(&file) || !(needs_dir || path.exists()) {
        return Ok(None);
    }
    files.check()?;

    let patience = files.written_back().map_or_default(|_| RELEASE_LIMIT);
    let problem = match StateDir::lock(&file, patience) {
        Ok(Some(mut dir)) => {
            let emptied = match complete(&file, &dir, printer).await {
                Ok(()) => Ok(()),
                Err(Unusable::Unwritten(error)) => return Err(error.into()),
                Err(reason) => set_aside(&dir, &reason, printer),
            };
            match emptied.and_then(|()| dir.begin_run()) {
                Ok(()) => return Ok(Some(dir)),
                Err(error) => error.to_string(),
            }
        }
        Ok(None) if !needs_dir => return Ok(None),
        Ok(None) => "another Praline is using it".to_owned(),
        Err(error) => error.to_string(),
    };

    let reason = format!("this node cannot use `{}` ({problem})", path.display());
    if needs_dir {
        warn_of_kill(&file, &reason, printer);
    } else {
        let file = file.display();
        printer.warning(&format!(
            "{reason}, so `{file}` may lack the last writes of a killed run"
        ));
    }
    Ok(None)
}

fn set_aside(dir: &StateDir, reason: &Unusable, printer: &Printer) -> io::Result<()> {
    let aside = dir.set_aside()?;
    printer.warning(&format!(
        "the logs of a killed run are set aside as `{}`, because {reason}",
        aside.display()
    ));
    Ok(())
}

/// Writes the chain of a killed run to its file, if the file lacks anything.
async fn complete(file: &Path, dir: &StateDir, printer: &Printer) -> Result<(), Unusable> {
    let members = dir.members().map_err(damaged)?;
    let run = match Run::read(dir.path()) {
        Err(_) if members.is_empty() => return Ok(()),
        run => run.map_err(|error| Unusable::Damaged(format!("run.json: {error}")))?,
    };
    let Some(Serving { began_at, options }) = run.serving else {
        return Ok(());
    };
    let name = file.display();
    if !file.exists() {
        printer.text(format!(
            "`{name}` was deleted, so the chain of the killed run is discarded"
        ));
        return Ok(());
    }
    if run.version != VERSION {
        return Err(Unusable::OtherVersion(run.version.escape_debug().collect()));
    }

    let _notice = Notice::start(printer, format!("Completing `{name}`"));
    let files = DumpFiles {
        load: Some(file.to_owned()),
        dump: Some(file.to_owned()),
        options,
        ..DumpFiles::default()
    };
    let files = files.recorded_beside(dir.path());
    let in_file = entries_in(file, &*files.last.lock().await, &members)?;
    let in_file = in_file.map(|index| index.max(began_at));

    let own_printer = printer.clone();
    let replaying = tokio::task::spawn_blocking(move || furthest_ahead(&members, &own_printer));
    let (source, damage) = replaying.await.map_err(damaged)??;
    let in_log = Some(source.chain.last_entry().index);
    if in_log < in_file {
        return Err(Unusable::Behind);
    }
    if in_log > in_file {
        match files.dump_chain(&source, printer, Occasion::Running).await {
            Ok(_) => {}
            Err(
                error @ DumpFileError::Dump {
                    source: DumpError::Write(_) | DumpError::Memory(_),
                    ..
                },
            ) => return Err(Unusable::Unwritten(error)),
            Err(error) => return Err(damaged(error)),
        }
        let head = source.chain.head().header.number;
        printer.text(format!(
            "Completed `{name}` up to block {head} from the log of a killed run"
        ));
    }
    if let Some(warning) = omissions(&source.chain) {
        printer.warning(&format!("`{name}`: {warning}"));
    }
    damage.map_or(Ok(()), Err)
}

/// Returns the last entry that the killed run has given the file; `None` if it has left it torn.
fn entries_in(
    file: &Path,
    last: &LastDumps,
    members: &[PathBuf],
) -> Result<Option<LogIndex>, Unusable> {
    let Some(stamp) = last.recognize(file).map_err(damaged)? else {
        // A mount point is overwritten in place, which a kill can interrupt.
        let is_torn = || {
            let Ok(text) = File::open(file).map(BufReader::new) else {
                return false;
            };
            serde_json::from_reader::<_, IgnoredAny>(text).is_err_and(|error| error.is_eof())
        };
        return if last.is_replacing() && is_torn() {
            Ok(None)
        } else {
            Err(Unusable::Replaced)
        };
    };
    // A script may put back the very fixture that the run had loaded and not replaced yet.
    if stamp.log_index.is_none()
        && Metadata::of(file).map_err(damaged)? != stamp.metadata
        && modified(file) > last_append(members)
    {
        return Err(Unusable::Replaced);
    }
    Ok(Some(stamp.log_index.unwrap_or_default()))
}

fn modified(path: &Path) -> Option<SystemTime> {
    path.metadata().and_then(|found| found.modified()).ok()
}

/// Returns the time of the last write to any member's log.
fn last_append(members: &[PathBuf]) -> Option<SystemTime> {
    let logs = members.iter().flat_map(|dir| fs::read_dir(dir.join("log")));
    let segments = logs.flatten().flatten();
    segments.filter_map(|file| modified(&file.path())).max()
}

/// Rebuilds the chain of the intact member with the most recent log. Also returns the damage of
/// another member, which may have had more.
fn furthest_ahead(
    members: &[PathBuf],
    printer: &Printer,
) -> Result<(Dumped, Option<Unusable>), Unusable> {
    let mut damage = None;
    let mut note = |error: ReplayError| damage = Some(damaged(error));
    let mut nodes = Vec::new();
    for path in members {
        match StoppedNode::open(path, None) {
            Ok(node) => nodes.push(node),
            Err(error) => note(error),
        }
    }
    nodes.sort_by_key(|node| Reverse(node.log.last_position()));
    for node in nodes {
        match node.resume(printer) {
            Ok(replayed) => return Ok((Dumped::of(&replayed), damage)),
            Err(error) => note(error),
        }
    }
    Err(damage.unwrap_or_else(|| Unusable::Damaged("no member's directory is left".to_owned())))
}
