//! Blocks in their forms: stored, proposed and imported.

mod ancestors;
mod codec;
mod difficulty;
mod imported;
mod proposed;
mod range;
mod record;
mod rlp;
mod slot;
mod slot_changes;

pub use ancestors::{Ancestor, RecentAncestors};
pub use codec::BlockCodecError;
pub(crate) use difficulty::difficulty;
pub use imported::{DecodeError, ImportedBlock, RawBlock};
pub use proposed::ProposedBlock;
pub use range::EmptyRange;
pub(crate) use record::StateVersion;
pub use record::{BlockRecord, ReceiptRecord};
pub(crate) use rlp::encode_block;
pub(crate) use slot::beacon_slot;
pub use slot::next_slot;
pub use slot_changes::{SlotChange, SlotChangeCache};

/// The largest RLP of a block in bytes, from Osaka on (EIP-7934).
pub const BLOCK_RLP_BYTES_MAX: usize = (10 << 20) - (2 << 20);

/// An upper bound of a block's RLP without its transactions, with up to 16 withdrawals.
const HEADER_BYTES_MAX: usize = 4096;

/// The bytes that a block's transactions may take. The limit of EIP-7934 applies on every fork here, because a block
/// must fit into a log entry.
pub(crate) const BYTES_ROOM: usize = BLOCK_RLP_BYTES_MAX - HEADER_BYTES_MAX;

/// The largest extra data of a block in bytes (Yellow Paper 4.3.4).
pub(crate) const EXTRA_DATA_BYTES_MAX: usize = 32;

/// A gas limit changes by less than this fraction of its parent's (Yellow Paper 4.3.4).
pub(crate) const GAS_LIMIT_BOUND_DIVISOR: u64 = 1024;

/// The number of hashes that BLOCKHASH reaches.
pub(crate) const HASHES: u64 = 256;
