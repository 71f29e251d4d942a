//! Defines what `--like` changes: one entry for each dev node that Praline can emulate.

use praline_chain::{
    evm::{call::Precision, trace::StructLogForm},
    spec::habits::{CallBaseFee, Habits},
};
use serde::Deserialize;

/// The dev node that Praline emulates.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Like {
    /// Foundry's anvil.
    Anvil,
    /// Truffle's ganache.
    Ganache,
    /// Hardhat's node.
    Hardhat,
}

/// The behaviour that tools expect of a dev node.
#[derive(Debug)]
#[non_exhaustive]
#[allow(clippy::struct_excessive_bools)] // independent habits, not the states of one machine
pub struct Persona {
    /// The value of `--like`.
    pub name: &'static str,
    /// The executable or symlink names that select it.
    pub programs: &'static [&'static str],
    /// The first line of `--version`.
    pub version: &'static str,
    /// The config keys with different defaults, and their values in flag syntax.
    pub defaults: &'static [(&'static str, &'static str)],
    /// Whether an ephemeral chain has the accounts of a random mnemonic.
    pub has_random_accounts: bool,
    /// Whether artifacts are loaded from the Hardhat project that contains the working directory.
    pub(crate) finds_artifacts: bool,
    /// The start of `web3_clientVersion`.
    pub(crate) client: &'static str,
    pub(crate) struct_logs: StructLogForm,
    pub(crate) estimates: Precision,
    /// Whether a transaction without `gas` is sent although its estimate fails.
    pub(crate) sends_failing: bool,
    /// Whether requests above the gas cap of EIP-7825 are rejected, even if the chain spec has no cap.
    pub(crate) caps_gas: bool,
    /// Whether blocks have `totalDifficulty`.
    pub(crate) shows_total_difficulty: bool,
    /// Whether the first suggested gas price is based on the genesis block's base fee.
    pub(crate) suggests_genesis_fee: bool,
    /// How much lower the reported snapshot ids are than the chain's, which start at 1.
    pub(crate) snapshot_id_shift: u64,
    pub(crate) results: Results,
    pub(crate) mining: MiningModes,
    pub(crate) waiting: Waiting,
    /// Whether a client may not name the parent's timestamp, unless blocks share seconds anyway.
    pub(crate) needs_later_timestamps: bool,
    /// Whether an estimate without a price accepts a value above the sender's balance.
    pub(crate) estimates_unfunded: bool,
    /// Whether the interval of `hardhat_mine` also lies before the first block.
    pub(crate) interval_leads: bool,
    /// Whether cheats refuse what could confuse the pool: a lower nonce, or any while transactions wait.
    pub(crate) guards_pool: bool,
    /// Whether `evm_setAccount…` and `miner_start` mine a block.
    pub(crate) mines_changes: bool,
    /// Whether a call is from the first account by default, and its sender is given the ether that it lacks.
    pub(crate) sponsors_calls: bool,
    /// Whether the first poll of a filter with a `fromBlock` also returns the logs of blocks that were mined before.
    pub(crate) filters_look_back: bool,
    /// Whether the pool goes by the fee cap alone: it defaults to the gas price, must reach the base fee, and decides
    /// on a replacement.
    pub(crate) goes_by_fee_cap: bool,
    /// Whether each receipt has `blockTimestamp` and `blobGasPrice`.
    pub(crate) extends_receipts: bool,
    /// Whether `anvil_loadState` keeps the slots that a dump lacks, and the snapshots.
    pub(crate) merges_dumps: bool,
    /// Whether a search for logs may reach beyond the head, and finds the logs that exist.
    pub(crate) shortens_log_ranges: bool,
    /// Whether the percentiles of `eth_feeHistory` are of a block's gas limit instead of its used gas.
    pub(crate) ranks_tips_by_gas_limit: bool,
    /// Whether a call gets all the gas that it names, if its client may also fill any block.
    pub(crate) grants_call_gas: bool,
    /// Whether addresses, hashes and data may lack their `0x`.
    pub(crate) accepts_bare_hex: bool,
    /// Whether a start does what anvil's does: it prints anvil's lines, and gives block 1 the chosen base fee.
    #[doc(hidden)]
    pub starts_like_anvil: bool,
    /// The lines that follow the first one of `--version`. Cannon reads the date to refuse old builds.
    #[doc(hidden)]
    pub build_lines: &'static str,
    /// Whether a start does what ganache's does: it locks the accounts on request, mines a block on top of a fork, and
    /// gives an ephemeral chain a network id of its own.
    #[doc(hidden)]
    pub starts_like_ganache: bool,
    /// The habits that the chain itself has to know.
    #[doc(hidden)]
    pub habits: Habits,
}

/// What automine does with transactions that are not mined at once.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Waiting {
    /// They stay in the pool. When automine is switched on, the next transaction takes them along.
    Pooled,
    /// They stay in the pool, and are mined when automine is switched on.
    MinedWithAutomine,
    /// A new transaction that the next block cannot take is refused.
    Refused,
}

/// Whose results a cheat has, where the nodes differ.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Results {
    /// Those of the node that gave the method its name.
    ByName,
    Anvil,
    Ganache,
    Hardhat,
}

/// How `evm_setAutomine` and `evm_setIntervalMining` act on each other's mode.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum MiningModes {
    /// Switching one on switches the other off.
    Exclusive,
    /// The same, and an interval of 0 switches both off.
    Replacing,
    /// They are two switches, and the interval is in milliseconds.
    Independent,
}

/// Praline without `--like`. Hardhat's network helpers accept only client versions that begin with a known name.
pub(crate) const OWN: Persona = Persona {
    name: "praline",
    programs: &[],
    version: "",
    defaults: &[],
    has_random_accounts: false,
    finds_artifacts: false,
    client: "anvil-compatible",
    struct_logs: StructLogForm::Geth,
    estimates: Precision::Tolerant,
    sends_failing: false,
    caps_gas: false,
    shows_total_difficulty: false,
    suggests_genesis_fee: false,
    snapshot_id_shift: 0,
    results: Results::ByName,
    mining: MiningModes::Exclusive,
    waiting: Waiting::Pooled,
    needs_later_timestamps: false,
    estimates_unfunded: false,
    interval_leads: true,
    guards_pool: false,
    mines_changes: false,
    sponsors_calls: false,
    filters_look_back: false,
    goes_by_fee_cap: false,
    extends_receipts: false,
    merges_dumps: false,
    shortens_log_ranges: false,
    ranks_tips_by_gas_limit: false,
    grants_call_gas: false,
    accepts_bare_hex: false,
    starts_like_anvil: false,
    build_lines: "",
    starts_like_ganache: false,
    habits: Habits::NONE,
};

const ANVIL: Persona = Persona {
    name: "anvil",
    programs: &["anvil"],
    version: "anvil Version: 1.7.1",
    defaults: &[
        ("server.errors", "anvil"),
        ("mining.share_timestamps", "true"),
    ],
    has_random_accounts: false,
    finds_artifacts: false,
    client: "anvil/v1.7.1",
    struct_logs: StructLogForm::Geth,
    estimates: Precision::Exact,
    sends_failing: true,
    caps_gas: false,
    shows_total_difficulty: true,
    suggests_genesis_fee: true,
    snapshot_id_shift: 1,
    results: Results::Anvil,
    mining: MiningModes::Replacing,
    waiting: Waiting::MinedWithAutomine,
    needs_later_timestamps: false,
    estimates_unfunded: false,
    interval_leads: true,
    guards_pool: false,
    mines_changes: false,
    sponsors_calls: false,
    filters_look_back: true,
    goes_by_fee_cap: true,
    extends_receipts: true,
    merges_dumps: true,
    shortens_log_ranges: false,
    ranks_tips_by_gas_limit: false,
    grants_call_gas: true,
    accepts_bare_hex: true,
    starts_like_anvil: true,
    build_lines: "Commit SHA: 4072e48705af9d93e3c0f6e29e93b5e9a40caed8\n\
                  Build Timestamp: 2026-05-08T07:50:55.527285345Z (1778226655)\n\
                  Build Profile: dist\n",
    starts_like_ganache: false,
    habits: {
        let mut habits = Habits::NONE;
        habits.logged.time_goes_back = true;
        habits.dumps_cleared_slots = true;
        habits.logged.keeps_first_base_fee = true;
        habits.logged.reverts_gas_limit = true;
        habits.keeps_named_time = true;
        habits.senders_may_have_code = true;
        habits.creates_without_data = true;
        habits
    },
};

const GANACHE: Persona = Persona {
    name: "ganache",
    programs: &["ganache", "ganache-cli"],
    version: "ganache v7.9.2",
    defaults: &[
        ("server.errors", "ganache"),
        ("mining.share_timestamps", "true"),
        ("chain.chain_id", "1337"),
        ("fork.own_chain_id", "1337"),
        ("chain.hardfork", "shanghai"),
        ("chain.default_gas_price", "2000000000"),
        ("chain.default_transaction_gas", "90000"),
        ("accounts.balance_ether", "1000"),
        ("accounts.check_mnemonic", "false"),
    ],
    has_random_accounts: true,
    finds_artifacts: false,
    client: "Ganache/v7.9.2/EthereumJS TestRPC/v7.9.2/ethereum-js",
    struct_logs: StructLogForm::Ganache,
    estimates: Precision::Exact,
    sends_failing: false,
    caps_gas: false,
    shows_total_difficulty: true,
    suggests_genesis_fee: false,
    snapshot_id_shift: 0,
    results: Results::Ganache,
    mining: MiningModes::Exclusive,
    waiting: Waiting::MinedWithAutomine,
    needs_later_timestamps: false,
    estimates_unfunded: true,
    interval_leads: true,
    guards_pool: false,
    mines_changes: true,
    sponsors_calls: false,
    filters_look_back: false,
    goes_by_fee_cap: false,
    extends_receipts: false,
    merges_dumps: false,
    shortens_log_ranges: true,
    ranks_tips_by_gas_limit: false,
    grants_call_gas: true,
    accepts_bare_hex: false,
    starts_like_anvil: false,
    build_lines: "",
    starts_like_ganache: true,
    habits: {
        let mut habits = Habits::NONE;
        habits.logged.time_goes_back = true;
        habits.logged.keeps_difficulty = true;
        habits.logged.pays_no_reward = true;
        habits.names_past_times = true;
        habits.increase_adds_to_step = true;
        habits.mines_singly = true;
        habits.senders_may_have_code = true;
        habits.creates_without_data = true;
        habits.call_base_fee = CallBaseFee::Visible;
        habits
    },
};

const HARDHAT: Persona = Persona {
    name: "hardhat",
    programs: &[],
    version: "3.17.0",
    defaults: &[
        ("server.errors", "hardhat"),
        ("server.throw_on_transaction_failures", "true"),
        ("server.real_blocks_max", "256"),
        ("chain.gas_limit", "60000000"),
        (
            "chain.coinbase",
            "0xc014ba5ec014ba5ec014ba5ec014ba5ec014ba5e",
        ),
        ("fork.own_chain_id", "31337"),
        ("fork.own_gas_limit", "60000000"),
        ("accounts.count", "20"),
    ],
    has_random_accounts: false,
    finds_artifacts: true,
    client: "HardhatNetwork/3.17.0",
    struct_logs: StructLogForm::Padded,
    estimates: Precision::SpentFirst,
    sends_failing: false,
    caps_gas: true,
    shows_total_difficulty: true,
    suggests_genesis_fee: false,
    snapshot_id_shift: 0,
    results: Results::Hardhat,
    mining: MiningModes::Independent,
    waiting: Waiting::Refused,
    needs_later_timestamps: true,
    estimates_unfunded: true,
    interval_leads: false,
    guards_pool: true,
    mines_changes: false,
    sponsors_calls: true,
    filters_look_back: true,
    goes_by_fee_cap: false,
    extends_receipts: false,
    merges_dumps: false,
    shortens_log_ranges: true,
    ranks_tips_by_gas_limit: true,
    grants_call_gas: true,
    accepts_bare_hex: false,
    starts_like_anvil: false,
    build_lines: "",
    starts_like_ganache: false,
    habits: {
        let mut habits = Habits::NONE;
        habits.logged.has_hardhats_randomness = true;
        habits.logged.reverts_gas_limit = true;
        habits.keeps_named_time = true;
        habits.senders_may_have_code = true;
        habits.pools_underpriced = true;
        habits.call_base_fee = CallBaseFee::Zero;
        habits
    },
};

impl Like {
    /// All of them.
    pub const ALL: [Self; 3] = [Self::Anvil, Self::Ganache, Self::Hardhat];

    /// Returns what tools expect of this node.
    pub const fn persona(self) -> &'static Persona {
        match self {
            Self::Anvil => &ANVIL,
            Self::Ganache => &GANACHE,
            Self::Hardhat => &HARDHAT,
        }
    }
}
