//! Options of dev chains beside Ethereum's rules. They are equal on all nodes, because blocks and responses depend on
//! them.

use alloy::primitives::{Address, Bytes};
use serde::{Deserialize, Serialize};

/// The default tip of a transaction without fees, wei (as in geth and anvil).
const SUGGESTED_TIP: u128 = 1_000_000_000;
/// The default percentage by which a replacement in the pool must raise each fee (geth's `--txpool.pricebump`).
pub const PRICE_BUMP_PERCENT: u64 = 10;

/// Options for unsigned transactions, the pool and the genesis state of a dev chain.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DevOptions {
    /// The gas price of unsigned transactions that need one and do not set it, wei; `None`: base fee and tip.
    pub default_gas_price: Option<u128>,
    /// The gas limit of unsigned transactions that do not set one; `None`: an estimate.
    pub default_transaction_gas: Option<u64>,
    /// The tip that `eth_maxPriorityFeePerGas` returns and that transactions without fees pay, wei.
    pub suggested_tip: u128,
    /// The percentage by which a replacement in the pool must raise each fee.
    pub price_bump_percent: u64,
    /// Whether the pool rejects transactions whose sender cannot pay.
    pub pool_balance_checks: bool,
    /// Seconds between the timestamps of blocks; `None`: timestamps follow the clock.
    pub timestamp_increment: Option<u64>,
    /// Whether the chain's clock starts at the genesis block's time, like anvil's with `--timestamp`, instead of
    /// showing real time.
    pub clock_from_genesis: bool,
    /// The extra data of blocks after the genesis block, at most 32 bytes.
    pub extra_data: Bytes,
    /// Whether the CREATE2 deployer is added together with the system contracts.
    pub create2_deployer: bool,
    /// The largest init code in bytes (EIP-3860). `None` is twice the limit of runtime code, `Some(usize::MAX)` no
    /// limit.
    pub initcode_size: Option<usize>,
    /// The largest memory of one execution in bytes; `None`: as much as its gas pays for.
    pub memory_bytes: Option<u64>,
    /// The accounts that are impersonated from the start.
    pub unlocked: Vec<Address>,
    /// The blocks by which `safe` is behind the head, and `finalized` behind `safe`. Without a lag, the chain spec has
    /// the digest that it has in earlier versions.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub slots_in_an_epoch: u64,
}

#[allow(clippy::trivially_copy_pass_by_ref)] // serde's signature
fn is_zero(number: &u64) -> bool {
    *number == 0
}

impl Default for DevOptions {
    fn default() -> Self {
        Self {
            default_gas_price: None,
            default_transaction_gas: None,
            suggested_tip: SUGGESTED_TIP,
            price_bump_percent: PRICE_BUMP_PERCENT,
            pool_balance_checks: true,
            timestamp_increment: None,
            clock_from_genesis: false,
            extra_data: Bytes::new(),
            create2_deployer: true,
            initcode_size: None,
            memory_bytes: None,
            unlocked: Vec::new(),
            slots_in_an_epoch: 0,
        }
    }
}
