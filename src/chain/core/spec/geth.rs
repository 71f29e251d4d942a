//! Parses geth's `genesis.json`: the forks, the first block and the first state of a chain.
//!
//! The file contains the whole state. No dev account or system contract is added, so the genesis hash equals geth's.
//! Format: geth's `core/genesis.go` and `params/config.go`.

use super::{
    BlobSchedule, ForkOrderError, ForkSchedule, GenesisJson, GenesisSpec, Hardfork,
    genesis_json::Object,
};
use alloy::primitives::{B64, U256};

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
    #[error("it is not a genesis file: it has no `{0}`")]
    Missing(&'static str),
    /// The forks are out of order.
    #[error(transparent)]
    Order(#[from] ForkOrderError),
    /// The blob schedule names a fork before Cancun.
    #[error("`config.blobSchedule` names `{0}`, which is not a fork with blobs")]
    BlobFork(String),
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

/// The keys of `config` that activate a fork. Spurious Dragon has two, of which the later one counts.
pub(super) const ACTIVATIONS: [(Hardfork, &str); 23] = [
    (Hardfork::Homestead, "homesteadBlock"),
    (Hardfork::Tangerine, "eip150Block"),
    (Hardfork::SpuriousDragon, "eip155Block"),
    (Hardfork::SpuriousDragon, "eip158Block"),
    (Hardfork::Byzantium, "byzantiumBlock"),
    (Hardfork::Constantinople, "constantinopleBlock"),
    (Hardfork::Petersburg, "petersburgBlock"),
    (Hardfork::Istanbul, "istanbulBlock"),
    (Hardfork::MuirGlacier, "muirGlacierBlock"),
    (Hardfork::Berlin, "berlinBlock"),
    (Hardfork::London, "londonBlock"),
    (Hardfork::ArrowGlacier, "arrowGlacierBlock"),
    (Hardfork::GrayGlacier, "grayGlacierBlock"),
    (Hardfork::Shanghai, "shanghaiTime"),
    (Hardfork::Cancun, "cancunTime"),
    (Hardfork::Prague, "pragueTime"),
    (Hardfork::Osaka, "osakaTime"),
    (Hardfork::Bpo1, "bpo1Time"),
    (Hardfork::Bpo2, "bpo2Time"),
    (Hardfork::Bpo3, "bpo3Time"),
    (Hardfork::Bpo4, "bpo4Time"),
    (Hardfork::Bpo5, "bpo5Time"),
    (Hardfork::Amsterdam, "amsterdamTime"),
];
/// The key of `config` that activates Paris.
pub(super) const MERGE: &str = "terminalTotalDifficulty";

impl GenesisFile {
    /// Parses the text of a file.
    pub fn parse(text: &str) -> Result<Self, GenesisFileError> {
        GenesisJson::parse(text)?.to_geth()
    }
}

impl GenesisJson {
    /// Returns the chain that geth makes of the file.
    pub fn to_geth(&self) -> Result<GenesisFile, GenesisFileError> {
        chain(&self.root(true))
    }

    /// Returns the chain that version 0.2.0 made of the file. It skipped keys in another case than geth's own.
    pub fn to_geth_with_exact_keys(&self) -> Result<GenesisFile, GenesisFileError> {
        chain(&self.root(false))
    }

    /// Returns whether `config` is that of an OP Stack chain.
    pub fn names_op_stack(&self) -> bool {
        let config = self.root(true).object("config").ok().flatten();
        let mut keys = ["optimism", "bedrockBlock"].into_iter();
        config.is_some_and(|config| keys.any(|key| config.get(key).is_some()))
    }

    /// Returns whether `config` activates a fork.
    pub fn names_hardfork(&self) -> bool {
        let config = self.root(true).object("config").ok().flatten();
        let mut keys = ACTIVATIONS.iter().map(|(_, key)| *key).chain([MERGE]);
        config.is_some_and(|config| keys.any(|key| config.get(key).is_some()))
    }
}

fn chain(file: &Object<'_>) -> Result<GenesisFile, GenesisFileError> {
    let (Some(config), Some(chain_id)) = (file.object("config")?, file.chain_id()?) else {
        return Err(GenesisFileError::Missing("config.chainId"));
    };
    let alloc = file.alloc()?.ok_or(GenesisFileError::Missing("alloc"))?;
    let number = |name| file.number::<u64>(name).map(Option::unwrap_or_default);
    Ok(GenesisFile {
        chain_id,
        forks: forks(&config)?,
        genesis: GenesisSpec {
            number: number("number")?,
            timestamp: number("timestamp")?,
            gas_limit: match number("gasLimit")? {
                0 => DEFAULT_GAS_LIMIT,
                limit => limit,
            },
            base_fee: file.number("baseFeePerGas")?.unwrap_or(INITIAL_BASE_FEE),
            coinbase: file.hex("coinbase")?.unwrap_or_default(),
            extra_data: file.hex("extraData")?.unwrap_or_default(),
            difficulty: file.number("difficulty")?.unwrap_or_default(),
            nonce: B64::from(number("nonce")?),
            mix_hash: file.hex("mixHash")?.unwrap_or_default(),
            parent_hash: file.hex("parentHash")?.unwrap_or_default(),
            excess_blob_gas: number("excessBlobGas")?,
            blob_gas_used: number("blobGasUsed")?,
            alloc,
            system_contracts: false,
            slot_number: file.number("slotNumber")?,
        },
    })
}

fn forks(config: &Object<'_>) -> Result<ForkSchedule, GenesisFileError> {
    let mut forks = ForkSchedule::default();
    forks.terminal_total_difficulty = config.number(MERGE)?;
    if config.get("clique").is_some() && forks.terminal_total_difficulty != Some(U256::ZERO) {
        return Err(GenesisFileError::Consensus("clique"));
    }
    let supports_dao_fork = config.flag("daoForkSupport")? == Some(true);
    forks.dao_fork_block = config.number("daoForkBlock")?.filter(|_| supports_dao_fork);
    forks.merge_netsplit_block = config.number("mergeNetsplitBlock")?;
    forks.deposit_contract = config.hex("depositContractAddress")?;
    for (fork, key) in ACTIVATIONS {
        if let Some(at) = config.number(key)? {
            forks.activate(fork, at);
        }
    }
    if let Some(schedules) = config.object("blobSchedule")? {
        add_blobs(&schedules, &mut forks)?;
    }
    forks.check()?;
    Ok(forks)
}

fn add_blobs(schedules: &Object<'_>, forks: &mut ForkSchedule) -> Result<(), GenesisFileError> {
    for name in schedules.names() {
        // Many files have entries for planned forks.
        let Ok(fork) = name.parse::<Hardfork>() else {
            continue;
        };
        if fork < Hardfork::Cancun {
            return Err(GenesisFileError::BlobFork(name.clone()));
        }
        let Some(entry) = schedules.object(name)? else {
            continue;
        };
        let number = |name| {
            let number = entry.number::<u64>(name)?;
            number.ok_or_else(|| entry.error(name, "is missing"))
        };
        let schedule = BlobSchedule {
            target: number("target")?,
            max: number("max")?,
            base_fee_update_fraction: number("baseFeeUpdateFraction")?,
        };
        forks.set_blobs(fork, schedule);
    }
    Ok(())
}
