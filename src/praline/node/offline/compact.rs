//! Makes the directory of a stopped node as small as its chain allows.
//!
//! The log loses the entries that the chain's file has. That file is written anew, without free pages, without the rest
//! of its pruned history, and without what branches have left. A full disk has no room for the new file beside the old
//! one, so it is then written to the system's temporary directory first.
//!
//! *Invariant.* At every moment `chain.redb` names a whole chain: the old file, a link to the temporary one, or the new
//! file.

use super::replay::{ReplayError, StoppedNode};
use crate::{config::sync_name, node::dir::stranded};
use praline_chain::{
    archive::Archive,
    disk::{ChainStore, FILE_NAME},
    spec::ChainSpec,
};
use praline_consensus::disk::DiskLog;
use praline_net::Tokio;
use praline_replica::backup::stored_chain;
use praline_types::LogPosition;
use std::{
    fs::{self, Metadata},
    io,
    path::{Path, PathBuf},
    sync::Arc,
};

/// The reason for which a directory was not compacted.
#[derive(Debug, thiserror::Error)]
pub(crate) enum CompactError {
    #[error(transparent)]
    Data(#[from] Box<ReplayError>),
    #[error("cannot write `{}`: {source}", path.display())]
    Write { path: PathBuf, source: io::Error },
    #[error(
        "{source}; the chain is unchanged. Its new file needs room beside it, or in the directory that TMPDIR names"
    )]
    NoRoom { source: Box<Self> },
    #[error(transparent)]
    Stranded(#[from] stranded::Stranded),
}

/// The disk space of a directory, bytes.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Compacted {
    pub(crate) before: u64,
    pub(crate) after: u64,
    /// The free space that is left, if it is low.
    pub(crate) low_room: Option<u64>,
}

fn data(error: impl Into<ReplayError>) -> CompactError {
    CompactError::Data(Box::new(error.into()))
}

fn unwritten(path: &Path) -> impl FnOnce(io::Error) -> CompactError {
    let path = path.to_owned();
    |source| CompactError::Write { path, source }
}

/// Compacts the directory of one member.
pub(crate) fn compact(dir: &Path, node: StoppedNode) -> Result<Compacted, CompactError> {
    // The log is purged only if the chain's file can replace it.
    let stored = stored_chain(&node.spec, &*node.archive().map_err(data)?).map_err(data)?;
    let position = stored.and_then(|(_, stored)| stored.position);
    let (spec, _lock) = node.into_exclusive().map_err(data)?;
    let before = disk_bytes(dir);
    // Either step may make the room that the other one needs.
    let purged = purge_log(dir, position);
    replace_chain(dir, &spec)?;
    purged.or_else(|_| purge_log(dir, position))?;
    Ok(Compacted {
        before,
        after: disk_bytes(dir),
        low_room: crate::node::disk::low_room(dir),
    })
}

fn purge_log(dir: &Path, through: Option<LogPosition>) -> Result<(), CompactError> {
    let Some(through) = through else {
        return Ok(());
    };
    let path = dir.join("log");
    let log = DiskLog::<Tokio>::open(&path).map_err(data)?;
    log.purge_and_close(through).map_err(unwritten(&path))
}

fn replace_chain(dir: &Path, spec: &Arc<ChainSpec>) -> Result<(), CompactError> {
    let (work, earlier) = (dir.join(stranded::WORK_DIR), stranded::linked_file(dir));
    // An interrupted run may have left it.
    let _ = fs::remove_dir_all(&work);
    let created = fs::create_dir(&work).map_err(unwritten(&work));
    let written = created.and_then(|()| write_chain(dir, &work, spec));
    let replaced = written.and_then(|()| {
        let chain = dir.join(FILE_NAME);
        rename(&work.join(FILE_NAME), &chain).map_err(unwritten(&chain))
    });
    let _ = fs::remove_dir_all(&work);
    let replaced = replaced.or_else(|error| replace_from_elsewhere(dir, spec, error));
    if let Some(file) = earlier.filter(|file| stranded::linked_file(dir).as_ref() != Some(file)) {
        stranded::remove(&file);
    }
    replaced
}

/// Writes what the chain of `dir` needs to a new file in `target`, and checks that it loads.
fn write_chain(dir: &Path, target: &Path, spec: &Arc<ChainSpec>) -> Result<(), CompactError> {
    let old = Archive::new(Arc::new(ChainStore::open_read_only(dir).map_err(data)?));
    let store = Arc::new(ChainStore::open(target).map_err(data)?);
    let new = Archive::new(store.clone());
    let chunks = old.snapshot().map_err(data)?.chunks();
    new.install(chunks.map_err(unwritten(target))?)
        .map_err(data)?;
    stored_chain(spec, &new).map_err(data)?;
    while new.sweep().map_err(data)? {}
    store.compact().map(drop).map_err(data)
}

/// Replaces the chain's file without room beside it.
#[cfg(unix)]
fn replace_from_elsewhere(
    dir: &Path,
    spec: &Arc<ChainSpec>,
    _beside: CompactError,
) -> Result<(), CompactError> {
    use std::os::unix::fs::{DirBuilderExt as _, symlink};
    let random = crate::node::clock::random_bytes::<8>().map_err(data)?;
    let name = format!("{}{:016x}", stranded::PREFIX, u64::from_be_bytes(random));
    let temporary = std::env::temp_dir().join(name);
    let temporary = std::path::absolute(&temporary).map_err(unwritten(&temporary))?;
    let (chain, next) = (dir.join(FILE_NAME), dir.join(format!("{FILE_NAME}.new")));
    let file = temporary.join(FILE_NAME);
    // Returns whether the new file is worth the exchange.
    let prepare = || -> Result<bool, CompactError> {
        let created = fs::DirBuilder::new().mode(0o700).create(&temporary);
        let created = created.and_then(|()| sync_name(&temporary));
        created.map_err(unwritten(&temporary))?;
        write_chain(dir, &temporary, spec)?;
        if !chain.is_symlink() && disk_bytes(&file) >= disk_bytes(&chain) {
            return Ok(false);
        }
        let _ = fs::remove_file(&next);
        symlink(&file, &next).map_err(unwritten(&next))?;
        fs::rename(&next, &chain).map_err(unwritten(&chain))?;
        Ok(true)
    };
    let prepared = prepare();
    if matches!(prepared, Ok(true)) {
        sync_name(&chain).map_err(unwritten(&chain))?;
        stranded::take_home(dir)?;
    }
    let _ = fs::remove_dir_all(&temporary);
    prepared.map(drop).map_err(|source| CompactError::NoRoom {
        source: Box::new(source),
    })
}

/// Without links, the file cannot leave its place safely.
#[cfg(not(unix))]
fn replace_from_elsewhere(
    _dir: &Path,
    _spec: &Arc<ChainSpec>,
    beside: CompactError,
) -> Result<(), CompactError> {
    let source = Box::new(beside);
    Err(CompactError::NoRoom { source })
}

fn rename(from: &Path, to: &Path) -> io::Result<()> {
    fs::rename(from, to)?;
    sync_name(to)
}

/// Returns the disk space of a file, or of all files below a directory.
fn disk_bytes(path: &Path) -> u64 {
    match fs::read_dir(path) {
        Ok(entries) => entries
            .flatten()
            .map(|entry| disk_bytes(&entry.path()))
            .sum(),
        Err(_) => path.metadata().map_or(0, |file| allocated(&file)),
    }
}

#[cfg(unix)]
fn allocated(file: &Metadata) -> u64 {
    std::os::unix::fs::MetadataExt::blocks(file) * 512
}

#[cfg(not(unix))]
fn allocated(file: &Metadata) -> u64 {
    file.len()
}

#[cfg(all(test, unix))]
mod tests {
    #![allow(clippy::unwrap_used)]

    use super::*;
    use praline_chain::{
        archive::{Batch, Store as _, Table},
        spec::Hardfork,
        testing::{TestNode, spec},
    };

    #[test]
    fn a_file_without_room_beside_it_is_replaced_from_elsewhere() {
        let dir = tempfile::tempdir().unwrap();
        let (dir, spec) = (dir.path(), spec(Hardfork::LATEST));
        let store = Arc::new(ChainStore::open(dir).unwrap());
        let archive = Arc::new(Archive::new(store.clone()));
        let events: praline_replica::EventSink = Box::new(drop);
        drop(praline_replica::prepare(Arc::clone(&spec), Arc::clone(&archive), events).unwrap());
        archive.flush().unwrap();
        // A branch has left this.
        let mut batch = Batch::default();
        batch.put(Table::Meta, b"\xffattic\0\0\0\0\0\0\0\0", vec![1; 2 << 20]);
        store.write(&batch).unwrap();
        drop((archive, store));

        let chain = dir.join(FILE_NAME);
        let before = disk_bytes(&chain);
        let full = unwritten(dir)(io::ErrorKind::StorageFull.into());
        replace_from_elsewhere(dir, &spec, full).unwrap();
        assert!(!chain.is_symlink() && disk_bytes(&chain) < before / 4);
        let archive = Archive::new(Arc::new(ChainStore::open(dir).unwrap()));
        let (loaded, _) = stored_chain(&spec, &archive).unwrap().unwrap();
        assert_eq!(loaded.head(), TestNode::new(spec).chain.head());
    }
}
