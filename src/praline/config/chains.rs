//! Defines the named chains of a config, and the networks that chains may fork.
//!
//! *Invariant.* Members may have different settings here, because each chain's creation is an entry of the log.

use super::{
    ConfigError, Problem,
    document::Key,
    file::{File, window},
    fork::urls,
    settings::Provenance,
    values::{Number, number, parsed},
};
use praline_chain::{
    catalogue::{Recipe, check_name},
    pruning::Window,
    spec::{ChainSpec, Hardfork},
};
use praline_upstream::UpstreamUrl;
use serde::{Deserialize, Deserializer};
use std::collections::{BTreeMap, BTreeSet};

/// The greatest chain id that JavaScript clients do not round.
const CHAIN_ID_MAX: u64 = (1 << 53) - 1;

/// The URLs of a network, of which later ones stand in for earlier ones.
#[derive(Clone, Debug)]
pub(crate) struct Network(pub(crate) Vec<UpstreamUrl>);

impl<'de> Deserialize<'de> for Network {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let urls = urls(deserializer)?;
        if urls.is_empty() || urls.iter().any(|url| url.block.is_some()) {
            return Err(serde::de::Error::custom(
                "a network has a URL without a block; a chain names its block",
            ));
        }
        Ok(Self(urls.into_iter().map(|url| url.url).collect()))
    }
}

/// A table `[chains.NAME]`. Its keys have the names that they have for the main chain.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(
    deny_unknown_fields,
    default,
    expecting = "a table `[chains.NAME]`; the main chain's keys belong in `[chain]`"
)]
pub(super) struct NamedSection {
    fork: ForkKeys,
    chain: ChainKeys,
    mining: MiningKeys,
    #[serde(deserialize_with = "window")]
    keep_history: Option<Window>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
struct ForkKeys {
    #[serde(alias = "url")]
    network: Option<String>,
    block: Option<Number>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
struct ChainKeys {
    chain_id: Option<Number<1, CHAIN_ID_MAX>>,
    #[serde(deserialize_with = "parsed")]
    hardfork: Option<Hardfork>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
struct MiningKeys {
    interval_ms: Option<Number<0, 86_400_000>>,
}

/// A chain that the config names.
#[derive(Clone, Debug)]
pub(crate) struct ConfiguredChain {
    pub(crate) recipe: Recipe,
    /// The history that it keeps; `None`: all if the key is set, and otherwise as much as the main chain.
    pub(crate) keep: Option<Window>,
}

/// A member's settings for named chains. A limit that is `None` has its default.
#[derive(Clone, Debug, Default)]
pub(crate) struct ChainsConfig {
    pub(crate) networks: BTreeMap<String, Network>,
    pub(crate) configured: BTreeMap<String, ConfiguredChain>,
    pub(crate) count_max: Option<u64>,
    pub(crate) bytes_max: Option<u64>,
    pub(crate) memory_bytes_max: Option<u64>,
    pub(crate) disk_bytes_max: Option<u64>,
    pub(crate) idle_seconds: Option<u64>,
    pub(crate) ttl_seconds: Option<u64>,
}

/// Reads `NAME` or `NAME@BLOCK` of `cluster.chains`: a number is an empty chain with that id, and any other name a fork.
fn listed(text: &str) -> Result<(String, NamedSection), String> {
    let (name, block) = text
        .split_once('@')
        .map_or((text, None), |(name, block)| (name, Some(block)));
    check_name(name)?;
    let mut section = NamedSection::default();
    match (name.parse::<u64>(), block.map(str::parse).transpose()) {
        (Ok(1..=CHAIN_ID_MAX), Ok(None)) => {}
        (Ok(_), _) => return Err(format!("`{text}` is no chain id from 1 to {CHAIN_ID_MAX}")),
        (Err(_), Ok(block)) => {
            section.fork = ForkKeys {
                network: Some(name.to_owned()),
                block: block.map(Number),
            }
        }
        (Err(_), Err(_)) => return Err(format!("`{text}` has no number of a block behind `@`")),
    }
    Ok((name.to_owned(), section))
}

impl NamedSection {
    /// Checks the section. The chain mines at the main chain's interval, unless it has its own.
    fn resolve(self, name: &str, main: &ChainSpec) -> Result<ConfiguredChain, String> {
        let Self {
            fork,
            chain,
            mining,
            keep_history: keep,
        } = self;
        check_name(name)?;
        if fork
            .network
            .as_ref()
            .map_or(fork.block.is_some(), |network| check_name(network).is_err())
        {
            return Err(format!(
                "the chain `{name}` needs the name of its network in `fork.network`; URLs belong in `[networks]`"
            ));
        }
        let own_id = name
            .parse()
            .ok()
            .filter(|id| fork.network.is_none() && (1..=CHAIN_ID_MAX).contains(id));
        let recipe = Recipe {
            network: fork.network,
            block: number(fork.block),
            from: None,
            chain_id: number(chain.chain_id).or(own_id),
            hardfork: chain.hardfork,
            interval_ms: number(mining.interval_ms).unwrap_or(main.mining.interval_ms),
        };
        Ok(ConfiguredChain { recipe, keep })
    }
}

/// Checks the chains of a file.
pub(super) fn resolve(
    file: &File,
    main: &ChainSpec,
    origins: &Provenance<'_>,
) -> Result<ChainsConfig, ConfigError> {
    let invalid =
        |table, name| move |message| origins.invalid(Key::of(table, name), Problem::Type(message));
    for name in file.networks.keys() {
        check_name(name).map_err(invalid("networks", ""))?;
    }
    let (mut sections, mut seen) = (file.chains.clone(), BTreeSet::new());
    for text in file
        .cluster
        .chains
        .iter()
        .flatten()
        .filter(|text| !text.is_empty())
    {
        let (name, ForkKeys { network, block }) = listed(text)
            .map(|(name, section)| (name, section.fork))
            .map_err(invalid("cluster", "chains"))?;
        if !seen.insert(name.clone()) {
            return Err(invalid("cluster", "chains")(format!(
                "`{name}` is listed twice; a second fork of a network needs `[chains.NAME]`"
            )));
        }
        let section = sections.entry(name).or_insert_with(|| NamedSection {
            fork: ForkKeys {
                network,
                block: None,
            },
            ..NamedSection::default()
        });
        section.fork.block = block.or(section.fork.block);
    }
    let mut configured = BTreeMap::new();
    for (name, section) in sections {
        let chain = section
            .resolve(&name, main)
            .map_err(invalid("chains", ""))?;
        configured.insert(name, chain);
    }
    Ok(ChainsConfig {
        networks: file.networks.clone(),
        configured,
        count_max: number(file.cluster.chains_max),
        bytes_max: number(file.cluster.chain_bytes_max),
        memory_bytes_max: number(file.cluster.chains_memory_bytes_max),
        disk_bytes_max: number(file.cluster.chains_disk_bytes_max),
        idle_seconds: number(file.cluster.chain_idle_seconds),
        ttl_seconds: number(file.cluster.chain_ttl_seconds),
    })
}
