//! Defines the limits of the server. Each queue, message and list has one.

use crate::work::Group;
use praline_chain::spec::{CALL_GAS_MIN, ChainSpec};
use std::time::Duration;

/// The least default of concurrent runs: one each for pages of other sites, other machines and this machine. With two,
/// one page would stop all clients of a container.
const EVM_RUNS_MIN: usize = 3;

/// The gas limit of a call, as geth's `--rpc.gascap` and ganache's `miner.callGasLimit`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CallGas {
    /// The limit.
    pub least: u64,
    /// Whether the limit stays below a larger block gas limit.
    pub is_fixed: bool,
    /// Whether calls get all gas of a block, however large. Without this they end within seconds, so that nobody waits long.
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
    pub(crate) fn cap(self, spec: &ChainSpec, block_gas_limit: u64) -> u64 {
        if self.is_fixed {
            self.least
        } else {
            let whole = if self.takes_any_block {
                block_gas_limit
            } else {
                0
            };
            self.least.max(spec.call_gas(block_gas_limit)).max(whole)
        }
    }
}

/// The limits of the server. Usual clients stay below the defaults.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Limits {
    /// Concurrent connections, and as many to the socket file. A further one replaces the longest idle one, or waits.
    pub connections: usize,
    /// Bytes of a request: an HTTP body or a WebSocket message.
    pub request_bytes: usize,
    /// Bytes of an answer, or of all answers of a batch.
    pub response_bytes: usize,
    /// Calls in one batch.
    pub batch_calls: usize,
    /// Concurrent calls of a WebSocket connection. Further ones wait in the socket.
    pub calls_per_connection: usize,
    /// Concurrent calls beside the first one of each connection and batch. Further ones wait. The programs of this
    /// machine have this number together, other machines the same, and the pages of other sites a quarter of it.
    pub extra_calls: usize,
    /// Subscriptions of one WebSocket connection.
    pub subscriptions_per_connection: usize,
    /// Filters of this node (`eth_newFilter` and related methods). The programs of this machine have this number
    /// together, other machines half of it, and the pages of other sites a quarter.
    pub filters: usize,
    /// Changes that a filter collects. A filter beyond the limit is removed.
    pub filter_changes: usize,
    /// The time after which an unused filter is removed.
    pub filter_idle: Duration,
    /// Bytes of blocks that all filters share. Filters that are too far behind are removed. The blocks that subscribers
    /// have not read have this limit, too.
    pub filter_bytes: usize,
    /// Branches of this node.
    pub branches: usize,
    /// Bytes of the blocks and old values that all branches have added.
    pub branch_bytes: usize,
    /// The time after which an unused branch is deleted, unless it has its own.
    pub branch_idle: Duration,
    /// Bytes of all large requests in progress. Further ones wait, except for one at a time. Other machines have this
    /// number together, the pages of other sites the same, and the programs of this machine twice as much.
    pub incoming_bytes: usize,
    /// Bytes of all large unread answers. Further ones are errors. The programs of this machine, other machines, and
    /// the pages of other sites have this number each.
    pub answer_bytes: usize,
    /// Concurrent EVM runs and searches. Further ones wait. One connection has at most half of them, and so have the
    /// pages of other sites together. These pages and other machines leave one to the programs of this machine.
    pub evm_runs: usize,
    /// The time limit of an EVM run or search, and of all traces of a request together. No call of a batch begins later.
    pub run: Duration,
    /// The gas limit of a call.
    pub call_gas: CallGas,
    /// The time limit of a transaction's trace without a `timeout` (geth's default).
    pub trace_transaction: Duration,
    /// Blocks in one `trace_filter`.
    pub trace_filter_blocks: u64,
    /// Blocks in one `eth_feeHistory` (geth's limit).
    pub fee_history_blocks: u64,
    /// The time limit for the head and the body of a request, and for an idle connection.
    pub idle: Duration,
    /// The time for which an answer or message may stay unread.
    pub send: Duration,
    /// The time without traffic after which a WebSocket connection is pinged.
    pub ping: Duration,
}

impl Default for Limits {
    fn default() -> Self {
        let cores = std::thread::available_parallelism().map_or(2, usize::from);
        Self {
            connections: 4_096,
            // anvil's 2 MB are too little for deployments in batches.
            request_bytes: 50 * 1024 * 1024,
            // Traces and logs of whole ranges need this size.
            response_bytes: 160 * 1024 * 1024,
            batch_calls: 10_000,
            calls_per_connection: 256,
            extra_calls: 4_096,
            subscriptions_per_connection: 1_024,
            filters: 10_000,
            filter_changes: 100_000,
            filter_idle: Duration::from_mins(5),
            branches: 4_096,
            branch_bytes: 1024 * 1024 * 1024,
            branch_idle: Duration::from_hours(1),
            filter_bytes: 128 * 1024 * 1024,
            incoming_bytes: 64 * 1024 * 1024,
            answer_bytes: 192 * 1024 * 1024,
            evm_runs: cores.max(EVM_RUNS_MIN),
            run: Duration::from_mins(2),
            call_gas: CallGas::default(),
            trace_transaction: Duration::from_secs(5),
            trace_filter_blocks: 10_000,
            fee_history_blocks: 1_024,
            idle: Duration::from_mins(2),
            send: Duration::from_secs(30),
            ping: Duration::from_secs(30),
        }
    }
}
