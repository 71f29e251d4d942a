//! Blocks as log entries carry them.

use crate::{transaction::SignedTransaction, wire};
use alloy::{consensus::Header, eips::eip4895::Withdrawals, primitives::B256};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// A sealed block in a log entry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProposedBlock {
    /// The complete header.
    #[serde(with = "wire::rlp")]
    pub header: Header,
    /// The transactions with their senders.
    pub transactions: Vec<Arc<SignedTransaction>>,
    /// The withdrawals, from Shanghai on.
    #[serde(with = "wire::optional_rlp")]
    pub withdrawals: Option<Withdrawals>,
    /// Hashes of pool transactions that can never be mined on the state before this block, and leave the pool.
    pub evicted: Vec<B256>,
    /// Whether a client named the timestamp. The chain's clock then continues from it.
    pub timestamp_named: bool,
}
