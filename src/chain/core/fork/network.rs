//! Finds the rules of an upstream network at one of its blocks.
//!
//! Many networks adopt Ethereum's EVM upgrades without adding the header fields. So a header's fields give a lower
//! bound of the hardfork, and the exact hardfork only on a dev chain.

use crate::{
    l2::{ArbitrumRules, Family, FamilyName, OpHardfork, OpRules, SEQUENCER_FEE_VAULT},
    spec::Hardfork,
};
use alloy::{consensus::Header, primitives::U64};
use alloy_hardforks::EthereumHardfork;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::fmt;

/// The chain ids of anvil and Hardhat, and of ganache and geth.
const DEV_CHAINS: [u64; 2] = [31_337, 1_337];
pub(super) const BASE: [u64; 2] = [8_453, 84_532];
/// Mantle and Celo with their test networks, which come from the OP Stack and have fees of their own.
const OWN_FEES: [u64; 4] = [5_000, 5_003, 42_220, 11_142_220];
const ARBITRUM: [u64; 3] = [42_161, 42_170, 421_614];
const ZKSYNC: [u64; 3] = [324, 300, 2_741];

/// The time at which mainnet activates Amsterdam, which alloy's schedule lacks.
const MAINNET_AMSTERDAM_TIME: u64 = 1_800_974_423;

/// The fields of Ethereum's blocks up to Amsterdam, and those that clients add.
const KNOWN_FIELDS: &str = "hash parentHash sha3Uncles miner stateRoot transactionsRoot receiptsRoot logsBloom \
    difficulty number gasLimit gasUsed timestamp extraData mixHash nonce baseFeePerGas withdrawalsRoot blobGasUsed \
    excessBlobGas parentBeaconBlockRoot requestsHash blockAccessListHash slotNumber size totalDifficulty transactions \
    uncles withdrawals blockAccessList author sealFields";

/// Where the hardfork of a fork comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum RulesSource {
    /// The user has named it.
    Flag,
    /// The dates of the network's upgrades.
    Schedule,
    /// The fields of the block.
    Header,
    /// The network's response to `eth_config` (EIP-7910).
    Config,
    /// The default: no source shows an older hardfork.
    Newest,
}

impl fmt::Display for RulesSource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Flag => "by `--hardfork`",
            Self::Schedule => "by the network's schedule",
            Self::Header => "by the block's header",
            Self::Config => "by the network's eth_config",
            Self::Newest => "the newest, since the network names none; `--hardfork` sets others",
        })
    }
}

/// A block of the upstream network.
pub(super) struct UpstreamBlock<'a> {
    pub(super) chain_id: u64,
    pub(super) header: &'a Header,
    /// The block's JSON from the network.
    pub(super) json: &'a Value,
}

impl UpstreamBlock<'_> {
    /// Returns the kind of network: the named one, or else by the chain id or the header.
    pub(super) fn family(&self, named: Option<FamilyName>) -> Family {
        let (id, header) = (&self.chain_id, self.header);
        let l1_number = U64::deserialize(&self.json["l1BlockNumber"]).ok();
        let is_op = OpHardfork::has_dates(*id) || header.beneficiary == SEQUENCER_FEE_VAULT;
        let found = if is_op && !OWN_FEES.contains(id) {
            FamilyName::Optimism
        } else if ARBITRUM.contains(id) || l1_number.is_some() {
            FamilyName::Arbitrum
        } else {
            FamilyName::Ethereum
        };
        match named.unwrap_or(found) {
            FamilyName::Ethereum => Family::Ethereum,
            FamilyName::Optimism => Family::Optimism(OpRules::of(*id, header)),
            FamilyName::Arbitrum => Family::Arbitrum(ArbitrumRules::of(
                header,
                l1_number.map(|number| number.to()),
            )),
        }
    }

    /// Returns the newest hardfork that any source shows. `config`: the network's response to `eth_config`.
    pub(super) fn hardfork(&self, family: Family, config: &Value) -> (Hardfork, RulesSource) {
        let shown = by_fields(self.header);
        let (id, is_dev_chain) = (self.chain_id, DEV_CHAINS.contains(&self.chain_id));
        let of_upgrade = match family {
            Family::Optimism(_) if !is_dev_chain => {
                Some(OpHardfork::at(id, self.header).ethereum())
            }
            Family::Arbitrum(rules) => rules.hardfork(),
            // The headers of Prague and of later hardforks before Amsterdam have the same fields.
            _ => Some(shown).filter(|fork| is_dev_chain && *fork != Hardfork::Prague),
        };
        let scheduled = self
            .scheduled()
            .or(of_upgrade.filter(|_| OpHardfork::has_dates(id)));
        let scheduled = scheduled.map(|fork| (fork, RulesSource::Schedule));
        let configured = configured(config, self.header.timestamp, family);
        let configured = configured.map(|fork| (fork, RulesSource::Config));
        let known = match (scheduled, configured) {
            (Some(first), Some(second)) if second.0 > first.0 => Some(second),
            (first, second) => first.or(second),
        };
        let known = known.or(of_upgrade.map(|fork| (fork, RulesSource::Header)));
        match known.unwrap_or((Hardfork::LATEST, RulesSource::Newest)) {
            // `by_fields` returns Berlin for all older headers, too, so Berlin overrides nothing.
            (known, _) if shown > known.max(Hardfork::Berlin) => (shown, RulesSource::Header),
            known => known,
        }
    }

    /// Returns the hardfork by the schedule of one of Ethereum's own networks.
    fn scheduled(&self) -> Option<Hardfork> {
        let schedule = match self.chain_id {
            1 => EthereumHardfork::mainnet().to_vec(),
            11_155_111 => EthereumHardfork::sepolia().to_vec(),
            17_000 => EthereumHardfork::holesky().to_vec(),
            560_048 => EthereumHardfork::hoodi().to_vec(),
            _ => return None,
        };
        let (time, number) = (self.header.timestamp, self.header.number);
        if self.chain_id == 1 && time >= MAINNET_AMSTERDAM_TIME {
            return Some(Hardfork::Amsterdam);
        }
        let is_active = |fork: &Hardfork| {
            schedule.iter().any(|(name, condition)| {
                *name == fork.ethereum() && condition.active_at_timestamp_or_number(time, number)
            })
        };
        Hardfork::ALL.iter().copied().rfind(is_active)
    }

    /// Returns a warning about the parts of the network that are not emulated.
    pub(super) fn warning(&self, family: Family, source: RulesSource) -> Option<String> {
        let id = &self.chain_id;
        let fields = self.json.as_object().into_iter().flatten();
        let is_new = |name: &&str| !KNOWN_FIELDS.split(' ').any(|known| known == *name);
        let fields = fields
            .filter(|field| !field.1.is_null())
            .map(|field| field.0.as_str());
        // The names are untrusted and are printed to a terminal, so they are escaped and truncated.
        let new = fields
            .filter(is_new)
            .take(8)
            .map(|name| format!("{:.40}", name.escape_debug().to_string()));
        let new: Vec<String> = new.collect();
        let lacking = if self.scheduled().is_some() && !new.is_empty() {
            return Some(format!(
                "the network's block has fields that this version of praline does not know ({}): its rules may have changed, and gas may differ; update praline",
                new.join(", ")
            ));
        } else if ZKSYNC.contains(id) || !self.json["l1BatchNumber"].is_null() {
            "zkSync's virtual machine is not emulated: contracts that were compiled for it fail or give wrong results"
        } else if matches!(family, Family::Arbitrum(_)) {
            "Arbitrum's Stylus contracts, its gas for L1 and its precompiles other than ArbSys's block numbers and version are not emulated: calls of them fail, and transactions use less gas than there"
        } else if BASE.contains(id) {
            "Base's native tokens (B20) and its other precompiles are not emulated: calls of them revert, unless you mock them"
        } else if OWN_FEES.contains(id) {
            "this network's own fees and types of transactions are not emulated: the fork has Ethereum's"
        } else if family.has_deposits()
            && source == RulesSource::Header
            && !DEV_CHAINS.contains(id)
            && OpHardfork::may_be_newer(*id, self.header)
        {
            "the date of Karst on this network is unknown, so the fork has the rules that its header shows; if the network has Osaka, add `--hardfork osaka`"
        } else {
            return Some(format!(
                "{}'s own precompiles are not emulated: calls of them revert, unless you mock them",
                super::own_precompiles::Network::with_id(*id)?.name
            ));
        };
        Some(lacking.to_owned())
    }
}

/// Returns the oldest hardfork of Ethereum whose headers have these fields.
fn by_fields(header: &Header) -> Hardfork {
    if header.slot_number.is_some() || header.block_access_list_hash.is_some() {
        Hardfork::Amsterdam
    } else if header.requests_hash.is_some() {
        Hardfork::Prague
    } else if header.parent_beacon_block_root.is_some() {
        Hardfork::Cancun
    } else if header.withdrawals_root.is_some() {
        Hardfork::Shanghai
    } else if header.difficulty.is_zero() {
        Hardfork::Paris
    } else if header.base_fee_per_gas.is_some() {
        Hardfork::London
    } else {
        Hardfork::Berlin
    }
}

/// Returns the hardfork that a response to `eth_config` shows, if it was active at `time`. The response does not name
/// the hardfork, and the method exists from Cancun on.
fn configured(config: &Value, time: u64, family: Family) -> Option<Hardfork> {
    let current = &config["current"];
    let number = |json: &Value| U64::deserialize(json).ok().map(|number| number.to::<u64>());
    if number(&current["activationTime"])? > time {
        return None;
    }
    // Some clients write the names as keys, others as values.
    let names = format!("{}{}", current["precompiles"], current["systemContracts"]);
    let has = |name: &str| names.contains(name);
    if has("BUILDER_") {
        return Some(Hardfork::Amsterdam);
    }
    if !family.is_ethereum() {
        // These networks had P256VERIFY before Osaka, so its presence proves nothing.
        return None;
    }
    match (has("BLS12"), has("P256VERIFY")) {
        (true, true) => Some(match number(&current["blobSchedule"]["max"]) {
            Some(21..) => Hardfork::Bpo2,
            Some(15..) => Hardfork::Bpo1,
            _ => Hardfork::Osaka,
        }),
        (true, false) => Some(Hardfork::Prague),
        (false, _) => has("KZG").then_some(Hardfork::Cancun),
    }
}
