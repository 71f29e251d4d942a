//! Defines `[fork]`: the upstream network of a new chain.
//!
//! *Invariant.* Members may have different settings here, such as URLs, because the fork itself is an entry of the log.

use super::{
    Settings,
    file::{ChainSection, Clock},
    values::{GasLimit, GenesisTimestamp, Number, list, number, parsed},
};
use alloy::primitives::B256;
use praline_chain::{ForkChoices, spec::Hardfork};
use praline_replica::upstream::ForkTarget;
use praline_upstream::{BadUrl, CacheUse, Options, UpstreamUrl};
use serde::Deserialize;
use std::{path::PathBuf, str::FromStr, time::Duration};

/// The section of the file.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct ForkSection {
    #[serde(deserialize_with = "urls")]
    url: Vec<UrlAndBlock>,
    #[serde(deserialize_with = "parsed")]
    url_file: Option<UrlInFile>,
    #[serde(deserialize_with = "block")]
    block: Option<String>,
    #[serde(deserialize_with = "parsed")]
    transaction: Option<TransactionHash>,
    chain_id: Option<Number<1, { (1 << 53) - 1 }>>,
    own_chain_id: Option<Number<1, { (1 << 53) - 1 }>>,
    #[serde(deserialize_with = "parsed")]
    rules: Option<Hardfork>,
    own_gas_limit: Option<GasLimit>,
    own_network_id: Option<Number>,
    pub(super) own_base_fee: Option<Number>,
    #[serde(deserialize_with = "list")]
    headers: Option<Vec<String>>,
    username: Option<String>,
    password: Option<String>,
    // anvil takes any number for these four, so they are clamped instead of refused.
    retries: Option<Number>,
    retry_backoff_ms: Option<Number>,
    timeout_ms: Option<Number>,
    compute_units_per_second: Option<Number>,
    rate_limit: Option<bool>,
    requests_per_second: Option<Number<0, 1_000_000>>,
    keep_chain_id: bool,
    keep_delegations: bool,
    cache: Option<bool>,
    cache_path: Option<PathBuf>,
    offline: bool,
    #[serde(deserialize_with = "parsed")]
    sources: Option<UpstreamUrl>,
}

/// Reads URLs: a list, or text with commas between them.
pub(super) fn urls<'de, D: serde::Deserializer<'de>>(
    deserializer: D,
) -> Result<Vec<UrlAndBlock>, D::Error> {
    let mut texts: Vec<String> = Vec::new();
    for part in list(deserializer)?.unwrap_or_default() {
        match texts.last_mut() {
            // A comma belongs to the URL before it, unless another URL follows.
            Some(last) if !part.contains("://") => {
                last.push(',');
                last.push_str(&part);
            }
            _ => texts.push(part),
        }
    }
    let urls = texts.iter().map(|text| text.parse());
    urls.collect::<Result<_, BadUrl>>()
        .map_err(serde::de::Error::custom)
}

/// `URL` or `URL@BLOCK`.
#[derive(Clone, Debug)]
pub(super) struct UrlAndBlock {
    pub(super) url: UpstreamUrl,
    pub(super) block: Option<String>,
}

impl FromStr for UrlAndBlock {
    type Err = BadUrl;

    fn from_str(text: &str) -> Result<Self, BadUrl> {
        let (url, block) = UpstreamUrl::split_block(text);
        Ok(Self {
            url: url.parse()?,
            block: block.map(str::to_owned),
        })
    }
}

/// A file with `URL` or `URL@BLOCK` on its first line, which keeps an API key out of the process list.
#[derive(Clone, Debug)]
struct UrlInFile(UrlAndBlock);

impl FromStr for UrlInFile {
    type Err = String;

    fn from_str(path: &str) -> Result<Self, String> {
        let text = super::text::read(path.as_ref());
        let text = text.map_err(|error| format!("cannot read `{path}`: {error}"))?;
        let line = text.lines().next().unwrap_or_default();
        let url = line.parse();
        url.map(Self)
            .map_err(|error: BadUrl| format!("`{path}`: {error}"))
    }
}

/// The hash of a transaction.
#[derive(Clone, Copy, Debug)]
struct TransactionHash(B256);

impl FromStr for TransactionHash {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let hash = text.parse().map(Self);
        hash.map_err(|_| format!("`{text}` is not a transaction hash; write 0x and 64 digits"))
    }
}

/// Reads a block: a number, which may be negative, a hash or a tag.
fn block<'de, D: serde::Deserializer<'de>>(deserializer: D) -> Result<Option<String>, D::Error> {
    #[derive(Deserialize)]
    #[serde(
        untagged,
        expecting = "expected the number of a block, its hash, or latest, safe or finalized"
    )]
    enum Block {
        Number(i64),
        Text(String),
    }
    Ok(Some(match Block::deserialize(deserializer)? {
        Block::Number(number) => number.to_string(),
        Block::Text(text) => block_of(&text).map_err(serde::de::Error::custom)?,
    }))
}

/// Checks that a text names a block. The error is a message for the user.
pub(crate) fn block_of(text: &str) -> Result<String, String> {
    let is_tag = matches!(text, "latest" | "safe" | "finalized" | "earliest");
    if !is_tag && !text.starts_with("0x") && text.parse::<i64>().is_err() {
        return Err(format!(
            "`{text}` is not a block; write a number, a hash, latest, safe or finalized"
        ));
    }
    Ok(text.to_owned())
}

/// The upstream network of a new chain.
#[derive(Clone, Debug, Default)]
pub(crate) struct ForkConfig {
    /// The URL; none: the chain is not a fork, or another member has the URL.
    pub(crate) urls: Vec<UpstreamUrl>,
    /// Whether the URL comes from its environment variable, which a user easily overlooks.
    pub(crate) is_from_environment: bool,
    /// Whether upstream requests are forbidden.
    pub(crate) offline: bool,
    /// The block, and overrides of the chain spec.
    pub(crate) target: ForkTarget,
    /// The options of requests.
    pub(crate) options: Options,
}

/// Joins the parts of headers. A comma without a following name belongs to the value.
fn headers(parts: Vec<String>) -> Vec<String> {
    let mut headers: Vec<String> = Vec::new();
    for part in parts {
        match headers.last_mut() {
            Some(last) if !part.contains(':') => {
                last.push_str(", ");
                last.push_str(&part);
            }
            _ => headers.push(part),
        }
    }
    headers
}

/// The longest timeout of an upstream request; 0 selects it.
const TIMEOUT_MAX: Duration = Duration::from_mins(10);

impl ForkSection {
    /// Returns the settings of each fork.
    fn choices(&self, chain: &ChainSection, is_added: bool) -> ForkChoices {
        ForkChoices {
            chain_id: number(self.own_chain_id),
            keeps_chain_id: self.keep_chain_id,
            network_id: number(self.own_network_id),
            hardfork: self.rules,
            family: chain.network,
            gas_limit: number(self.own_gas_limit),
            base_fee: number(self.own_base_fee),
            keeps_delegations: self.keep_delegations,
            unapplied: self.unapplied(chain, is_added),
        }
    }

    /// Names the keys of `[chain]` that are set, and that a fork takes from its network. Each key is listed here, so a
    /// new key does not compile until it is classified.
    fn unapplied(&self, chain: &ChainSection, is_added: bool) -> Option<String> {
        #[rustfmt::skip]
        let ChainSection {
            chain_id, network_id, hardfork, gas_limit, base_fee, genesis_file, genesis_timestamp, clock,
            genesis_number, difficulty, create2_deployer,
            // A fork applies these.
            network: _, min_gas_price: _, coinbase: _, extra_data: _, auto_impersonate: _, code_size_limit: _,
            enforce_transaction_gas_limit: _, enforce_block_gas_limit: _, initcode_size_limit: _,
            memory_limit_bytes: _, default_gas_price: _, default_transaction_gas: _, suggested_tip: _,
            pool_balance_checks: _, geth_limits: _, any_chain_id: _, lock_accounts: _, unlocked: _, genesis_as: _,
        } = chain;
        // A flag sets both keys.
        #[rustfmt::skip]
        let keys = [
            (chain_id.is_some() && self.own_chain_id.is_none() && self.keep_chain_id, "`chain.chain_id` (a fork's is `fork.own_chain_id`)"),
            (network_id.is_some() && self.own_network_id.is_none(), "`chain.network_id` (a fork's is `fork.own_network_id`)"),
            (hardfork.is_some() && self.rules.is_none(), "`chain.hardfork` (a fork's is `fork.rules`)"),
            (gas_limit.is_some() && self.own_gas_limit.is_none(), "`chain.gas_limit` (a fork's is `fork.own_gas_limit`)"),
            (base_fee.is_some() && self.own_base_fee.is_none(), "`chain.base_fee` (a fork's is `fork.own_base_fee`)"),
            (genesis_file.is_some(), "the block and the hardforks of `--genesis` or `--init` (its accounts are applied)"),
            (*clock == Some(Clock::Genesis), "`--timestamp` (`chain.clock`)"),
            // `praline member add` writes it.
            (matches!(genesis_timestamp, Some(GenesisTimestamp::At(_))) && *clock != Some(Clock::Genesis) && !is_added, "`chain.genesis_timestamp`"),
            (genesis_number.is_some(), "`--number`"),
            (difficulty.is_some(), "`--difficulty`"),
            (*create2_deployer == Some(false), "`--disable-default-create2-deployer`"),
        ];
        let names: Vec<&str> = keys.iter().filter(|key| key.0).map(|key| key.1).collect();
        (!names.is_empty()).then(|| {
            format!(
                "not applied, because a fork continues its network's block and state: {}",
                names.join(", ")
            )
        })
    }

    /// Checks the section, with the settings of `[chain]` that concern forks.
    pub(super) fn resolve(
        self,
        chain: &ChainSection,
        is_added: bool,
        settings: &Settings,
    ) -> ForkConfig {
        let choices = self.choices(chain, is_added);
        let mut config = ForkConfig::from(self);
        config.options.choices = choices;
        config.is_from_environment =
            settings.flag_of("fork.url").is_some() && !settings.is_argument("fork.url");
        config
    }
}

impl From<ForkSection> for ForkConfig {
    fn from(section: ForkSection) -> Self {
        let usual = Options::default();
        let backoff = |ms: u64| Duration::from_millis(ms.min(60_000));
        let timeout = |ms: u64| match ms {
            0 => TIMEOUT_MAX,
            ms => Duration::from_millis(ms).min(TIMEOUT_MAX),
        };
        let mut given = section.url;
        given.extend(section.url_file.map(|file| file.0));
        let mut headers = headers(section.headers.unwrap_or_default());
        if section.offline {
            // Without a configured host, the headers would leak to any host that a client names.
            given.clear();
            headers.clear();
        }
        let at = given.iter().find_map(|source| source.block.clone());
        let user = match (section.username, section.password) {
            (None, None) => None,
            (name, password) => Some((name.unwrap_or_default(), password.unwrap_or_default())),
        };
        let urls = given.into_iter().map(|source| match &user {
            None => source.url,
            Some((name, password)) => source.url.with_user(name, password),
        });
        let urls = urls.map(|url| url.with_sourcify(section.sources.clone()));
        let cache = match (section.cache, section.cache_path) {
            (Some(false), _) => CacheUse::None,
            (_, Some(dir)) => CacheUse::OfAll(dir),
            _ => usual_cache().map_or(CacheUse::None, CacheUse::OfRemotes),
        };
        let rate = number(section.requests_per_second).filter(|rate| *rate > 0);
        Self {
            urls: urls.collect(),
            is_from_environment: false,
            offline: section.offline,
            target: ForkTarget {
                url: None,
                block: section.block.or(at),
                transaction: section.transaction.map(|hash| hash.0),
                network: number(section.chain_id),
                keeps_delegations: section.keep_delegations,
                chain_id: number(section.own_chain_id),
                hardfork: section.rules,
                gas_limit: number(section.own_gas_limit),
                only_new: true,
            },
            options: Options {
                headers,
                retries: number(section.retries)
                    .map_or(usual.retries, |retries| retries.min(1000) as u32),
                backoff: number(section.retry_backoff_ms).map_or(usual.backoff, backoff),
                timeout: number(section.timeout_ms).map_or(usual.timeout, timeout),
                compute_units: number(section.compute_units_per_second)
                    .or(usual.compute_units)
                    .filter(|units| *units > 0 && section.rate_limit != Some(false)),
                request_interval: rate
                    .map(|rate| Duration::from_secs(1) / u32::try_from(rate).unwrap_or(1)),
                cache,
                choices: usual.choices,
            },
        }
    }
}

/// Returns the directory for cached upstream state: `praline/forks` among the user's caches.
fn usual_cache() -> Option<PathBuf> {
    Some(super::user_dir("XDG_CACHE_HOME", &[".cache"])?.join("forks"))
}
