//! Finds the chain among the blocks of a dump, and reads its blocks.
//!
//! Praline lists the blocks of one chain, with their hashes. anvil lists all blocks that it has, in any order and
//! without hashes. Its versions of 2024 wrote headers that no client can encode, and at first no receipts.

use super::{
    Dump, DumpError,
    mined::{MinedOutline, MinedRecord},
    quoting::{excerpt, reserve_parse},
    recorded::Encoder,
    spool::Place,
};
use crate::{
    ForkBase,
    block::{BlockRecord, EmptyRange},
    transaction::{Envelope, SignedTransaction},
};
use alloy::{
    consensus::{
        Header,
        constants::EMPTY_WITHDRAWALS,
        transaction::{SignerRecoverable as _, to_eip155_value},
    },
    eips::{
        eip2718::{Decodable2718 as _, Encodable2718 as _},
        eip4895::Withdrawals,
    },
    primitives::{Address, B256, Bytes, U64, keccak256},
};
use praline_types::parsed_json_bytes;
use serde::Deserialize;
use serde_json::{Value, value::RawValue};
use std::{
    collections::{BTreeMap, HashMap, HashSet},
    sync::Arc,
};

/// The memory of a transaction as a tree of JSON values, bytes.
const TRANSACTION_BYTES_MAX: usize = 64 << 20;

/// Mined transactions by block and index.
pub(super) type Mined<'a> = HashMap<(B256, u64), &'a MinedOutline>;

/// The blocks of a chain by number, with their hashes.
pub(super) type Canonical<'a> = BTreeMap<u64, (B256, &'a BlockOutline)>;

/// An element of `blocks`.
#[derive(Deserialize)]
pub(super) struct DumpedBlock {
    header: Header,
    #[serde(default)]
    hash: Option<B256>,
    /// Parsed one by one: a tree of JSON values takes many times its text.
    #[serde(default)]
    transactions: Vec<Box<RawValue>>,
    #[serde(default)]
    ommers: Vec<Header>,
    #[serde(default)]
    withdrawals: Option<Withdrawals>,
    /// The RLP of the access list (EIP-7928), which only Praline writes.
    #[serde(default)]
    access_list: Option<Bytes>,
    #[serde(default)]
    range: Option<EmptyRange>,
}

/// What stays in memory of a block.
#[derive(Debug)]
pub(super) struct BlockOutline {
    pub(super) number: u64,
    pub(super) parent_hash: B256,
    /// The hash that the dump states.
    stated_hash: Option<B256>,
    /// The hash of its [completed] header.
    computed_hash: B256,
    /// Whether the header needs no completion.
    is_complete: bool,
    /// The number of transactions in the dump.
    pub(super) transactions: usize,
    /// Whether the header says that it has any.
    pub(super) had_transactions: bool,
    pub(super) ends_range: bool,
    /// Its JSON.
    pub(super) text: Place,
}

impl DumpedBlock {
    pub(super) fn outline(&self, text: Place) -> BlockOutline {
        let header = completed(&self.header);
        BlockOutline {
            number: header.number,
            parent_hash: header.parent_hash,
            stated_hash: self.hash,
            computed_hash: header.hash_slow(),
            is_complete: header == self.header,
            transactions: self.transactions.len(),
            had_transactions: !header.transaction_root_is_empty(),
            ends_range: self.range.is_some(),
            text,
        }
    }
}

impl Dump {
    fn block_of(&self, outline: &BlockOutline) -> Result<DumpedBlock, DumpError> {
        Ok(serde_json::from_slice(&self.spool.bytes(outline.text)?)?)
    }

    /// Returns the header of a block, unless the spool fails, which the load then reports.
    pub(super) fn header_of(&self, outline: &BlockOutline) -> Option<Header> {
        Some(self.block_of(outline).ok()?.header)
    }

    /// Returns the blocks of the dumped chain. `fork` is that of the chain that loads them.
    pub(super) fn canonical(&self, fork: Option<&ForkBase>) -> Canonical<'_> {
        let named = self
            .blocks
            .iter()
            .map(|block| Some((block.number, (block.stated_hash?, block))));
        if let Some(chain) = named.collect() {
            return chain;
        }
        let by_hash = self.by_hash(fork);
        let highest = || self.blocks.iter().map(|block| block.number).max();
        let env = self.block.as_ref().and_then(|block| block.number);
        let best = self.best_block_number.or(env);
        let at = |number: Option<u64>| {
            by_hash
                .iter()
                .filter(|(_, block)| Some(block.number) == number)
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
            let Some((own, block)) = found.filter(|(_, block)| block.number <= below) else {
                return chain;
            };
            chain.insert(block.number, (own, block));
            let Some(number) = block.number.checked_sub(1) else {
                return chain;
            };
            (hash, below) = (block.parent_hash, number);
        }
    }

    /// Returns the mined transactions.
    pub(super) fn mined(&self) -> Mined<'_> {
        let all = self.transactions.iter();
        all.map(|mined| ((mined.block_hash, mined.index), mined))
            .collect()
    }

    /// Returns the blocks by their hashes. A header that its writer hashed differently gets the hash by which the next
    /// block or a receipt names it.
    fn by_hash(&self, fork: Option<&ForkBase>) -> HashMap<B256, &BlockOutline> {
        let of_receipts = self.transactions.iter();
        let of_receipts =
            of_receipts.filter_map(|mined| Some((mined.block_number?, mined.block_hash)));
        let blocks = self.blocks.iter();
        let of_children =
            blocks.filter_map(|block| Some((block.number.checked_sub(1)?, block.parent_hash)));
        let names: Vec<(u64, B256)> = of_receipts.chain(of_children).collect();
        let named: HashSet<B256> = names.iter().map(|(_, hash)| *hash).collect();
        let names: HashMap<u64, B256> = names.into_iter().collect();
        let fork = fork.map(|fork| (completed(&fork.header).hash_slow(), fork.hash));
        let mut by_hash = HashMap::new();
        for block in &self.blocks {
            let computed = block.computed_hash;
            if let Some((_, hash)) = fork.filter(|(of_fork, _)| *of_fork == computed) {
                by_hash.insert(hash, block);
            } else if named.contains(&computed) || block.is_complete {
                by_hash.insert(computed, block);
            } else {
                let name = names.get(&block.number).copied();
                by_hash.entry(name.unwrap_or(computed)).or_insert(block);
            }
        }
        by_hash
    }
}

/// Returns the newest block up to `number`, if `hash` is that of this block in a range of empty blocks. anvil writes
/// the last block of a range again, but neither its hash nor the other blocks.
fn in_or_before_range<'a>(
    by_hash: &HashMap<B256, &'a BlockOutline>,
    hash: B256,
    number: u64,
) -> Option<(B256, &'a BlockOutline)> {
    if EmptyRange::number_of(&hash) != number {
        return None;
    }
    let candidates = by_hash.iter().map(|(own, block)| (*own, *block));
    let (own, block) = candidates
        .filter(|(_, block)| block.number <= number)
        .max_by_key(|(own, block)| (block.number, *own))?;
    Some((if block.number == number { hash } else { own }, block))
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

impl Dump {
    /// Reads a block, and its traces if it has any. Adds to `aliases` the hashes that identify its
    /// transactions in the dump but are not the hashes of their bytes, as anvil's for impersonated
    /// accounts.
    pub(super) fn record(
        &self,
        (hash, outline): (B256, &BlockOutline),
        mined: &Mined<'_>,
        aliases: &mut Vec<(B256, B256)>,
    ) -> Result<(BlockRecord, Option<Bytes>), DumpError> {
        let block = self.block_of(outline)?;
        let header = completed(&block.header);
        let number = header.number;
        let has_receipts = mined.contains_key(&(hash, 0));
        let mut transactions = Vec::new();
        let mut receipts = Vec::new();
        let mut traces = Encoder::default();
        let mut first_log_index = 0;
        for (index, json) in (0..).zip(&block.transactions) {
            let mined = mined.get(&(hash, index));
            if mined.is_some() != has_receipts {
                return Err(DumpError::Malformed(format!(
                    "only some transactions of block {number} have a receipt"
                )));
            }
            let mined = mined.map(|mined| self.spool.get::<MinedRecord>(mined.record));
            let mined = mined.transpose()?;
            let mined = mined.as_ref();
            let mut transaction = transaction(json, mined.map(|mined| mined.from), number)?;
            let deposit_nonce = mined.and_then(|mined| mined.deposit_nonce);
            if let Some((deposit, nonce)) = transaction.deposit().zip(deposit_nonce) {
                transaction = SignedTransaction::of_deposit(&deposit, nonce);
            }
            let own = *transaction.hash();
            transactions.push(Arc::new(transaction));

            let Some(mined) = mined else { continue };
            let alias = mined.hash.filter(|alias| *alias != own);
            aliases.extend(alias.map(|alias| (alias, own)));
            traces.push(mined.trace.as_ref());
            let receipt = mined.receipt(first_log_index)?;
            first_log_index += receipt.receipt.logs().len() as u64;
            receipts.push(receipt);
        }

        if let Some(list) = &block.access_list
            && Some(keccak256(list)) != header.block_access_list_hash
        {
            return Err(DumpError::Malformed(format!(
                "the access list of block {number} is not the one of its header"
            )));
        }
        let withdrawals = block.withdrawals.unwrap_or_default();
        let record = BlockRecord {
            transactions,
            ommers: block.ommers,
            withdrawals: header.withdrawals_root.map(|_| withdrawals),
            receipts,
            access_list: block.access_list,
            range: block.range,
            ..BlockRecord::without_transactions(header, hash, 0)
        };
        Ok((record, (!traces.is_empty()).then(|| traces.finish(hash))))
    }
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
    let _memory = reserve_parse(json.get().as_bytes())?;
    let mut json: Value =
        serde_json::from_str(json.get()).map_err(|error| malformed(excerpt(&error)))?;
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
        let deposit = serde_json::from_value(inner).map_err(|error| malformed(excerpt(&error)))?;
        return Ok(SignedTransaction::of_deposit(&deposit, 0));
    }
    if inner["type"] == "0x0" && (inner["v"] == "0x0" || inner["v"] == "0x1") {
        // Up to 1.5, anvil writes a legacy transaction's parity in place of its `v` (EIP-155).
        let chain_id = U64::deserialize(&inner["chainId"]).ok().map(|id| id.to());
        inner["v"] = format!("{:#x}", to_eip155_value(inner["v"] == "0x1", chain_id)).into();
    }
    let envelope: Envelope =
        serde_json::from_value(inner).map_err(|error| malformed(excerpt(&error)))?;
    let bytes = envelope.encoded_2718();
    let envelope =
        Envelope::decode_2718(&mut &bytes[..]).map_err(|error| malformed(excerpt(&error)))?;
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
