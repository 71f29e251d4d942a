//! Defines the content of the log entry with which a fork of an upstream network begins.

use super::origin::Origin;
use crate::{
    block::ImportedBlock,
    facts::Facts,
    fork::RulesSource,
    l2::{Family, L2Rules},
    spec::{ChainSpec, ForkSchedule, GenesisSpec, Hardfork, LocalOptions},
    wire,
};
use alloy::{consensus::Header, primitives::B256};
use alloy_rlp::Decodable as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::sync::Arc;

/// A block of an upstream network, from which a chain forks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ForkPoint {
    /// Its number.
    pub number: u64,
    /// Its hash.
    pub hash: B256,
}

/// The initial data of a fork.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub struct ForkBase {
    /// The upstream network's block.
    #[serde(with = "wire::rlp")]
    pub header: Header,
    /// Its hash, as the upstream network has it.
    pub hash: B256,
    /// The chain id from now on.
    pub chain_id: u64,
    /// The hardfork schedule from now on.
    pub hardfork: Hardfork,
    /// The gas limit of blocks from now on.
    pub gas_limit: u64,
    /// Values at the block that are known from the start.
    pub facts: Arc<Facts>,
    /// The block as the upstream network shows it, with the hashes of its transactions: JSON.
    ///
    /// On an L2 it begins with the member `pralineRules`, which [`Self::block_json`] leaves out.
    pub shown: String,
    /// Whether dev accounts keep the delegations (EIP-7702) that they have on the upstream network.
    #[serde(default)]
    pub keeps_delegations: bool,
    /// The beginning of the upstream network's next block, which the fork executes first.
    #[serde(default)]
    pub replay: Option<Arc<ImportedBlock>>,
    /// The network's own rules; `None` in the forks of earlier versions, which have Ethereum's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub network: Option<Arc<LiveNetwork>>,
}

/// What a fork knows of its upstream network beside the block, and its settings beside the rules.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LiveNetwork {
    /// The network's own chain id, for which its transactions are signed.
    pub chain_id: u64,
    /// The kind of network.
    pub family: Family,
    /// Where the hardfork comes from.
    pub source: RulesSource,
    /// Warnings about what is not emulated or not applied.
    pub warnings: Vec<String>,
    /// The result of `net_version`; `None`: the fork's chain id.
    pub network_id: Option<u64>,
    /// The base fee of the fork's first own block, wei; `None`: it follows from the network's.
    pub base_fee: Option<u64>,
    /// Pairs of upstream hash and local hash, for replayed transactions that are encoded differently here.
    pub aliases: Vec<(B256, B256)>,
}

/// A [`ForkBase`] in postcard, whose structs cannot grow.
#[derive(Serialize, Deserialize)]
struct Wire {
    #[serde(with = "wire::rlp")]
    header: Header,
    hash: B256,
    chain_id: u64,
    hardfork: Hardfork,
    gas_limit: u64,
    facts: Arc<Facts>,
    shown: String,
    keeps_delegations: bool,
    rest: WireRest,
}

/// The first two variants have the bytes of the `Option` that earlier versions have here.
#[derive(Serialize, Deserialize)]
enum WireRest {
    Nothing,
    Replay(Arc<ImportedBlock>),
    Network(
        Option<Arc<ImportedBlock>>,
        #[serde(with = "wire::json")] Arc<LiveNetwork>,
    ),
    /// The same for a fork with details of an L2. Version 0.2.0 would execute it without them, so it must fail to decode it.
    NetworkWithDetails(
        Option<Arc<ImportedBlock>>,
        #[serde(with = "wire::json")] Arc<LiveNetwork>,
    ),
}

impl Serialize for ForkBase {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if serializer.is_human_readable() {
            return Self::serialize(self, serializer);
        }
        let base = self.clone();
        let wire = Wire {
            header: base.header,
            hash: base.hash,
            chain_id: base.chain_id,
            hardfork: base.hardfork,
            gas_limit: base.gas_limit,
            facts: base.facts,
            shown: base.shown,
            keeps_delegations: base.keeps_delegations,
            rest: match (base.replay, base.network) {
                (None, None) => WireRest::Nothing,
                (Some(replay), None) => WireRest::Replay(replay),
                (replay, Some(network)) if self.has_l2_details() => {
                    WireRest::NetworkWithDetails(replay, network)
                }
                (replay, Some(network)) => WireRest::Network(replay, network),
            },
        };
        wire.serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for ForkBase {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        if deserializer.is_human_readable() {
            return Self::deserialize(deserializer);
        }
        let wire = Wire::deserialize(deserializer)?;
        let (replay, network) = match wire.rest {
            WireRest::Nothing => (None, None),
            WireRest::Replay(replay) => (Some(replay), None),
            WireRest::Network(replay, network) | WireRest::NetworkWithDetails(replay, network) => {
                (replay, Some(network))
            }
        };
        Ok(Self {
            header: wire.header,
            hash: wire.hash,
            chain_id: wire.chain_id,
            hardfork: wire.hardfork,
            gas_limit: wire.gas_limit,
            facts: wire.facts,
            shown: wire.shown,
            keeps_delegations: wire.keeps_delegations,
            replay,
            network,
        })
    }
}

impl ForkBase {
    /// Returns the block's JSON from the upstream node.
    pub fn block_json(&self) -> String {
        Origin::read(self).block.into_owned()
    }

    /// Returns whether the fork has rules of an L2 that version 0.2.0 lacks.
    pub(crate) fn has_l2_details(&self) -> bool {
        Origin::read(self).details.is_some()
    }

    /// Returns the chain id of the upstream network. The oldest forks have recorded only their own.
    pub fn network_chain_id(&self) -> u64 {
        let network = self.network.as_ref();
        network.map_or(self.chain_id, |network| network.chain_id)
    }

    /// Returns whether another fork is of the same network, as far as the two have recorded that.
    pub fn has_network_of(&self, other: &Self) -> bool {
        let is_recorded = self.network.is_some() && other.network.is_some();
        self.network_chain_id() == other.network_chain_id()
            || (!is_recorded && self.chain_id == other.chain_id)
    }

    /// Returns the kind of network.
    pub fn family(&self) -> Family {
        self.network
            .as_ref()
            .map_or_default(|network| network.family)
    }

    /// Returns the warnings about what is not emulated or not applied.
    pub fn warnings(&self) -> &[String] {
        self.network
            .as_ref()
            .map_or(&[], |network| &network.warnings)
    }

    /// Returns the block from which the chain forks.
    pub fn point(&self) -> ForkPoint {
        ForkPoint {
            number: self.header.number,
            hash: self.hash,
        }
    }

    /// Returns whether the headers are the same after they were encoded. An entry of the log that cannot be decoded
    /// would stop all members.
    pub fn is_encodable(&self) -> bool {
        let replayed = self.replay.iter().map(|block| &block.header);
        replayed.chain([&self.header]).all(|header| {
            let bytes = alloy_rlp::encode(header);
            Header::decode(&mut &bytes[..]).is_ok_and(|decoded| decoded == *header)
        })
    }

    /// Returns the fork's chain spec, derived from the configured one.
    pub(crate) fn rules(&self, configured: &ChainSpec) -> ChainSpec {
        let header = &self.header;
        let network_id = self.network.as_ref().and_then(|network| network.network_id);
        let mut forks = ForkSchedule::at_genesis(self.hardfork);
        let (family, details) = (self.family(), Origin::read(self).details);
        forks.set_l2(L2Rules { family, details });
        let coinbase = match details {
            Some(details) if configured.genesis.coinbase.is_zero() => details.coinbase(),
            _ => configured.genesis.coinbase,
        };
        let mut dev = configured.dev.clone();
        // Clients of the OP Stack read the parameters of the base fee there.
        if forks.family.has_deposits() && dev.extra_data.is_empty() && header.extra_data.len() <= 32
        {
            dev.extra_data = header.extra_data.clone();
        }
        ChainSpec {
            local: LocalOptions {
                habits: configured.local.habits,
                ..LocalOptions::default()
            },
            chain_id: self.chain_id,
            network_id: network_id.unwrap_or(self.chain_id),
            forks,
            dev,
            genesis: GenesisSpec {
                number: header.number,
                timestamp: header.timestamp,
                gas_limit: self.gas_limit,
                coinbase,
                difficulty: header.difficulty,
                mix_hash: header.mix_hash,
                parent_hash: header.parent_hash,
                ..configured.genesis.clone()
            },
            ..configured.clone()
        }
    }
}
