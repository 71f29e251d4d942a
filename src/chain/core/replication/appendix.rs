//! Holds the values of a chain that are newer than version 0.2.0.
//!
//! [`Settings`](crate::settings::Settings) is a released type, and postcard has no optional fields. The appendix is
//! stored as JSON at the end of a checkpoint, so a later version can add a field.
//!
//! *Invariants.* Each field's default is the behaviour of 0.2.0. Only an entry that all members understand changes a
//! field, because older members drop the appendix. Reverts and resets keep it, unless a field says otherwise.

pub mod identity;

use super::{
    catalogue::Catalogue,
    policy::{Adopted, KeyKinds, Policy},
    startup::Housekeeping,
};
use crate::{BlockRules, cheats::snapshot_ids::SnapshotIds, spec::habits::LoggedHabits};
use identity::{Instance, RandomAccounts};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeSet, sync::Arc};

/// The values of a chain that are newer than version 0.2.0.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Appendix {
    /// Whether each snapshot has an entry of its own in the store, instead of a place in each checkpoint.
    pub separate_snapshots: bool,
    /// Whether a load keeps the snapshots whose blocks it does not replace.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) loads_keep_snapshots: bool,
    /// Where blocks depart from Ethereum's rules.
    #[serde(skip_serializing_if = "BlockRules::is_default")]
    pub block_rules: BlockRules,
    /// The beginning of the kept history, if the chain is pruned. A revert may lower it, and a reset removes it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) horizon: Option<crate::archive::Horizon>,
    /// The accounts of `--mnemonic-random`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub random_accounts: Option<Arc<RandomAccounts>>,
    /// The instance id of a restored or upgraded chain. No other value depends on it, so it also changes without an
    /// entry.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub instance: Option<Instance>,
    /// The chaos URLs that change the chain.
    #[serde(skip_serializing_if = "crate::chaos::Chaos::is_empty")]
    pub(crate) chaos: crate::chaos::Chaos,
    /// The named chains of the cluster.
    #[serde(skip_serializing_if = "Catalogue::is_empty")]
    pub(crate) catalogue: Arc<Catalogue>,
    /// The settings of the cluster.
    #[serde(skip_serializing_if = "Policy::is_empty")]
    pub(crate) policy: Arc<Policy>,
    /// What this chain has taken from them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) adopted: Option<Arc<Adopted>>,
    /// The kinds of the keys that configs have given to the cluster.
    #[serde(skip_serializing_if = "KeyKinds::is_empty")]
    pub(crate) key_kinds: Arc<KeyKinds>,
    /// The entries that have left the chain new. A member that drops this only takes the chain for a used one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) housekeeping: Option<Housekeeping>,
    /// The habits of the imitated node that are in force.
    #[serde(skip_serializing_if = "LoggedHabits::is_default")]
    pub(crate) habits: LoggedHabits,
    /// The habits that were in force before, each after the last version of the chain that had
    /// them. Only replays read these, so a member that drops them still builds the same blocks.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) earlier_habits: Vec<(u64, LoggedHabits)>,
    /// A block from which on no timestamp decreases, if an earlier one has. After a revert, it may lie beyond the head.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) times_ascend_from: Option<u64>,
    /// The price that a client has put in place of the configured default gas price, in wei.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) default_gas_price: Option<u64>,
    /// The block gas limits that a cheat has replaced, each after the id of the newest snapshot that was taken with it.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) replaced_gas_limits: Vec<(u64, u64)>,
    /// The ids of the snapshots, where they differ from their keys.
    #[serde(skip_serializing_if = "SnapshotIds::is_empty")]
    pub(crate) snapshot_ids: SnapshotIds,
    /// The names of the tokens that a restore has suspended.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) suspended_tokens: Arc<BTreeSet<String>>,
    /// The saved point to which clients return the chain.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) baseline: Option<Arc<crate::baseline::Baseline>>,
    /// The newest block that was mined with transactions, unless the chain has gone back since. No
    /// entry depends on it, so a member that drops it only mines no trailing blocks.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) last_busy_block: Option<u64>,
}

impl crate::Chain {
    /// Returns the values that are newer than version 0.2.0.
    pub fn appendix(&self) -> &Appendix {
        &self.appendix
    }
}
