//! Settings that cheats change: a part of the replicated chain.

use super::finality::Finality;
use crate::{
    keyring::Keyring,
    spec::{ChainSpec, Instamine},
};
use alloy::primitives::{Address, B256, Bytes};
use serde::{Deserialize, Serialize};

/// The settings of a chain from now on.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Settings {
    /// The chain id (EIP-155).
    pub chain_id: u64,
    /// Whether a transaction is mined at once.
    pub automine: bool,
    /// Milliseconds between blocks; 0: no interval mining.
    pub interval_mining_ms: u64,
    /// Whether the response to a transaction that is mined at once comes before or after its block.
    pub instamine: Instamine,
    /// Seconds by which the chain's clock is ahead of real time. Release 9bdc5ad stored an `i64`, which has the same
    /// bytes in postcard.
    pub time_offset_seconds: i128,
    /// The timestamp of the next block, if a cheat set it.
    pub next_block_timestamp: Option<u64>,
    /// Seconds between blocks, if a cheat set it.
    pub block_timestamp_interval: Option<u64>,
    /// The base fee of the next block, if a cheat set it.
    pub next_base_fee: Option<u64>,
    /// PREVRANDAO of the next block, if a cheat set it.
    pub next_prev_randao: Option<B256>,
    /// The gas limit of blocks.
    pub block_gas_limit: u64,
    /// The lowest gas price that the pool accepts, wei.
    pub min_gas_price: u128,
    /// The beneficiary of blocks.
    pub coinbase: Address,
    /// Impersonated accounts: their transactions need no key.
    #[serde(with = "crate::persistent::set")]
    pub impersonated: imbl::OrdSet<Address>,
    /// The impersonated accounts that `eth_accounts` lists. A checkpoint stores them in its trailer.
    #[serde(skip)]
    pub listed: imbl::OrdSet<Address>,
    /// Whether every account is impersonated.
    pub auto_impersonate: bool,
    /// Changes that clients made to the accounts whose keys the chain holds.
    pub keyring: Keyring,
    /// Signatures (65 bytes: r, s, v as `ecrecover` receives it) for which `ecrecover` returns another address.
    #[serde(with = "crate::persistent::map")]
    pub signatures: imbl::OrdMap<Bytes, Address>,
    /// The extra data of blocks, at most 32 bytes (Yellow Paper 4.3.4).
    pub extra_data: Bytes,
    /// How `safe` and `finalized` follow the head. A checkpoint has it at its end, where older versions do not read.
    #[serde(skip)]
    pub finality: Finality,
}

impl Settings {
    /// Returns the settings of a new chain.
    pub(crate) fn new(spec: &ChainSpec) -> Self {
        Self {
            chain_id: spec.chain_id,
            automine: spec.mining.automine,
            interval_mining_ms: spec.mining.interval_ms,
            instamine: spec.mining.instamine,
            time_offset_seconds: 0,
            next_block_timestamp: None,
            block_timestamp_interval: spec.dev.timestamp_increment,
            next_base_fee: None,
            next_prev_randao: None,
            block_gas_limit: spec.genesis.gas_limit,
            min_gas_price: spec.min_gas_price,
            coinbase: spec.genesis.coinbase,
            impersonated: spec.dev.unlocked.iter().copied().collect(),
            listed: imbl::OrdSet::new(),
            auto_impersonate: spec.auto_impersonate,
            keyring: Keyring::default(),
            signatures: imbl::OrdMap::new(),
            extra_data: spec.dev.extra_data.clone(),
            finality: Finality::new(spec.dev.slots_in_an_epoch),
        }
    }

    /// Returns whether transactions of `address` need no key.
    pub fn is_impersonated(&self, address: &Address) -> bool {
        self.auto_impersonate || self.impersonated.contains(address)
    }
}
