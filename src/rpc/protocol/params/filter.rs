//! Reads filters for logs: the parameter of `eth_getLogs`, `eth_newFilter` and `eth_subscribe("logs")`.

use super::{Argument, Fields, Input, json_kind};
use crate::protocol::{error::RpcError, limits::Limit};
use alloy::{
    eips::BlockNumberOrTag,
    primitives::{Address, B256, Bloom, BloomInput, Log, keccak256},
};
use std::sync::Arc;

/// Above this many alternatives, testing each against a bloom costs more than reading the logs.
const BLOOM_ALTERNATIVES: usize = 1000;
/// The maximum number of topics in a log.
const MAX_TOPICS: usize = 4;

/// The addresses and topics that a log must match.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct LogFilter {
    /// The addresses, sorted; an empty list matches all.
    pub(crate) addresses: Vec<Address>,
    /// The alternatives for each position, sorted; an empty list matches all.
    pub(crate) topics: Vec<Vec<B256>>,
    /// The precomputed hashes for bloom tests: first of the addresses, then of the topics at each position. `None`
    /// where there are too many.
    hashes: Vec<Option<Vec<B256>>>,
}

/// The blocks of a filter.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FilterRange {
    /// A range of blocks, both ends included.
    Blocks {
        /// The first; `None`: `latest`.
        from: Option<BlockNumberOrTag>,
        /// The last; `None`: `latest`.
        to: Option<BlockNumberOrTag>,
    },
    /// A single block (EIP-234).
    Hash(B256),
}

/// A filter object.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct FilterCriteria {
    /// The addresses and topics. They may be large, so all searches of an installed filter share them.
    pub(crate) filter: Arc<LogFilter>,
    /// The blocks to search.
    pub(crate) range: FilterRange,
}

impl LogFilter {
    /// Returns the approximate size in memory.
    pub(crate) fn bytes(&self) -> usize {
        let values = self
            .topics
            .iter()
            .chain(self.hashes.iter().flatten())
            .map(Vec::len);
        values.sum::<usize>() * size_of::<B256>() + self.addresses.len() * size_of::<Address>()
    }

    /// Creates a filter. An empty list at a position matches all.
    pub(crate) fn new(mut addresses: Vec<Address>, mut topics: Vec<Vec<B256>>) -> Self {
        fn prepare<T: Ord + AsRef<[u8]>>(any: &mut [T]) -> Option<Vec<B256>> {
            any.sort_unstable();
            (any.len() <= BLOOM_ALTERNATIVES).then(|| any.iter().map(keccak256).collect())
        }
        let of_addresses = prepare(&mut addresses);
        let of_topics = topics.iter_mut().map(|any| prepare(any));
        Self {
            hashes: std::iter::once(of_addresses).chain(of_topics).collect(),
            addresses,
            topics,
        }
    }

    /// Refuses a filter with too many addresses, or alternatives of a topic.
    pub(crate) fn check(&self, limit: Limit) -> Result<(), RpcError> {
        limit.check(self.addresses.len(), "addresses")?;
        let mut topics = self.topics.iter();
        Ok(topics.try_for_each(|any| limit.check(any.len(), "alternatives of a topic"))?)
    }

    /// Returns whether a block or receipt with this bloom may have matching logs.
    pub(crate) fn may_match(&self, bloom: &Bloom) -> bool {
        let has = |hash: &B256| bloom.contains_input(BloomInput::Hash(*hash));
        self.hashes.iter().all(|any| match any {
            Some(any) => any.is_empty() || any.iter().any(has),
            None => !bloom.is_zero(),
        })
    }

    /// Returns whether a log matches.
    pub(crate) fn matches(&self, log: &Log) -> bool {
        let topics = log.topics();
        (self.addresses.is_empty() || self.addresses.binary_search(&log.address).is_ok())
            && self.topics.len() <= topics.len()
            && self
                .topics
                .iter()
                .zip(topics)
                .all(|(any, topic)| any.is_empty() || any.binary_search(topic).is_ok())
    }
}

impl Default for FilterCriteria {
    fn default() -> Self {
        Self {
            filter: Arc::default(),
            range: FilterRange::Blocks {
                from: None,
                to: None,
            },
        }
    }
}

impl Argument for FilterCriteria {
    fn read(json: Input<'_>) -> Result<Self, String> {
        let fields = Fields::parse(json)?;
        let hash: Option<B256> = fields.get(&["blockHash"])?;
        let from: Option<BlockNumberOrTag> = fields.get(&["fromBlock"])?;
        let to: Option<BlockNumberOrTag> = fields.get(&["toBlock"])?;
        let range = match hash {
            Some(_) if from.is_some() || to.is_some() => {
                return Err(
                    "cannot specify both blockHash and fromBlock/toBlock, choose one or the other"
                        .to_owned(),
                );
            }
            Some(hash) => FilterRange::Hash(hash),
            None => FilterRange::Blocks { from, to },
        };
        let addresses = fields
            .input(&["address"])
            .map(one_or_many)
            .transpose()
            .map_err(|problem| format!("address: {problem}"))?
            .unwrap_or_default();
        let topics = fields
            .input(&["topics"])
            .map(topics)
            .transpose()
            .map_err(|problem| format!("topics: {problem}"))?
            .unwrap_or_default();
        Ok(Self {
            filter: Arc::new(LogFilter::new(addresses, topics)),
            range,
        })
    }
}

fn one_or_many<T: Argument>(json: Input<'_>) -> Result<Vec<T>, String> {
    match json.as_bytes().first() {
        Some(b'[') => Vec::<T>::read(json),
        _ => Ok(vec![T::read(json)?]),
    }
}

/// An alternative at a position; `null` matches all.
#[derive(Debug)]
struct Alternative(Option<B256>);

impl Argument for Alternative {
    fn read(json: Input<'_>) -> Result<Self, String> {
        match json.as_bytes().first() {
            Some(b'n') => Ok(Self(None)),
            Some(b'"') => B256::read(json).map(|topic| Self(Some(topic))),
            // Reject nested lists, because the client would control the recursion depth.
            _ => Err(format!(
                "{} where a topic is expected",
                json_kind(json.text)
            )),
        }
    }
}

/// A position of `topics`: `null`, a topic, or several.
#[derive(Debug)]
struct TopicChoice(Vec<B256>);

impl Argument for TopicChoice {
    fn read(json: Input<'_>) -> Result<Self, String> {
        if !json.starts_with('[') {
            return Ok(Self(Alternative::read(json)?.0.into_iter().collect()));
        }
        let values: Vec<Alternative> = Vec::read(json)?;
        let topics: Option<Vec<B256>> = values
            .into_iter()
            .map(|alternative| alternative.0)
            .collect();
        Ok(Self(topics.unwrap_or_default()))
    }
}

fn topics(json: Input<'_>) -> Result<Vec<Vec<B256>>, String> {
    let choices: Vec<TopicChoice> = Vec::read(json)?;
    if choices.len() > MAX_TOPICS {
        return Err(format!(
            "exceed max topics: {} positions, at most {MAX_TOPICS}",
            choices.len()
        ));
    }
    Ok(choices.into_iter().map(|choice| choice.0).collect())
}
