//! Keeps the cluster's *policy*: the settings of its members' configs that affect replicated data.
//!
//! Each member declares in the log what its config mentions. The newest edit of a setting is in force, so a restart
//! with an unchanged config changes nothing. A setting returns to its default when the last member that mentioned it
//! stops doing so.
//!
//! ```text
//! entries   what the log's entries about the policy do to a chain
//! history   the further rules for the settings that delete history
//! key_kinds which of the configs' keys are the user's own
//! spec      the settings that are a part of the chain spec, and the cheats that change them
//! ```
//!
//! *Invariant.* Names and values of settings are a stored format.

mod entries;
pub mod history;
mod key_kinds;
pub mod spec;
#[cfg(test)]
mod tests;

use crate::accounts::DevAccount;
use alloy::primitives::{Address, B256, keccak256};
pub use entries::{Adopted, PolicyChange};
pub use key_kinds::{KeyKind, KeyKinds};
use praline_types::MemberId;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};

/// The names of the settings that code refers to. Most are their keys in a config.
pub mod names {
    /// The dev accounts with their initial balances.
    pub const ACCOUNTS: &str = "accounts";
    /// The addresses without keys that a config funds, but the first block has not.
    pub const FUNDED: &str = "accounts.funded";
    /// `mining.automine` and `mining.interval_ms`, which depend on each other.
    pub const MINING_MODE: &str = "mining.mode";
    /// The window of kept blocks as text, or `null` to keep all.
    pub const KEEP_BLOCKS: &str = "storage.keep_history";
    /// The window of kept states.
    pub const KEEP_STATES: &str = "storage.prune_history";
    /// The window of kept transactions.
    pub const KEEP_TRANSACTIONS: &str = "storage.transaction_block_keeper";
    /// The seconds for which pruning waits after a jump of time.
    pub const PRUNE_WAIT: &str = "storage.prune_wait_seconds";
    /// The number of named chains.
    pub const CHAINS_MAX: &str = "cluster.chains_max";
    /// The stored size of a chain that is not configured.
    pub const CHAIN_BYTES_MAX: &str = "cluster.chain_bytes_max";
    /// The stored size of all named chains together.
    pub const CHAINS_DISK_BYTES_MAX: &str = "cluster.chains_disk_bytes_max";
    /// The seconds without use after which a chain without its own `ttl` ends.
    pub const CHAIN_TTL: &str = "cluster.chain_ttl_seconds";
    /// Precedes the name of a configured chain.
    pub const CHAIN_PREFIX: &str = "chains.";

    /// Returns the name of a configured chain's own window of kept blocks.
    pub fn keep_blocks_of(chain: &str) -> String {
        format!("{CHAIN_PREFIX}{chain}.keep_history")
    }
}

/// Settings by their names.
pub type Values = BTreeMap<String, Value>;
/// The private keys of dev accounts.
pub type Keys = BTreeMap<Address, B256>;

/// Stands for the members of the cluster that a backup was taken from. Real ids begin at 1.
pub const EARLIER_CLUSTER: MemberId = 0;

/// What one config says.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, derive_more::Debug)]
#[debug("Declaration({members:?})")]
#[serde(default, rename_all = "camelCase")]
pub struct Declaration {
    /// The members that run on this config.
    pub members: Vec<MemberId>,
    /// Whether they were added to a running cluster.
    pub is_added: bool,
    /// The settings that the config or a flag mentions.
    pub mentioned: Values,
    /// The other settings of the chain spec. Their defaults depend on the hardfork and the genesis file.
    pub defaults: Values,
    /// The keys of its accounts, with which members that lack them sign.
    pub keys: Keys,
    /// Whether its accounts are those of the default mnemonic, which yields to a random one of the chain.
    pub has_default_mnemonic: bool,
}

impl Declaration {
    /// Sets the keys.
    pub fn set_keys(&mut self, accounts: &[DevAccount]) {
        self.keys = accounts
            .iter()
            .map(|account| (account.address, account.key))
            .collect();
    }
}

fn digest(value: &impl Serialize) -> B256 {
    // These types have only text as keys, so encoding cannot fail.
    keccak256(serde_json::to_vec(value).unwrap_or_default())
}

/// A value with the members whose configs have it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Mention {
    value: Value,
    members: BTreeSet<MemberId>,
}

/// The settings of a cluster.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, derive_more::Debug)]
#[debug("Policy({mentions:?})")]
#[serde(default, rename_all = "camelCase")]
pub struct Policy {
    /// The mentions of each setting, of which the last one is in force.
    mentions: BTreeMap<String, Vec<Mention>>,
    defaults: Values,
    keys: Keys,
    /// The digest of each member's last declaration.
    declared: BTreeMap<MemberId, B256>,
    is_complete: bool,
}

impl Policy {
    /// Returns whether the log has no settings.
    pub fn is_empty(&self) -> bool {
        self.declared.is_empty() && self.mentions.is_empty()
    }

    /// Returns whether an initial member has declared its config, or all members have. Until then a missing setting
    /// may only be unknown, as during an upgrade.
    pub fn is_complete(&self) -> bool {
        self.is_complete
    }

    /// Returns whether this is the last declaration of its members.
    pub fn has(&self, declaration: &Declaration) -> bool {
        let digest = digest(declaration);
        (declaration.members.iter()).all(|id| self.declared.get(id) == Some(&digest))
    }

    /// Returns whether a member has ever declared its config.
    pub fn knows(&self, member: MemberId) -> bool {
        self.declared.contains_key(&member)
    }

    /// Returns the mentioned settings that are in force, each with the members that have this value.
    pub fn mentioned(&self) -> impl Iterator<Item = (&String, &Value, &BTreeSet<MemberId>)> {
        self.mentions.iter().filter_map(|(name, mentions)| {
            let mention = if history::is_window(name) {
                history::in_force(mentions)?
            } else {
                mentions.last().filter(|_| !history::is_marker(name))?
            };
            Some((name, &mention.value, &mention.members))
        })
    }

    /// Returns the value that a member's config has for a setting.
    pub fn mention_of(&self, member: MemberId, name: &str) -> Option<&Value> {
        let mut mentions = self.mentions.get(name)?.iter();
        Some(
            &mentions
                .find(|mention| mention.members.contains(&member))?
                .value,
        )
    }

    /// Returns all settings that are in force.
    pub fn values(&self) -> Values {
        let mut values = self.defaults.clone();
        values.extend(
            self.mentioned()
                .map(|(name, value, _)| (name.clone(), value.clone())),
        );
        values
    }

    /// Returns the keys of the dev accounts.
    pub fn keys(&self) -> &Keys {
        &self.keys
    }

    /// Takes the edits of a config since its last declaration. `cluster` has the ids of all members, if they are known.
    pub fn declare(
        &mut self,
        config: &Declaration,
        cluster: Option<&[MemberId]>,
        has_random_mnemonic: bool,
    ) {
        let is_member =
            |id: &MemberId| cluster.map_or(*id != EARLIER_CLUSTER, |all| all.contains(id));
        let is_first = !config.members.iter().any(|id| self.knows(*id));
        let known = self.mentions.keys().chain(config.mentioned.keys());
        let mut all: BTreeSet<String> = known.chain(config.defaults.keys()).cloned().collect();
        if has_random_mnemonic && config.has_default_mnemonic {
            all.remove(names::ACCOUNTS);
        }
        for name in all {
            let value = config.mentioned.get(&name);
            let is_edited = (config.members.iter()).any(|id| self.mention_of(*id, &name) != value);
            let mut mentions = self.mentions.remove(&name).unwrap_or_default();
            if is_edited {
                // A member that has left cannot withdraw its value, so the next edit does.
                let stays =
                    |id: &MemberId| !config.members.contains(id) && (is_first || is_member(id));
                for mention in &mut mentions {
                    mention.members.retain(stays);
                }
                if let Some(value) = value {
                    // The config of a new member may be an old copy, and a restored one may be as the backup knew it.
                    let is_restored = |old: &Mention| {
                        old.value == *value && old.members.contains(&EARLIER_CLUSTER)
                    };
                    let is_joining =
                        is_first && (config.is_added || mentions.iter().any(is_restored));
                    add_mention(&mut mentions, value, &config.members, is_joining);
                }
                drop_withdrawn(&mut mentions);
            }
            if !mentions.is_empty() {
                self.defaults.remove(&name);
                self.mentions.insert(name, mentions);
            } else if let Some(default) = config
                .defaults
                .get(&name)
                .filter(|_| is_edited || !config.is_added)
            {
                self.defaults.insert(name, default.clone());
            }
        }
        self.keys.extend(&config.keys);
        self.drop_unused_keys();
        self.declared.retain(|id, _| is_member(id));
        let digest = digest(config);
        self.declared
            .extend(config.members.iter().map(|id| (*id, digest)));
        self.is_complete |=
            !config.is_added || cluster.is_some_and(|all| all.iter().all(|id| self.knows(*id)));
    }

    fn drop_unused_keys(&mut self) {
        let mentions = self.mentions.get(names::ACCOUNTS).into_iter().flatten();
        let lists = mentions
            .map(|mention| &mention.value)
            .chain(self.defaults.get(names::ACCOUNTS));
        let used: BTreeSet<Address> = lists
            .flat_map(spec::listed_accounts)
            .map(|(address, _)| address)
            .collect();
        self.keys.retain(|address, _| used.contains(address));
    }

    /// Returns what a backup keeps. It must not have the accounts' keys, so the chain spec of a restored cluster follows
    /// that cluster's config.
    pub(crate) fn for_backup(&self) -> Self {
        let mut mentions = self.mentions.clone();
        mentions.retain(|name, _| !spec::has_setting(name));
        for mention in mentions.values_mut().flatten() {
            mention.members = [EARLIER_CLUSTER].into();
        }
        Self {
            mentions,
            ..Self::default()
        }
    }
}

/// Drops the values that no config has. The one in force goes last, so that a removal never revives an overruled value.
fn drop_withdrawn(mentions: &mut Vec<Mention>) {
    let in_force = mentions.pop();
    mentions.retain(|mention| !mention.members.is_empty());
    let is_mentioned = !mentions.is_empty();
    mentions.extend(in_force.filter(|last| is_mentioned || !last.members.is_empty()));
}

/// Adds members to the mention of a value, and puts that in force unless they are joining.
fn add_mention(mentions: &mut Vec<Mention>, value: &Value, members: &[MemberId], is_joining: bool) {
    let found = mentions.iter().position(|mention| mention.value == *value);
    if found.is_none() {
        mentions.insert(
            0,
            Mention {
                value: value.clone(),
                members: BTreeSet::new(),
            },
        );
    }
    let index = found.unwrap_or(0);
    mentions[index].members.extend(members);
    if !is_joining {
        mentions[index..].rotate_left(1);
    }
}
