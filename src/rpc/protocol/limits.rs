//! Defines the limits of the server in one table. The fields of [`Limits`], the config's keys and the table in
//! `docs/limits.md` are generated from it. A row's comment begins with its heading there.

use super::error::RpcError;
use praline_chain::{
    Chain,
    limits::{Exceeded, NodeLimits},
    spec::CALL_GAS_MIN,
};
use serde::{Deserialize, Serialize};
use std::{
    num::{NonZeroU32, NonZeroU64},
    time::Duration,
};

pub(crate) use praline_chain::limits::Limit;

/// Passes the rows to a macro. A row has a field, its key in `[server]`, and its default. The numbers in brackets
/// divide the value for local programs, other machines and pages of other sites; 0 exempts a group. The rows of
/// [`NodeLimits`] follow these.
macro_rules! table {
    ($then:ident) => {
        praline_chain::node_limits!($then {
            /// Requests and responses: Size of a request: an HTTP body, or a WebSocket or IPC message.
            request_bytes: usize, request_bytes_max: NonZeroU32 = 50 << 20, [1, 1, 1];
            /// Requests and responses: Size of a response, or of all responses of a batch.
            response_bytes: usize, response_bytes_max: NonZeroU32 = 160 << 20, [1, 1, 1];
            /// Requests and responses: Calls in a batch.
            batch_calls: usize, batch_calls_max: NonZeroU32 = 10_000, [1, 1, 1];
            /// Requests and responses: Size of the HTTP headers of a request, at least 8 KiB.
            head_bytes: usize, head_bytes_max: NonZeroU32 = 64 << 10, [1, 1, 1];
            /// Requests and responses: Size of a JSON-RPC id.
            id_bytes: usize, id_bytes_max: NonZeroU32 = 1 << 10, [1, 1, 1];
            /// Requests and responses: Memory for the parsed parameters of a call. An object counts 512 bytes, a list
            /// 320, and each further value 80.
            parameter_bytes: usize, parameter_bytes_max: NonZeroU32 = 256 << 20, [1, 1, 1];
            /// Requests and responses: Memory for the lists in one call's parameters. The large lists of all running
            /// calls also share this budget.
            list_bytes: usize, list_bytes_max: NonZeroU32 = 64 << 20, [1, 2, 2];
            /// Calls, simulations and proofs: Storage slots in the state overrides of a call.
            overridden_slots: usize, overridden_slots_max: NonZeroU32 = 200_000, [1, 1, 1];
            /// Transactions and the pool: Blobs in a transaction request.
            blobs: usize, blobs_max: NonZeroU32 = 64, [1, 1, 1];
            /// Transactions and the pool: Storage slots in the conditions of `eth_sendRawTransactionConditional`.
            condition_slots: usize, condition_slots_max: NonZeroU32 = 1_000, [1, 1, 1];
            /// Mining and cheats: Accounts in one call of a `tenderly_` method.
            funded_accounts: usize, funded_accounts_max: NonZeroU32 = 1_000, [1, 1, 1];
            /// Traces and debugging: Tracers in a `muxTracer`, at all levels.
            tracers: usize, tracers_max: NonZeroU32 = 64, [1, 1, 1];
            /// Traces and debugging: Memory for a tracer's options.
            tracer_option_bytes: usize, tracer_option_bytes_max: NonZeroU32 = 1 << 20, [1, 1, 1];
            /// Signing: Memory for the typed data (EIP-712) of `eth_signTypedData`.
            typed_data_bytes: usize, typed_data_bytes_max: NonZeroU32 = 32 << 20, [1, 1, 1];
            /// Signing: Struct types that the message of typed data (EIP-712) uses. Unused ones do not count.
            typed_data_types: usize, typed_data_types_max: NonZeroU32 = 64, [1, 1, 1];
            /// Signing: Size of the types of typed data (EIP-712), expanded at each use.
            typed_data_type_bytes: usize, typed_data_type_bytes_max: NonZeroU32 = 256 << 10, [1, 1, 1];
            /// Signing: Size of the hashed type definitions of typed data (EIP-712), counted once for each object.
            typed_data_hashed_bytes: usize, typed_data_hashed_bytes_max: NonZeroU32 = 16 << 20, [1, 1, 1];
            /// Traces and debugging: Storage slots in a page of `debug_storageRangeAt`. Use `nextKey` to request the next page.
            storage_page_slots: u64, storage_page_slots_max: NonZeroU32 = 100_000, [1, 1, 1];
            /// Logs, filters and subscriptions: Addresses in `eth_getLogs` or a log filter, or alternatives of one
            /// topic.
            log_alternatives: usize, log_alternatives_max: NonZeroU32 = 100_000, [1, 1, 1];
            /// Calls, simulations and proofs: Storage slots in `eth_getProof` or `eth_getStorageValues`.
            slots: usize, slots_max: NonZeroU32 = 16_384, [1, 16, 16];
            /// Calls, simulations and proofs: Calls in `eth_callMany`, `eth_callBundle` or `trace_callMany`.
            bundle_calls: usize, bundle_calls_max: NonZeroU32 = 1_000, [1, 1, 1];
            /// Calls, simulations and proofs: Transactions of a block that a request passes as a parameter.
            block_transactions: usize, block_transactions_max: NonZeroU32 = 50_000, [1, 1, 1];
            /// Traces and debugging: Blocks in `trace_filter`, or blocks that one search of Otterscan executes.
            trace_filter_blocks: u64, trace_filter_blocks_max: NonZeroU32 = 10_000, [1, 1, 1];
            /// Calls, simulations and proofs: Blocks in `eth_feeHistory`. As in geth, a longer range is shortened, and
            /// `oldestBlock` shows where the result begins.
            fee_history_blocks: u64, fee_history_blocks_max: NonZeroU32 = 1_024, [1, 1, 1];
            /// Calls, simulations and proofs: Reward percentiles in `eth_feeHistory`.
            percentiles: usize, percentiles_max: NonZeroU32 = 1_010, [1, 10, 10];
            /// Forks: Memory for the parameters of a search on a fork, except for log searches.
            fork_search_bytes: usize, fork_search_bytes_max: NonZeroU32 = 16 << 20, [1, 16, 16];
            /// Forks: Upstream requests for one `eth_getLogs`.
            fork_log_requests: usize, fork_log_requests_max: NonZeroU32 = 10_000, [1, 1, 20];
            /// Dumps: Size of a decompressed dump for `anvil_loadState`. `--load-state` has no limit.
            dump_bytes: usize, dump_bytes_max: NonZeroU32 = 1 << 30, [1, 8, 8];
            /// Dumps: Memory for loading a dump with `anvil_loadState`.
            dump_memory_bytes: usize, dump_memory_bytes_max: NonZeroU32 = 768 << 20, [0, 1, 1];
            /// Dumps: Blocks with historical states in `anvil_dumpState`.
            dump_blocks: usize, dump_blocks_max: NonZeroU32 = 20_000, [0, 1, 1];
            /// Mining and cheats: Snapshots of `evm_snapshot` that no revert has removed.
            snapshots: usize, snapshots_max: NonZeroU32 = 65_536, [1, 4, 4];
            /// Mining and cheats: Largest count for which `anvil_mine` builds each block. A larger count creates a
            /// range of empty blocks. You can only lower this limit.
            real_blocks: u64, real_blocks_max: NonZeroU32 = 1 << 20, [1, 1, 1];
            /// Calls, simulations and proofs: Timeout of `eth_call`, of a search, and of all traces of a request. After
            /// this time, a batch starts no further calls.
            run: Duration, run_seconds: NonZeroU32 = 120, [1, 1, 1];
            /// Traces and debugging: Timeout of a transaction's trace, unless the request has a `timeout`.
            trace_transaction: Duration, trace_transaction_seconds: NonZeroU32 = 5, [1, 1, 1];
            /// Transactions and the pool: Longest timeout that a client may ask of `eth_sendRawTransactionSync` or
            /// `eth_sendTransactionSync`. If the client passes no timeout, these methods wait 20 seconds.
            sync: Duration, sync_seconds: NonZeroU32 = 60, [1, 1, 1];
            /// Traces and debugging: Size of an artifact, a source or a build file of `--artifacts`.
            artifact_bytes: usize, artifact_bytes_max: NonZeroU32 = praline_solidity::FILE_BYTES_MAX, [1, 1, 1];
            /// Traces and debugging: Program counters in `cluster_sourceLines`.
            source_positions: usize, source_positions_max: NonZeroU32 = 1_000, [1, 1, 1];
            /// Branches and chaos URLs: Chaos URLs of a node.
            chaos_urls: usize, chaos_urls_max: NonZeroU32 = 256, [1, 1, 1];
            /// Branches and chaos URLs: Branches of a node.
            branches: usize, branches_max: u32 = 4_096, [1, 1, 1];
            /// Branches and chaos URLs: Estimated size of the blocks, state, pools, snapshots and pushed values that
            /// all branches have added. At the limit, writes fail in the largest branch. Smaller branches may together
            /// exceed the limit by a quarter.
            branch_bytes: usize, branch_bytes_max: u64 = 1 << 30, [1, 1, 1];
            /// Branches and chaos URLs: Time after which an unused branch or chaos URL is deleted, unless it has its
            /// own `ttl`. Set 0 to turn this expiry off.
            branch_idle: Duration, branch_idle_seconds: u64 = 3_600, [1, 1, 1];
            /// Logs, filters and subscriptions: Installed filters of a node.
            filters: usize, filters_max: u32 = 10_000, [1, 2, 4];
            /// Logs, filters and subscriptions: Changes that `eth_getFilterChanges` has not fetched. Praline removes a
            /// filter that exceeds this limit.
            filter_changes: usize, filter_changes_max: NonZeroU32 = 100_000, [1, 1, 1];
            /// Logs, filters and subscriptions: Time after which an unused filter is removed. If you keep the default
            /// of 30 days, the time drops to five minutes while three quarters of `filters_max` or `criteria_bytes_max`
            /// are in use.
            filter_idle: Duration, filter_idle_seconds: NonZeroU64 = $crate::protocol::limits::FILTER_IDLE_SECONDS, [1, 1, 1];
            /// Logs, filters and subscriptions: Memory for the blocks that filters or subscribers have not read. Beyond
            /// this limit, Praline removes the filters and subscriptions that are furthest behind.
            filter_bytes: usize, filter_bytes_max: NonZeroU32 = 128 << 20, [1, 1, 1];
            /// Logs, filters and subscriptions: Memory for the addresses and topics of all filters and subscriptions.
            criteria_bytes: usize, criteria_bytes_max: NonZeroU32 = 32 << 20, [1, 2, 4];
            /// Logs, filters and subscriptions: Subscriptions of a connection.
            subscriptions_per_connection: usize, subscriptions_per_connection_max: u32 = 1_024, [1, 1, 1];
            /// Connections and concurrency: Open TCP connections. Other machines may use half of them, and IPC has a
            /// separate limit of the same size. At the limit, a new connection replaces the connection that has been
            /// idle longest, or waits.
            connections: usize, connections_max: NonZeroU32 = 4_096, [1, 1, 1];
            /// Connections and concurrency: Concurrent calls of a WebSocket or IPC connection. The rest are queued.
            calls_per_connection: usize, calls_per_connection_max: NonZeroU32 = 256, [1, 1, 1];
            /// Connections and concurrency: Concurrent calls, not counting the first call of each connection and of
            /// each batch. Further calls wait.
            extra_calls: usize, extra_calls_max: NonZeroU32 = 4_096, [1, 1, 4];
            /// Connections and concurrency: Concurrent EVM executions and searches. On a machine with more cores, the
            /// default is the number of cores. Further calls wait. One connection may use half of the slots, and one
            /// slot is reserved for local programs.
            evm_runs: usize, evm_runs_max: NonZeroU32 = $crate::protocol::limits::default_evm_runs(), [1, 1, 1];
            /// Connections and concurrency: Concurrent transactions that need a gas estimate or have blobs. The rest
            /// are queued.
            preparations: usize, preparations_max: NonZeroU32 = 4, [0, 1, 4];
            /// Forks: Concurrent upstream requests. The rest are queued.
            fork_requests: usize, fork_requests_max: NonZeroU32 = 4, [0, 1, 1];
            /// Connections and concurrency: Concurrent backups.
            backups: usize, backups_max: NonZeroU32 = 2, [1, 1, 1];
            /// Requests and responses: Memory for all large requests in progress. Beyond this limit, an HTTP request
            /// waits in a queue, and a WebSocket is closed.
            incoming_bytes: usize, incoming_bytes_max: NonZeroU32 = 128 << 20, [1, 2, 2];
            /// Requests and responses: Memory for all large responses that clients have not read yet.
            answer_bytes: usize, answer_bytes_max: NonZeroU32 = 192 << 20, [1, 1, 1];
            /// Connections and concurrency: Timeout for the headers and for the body of a request, and of an idle HTTP
            /// connection.
            idle: Duration, idle_seconds: NonZeroU32 = 120, [1, 1, 1];
            /// Connections and concurrency: Timeout for a client to read a response or an event.
            send: Duration, send_seconds: NonZeroU32 = 30, [1, 1, 1];
        });
    };
}
#[cfg(feature = "server")]
pub(crate) use table;

/// The default of `filter_idle_seconds`. ethers polls a filter only after a new block, which may take days on a dev chain.
pub(crate) const FILTER_IDLE_SECONDS: u64 = 30 * 86_400;

/// The minimum default for concurrent EVM runs: one each for pages of other sites, remote machines and local programs.
/// With two, one page could block all clients of a container.
const EVM_RUNS_MIN: usize = 3;

/// A group of callers that share their limits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Group {
    /// The programs of this machine, and pages that it serves.
    Local,
    /// Other machines, and the clients of proxies.
    Remote,
    /// The pages of other sites, wherever the browser runs.
    ForeignPages,
    /// The holders of tokens among the last two. They have the limits of other machines, and resources of their own.
    TokenHolders,
}

impl Group {
    pub(crate) const ALL: [Self; 4] = [
        Self::Local,
        Self::Remote,
        Self::ForeignPages,
        Self::TokenHolders,
    ];

    /// Returns the group whose limits apply. Messages between members name this one, and the token beside it.
    pub(crate) fn place(self) -> Self {
        if self == Self::TokenHolders {
            Self::Remote
        } else {
            self
        }
    }

    /// Returns the group of a caller in this place.
    pub(crate) fn with_token(self, has_token: bool) -> Self {
        if has_token && self != Self::Local {
            Self::TokenHolders
        } else {
            self
        }
    }

    /// Returns whether these callers yield to the holders of tokens, in a cluster that has any.
    pub(crate) fn is_anonymous(self) -> bool {
        matches!(self, Self::Remote | Self::ForeignPages)
    }
}

/// The gas limit of a call, as geth's `--rpc.gascap` and ganache's `miner.callGasLimit`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CallGas {
    /// The limit.
    pub least: u64,
    /// Whether the limit applies even if the block gas limit is larger.
    pub is_fixed: bool,
    /// Whether calls get all gas of a block, however large. Otherwise a cap makes them end within seconds.
    pub takes_any_block: bool,
}

impl Default for CallGas {
    fn default() -> Self {
        Self {
            least: CALL_GAS_MIN,
            is_fixed: false,
            takes_any_block: false,
        }
    }
}

impl CallGas {
    /// Returns the limit for the clients of a group.
    pub(crate) fn of(mut self, group: Group) -> Self {
        self.takes_any_block |= group == Group::Local;
        self
    }

    /// Returns the limit at a block with this gas limit.
    pub(crate) fn cap(self, chain: &Chain, block_gas_limit: u64) -> u64 {
        let (spec, block_gas_limit) = (chain.spec(), chain.usable_gas_limit(block_gas_limit));
        if self.is_fixed {
            self.least
        } else if self.takes_any_block {
            self.least_on(chain)
                .max(spec.whole_block_gas(block_gas_limit))
        } else {
            self.least_on(chain).max(spec.call_gas(block_gas_limit))
        }
    }

    /// Returns the gas that a call has even in a small block. A fork must answer what its provider
    /// answers, and new state is expensive under Amsterdam, so both have the default of geth.
    pub(crate) fn least_on(self, chain: &Chain) -> u64 {
        const GETHS_CALL_GAS: u64 = 200_000_000;
        let follows_geth = chain.fork().is_some() || chain.head().header.slot_number.is_some();
        if follows_geth && !self.is_fixed {
            self.least.max(GETHS_CALL_GAS)
        } else {
            self.least
        }
    }
}

/// Returns the default of concurrent runs.
pub(crate) fn default_evm_runs() -> u64 {
    let cores = std::thread::available_parallelism().map_or(2, usize::from);
    cores.max(EVM_RUNS_MIN).number()
}

macro_rules! limits {
    ($($(#[doc = $doc:literal])+ $field:ident: $type:ty, $key:ident: $_key_type:ty = $default:expr, $parts:expr;)*) => {
        /// The limits of the server. Ordinary clients stay below the defaults.
        #[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
        pub struct Limits {
            $($(#[doc = $doc])+ #[serde(with = "amount")] pub $field: $type,)*
            /// The gas limit of a call.
            pub call_gas: CallGas,
            /// The time without traffic after which a WebSocket connection is pinged.
            pub ping: Duration,
        }

        impl Default for Limits {
            fn default() -> Self {
                Self {
                    $($field: Amount::of($default),)*
                    call_gas: CallGas::default(),
                    ping: Duration::from_secs(30),
                }
            }
        }

        #[allow(dead_code)] // a limit that refuses nothing is read as a field
        impl Limits {
            $($(#[doc = $doc])+ pub(crate) fn $field(&self, group: Group) -> Limit {
                Limit::new(stringify!($key), self.$field.number(), $parts[group.place() as usize])
            })*

            /// Returns the description of each row, with its limit for each group.
            #[cfg(test)]
            fn rows(&self) -> Vec<(&'static str, [Limit; 3])> {
                vec![$((concat!($($doc),+), [Group::Local, Group::Remote, Group::ForeignPages].map(|group| self.$field(group)))),*]
            }
        }
    };
}
table!(limits);

macro_rules! of_node {
    ($($(#[doc = $_doc:literal])+ $field:ident: $_type:ty, $_key:ident: $_key_type:ty = $_default:expr, $_parts:expr;)*) => {
        impl Limits {
            /// Returns the limits for executions and for the writes that a leader admits.
            pub fn of_node(&self) -> NodeLimits {
                NodeLimits { $($field: self.$field(Group::Local),)* }
            }
        }
    };
}
praline_chain::node_limits!(of_node {});

impl From<Exceeded> for RpcError {
    fn from(exceeded: Exceeded) -> Self {
        Self::invalid_params(String::from(exceeded))
    }
}

/// The type of a limit or of its key. Conversions saturate, and times are seconds.
pub(crate) trait Amount {
    fn of(number: u64) -> Self;
    fn number(&self) -> u64;
}

/// Passes a limit as a number, which a tab with its 32 bits saturates.
mod amount {
    use super::Amount;
    use serde::{Deserialize as _, Deserializer, Serializer};

    pub(super) fn serialize<S: Serializer>(limit: &impl Amount, to: S) -> Result<S::Ok, S::Error> {
        to.serialize_u64(limit.number())
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>, T: Amount>(
        from: D,
    ) -> Result<T, D::Error> {
        u64::deserialize(from).map(T::of)
    }
}

macro_rules! amounts {
    ($($type:ty: $of:expr, $number:expr;)*) => {
        $(impl Amount for $type {
            fn of(number: u64) -> Self {
                let of: fn(u64) -> Self = $of;
                of(number)
            }

            fn number(&self) -> u64 {
                let number: fn(Self) -> u64 = $number;
                number(*self)
            }
        })*
    };
}

amounts! {
    u64: |value| value, |value| value;
    u32: |value| value.try_into().unwrap_or(Self::MAX), u64::from;
    usize: |value| value.try_into().unwrap_or(Self::MAX), |value| value as u64;
    NonZeroU32: |value| Self::new(u32::of(value)).unwrap_or(Self::MIN), |value| value.get().into();
    NonZeroU64: |value| Self::new(value).unwrap_or(Self::MIN), Self::get;
    Duration: Self::from_secs, |value| value.as_secs();
}

#[cfg(test)]
mod tests;
