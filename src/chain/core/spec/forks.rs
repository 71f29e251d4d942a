//! The schedule of forks by block number, total difficulty and time, and the rules that it implies for one block.
//!
//! *Invariant.* [`ForkRules`] apply to one block. Executions, checks and prices must use the rules of their block,
//! because a chain as a whole has no single fork. As in geth, a fork by time is active only after the merge, and a
//! block is after the merge if its difficulty is zero.
//!
//! Sources: geth's `params/config.go` for the fields of a genesis file, EIP-3675 for the merge, EIP-7840 and EIP-7892
//! for blob schedules.

use super::Hardfork;
use crate::l2::{ArbitrumRules, Details, Family, L2Rules, OpRules};
use alloy::{
    eips::eip7840::BlobParams,
    primitives::{Address, U256},
};
use alloy_evm::eth::spec::EthExecutorSpec;
use alloy_hardforks::{EthereumHardfork, EthereumHardforks, ForkCondition};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The forks of a chain with their activation.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "StoredSchedule", into = "StoredSchedule")]
pub struct ForkSchedule {
    /// The block number (up to Gray Glacier) or the timestamp (from Shanghai on) of each fork's activation. Paris is
    /// not listed.
    activations: BTreeMap<Hardfork, u64>,
    /// The total difficulty of the merge: blocks after a parent that reaches it follow EIP-3675. `None`: no merge.
    pub terminal_total_difficulty: Option<U256>,
    /// The block of the DAO's irregular state change.
    pub dao_fork_block: Option<u64>,
    /// The block number from which peers without the merge are rejected (EIP-3675). Here it only affects the fork id
    /// (EIP-2124).
    pub merge_netsplit_block: Option<u64>,
    /// Blob schedules that differ from mainnet's.
    blobs: BTreeMap<Hardfork, BlobSchedule>,
    /// The contract whose deposits become requests of the block (EIP-6110), if there is one.
    pub deposit_contract: Option<Address>,
    /// The kind of network.
    pub family: Family,
    /// The network's further rules; `None` on chains that began before version 0.3.0.
    details: Option<Details>,
    /// Whether the genesis block has the consolidation contract without padding.
    exact_consolidation_code: bool,
    /// The accounts that the config has added to those of a genesis file; `None` if it adds none to such a file.
    pub(super) added_accounts: Option<Vec<Address>>,
}

/// A [`ForkSchedule`] in `rules.json` and in the config's digest, which depends on the order of fields and variants.
#[derive(Serialize, Deserialize)]
struct StoredSchedule {
    activations: BTreeMap<Hardfork, u64>,
    terminal_total_difficulty: Option<U256>,
    dao_fork_block: Option<u64>,
    merge_netsplit_block: Option<u64>,
    blobs: BTreeMap<Hardfork, BlobSchedule>,
    deposit_contract: Option<Address>,
    /// Ethereum is left out, so that its chains keep their digest.
    #[serde(default, skip_serializing_if = "StoredFamily::is_ethereum")]
    family: StoredFamily,
    /// `false` is left out, so that chains of earlier versions keep their digest.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    exact_consolidation_code: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    added_accounts: Option<Vec<Address>>,
}

/// A [`Family`] with its details. Version 0.2.0 would ignore a new field, but it refuses an unknown variant.
#[derive(Default, Serialize, Deserialize)]
enum StoredFamily {
    #[default]
    Ethereum,
    Optimism(OpRules),
    Arbitrum(ArbitrumRules),
    WithDetails(Family, Details),
}

impl StoredFamily {
    fn is_ethereum(&self) -> bool {
        matches!(self, Self::Ethereum)
    }
}

impl From<ForkSchedule> for StoredSchedule {
    fn from(schedule: ForkSchedule) -> Self {
        Self {
            activations: schedule.activations,
            terminal_total_difficulty: schedule.terminal_total_difficulty,
            dao_fork_block: schedule.dao_fork_block,
            merge_netsplit_block: schedule.merge_netsplit_block,
            blobs: schedule.blobs,
            deposit_contract: schedule.deposit_contract,
            exact_consolidation_code: schedule.exact_consolidation_code,
            added_accounts: schedule.added_accounts,
            family: match (schedule.family, schedule.details) {
                (Family::Ethereum, _) => StoredFamily::Ethereum,
                (family, Some(details)) => StoredFamily::WithDetails(family, details),
                (Family::Optimism(rules), None) => StoredFamily::Optimism(rules),
                (Family::Arbitrum(rules), None) => StoredFamily::Arbitrum(rules),
            },
        }
    }
}

impl From<StoredSchedule> for ForkSchedule {
    fn from(stored: StoredSchedule) -> Self {
        let (family, details) = match stored.family {
            StoredFamily::Ethereum => (Family::Ethereum, None),
            StoredFamily::Optimism(rules) => (Family::Optimism(rules), None),
            StoredFamily::Arbitrum(rules) => (Family::Arbitrum(rules), None),
            StoredFamily::WithDetails(family, details) => (family, Some(details)),
        };
        Self {
            activations: stored.activations,
            terminal_total_difficulty: stored.terminal_total_difficulty,
            dao_fork_block: stored.dao_fork_block,
            merge_netsplit_block: stored.merge_netsplit_block,
            blobs: stored.blobs,
            deposit_contract: stored.deposit_contract,
            family,
            details,
            exact_consolidation_code: stored.exact_consolidation_code,
            added_accounts: stored.added_accounts,
        }
    }
}

/// An entry of a blob schedule (EIP-7840).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BlobSchedule {
    /// The target number of blobs in a block.
    pub target: u64,
    /// The largest number of blobs in a block.
    pub max: u64,
    /// The denominator of price changes: the higher, the slower the price follows the demand.
    pub base_fee_update_fraction: u64,
}

/// A schedule in which a fork comes before its predecessor.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("hardfork {later} is at {at_later}, before {earlier} at {at_earlier}")]
pub struct ForkOrderError {
    later: &'static str,
    at_later: u64,
    earlier: &'static str,
    at_earlier: u64,
}

impl ForkSchedule {
    /// Returns a schedule with all forks up to `fork` active from the first block on.
    pub fn at_genesis(fork: Hardfork) -> Self {
        let forks = Hardfork::ALL.iter().copied();
        // The draft is no predecessor of any fork, so the list lacks it.
        let activations = forks
            .chain([fork])
            .filter(|earlier| *earlier <= fork && *earlier != Hardfork::Paris)
            .map(|earlier| (earlier, 0))
            .collect();
        Self {
            activations,
            terminal_total_difficulty: (fork >= Hardfork::Paris).then_some(U256::ZERO),
            ..Self::default()
        }
    }

    /// Sets the activation of a fork: a block number, or from Shanghai on a timestamp.
    pub fn activate(&mut self, fork: Hardfork, at: u64) {
        self.activations.insert(fork, at);
    }

    /// Gives the genesis block exactly the code of EIP-7251. By default the code has two more zero bytes, which never
    /// run, but are part of the genesis hash of existing chains.
    pub fn use_exact_consolidation_code(&mut self) {
        self.exact_consolidation_code = true;
    }

    /// Returns whether [`Self::use_exact_consolidation_code`] applies.
    pub(super) fn has_exact_consolidation_code(&self) -> bool {
        self.exact_consolidation_code
    }

    /// Returns the schedule that a config of this one gives: with Amsterdam in the place of its draft, and without the
    /// choice of the consolidation code, which a start makes.
    pub fn without_draft(&self) -> Self {
        let mut schedule = self.clone();
        // A chain of version 0.2.0 has no details, and continues with the same config.
        schedule.details = None;
        schedule.exact_consolidation_code = false;
        // Accounts may change from start to start.
        schedule.added_accounts = None;
        if let Some(at) = schedule.activations.remove(&Hardfork::AmsterdamDraft) {
            schedule.activate(Hardfork::Amsterdam, at);
        }
        schedule
    }

    /// Returns the rules that apply on top of the hardfork.
    pub fn l2(&self) -> L2Rules {
        L2Rules {
            family: self.family,
            details: self.details.filter(|_| !self.family.is_ethereum()),
        }
    }

    pub(crate) fn set_l2(&mut self, rules: L2Rules) {
        (self.family, self.details) = (rules.family, rules.details);
    }

    /// Gives a new chain that is no fork all rules of a kind of network.
    pub fn set_family(&mut self, family: Family) {
        (self.family, self.details) = (family, Details::of_dev_chain(family));
    }

    /// Sets the blob schedule of a fork.
    pub fn set_blobs(&mut self, fork: Hardfork, schedule: BlobSchedule) {
        self.blobs.insert(fork, schedule);
    }

    /// Returns the activation of a fork: a block number, or from Shanghai on a timestamp.
    pub fn activation(&self, fork: Hardfork) -> Option<u64> {
        self.activations.get(&fork).copied()
    }

    /// Returns the block numbers at which rules change, in order, including the DAO fork and Paris' network split.
    pub fn blocks(&self) -> std::collections::BTreeSet<u64> {
        let by_block = self
            .activations
            .iter()
            .filter(|(fork, _)| !fork.is_by_time());
        let others = [self.dao_fork_block, self.merge_netsplit_block];
        by_block
            .map(|(_, at)| *at)
            .chain(others.into_iter().flatten())
            .collect()
    }

    /// Returns the forks by time with their timestamps, in order.
    pub fn by_time(&self) -> impl Iterator<Item = (Hardfork, u64)> + '_ {
        let all = self.activations.iter().map(|(fork, at)| (*fork, *at));
        all.filter(|(fork, _)| fork.is_by_time())
    }

    /// Checks that no fork comes before its predecessor.
    pub fn check(&self) -> Result<(), ForkOrderError> {
        let mut before: Option<(Hardfork, u64)> = None;
        for (fork, at) in self.activations.iter().map(|(fork, at)| (*fork, *at)) {
            if let Some((earlier, at_earlier)) = before
                && earlier.is_by_time() == fork.is_by_time()
                && at < at_earlier
            {
                return Err(ForkOrderError {
                    later: fork.name(),
                    at_later: at,
                    earlier: earlier.name(),
                    at_earlier,
                });
            }
            before = Some((fork, at));
        }
        Ok(())
    }

    /// Returns whether a block is after the merge, by the total difficulty of its parent.
    pub fn is_merged_after(&self, parent_total_difficulty: U256) -> bool {
        self.terminal_total_difficulty
            .is_some_and(|terminal| parent_total_difficulty >= terminal)
    }

    /// Returns the rules of a block; `merged`: whether the block is after the merge.
    pub fn rules(&self, number: u64, timestamp: u64, merged: bool) -> ForkRules {
        let newest = self.activations.iter().rev().find(|(fork, at)| {
            if fork.is_by_time() {
                merged && timestamp >= **at
            } else {
                number >= **at
            }
        });
        let newest = newest.map_or(Hardfork::Frontier, |(fork, _)| *fork);
        let fork = if merged {
            newest.max(Hardfork::Paris)
        } else {
            newest
        };
        ForkRules {
            fork,
            blobs: self.blob_params(fork),
            deposit_contract: self.deposit_contract,
            family: self.family,
            is_dao_fork: self.dao_fork_block == Some(number),
        }
    }

    /// Returns the blob parameters at a fork (EIP-7840); `None` before Cancun. A fork without its own entry keeps the
    /// counts of the one before, and a chain without entries has mainnet's. Osaka's other changes (EIP-7594's limit per
    /// transaction, EIP-7918) are not part of the schedule.
    fn blob_params(&self, fork: Hardfork) -> Option<BlobParams> {
        let mut params = match fork {
            fork if fork < Hardfork::Cancun => return None,
            Hardfork::Cancun => BlobParams::cancun(),
            Hardfork::Prague => BlobParams::prague(),
            Hardfork::Osaka => BlobParams::osaka(),
            Hardfork::Bpo1 => BlobParams::bpo1(),
            _ => BlobParams::bpo2(),
        };
        if let Some((_, schedule)) = self.blobs.range(..=fork).next_back() {
            params.target_blob_count = schedule.target;
            params.max_blob_count = schedule.max;
            params.update_fraction = schedule.base_fee_update_fraction.into();
            if fork < Hardfork::Osaka {
                params.max_blobs_per_tx = schedule.max;
            }
        }
        Some(params)
    }
}

/// The rules of one block.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ForkRules {
    /// The newest fork that is active.
    pub fork: Hardfork,
    /// The blob parameters (EIP-7840); `None` before Cancun.
    pub blobs: Option<BlobParams>,
    /// The deposit contract (EIP-6110).
    pub deposit_contract: Option<Address>,
    /// Whether this block contains the DAO's irregular state change.
    pub is_dao_fork: bool,
    /// The kind of network.
    pub family: Family,
}

impl ForkRules {
    /// Returns whether the block follows the rules of `fork` or a later one.
    pub fn is_active(&self, fork: Hardfork) -> bool {
        self.fork >= fork
    }

    /// Returns whether new state is paid with a second kind of gas (EIP-8037).
    pub fn has_state_gas(&self) -> bool {
        self.is_active(Hardfork::AmsterdamDraft)
    }
}

/// Presents the block's rules to alloy-evm as a chain on which they are active from the start.
///
/// revm has no Constantinople without Petersburg, because EIP-1283 was never active on mainnet. Petersburg therefore
/// replaces it. Praline applies the DAO fork itself, because alloy-evm does so after the transactions.
impl EthereumHardforks for ForkRules {
    fn ethereum_fork_activation(&self, fork: EthereumHardfork) -> ForkCondition {
        let newest = match self.fork {
            Hardfork::Constantinople => Hardfork::Petersburg,
            fork => fork,
        };
        if fork == EthereumHardfork::Dao || fork > newest.ethereum() {
            ForkCondition::Never
        } else if fork >= EthereumHardfork::Shanghai {
            ForkCondition::Timestamp(0)
        } else {
            ForkCondition::Block(0)
        }
    }
}

impl EthExecutorSpec for ForkRules {
    fn deposit_contract_address(&self) -> Option<Address> {
        self.deposit_contract
    }
}
