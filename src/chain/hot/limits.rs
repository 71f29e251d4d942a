//! Defines the limits of calls, and of what a leader admits. The server's table of limits ends with these rows.
//!
//! *Invariant.* No entry of the log is checked against them, so members with other values have the same chain.

pub mod defaults;

use crate::cancel::CancelFlag;
use serde::{Deserialize, Serialize};
use std::{fmt, sync::Arc};

/// Passes rows to a macro, and these behind them, in the form of the server's table.
#[macro_export]
macro_rules! node_limits {
    ($then:ident { $($rows:tt)* }) => {
        $then! {
            $($rows)*
            /// Forks: Accounts and storage slots that one call fetches from upstream.
            fork_facts: usize, fork_facts_max: NonZeroU32 = $crate::limits::defaults::REQUEST_FACTS_MAX as u64, [1, 1, 5];
            /// Calls, simulations and proofs: Blocks in `eth_simulateV1`, including those that fill gaps. As in geth,
            /// the error is -38026.
            simulated_blocks: usize, simulated_blocks_max: NonZeroU32 = $crate::limits::defaults::SIMULATED_BLOCKS_MAX, [1, 1, 1];
            /// Calls, simulations and proofs: Executions for `eth_createAccessList`. If the access list is still
            /// changing after that many runs, Praline returns the last list.
            access_list_runs: usize, access_list_runs_max: NonZeroU32 = 16, [1, 1, 1];
            /// Calls, simulations and proofs: EVM memory of a call or a simulation.
            call_memory_bytes: usize, call_memory_bytes_max: NonZeroU32 = 64 << 20, [1, 1, 1];
            /// Transactions and the pool: EVM memory of a transaction, unless `--memory-limit` makes it a part of the
            /// chain spec.
            transaction_memory_bytes: usize, transaction_memory_bytes_max: NonZeroU32 = 256 << 20, [1, 1, 1];
            /// Transactions and the pool: State changes in a call or a transaction. Each takes about 100 bytes until
            /// the execution ends.
            changes: usize, changes_max: NonZeroU32 = 2 << 20, [1, 1, 1];
            /// Transactions and the pool: Size of a transaction's logs. Once a block's logs exceed this size, Praline
            /// adds no further transactions to the block.
            log_bytes: usize, log_bytes_max: NonZeroU32 = 64 << 20, [1, 1, 1];
            /// Transactions and the pool: Gas for one call of MODEXP, BLAKE2F, a pairing or an MSM in a transaction. The
            /// [time of a block](#time-of-a-block) may allow less.
            precompile_gas: usize, precompile_gas_max: NonZeroU64 = 1_000_000_000, [1, 1, 1];
            /// Transactions and the pool: Transactions in the pool.
            pool_transactions: usize, pool_transactions_max: NonZeroU32 = $crate::limits::defaults::POOL_TRANSACTIONS_MAX as u64, [1, 1, 1];
            /// Transactions and the pool: Size of all transactions in the pool.
            pool_bytes: usize, pool_bytes_max: NonZeroU32 = 256 << 20, [1, 1, 1];
            /// Mining and cheats: Size of the transaction pools in all snapshots of `evm_snapshot`.
            snapshot_pool_bytes: usize, snapshot_pool_bytes_max: NonZeroU32 = 256 << 20, [1, 1, 1];
            /// Mining and cheats: Blocks that one reorg replaces.
            reorg_blocks: usize, reorg_blocks_max: NonZeroU32 = $crate::limits::defaults::REORG_DEPTH_MAX, [1, 1, 1];
            /// Mining and cheats: Accounts that were added with their keys, as by `personal_importRawKey`.
            added_accounts: usize, added_accounts_max: NonZeroU32 = $crate::limits::defaults::ADDED_MAX as u64, [1, 1, 1];
            /// Mining and cheats: Signatures of `anvil_impersonateSignature`.
            signatures: usize, signatures_max: NonZeroU32 = 65_536, [1, 1, 1];
            /// Tokens and stored values: Tokens of a cluster.
            tokens: usize, tokens_max: NonZeroU32 = $crate::limits::defaults::TOKENS_MAX as u64, [1, 1, 1];
            /// Tokens and stored values: Keys of `cluster_push`.
            kv_entries: usize, kv_entries_max: NonZeroU32 = $crate::limits::defaults::KV_ENTRIES_MAX as u64, [1, 1, 1];
            /// Tokens and stored values: Size of one key of `cluster_push` with its value.
            kv_entry_bytes: usize, kv_entry_bytes_max: NonZeroU32 = $crate::limits::defaults::KV_ENTRY_BYTES_MAX as u64, [1, 1, 1];
            /// Tokens and stored values: Size of all keys and values of `cluster_push`.
            kv_bytes: usize, kv_bytes_max: NonZeroU32 = $crate::limits::defaults::KV_BYTES_MAX as u64, [1, 1, 1];
        }
    };
}

macro_rules! define {
    ($($(#[doc = $doc:literal])+ $field:ident: $_type:ty, $key:ident: $_key_type:ty = $default:expr, $_parts:expr;)*) => {
        /// The limits that a node sets alone.
        #[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
        #[serde(from = "Values", into = "Values")]
        pub struct NodeLimits {
            $($(#[doc = $doc])+ pub $field: Limit,)*
        }

        /// The limits without their keys, which only this program's text can provide.
        #[derive(Serialize, Deserialize)]
        struct Values {
            $($field: u64,)*
        }

        impl From<NodeLimits> for Values {
            fn from(limits: NodeLimits) -> Self {
                Self { $($field: limits.$field.value as u64,)* }
            }
        }

        impl From<Values> for NodeLimits {
            fn from(values: Values) -> Self {
                Self { $($field: Limit::new(stringify!($key), values.$field, 1),)* }
            }
        }

        /// The limits without a config.
        pub static DEFAULT: NodeLimits = NodeLimits {
            $($field: Limit::new(stringify!($key), $default, 1),)*
        };
    };
}
node_limits!(define {});

impl Default for NodeLimits {
    fn default() -> Self {
        DEFAULT.clone()
    }
}

/// The limits of one request's executions.
#[derive(Debug)]
pub(crate) enum LimitsInForce {
    /// [`DEFAULT`], for callers without a config: offline tools and tests.
    Default,
    /// The limits that a node has for the caller.
    Configured(Arc<NodeLimits>),
}

/// The flag reaches every execution of a request, so it carries the request's limits.
impl CancelFlag {
    /// Creates a flag that is not set, for executions with a node's own limits.
    pub fn within(limits: &Arc<NodeLimits>) -> Self {
        Self::carrying(LimitsInForce::Configured(Arc::clone(limits)))
    }

    /// Returns the limits of the executions: those of [`CancelFlag::within`], and [`DEFAULT`] for any other flag.
    #[inline]
    pub fn limits(&self) -> &NodeLimits {
        match self.carried() {
            LimitsInForce::Default => &DEFAULT,
            LimitsInForce::Configured(limits) => limits,
        }
    }
}

/// A limit for one group of callers. It is shown with its key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limit {
    /// The most that is allowed.
    pub value: usize,
    /// The key in the config's section `[server]`.
    pub key: &'static str,
    /// The number by which the key's value was divided.
    pub parts: u64,
}

impl Limit {
    /// The value for an exempt group: the most that a semaphore counts.
    pub const NONE: usize = usize::MAX >> 3;

    /// Creates one of `parts` parts of a key's value; 0 parts: no limit.
    pub const fn new(key: &'static str, whole: u64, parts: u64) -> Self {
        let value = if parts == 0 {
            Self::NONE
        } else if whole.div_ceil(parts) > usize::MAX as u64 {
            usize::MAX
        } else {
            whole.div_ceil(parts) as usize
        };
        Self { value, key, parts }
    }

    /// Refuses more of `what` than the limit.
    pub fn check(self, count: usize, what: &str) -> Result<(), Exceeded> {
        if count <= self.value {
            return Ok(());
        }
        Err(Exceeded(format!(
            "too many {what}: {count}, and the limit is {self}"
        )))
    }

    /// Returns the error for work that was stopped at the limit, so that its total need is unknown.
    pub fn reached(self, what: &str) -> Exceeded {
        Exceeded(format!("too many {what}: the limit is {self}"))
    }
}

impl fmt::Display for Limit {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { value, key, parts } = self;
        match parts {
            0 | 1 => write!(out, "{value} (`server.{key}`)"),
            _ => write!(
                out,
                "{value} (1/{parts} of `server.{key}` for this kind of client)"
            ),
        }
    }
}

/// A refusal that names a limit and its key.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct Exceeded(String);

impl Exceeded {
    pub(crate) fn new(message: String) -> Self {
        Self(message)
    }

    /// Adds what the client can do about it.
    #[must_use]
    pub fn advising(self, advice: &str) -> Self {
        Self(format!("{}; {advice}", self.0))
    }
}

impl From<Exceeded> for String {
    fn from(exceeded: Exceeded) -> Self {
        exceeded.0
    }
}
