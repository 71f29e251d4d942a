//! Reasons for which the chain rejects a write, in geth's words, which client libraries recognise.
//!
//! `rpc/protocol/error.rs` assigns the error codes.

use crate::{
    facts::{self, FactKey},
    state::{MissingValue, StateError},
};
use alloy::primitives::{Address, U256};
use serde::{Deserialize, Serialize};

/// The reason for which a write is rejected. Client libraries (ethers, viem, web3, alloy) match on the texts.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
pub enum Rejection {
    /// The nonce is already used.
    #[error("nonce too low: next nonce {next}, tx nonce {got}")]
    NonceTooLow {
        /// The account's next nonce.
        next: u64,
        /// The transaction's nonce.
        got: u64,
    },
    /// The nonce has the largest value (EIP-2681).
    #[error("nonce has max value: address {0}, nonce: 18446744073709551615")]
    NonceMax(Address),
    /// The sender cannot pay for gas and value.
    #[error(
        "insufficient funds for gas * price + value: balance {balance}, tx cost {cost}, overshot {}",
        cost.saturating_sub(*balance)
    )]
    InsufficientFunds {
        /// The sender's balance.
        balance: U256,
        /// The highest possible cost of the transaction.
        cost: U256,
    },
    /// The sender of a call cannot pay for gas and value.
    #[error(
        "insufficient funds for gas * price + value: address {address} have {have} want {want}"
    )]
    InsufficientFundsForCall {
        /// The sender.
        address: Address,
        /// Its balance.
        have: U256,
        /// The highest possible cost of the call.
        want: U256,
    },
    /// The sender of an estimated call cannot pay its value.
    #[error("insufficient funds for transfer: address {0}")]
    InsufficientFundsForTransfer(Address),
    /// The gas limit does not cover the intrinsic gas.
    #[error("intrinsic gas too low: gas {gas}, minimum needed {needed}")]
    IntrinsicGasTooLow {
        /// The transaction's gas limit.
        gas: u64,
        /// The gas that the transaction costs before the first instruction.
        needed: u64,
    },
    /// The gas limit does not cover the floor price of the calldata (EIP-7623).
    #[error("insufficient gas for floor data gas cost: gas {gas}, minimum needed {needed}")]
    FloorDataGas {
        /// The transaction's gas limit.
        gas: u64,
        /// The floor price.
        needed: u64,
    },
    /// The gas limit is above that of a block.
    #[error("exceeds block gas limit")]
    ExceedsBlockGasLimit,
    /// The gas limit is above that of a transaction (EIP-7825).
    #[error("transaction gas limit too high (cap: {cap}, tx: {gas})")]
    GasLimitTooHigh {
        /// The largest gas limit.
        cap: u64,
        /// The transaction's gas limit.
        gas: u64,
    },
    /// The fee cap is below the base fee of the next block.
    #[error(
        "max fee per gas less than block base fee: address {address}, maxFeePerGas: {max_fee}, baseFee: {base_fee}"
    )]
    FeeCapTooLow {
        /// The sender.
        address: Address,
        /// The cap.
        max_fee: u128,
        /// The next block's base fee.
        base_fee: u64,
    },
    /// The blob fee cap is below the blob base fee of the next block.
    #[error(
        "max fee per blob gas less than block blob gas fee: address {address}, blobGasFeeCap: {max_fee}, blobBaseFee: {base_fee}"
    )]
    BlobFeeCapTooLow {
        /// The sender.
        address: Address,
        /// The cap.
        max_fee: u128,
        /// The next block's blob base fee.
        base_fee: u128,
    },
    /// The tip is above the cap (EIP-1559).
    #[error(
        "max priority fee per gas higher than max fee per gas: address {address}, maxPriorityFeePerGas: {tip}, maxFeePerGas: {max_fee}"
    )]
    TipAboveFeeCap {
        /// The sender.
        address: Address,
        /// The tip.
        tip: u128,
        /// The cap.
        max_fee: u128,
    },
    /// A replacement does not pay enough more than the transaction with the same nonce.
    #[error("replacement transaction underpriced")]
    ReplacementUnderpriced,
    /// The price is below the minimum that `anvil_setMinGasPrice` or the config sets.
    #[error("transaction underpriced: gas price {got}, minimum needed {needed}")]
    Underpriced {
        /// The transaction's price.
        got: u128,
        /// The minimum.
        needed: u128,
    },
    /// The transaction is already in the pool.
    #[error("already known")]
    AlreadyKnown,
    /// The pool has the most bytes that any member holds.
    #[error(
        "txpool is full: it holds at most {} bytes, whatever `server.pool_bytes_max` is",
        crate::limits::defaults::POOL_BYTES_MAX
    )]
    PoolFull,
    /// The transaction was signed for another chain (EIP-155).
    #[error("invalid chain id for signer: have {got} want {want}")]
    WrongChainId {
        /// The transaction's chain id.
        got: u64,
        /// This chain's id.
        want: u64,
    },
    /// The transaction type does not exist at this fork.
    #[error("transaction type not supported: type {tx_type} needs hardfork {needed}")]
    TypeNotSupported {
        /// The EIP-2718 type.
        tx_type: u8,
        /// The first fork with this type.
        needed: String,
    },
    /// The init code is too large (EIP-3860).
    #[error("max initcode size exceeded: code size {size}, limit {limit}")]
    InitcodeTooLarge {
        /// Its length in bytes.
        size: usize,
        /// The largest length in bytes.
        limit: usize,
    },
    /// The sender is a contract (EIP-3607).
    #[error("sender not an eoa: address {0}")]
    SenderNotEoa(Address),
    /// The unsigned transaction's sender is neither held by the chain nor impersonated.
    #[error(
        "unknown account: call `anvil_impersonateAccount` first, or start with `--auto-impersonate`"
    )]
    UnknownAccount(Address),
    /// The account is locked (geth's and ganache's words).
    #[error("authentication needed: passphrase or unlock")]
    AccountLocked(Address),
    /// The passphrase is wrong (geth's words).
    #[error("could not decrypt key with given password")]
    WrongPassphrase(Address),
    /// The transaction contradicts itself or the EIP of its type. The text has the details.
    #[error("{0}")]
    InvalidTransaction(String),
    /// The gas of an unsigned transaction cannot be estimated, because its execution reverts.
    #[error("execution reverted{}", .reason.as_ref().map_or_default(|r| format!(": {r}")))]
    Reverted {
        /// The decoded revert reason.
        reason: Option<String>,
        /// The data that the call returned.
        data: alloy::primitives::Bytes,
    },
    /// The timestamp is before the newest block's, or equal to it where that is not allowed.
    #[error("timestamp {got} is not after the previous block's timestamp {previous}{}", count_advice(*got, *previous))]
    TimestampInPast {
        /// The requested timestamp.
        got: u64,
        /// The newest block's timestamp.
        previous: u64,
    },
    /// An imported block is invalid.
    #[error(transparent)]
    BadBlock(#[from] Box<BadBlock>),
    /// A cheat has an invalid value. The text has the details.
    #[error("{0}")]
    InvalidValue(String),
    /// The chain is a fork, and lacks these values of the upstream network. With them the write can be done.
    #[error("this chain lacks {} of the live network from which it forks", facts::list(.0))]
    MissingFacts(Vec<FactKey>),
    /// The upstream network from which the chain forks did not respond.
    #[error("{}{reason}", facts::unread(.keys))]
    Upstream {
        /// The reason, with the network's host and a remedy.
        reason: String,
        /// The keys of the values to be read.
        keys: Vec<FactKey>,
    },
}

/// The reason for which an imported block is invalid.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
#[error("block {number} is wrong: `{field}` is {got}, but must be {wanted}")]
pub struct BadBlock {
    /// The block's number.
    pub number: u64,
    /// The field, or the transaction.
    pub field: String,
    /// The expected value.
    pub wanted: String,
    /// The actual value.
    pub got: String,
}

impl From<StateError> for Rejection {
    fn from(error: StateError) -> Self {
        match error {
            StateError::Missing(MissingValue::Fact(key)) => Self::MissingFacts(vec![key]),
            error => Self::InvalidValue(error.to_string()),
        }
    }
}

/// Returns a hint for a number that is too small for a timestamp. It may be meant as a number of blocks for `evm_mine`,
/// or of seconds.
fn count_advice(got: u64, previous: u64) -> &'static str {
    const YEAR_SECONDS: u64 = 31_536_000;
    if got < YEAR_SECONDS && previous > YEAR_SECONDS {
        "; times are seconds since 1970, and `anvil_mine` takes a number of blocks"
    } else {
        ""
    }
}

impl From<crate::limits::Exceeded> for Rejection {
    fn from(exceeded: crate::limits::Exceeded) -> Self {
        Self::InvalidValue(exceeded.into())
    }
}
