//! The default values of limits. The modules that apply them export them.

/// The largest depth of a reorg. All its blocks are in one log entry.
pub const REORG_DEPTH_MAX: u64 = 1024;
/// The default limit on the number of the pool's transactions.
pub const POOL_TRANSACTIONS_MAX: usize = 65_536;
/// The largest sum of the pool's transactions in bytes, blobs included. All members must agree on it: a logged transaction is
/// added on each of them.
pub const POOL_BYTES_MAX: usize = 512 << 20;
/// The number of accounts that clients can add.
pub const ADDED_MAX: usize = 16_384;
/// The number of keys of `cluster_push` that a chain holds at most. A write of one more is refused.
pub const KV_ENTRIES_MAX: usize = 65_536;
/// The largest sum of key and value, in bytes.
pub const KV_ENTRY_BYTES_MAX: usize = 1 << 20;
/// The largest sum of all keys and values, in bytes. Each member has them in memory.
pub const KV_BYTES_MAX: usize = 128 << 20;
/// The number of tokens of a cluster. A request's secret is compared with each.
pub const TOKENS_MAX: usize = 1_024;
/// The default limit on the blocks of one simulation, counting those that fill gaps (geth's `maxSimulateBlocks`).
pub const SIMULATED_BLOCKS_MAX: u64 = 256;
/// The number of facts that one request may fetch, however they depend on each other. A run with 30,000,000 gas reads
/// fewer than 15,000.
pub const REQUEST_FACTS_MAX: usize = 25_000;
