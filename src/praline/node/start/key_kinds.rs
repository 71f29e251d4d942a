//! Judges the keys that a chain holds, and records the kinds of a start's keys for later starts;
//! see [`praline_chain::policy::KeyKind`].

use crate::{
    config::{Config, well_known_among},
    node::{dir::data_dir::DataRoot, member::Member, nodes::Shared},
};
use praline_chain::{
    Chain,
    accounts::DevAccount,
    command::Extension,
    policy::{KeyKind, KeyKinds, PolicyChange},
};
use praline_replica::{Replica, api::Backend as _};
use std::{collections::BTreeSet, sync::Arc, time::Duration};

/// The pause after a failed attempt. They fail until the last member is upgraded.
const PAUSE: Duration = Duration::from_millis(500);

/// Finds the own keys among those of the stored chain. The config must have the accounts in force.
pub(super) fn judge_stored(config: &mut Config, chain: &Chain) {
    let held = chain.held_keys();
    let in_use = config.chain.accounts.iter().chain(&held);
    let stored = in_use.clone().chain(&chain.spec().accounts);
    let in_use: BTreeSet<_> = in_use.map(|account| account.address).collect();
    let may_be_left_over = has_unapplied_accounts(config, chain);
    let keys = &mut config.own_keys;
    let is_left_over = |address| may_be_left_over && chain.recorded_key_kind(address).is_none();
    let is_own = |account: &&DevAccount| {
        let address = account.address;
        !keys.kinds().contains_key(&address)
            && (chain.is_own_key(address, keys.kinds(), chain) || is_left_over(address))
    };
    let own: Vec<_> = stored.filter(is_own).cloned().collect();
    let well_known = well_known_among(&own, config.chain.accounts.len());
    for DevAccount { address, .. } in own {
        if well_known.contains(&address) {
            keys.add_well_known_key(address);
        } else if in_use.contains(&address) && is_left_over(address) {
            keys.add_key(address, KeyKind::Own);
        } else if in_use.contains(&address) {
            keys.add_stored_key(address);
        }
    }
}

/// Returns whether a chain without a policy lacks accounts of its config, as a fork without its
/// provider does. It then still has those of an earlier config, which look like a client's.
fn has_unapplied_accounts(config: &Config, chain: &Chain) -> bool {
    let present = BTreeSet::from_iter(chain.accounts());
    let mut wanted = config.chain.accounts.iter();
    let has_changed = chain.startup().settings.is_some() && chain.adopted().is_none();
    has_changed && wanted.any(|account| !present.contains(&account.address))
}

/// Writes the kinds of this start's keys to the log, if a later start may need them.
pub(super) async fn record(shared: &Shared, member: &Member) {
    if !matches!(shared.root, None | Some(DataRoot::Kept(_))) {
        return;
    }
    let config = &shared.config;
    let kinds = config.own_keys.worth_recording(&config.rules().accounts);
    let replica = member.backend().clone();
    // The members in other processes may start later.
    if kinds.is_empty() || (shared.root.is_some() && try_to_record(&replica, &kinds).await) {
        return;
    }
    let consensus = member.consensus.clone();
    tokio::spawn(async move {
        let retrying = async {
            while !try_to_record(&replica, &kinds).await {
                tokio::time::sleep(PAUSE).await;
            }
        };
        tokio::select! {
            () = retrying => {}
            _ = consensus.stopped() => {}
        }
    });
}

async fn try_to_record(replica: &Replica, kinds: &KeyKinds) -> bool {
    let Ok(chain) = replica.read().await else {
        return false;
    };
    let is_new = |(address, kind): &(_, KeyKind)| chain.recorded_key_kind(*address) != Some(*kind);
    let new: KeyKinds = kinds.clone().into_iter().filter(is_new).collect();
    if new.is_empty() {
        return true;
    }
    let change = Extension::Policy(Arc::new(PolicyChange::KeyKinds(new)));
    let written = replica.submit(change.into(), None).await;
    written
        .inspect_err(|error| tracing::debug!(%error, "the log lacks the kinds of the keys"))
        .is_ok()
}
