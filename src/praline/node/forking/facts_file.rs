//! Reads the files of `--fork-facts`: our own with a whole [`ForkRecord`], and anvil's cache (`storage.json`).
//!
//! anvil's file has no block header, and lacks system contracts that an empty block reads. Without the network, those
//! of a new chain are used.

use crate::config::ForkConfig;
use crate::config::text::read_from;
use alloy::{
    consensus::Header,
    primitives::{Address, B256, Bytes, KECCAK256_EMPTY, U256, keccak256},
    rpc::types,
};
use praline_chain::{
    Chain, ForkBase, ForkRecord, LiveAnswers,
    dump::FACTS_FORMAT,
    facts::{FACTS_BYTES_MAX, FactKey, Facts},
    state::{AccountInfo, StateRead as _},
};
use serde::Deserialize;
use serde_json::Value;
use std::{
    collections::{BTreeMap, BTreeSet},
    fs::File,
    io::{self, BufReader, Read as _},
    path::Path,
    sync::Arc,
};

/// The size of the largest file without compression, bytes.
const FILE_BYTES_MAX: u64 = 1 << 30;
/// The first bytes of a file that is compressed with zstd (RFC 8878), as anvil's are.
const ZSTD_MAGIC: [u8; 4] = [0x28, 0xb5, 0x2f, 0xfd];

/// The content of a file.
#[derive(Clone, Debug, Deserialize)]
#[serde(
    untagged,
    expecting = "expected a file that a run wrote with `--fork-facts`, or anvil's `storage.json`"
)]
pub(in crate::node) enum FactsFile {
    /// A fork with all its facts.
    Record(Box<ForkRecord>),
    /// anvil's cache of a block.
    Anvil(Box<AnvilCache>),
}

#[derive(Deserialize)]
struct Numbered {
    format: u32,
}

/// anvil's cache of a block.
#[derive(Clone, Debug, Deserialize)]
pub(in crate::node) struct AnvilCache {
    meta: Meta,
    accounts: BTreeMap<Address, CachedAccount>,
    storage: BTreeMap<Address, BTreeMap<U256, U256>>,
    #[serde(default)]
    block_hashes: BTreeMap<U256, B256>,
}

#[derive(Clone, Debug, Deserialize)]
struct Meta {
    block_env: BlockEnv,
}

#[derive(Clone, Debug, Deserialize)]
struct BlockEnv {
    number: U256,
    #[serde(alias = "coinbase")]
    beneficiary: Address,
    timestamp: U256,
    gas_limit: u64,
    basefee: u64,
    difficulty: U256,
    prevrandao: Option<B256>,
    blob_excess_gas_and_price: Option<BlobGas>,
}

#[derive(Clone, Debug, Deserialize)]
struct BlobGas {
    excess_blob_gas: u64,
}

#[derive(Clone, Debug, Deserialize)]
struct CachedAccount {
    balance: U256,
    nonce: u64,
    code_hash: B256,
    #[serde(default)]
    code: Value,
}

impl FactsFile {
    /// Returns the number of the block that the facts describe.
    pub(in crate::node) fn block_number(&self) -> u64 {
        match self {
            Self::Record(record) => record.base.header.number,
            Self::Anvil(cache) => cache.block().0,
        }
    }

    /// Reads a file.
    pub(super) fn read(path: &Path) -> Result<Self, String> {
        let text = text(path).map_err(|error| error.to_string())?;
        if let Ok(Numbered { format }) = serde_json::from_slice(&text)
            && format > FACTS_FORMAT
        {
            return Err(format!(
                "it has format {format}, and this version reads formats up to {FACTS_FORMAT}; use a newer version"
            ));
        }
        serde_json::from_slice(&text).map_err(|error| error.to_string())
    }
}

fn text(path: &Path) -> io::Result<Vec<u8>> {
    let mut file = BufReader::new(File::open(path)?);
    let mut magic = Vec::new();
    file.by_ref().take(4).read_to_end(&mut magic)?;
    let is_compressed = magic == ZSTD_MAGIC;
    let whole = io::Cursor::new(magic).chain(file);
    let text = if is_compressed {
        let decoder = ruzstd::decoding::StreamingDecoder::new(whole);
        read_from(decoder.map_err(io::Error::other)?, FILE_BYTES_MAX)
    } else {
        read_from(whole, FILE_BYTES_MAX)
    };
    text.map(String::into_bytes)
}

impl CachedAccount {
    /// Returns the account with its code; `None`: the file lacks the code.
    fn fact(&self) -> Option<(Option<AccountInfo>, Bytes)> {
        let info = AccountInfo {
            nonce: self.nonce,
            balance: self.balance,
            code_hash: self.code_hash,
        };
        if info == AccountInfo::default() {
            return Some((None, Bytes::new()));
        }
        if self.code_hash == KECCAK256_EMPTY {
            return Some((Some(info), Bytes::new()));
        }
        let code = self.code()?;
        (keccak256(&code) == self.code_hash).then_some((Some(info), code))
    }

    /// Returns the code from one of revm's forms.
    fn code(&self) -> Option<Bytes> {
        let (form, value) = self.code.as_object()?.iter().next()?;
        let field = |name: &str| serde_json::from_value::<Bytes>(value.get(name)?.clone()).ok();
        match form.as_str() {
            "LegacyAnalyzed" => {
                let length = usize::try_from(value.get("original_len")?.as_u64()?).ok()?;
                let padded = field("bytecode")?;
                (length <= padded.len()).then(|| padded.slice(..length))
            }
            "Eip7702" => {
                let address = field("delegated_address").or_else(|| field("address"))?;
                Some([&[0xef, 0x01, 0x00][..], &address].concat().into())
            }
            _ => serde_json::from_value(value.clone()).ok(),
        }
    }
}

impl AnvilCache {
    /// Returns the number and the time of its block.
    pub(super) fn block(&self) -> (u64, u64) {
        let env = &self.meta.block_env;
        (env.number.saturating_to(), env.timestamp.saturating_to())
    }

    /// Returns its values in lists that fit into log entries.
    pub(super) fn facts(&self, block: B256) -> Vec<Facts> {
        let mut lists = vec![Facts {
            block,
            ..Facts::default()
        }];
        let mut add = |next: Facts| match lists.last_mut() {
            Some(last) if last.size() + next.size() < FACTS_BYTES_MAX / 2 => last.extend(next),
            _ => lists.push(Facts { block, ..next }),
        };
        for (address, account) in &self.accounts {
            let Some((info, code)) = account.fact() else {
                continue;
            };
            add(Facts {
                accounts: vec![(*address, info)],
                codes: Some(code)
                    .filter(|code| !code.is_empty())
                    .into_iter()
                    .collect(),
                ..Facts::default()
            });
            for (slot, value) in self.storage.get(address).into_iter().flatten() {
                add(Facts {
                    slots: vec![(*address, *slot, *value)],
                    ..Facts::default()
                });
            }
        }
        for (number, hash) in &self.block_hashes {
            add(Facts {
                block_hashes: vec![(number.saturating_to(), *hash)],
                ..Facts::default()
            });
        }
        lists
    }

    /// Creates a fork from it without the network.
    pub(super) fn record(&self, config: &ForkConfig, chain: &Chain) -> Result<ForkRecord, String> {
        const ROUNDS_MAX: usize = 8;
        let target = &config.target;
        let chain_id = target.network.or(target.chain_id);
        let chain_id =
            chain_id.ok_or("anvil's file does not name the chain id; add `--fork-chain-id`")?;
        let responses = LiveAnswers {
            chain_id,
            block: &block_json(&self.header())?,
            config: &Value::Null,
            next: None,
        };
        let base = ForkBase::of_live(responses, &target.choices(&config.options.choices));
        let mut base = base.map_err(|error| error.to_string())?;
        let chosen = config.options.choices.chain_id_for(chain_id);
        base.chain_id = (target.chain_id.or(chosen)).unwrap_or(chain.configured_spec().chain_id);
        let hash = base.hash;
        let mut keys: BTreeSet<FactKey> = chain.first_facts().into_iter().collect();
        for _ in 0..ROUNDS_MAX {
            base.facts = Arc::new(self.first_facts(hash, &keys, chain)?);
            let found = Arc::new(base);
            let missing = chain.missing_of(&found);
            base = Arc::unwrap_or_clone(found);
            if missing.is_empty() {
                let added = self.facts(hash);
                return Ok(ForkRecord { base, added });
            }
            keys.extend(missing);
        }
        Err("an empty block after it would read more than the file has".to_owned())
    }

    /// Returns values for an empty block: those of the file, or else of a new chain.
    fn first_facts(
        &self,
        block: B256,
        keys: &BTreeSet<FactKey>,
        chain: &Chain,
    ) -> Result<Facts, String> {
        let mut facts = Facts {
            block,
            ..Facts::default()
        };
        let failed = |error: praline_chain::state::StateError| error.to_string();
        for key in keys {
            match key {
                FactKey::Account(address) => {
                    let cached = self.accounts.get(address).and_then(CachedAccount::fact);
                    let (info, code) = if let Some(cached) = cached {
                        cached
                    } else {
                        let info = chain.state().account(*address).map_err(failed)?;
                        let hash = info.map_or(KECCAK256_EMPTY, |info| info.code_hash);
                        let code = chain.state().code(hash).map_err(failed)?;
                        (info, code.original_bytes())
                    };
                    facts.accounts.push((*address, info));
                    facts
                        .codes
                        .extend(Some(code).filter(|code| !code.is_empty()));
                }
                FactKey::Slot(address, slot) => {
                    let cached = self.storage.get(address).and_then(|slots| slots.get(slot));
                    facts
                        .slots
                        .push((*address, *slot, cached.copied().unwrap_or_default()));
                }
                FactKey::BlockHash(number) => {
                    let hash = self.block_hashes.get(&U256::from(*number));
                    let hash =
                        hash.ok_or_else(|| format!("it lacks the hash of block {number}"))?;
                    facts.block_hashes.push((*number, *hash));
                }
            }
        }
        Ok(facts)
    }

    fn header(&self) -> Header {
        let env = &self.meta.block_env;
        let blobs = env.blob_excess_gas_and_price.as_ref();
        let has_merged = env.prevrandao.is_some();
        Header {
            number: env.number.saturating_to(),
            beneficiary: env.beneficiary,
            timestamp: env.timestamp.saturating_to(),
            gas_limit: env.gas_limit,
            base_fee_per_gas: Some(env.basefee),
            difficulty: if has_merged {
                U256::ZERO
            } else {
                env.difficulty
            },
            mix_hash: env.prevrandao.unwrap_or_default(),
            withdrawals_root: blobs.map(|_| alloy::consensus::constants::EMPTY_WITHDRAWALS),
            excess_blob_gas: blobs.map(|blobs| blobs.excess_blob_gas),
            blob_gas_used: blobs.map(|_| 0),
            parent_beacon_block_root: blobs.map(|_| B256::ZERO),
            ..Header::default()
        }
    }
}

/// Returns the block in the JSON-RPC format.
fn block_json(header: &Header) -> Result<String, String> {
    let block: types::Block<B256> = types::Block {
        header: types::Header::new(header.clone()),
        ..types::Block::default()
    };
    serde_json::to_string(&block).map_err(|error| error.to_string())
}

/// Reads a file as an offline start does, and returns the facts that its first block would lack.
#[cfg(any(test, feature = "fuzzing"))]
pub(crate) fn fuzz(data: &[u8]) -> Option<Vec<FactKey>> {
    use praline_chain::spec::{ChainSpec, Hardfork};

    let spec = ChainSpec::dev(Hardfork::LATEST, 1, Vec::new(), U256::ONE);
    let (chain, _) = Chain::genesis(Arc::new(spec));
    let mut config = ForkConfig::default();
    config.target.chain_id = Some(1);

    let record = match serde_json::from_slice(data).ok()? {
        FactsFile::Record(record) => *record,
        FactsFile::Anvil(cache) => cache.record(&config, &chain).ok()?,
    };
    Some(chain.missing_of(&Arc::new(record.base)))
}
