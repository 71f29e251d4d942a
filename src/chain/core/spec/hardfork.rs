//! Ethereum's hard forks by name, in order.
//!
//! *Invariant.* The variants are in the order of activation on every chain, and a later fork includes all earlier ones.
//! The DAO fork is not listed, because it is an irregular change of one block. It is part of
//! [`crate::spec::ForkSchedule`].

use alloy_hardforks::EthereumHardfork;
use serde::{Deserialize, Serialize};
use std::str::FromStr;

macro_rules! hardforks {
    ($($fork:ident $name:literal),+ ; $($(#[$meta:meta])* $later:ident $later_name:literal),+ $(,)?) => {
        /// A hard fork of Ethereum, newest last.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        #[allow(missing_docs)]
        pub enum Hardfork {
            $($fork,)+
            /// Amsterdam as earlier versions ran it: without access lists, slot numbers, predeploys and a reservoir of
            /// state gas. Their chains keep these rules. It has the place and the name that their data uses.
            #[serde(rename = "Amsterdam")]
            AmsterdamDraft,
            $($(#[$meta])* $later,)+
        }

        impl Hardfork {
            /// All forks, oldest first.
            pub const ALL: &'static [Self] = &[$(Self::$fork,)+ $(Self::$later,)+];

            /// Returns the name for `--hardfork`.
            pub fn name(self) -> &'static str {
                match self {
                    $(Self::$fork => $name,)+
                    Self::AmsterdamDraft => Self::Amsterdam.name(),
                    $(Self::$later => $later_name,)+
                }
            }

            /// Returns the same fork in alloy's list.
            pub(crate) fn ethereum(self) -> EthereumHardfork {
                match self {
                    $(Self::$fork => EthereumHardfork::$fork,)+
                    Self::AmsterdamDraft => EthereumHardfork::Amsterdam,
                    $(Self::$later => EthereumHardfork::$later,)+
                }
            }
        }
    };
}

hardforks! {
    Frontier "frontier",
    Homestead "homestead",
    Tangerine "tangerine",
    SpuriousDragon "spurious-dragon",
    Byzantium "byzantium",
    Constantinople "constantinople",
    Petersburg "petersburg",
    Istanbul "istanbul",
    MuirGlacier "muir-glacier",
    Berlin "berlin",
    London "london",
    ArrowGlacier "arrow-glacier",
    GrayGlacier "gray-glacier",
    Paris "paris",
    Shanghai "shanghai",
    Cancun "cancun",
    Prague "prague",
    Osaka "osaka",
    Bpo1 "bpo1",
    Bpo2 "bpo2",
    Bpo3 "bpo3",
    Bpo4 "bpo4",
    Bpo5 "bpo5";
    #[serde(rename = "AmsterdamFinal")]
    Amsterdam "amsterdam",
}

impl Hardfork {
    /// The newest fork that is live on mainnet.
    pub const LATEST: Self = Self::Bpo2;

    /// Returns whether the fork is activated by timestamp. Earlier ones are activated by block number.
    pub fn is_by_time(self) -> bool {
        self >= Self::Shanghai
    }
}

/// An unknown name of a hard fork.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "`{0}` is not a hardfork; choose one of {all}, latest",
    all = Hardfork::ALL.iter().map(|fork| fork.name()).collect::<Vec<_>>().join(", ")
)]
pub struct UnknownHardfork(pub String);

impl FromStr for Hardfork {
    type Err = UnknownHardfork;

    /// Parses the spellings of ganache, anvil and Hardhat, and the names of network upgrades such as Pectra: any case,
    /// with or without `-` and `_`.
    fn from_str(name: &str) -> Result<Self, Self::Err> {
        let plain = |text: &str| text.replace(['-', '_'], "").to_ascii_lowercase();
        let wanted = plain(name);
        match wanted.as_str() {
            "latest" => Ok(Self::LATEST),
            "amsterdamdraft" => Ok(Self::AmsterdamDraft),
            "merge" => Ok(Self::Paris),
            "shapella" => Ok(Self::Shanghai),
            "dencun" => Ok(Self::Cancun),
            "pectra" => Ok(Self::Prague),
            "fusaka" => Ok(Self::Osaka),
            "glamsterdam" => Ok(Self::Amsterdam),
            "tangerinewhistle" | "eip150" => Ok(Self::Tangerine),
            "eip158" => Ok(Self::SpuriousDragon),
            _ => Self::ALL
                .iter()
                .copied()
                .find(|fork| plain(fork.name()) == wanted)
                .ok_or_else(|| UnknownHardfork(name.to_owned())),
        }
    }
}
