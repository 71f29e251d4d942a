//! Attaches rules to a command, by which the leader completes, refuses or continues it.
//!
//! A node that looked at the chain and then chose what to write would miss the writes in between.
//! So it sends the plain command with its rules, and the leader applies them to the very chain that
//! the command changes. The log has only the results, so no rule is ever stored.

use super::Conditions;
use alloy::primitives::B256;
use serde::{Deserialize, Serialize};

/// A decision that a command leaves to the leader. New variants go to the end.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Rule {
    /// A transaction is completed or admitted in another way.
    Send(SendRule),
    /// The command is refused unless the chain meets these conditions.
    OnlyIf(Box<Conditions>),
    /// The command is refused as "already known" if this transaction is in a block.
    UnlessMined(B256),
    /// An unsigned transaction describes a pooled one, which is sent again.
    Resends {
        /// The new price, in wei.
        price: Option<u128>,
        /// The new gas limit.
        gas: Option<u64>,
    },
    /// A nonce can only be raised, and only while the pool is empty.
    NonceOnlyRises,
    /// The next block may have its parent's timestamp only if blocks share seconds anyway.
    NeedsLaterTimestamp,
    /// The values for storage slots are added to the present ones.
    AddsToSlots,
    /// A fixed step between timestamps overrides an interval of 0 between blocks.
    ZeroIntervalKeepsStep,
    /// The interval, by default one second, lies between the blocks and not before the first one.
    FirstBlockAtOnce,
    /// Automine and interval mining do not switch each other off.
    KeepsOtherMiningMode,
    /// Both automine and interval mining are switched off.
    StopsAllMining,
    /// A stopped miner returns to the configured block time, or else begins with a block.
    /// Together with [`Self::ThenMinesPool`], it never mines an empty one.
    ResumesMining,
    /// Blocks follow until they take no further transaction from the pool.
    ThenMinesPool,
    /// An empty block follows, unless it would take waiting transactions along.
    ThenMinesEmptyBlock,
    /// The waiting transactions that no longer fit into a block are dropped.
    ThenDropsOversized,
    /// A chain without blocks gets a genesis block of the present time.
    ThenRenewsGenesis,
    /// The outcome is `Transaction`, with the hash of the newest block.
    AnswersWithHead,
    /// The outcome is `Seconds`: how far the chain's time is from real time, or from the newest
    /// block if timestamps have a fixed step.
    AnswersWithTimeOffset,
    /// The outcome is `Flag`: whether the account was impersonated.
    AnswersIfImpersonated,
}

/// A rule with which a transaction can still share a block with others. New variants go to the end.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum SendRule {
    /// The estimate is the lowest gas that works.
    EstimatesExactly,
    /// The estimate is the gas that the transaction spends, if that works.
    EstimatesSpentGas,
    /// If the estimate fails, the transaction gets the gas of a whole block.
    SurvivesFailedEstimate,
    /// The estimate always runs and must succeed. The default gas is only a minimum.
    ServesAsEstimate,
    /// If this is the default gas, a higher estimate replaces it once new state costs more
    /// (EIP-8037).
    RaisesOutdatedGas(u64),
    /// The gas cap of EIP-7825 applies, even if the chain spec has none.
    CapsGas,
    /// The default fee cap is the suggested gas price.
    CapsFeeAtGasPrice,
    /// The default fee cap is the highest base fee that the next three blocks can have.
    CapsFeeForThreeBlocks,
    /// The fee cap must reach the base fee, and any higher fee cap replaces a pooled transaction.
    BidsByFeeCap,
    /// With automine, a transaction that the next block cannot take is refused.
    NeverWaits,
}

impl SendRule {
    /// Returns whether this is one of `rules`.
    pub fn is_in(self, rules: &[Rule]) -> bool {
        rules.contains(&Rule::Send(self))
    }
}
