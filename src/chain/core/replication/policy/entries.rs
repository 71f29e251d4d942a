//! Applies the entries about the policy. The main chain stores the policy, and each chain adopts it by an entry of its
//! own, so that a sleeping chain stays asleep.

use super::{Declaration, KeyKinds, Keys, Policy, Values, digest, spec};
use crate::{
    ApplyError, Chain, Fork, Rejection, archive::StateChanges, command::SettingsChange,
    history::History,
};
use alloy::primitives::B256;
use praline_types::MemberId;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// The settings of the chain spec that a chain has taken from the policy.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, derive_more::Debug)]
#[debug("Adopted({digest})")]
pub struct Adopted {
    /// The settings.
    pub values: Values,
    /// The keys of the dev accounts.
    pub keys: Keys,
    /// The digest of both.
    pub digest: B256,
}

impl Adopted {
    /// Returns the dev accounts in their order.
    pub(crate) fn accounts(&self) -> impl Iterator<Item = alloy::primitives::Address> {
        let listed = self
            .values
            .get(super::names::ACCOUNTS)
            .into_iter()
            .flat_map(spec::listed_accounts);
        listed.map(|(address, _)| address)
    }

    /// Returns what chains adopt of a policy.
    pub fn of(policy: &Policy) -> Self {
        let (mut values, keys) = (policy.values(), policy.keys().clone());
        values.retain(|name, _| spec::has_setting(name));
        Self {
            digest: digest(&(&values, &keys)),
            values,
            keys,
        }
    }
}

/// An entry about the policy. Its larger parts are JSON, so that they can get more fields.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum PolicyChange {
    /// Records a member's config on the main chain.
    Declare {
        /// What the config says.
        #[serde(with = "crate::wire::json")]
        config: Declaration,
        /// The ids of all members.
        cluster: Vec<MemberId>,
    },
    /// Brings a chain in line with the policy.
    Adopt {
        /// The new settings.
        #[serde(with = "crate::wire::json")]
        settings: Arc<Adopted>,
        /// The digest of the settings that they replace. If the chain has others by now, nothing changes.
        replaces: Option<B256>,
        /// The cheats that lead from those to the new ones.
        change: SettingsChange,
    },
    /// Sets the time without use after which a named chain ends.
    Lifetime {
        /// The chain's number.
        number: u64,
        /// That time, milliseconds; 0: never.
        ttl_ms: u64,
        /// Whether it is the cluster's default, and changes with that.
        is_default: bool,
        /// The time at which it is due, Unix milliseconds.
        expires_at_ms: u64,
    },
    /// Records who has created a named chain.
    Creator {
        /// The chain's number.
        number: u64,
        /// The name of the creator's token.
        token: String,
    },
    /// Records the kinds of a start's keys on the main chain.
    KeyKinds(KeyKinds),
}

impl PolicyChange {
    /// Returns whether the entry changes what a reset of the chain would undo.
    pub(crate) fn has_cheats(&self) -> bool {
        matches!(self, Self::Adopt { change, .. } if !change.cheats.is_empty())
    }
}

impl Chain {
    /// Returns the settings of the cluster whose main chain this is.
    pub fn policy(&self) -> &Arc<Policy> {
        &self.appendix.policy
    }

    /// Returns what the chain has taken from the policy, if it has.
    pub fn adopted(&self) -> Option<&Adopted> {
        self.appendix.adopted.as_deref()
    }

    pub(crate) fn check_policy(&self, change: &PolicyChange) -> Result<(), Rejection> {
        match change {
            PolicyChange::Adopt { change, .. } => self.check_funding(change),
            PolicyChange::Lifetime { number, .. } | PolicyChange::Creator { number, .. }
                if self.catalogue().get(*number).is_none() =>
            {
                Err(Rejection::InvalidValue(
                    "the chain was deleted meanwhile".to_owned(),
                ))
            }
            _ => Ok(()),
        }
    }

    pub(crate) fn apply_policy(
        &mut self,
        change: &PolicyChange,
        history: &dyn History,
        changes: &mut StateChanges,
    ) -> Result<(), ApplyError> {
        match change {
            PolicyChange::Declare { config, cluster } => {
                let is_random = self.appendix.random_accounts.is_some();
                Arc::make_mut(&mut self.appendix.policy).declare(config, Some(cluster), is_random);
            }
            PolicyChange::Adopt {
                settings,
                replaces,
                change,
            } => {
                if self.adopted().map(|adopted| adopted.digest) == *replaces {
                    self.appendix.adopted = Some(Arc::clone(settings));
                    self.follow_adopted();
                    self.apply_settings(change, history, changes)?;
                }
            }
            PolicyChange::KeyKinds(kinds) => {
                Arc::make_mut(&mut self.appendix.key_kinds).extend(kinds);
            }
            PolicyChange::Creator { number, token } => {
                Arc::make_mut(&mut self.appendix.catalogue)
                    .creators
                    .insert(*number, token.clone());
            }
            &PolicyChange::Lifetime {
                number,
                ttl_ms,
                is_default,
                expires_at_ms,
            } => {
                Arc::make_mut(&mut self.appendix.catalogue).set_lifetime(
                    number,
                    ttl_ms,
                    is_default,
                    expires_at_ms,
                );
            }
        }
        Ok(())
    }

    /// Puts the adopted settings that no cheat changes into the chain spec, which a member has from its own config.
    pub(crate) fn follow_adopted(&mut self) {
        let Some(adopted) = self.adopted() else {
            return;
        };
        let mut configured = Arc::clone(self.configured_spec());
        let asked = spec::with_values(&configured, &adopted.values, &adopted.keys);
        let own = Arc::make_mut(&mut configured);
        spec::follow_building(own, &asked);
        own.local.shares_seconds = asked.local.shares_seconds;
        for account in &mut own.accounts {
            account.key = *adopted.keys.get(&account.address).unwrap_or(&account.key);
        }
        match self.fork.take() {
            None => self.spec = configured,
            Some(fork) => {
                self.spec = Arc::new(fork.base.rules(&configured));
                self.fork = Some(Arc::new(Fork::new(Arc::clone(&fork.base), configured)));
            }
        }
    }
}
