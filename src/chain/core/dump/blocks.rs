//! Finds the chain among the blocks of a dump, and reads its blocks.
//!
//! Praline lists the blocks of one chain, with their hashes. anvil lists all blocks that it has, in any order and
//! without hashes. Its versions of 2024 wrote headers that no client can encode, and at first no receipts.

use super::{Dump, DumpError, DumpedBlock, MinedTransaction};
use crate::{
    ForkBase,
    block::{BlockRecord, EmptyRange, ReceiptRecord},
    transaction::{Envelope, SignedTransaction},
};
use alloy::{
    consensus::{
        Header,
        constants::EMPTY_WITHDRAWALS,
        transaction::{SignerRecoverable as _, to_eip155_value},
    },
    eips::eip2718::{Decodable2718 as _, Encodable2718 as _},
    primitives::{Address, B256, U64, keccak256},
};
use praline_types::parsed_json_bytes;
use serde::Deserialize as _;
use serde_json::{Value, value::RawValue};
use std::{
    collections::{BTreeMap, HashMap, HashSet},
    sync::Arc,
};

/// The memory of a transaction as a tree of JSON values, bytes.
const TRANSACTION_BYTES_MAX: usize = 64 << 20;

/// Mined transactions by block and index.
pub(super) type Mined<'a> = HashMap<(B256, u64), &'a MinedTransaction>;

/// The blocks of a chain by number, with their hashes.
pub(super) type Canonical<'a> = BTreeMap<u64, (B256, &'a DumpedBlock)>;

impl Dump {
    /// Returns the blocks of the dumped chain. `fork` is that of the chain that loads them.
    pub(super) fn canonical(&self, fork: Option<&ForkBase>) -> Canonical<'_> {
        let named = self
            .blocks
            .iter()
            .map(|block| Some((block.header.number, (block.hash?, block))));
        if let Some(chain) = named.collect() {
            return chain;
        }
        let by_hash = self.by_hash(fork);
        let highest = || self.blocks.iter().map(|block| block.header.number).max();
        let env = self.block.as_ref().and_then(|block| block.number);
        let best = self.best_block_number.or(env);
        let at = |number: Option<u64>| {
            by_hash
                .iter()
                .filter(|(_, block)| Some(block.header.number) == number)
                // If several branches end there, any choice is valid, but it must be deterministic.
                .max_by_key(|(hash, _)| **hash)
        };
        let mut chain = BTreeMap::new();
        let Some((hash, _)) = at(best).or_else(|| at(highest())) else {
            return chain;
        };
        let (mut hash, mut below) = (*hash, u64::MAX);
        loop {
            let named = by_hash.get(&hash).map(|block| (hash, *block));
            let found = named.or_else(|| in_or_before_range(&by_hash, hash, below));
            let Some((own, block)) = found.filter(|(_, block)| block.header.number <= below) else {
                return chain;
            };
            chain.insert(block.header.number, (own, block));
            let Some(number) = block.header.number.checked_sub(1) else {
                return chain;
            };
            (hash, below) = (block.header.parent_hash, number);
        }
    }

    /// Returns the mined transactions.
    pub(super) fn mined(&self) -> Mined<'_> {
        let all = self.transactions.iter();
        all.map(|mined| ((mined.block_hash, mined.info.transaction_index), mined))
            .collect()
    }

    /// Returns the blocks by their hashes. A header that its writer hashed differently gets the hash by which the next
    /// block or a receipt names it.
    fn by_hash(&self, fork: Option<&ForkBase>) -> HashMap<B256, &DumpedBlock> {
        let of_receipts = self.transactions.iter();
        let of_receipts =
            of_receipts.filter_map(|mined| Some((mined.block_number?, mined.block_hash)));
        let headers = self.blocks.iter().map(|block| &block.header);
        let of_children =
            headers.filter_map(|header| Some((header.number.checked_sub(1)?, header.parent_hash)));
        let names: Vec<(u64, B256)> = of_receipts.chain(of_children).collect();
        let named: HashSet<B256> = names.iter().map(|(_, hash)| *hash).collect();
        let names: HashMap<u64, B256> = names.into_iter().collect();
        let mut by_hash = HashMap::new();
        for block in &self.blocks {
            let header = completed(&block.header);
            let computed = header.hash_slow();
            if let Some(fork) = fork.filter(|fork| fork.header == block.header) {
                by_hash.insert(fork.hash, block);
            } else if named.contains(&computed) || header == block.header {
                by_hash.insert(computed, block);
            } else {
                let name = names.get(&header.number).copied();
                by_hash.entry(name.unwrap_or(computed)).or_insert(block);
            }
        }
        by_hash
    }
}

/// Returns the newest block up to `number`, if `hash` is that of this block in a range of empty blocks. anvil writes
/// the last block of a range again, but neither its hash nor the other blocks.
fn in_or_before_range<'a>(
    by_hash: &HashMap<B256, &'a DumpedBlock>,
    hash: B256,
    number: u64,
) -> Option<(B256, &'a DumpedBlock)> {
    if EmptyRange::number_of(&hash) != number {
        return None;
    }
    let candidates = by_hash.iter().map(|(own, block)| (*own, *block));
    let (own, block) = candidates
        .filter(|(_, block)| block.header.number <= number)
        .max_by_key(|(own, block)| (block.header.number, *own))?;
    Some((
        if block.header.number == number {
            hash
        } else {
            own
        },
        block,
    ))
}

/// Fills the fields that a header lacks before later ones, because RLP has no gaps.
fn completed(header: &Header) -> Header {
    fn fill<T>(field: &mut Option<T>, is_needed: bool, value: T) -> bool {
        if is_needed {
            field.get_or_insert(value);
        }
        field.is_some()
    }
    let mut header = header.clone();
    let mut has_later = header.requests_hash.is_some();
    has_later = fill(&mut header.parent_beacon_block_root, has_later, B256::ZERO);
    has_later = fill(&mut header.excess_blob_gas, has_later, 0);
    has_later = fill(&mut header.blob_gas_used, has_later, 0);
    has_later = fill(&mut header.withdrawals_root, has_later, EMPTY_WITHDRAWALS);
    fill(&mut header.base_fee_per_gas, has_later, 0);
    header
}

/// Reads a block. Adds to `aliases` the hashes that identify its transactions in the dump but are not the hashes of
/// their bytes, as anvil's for impersonated accounts.
pub(super) fn record(
    (hash, block): (B256, &DumpedBlock),
    mined: &Mined<'_>,
    aliases: &mut Vec<(B256, B256)>,
) -> Result<BlockRecord, DumpError> {
    let header = completed(&block.header);
    let number = header.number;
    let has_receipts = mined.contains_key(&(hash, 0));
    let (mut transactions, mut receipts) = (Vec::new(), Vec::new());
    let mut first_log_index = 0;
    for (index, json) in (0..).zip(&block.transactions) {
        let mined = mined.get(&(hash, index));
        if mined.is_some() != has_receipts {
            return Err(DumpError::Malformed(format!(
                "only some transactions of block {number} have a receipt"
            )));
        }
        let mut transaction = transaction(json, mined.map(|mined| mined.info.from), number)?;
        let deposit_nonce = mined.and_then(|mined| mined.receipt.deposit_nonce);
        if let Some((deposit, nonce)) = transaction.deposit().zip(deposit_nonce) {
            transaction = SignedTransaction::of_deposit(&deposit, nonce);
        }
        let own = *transaction.hash();
        transactions.push(Arc::new(transaction));
        let Some(mined) = mined else { continue };
        let alias = mined.info.transaction_hash.filter(|alias| *alias != own);
        aliases.extend(alias.map(|alias| (alias, own)));
        receipts.push(ReceiptRecord {
            receipt: mined.receipt.envelope.clone(),
            gas_used: mined.info.gas_used,
            contract_address: mined.info.contract_address,
            first_log_index,
            l2: mined.l2.clone(),
        });
        first_log_index += mined.receipt.envelope.logs().len() as u64;
    }
    let withdrawals = block.withdrawals.clone().unwrap_or_default();
    let access_list = block.access_list.clone();
    if access_list
        .as_ref()
        .is_some_and(|list| Some(keccak256(list)) != header.block_access_list_hash)
    {
        return Err(DumpError::Malformed(format!(
            "the access list of block {number} is not the one of its header"
        )));
    }
    Ok(BlockRecord {
        transactions,
        ommers: block.ommers.clone(),
        withdrawals: header.withdrawals_root.map(|_| withdrawals),
        receipts,
        access_list,
        range: block.range,
        ..BlockRecord::without_transactions(header, hash, 0)
    })
}

/// Parses a transaction of a block. The forms are `{transaction, impersonated_sender}`, and in older dumps `{"EIP1559":
/// {…}}` or the transaction itself. The hash is computed from the bytes and not taken from the dump.
pub(super) fn transaction(
    json: &RawValue,
    sender: Option<Address>,
    number: u64,
) -> Result<SignedTransaction, DumpError> {
    let malformed = |problem: String| {
        DumpError::Malformed(format!("a transaction of block {number}: {problem}"))
    };
    if parsed_json_bytes(json.get().as_bytes()) > TRANSACTION_BYTES_MAX {
        return Err(malformed("it has too many values".to_owned()));
    }
    let mut json: Value =
        serde_json::from_str(json.get()).map_err(|error| malformed(error.to_string()))?;
    let impersonated = json.get("impersonated_sender");
    let impersonated = impersonated.and_then(|sender| Address::deserialize(sender).ok());
    let mut inner = match json.get_mut("transaction") {
        Some(inner) => inner.take(),
        None => json,
    };
    let old_names = [
        ("Legacy", "0x0"),
        ("EIP2930", "0x1"),
        ("EIP1559", "0x2"),
        ("EIP4844", "0x3"),
        ("EIP7702", "0x4"),
        ("Deposit", "0x7e"),
    ];
    for (name, tx_type) in old_names {
        if let Some(fields) = inner.get_mut(name) {
            inner = fields.take();
            let fields = inner.as_object_mut();
            let fields = fields.ok_or_else(|| malformed(format!("`{name}` is not an object")))?;
            fields.insert("type".to_owned(), tx_type.into());
        }
    }
    if inner["type"] == "0x7e" {
        let deposit =
            serde_json::from_value(inner).map_err(|error| malformed(error.to_string()))?;
        return Ok(SignedTransaction::of_deposit(&deposit, 0));
    }
    if inner["type"] == "0x0" && (inner["v"] == "0x0" || inner["v"] == "0x1") {
        // Up to 1.5, anvil writes a legacy transaction's parity in place of its `v` (EIP-155).
        let chain_id = U64::deserialize(&inner["chainId"]).ok().map(|id| id.to());
        inner["v"] = format!("{:#x}", to_eip155_value(inner["v"] == "0x1", chain_id)).into();
    }
    let envelope: Envelope =
        serde_json::from_value(inner).map_err(|error| malformed(error.to_string()))?;
    let bytes = envelope.encoded_2718();
    let envelope =
        Envelope::decode_2718(&mut &bytes[..]).map_err(|error| malformed(error.to_string()))?;
    // The envelope caches its hash: compute it before the value is shared.
    let _ = envelope.hash();
    // The oldest dumps name no sender, and their impersonated transactions have no signature either.
    let sender = sender.or(impersonated);
    let sender = sender.or_else(|| envelope.recover_signer().ok());
    let transaction = SignedTransaction {
        envelope,
        sender: sender.unwrap_or_default(),
        sidecar: None,
    };
    Ok(transaction.with_own_hash())
}
