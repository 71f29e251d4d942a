//! Defines the content of the log entry with which a fork of a live network begins.

use crate::{
    block::ImportedBlock,
    facts::Facts,
    spec::{ChainSpec, ForkSchedule, GenesisSpec, Hardfork},
    wire,
};
use alloy::{consensus::Header, primitives::B256};
use alloy_rlp::Decodable as _;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// A block of a live network, from which a chain forks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ForkPoint {
    /// Its number.
    pub number: u64,
    /// Its hash.
    pub hash: B256,
}

/// All with which a fork begins.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ForkBase {
    /// The live network's block.
    #[serde(with = "wire::rlp")]
    pub header: Header,
    /// Its hash, as the live network has it.
    pub hash: B256,
    /// The chain id from now on.
    pub chain_id: u64,
    /// The rules from now on.
    pub hardfork: Hardfork,
    /// The gas limit of blocks from now on.
    pub gas_limit: u64,
    /// Values at the block that are known from the start.
    pub facts: Arc<Facts>,
    /// The block as the live network shows it, with the hashes of its transactions: JSON.
    pub shown: String,
    /// Whether dev accounts keep the delegations (EIP-7702) that they have on the live network.
    #[serde(default)]
    pub keeps_delegations: bool,
    /// The beginning of the live network's next block, which the fork executes first.
    #[serde(default)]
    pub replay: Option<Arc<ImportedBlock>>,
}

impl ForkBase {
    /// Returns the block from which the chain forks.
    pub fn point(&self) -> ForkPoint {
        ForkPoint {
            number: self.header.number,
            hash: self.hash,
        }
    }

    /// Returns whether the headers are the same after they were encoded. An entry of the log that cannot be decoded would
    /// stop all members.
    pub fn is_encodable(&self) -> bool {
        let replayed = self.replay.iter().map(|block| &block.header);
        replayed.chain([&self.header]).all(|header| {
            let bytes = alloy_rlp::encode(header);
            Header::decode(&mut &bytes[..]).is_ok_and(|decoded| decoded == *header)
        })
    }

    /// Returns the rules of the fork of a chain with these ones.
    pub(crate) fn rules(&self, configured: &ChainSpec) -> ChainSpec {
        let header = &self.header;
        ChainSpec {
            chain_id: self.chain_id,
            network_id: self.chain_id,
            forks: ForkSchedule::at_genesis(self.hardfork),
            genesis: GenesisSpec {
                number: header.number,
                timestamp: header.timestamp,
                gas_limit: self.gas_limit,
                difficulty: header.difficulty,
                mix_hash: header.mix_hash,
                parent_hash: header.parent_hash,
                ..configured.genesis.clone()
            },
            ..configured.clone()
        }
    }
}
