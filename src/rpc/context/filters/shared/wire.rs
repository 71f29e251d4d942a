//! The forms in which filters and their events travel between members.

use super::super::{FilterKind, store::Event};
use crate::protocol::params::{FilterCriteria, FilterRange, LogFilter};
use alloy::{
    eips::BlockNumberOrTag,
    primitives::{Address, B256, Bytes},
};
use praline_chain::block::BlockRecord;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// A [`FilterKind`].
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Kind {
    Blocks,
    Transactions,
    Logs {
        addresses: Vec<Address>,
        topics: Vec<Vec<B256>>,
        range: Range,
    },
}

/// A [`FilterRange`], with its ends as in a request.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Range {
    Blocks([Option<String>; 2]),
    Hash(B256),
}

impl From<&FilterKind> for Kind {
    fn from(kind: &FilterKind) -> Self {
        let FilterCriteria { filter, range } = match kind {
            FilterKind::Blocks => return Self::Blocks,
            FilterKind::Transactions => return Self::Transactions,
            FilterKind::Logs(criteria) => criteria,
        };
        let range = match *range {
            FilterRange::Blocks { from, to } => {
                Range::Blocks([from, to].map(|end| end.map(|end| end.to_string())))
            }
            FilterRange::Hash(hash) => Range::Hash(hash),
        };
        Self::Logs {
            addresses: filter.addresses.clone(),
            topics: filter.topics.clone(),
            range,
        }
    }
}

impl From<Kind> for FilterKind {
    fn from(kind: Kind) -> Self {
        let (filter, range) = match kind {
            Kind::Blocks => return Self::Blocks,
            Kind::Transactions => return Self::Transactions,
            Kind::Logs {
                addresses,
                topics,
                range,
            } => (Arc::new(LogFilter::new(addresses, topics)), range),
        };
        let range = match range {
            Range::Blocks(ends) => {
                let [from, to] = ends.map(|end| end?.parse::<BlockNumberOrTag>().ok());
                FilterRange::Blocks { from, to }
            }
            Range::Hash(hash) => FilterRange::Hash(hash),
        };
        Self::Logs(FilterCriteria { filter, range })
    }
}

/// An [`Event`], with its blocks as the archive encodes them.
#[derive(Debug, Serialize, Deserialize)]
pub(super) enum Happened {
    Block(u64, B256, Option<Bytes>),
    Removed(Vec<Bytes>),
    RemovedPruned,
    Transaction(B256),
}

impl From<&Event> for Happened {
    fn from(event: &Event) -> Self {
        let encode = |block: &Arc<BlockRecord>| Bytes::from(block.encode());
        match event {
            Event::Block(number, hash, block) => {
                Self::Block(*number, *hash, block.as_ref().map(encode))
            }
            Event::Removed(blocks) => Self::Removed(blocks.iter().map(encode).collect()),
            Event::RemovedPruned => Self::RemovedPruned,
            Event::Transaction(hash) => Self::Transaction(*hash),
        }
    }
}

impl Happened {
    pub(super) fn decode(&self) -> Option<Event> {
        let decode = |bytes: &Bytes| BlockRecord::decode(bytes).ok().map(Arc::new);
        Some(match self {
            Self::Block(number, hash, None) => Event::Block(*number, *hash, None),
            Self::Block(number, hash, Some(block)) => {
                Event::Block(*number, *hash, Some(decode(block)?))
            }
            Self::Removed(blocks) => {
                Event::Removed(blocks.iter().map(decode).collect::<Option<_>>()?)
            }
            Self::RemovedPruned => Event::RemovedPruned,
            Self::Transaction(hash) => Event::Transaction(*hash),
        })
    }
}
