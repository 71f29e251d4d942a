//! Decides a start from the config and the surveyed folders, without I/O.
//!
//! A member must have the rules that its chain began with before it meets a peer, and they may differ from the config
//! (see [`super::settings`]). The first of these that has them counts:
//!
//! 1. an own folder with its digest;
//! 2. the folder of another member beside it, which on another machine may be a copy of that folder's JSON files;
//! 3. the config's `cluster.first_rules`, which `praline member add` writes;
//! 4. an own folder that has lost its digest. That covers the keys of the first accounts, which the config may lack by
//!    now, so a digest that is computed again counts least.
//!
//! *Invariant.* A start binds a folder to its config only when the member joins a cluster, or gets a backup.

use super::settings::{Changes, FirstRules, resume};
use crate::{
    config::ClusterConfig,
    node::{
        NodeError,
        dir::{
            data_dir::check_owner,
            survey::{Content, Folder},
        },
    },
};
use praline_consensus::ClusterId;

/// The members that a process runs, with what their start depends on besides their folders.
#[derive(Clone, Copy, Debug)]
pub(super) enum Scope<'a> {
    /// All members.
    All {
        /// The genesis time of a new chain, Unix seconds.
        now: u64,
        /// The id of a new cluster.
        drawn: ClusterId,
    },
    /// One member, which agrees on the cluster's id with the others.
    One {
        /// The folders of the config's members beside its own.
        siblings: &'a [Folder],
    },
}

/// A start that is possible.
#[derive(Debug)]
pub(super) struct Plan {
    /// The config, with the rules that the chain began with.
    pub(super) config: ClusterConfig,
    /// The cluster's id, if this process runs all members and it is known.
    pub(super) cluster: Option<ClusterId>,
    /// The changes since the last start; `None` if the own folders have no chain.
    pub(super) changes: Option<Changes>,
}

/// Decides the start of the members with the folders `own`, which are none if the data is in memory.
pub(super) fn plan(
    mut config: ClusterConfig,
    own: &[Folder],
    scope: Scope<'_>,
) -> Result<Plan, NodeError> {
    let kept_time = own.iter().find_map(Folder::genesis_time);
    let (time, cluster, siblings) = match scope {
        Scope::All { now, drawn } => {
            let cluster = common_cluster(own, drawn)?;
            refuse_other_backup(own)?;
            (kept_time.or(Some(now)), cluster, &[][..])
        }
        // The folder may belong to a cluster in one process, with a genesis time of its own.
        Scope::One { siblings } => (kept_time, None, siblings),
    };
    if let Some(seconds) = time {
        config.settle_genesis_time(seconds);
    }
    let mut with_digest = own.iter().filter(|it| it.identity.is_some());
    let mut changes = None;
    if let Some(first) = with_digest.find_map(FirstRules::of) {
        changes = Some(resume(&mut config, &first)?);
    } else if let Some(adopted) = siblings.iter().find_map(|it| with_rules_of(&config, it)) {
        // Changed settings are left to the members that know the last start.
        config = adopted;
    } else if let Some(first) = FirstRules::of_config(&config)? {
        resume(&mut config, &first)?;
    } else if let Some(first) = own.iter().find_map(FirstRules::of) {
        changes = Some(resume(&mut config, &first)?);
    }
    if let Some(half) = own.iter().find(|it| it.content == Content::HalfRestored) {
        return Err(NodeError::HalfRestored(half.path.clone()));
    }
    for folder in own {
        check_owner(&config, folder)?;
    }
    Ok(Plan {
        config,
        cluster,
        changes,
    })
}

/// Returns the config with the rules in a member's folder, unless that is of other members or of another chain.
fn with_rules_of(config: &ClusterConfig, sibling: &Folder) -> Option<ClusterConfig> {
    let identity = sibling.identity?;
    let member = config.member_named(sibling.path.file_name()?.to_str()?)?;
    let (key, founders) = (member.member.public_key, config.initial_members_digest());
    let has_same_members = identity.member_key.is_none_or(|it| it.0 == key.0)
        && identity.founders.is_none_or(|it| it == founders);
    if !(has_same_members && identity.has_chain() && sibling.is_used()) {
        return None;
    }
    let mut config = config.clone();
    config.settle_genesis_time(identity.genesis_timestamp);
    resume(&mut config, &FirstRules::of(sibling)?).ok()?;
    Some(config)
}

/// Returns the id of the cluster that all folders belong to, or a new one; `None` if the folders have lost their records
/// of it. Then the stored chains have the id.
fn common_cluster(own: &[Folder], drawn: ClusterId) -> Result<Option<ClusterId>, NodeError> {
    let mut joined = own
        .iter()
        .filter_map(|it| Some((it.identity?.cluster_id?, it)));
    let Some((cluster, first)) = joined.next() else {
        return Ok(Some(drawn).filter(|_| !own.iter().any(Folder::is_used)));
    };
    match joined.find(|(other, _)| *other != cluster) {
        Some((_, other)) => Err(NodeError::TwoClusters(
            first.path.clone(),
            other.path.clone(),
        )),
        None => Ok(Some(cluster)),
    }
}

/// Refuses a restored folder with another digest than the folders of the cluster, which have the later writes. A backup
/// lacks the first accounts, so that can happen with the same config.
fn refuse_other_backup(own: &[Folder]) -> Result<(), NodeError> {
    let known = || own.iter().filter_map(|it| Some((it.identity?, &it.path)));
    let joined = known().filter(|(it, _)| it.cluster_id.is_some());
    let Some((cluster, joined)) = joined.min_by_key(|(it, _)| it.is_restored) else {
        return Ok(());
    };
    match known().find(|(it, _)| it.is_restored && it.config_id() != cluster.config_id()) {
        Some((_, restored)) => Err(NodeError::OtherBackup {
            restored: restored.clone(),
            joined: joined.clone(),
        }),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests;
