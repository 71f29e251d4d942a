//! Finds what a user must know about a dump or a load: what is left out, other rules, and missing
//! traces.

use super::{Dump, Options, blocks::Canonical, quoting::excerpt};
use crate::{
    Chain,
    block::EmptyRange,
    l2::{Family, FamilyName},
    spec::Hardfork,
};
use alloy::consensus::Header;
use std::{collections::BTreeMap, str::FromStr};

/// The rules that decide the result of a transaction, by the names of their flags.
pub(super) type Rules = BTreeMap<String, String>;

/// Returns the rules that a chain has for a block.
pub(super) fn rules(chain: &Chain, header: &Header) -> Rules {
    let spec = chain.spec();
    let rules = spec.rules(header);
    let network = match rules.family {
        Family::Ethereum => "ethereum",
        Family::Optimism(_) => "optimism",
        Family::Arbitrum(_) => "arbitrum",
    };
    let code_size = spec.limits.code_size;
    let code_size = code_size.map_or_else(|| "default".to_owned(), |bytes| bytes.to_string());
    let named = [
        ("hardfork", rules.fork.name().to_owned()),
        ("network", network.to_owned()),
        ("chain-id", chain.settings().chain_id.to_string()),
        ("code-size-limit", code_size),
    ];
    named.map(|(flag, value)| (flag.to_owned(), value)).into()
}

/// Returns a warning that names what a chain has and its dump lacks.
pub fn omissions(chain: &Chain) -> Option<String> {
    let parts = [
        (
            chain.catalogue().iter().next().is_some(),
            "the named chains",
        ),
        (chain.baseline().is_some(), "the baseline"),
        (
            chain.appendix().random_accounts.is_some(),
            "the random mnemonic",
        ),
        (chain.tokens().iter().next().is_some(), "the access tokens"),
        (!chain.pool().is_empty(), "the pending transactions"),
    ];
    let names: Vec<&str> = parts
        .into_iter()
        .filter_map(|(is_present, name)| is_present.then_some(name))
        .collect();
    (!names.is_empty()).then(|| {
        format!(
            "the dump leaves out {}; a data directory or a backup keeps everything",
            names.join(" and ")
        )
    })
}

/// The rules that a dump records. One of anvil records none.
#[derive(Clone, Copy, Debug, Default)]
pub struct DumpedRules {
    /// The chain id.
    pub chain_id: Option<u64>,
    /// The hardfork of the newest block.
    pub hardfork: Option<Hardfork>,
    /// The kind of network.
    pub family: Option<Family>,
    /// The limit on the size of a contract, if it was not the hardfork's.
    pub code_size: Option<usize>,
}

impl Dump {
    /// Returns the rules of the dumped chain.
    pub fn rules(&self) -> DumpedRules {
        DumpedRules {
            chain_id: self.rule("chain-id"),
            hardfork: self.rule("hardfork"),
            family: self.rule::<FamilyName>("network").map(Family::from),
            code_size: self.rule("code-size-limit"),
        }
    }

    fn rule<T: FromStr>(&self, flag: &str) -> Option<T> {
        self.praline.as_ref()?.rules.get(flag)?.parse().ok()
    }

    /// Returns the warnings about a load into this chain.
    pub fn warnings(&self, chain: &Chain) -> Vec<String> {
        let blocks = self.blocks_for(chain);
        let warnings = [
            self.other_rules(chain, &blocks),
            lost_ranges(&blocks),
            self.unconnected_blocks(&blocks),
            self.missing_traces(&blocks),
        ];
        warnings.into_iter().flatten().collect()
    }

    /// Says what this dump has that the next dump of the chain that loaded it would lack.
    pub fn loss_by_rewriting(&self, chain: &Chain, options: Options) -> Option<&'static str> {
        if self.height_without_blocks(chain).is_some() {
            Some("a fork cannot take its blocks")
        } else if !self.historical_states.is_empty() && !options.historical_states {
            Some("its historical states are only written with `--preserve-historical-states`")
        } else if self.unconnected_blocks(&self.blocks_for(chain)).is_some() {
            Some("some of its transactions were not loaded")
        } else if !self.is_from_praline() && !self.blocks.is_empty() {
            Some("it is anvil's, and Praline's dumps lack some details of its traces")
        } else {
            None
        }
    }

    fn other_rules(&self, chain: &Chain, blocks: &Canonical<'_>) -> Option<String> {
        let (_, head) = blocks.values().next_back()?;
        let own = rules(chain, &self.header_of(head)?);
        let dumped = self.praline.as_ref()?.rules.iter();
        let differences = dumped.filter_map(|(flag, dumped)| {
            let own = own.get(flag).filter(|own| *own != dumped)?;
            Some(format!("`--{flag}` was {}, and is {own}", excerpt(dumped)))
        });
        let differences: Vec<String> = differences.collect();
        (!differences.is_empty()).then(|| {
            format!(
                "the dumped chain had other rules than this one ({}), so calls and traces of instructions may \
                 contradict its receipts; start with the dump's rules to continue it unchanged",
                differences.join("; ")
            )
        })
    }

    fn unconnected_blocks(&self, blocks: &Canonical<'_>) -> Option<String> {
        let first = *blocks.keys().next()?;
        let earlier = self.blocks.iter();
        let earlier = earlier.filter(|block| block.number < first);
        let count: usize = earlier.map(|block| block.transactions).sum();
        (count > 0).then(|| {
            format!(
                "{count} transactions of the dump were not loaded, because their blocks are no ancestors of its block \
                 {first}; the accounts have their effects"
            )
        })
    }

    fn missing_traces(&self, blocks: &Canonical<'_>) -> Option<String> {
        if !self.historical_states.is_empty() {
            return None;
        }
        let mined = self.mined();
        let lacks_trace = |key| mined.get(&key).is_none_or(|mined| !mined.has_trace);
        let keys = blocks.values().flat_map(|(hash, block)| {
            let indices = 0..block.transactions as u64;
            indices.map(|index| (*hash, index))
        });
        let count = keys.filter(|key| lacks_trace(*key)).count();
        (count > 0).then(|| {
            format!(
                "the dump has no call traces of {count} transactions, so their traces show only what their receipts \
                 say: one call, without output"
            )
        })
    }
}

/// anvil keeps only the last block of a range.
fn lost_ranges(blocks: &Canonical<'_>) -> Option<String> {
    let pairs = blocks.keys().zip(blocks.iter().skip(1));
    let gaps = pairs.filter_map(|(before, (number, (_, block)))| {
        let (first, last) = (before + 1, number - 1);
        let was_range = EmptyRange::number_of(&block.parent_hash) == last;
        (first <= last && !block.ends_range && was_range).then_some((first, last))
    });
    let gaps: Vec<_> = gaps.collect();
    let (first, last) = gaps.first()?;
    let more = match gaps.len() - 1 {
        0 => String::new(),
        more => format!(" and {more} more ranges"),
    };
    Some(format!(
        "the dump lacks the empty blocks {first} to {last}{more}, which anvil drops when it loads a dump of Praline; \
         the chain has a gap there, and all other blocks"
    ))
}
