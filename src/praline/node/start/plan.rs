//! Decides a start from the config and the surveyed directories, without I/O.
//!
//! A member needs the initial chain spec before it connects to a peer, and that spec may differ from the config
//! (see [`super::settings`]). It comes from the first of these sources that has it:
//!
//! 1. an own directory with its digest;
//! 2. a sibling member's directory, which on another machine may be a copy of that directory's JSON files;
//! 3. the config's `cluster.first_rules`, which `praline member add` writes;
//! 4. an own directory that has lost its digest. The digest covers the keys of the initial accounts, which the config
//!    may have lost, so a recomputed digest is the last resort.
//!
//! *Invariant.* A start binds a directory to its config only when the member joins a cluster, or gets a backup.

use super::{
    genesis,
    settings::{Changes, InitialSpec, resume},
};
use crate::{
    config::Config,
    node::{
        NodeError,
        dir::{
            data_dir::check_owner,
            survey::{Content, DirSurvey},
        },
    },
};
use praline_consensus::ClusterId;

/// The members that a process runs, with what their start depends on besides their directories.
#[derive(Clone, Copy, Debug)]
pub(super) enum Scope<'a> {
    /// All members.
    All {
        /// The genesis time of a new chain, Unix seconds.
        now: u64,
        /// The id of a new cluster.
        random_id: ClusterId,
    },
    /// One member, which agrees on the cluster's id with the others.
    One {
        /// The directories of the config's members beside its own.
        siblings: &'a [DirSurvey],
    },
}

/// The decisions for a valid start.
#[derive(Debug)]
pub(super) struct StartPlan {
    /// The config, with the initial chain spec.
    pub(super) config: Config,
    /// The cluster's id, if this process runs all members and it is known.
    pub(super) cluster: Option<ClusterId>,
    /// The changes since the last start; `None` if the own directories have no chain.
    pub(super) changes: Option<Changes>,
}

/// Decides the start of the members with the directories `own`, which are none if the data is in memory.
pub(super) fn plan(
    mut config: Config,
    own: &[DirSurvey],
    scope: Scope<'_>,
) -> Result<StartPlan, NodeError> {
    let kept_time = own.iter().find_map(DirSurvey::genesis_time);
    let (time, cluster, siblings) = match scope {
        Scope::All { now, random_id } => {
            let cluster = common_cluster(own, random_id)?;
            refuse_other_backup(own)?;
            (kept_time.or(Some(now)), cluster, &[][..])
        }
        // The directory may belong to a cluster in one process, with a genesis time of its own.
        Scope::One { siblings } => (kept_time, None, siblings),
    };
    if let Some(seconds) = time {
        config.settle_genesis_time(seconds);
    }
    let is_new_chain = is_new_chain(&config, own, siblings);
    let mut with_digest = own.iter().filter(|survey| survey.identity.is_some());
    let mut changes = None;
    if let Some(first) = with_digest.find_map(InitialSpec::of) {
        changes = Some(resume(&mut config, &first)?);
    } else if let Some(adopted) = siblings
        .iter()
        .find_map(|sibling| with_spec_of(&config, sibling))
    {
        // Changed settings are left to the members that know the last start.
        config = adopted;
    } else if let Some(first) = InitialSpec::of_config(&config)? {
        resume(&mut config, &first)?;
    } else if let Some(first) = own.iter().find_map(InitialSpec::of) {
        changes = Some(resume(&mut config, &first)?);
    } else if let Some(survey) = own.iter().find(|survey| survey.identity.is_some()) {
        genesis::settle_by_digest(&mut config, survey);
    } else if matches!(scope, Scope::All { .. }) && !own.iter().any(DirSurvey::is_used) {
        genesis::settle_new(&mut config);
    }
    if let Some(half) = own
        .iter()
        .find(|survey| survey.content == Content::HalfRestored)
    {
        return Err(NodeError::HalfRestored(half.path.clone()));
    }
    for survey in own {
        check_owner(&config, survey)?;
    }
    config.history.is_new_chain = is_new_chain;
    Ok(StartPlan {
        config,
        cluster,
        changes,
    })
}

/// Returns whether the chain is known to have begun with version 0.3.0 or a later one.
fn is_new_chain(config: &Config, own: &[DirSurvey], siblings: &[DirSurvey]) -> bool {
    let known = own
        .iter()
        .chain(siblings)
        .filter_map(|survey| match survey.identity {
            Some(identity) => Some(identity.is_prunable),
            None => survey.is_used().then_some(false),
        });
    // An added member, or one with peers on other machines, may join a chain of any age.
    let is_initial =
        config.first_rules.is_none() && config.founders.is_none() && config.is_on_one_machine();
    known
        .reduce(|one, other| one && other)
        .unwrap_or(is_initial)
}

/// Returns the config with a sibling's chain spec, unless the sibling has other members or another chain.
fn with_spec_of(config: &Config, sibling: &DirSurvey) -> Option<Config> {
    let identity = sibling.identity?;
    let member = config.member_named(sibling.path.file_name()?.to_str()?)?;
    let (key, founders) = (member.member.public_key, config.initial_members_digest());
    let has_same_members = identity.member_key.is_none_or(|known| known.0 == key.0)
        && identity.founders.is_none_or(|known| known == founders);
    if !(has_same_members && identity.has_chain() && sibling.is_used()) {
        return None;
    }
    let mut config = config.clone();
    config.settle_genesis_time(identity.genesis_timestamp);
    resume(&mut config, &InitialSpec::of(sibling)?).ok()?;
    Some(config)
}

/// Returns the id of the cluster that all directories belong to, or a new one; `None` if the directories have lost
/// their records of it. Then the stored chains have the id.
fn common_cluster(own: &[DirSurvey], random_id: ClusterId) -> Result<Option<ClusterId>, NodeError> {
    let mut joined = own
        .iter()
        .filter_map(|survey| Some((survey.identity?.cluster_id?, survey)));
    let Some((cluster, first)) = joined.next() else {
        return Ok((!own.iter().any(DirSurvey::is_used)).then_some(random_id));
    };
    match joined.find(|(other, _)| *other != cluster) {
        Some((_, other)) => Err(NodeError::TwoClusters(
            first.path.clone(),
            other.path.clone(),
        )),
        None => Ok(Some(cluster)),
    }
}

/// Refuses a restored directory with another digest than the directories of the cluster, which have the later writes. A
/// backup lacks the initial accounts, so that can happen with the same config.
fn refuse_other_backup(own: &[DirSurvey]) -> Result<(), NodeError> {
    let known = || {
        own.iter()
            .filter_map(|survey| Some((survey.identity?, &survey.path)))
    };
    let joined = known().filter(|(identity, _)| identity.cluster_id.is_some());
    let Some((cluster, joined)) = joined.min_by_key(|(identity, _)| identity.is_restored) else {
        return Ok(());
    };
    match known()
        .find(|(identity, _)| identity.is_restored && identity.config_id() != cluster.config_id())
    {
        Some((_, restored)) => Err(NodeError::OtherBackup {
            restored: restored.clone(),
            joined: joined.clone(),
        }),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests;
