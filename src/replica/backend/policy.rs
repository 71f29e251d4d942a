//! Writes a member's config to the log, and lets chains adopt the resulting settings.

use crate::{
    Replica,
    api::{Backend as _, WriteError},
};
use praline_chain::{
    command::Extension,
    policy::{Declaration, EARLIER_CLUSTER, Policy, PolicyChange},
    spec::ChainSpec,
};
use praline_types::MemberId;
use std::{mem, sync::Arc};

/// Describes the windows of history that a member's user may expect, but that delete nothing.
fn spared_history(policy: &Policy, own: MemberId) -> impl Iterator<Item = String> {
    let lapsed = policy.lapsed_windows().filter_map(|(name, window)| {
        let window = praline_chain::policy::history::window_of(window)?;
        Some(format!("the backup's `{name}` of {window} no longer deletes history, because no config of this cluster has that key"))
    });
    let left = policy
        .mentioned()
        .filter(move |(name, ..)| policy.is_left_by_flag(own, name));
    lapsed.chain(left.map(|(name, ..)| {
        format!("the config's `{name}` is not in force, because it would delete history that was kept while a flag replaced it; to apply it, change its value")
    }))
}

impl Replica {
    /// Completes the member's start with what its config declares, which [`Self::share_config`]
    /// tells the others. This cannot be a setting, because a random mnemonic is known only once the
    /// cluster runs. Named chains need the accounts, so the member serves them from now on.
    pub fn complete(&self, declaration: Option<Declaration>) {
        if let Some(mut config) = declaration {
            let has_peers = self.0.config.members.len() > 1;
            self.0.shared.policy.change(|sources| {
                sources.private_keys = (!has_peers).then(|| mem::take(&mut config.keys));
                sources.own = Some(config);
            });
        }
        self.run_chains();
    }

    /// Returns whether the log, as far as it is applied here, lacks something of this member's config.
    pub fn has_unshared_config(&self) -> bool {
        self.0.shared.policy.in_force().undeclared.is_some()
    }

    /// Returns the chain spec with the cluster's settings, which this member's config may lack.
    pub fn spec_in_force(&self) -> ChainSpec {
        self.0.shared.policy.in_force().asked.clone()
    }

    /// Logs the edits of this member's config, and applies them to the main chain. It is safe to repeat this. Returns
    /// warnings about settings that do not follow the config.
    pub async fn share_config(&self) -> Result<Vec<String>, WriteError> {
        self.0.read_index.wait().await?;
        let (before, mut warnings) = (Arc::clone(self.local().policy()), Vec::new());
        if let Some(config) = self.0.shared.policy.in_force().undeclared.clone() {
            let cluster = self.0.members.membership().members.into_keys().collect();
            self.write_policy(PolicyChange::Declare { config, cluster })
                .await?;
            warnings = self.overruled(&before);
        }
        let chain = self.local();
        warnings.extend(spared_history(chain.policy(), self.0.config.id));
        if let Some(PolicyChange::Adopt { change, .. }) =
            self.0.shared.policy.in_force().adoption(&chain, false)
        {
            let skipped = chain.skipped_settings(&change);
            warnings.extend(
                skipped.map(|reason| format!("cannot apply a setting of the config: {reason}")),
            );
        }
        self.adopt_policy().await?;
        Ok(warnings)
    }

    /// Describes the settings that this member's config has set or removed in vain, and those from a backup.
    fn overruled(&self, before: &Policy) -> Vec<String> {
        let (chain, own) = (self.local(), self.0.config.id);
        let policy = chain.policy();
        let name_of = |id: &MemberId| match *id {
            EARLIER_CLUSTER => "the restored backup".to_owned(),
            id => format!("the config of {}", self.0.members.name(id)),
        };
        let overruled = policy.mentioned().filter(|(name, _, members)| {
            let is_concerned = members.contains(&EARLIER_CLUSTER)
                || before
                    .mention_of(own, name)
                    .or(policy.mention_of(own, name))
                    .is_some();
            is_concerned && !members.contains(&own)
        });
        overruled
            .map(|(name, _, members)| {
                if members.is_empty() {
                    return format!(
                        "the cluster keeps its setting `{name}` until no config has that key"
                    );
                }
                let sources: Vec<_> = members.iter().map(name_of).collect();
                format!(
                    "the cluster keeps its setting `{name}`, which comes from {}",
                    sources.join(" and ")
                )
            })
            .collect()
    }

    /// Brings this chain in line with the cluster's settings.
    pub(crate) async fn adopt_policy(&self) -> Result<(), WriteError> {
        let shared = &self.0.shared;
        let due = || {
            shared
                .policy
                .in_force()
                .adoption(&shared.head(), shared.is_named)
        };
        if due().is_some() {
            // After a restart, a named chain may be ahead of the settings that this member has applied.
            self.0.read_index.wait().await?;
        }
        while let Some(change) = due() {
            self.write_policy(change).await?;
        }
        Ok(())
    }

    pub(crate) async fn write_policy(&self, change: PolicyChange) -> Result<(), WriteError> {
        self.submit(Extension::Policy(Arc::new(change)).into(), None)
            .await
            .map(drop)
    }
}
