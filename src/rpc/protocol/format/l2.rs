//! Writes the fields that the OP Stack and Arbitrum add to blocks, transactions and receipts.

use super::json::{Json, Object};
use alloy::primitives::utils::format_units;
use praline_chain::{
    block::ReceiptRecord,
    l2::{Family, L1Fee, L2Receipt, L2Rules, OpUpgrade},
    transaction::SignedTransaction,
};

/// Adds `l1BlockNumber` to a block or a header, where blocks have it.
pub(crate) fn with_l1_block(block: Json, family: Family, number: u64) -> Json {
    let Some(l1_block) = family.l1_block(number) else {
        return block;
    };
    let mut text = block.into_bytes();
    text.pop();
    text.extend(format!(r#","l1BlockNumber":"{l1_block:#x}"}}"#).bytes());
    Json::raw(text)
}

/// Writes what a deposit has in place of a signature. Returns whether the transaction is one.
pub(super) fn deposit_fields(o: &mut Object<'_>, transaction: &SignedTransaction) -> bool {
    let Some(deposit) = transaction.deposit() else {
        return false;
    };
    o.data("sourceHash", deposit.source_hash);
    o.quantity("mint", deposit.mint);
    o.bool("isSystemTx", deposit.is_system_transaction);
    o.quantity("depositReceiptVersion", 1_u64);
    for name in ["v", "r", "s"] {
        o.quantity(name, 0_u64);
    }
    true
}

pub(super) fn receipt_fields(
    o: &mut Object<'_>,
    transaction: &SignedTransaction,
    record: &ReceiptRecord,
    rules: L2Rules,
) {
    if transaction.is_deposit() {
        o.quantity("depositNonce", transaction.nonce());
        o.quantity("depositReceiptVersion", 1_u64);
    }
    match record.l2.as_deref() {
        Some(L2Receipt::Optimism(fee)) => {
            fee_fields(o, fee);
            if rules.has_da_footprint() {
                let (scalar, footprint) = fee.da_footprint();
                o.quantity("daFootprintGasScalar", scalar);
                o.quantity("blobGasUsed", footprint);
            }
        }
        Some(L2Receipt::Arbitrum(l1_block)) => {
            o.quantity("l1BlockNumber", *l1_block);
            o.quantity("gasUsedForL1", 0_u64);
        }
        None => {}
    }
}

fn fee_fields(o: &mut Object<'_>, L1Fee { prices, gas, fee }: &L1Fee) {
    o.quantity("l1GasPrice", prices.base_fee);
    o.quantity("l1GasUsed", *gas);
    o.quantity("l1Fee", *fee);
    if prices.upgrade == OpUpgrade::Bedrock {
        let scalar = format_units(prices.base_fee_scalar, 6).unwrap_or_default();
        o.text(
            "l1FeeScalar",
            scalar.trim_end_matches('0').trim_end_matches('.'),
        );
        return;
    }
    o.quantity("l1BaseFeeScalar", prices.base_fee_scalar);
    o.quantity("l1BlobBaseFee", prices.blob_base_fee);
    o.quantity(
        "l1BlobBaseFeeScalar",
        u64::from(prices.blob_base_fee_scalar),
    );
    if prices.operator_scalar > 0 || prices.operator_constant > 0 {
        o.quantity("operatorFeeScalar", u64::from(prices.operator_scalar));
        o.quantity("operatorFeeConstant", prices.operator_constant);
    }
}
