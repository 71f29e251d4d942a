//! Finds the OP Stack upgrade that was active at an upstream block.
//!
//! *Invariant.* An upgrade that no header shows is active only from a known date on. A network without dates stays at
//! the newest upgrade that its header shows.
//!
//! Sources of the dates: the superchain registry, and Base's list of upgrades.

use super::OpUpgrade;
use crate::spec::Hardfork;
use OpHardfork::{Azul, Canyon, Ecotone, Fjord, Granite, Isthmus, Jovian, Karst, Lagoon, Regolith};
use alloy::consensus::Header;
use op_alloy_consensus::{decode_holocene_extra_data, decode_jovian_extra_data};

/// The upgrades that have changed execution, oldest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum OpHardfork {
    Regolith,
    Canyon,
    Ecotone,
    Fjord,
    Granite,
    Isthmus,
    Jovian,
    /// Base's successor of Jovian. It brings Osaka, but not Karst's limit on pairings.
    Azul,
    Karst,
    Lagoon,
}

/// Upgrades with their activation times, Unix seconds.
type Dates = &'static [(OpHardfork, u64)];

const KARST: u64 = 1_783_526_401;
const KARST_ON_SEPOLIA: u64 = 1_781_712_001;
const UNTIL_JOVIAN: Dates = &[
    (Canyon, 1_704_992_401),
    (Ecotone, 1_710_374_401),
    (Fjord, 1_720_627_201),
    (Granite, 1_726_070_401),
    (Isthmus, 1_746_806_401),
    (Jovian, 1_764_691_201),
];
const UNTIL_JOVIAN_ON_SEPOLIA: Dates = &[
    (Canyon, 1_699_981_200),
    (Ecotone, 1_708_534_800),
    (Fjord, 1_716_998_400),
    (Granite, 1_723_478_400),
    (Isthmus, 1_744_905_600),
    (Jovian, 1_763_568_001),
];

/// Returns the dates of the upgrades after Jovian, if the network is a known one.
fn after_jovian(chain_id: u64) -> Option<Dates> {
    Some(match chain_id {
        // OP Mainnet, Unichain, Ink and Soneium, then their test networks.
        10 | 130 | 57_073 | 1_868 => &[(Karst, KARST), (Lagoon, 1_799_683_201)],
        11_155_420 | 1_301 | 763_373 | 1_946 => {
            &[(Karst, KARST_ON_SEPOLIA), (Lagoon, 1_796_918_401)]
        }
        // Zora, Mode and Lisk.
        7_777_777 | 34_443 | 1_135 => &[(Karst, KARST)],
        999_999_999 | 919 | 4_202 => &[(Karst, KARST_ON_SEPOLIA)],
        // World Chain.
        480 => &[(Karst, 1_789_992_000)],
        4_801 => &[(Karst, 1_788_868_800)],
        // Base.
        8_453 => &[(Azul, 1_779_991_200)],
        84_532 => &[(Azul, 1_776_708_000)],
        _ => return None,
    })
}

impl OpHardfork {
    /// Returns whether the dates of a network's latest upgrades are known.
    pub(crate) fn has_dates(chain_id: u64) -> bool {
        after_jovian(chain_id).is_some()
    }

    /// Returns whether a block may be from after Karst, on a network whose date is unknown.
    pub(crate) fn may_be_newer(chain_id: u64, header: &Header) -> bool {
        !Self::has_dates(chain_id) && header.timestamp >= KARST_ON_SEPOLIA
    }

    /// Returns the upgrade that was active at a block.
    pub(crate) fn at(chain_id: u64, header: &Header) -> Self {
        let earlier = match chain_id {
            10 | 8_453 => UNTIL_JOVIAN,
            11_155_420 | 84_532 => UNTIL_JOVIAN_ON_SEPOLIA,
            // No header shows Fjord or Granite, and most networks activated them together with OP Mainnet.
            _ => &UNTIL_JOVIAN[2..4],
        };
        let dates = earlier
            .iter()
            .chain(after_jovian(chain_id).unwrap_or_default());
        let active = dates.filter(|(_, time)| header.timestamp >= *time);
        active
            .map(|(upgrade, _)| *upgrade)
            .fold(Self::shown_by(header), Self::max)
    }

    /// Returns the newest upgrade that the fields of a header prove.
    pub(super) fn shown_by(header: &Header) -> Self {
        if decode_jovian_extra_data(&header.extra_data).is_ok() {
            Jovian
        } else if header.requests_hash.is_some() {
            Isthmus
        } else if decode_holocene_extra_data(&header.extra_data).is_ok() {
            Granite
        } else if header.parent_beacon_block_root.is_some() {
            Ecotone
        } else if header.withdrawals_root.is_some() {
            Canyon
        } else {
            Regolith
        }
    }

    /// Returns the Ethereum hardfork whose EVM the upgrade has.
    pub(crate) fn ethereum(self) -> Hardfork {
        match self {
            Regolith => Hardfork::Paris,
            Canyon => Hardfork::Shanghai,
            Ecotone | Fjord | Granite => Hardfork::Cancun,
            Isthmus | Jovian => Hardfork::Prague,
            Azul | Karst | Lagoon => Hardfork::Osaka,
        }
    }

    /// Returns the upgrade whose fee formulas apply.
    pub(super) fn fees(self) -> OpUpgrade {
        match self {
            Regolith | Canyon => OpUpgrade::Bedrock,
            Ecotone => OpUpgrade::Ecotone,
            Fjord | Granite => OpUpgrade::Fjord,
            Isthmus => OpUpgrade::Isthmus,
            Jovian | Azul | Karst | Lagoon => OpUpgrade::Jovian,
        }
    }
}
