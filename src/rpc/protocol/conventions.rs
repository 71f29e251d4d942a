//! Defines the options of methods that a client cannot pass as parameters.

use praline_chain::evm::{call::Precision, trace::StructLogForm};

/// The options that apply to all calls at a node.
#[derive(Clone, Copy, Debug)]
#[allow(clippy::struct_excessive_bools)] // independent options, not the states of one machine
pub(crate) struct Conventions {
    /// The start of `web3_clientVersion`.
    pub(crate) client: &'static str,
    pub(crate) struct_logs: StructLogForm,
    /// Whether the struct logs of a transaction begin at the depth 0.
    pub(crate) has_depth_zero: bool,
    pub(crate) estimates: Precision,
    /// Whether calls above the gas cap of EIP-7825 are rejected, even if the chain spec has no cap.
    pub(crate) caps_gas: bool,
    /// Whether blocks have `totalDifficulty`.
    pub(crate) shows_total_difficulty: bool,
    /// Whether an estimate without a price accepts a value above the sender's balance.
    pub(crate) estimates_unfunded: bool,
    /// Whether an estimate may exceed the block's gas limit, up to that of a call.
    pub(crate) estimates_beyond_block: bool,
    /// Whether a call is from the first account by default, and its sender is given the ether that
    /// it lacks.
    pub(crate) sponsors_calls: bool,
    /// Whether the first poll of a filter with a `fromBlock` also returns the logs of blocks that
    /// were mined before.
    pub(crate) filters_look_back: bool,
    /// Whether each receipt has `blockTimestamp` and `blobGasPrice`.
    pub(crate) extends_receipts: bool,
    /// Whether `anvil_loadState` keeps the slots that a dump lacks, and the snapshots.
    pub(crate) merges_dumps: bool,
    /// Whether a search for logs may reach beyond the head, and finds the logs that exist.
    pub(crate) shortens_log_ranges: bool,
    /// Whether the percentiles of `eth_feeHistory` are of a block's gas limit instead of its used
    /// gas.
    pub(crate) ranks_tips_by_gas_limit: bool,
    /// Whether a call gets all the gas that it names, if its client may also fill any block.
    pub(crate) grants_call_gas: bool,
    /// The keys that give a transaction its gas limit. eth.rb sends too low a `gasLimit`, and
    /// relies on the node to ignore it.
    pub(crate) gas_keys: &'static [&'static str],
    /// Whether addresses, hashes and data may lack their `0x`.
    pub(crate) accepts_bare_hex: bool,
    /// The reason with which a stopping node closes its sockets normally. web3.js 1 reconnects
    /// after any other code.
    #[cfg_attr(not(feature = "server"), allow(dead_code))]
    pub(crate) normal_close: Option<&'static str>,
    #[cfg_attr(not(feature = "server"), allow(dead_code))]
    pub(crate) event_order: EventOrder,
    /// Whether a failed estimate runs once more, to find the instruction at which it fails.
    pub(crate) locates_failures: bool,
    /// Whether the error of a failed call names the cause that the artifacts give.
    pub(crate) infers_causes: bool,
    /// Whether a request without an id gets a response.
    pub(crate) answers_notifications: bool,
    /// Whether the id of a filter fits a JavaScript number, like those of a node that counts them.
    pub(crate) has_short_filter_ids: bool,
}

/// Where a socket puts the events of a write, relative to its response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum EventOrder {
    /// Each message leaves as soon as it is ready.
    Any,
    BeforeResponse,
    /// The events of the last block follow the response, and a block's header follows its logs.
    LastBlockAfterResponse,
}

impl Conventions {
    /// Praline's own options. Hardhat's network helpers accept only client versions that begin with
    /// a known name.
    pub(crate) const OWN: Self = Self {
        client: "anvil-compatible",
        struct_logs: StructLogForm::Geth,
        estimates: Precision::Tolerant,
        has_depth_zero: false,
        caps_gas: false,
        shows_total_difficulty: false,
        estimates_unfunded: false,
        estimates_beyond_block: false,
        sponsors_calls: false,
        filters_look_back: false,
        extends_receipts: false,
        merges_dumps: false,
        shortens_log_ranges: false,
        ranks_tips_by_gas_limit: false,
        grants_call_gas: false,
        gas_keys: &["gas", "gasLimit"],
        accepts_bare_hex: false,
        normal_close: None,
        event_order: EventOrder::Any,
        locates_failures: false,
        infers_causes: false,
        answers_notifications: false,
        has_short_filter_ids: false,
    };
}
