//! The chain spec: identity, forks, genesis, limits. It never changes and is equal on all nodes.

mod forks;
mod gas;
pub(crate) mod genesis;
mod genesis_json;
mod geth;
pub mod habits;
pub(crate) mod hardfork;
pub(crate) mod history;
mod local;
mod options;
#[cfg(test)]
mod tests;
mod unread_keys;

pub use forks::{BlobSchedule, ForkOrderError, ForkRules, ForkSchedule};
pub use gas::{CALL_GAS_MIN, GasCaps};
pub use genesis::DETERMINISTIC_DEPLOYER;
pub use genesis_json::{AnvilGenesis, GenesisJson};
pub use geth::{GenesisFile, GenesisFileError};
pub use hardfork::{Hardfork, UnknownHardfork};
pub use local::LocalOptions;
pub use options::{DevOptions, PRICE_BUMP_PERCENT};

use crate::accounts::DevAccount;
use alloy::{
    consensus::Header,
    primitives::{Address, B64, B256, Bytes, U256},
};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The lowest difficulty.
pub(crate) const MINIMUM_DIFFICULTY: u64 = 131_072;

/// The rule that selects between the next transactions of several senders.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub enum Order {
    /// The highest effective tip at the block's base fee. Equal tips are ordered by arrival.
    #[default]
    Fees,
    /// The order of arrival.
    Fifo,
    /// The highest fee cap, which is what anvil means by fees. No spec stores it.
    FeeCaps,
}

/// The genesis block of a chain.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GenesisSpec {
    /// Number of the genesis block.
    pub number: u64,
    /// Unix seconds.
    pub timestamp: u64,
    /// The gas limit of blocks until a cheat changes it.
    pub gas_limit: u64,
    /// Wei. The header has it from London on.
    pub base_fee: u64,
    /// The beneficiary of blocks until a cheat changes it.
    pub coinbase: Address,
    /// At most 32 bytes.
    pub extra_data: Bytes,
    /// The difficulty (proof of work); zero on a chain that starts after the merge.
    pub difficulty: U256,
    /// The nonce of the header (proof of work).
    pub nonce: B64,
    /// The mix hash (proof of work), or PREVRANDAO.
    pub mix_hash: B256,
    /// The parent's hash, which a geth genesis file can set.
    pub parent_hash: B256,
    /// The excess blob gas, from Cancun on (EIP-4844).
    pub excess_blob_gas: u64,
    /// The used blob gas, from Cancun on (EIP-4844).
    pub blob_gas_used: u64,
    /// The accounts of the genesis state.
    pub alloc: BTreeMap<Address, GenesisAccount>,
    /// Whether the fork's system contracts and the CREATE2 deployer are added. A genesis file contains the whole state,
    /// so nothing is added to it.
    pub system_contracts: bool,
    /// The slot number, from Amsterdam on (EIP-7843); `None`: zero.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub slot_number: Option<u64>,
}

/// An account of the genesis state.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct GenesisAccount {
    /// Wei.
    pub balance: U256,
    /// The next nonce.
    pub nonce: u64,
    /// Runtime code.
    pub code: Bytes,
    /// Slots that are not zero.
    pub storage: BTreeMap<B256, B256>,
}

/// Limits and switches that decide which blocks are valid, so that all nodes must share them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct EvmLimits {
    /// The largest runtime code in bytes (EIP-170). `None` is the fork's own limit, `Some(usize::MAX)` no limit.
    pub code_size: Option<usize>,
    /// Whether the gas limit of a transaction is bounded from Osaka on (EIP-7825).
    pub transaction_gas_limit: bool,
    /// Whether a block's gas limit bounds its transactions.
    pub block_gas_limit: bool,
    /// The largest number of transactions in a block; `None`: as many as fit.
    pub transactions_per_block: Option<usize>,
}

/// The mining mode at the start, until a cheat changes it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MiningMode {
    /// Whether a transaction is mined at once.
    pub automine: bool,
    /// Milliseconds between blocks; 0: no interval mining.
    pub interval_ms: u64,
    /// Whether the response to a transaction comes before or after its block.
    pub instamine: Instamine,
}

/// The time of the response to a transaction that is mined at once (ganache's `miner.instamine`).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Instamine {
    /// The response follows the block, so the receipt exists.
    #[default]
    Eager,
    /// The response precedes the block, as on a public network.
    Strict,
}

/// The specification of one chain.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChainSpec {
    /// The chain id at the start (EIP-155).
    pub chain_id: u64,
    /// The network id, which `net_version` returns.
    pub network_id: u64,
    /// The forks of the chain and their activation.
    pub forks: ForkSchedule,
    /// The genesis block.
    pub genesis: GenesisSpec,
    /// The accounts whose keys every node has.
    pub accounts: Vec<DevAccount>,
    /// The mining mode at the start.
    pub mining: MiningMode,
    /// The order in which a block takes transactions from the pool.
    pub order: Order,
    /// The lowest gas price that the pool accepts, wei.
    pub min_gas_price: u128,
    /// Whether every account is impersonated from the start.
    pub auto_impersonate: bool,
    /// The limits of blocks and executions.
    pub limits: EvmLimits,
    /// The options of dev chains.
    pub dev: DevOptions,
    /// The settings of this node.
    #[serde(skip)]
    pub local: LocalOptions,
}

impl GenesisSpec {
    /// Returns the difficulty of a genesis block at this fork.
    pub fn difficulty_at(fork: Hardfork) -> U256 {
        if fork >= Hardfork::Paris {
            U256::ZERO
        } else {
            U256::from(MINIMUM_DIFFICULTY)
        }
    }
}

impl ChainSpec {
    /// Returns a dev chain at one fork with anvil's defaults: id 31337, the fork's default gas limit, an initial base
    /// fee of one gwei, automine. `timestamp` is that of the genesis block, in Unix seconds. Each of `accounts` has
    /// `balance`, in wei.
    pub fn dev(
        hardfork: Hardfork,
        timestamp: u64,
        accounts: Vec<DevAccount>,
        balance: U256,
    ) -> Self {
        let rich = GenesisAccount {
            balance,
            ..GenesisAccount::default()
        };
        let alloc = accounts
            .iter()
            .map(|account| (account.address, rich.clone()));
        Self {
            local: LocalOptions::default(),
            chain_id: 31337,
            network_id: 31337,
            forks: ForkSchedule::at_genesis(hardfork),
            genesis: GenesisSpec {
                number: 0,
                timestamp,
                gas_limit: GenesisSpec::gas_limit_at(hardfork),
                base_fee: 1_000_000_000,
                coinbase: Address::ZERO,
                extra_data: Bytes::new(),
                difficulty: GenesisSpec::difficulty_at(hardfork),
                nonce: B64::ZERO,
                mix_hash: B256::ZERO,
                parent_hash: B256::ZERO,
                excess_blob_gas: 0,
                blob_gas_used: 0,
                alloc: alloc.collect(),
                system_contracts: true,
                slot_number: None,
            },
            accounts,
            mining: MiningMode {
                automine: true,
                interval_ms: 0,
                instamine: Instamine::Eager,
            },
            order: Order::Fees,
            min_gas_price: 0,
            auto_impersonate: false,
            limits: EvmLimits {
                code_size: None,
                transaction_gas_limit: false,
                block_gas_limit: true,
                transactions_per_block: None,
            },
            dev: DevOptions::default(),
        }
    }

    /// Lets the chain have one hardfork from its genesis block on.
    pub fn begin_at(&mut self, hardfork: Hardfork) {
        if self.genesis.gas_limit == GenesisSpec::gas_limit_at(self.genesis_rules().fork) {
            self.genesis.gas_limit = GenesisSpec::gas_limit_at(hardfork);
        }
        self.genesis.difficulty = GenesisSpec::difficulty_at(hardfork);
        let added_accounts = self.forks.added_accounts.take();
        self.forks = ForkSchedule::at_genesis(hardfork);
        self.forks.added_accounts = added_accounts;
    }

    /// Records that the genesis state is that of a file, to which the config has added these accounts.
    pub fn set_added_accounts(&mut self, addresses: Vec<Address>) {
        self.forks.added_accounts = Some(addresses);
    }

    /// Returns the accounts of [`Self::set_added_accounts`].
    pub(crate) fn added_accounts(&self) -> Option<&[Address]> {
        self.forks.added_accounts.as_deref()
    }

    /// Returns the rules of an existing block.
    pub fn rules(&self, header: &Header) -> ForkRules {
        let has_merge = self.forks.terminal_total_difficulty.is_some();
        let merged = has_merge && header.difficulty.is_zero();
        self.forks.rules(header.number, header.timestamp, merged)
    }

    /// Returns the rules of the genesis block. As in geth, it may be of a fork after the merge and still have a
    /// difficulty.
    pub fn genesis_rules(&self) -> ForkRules {
        let GenesisSpec {
            number,
            timestamp,
            difficulty,
            ..
        } = &self.genesis;
        let merged = self.forks.is_merged_after(*difficulty);
        self.forks.rules(*number, *timestamp, merged)
    }
}
