//! The limits on gas that follow from a chain spec. Blocks, the pool, calls and estimates all take them from here.

use super::{ChainSpec, ForkRules, GenesisSpec, Hardfork};
use alloy::eips::eip7825::MAX_TX_GAS_LIMIT_OSAKA;

/// The highest gas limit of a transaction from Amsterdam on (EIP-8037).
const TRANSACTION_GAS_MAX: u64 = u32::MAX as u64;
/// The gas that a call may always use.
pub const CALL_GAS_MIN: u64 = 50_000_000;
/// The most gas that calls inherit from a large block gas limit. It lasts some seconds, which bounds the wait of other
/// requests.
const CALL_GAS_MAX: u64 = 1_000_000_000;
/// The gas that stands for a whole block where blocks have no limit.
const UNLIMITED_BLOCK_GAS: u64 = 10_000_000_000;

/// The caps on the gas of one transaction; `u64::MAX` where there is none.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct GasCaps {
    /// The highest gas limit.
    pub transaction: u64,
    /// The most gas for execution. Gas above it is a reservoir that pays for new state (EIP-8037).
    pub execution: u64,
}

impl ForkRules {
    /// Returns Ethereum's caps (EIP-7825, EIP-8037).
    pub fn gas_caps(&self) -> GasCaps {
        let (transaction, execution) = if self.has_state_gas() {
            (TRANSACTION_GAS_MAX, MAX_TX_GAS_LIMIT_OSAKA)
        } else if self.is_active(Hardfork::Osaka) {
            (MAX_TX_GAS_LIMIT_OSAKA, MAX_TX_GAS_LIMIT_OSAKA)
        } else {
            (u64::MAX, u64::MAX)
        };
        GasCaps {
            transaction,
            execution,
        }
    }
}

impl ChainSpec {
    /// Returns the caps of this chain, which enforces Ethereum's only on request. From Amsterdam on the cap on
    /// execution decides what a transaction does, so it holds unless the chain has no gas limits at all.
    pub fn gas_caps(&self, rules: &ForkRules) -> GasCaps {
        let caps = rules.gas_caps();
        if self.limits.transaction_gas_limit {
            return caps;
        }
        let has_reservoir = rules.is_active(Hardfork::Amsterdam) && self.limits.block_gas_limit;
        GasCaps {
            // A restart can change this habit, so it decides what is admitted but not how it runs.
            transaction: if self.local.habits.has_geths_limits {
                caps.transaction
            } else {
                u64::MAX
            },
            execution: if has_reservoir {
                caps.execution
            } else {
                u64::MAX
            },
        }
    }

    /// Returns the highest gas limit of a transaction that fits into a block with this one.
    pub fn gas_in_block(&self, block_gas_limit: u64) -> u64 {
        if self.limits.block_gas_limit {
            block_gas_limit
        } else {
            u64::MAX
        }
    }

    /// Returns the gas limit of calls and estimates at a block with this one, where no config sets it.
    pub fn call_gas(&self, block_gas_limit: u64) -> u64 {
        self.gas_in_block(block_gas_limit)
            .clamp(CALL_GAS_MIN, CALL_GAS_MAX)
    }

    /// Does the same for callers that may use a whole block, however large: local programs, and senders without `gas`.
    pub fn whole_block_gas(&self, block_gas_limit: u64) -> u64 {
        let most = block_gas_limit.max(UNLIMITED_BLOCK_GAS);
        self.gas_in_block(block_gas_limit).clamp(CALL_GAS_MIN, most)
    }
}

impl GenesisSpec {
    /// Returns the default gas limit of blocks at this fork: anvil's, and from Amsterdam on that of the test networks.
    /// The code of the largest contract then costs 100 million (EIP-7954, EIP-8037).
    pub fn gas_limit_at(fork: Hardfork) -> u64 {
        if fork >= Hardfork::Amsterdam {
            200_000_000
        } else {
            30_000_000
        }
    }
}
