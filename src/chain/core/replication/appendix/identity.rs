//! Keeps what clients know a chain by: the accounts of a random mnemonic, and the `instanceId` of `hardhat_metadata`.
//!
//! *Invariant.* The first value in the log wins, so members that propose different ones agree.

use crate::{Chain, accounts::DevAccount};
use alloy::primitives::{B256, keccak256};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// A mnemonic that a start has generated, with its accounts in order.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, derive_more::Debug)]
#[debug("RandomAccounts({accounts:?})")]
pub struct RandomAccounts {
    /// The BIP-39 phrase.
    pub mnemonic: String,
    /// Its accounts, for members that began without the phrase.
    pub accounts: Vec<DevAccount>,
}

/// An instance id from another cluster or an earlier version. It holds until the next reset.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Instance {
    /// The id.
    pub id: B256,
    /// The [`last_reset`](crate::startup::Startup::last_reset) of the history that it names.
    pub last_reset: u64,
    /// Whether every member gets it. Otherwise a member that executes the log from its start lacks it.
    pub is_shared: bool,
}

/// A value for the chain to keep.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Identity {
    /// The random accounts.
    Accounts(Arc<RandomAccounts>),
    /// The instance id.
    Instance(Instance),
}

impl Instance {
    /// Returns the id that releases before 0.2.0 report: the hash of the genesis block. They count no resets.
    pub(crate) fn before_0_2(genesis: B256) -> Self {
        Self {
            id: genesis,
            last_reset: 0,
            is_shared: false,
        }
    }

    /// Returns the id of a main chain: `kept` while it holds, and otherwise the cluster's own.
    pub(crate) fn of(kept: Option<Self>, cluster: B256, genesis: B256, last_reset: u64) -> Self {
        let kept = kept.filter(|kept| kept.last_reset == last_reset);
        Self {
            id: kept.map_or_else(|| derived(cluster, genesis, last_reset, 0), |kept| kept.id),
            last_reset,
            is_shared: true,
        }
    }
}

/// Computes an id as version 0.2.0 does.
fn derived(cluster: B256, genesis: B256, last_reset: u64, branch: u128) -> B256 {
    let (reset, branch) = (last_reset.to_be_bytes(), branch.to_be_bytes());
    keccak256([&cluster[..], &genesis[..], &reset, &branch].concat())
}

impl Chain {
    /// Identifies the chain's history. The id is equal on all members, and across restarts, upgrades and restores. It
    /// differs for each new chain and after each reset. `branch` tells branches apart, and is 0 for the main chain.
    pub fn instance_id(&self, cluster: B256, branch: u128) -> B256 {
        let (genesis, last_reset) = (self.genesis_hash, self.startup.last_reset);
        match branch {
            0 => Instance::of(self.appendix.instance, cluster, genesis, last_reset).id,
            _ => derived(cluster, genesis, last_reset, branch),
        }
    }

    /// Returns the instance id that this member has from an earlier version, while the log lacks it.
    pub fn unshared_instance(&self) -> Option<Instance> {
        let kept = self.appendix.instance;
        kept.filter(|kept| !kept.is_shared && kept.last_reset == self.startup.last_reset)
    }

    /// Returns the accounts of the random mnemonic; none if the chain has no such mnemonic.
    pub fn random_accounts(&self) -> &[DevAccount] {
        match &self.appendix.random_accounts {
            Some(random) => &random.accounts,
            None => &[],
        }
    }

    /// Keeps a value, unless the log has had one of its kind.
    pub(crate) fn keep_identity(&mut self, identity: &Identity) {
        let appendix = &mut self.appendix;
        match identity {
            Identity::Accounts(random) => {
                let kept = &mut appendix.random_accounts;
                kept.get_or_insert_with(|| Arc::clone(random));
            }
            Identity::Instance(instance) => {
                let shared = appendix.instance.filter(|kept| kept.is_shared);
                appendix.instance = shared.or(Some(Instance {
                    is_shared: true,
                    ..*instance
                }));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use crate::appendix::Appendix;
    use alloy::primitives::{Address, hex};

    #[test]
    fn the_stored_forms_stay() {
        let random = Arc::new(RandomAccounts {
            mnemonic: "a b".to_owned(),
            accounts: vec![DevAccount {
                address: Address::repeat_byte(0x11),
                key: B256::repeat_byte(0x22),
            }],
        });
        let instance = Instance::before_0_2(B256::repeat_byte(0x33));
        let (address, key, id) = ("11".repeat(20), "22".repeat(32), "33".repeat(32));
        let logged = |identity: Identity| hex::encode(postcard::to_vec(&identity).unwrap());
        assert_eq!(
            logged(Identity::Accounts(Arc::clone(&random))),
            format!("00036120620114{address}20{key}")
        );
        assert_eq!(
            logged(Identity::Instance(instance)),
            format!("0120{id}0000")
        );
        let stored = serde_json::json!({
            "randomAccounts": {"mnemonic": "a b", "accounts": [{"address": format!("0x{address}"), "key": format!("0x{key}")}]},
            "instance": {"id": format!("0x{id}"), "lastReset": 0, "isShared": false},
        });
        let appendix: Appendix = serde_json::from_str(&stored.to_string()).unwrap();
        assert_eq!(appendix.instance, Some(instance));
        assert!(!format!("{appendix:?}").contains("a b"));
        assert_eq!(appendix.random_accounts, Some(random));
    }
}
