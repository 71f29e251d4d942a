//! Parses geth's `genesis.json`: the forks, the first block and the first state of a chain.
//!
//! The file contains the whole state. No dev account or system contract is added, so the genesis hash equals geth's.
//! Format: geth's `core/genesis.go` and `params/config.go`.

use super::{BlobSchedule, ForkOrderError, ForkSchedule, GenesisAccount, GenesisSpec, Hardfork};
use alloy::{
    genesis::{ChainConfig, Genesis},
    primitives::{B64, U256},
};
use serde::{Deserialize, de::IgnoredAny};

/// A chain that a genesis file describes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GenesisFile {
    /// The chain id (EIP-155).
    pub chain_id: u64,
    /// The forks.
    pub forks: ForkSchedule,
    /// The first block and state.
    pub genesis: GenesisSpec,
}

/// A genesis file that does not describe a chain.
#[derive(Debug, thiserror::Error)]
pub enum GenesisFileError {
    /// The file is not JSON, or not in geth's format.
    #[error("it is not a genesis file as geth reads it: {0}")]
    Json(#[from] serde_json::Error),
    /// A key is missing for which any default would be a surprise.
    #[error("it is not a genesis file: it has no `{0}` (keys are case-sensitive)")]
    Missing(&'static str),
    /// The forks are out of order.
    #[error(transparent)]
    Order(#[from] ForkOrderError),
    /// The blob schedule names an unknown fork.
    #[error("`config.blobSchedule` names `{0}`, which is not a fork with blobs")]
    BlobFork(String),
    /// A number does not fit into its field.
    #[error("`{0}` is too large")]
    TooLarge(&'static str),
    /// Never returned; kept for compatibility.
    #[error("`config.amsterdamTime` is not supported")]
    Amsterdam,
    /// The chain uses another consensus.
    #[error(
        "`config.{0}` is not supported: blocks are sealed by proof of work or by a beacon chain"
    )]
    Consensus(&'static str),
}

/// The gas limit of a genesis block without one, as in geth.
const DEFAULT_GAS_LIMIT: u64 = 4_712_388;
/// The base fee of the first London block, wei (EIP-1559).
const INITIAL_BASE_FEE: u64 = 1_000_000_000;

impl GenesisFile {
    /// Parses the text of a file.
    pub fn parse(text: &str) -> Result<Self, GenesisFileError> {
        let text = with_long_numbers_quoted(text);
        let keys: RequiredKeys = serde_json::from_str(&text)?;
        let chain_id = keys.config.and_then(|config| config.chain_id);
        chain_id.ok_or(GenesisFileError::Missing("config.chainId"))?;
        keys.alloc.ok_or(GenesisFileError::Missing("alloc"))?;
        let file: Genesis = serde_json::from_str(&text)?;
        let forks = forks(&file.config)?;
        let base_fee = match file.base_fee_per_gas {
            None => INITIAL_BASE_FEE,
            Some(fee) => {
                u64::try_from(fee).map_err(|_| GenesisFileError::TooLarge("baseFeePerGas"))?
            }
        };
        let alloc = file.alloc.into_iter().map(|(address, account)| {
            let storage = account.storage.unwrap_or_default();
            let account = GenesisAccount {
                balance: account.balance,
                nonce: account.nonce.unwrap_or_default(),
                code: account.code.unwrap_or_default(),
                storage: storage.into_iter().collect(),
            };
            (address, account)
        });
        Ok(Self {
            chain_id: file.config.chain_id,
            forks,
            genesis: GenesisSpec {
                number: file.number.unwrap_or_default(),
                timestamp: file.timestamp,
                gas_limit: match file.gas_limit {
                    0 => DEFAULT_GAS_LIMIT,
                    limit => limit,
                },
                base_fee,
                coinbase: file.coinbase,
                extra_data: file.extra_data,
                difficulty: file.difficulty,
                nonce: B64::from(file.nonce),
                mix_hash: file.mix_hash,
                parent_hash: file.parent_hash.unwrap_or_default(),
                excess_blob_gas: file.excess_blob_gas.unwrap_or_default(),
                blob_gas_used: file.blob_gas_used.unwrap_or_default(),
                alloc: alloc.collect(),
                system_contracts: false,
                slot_number: file.slot_number,
            },
        })
    }
}

/// The keys for which alloy has defaults: mainnet's chain id, and an empty state.
#[derive(Deserialize)]
struct RequiredKeys {
    config: Option<RequiredConfig>,
    alloc: Option<IgnoredAny>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct RequiredConfig {
    chain_id: Option<IgnoredAny>,
}

/// Puts quotes around whole numbers above `u64`. geth reads them exactly, and `serde_json` as floating point.
fn with_long_numbers_quoted(json: &str) -> String {
    let mut out = String::with_capacity(json.len());
    for piece in json.split_inclusive([':', ',', '}']) {
        let number = piece.trim_end_matches([',', '}']).trim();
        let is_long =
            number.parse::<u64>().is_err() && number.bytes().all(|byte| byte.is_ascii_digit());
        if is_long && !number.is_empty() && out.trim_end_matches([':', ' ']).ends_with('"') {
            out.push_str(&piece.replacen(number, &format!("\"{number}\""), 1));
        } else {
            out.push_str(piece);
        }
    }
    out
}

fn forks(config: &ChainConfig) -> Result<ForkSchedule, GenesisFileError> {
    if config.clique.is_some() && config.terminal_total_difficulty != Some(U256::ZERO) {
        return Err(GenesisFileError::Consensus("clique"));
    }
    let mut forks = ForkSchedule::default();
    forks.terminal_total_difficulty = config.terminal_total_difficulty;
    forks.dao_fork_block = config.dao_fork_block.filter(|_| config.dao_fork_support);
    forks.merge_netsplit_block = config.merge_netsplit_block;
    forks.deposit_contract = config.deposit_contract_address;
    // Spurious Dragon has two fields: EIP-155 and EIP-158.
    let spurious_dragon = config.eip158_block.or(config.eip155_block);
    let activations = [
        (Hardfork::Homestead, config.homestead_block),
        (Hardfork::Tangerine, config.eip150_block),
        (Hardfork::SpuriousDragon, spurious_dragon),
        (Hardfork::Byzantium, config.byzantium_block),
        (Hardfork::Constantinople, config.constantinople_block),
        (Hardfork::Petersburg, config.petersburg_block),
        (Hardfork::Istanbul, config.istanbul_block),
        (Hardfork::MuirGlacier, config.muir_glacier_block),
        (Hardfork::Berlin, config.berlin_block),
        (Hardfork::London, config.london_block),
        (Hardfork::ArrowGlacier, config.arrow_glacier_block),
        (Hardfork::GrayGlacier, config.gray_glacier_block),
        (Hardfork::Shanghai, config.shanghai_time),
        (Hardfork::Cancun, config.cancun_time),
        (Hardfork::Prague, config.prague_time),
        (Hardfork::Osaka, config.osaka_time),
        (Hardfork::Bpo1, config.bpo1_time),
        (Hardfork::Bpo2, config.bpo2_time),
        (Hardfork::Bpo3, config.bpo3_time),
        (Hardfork::Bpo4, config.bpo4_time),
        (Hardfork::Bpo5, config.bpo5_time),
        (Hardfork::Amsterdam, config.amsterdam_time),
    ];
    for (fork, at) in activations {
        if let Some(at) = at {
            forks.activate(fork, at);
        }
    }
    for (name, params) in &config.blob_schedule {
        let fork = name.parse::<Hardfork>().ok();
        let fork = fork.filter(|fork| *fork >= Hardfork::Cancun);
        let schedule = BlobSchedule {
            target: params.target_blob_count,
            max: params.max_blob_count,
            base_fee_update_fraction: u64::try_from(params.update_fraction)
                .map_err(|_| GenesisFileError::TooLarge("baseFeeUpdateFraction"))?,
        };
        match fork {
            Some(fork) => forks.set_blobs(fork, schedule),
            // Many files have an entry for this planned fork.
            None if name == "bogota" => {}
            None => return Err(GenesisFileError::BlobFork(name.clone())),
        }
    }
    forks.check()?;
    Ok(forks)
}
