//! A block of the chain with the results of its execution.

use super::EmptyRange;
use crate::{l2::L2Receipt, transaction::SignedTransaction};
use alloy::{
    consensus::{Header, ReceiptEnvelope},
    eips::eip4895::Withdrawals,
    primitives::{Address, B256, Bytes},
};
use std::sync::Arc;

/// A sealed block, its transactions with their senders, and its receipts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BlockRecord {
    /// The header.
    pub header: Header,
    /// The header's hash.
    pub hash: B256,
    /// The transactions in order.
    pub transactions: Vec<Arc<SignedTransaction>>,
    /// Ommer headers; none after the merge.
    pub ommers: Vec<Header>,
    /// The withdrawals, from Shanghai on.
    pub withdrawals: Option<Withdrawals>,
    /// One receipt per transaction.
    pub receipts: Vec<ReceiptRecord>,
    /// The version of the state after this block (see [`crate::archive`]).
    pub version: u64,
    /// Whether the block comes from a dump. It was not executed here, so its header does not describe the state at
    /// `version`, which also has the cheats that followed the block.
    pub from_dump: bool,
    /// The RLP of the access list (EIP-7928), if the block has one that was built here or came with a dump.
    pub access_list: Option<Bytes>,
    /// The range of empty blocks that this one ends. Its hash is then not that of its header.
    pub range: Option<EmptyRange>,
}

impl BlockRecord {
    /// The version of a block whose state is unknown, because it comes from a dump without historical states.
    pub const NO_STATE: u64 = u64::MAX;

    /// Creates a block without transactions; `version` is that of the state after it.
    pub(crate) fn without_transactions(header: Header, hash: B256, version: u64) -> Self {
        Self {
            hash,
            withdrawals: header.withdrawals_root.map(|_| Withdrawals::default()),
            header,
            transactions: Vec::new(),
            ommers: Vec::new(),
            receipts: Vec::new(),
            version,
            from_dump: false,
            range: None,
            access_list: None,
        }
    }

    /// Returns whether the state after the block can be read.
    pub fn has_state(&self) -> bool {
        self.version != Self::NO_STATE
    }

    /// Returns the version of the state after the block.
    pub(crate) fn state_version(&self) -> StateVersion {
        StateVersion {
            version: self.version,
            from_dump: self.from_dump,
        }
    }

    /// Returns the last version of the state before the next block of the chain. Every change has its own version, and
    /// the next block took the one after that. Before a block from a dump there may be versions of blocks that it has
    /// replaced, and of accounts that were loaded for it.
    pub(crate) fn last_version(&self, next: Option<StateVersion>) -> u64 {
        let next = next.filter(|next| next.version != Self::NO_STATE);
        match next.filter(|next| !next.from_dump) {
            // If the block was replaced meanwhile, the next block of the chain does not follow it.
            Some(next) => self.version.max(next.version - 1),
            None => self.version,
        }
    }
}

/// The version of the state after a block.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct StateVersion {
    /// [`BlockRecord::version`].
    pub(crate) version: u64,
    /// [`BlockRecord::from_dump`].
    pub(crate) from_dump: bool,
}

/// A receipt with the values that the RPC needs and the consensus form lacks.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReceiptRecord {
    /// The receipt as it is hashed.
    pub receipt: ReceiptEnvelope,
    /// Gas used by this transaction alone.
    pub gas_used: u64,
    /// The address of a created contract.
    pub contract_address: Option<Address>,
    /// The number of logs in the block before this receipt's.
    pub first_log_index: u64,
    /// The fields that an L2 adds.
    pub l2: Option<Box<L2Receipt>>,
}
