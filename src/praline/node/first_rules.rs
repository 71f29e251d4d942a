//! Decides the rules of a member that has no chain yet.
//!
//! Such a member must have the rules that the chain began with, which may differ from the current config (see
//! [`super::resume`]). It needs them before it meets a peer, so it reads them in the folder of another member beside its
//! own. On another machine, a copy of that folder's JSON files serves as well.
//!
//! *Invariant.* A start binds a folder to its config only when the member joins a cluster, or gets a backup. A backup
//! lacks the first accounts, so a restored folder may have another digest than the others; then the restored folder is
//! refused.

use super::{
    DataLocation, NodeError,
    data_dir::{Identity, NodeDir, is_used},
    resume::resume,
};
use crate::config::{ClusterConfig, MemberConfig};
use praline_chain::{
    archive::Archive,
    disk::{ChainStore, FILE_NAME},
};
use praline_consensus::disk::LogReader;
use praline_replica::backup::stored_chain;
use std::{
    path::{Path, PathBuf},
    sync::Arc,
};

/// Removes the rules and the genesis block of a start that joined no cluster, so that the config may be corrected.
///
/// A member stores its cluster's id before it votes or accepts an entry. That file may have been lost and made again, so
/// the log and the chain must prove to be empty, too. The log stays in any case, with its vote and the recovery marker.
pub(super) fn forget_unjoined(data: &DataLocation) -> Result<(), NodeError> {
    if let DataLocation::Disk(dir) = data
        && dir.identity()?.is_some_and(|it| !it.has_chain())
        && has_empty_log(dir)
        && has_empty_chain(dir)
    {
        return dir.remove_chain();
    }
    Ok(())
}

/// Returns whether the log has never had an entry; `false` if it cannot be read.
fn has_empty_log(dir: &NodeDir) -> bool {
    let path = dir.path().join("log");
    matches!(path.try_exists(), Ok(false))
        || LogReader::open(&path).is_ok_and(|log| log.last().is_none() && log.purged().is_none())
}

/// Returns whether the stored chain has applied no entry; `false` if it cannot be read.
fn has_empty_chain(dir: &NodeDir) -> bool {
    let is_empty = || {
        let rules = Arc::new(serde_json::from_str(&dir.rules()?).ok()?);
        let archive = Archive::new(Arc::new(ChainStore::open_read_only(dir.path()).ok()?));
        let stored = stored_chain(&rules, &archive).ok()?;
        Some(stored.is_none_or(|(_, applied)| applied.position.is_none()))
    };
    matches!(dir.path().join(FILE_NAME).try_exists(), Ok(false)) || is_empty() == Some(true)
}

/// Gives the config the rules of the chain that another of its members has in `root`, and returns whether there is one.
/// Changed settings are left to the members that know the last start.
pub(super) fn adopt_from_sibling(config: &mut ClusterConfig, root: &Path) -> bool {
    let mut members = config.members.iter();
    let Some(adopted) = members.find_map(|sibling| with_rules_of(config, sibling, root)) else {
        return false;
    };
    *config = adopted;
    true
}

/// Returns the config with the rules in a member's folder, unless that is of other members or of another chain. The
/// folder may be in use: its files are replaced as a whole.
fn with_rules_of(
    config: &ClusterConfig,
    sibling: &MemberConfig,
    root: &Path,
) -> Option<ClusterConfig> {
    let folder = root.join(&sibling.member.name);
    let identity = Identity::read(&folder).ok()??;
    let (key, founders) = (sibling.member.public_key, config.initial_members_digest());
    let has_same_members = identity.member_key.is_none_or(|it| it.0 == key.0)
        && identity.founders.is_none_or(|it| it == founders);
    if !(has_same_members && identity.has_chain() && is_used(&folder)) {
        return None;
    }
    let mut config = config.clone();
    config.settle_genesis_time(identity.genesis_timestamp);
    resume(&mut config, &folder).ok()??;
    Some(config)
}

/// Returns the folder in `root` of a member that has a chain and would refuse one with the digest of this config.
pub(super) fn sibling_with_other_digest(config: &ClusterConfig, root: &Path) -> Option<PathBuf> {
    let is_other = |it: Identity| it.has_chain() && it.config_id() != Some(config.cluster_id());
    let mut folders = config.members.iter().map(|it| root.join(&it.member.name));
    folders.find(|it| is_used(it) && Identity::read(it).ok().flatten().is_some_and(is_other))
}

/// Refuses a restored folder with another digest than the folders of the cluster, which have the later writes.
pub(super) fn refuse_other_backup<'a>(
    places: impl IntoIterator<Item = &'a DataLocation>,
) -> Result<(), NodeError> {
    let mut folders = Vec::new();
    for path in places.into_iter().filter_map(DataLocation::path) {
        folders.extend(Identity::read(path)?.map(|identity| (identity, path)));
    }
    let joined = folders.iter().filter(|(it, _)| it.cluster_id.is_some());
    let Some((cluster, joined)) = joined.min_by_key(|(it, _)| it.is_restored) else {
        return Ok(());
    };
    let mut restored = folders.iter().filter(|(it, _)| it.is_restored);
    match restored.find(|(it, _)| it.config_id() != cluster.config_id()) {
        Some((_, restored)) => Err(NodeError::OtherBackup {
            restored: PathBuf::from(restored),
            joined: PathBuf::from(joined),
        }),
        None => Ok(()),
    }
}
