//! Refuses a start that would give others more than the user has chosen to give.
//!
//! *Invariant.* Every refusal names a way to start the same chain.

use crate::{
    config::{Config, MemberConfig, is_published},
    node::{NodeError, dir::survey::DirSurvey},
};
use futures::future::join_all;
use praline_chain::Chain;
use serde_json::Value;
use std::time::Duration;

/// The time for another member to say whether it belongs to a cluster.
const PROBE_LIMIT: Duration = Duration::from_secs(2);

/// Refuses to sign for other machines with the user's own keys, unless `--anonymous` allows it.
pub(super) fn check_own_keys(config: &Config) -> Result<(), NodeError> {
    let server = &config.server;
    if server.is_open() && server.anonymous.is_none() && !config.own_keys.is_empty() {
        return Err(NodeError::OwnKeysExposed);
    }
    Ok(())
}

/// Refuses a chain with tokens, unless `--anonymous` says what a client may do without one.
pub(super) fn check_tokens(config: &Config, chain: &Chain) -> Result<(), NodeError> {
    if config.server.anonymous.is_none() && !chain.tokens().is_empty() {
        return Err(NodeError::TokensWithoutRole);
    }
    Ok(())
}

/// Refuses to begin a cluster that anybody on the network could join with a published key. A stored
/// cluster keeps its keys, because they are a part of its identity. `surveys` describes the
/// directories of the config's members on this machine.
pub(super) async fn check_member_keys(
    config: &Config,
    surveys: &[DirSurvey],
) -> Result<(), NodeError> {
    if config.peer_host.is_loopback() || config.members.len() < 2 || config.founders.is_some() {
        return Ok(());
    }
    let programs = || config.members.iter().filter(|member| !member.is_tab());
    let Some(exposed) = programs().find(|entry| is_published(entry.member.public_key.0)) else {
        return Ok(());
    };

    // A directory that has lost its identity may still hold a chain.
    let is_stored = |survey: &DirSurvey| match survey.identity {
        Some(identity) => identity.cluster_id.is_some() || identity.config_id.is_none(),
        None => survey.is_used() && survey.spec.is_some(),
    };
    // A member that has lost its disk looks new, but the others still run.
    if surveys.iter().any(is_stored)
        || join_all(programs().map(cluster_of))
            .await
            .iter()
            .any(Option::is_some)
    {
        return Ok(());
    }
    Err(NodeError::PublishedKey {
        config: config.name(),
        member: exposed.member.name.clone(),
    })
}

/// Returns the id of the cluster that a running member belongs to.
async fn cluster_of(member: &MemberConfig) -> Option<String> {
    let http = reqwest::Client::builder()
        .tls_backend_preconfigured(praline_upstream::tls_config().ok()?)
        .no_proxy()
        .timeout(PROBE_LIMIT);
    let url = format!("http://{}/readyz?gateway", member.member.rpc_address);
    let response = http.build().ok()?.get(url).send().await.ok()?;
    let report: Value = serde_json::from_slice(&response.bytes().await.ok()?).ok()?;
    report["cluster"].as_str().map(str::to_owned)
}
