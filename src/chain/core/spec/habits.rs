//! Defines the habits of other dev nodes that the chain itself has to know. `--like` selects them.

use serde::{Deserialize, Serialize};

/// The habits in a node's config. They decide what the leader accepts and builds, and how calls run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[allow(clippy::struct_excessive_bools)] // independent habits, not the states of one machine
pub struct Habits {
    /// The habits that the leader has to log before they apply.
    pub logged: LoggedHabits,
    /// Whether a client may name any timestamp for a block, even one before its parent's.
    pub names_past_times: bool,
    /// Whether `evm_increaseTime` comes on top of a fixed step between timestamps, instead of replacing one step.
    pub increase_adds_to_step: bool,
    /// Whether `evm_increaseTime` leaves a timestamp alone that a client has set for the next block.
    pub keeps_named_time: bool,
    /// Whether automine gives each transaction a block of its own.
    pub mines_singly: bool,
    /// Whether an account with code may send transactions, which EIP-3607 forbids.
    pub senders_may_have_code: bool,
    /// Whether a transaction with neither a recipient nor data creates an empty account.
    pub creates_without_data: bool,
    /// Whether a transaction below the minimum gas price waits in the pool while automine is off.
    pub pools_underpriced: bool,
    /// Whether a block orders transactions by their fee caps instead of their tips.
    pub orders_by_fee_cap: bool,
    /// Whether a transaction may be signed for any chain. Followers need this habit too, so only a chain whose members
    /// share one config may have it.
    pub accepts_any_chain_id: bool,
    /// Whether the pool refuses the transactions that geth refuses by default.
    pub has_geths_limits: bool,
    /// Whether a dump lists the slots that were cleared, so that merging it into another chain clears them too.
    pub dumps_cleared_slots: bool,
    /// Whether filters and subscriptions get no removed logs for a revert to a snapshot.
    pub reverts_silently: bool,
    /// How calls treat the base fee.
    pub call_base_fee: CallBaseFee,
}

/// The habits on which the result of a log entry depends.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
#[allow(clippy::struct_excessive_bools)] // independent habits, not the states of one machine
pub struct LoggedHabits {
    /// Whether `evm_setTime` decides the time of the next block, which may then be older than its parent.
    pub time_goes_back: bool,
    /// Whether a block before the merge has its parent's difficulty.
    pub keeps_difficulty: bool,
    /// Whether a block before the merge pays its miner only the fees.
    pub pays_no_reward: bool,
    /// Whether PREVRANDAO, the beacon root and the nonce of a block are those that Hardhat generates.
    pub has_hardhats_randomness: bool,
    /// Whether a revert to a snapshot also restores the block gas limit.
    pub reverts_gas_limit: bool,
    /// Whether the block after the genesis block has the same base fee, which EIP-1559 would lower.
    pub keeps_first_base_fee: bool,
    /// Whether the next snapshot after a revert gets the id of the reverted one.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub reuses_snapshot_ids: bool,
    /// Whether a block leaves out the system call of a contract that a test has replaced by a mock.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub skips_mocked_system_calls: bool,
    /// Whether the opcode CHAINID returns 1, and transactions may be signed for any chain.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub contracts_see_chain_one: bool,
}

/// How calls and estimates treat the base fee.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum CallBaseFee {
    /// As in geth, a price must reach the base fee, and a call without a price sees a base fee of zero.
    #[default]
    Checked,
    /// Any price is accepted, and a call sees the block's base fee.
    Visible,
    /// Any price is accepted, and a call sees a base fee of zero.
    Zero,
}

impl Habits {
    /// Praline's own behaviour.
    pub const NONE: Self = Self {
        logged: LoggedHabits {
            time_goes_back: false,
            keeps_difficulty: false,
            pays_no_reward: false,
            has_hardhats_randomness: false,
            reverts_gas_limit: false,
            keeps_first_base_fee: false,
            reuses_snapshot_ids: false,
            skips_mocked_system_calls: false,
            contracts_see_chain_one: false,
        },
        names_past_times: false,
        increase_adds_to_step: false,
        keeps_named_time: false,
        mines_singly: false,
        senders_may_have_code: false,
        creates_without_data: false,
        pools_underpriced: false,
        orders_by_fee_cap: false,
        accepts_any_chain_id: false,
        has_geths_limits: false,
        dumps_cleared_slots: false,
        reverts_silently: false,
        call_base_fee: CallBaseFee::Checked,
    };
}

impl LoggedHabits {
    #[allow(clippy::trivially_copy_pass_by_ref)] // serde's signature
    pub(crate) fn is_default(&self) -> bool {
        *self == Self::default()
    }
}
