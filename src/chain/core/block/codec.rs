//! Encodes blocks for the disk: a format byte, then an RLP list.
//!
//! The blooms of receipts are left out, since they follow from the logs. They would be most of a block without logs.

use super::{BlockRecord, EmptyRange, ReceiptRecord, StateVersion};
use crate::transaction::SignedTransaction;
use alloy::{
    consensus::{Eip658Value, Header, Receipt, ReceiptEnvelope, TxReceipt as _, TxType},
    eips::eip4895::{Withdrawal, Withdrawals},
    primitives::{Address, B256, Bytes, Log},
};
use alloy_rlp::{BufMut, Decodable, Encodable, RlpDecodable, RlpEncodable};
use std::sync::Arc;

/// The format of a block that was executed.
const FORMAT: u8 = 1;
/// The format of a block from a dump, which has the same fields.
const FORMAT_FROM_DUMP: u8 = 2;
/// The same two formats with one more field, the access list.
const FORMAT_WITH_LIST: u8 = 3;
const FORMAT_FROM_DUMP_WITH_LIST: u8 = 4;
/// Added to each of them for a block with a deposit, or with the fields of an L2 in a receipt.
const OF_L2: u8 = 4;
/// The first two formats with one more field, the range of empty blocks that the block ends.
const FORMAT_WITH_RANGE: u8 = 9;
const FORMAT_FROM_DUMP_WITH_RANGE: u8 = 10;
const FORMAT_MAX: u8 = FORMAT_FROM_DUMP_WITH_RANGE;

/// A stored block that cannot be decoded.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BlockCodecError {
    /// Another version of the program wrote the block.
    #[error("a block in format {0:?}, but this version reads formats {FORMAT} to {FORMAT_MAX}")]
    Format(Option<u8>),
    /// The RLP is damaged.
    #[error("a block that cannot be decoded: {0}")]
    Rlp(alloy_rlp::Error),
}

impl BlockRecord {
    /// Encodes the block for the disk.
    pub fn encode(&self) -> Vec<u8> {
        let fields: [&dyn Encodable; 7] = [
            &self.hash,
            &self.version,
            &self.header,
            &self.transactions,
            &self.ommers,
            &OptionalList(self.withdrawals.as_ref()),
            &self.receipts,
        ];
        let list = self.access_list.as_ref().map(|list| list as &dyn Encodable);
        let range = self.range.as_ref().map(|range| range as &dyn Encodable);
        let fields = fields.into_iter().chain(list).chain(range);
        let payload_length = fields.clone().map(Encodable::length).sum();
        let mut out = Vec::with_capacity(payload_length + 10);
        let format = match (self.from_dump, list.is_some()) {
            (false, _) if range.is_some() => FORMAT_WITH_RANGE,
            (true, _) if range.is_some() => FORMAT_FROM_DUMP_WITH_RANGE,
            (false, false) => FORMAT,
            (true, false) => FORMAT_FROM_DUMP,
            (false, true) => FORMAT_WITH_LIST,
            (true, true) => FORMAT_FROM_DUMP_WITH_LIST,
        };
        let is_l2 = self.receipts.iter().any(|receipt| receipt.l2.is_some())
            || self
                .transactions
                .iter()
                .any(|transaction| transaction.is_deposit());
        out.push(if is_l2 { format + OF_L2 } else { format });
        alloy_rlp::Header {
            list: true,
            payload_length,
        }
        .encode(&mut out);
        for field in fields {
            field.encode(&mut out);
        }
        out
    }

    /// Decodes the bytes of [`BlockRecord::encode`].
    pub fn decode(bytes: &[u8]) -> Result<Self, BlockCodecError> {
        let (from_dump, rlp) = split(bytes)?;
        let (has_list, has_range) = (Self::has_access_list(bytes), Self::has_range(bytes));
        decode_fields(rlp, from_dump, has_list, has_range).map_err(BlockCodecError::Rlp)
    }

    /// Returns whether the bytes of [`BlockRecord::encode`] have a range.
    pub fn has_range(bytes: &[u8]) -> bool {
        matches!(
            plain_format(bytes),
            Some(FORMAT_WITH_RANGE | FORMAT_FROM_DUMP_WITH_RANGE)
        )
    }

    /// Returns whether the bytes of [`BlockRecord::encode`] have an access list.
    fn has_access_list(bytes: &[u8]) -> bool {
        matches!(
            plain_format(bytes),
            Some(FORMAT_WITH_LIST | FORMAT_FROM_DUMP_WITH_LIST)
        )
    }

    /// Decodes only the version of the state from the bytes of [`BlockRecord::encode`].
    pub(crate) fn decode_state_version(bytes: &[u8]) -> Result<StateVersion, BlockCodecError> {
        let read = |mut rlp: &[u8]| {
            let mut fields = alloy_rlp::Header::decode_bytes(&mut rlp, true)?;
            B256::decode(&mut fields)?;
            u64::decode(&mut fields)
        };
        let (from_dump, rlp) = split(bytes)?;
        let version = read(rlp).map_err(BlockCodecError::Rlp)?;
        Ok(StateVersion { version, from_dump })
    }

    /// Returns the approximate size in memory, for limits.
    pub fn size_estimate(&self) -> usize {
        const BLOCK: usize = 1024;
        const TRANSACTION: usize = 1024;
        const LOG: usize = 192;
        /// A blob, its commitment and its cell proofs.
        const BLOB: usize = 131_072 + 48 + 128 * 48;
        let transactions = self.transactions.iter().map(|transaction| {
            let input = alloy::consensus::Transaction::input(&transaction.envelope);
            TRANSACTION + input.len() + transaction.sidecar_hashes().len() * BLOB
        });
        let logs = self
            .receipts
            .iter()
            .flat_map(|receipt| receipt.receipt.logs());
        let logs = logs.map(|log| LOG + log.data.data.len());
        let list = self.access_list.as_ref().map_or(0, |list| list.len());
        BLOCK + list + transactions.sum::<usize>() + logs.sum::<usize>()
    }
}

/// Returns whether a stored block is from a dump, and its RLP.
fn split(bytes: &[u8]) -> Result<(bool, &[u8]), BlockCodecError> {
    match plain_format(bytes) {
        Some(FORMAT | FORMAT_WITH_LIST | FORMAT_WITH_RANGE) => Ok((false, &bytes[1..])),
        Some(FORMAT_FROM_DUMP | FORMAT_FROM_DUMP_WITH_LIST | FORMAT_FROM_DUMP_WITH_RANGE) => {
            Ok((true, &bytes[1..]))
        }
        other => Err(BlockCodecError::Format(other)),
    }
}

/// Returns the format of a stored block without [`OF_L2`].
fn plain_format(bytes: &[u8]) -> Option<u8> {
    let format = *bytes.first()?;
    let is_l2 = (FORMAT + OF_L2..=FORMAT_FROM_DUMP_WITH_LIST + OF_L2).contains(&format);
    Some(if is_l2 { format - OF_L2 } else { format })
}

fn decode_fields(
    mut rlp: &[u8],
    from_dump: bool,
    has_list: bool,
    has_range: bool,
) -> alloy_rlp::Result<BlockRecord> {
    let mut fields = alloy_rlp::Header::decode_bytes(&mut rlp, true)?;
    let fields = &mut fields;
    let block = BlockRecord {
        hash: B256::decode(fields)?,
        version: u64::decode(fields)?,
        header: Header::decode(fields)?,
        transactions: Vec::<Arc<SignedTransaction>>::decode(fields)?,
        ommers: Vec::<Header>::decode(fields)?,
        withdrawals: Vec::<Vec<Withdrawal>>::decode(fields)?
            .pop()
            .map(Withdrawals::new),
        receipts: Vec::<ReceiptRecord>::decode(fields)?,
        access_list: has_list.then(|| Bytes::decode(fields)).transpose()?,
        range: has_range.then(|| EmptyRange::decode(fields)).transpose()?,
        from_dump,
    };
    if rlp.is_empty() && fields.is_empty() {
        Ok(block)
    } else {
        Err(alloy_rlp::Error::UnexpectedLength)
    }
}

/// Encodes an optional value as a list of none or one.
struct OptionalList<'a>(Option<&'a Withdrawals>);

impl Encodable for OptionalList<'_> {
    fn encode(&self, out: &mut dyn BufMut) {
        let payload_length = self.0.map_or(0, Encodable::length);
        alloy_rlp::Header {
            list: true,
            payload_length,
        }
        .encode(out);
        if let Some(value) = self.0 {
            value.encode(out);
        }
    }

    fn length(&self) -> usize {
        let payload_length = self.0.map_or(0, Encodable::length);
        alloy_rlp::Header {
            list: true,
            payload_length,
        }
        .length_with_payload()
    }
}

/// The fields of a stored receipt for decoding; [`ReceiptFieldsRef`] has the same ones for encoding.
#[derive(RlpDecodable)]
#[rlp(trailing)]
struct ReceiptFields {
    tx_type: u8,
    status: Eip658Value,
    cumulative_gas_used: u64,
    logs: Vec<Log>,
    gas_used: u64,
    contract_address: Bytes,
    first_log_index: u64,
    /// Postcard; see [`OF_L2`].
    l2: Option<Bytes>,
}

#[derive(RlpEncodable)]
#[rlp(trailing)]
struct ReceiptFieldsRef<'a> {
    tx_type: u8,
    status: Eip658Value,
    cumulative_gas_used: u64,
    logs: LogList<'a>,
    gas_used: u64,
    contract_address: &'a [u8],
    first_log_index: u64,
    l2: Option<Bytes>,
}

struct LogList<'a>(&'a [Log]);

impl Encodable for LogList<'_> {
    fn encode(&self, out: &mut dyn BufMut) {
        alloy_rlp::encode_list(self.0, out);
    }

    fn length(&self) -> usize {
        alloy_rlp::list_length(self.0)
    }
}

impl ReceiptRecord {
    fn fields(&self) -> ReceiptFieldsRef<'_> {
        ReceiptFieldsRef {
            tx_type: self.receipt.tx_type() as u8,
            status: self.receipt.status_or_post_state(),
            cumulative_gas_used: self.receipt.cumulative_gas_used(),
            logs: LogList(self.receipt.logs()),
            gas_used: self.gas_used,
            contract_address: self
                .contract_address
                .as_ref()
                .map_or(&[], |address| &address[..]),
            first_log_index: self.first_log_index,
            // Writing into memory cannot fail.
            l2: self
                .l2
                .as_ref()
                .map(|fields| postcard::to_vec(fields).unwrap_or_default().into()),
        }
    }
}

impl Encodable for ReceiptRecord {
    fn encode(&self, out: &mut dyn BufMut) {
        self.fields().encode(out);
    }

    fn length(&self) -> usize {
        self.fields().length()
    }
}

impl Decodable for ReceiptRecord {
    fn decode(buf: &mut &[u8]) -> alloy_rlp::Result<Self> {
        let fields = ReceiptFields::decode(buf)?;
        let tx_type = TxType::try_from(fields.tx_type)
            .map_err(|_| alloy_rlp::Error::Custom("unknown transaction type"))?;
        let contract_address = if fields.contract_address.is_empty() {
            None
        } else {
            let address = Address::try_from(&fields.contract_address[..]);
            Some(address.map_err(|_| alloy_rlp::Error::UnexpectedLength)?)
        };
        let l2 = fields
            .l2
            .map(|bytes| postcard::from_bytes(&bytes))
            .transpose();
        let l2 = l2.map_err(|_| alloy_rlp::Error::Custom("unknown fields of an L2"))?;
        let receipt = Receipt {
            status: fields.status,
            cumulative_gas_used: fields.cumulative_gas_used,
            logs: fields.logs,
        };
        Ok(Self {
            receipt: ReceiptEnvelope::from_typed(tx_type, receipt),
            gas_used: fields.gas_used,
            contract_address,
            first_log_index: fields.first_log_index,
            l2,
        })
    }
}

#[cfg(test)]
mod tests;
