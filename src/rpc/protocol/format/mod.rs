//! Converts the chain's content to JSON, with exactly the bytes of geth and execution-apis.
//!
//! The JSON is written directly to a buffer, and stored values (senders, hashes) are not recomputed, so a block of 100
//! transactions takes tens of microseconds. Looking up blocks and transactions does not belong here.

mod block;
pub(crate) mod call_tree;
pub(crate) mod decoded;
mod entry;
mod json;
mod l2;
mod log;
mod receipt;
pub(crate) mod solidity;
mod transaction;
pub(crate) mod tree_text;

pub(crate) use block::{
    BlockBody, TransactionPage, block, block_fields, header, slim_block_fields, withdrawals,
};
pub(crate) use entry::{entry, entry_fields};
pub(crate) use json::{
    Json, Limited, List, Object, Quantity, joined, shortage_in, write_data, write_quantity,
    write_text,
};
pub(crate) use l2::with_l1_block;
pub(crate) use log::{LogPlace, log};
pub(crate) use receipt::{Pricing, receipt, receipts, receipts_bytes, slim_receipt};
pub(crate) use transaction::{TransactionPosition, access_list, transaction, typed_transaction};

#[cfg(test)]
mod tests;
