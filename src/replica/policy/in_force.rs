//! Computes the settings that are in force at a member.

use super::Sources;
use crate::config::ChainSettings;
use praline_chain::{
    Chain,
    command::{Cheat, SettingsChange},
    policy::{Adopted, Declaration, Policy, PolicyChange, Values, names, spec},
    pruning::KeepHistory,
    spec::ChainSpec,
};
use serde_json::Value;
use std::sync::Arc;

const CHAINS_DISK_BYTES_DEFAULT: u64 = 32 << 30;

/// The settings of a cluster, as a member applies them.
#[derive(derive_more::Debug)]
#[debug("InForce({keep:?})")]
pub(crate) struct InForce {
    /// The history of the chains that have no window of their own.
    pub(super) keep: KeepHistory,
    pub(crate) chains: Arc<ChainSettings>,
    /// The stored size of all named chains together.
    pub(crate) chains_disk_bytes_max: u64,
    /// Whether the settings are known well enough to delete data by them.
    pub(crate) may_delete: bool,
    pub(super) after_reset: Vec<Cheat>,
    /// The chain spec of a config with all these settings.
    pub(crate) asked: ChainSpec,
    /// This member's declaration, while the log lacks it.
    pub(crate) undeclared: Option<Declaration>,
    /// What chains adopt; `None` while the members may disagree.
    adopted: Option<Arc<Adopted>>,
    is_logged: bool,
}

/// Returns the cheats that lead from the chain's first settings to those in force.
fn after_reset(sources: &Sources, asked: &ChainSpec) -> Vec<Cheat> {
    let mut cheats = spec::after_reset(&sources.first, asked);
    let indexes = sources.locked_accounts.iter();
    for account in indexes.filter_map(|index| asked.accounts.get(*index)) {
        let address = account.address;
        cheats.push(Cheat::LockAccount { address });
    }
    cheats
}

impl InForce {
    pub(super) fn of(sources: &Sources) -> Self {
        let logged = &sources.logged;
        let own = sources
            .own
            .as_ref()
            .map(|config| logged.declaration_for(config));
        let own = own.as_ref();
        let mut policy = Policy::clone(logged);
        let edited = own.filter(|own| !logged.has(own));
        if let Some(own) = edited {
            policy.declare(own, None, sources.has_random_mnemonic);
        }
        // A node without peers needs the log only for the settings that its backups keep.
        let undeclared = edited.filter(|own| {
            sources.private_keys.is_none()
                || !logged.is_empty()
                || !own.mentioned.keys().all(|name| spec::has_setting(name))
        });
        let (values, keys) = (policy.values(), sources.private_keys.as_ref());
        let asked = spec::with_values(&sources.first, &values, keys.unwrap_or(policy.keys()));
        // Before a member has read its config, a window in the log may be one that the config has just widened.
        let may_delete = policy.is_empty() || (own.is_some() && policy.is_complete());
        let kept = |blocks: Option<&Value>| {
            if may_delete {
                kept_history(blocks, &values)
            } else {
                KeepHistory::default()
            }
        };
        let mut chains = sources.chains.clone();
        let named = values
            .keys()
            .filter_map(|name| name.strip_prefix(names::CHAIN_PREFIX));
        for name in named.filter(|name| !name.contains('.')) {
            // A window that has lapsed must not give way to the main chain's, which may be narrower.
            let key = names::keep_blocks_of(name);
            let has_lapsed = policy.lapsed_windows().any(|(lapsed, _)| *lapsed == key);
            let own = values.get(&key).or(has_lapsed.then_some(&Value::Null));
            chains
                .configured
                .insert(name.to_owned(), own.map(|own| kept(Some(own))));
        }
        let number = |name| values.get(name).and_then(Value::as_u64);
        chains.count_max =
            number(names::CHAINS_MAX).map_or(chains.count_max, |count| count as usize);
        chains.bytes_max = number(names::CHAIN_BYTES_MAX).unwrap_or(chains.bytes_max);
        chains.ttl_ms =
            number(names::CHAIN_TTL).map_or(chains.ttl_ms, |seconds| seconds.saturating_mul(1000));
        let store_bytes_max = chains.is_store_in_memory.then_some(chains.memory_bytes_max);
        Self {
            keep: sources
                .keep
                .unwrap_or_else(|| kept(values.get(names::KEEP_BLOCKS))),
            chains: Arc::new(chains),
            chains_disk_bytes_max: number(names::CHAINS_DISK_BYTES_MAX)
                .or(store_bytes_max)
                .unwrap_or(CHAINS_DISK_BYTES_DEFAULT),
            may_delete,
            after_reset: after_reset(sources, &asked),
            asked,
            adopted: (undeclared.is_none() && policy.is_complete())
                .then(|| Arc::new(Adopted::of(&policy))),
            undeclared: undeclared.cloned(),
            is_logged: !logged.is_empty(),
        }
    }

    /// Returns the entry that brings a chain in line with the settings, if it needs one.
    pub(crate) fn adoption(&self, chain: &Chain, is_named: bool) -> Option<PolicyChange> {
        let (settings, last) = (self.adopted.as_ref()?, chain.adopted());
        let replaces = last.map(|last| last.digest);
        if replaces == Some(settings.digest) {
            return None;
        }
        let first = chain.configured_spec();
        let last = last.map(|last| spec::with_values(first, &last.values, &last.keys));
        let (mut cheats, accounts_before) = match (&last, is_named) {
            (Some(last), false) => (spec::setting_changes(last, &self.asked), last),
            // Until now, each start has applied the changes of its own config.
            (None, false) => (Vec::new(), &self.asked),
            // A named chain gets the other settings at its next reset.
            (last, true) => (Vec::new(), last.as_ref().unwrap_or(first)),
        };
        let (mut before, wanted) = (
            spec::addresses(accounts_before),
            spec::addresses(&self.asked),
        );
        if last.is_none() {
            before
                .retain(|address| !(chain.has_lost_account(*address) && wanted.contains(address)));
        }
        let mut funded = spec::account_changes(&before, &self.asked, &mut cheats);
        funded.extend(spec::newly_funded(
            last.as_ref().unwrap_or(first),
            &self.asked,
        ));
        let has_changes = !cheats.is_empty() || !funded.is_empty();
        let is_shuffled = || {
            let kept = wanted.iter().filter(|address| chain.has_account(**address));
            !kept
                .zip(chain.accounts())
                .all(|(wanted, listed)| *wanted == listed)
        };
        (self.is_logged || replaces.is_some() || has_changes || is_shuffled()).then(|| {
            PolicyChange::Adopt {
                settings: Arc::clone(settings),
                replaces,
                change: SettingsChange {
                    digest: settings.digest,
                    cheats,
                    funded,
                },
            }
        })
    }
}

fn kept_history(blocks: Option<&Value>, values: &Values) -> KeepHistory {
    let window = |value: Option<&Value>| praline_chain::policy::history::window_of(value?);
    let mut keep = KeepHistory::new(window(blocks), window(values.get(names::KEEP_STATES)));
    keep.transactions = window(values.get(names::KEEP_TRANSACTIONS));
    keep.wait_seconds = (keep.blocks).and(values.get(names::PRUNE_WAIT).and_then(Value::as_u64));
    keep
}
