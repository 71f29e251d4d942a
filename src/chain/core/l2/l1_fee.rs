//! Computes the fees that an OP Stack transaction pays in addition to its gas: the L1 data fee and the operator fee.

use super::OpUpgrade;
use alloy::primitives::U256;
use op_alloy_flz::{NON_ZERO_BYTE_COST, ZERO_BYTE_COST, data_gas_fjord, tx_estimated_size_fjord};
use serde::{Deserialize, Serialize};

/// The slots of the contract `L1Block`.
const BASE_FEE: u64 = 1;
const SCALARS: u64 = 3;
const OVERHEAD: u64 = 5;
const BEDROCK_SCALAR: u64 = 6;
const BLOB_BASE_FEE: u64 = 7;
const OPERATOR: u64 = 8;
pub(super) const SLOTS: [u64; 6] = [
    BASE_FEE,
    SCALARS,
    OVERHEAD,
    BEDROCK_SCALAR,
    BLOB_BASE_FEE,
    OPERATOR,
];

/// Scalars and estimated sizes have six decimals.
const MILLION: u64 = 1_000_000;

/// The prices in the contract `L1Block`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct L1Prices {
    /// The upgrade whose formulas apply.
    pub upgrade: OpUpgrade,
    /// L1's base fee, wei.
    pub base_fee: U256,
    /// The scalar of L1's base fee.
    pub base_fee_scalar: U256,
    /// L1's blob base fee, wei; from Ecotone on.
    pub blob_base_fee: U256,
    /// The scalar of L1's blob base fee.
    pub blob_base_fee_scalar: u32,
    /// The fixed L1 gas of each transaction; before Ecotone. From Jovian on this field holds
    /// `daFootprintGasScalar`, because stored receipts have no other place for it.
    pub overhead: U256,
    /// The operator's price of gas; from Isthmus on.
    pub operator_scalar: u32,
    /// The operator's price of a transaction, wei.
    pub operator_constant: u64,
}

/// The L1 fee of a transaction, with the prices that it follows from.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct L1Fee {
    /// The prices.
    pub prices: L1Prices,
    /// The gas of its data on L1.
    pub gas: U256,
    /// The fee, wei.
    pub fee: U256,
}

/// Returns a field of a packed slot.
fn bits(slot: U256, lowest: usize) -> u64 {
    (slot >> lowest).wrapping_to()
}

impl L1Prices {
    /// Reads the prices from the contract's storage.
    pub(crate) fn read<E>(
        upgrade: OpUpgrade,
        mut storage: impl FnMut(U256) -> Result<U256, E>,
    ) -> Result<Self, E> {
        let mut read = |slot: u64, is_used: bool| {
            if is_used {
                storage(U256::from(slot))
            } else {
                Ok(U256::ZERO)
            }
        };
        let is_bedrock = upgrade == OpUpgrade::Bedrock;
        let scalars = read(SCALARS, !is_bedrock)?;
        let operator = read(OPERATOR, upgrade >= OpUpgrade::Isthmus)?;
        Ok(Self {
            upgrade,
            base_fee: read(BASE_FEE, true)?,
            base_fee_scalar: read(BEDROCK_SCALAR, is_bedrock)?
                + U256::from(bits(scalars, 96) as u32),
            blob_base_fee: read(BLOB_BASE_FEE, !is_bedrock)?,
            blob_base_fee_scalar: bits(scalars, 64) as u32,
            overhead: read(OVERHEAD, is_bedrock)?,
            operator_scalar: bits(operator, 64) as u32,
            operator_constant: bits(operator, 0),
        })
    }

    /// Adds `daFootprintGasScalar`, from Jovian on.
    pub(super) fn read_da_scalar<E>(
        &mut self,
        storage: impl FnOnce(U256) -> Result<U256, E>,
    ) -> Result<(), E> {
        if self.upgrade >= OpUpgrade::Jovian {
            self.overhead = U256::from(bits(storage(U256::from(OPERATOR))?, 96) as u16);
        }
        Ok(())
    }

    /// Returns the fee of an encoded transaction.
    pub(crate) fn fee(self, encoded: &[u8]) -> L1Fee {
        let byte_gas = |byte: &u8| {
            if *byte == 0 {
                ZERO_BYTE_COST
            } else {
                NON_ZERO_BYTE_COST
            }
        };
        let data_gas = U256::from(encoded.iter().map(byte_gas).sum::<u64>());
        let per_gas = self.base_fee.saturating_mul(self.base_fee_scalar);
        let per_blob_byte = self
            .blob_base_fee
            .saturating_mul(U256::from(self.blob_base_fee_scalar));
        let per_byte = per_gas
            .saturating_mul(U256::from(NON_ZERO_BYTE_COST))
            .saturating_add(per_blob_byte);
        let (gas, amount, price, divisor) = match self.upgrade {
            OpUpgrade::Bedrock => {
                let gas = data_gas.saturating_add(self.overhead);
                (gas, gas, per_gas, MILLION)
            }
            OpUpgrade::Ecotone => (data_gas, data_gas, per_byte, NON_ZERO_BYTE_COST * MILLION),
            _ => {
                let size = U256::from(tx_estimated_size_fjord(encoded));
                (
                    U256::from(data_gas_fjord(encoded)),
                    size,
                    per_byte,
                    MILLION * MILLION,
                )
            }
        };
        L1Fee {
            prices: self,
            gas,
            fee: amount.saturating_mul(price) / U256::from(divisor),
        }
    }

    /// Returns the operator's fee for some gas, wei.
    pub(super) fn operator_fee(&self, gas: u64) -> U256 {
        let scaled = U256::from(gas) * U256::from(self.operator_scalar);
        let for_gas = if self.upgrade >= OpUpgrade::Jovian {
            scaled * U256::from(100)
        } else {
            scaled / U256::from(MILLION)
        };
        for_gas + U256::from(self.operator_constant)
    }
}

impl L1Fee {
    /// Returns `daFootprintGasScalar` and the transaction's DA footprint: its estimated size on L1 times that scalar.
    /// Only a chain with [`super::L2Rules::has_da_footprint`] has them.
    pub fn da_footprint(&self) -> (U256, U256) {
        let (scalar, size) = (
            self.prices.overhead,
            self.gas / U256::from(NON_ZERO_BYTE_COST),
        );
        (scalar, size.saturating_mul(scalar))
    }

    /// Returns the sum of this fee and the operator's for some gas, wei.
    pub(crate) fn total(&self, gas: u64) -> U256 {
        self.fee.saturating_add(self.prices.operator_fee(gas))
    }
}
