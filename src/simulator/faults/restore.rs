//! Backs up a chain and restores it to a disk, as `praline backup` and `praline restore --node` do.

use crate::world::{
    disk::{Disk, SimDir},
    executor::SIMULATION,
    node::{Common, Process},
    runtime::Simulated,
};
use praline_chain::archive::{Archive, MemoryStore};
use praline_consensus::{disk::DiskLog, init_log_at, restored_record};
use praline_replica::{
    api::Backend as _,
    backup::{self, BackupReader},
};
use praline_types::{Member, MemberId};
use std::{collections::BTreeMap, sync::Arc};

/// Returns a backup of what a node has applied; `None` if it has applied nothing.
pub(super) fn backup(process: &Process) -> Option<Vec<u8>> {
    process.consensus.applied_index()?;
    let chain = process.replica.local();
    let snapshot = process.replica.archive().swept_snapshot().ok()?;
    let pieces = backup::backup(&snapshot, chain.configured_spec(), None).ok()?;
    let pieces: Result<Vec<Vec<u8>>, _> = pieces.collect();
    Some(pieces.ok()?.concat())
}

/// Returns the disk and the chain of a member that continues from a backup.
pub(super) async fn restore(
    common: &Common,
    id: MemberId,
    members: &BTreeMap<MemberId, Member>,
    backup: &[u8],
) -> Result<(Disk, Arc<MemoryStore>), String> {
    let text = |error: &dyn std::fmt::Display| format!("node {id}: {error}");
    let tables = Arc::new(MemoryStore::default());
    let reader = BackupReader::open(backup).map_err(|error| text(&error))?;
    let position = reader.position();
    let record = restored_record(position, members).map_err(|error| text(&error))?;
    let archive = Archive::new(Arc::clone(&tables) as _);
    reader
        .install(&archive, &record)
        .map_err(|error| text(&error))?;
    let disk = Disk::default();
    disk.attach(SIMULATION);
    let dir = Arc::new(SimDir::new(disk.clone(), SIMULATION));
    let mut log = DiskLog::<Simulated>::open_on(dir, common.sizes).map_err(|error| text(&error))?;
    init_log_at(&mut log, position)
        .await
        .map_err(|error| text(&error))?;
    log.close();
    Ok((disk, tables))
}
