//! Reports a block or a position of the log that differs from this node's own.
//!
//! *Invariant.* A node that diverges stops. Nothing here repairs it.

use crate::{Chain, Difference, block::ProposedBlock, build::BuiltBlock};
use alloy::{consensus::Header, eips::eip2718::Encodable2718 as _, hex, primitives::B256};
use praline_types::LogIndex;
use std::fmt;

/// The first difference between a block in the log and this node's execution of it, or between this chain's history and
/// the leader's.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Divergence {
    /// The block's number; the head's if the histories differ.
    pub number: u64,
    /// The log entry after which the histories differ.
    pub entry: Option<LogIndex>,
    /// The transaction that differs, if the difference is in one.
    pub transaction: Option<B256>,
    /// The field.
    pub field: &'static str,
    /// The value on this node.
    pub got: String,
    /// The value in the log.
    pub want: String,
    /// Both blocks as JSON for a bug report: headers as RLP, the transactions, and this node's receipts (EIP-2718).
    pub report: String,
}

impl fmt::Display for Divergence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            number,
            field,
            got,
            want,
            ..
        } = self;
        if let Some(entry) = self.entry {
            return write!(
                f,
                "this node has another chain than the leader: its position after log entry {entry} is {got} here and {want} \
                 there. Keep its data directory, which may hold writes that the others lack, and restart the node with an empty \
                 one, which is synced from the cluster"
            );
        }
        write!(
            f,
            "this node diverged at block {number}: `{field}` is {got} here and {want} in the log"
        )?;
        if let Some(hash) = self.transaction {
            write!(f, " (transaction {hash})")?;
        }
        f.write_str(
            "; keep its data directory, which may be the only copy of the chain, and report this as a bug. After an upgrade, use the \
             earlier version to dump the chain. Only if a majority of the cluster still runs, restart this node with an empty \
             directory, which is synced from the cluster",
        )
    }
}

impl std::error::Error for Divergence {}

impl Divergence {
    /// Reports that this chain's position differs from the leader's.
    pub fn from_positions(chain: &Chain, difference: &Difference) -> Self {
        let head = chain.head();
        let got = difference.here.to_string();
        let there = difference.there.map(|there| there.to_string());
        let want = there.unwrap_or_else(|| "another".to_owned());
        let report = serde_json::json!({
            "entry": difference.index,
            "field": "position",
            "here": {
                "value": got,
                "headNumber": head.header.number,
                "headHash": head.hash,
                "lastEntry": chain.last_entry(),
            },
            "log": {"value": want},
        });
        Self {
            number: head.header.number,
            entry: Some(difference.index),
            transaction: None,
            field: "position",
            got,
            want,
            report: format!("{report:#}"),
        }
    }
}

/// Checks that this node's execution of a block equals the block in the log.
pub(super) fn check(built: &BuiltBlock, proposed: &ProposedBlock) -> Result<(), Box<Divergence>> {
    compare(&built.block.header, &proposed.header).map_err(|mut divergence| {
        divergence.report = report(&divergence, built, proposed);
        divergence
    })
}

/// Formats both sides of a difference as JSON.
fn report(divergence: &Divergence, built: &BuiltBlock, proposed: &ProposedBlock) -> String {
    let block = &built.block;
    let header = |header: &Header| hex::encode_prefixed(alloy::rlp::encode(header));
    let raw = |bytes: &[u8]| hex::encode_prefixed(bytes);
    let transactions = proposed.transactions.iter();
    let receipts = block.receipts.iter();
    let sides = serde_json::json!({
        "block": divergence.number,
        "field": divergence.field,
        "here": {
            "value": divergence.got,
            "header": header(&block.header),
            "receipts": receipts.map(|record| raw(&record.receipt.encoded_2718())).collect::<Vec<_>>(),
        },
        "log": {"value": divergence.want, "header": header(&proposed.header)},
        "transactions": transactions.map(|transaction| raw(&transaction.encode_2718())).collect::<Vec<_>>(),
    });
    format!("{sides:#}")
}

/// Finds the first field in which this node's header differs from the one in the log.
fn compare(got: &Header, want: &Header) -> Result<(), Box<Divergence>> {
    if got == want {
        return Ok(());
    }
    let number = want.number;
    let text = |value: &dyn std::fmt::Debug| format!("{value:?}");
    macro_rules! fields {
        ($($name:literal $field:ident,)+) => {
            [$(($name, text(&got.$field), text(&want.$field)),)+ ("header", text(got), text(want))]
        };
    }
    let fields: [(&'static str, String, String); 19] = fields![
        "parentHash" parent_hash,
        "number" number,
        "timestamp" timestamp,
        "miner" beneficiary,
        "gasLimit" gas_limit,
        "baseFeePerGas" base_fee_per_gas,
        "mixHash" mix_hash,
        "excessBlobGas" excess_blob_gas,
        "transactionsRoot" transactions_root,
        "gasUsed" gas_used,
        "receiptsRoot" receipts_root,
        "logsBloom" logs_bloom,
        "blobGasUsed" blob_gas_used,
        "requestsHash" requests_hash,
        "withdrawalsRoot" withdrawals_root,
        "slotNumber" slot_number,
        "stateRoot" state_root,
        "blockAccessListHash" block_access_list_hash,
    ];
    for (field, got, want) in fields {
        if got != want {
            return Err(Box::new(Divergence {
                number,
                entry: None,
                transaction: None,
                field,
                got,
                want,
                report: String::new(),
            }));
        }
    }
    Ok(())
}
