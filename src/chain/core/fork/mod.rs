//! Forks of upstream networks (`--fork-url`, `anvil_reset` with `forking`): one log entry replaces the whole chain by
//! an upstream block and the known part of its state.
//!
//! The chain continues from that block with the rules that were active there. Its accounts are the upstream
//! network's, with these exceptions: dev accounts get their balance, and those whose keys are public lose a delegation
//! (EIP-7702), because sweeper bots set one on most networks.
//!
//! The accounts of a genesis file follow in further entries (see `genesis`).
//!
//! *Invariant.* The entry holds all that an empty block needs, so that mining alone never needs the network.

mod base;
mod genesis;
mod network;
mod own_precompiles;
pub mod refresh;
mod replay;
pub(crate) mod retry;
#[cfg(test)]
mod tests;

use crate::{
    Chain, Head,
    archive::{RevertPoint, StateChanges},
    block::{BlockRecord, HASHES, RecentAncestors},
    cheats::{settings::Settings, snapshot::Snapshots, time::offset},
    command::{ForkBase, ForkPoint},
    facts::{BadFacts, FactKey, Facts, MissingFacts},
    pool::Pool,
    spec::{ChainSpec, GenesisSpec},
    state::{AccountInfo, State, StateError, StateOverlay, StateRead as _},
};
use alloy::{
    eips::{eip2935::HISTORY_STORAGE_ADDRESS, eip4788::BEACON_ROOTS_ADDRESS, eip7002, eip7251},
    primitives::{Address, B256, Bytes, KECCAK256_EMPTY, U256, address, keccak256, map::HashMap},
};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeSet, sync::Arc};

pub use base::{ForkChoices, LiveAnswers, LiveError};
pub(crate) use genesis::genesis_parts_except;
pub use network::RulesSource;
pub use own_precompiles::own_precompiles_of;

/// The origin of a forked chain.
#[derive(Clone, Debug)]
pub struct Fork {
    /// The start of the fork.
    pub base: Arc<ForkBase>,
    /// The config's chain spec, which a reset restores.
    configured: Arc<ChainSpec>,
}

impl Fork {
    pub(super) fn new(base: Arc<ForkBase>, configured: Arc<ChainSpec>) -> Self {
        Self { base, configured }
    }

    /// Returns the block from which the chain forks.
    pub fn point(&self) -> ForkPoint {
        self.base.point()
    }
}

/// The dev accounts that have code on the upstream network.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DevAccountsOnFork {
    /// Accounts whose delegation (EIP-7702) the fork has removed.
    pub undelegated: Vec<Address>,
    /// Accounts that are contracts, which cannot send transactions (EIP-3607).
    pub contracts: Vec<Address>,
}

/// A fork with all fetched facts, which can be restarted offline. Its JSON is the file of `--fork-facts`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ForkRecord {
    /// The start of the fork.
    pub base: ForkBase,
    /// Later facts, in lists that fit into log entries.
    #[serde(rename = "learned")]
    pub added: Vec<Facts>,
}

/// The first accounts of anvil's, Hardhat's and ganache's mnemonics. Their keys are public.
const PUBLIC_ACCOUNTS: [Address; 2] = [
    address!("f39fd6e51aad88f6f4ce6ab8827279cfffb92266"),
    address!("90f8bf6a479f320ead074411a4b0e7944ea8c9c1"),
];
/// The first bytes of a delegation's code (EIP-7702).
const DELEGATION: [u8; 3] = [0xef, 0x01, 0x00];

impl Fork {
    /// Returns the dev accounts that have code on the upstream network.
    pub fn dev_accounts(&self) -> DevAccountsOnFork {
        let spec = &self.configured;
        let loses_delegation = !self.base.keeps_delegations && has_public_keys(spec);
        let codes = self.base.facts.codes.iter();
        let codes: HashMap<B256, &Bytes> = codes.map(|code| (keccak256(code), code)).collect();
        let mut found = DevAccountsOnFork::default();
        for (address, info) in &self.base.facts.accounts {
            let code = info.and_then(|info| codes.get(&info.code_hash));
            let is_dev = spec
                .accounts
                .iter()
                .any(|account| account.address == *address);
            match code.filter(|_| is_dev) {
                Some(code) if !is_delegation(code) => found.contracts.push(*address),
                Some(_) if loses_delegation => found.undelegated.push(*address),
                _ => {}
            }
        }
        found
    }
}

impl Chain {
    /// Returns the upstream network's block from which the chain forks, if it does.
    pub fn fork(&self) -> Option<&Arc<Fork>> {
        self.fork.as_ref()
    }

    /// Returns the fork with all fetched facts, if the chain is one.
    pub fn fork_record(&self) -> Option<ForkRecord> {
        let base = (*self.fork.as_ref()?.base).clone();
        // The first list is the base's own.
        let added = self.state.facts().skip(1);
        Some(ForkRecord {
            base,
            added: added.map(|(_, facts)| (*facts).clone()).collect(),
        })
    }

    /// Returns whether a transaction on this fork has created the contract at an address that was
    /// unused upstream. A cheat that sets code leaves the nonce at zero.
    pub fn has_created(&self, address: Address) -> bool {
        let (own, upstream) = (
            self.state.stored_account(address),
            self.state.network_account(address),
        );
        own.is_some_and(|own| own.nonce > 0 && own.code_hash != KECCAK256_EMPTY)
            && !self.state.lacks(&FactKey::Account(address))
            && upstream.is_none_or(|old| old.nonce == 0 && old.code_hash == KECCAK256_EMPTY)
    }

    /// Returns the config's chain spec, without the changes of a fork.
    pub fn configured_spec(&self) -> &Arc<ChainSpec> {
        self.fork
            .as_ref()
            .map_or(&self.spec, |fork| &fork.configured)
    }

    /// Returns a clone that records unknown facts in `missing`. If `missing` is not empty after a run, the run used
    /// placeholders, and its result must be dropped.
    #[must_use]
    pub fn collecting(&self, missing: &MissingFacts) -> Self {
        Self {
            state: self.state.collecting(missing),
            ..self.clone()
        }
    }

    /// Returns the result of BLOCKHASH for one of the 256 blocks before the next one.
    pub fn ancestor_hash(&self, number: u64) -> Result<B256, StateError> {
        let known = self.recent_hash(number);
        let next = self.head.header.number.saturating_add(1);
        let is_before = |fork: &Arc<Fork>| number < fork.base.header.number;
        if known == B256::ZERO
            && number.saturating_add(HASHES) >= next
            && self.fork.as_ref().is_some_and(is_before)
        {
            return self.state.block_hash(number);
        }
        Ok(known)
    }

    /// Returns the parent's beacon root of the next block (EIP-4788). There is no beacon chain. On a fork the root is
    /// not zero, because a written zero would look like an unknown slot.
    pub(super) fn beacon_root(&self) -> B256 {
        match self.fork {
            Some(_) => keccak256(self.head.hash),
            None => B256::ZERO,
        }
    }

    /// Returns the base fee that the user has chosen for a fork, if its first own block is the next one.
    pub(super) fn first_base_fee(&self) -> Option<u64> {
        let base = &self.fork.as_ref()?.base;
        let last_upstream = base.header.number + u64::from(base.replay.is_some());
        let chosen = base.network.as_ref()?.base_fee;
        chosen.filter(|_| self.head.header.number == last_upstream)
    }

    /// Returns the gas that stands for a whole block with this gas limit in calls, estimates and defaults.
    ///
    /// A user who sets a huge limit wants that much gas. An upstream network's huge limit is only a placeholder, such
    /// as Arbitrum's 2^50, so the chain's own limit or the default one replaces it.
    pub fn usable_gas_limit(&self, block_gas_limit: u64) -> u64 {
        /// The lowest limit that counts as a placeholder. A run with less gas ends within seconds.
        const PLACEHOLDER_MIN: u64 = 1_000_000_000;
        let Some(fork) = &self.fork else {
            return block_gas_limit;
        };
        let is_placeholder = |limit: &u64| {
            let replayed = fork.base.replay.iter().map(|block| &block.header);
            let mut upstream = replayed.chain([&fork.base.header]);
            *limit >= PLACEHOLDER_MIN
                && *limit != fork.configured.genesis.gas_limit
                && upstream.any(|header| header.gas_limit == *limit)
        };
        let mut limits = [block_gas_limit, self.settings.block_gas_limit].into_iter();
        let usable = limits.find(|limit| !is_placeholder(limit));
        usable.unwrap_or_else(|| GenesisSpec::gas_limit_at(fork.base.hardfork))
    }

    /// Returns the facts that a fork of this chain needs from the start.
    pub fn first_facts(&self) -> Vec<FactKey> {
        /// Slots that the system calls after the transactions read (EIP-7002, EIP-7251).
        const QUEUE_SLOTS: u64 = 4;
        let spec = self.configured_spec();
        let mut keys = BTreeSet::new();
        let funded = spec.genesis.alloc.keys().copied();
        let funded = funded.chain(genesis::omitted_dev_accounts(spec));
        keys.extend(funded.map(FactKey::Account));
        keys.insert(FactKey::Account(spec.genesis.coinbase));
        // The contracts that system calls before the transactions write (EIP-2935, EIP-4788).
        for ring in [HISTORY_STORAGE_ADDRESS, BEACON_ROOTS_ADDRESS] {
            keys.insert(FactKey::Account(ring));
        }
        for queue in [
            eip7002::WITHDRAWAL_REQUEST_PREDEPLOY_ADDRESS,
            eip7251::CONSOLIDATION_REQUEST_PREDEPLOY_ADDRESS,
        ] {
            keys.insert(FactKey::Account(queue));
            keys.extend((0..QUEUE_SLOTS).map(|slot| FactKey::Slot(queue, U256::from(slot))));
        }
        keys.into_iter().collect()
    }

    /// Returns the facts that the accounts of a genesis file and the first block after `base` still lack.
    pub fn missing_of(&self, base: &Arc<ForkBase>) -> Vec<FactKey> {
        let mut next = self.clone();
        next.version += 1;
        next.fork_from(base, 0, &mut StateChanges::default());
        let timestamp = next.head.header.timestamp.saturating_add(1);
        let mut missing = match next.build_block(&Pool::default(), timestamp) {
            Err(crate::evm::execute::ExecutionError::MissingFacts(keys)) => keys,
            _ => Vec::new(),
        };
        // Reading these first keeps a failure of the upstream node from leaving a fork without the file's accounts.
        let parts = genesis_parts_except(&next, |_| false).unwrap_or_default();
        missing.extend(next.missing_for_load(&parts));
        missing
    }

    /// Checks facts on the leader before they are proposed.
    pub fn check_facts(&self, facts: &Facts) -> Result<(), BadFacts> {
        let hash = self.fork.as_ref().map(|fork| fork.base.hash);
        if hash != Some(facts.block) {
            return Err(BadFacts::OtherBlock(facts.block));
        }
        facts.check()
    }

    /// Adds facts. `self.version` is already incremented.
    pub(super) fn add_facts(&mut self, facts: &Arc<Facts>, changes: &mut StateChanges) {
        if self.check_facts(facts).is_ok() {
            self.state.add_facts(self.version, facts);
            changes.facts.push((self.version, Arc::clone(facts)));
        }
    }

    /// Replaces the chain by a fork of an upstream network. `self.version` is already incremented.
    pub(super) fn fork_from(
        &mut self,
        base: &Arc<ForkBase>,
        proposed_at_ms: u64,
        changes: &mut StateChanges,
    ) {
        let configured = Arc::clone(self.configured_spec());
        let (fresh, _) = Self::genesis(Arc::clone(&configured));
        changes.revert = Some(RevertPoint {
            block_number: fresh.head.header.number,
            version: 0,
        });
        // The facts of an earlier fork are removed from the state, too.
        changes.facts.extend(self.state.facts());
        let mut emptied = StateOverlay::new(fresh.state.clone());
        for (address, _) in fresh.state.accounts() {
            emptied.remove_account(address);
        }
        changes.diffs.push((self.version, emptied.finish().1));
        let mut state = State::forked(&fresh.state);
        state.add_facts(self.version, &base.facts);
        changes.facts.push((self.version, Arc::clone(&base.facts)));
        self.version += 1;
        let (state, diff) = with_dev_accounts(state, &configured, base.keeps_delegations);
        changes.diffs.push((self.version, diff));
        let header = &base.header;
        let block = BlockRecord::without_transactions(header.clone(), base.hash, self.version);
        changes.blocks.push(Arc::new(block));
        let spec = Arc::new(base.rules(&configured));
        let mut settings = Settings::new(&spec);
        settings.time_offset_seconds = offset(header.timestamp, proposed_at_ms);
        let parent = header.number.checked_sub(1);
        let parent = parent.map(|number| (number, header.parent_hash));
        *self = Self {
            head: Arc::new(Head {
                header: header.clone(),
                hash: base.hash,
                total_difficulty: header.difficulty,
                ancestors: RecentAncestors::default().with(base.hash, header, &[]),
                built_at_ms: 0,
                increased_to: None,
            }),
            hashes: parent
                .into_iter()
                .chain([(header.number, base.hash)])
                .collect(),
            state,
            pool: Pool::default().with_price_bump(spec.dev.price_bump_percent),
            settings,
            snapshots: Snapshots {
                next_id: self.snapshots.next_id,
                ..Snapshots::default()
            },
            fork: Some(Arc::new(Fork::new(Arc::clone(base), configured))),
            spec,
            ..self.clone()
        };
    }
}

/// Gives the config's accounts their balance. An account with a public key loses its delegation.
fn with_dev_accounts(
    state: State,
    spec: &ChainSpec,
    keeps_delegations: bool,
) -> (State, crate::state::StateDiff) {
    let loses_delegation = !keeps_delegations && has_public_keys(spec);
    let mut overlay = StateOverlay::new(state);
    for (address, account) in &spec.genesis.alloc {
        let Ok(known) = overlay.account(*address) else {
            continue;
        };
        let mut info: AccountInfo = known.unwrap_or_default();
        info.balance = account.balance;
        let code = overlay.code(info.code_hash);
        if loses_delegation && code.is_ok_and(|code| is_delegation(&code.original_bytes())) {
            info.code_hash = KECCAK256_EMPTY;
        }
        if info != AccountInfo::default() {
            overlay.set_account(*address, info);
        }
    }
    overlay.finish()
}

/// Returns whether the keys of the dev accounts are published ones. A chain spec from a file lists no accounts,
/// so the funded addresses are checked instead.
fn has_public_keys(spec: &ChainSpec) -> bool {
    if spec.accounts.is_empty() {
        let funded = &spec.genesis.alloc;
        return PUBLIC_ACCOUNTS
            .iter()
            .any(|address| funded.contains_key(address));
    }
    let mut accounts = spec.accounts.iter();
    accounts.any(|account| PUBLIC_ACCOUNTS.contains(&account.address))
}

/// Returns whether a code is a delegation (EIP-7702).
fn is_delegation(code: &[u8]) -> bool {
    code.starts_with(&DELEGATION)
}
