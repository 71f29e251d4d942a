//! Makes a call of a network's own precompile fail with its name, instead of returning nothing.
//!
//! The precompile's account gets code that reverts when it is fetched. That code is a fact like any
//! other, so stored blocks and older members are not affected, and a mock can replace it.

use super::Fork;
use crate::{facts::Facts, state::AccountInfo};
use alloy::{
    primitives::{Address, Bytes, KECCAK256_EMPTY, address, hex, keccak256},
    sol_types::{Revert, SolError as _},
};

/// Reverts with the bytes that follow these 14.
const REVERT_WITH_REST: [u8; 14] = hex!("600e380380600e6000396000fd00");

/// A network with precompiles of its own.
pub(super) struct Network {
    pub(super) name: &'static str,
    chain_ids: [u64; 2],
    /// The names of precompiles at consecutive addresses, each list after its first address.
    precompiles: &'static [(Address, &'static str)],
    /// The standard of its native tokens, and how their addresses begin.
    tokens: Option<(&'static str, [u8; 10])>,
}

const NETWORKS: [Network; 7] = [
    Network {
        name: "Avalanche",
        chain_ids: [43_114, 43_113],
        precompiles: &[
            (
                address!("0100000000000000000000000000000000000001"),
                "NativeAssetBalance NativeAssetCall",
            ),
            (address!("0200000000000000000000000000000000000005"), "Warp"),
        ],
        tokens: None,
    },
    Network {
        name: "Base",
        chain_ids: super::network::BASE,
        precompiles: &[
            (
                address!("b20f000000000000000000000000000000000000"),
                "B20Factory",
            ),
            (
                address!("8453000000000000000000000000000000000001"),
                "ActivationRegistry PolicyRegistry",
            ),
            (
                address!("813000000000000000000000000000000000aa01"),
                "NonceManager TxContext",
            ),
        ],
        tokens: Some(("B20", hex!("b2000000000000000000"))),
    },
    Network {
        name: "BSC",
        chain_ids: [56, 97],
        precompiles: &[(
            Address::with_last_byte(0x64),
            "tmHeaderValidate iavlMerkleProofValidate blsSignatureVerify \
             cometBFTLightBlockValidate verifyDoubleSignEvidence secp256k1SignatureRecover",
        )],
        tokens: Some(("CAS20", hex!("ca520000000000000000"))),
    },
    Network {
        name: "Celo",
        chain_ids: [42_220, 11_142_220],
        precompiles: &[(Address::with_last_byte(0xfd), "transfer")],
        tokens: None,
    },
    Network {
        name: "HyperEVM",
        chain_ids: [999, 998],
        precompiles: &[(
            address!("0000000000000000000000000000000000000800"),
            "position spotBalance vaultEquity withdrawable delegations delegatorSummary markPx \
             oraclePx spotPx l1BlockNumber perpAssetInfo spotInfo tokenInfo tokenSupply bbo \
             accountMarginSummary coreUserExists borrowLendUserState borrowLendReserveState \
             position2",
        )],
        tokens: None,
    },
    Network {
        name: "Monad",
        chain_ids: [143, 10_143],
        precompiles: &[(
            address!("0000000000000000000000000000000000001000"),
            "staking reserveBalance",
        )],
        tokens: None,
    },
    Network {
        name: "opBNB",
        chain_ids: [204, 5_611],
        precompiles: &[(
            Address::with_last_byte(0x66),
            "blsSignatureVerify cometBFTLightBlockValidate",
        )],
        tokens: None,
    },
];

impl Network {
    pub(super) fn with_id(chain_id: u64) -> Option<&'static Self> {
        NETWORKS
            .iter()
            .find(|network| network.chain_ids.contains(&chain_id))
    }

    /// Describes the precompile at an address. A native token exists only once it has a marker.
    fn describe(&self, address: Address, has_marker: bool) -> Option<String> {
        if let Some((standard, prefix)) = self.tokens
            && has_marker
            && address.starts_with(&prefix)
        {
            return Some(format!("native token ({standard})"));
        }
        self.precompiles.iter().find_map(|(first, names)| {
            let index = address[19]
                .checked_sub(first[19])
                .filter(|_| address[..19] == first[..19])?;
            Some(format!(
                "precompile {}",
                names.split(' ').nth(index.into())?
            ))
        })
    }
}

/// Lists the precompiles that a network has in addition to Ethereum's, by the network's name.
pub fn own_precompiles_of(name: &str) -> Option<String> {
    let network = NETWORKS
        .iter()
        .find(|network| network.name.eq_ignore_ascii_case(name))?;
    let names = network
        .precompiles
        .iter()
        .flat_map(|(_, names)| names.split(' '));
    let list = names.collect::<Vec<_>>().join(", ");
    Some(match network.tokens {
        Some((standard, _)) => format!("{list} and native {standard} tokens"),
        None => list,
    })
}

impl Fork {
    /// Gives the network's own precompiles among fetched facts the code that names them. Returns
    /// their messages.
    pub fn mark_own_precompiles(&self, facts: &mut Facts) -> Vec<String> {
        let live = self.base.network.as_ref();
        let chain_id = live.map_or(self.base.chain_id, |live| live.chain_id);
        let (Some(network), mut messages) = (Network::with_id(chain_id), Vec::new()) else {
            return Vec::new();
        };
        for (address, account) in &mut facts.accounts {
            let info = account.unwrap_or_default();
            // Networks mark a precompile with one byte of code. More is a dev chain's stand-in.
            let is_marker = |code: &Bytes| code.len() == 1 && keccak256(code) == info.code_hash;
            let has_marker = facts.codes.iter().any(is_marker);
            if (has_marker || info.code_hash == KECCAK256_EMPTY)
                && let Some(precompile) = network.describe(*address, has_marker)
            {
                let message = format!(
                    "Praline does not emulate {}'s {precompile} at {address}; mock it with `anvil_mockCall`, or replace it with `anvil_setCode`",
                    network.name
                );
                let code = [&REVERT_WITH_REST[..], &Revert::from(&*message).abi_encode()].concat();
                *account = Some(AccountInfo {
                    code_hash: keccak256(&code),
                    ..info
                });
                facts.codes.push(code.into());
                messages.push(message);
            }
        }
        messages
    }
}
