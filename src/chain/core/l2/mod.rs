//! Emulates the differences of the OP Stack and Arbitrum from Ethereum, as far as contracts and clients see them.
//!
//! *Invariant.* The rest of the crate uses them only through [`L2Rules`] and its [`Family`], which are a part of the
//! chain spec. With [`Family::Ethereum`] each of their functions does nothing, or what Ethereum does.
//!
//! Sources: the OP Stack's specification (execution engine and deposits, from Bedrock to Lagoon), and Arbitrum's
//! documentation of its differences from Ethereum.

mod arb_gas_info;
mod arbitrum;
mod deposit;
mod input_limits;
mod l1_fee;
mod optimism;
mod rules;
mod schedule;
#[cfg(test)]
mod tests;

pub use arbitrum::ArbitrumRules;
pub use deposit::{DEPOSIT_TYPE, Deposit, encode_receipt, receipts_root, transactions_root};
pub use l1_fee::{L1Fee, L1Prices};
pub use optimism::{OpRules, OpUpgrade};
pub use rules::L2Rules;

pub(crate) use {
    optimism::{L1_BLOCK, SEQUENCER_FEE_VAULT},
    rules::Details,
    schedule::OpHardfork,
};

use crate::{facts::FactKey, rejection::Rejection, transaction::SignedTransaction};
use alloy::{
    consensus::Header,
    eips::eip1559::BaseFeeParams,
    primitives::{Address, Bytes},
};
use arbitrum::ArbitrumFees;
use input_limits::InputLimits;
use revm::context::result::{EVMError, ResultAndState};
use serde::{Deserialize, Serialize};
use std::str::FromStr;

/// The kind of network whose rules apply on top of a chain's hardfork.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Family {
    /// Ethereum, and each network without an emulation of its own.
    #[default]
    Ethereum,
    /// OP Mainnet, Base and other OP Stack chains.
    Optimism(OpRules),
    /// Arbitrum One and other Nitro chains.
    Arbitrum(ArbitrumRules),
}

/// A [`Family`] as `--network` names it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[allow(missing_docs)]
pub enum FamilyName {
    Ethereum,
    Optimism,
    Arbitrum,
}

/// An unknown name of a network.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the rules of `{0}` are not emulated; choose ethereum, optimism or arbitrum")]
pub struct UnknownFamily(pub String);

impl FromStr for FamilyName {
    type Err = UnknownFamily;

    fn from_str(name: &str) -> Result<Self, UnknownFamily> {
        match name.to_ascii_lowercase().as_str() {
            "ethereum" => Ok(Self::Ethereum),
            "optimism" | "op" | "base" => Ok(Self::Optimism),
            "arbitrum" => Ok(Self::Arbitrum),
            _ => Err(UnknownFamily(name.to_owned())),
        }
    }
}

impl From<FamilyName> for Family {
    /// Returns the rules of a chain that is no fork.
    fn from(name: FamilyName) -> Self {
        match name {
            FamilyName::Ethereum => Self::Ethereum,
            FamilyName::Optimism => Self::Optimism(OpRules::default()),
            FamilyName::Arbitrum => Self::Arbitrum(ArbitrumRules::default()),
        }
    }
}

/// The fields of a receipt that Ethereum's lack.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[allow(clippy::large_enum_variant, reason = "receipts hold it in a box")]
pub enum L2Receipt {
    /// The fees that a transaction paid in addition to its gas.
    Optimism(L1Fee),
    /// The L1 block number.
    Arbitrum(u64),
}

/// The result of a transaction, with the fields for its receipt.
type TransactResult<E> = Result<(ResultAndState, Option<L2Receipt>), EVMError<E>>;

impl Family {
    /// Returns whether only Ethereum's rules apply.
    pub fn is_ethereum(&self) -> bool {
        *self == Self::Ethereum
    }

    /// Returns whether the chain takes deposits.
    pub fn has_deposits(self) -> bool {
        matches!(self, Self::Optimism(_))
    }

    /// Returns the base fee of the block after `parent`; `None` if `parent` has no base fee. Chains use
    /// [`L2Rules::next_base_fee`], which adds Arbitrum's floor.
    pub fn next_base_fee(self, parent: &Header) -> Option<u64> {
        match self {
            Self::Optimism(rules) => rules.next_base_fee(parent),
            _ => parent.next_block_base_fee(BaseFeeParams::ethereum()),
        }
    }

    /// Returns `l1BlockNumber` of a block, if blocks have one.
    pub fn l1_block(self, number: u64) -> Option<u64> {
        match self {
            Self::Arbitrum(rules) => Some(rules.l1_block(number)),
            _ => None,
        }
    }

    /// Returns the keys that every transaction reads, which a fork fetches at its start.
    pub fn first_facts(self) -> Vec<FactKey> {
        match self {
            Self::Ethereum => Vec::new(),
            Self::Optimism(_) => optimism::first_facts(),
            Self::Arbitrum(_) => arbitrum::first_facts(),
        }
    }

    /// Returns a contract that the rules need, with its code.
    pub fn predeploy(self) -> Option<(Address, Bytes)> {
        matches!(self, Self::Arbitrum(_)).then_some((arbitrum::ARB_SYS, arbitrum::STUB))
    }

    /// Rejects transaction types that the network does not support.
    pub(crate) fn check_type(self, transaction: &SignedTransaction) -> Result<(), Rejection> {
        let is_foreign = transaction.is_deposit() && !self.has_deposits();
        if is_foreign || (transaction.is_blob() && !self.is_ethereum()) {
            return Err(Rejection::InvalidTransaction(format!(
                "transaction type not supported: this network has no type {}",
                transaction.type_byte()
            )));
        }
        Ok(())
    }
}
