//! Writes a chain as a stream of JSON. Memory holds one account or block at a time, and for historical states the parts
//! that they do not share.

use super::{
    DumpError, Extension, FORMAT, bytecode,
    marks::{Listing, Origin},
};
use crate::{
    Chain, ForkRecord,
    archive::{Archive, Order},
    block::BlockRecord,
    cancel::CancelFlag,
    facts::FACTS_BYTES_MAX,
    history::blocks,
    state::{AccountInfo, State, StateRead as _},
    transaction::SignedTransaction,
};
use alloy::{
    consensus::Transaction as _,
    primitives::{Address, B256, KECCAK256_EMPTY, U256, hex, keccak256},
};
use serde_json::{Value, json};
use std::{
    collections::VecDeque,
    io::{ErrorKind, Write},
};

/// The number of block hashes in a historical state, for BLOCKHASH.
const HASHES: usize = 256;

/// The content of a dump beside the chain.
#[derive(Clone, Copy, Debug, Default)]
pub struct Options {
    /// Whether the state after each older block is included.
    pub historical_states: bool,
    /// A digest of the fork flags of this run. A start with the same flags continues the dumped chain, also if
    /// `anvil_reset` has made it another fork, or none.
    pub fork_flags: Option<B256>,
}

/// Writes the chain with its blocks from `archive`. With `historical_states`, the state after each older block is
/// included; `cancel` stops the search for these states, during which nothing is written.
pub fn write(
    chain: &Chain,
    archive: &Archive,
    historical_states: bool,
    cancel: &CancelFlag,
    out: &mut dyn Write,
) -> Result<(), DumpError> {
    let options = Options {
        historical_states,
        fork_flags: None,
    };
    write_with(chain, archive, options, cancel, out)
}

/// Does the same with all options.
pub fn write_with(
    chain: &Chain,
    archive: &Archive,
    options: Options,
    cancel: &CancelFlag,
    out: &mut dyn Write,
) -> Result<(), DumpError> {
    let (head, origin) = (chain.head(), Origin::of(chain));
    let listing = Listing::new(chain.state(), &origin);
    out.write_all(b"{\"block\":")?;
    serde_json::to_writer(&mut *out, &environment(chain))?;
    out.write_all(b",\"accounts\":{")?;
    accounts(&listing, out)?;
    write!(out, "}},\"best_block_number\":{}", head.header.number)?;
    if let Some(timestamp) = chain.earliest_next_timestamp() {
        write!(out, ",\"earliest_next_timestamp\":{timestamp}")?;
    }
    out.write_all(b",\"blocks\":[")?;
    each_block(chain, archive, out, |block, list, out| {
        list.next(out)?;
        Ok(serde_json::to_writer(out, &block_json(block))?)
    })?;
    out.write_all(b"],\"transactions\":[")?;
    each_block(chain, archive, out, |block, list, out| {
        for index in 0..block.receipts.len() {
            list.next(out)?;
            serde_json::to_writer(&mut *out, &mined_json(block, index))?;
        }
        Ok(())
    })?;
    out.write_all(b"],\"historical_states\":")?;
    if options.historical_states {
        out.write_all(b"[")?;
        states(chain, &origin, archive, cancel, out)?;
        out.write_all(b"]")?;
    } else {
        out.write_all(b"null")?;
    }
    out.write_all(b",\"praline\":")?;
    let extension = Extension {
        format: FORMAT,
        marks: listing.marks,
        fork: fork_record(chain),
        fork_flags: options.fork_flags,
    };
    serde_json::to_writer(&mut *out, &extension)?;
    Ok(out.write_all(b"}")?)
}

/// Returns the chain's fork with its facts in a fixed order.
fn fork_record(chain: &Chain) -> Option<ForkRecord> {
    let base = (*chain.fork()?.base).clone();
    let later = chain.state().later_facts(base.hash);
    let mut added = later.split(FACTS_BYTES_MAX / 2);
    added.retain(|facts| !facts.is_empty());
    Some(ForkRecord { base, added })
}

/// Writes commas between elements.
struct Separator(bool);

impl Separator {
    fn next(&mut self, out: &mut dyn Write) -> Result<(), DumpError> {
        if std::mem::replace(&mut self.0, true) {
            out.write_all(b",")?;
        }
        Ok(())
    }
}

/// Returns revm's `BlockEnv` of the newest block, with the settings for the next one.
fn environment(chain: &Chain) -> Value {
    let header = &chain.head().header;
    let settings = chain.settings();
    let blobs = header.excess_blob_gas.map(|excess| {
        let price = chain.spec().rules(header).blobs;
        let price = price.map_or(1, |params| params.calc_blob_fee(excess));
        // The format has a JSON number here. Prices above its range cannot be paid anyway.
        json!({"excess_blob_gas": excess, "blob_gasprice": u64::try_from(price).unwrap_or(u64::MAX)})
    });
    json!({
        "number": format!("{:#x}", header.number),
        "beneficiary": address(settings.coinbase),
        "timestamp": format!("{:#x}", header.timestamp),
        "gas_limit": settings.block_gas_limit,
        "basefee": header.base_fee_per_gas.unwrap_or_default(),
        "difficulty": header.difficulty,
        "prevrandao": header.mix_hash,
        "blob_excess_gas_and_price": blobs,
        "slot_num": header.slot_number.unwrap_or_default(),
    })
}

fn address(address: Address) -> String {
    hex::encode_prefixed(address)
}

/// Returns an account's code from a state in memory, where this read cannot fail.
fn code_of(state: &State, info: &AccountInfo) -> alloy::primitives::Bytes {
    if info.code_hash == KECCAK256_EMPTY {
        return alloy::primitives::Bytes::new();
    }
    state
        .code(info.code_hash)
        .map(|code| code.original_bytes())
        .unwrap_or_default()
}

fn accounts(listing: &Listing<'_>, out: &mut dyn Write) -> Result<(), DumpError> {
    let mut list = Separator(false);
    for &(owner, info) in &listing.accounts {
        list.next(out)?;
        write!(
            out,
            "\"{}\":{{\"nonce\":{},\"balance\":\"{:#x}\",\"code\":\"{}\",\"storage\":{{",
            address(owner),
            info.nonce,
            info.balance,
            hex::encode_prefixed(code_of(listing.state, &info)),
        )?;
        let mut slots = Separator(false);
        for (slot, value) in listing.storage(owner) {
            slots.next(out)?;
            write!(out, "\"{}\":\"{}\"", B256::from(slot), B256::from(value))?;
        }
        out.write_all(b"}}")?;
    }
    Ok(())
}

/// Passes the blocks of the chain to `visit`, first to last. Fails if the chain was reverted meanwhile.
fn each_block(
    chain: &Chain,
    archive: &Archive,
    out: &mut dyn Write,
    mut visit: impl FnMut(&BlockRecord, &mut Separator, &mut dyn Write) -> Result<(), DumpError>,
) -> Result<(), DumpError> {
    let mut list = Separator(false);
    let mut before: Option<B256> = None;
    let all = chain.spec().genesis.number..=chain.head().header.number;
    for block in blocks(archive, all, Order::Ascending) {
        let block = block?;
        // A block from a dump may follow any other one.
        if !block.from_dump && before.is_some_and(|hash| hash != block.header.parent_hash) {
            return Err(DumpError::Changed);
        }
        before = Some(block.hash);
        visit(&block, &mut list, out)?;
    }
    if before != Some(chain.head().hash) {
        return Err(DumpError::Changed);
    }
    Ok(())
}

fn block_json(block: &BlockRecord) -> Value {
    let transactions: Vec<Value> = block
        .transactions
        .iter()
        .map(|transaction| {
            json!({
                "transaction": &transaction.envelope,
                "impersonated_sender": impersonated(transaction).then(|| address(transaction.sender)),
            })
        })
        .collect();
    let withdrawals = block.withdrawals.as_ref().filter(|list| !list.is_empty());
    let mut object = json!({
        "header": &block.header,
        "hash": block.hash,
        "transactions": transactions,
        "ommers": &block.ommers,
        "withdrawals": withdrawals,
    });
    if let Some(list) = &block.access_list {
        object["access_list"] = json!(list);
    }
    object
}

/// Returns whether the sender was impersonated. The signature's `r` then contains the sender.
fn impersonated(transaction: &SignedTransaction) -> bool {
    let signature = transaction.envelope.signature();
    let unsigned = signature.s() == U256::from(1) || signature.s().is_zero();
    unsigned && signature.r() <= U256::from_be_slice(transaction.sender.as_slice())
}

/// Returns anvil's hash of a transaction. For an impersonated account, anvil also hashes the sender, because equal
/// transactions of two senders have the same bytes there.
pub(super) fn anvil_hash(transaction: &SignedTransaction) -> B256 {
    if !impersonated(transaction) {
        return *transaction.hash();
    }
    let mut bytes = alloy_rlp::encode(&transaction.envelope);
    bytes.extend_from_slice(transaction.sender.as_slice());
    keccak256(bytes)
}

fn mined_json(block: &BlockRecord, index: usize) -> Value {
    let (Some(transaction), Some(record)) =
        (block.transactions.get(index), block.receipts.get(index))
    else {
        return Value::Null;
    };
    let is_success = record.receipt.status();
    let to = transaction.envelope.to();
    let mut mined = json!({
        "info": {
            "transaction_hash": anvil_hash(transaction),
            "transaction_index": index,
            "from": address(transaction.sender),
            "to": to.map(address),
            "contract_address": record.contract_address.map(address),
            "traces": [],
            "exit": if is_success { "Stop" } else { "Revert" },
            "out": Value::Null,
            "nonce": transaction.nonce(),
            "gas_used": record.gas_used,
        },
        "receipt": &record.receipt,
        "block_hash": block.hash,
        "block_number": block.header.number,
    });
    if let Some(fields) = &record.l2 {
        mined["l2"] = json!(fields);
    }
    mined
}

/// Writes the states after all blocks but the newest, each with the cheats before the next block, as anvil does. The
/// states are computed from the newest to the oldest, because a step back costs only its changes, and are written in
/// the opposite order.
fn states(
    chain: &Chain,
    origin: &Origin,
    archive: &Archive,
    cancel: &CancelFlag,
    out: &mut dyn Write,
) -> Result<(), DumpError> {
    let mut found: VecDeque<(u64, B256, State)> = VecDeque::new();
    let (mut state, mut version) = (chain.state().clone(), chain.version());
    let first = chain.spec().genesis.number;
    let head = chain.head().header.number;
    for block in blocks(archive, first..=head, Order::Descending) {
        if cancel.is_cancelled() {
            return Err(DumpError::Write(ErrorKind::Interrupted.into()));
        }
        let block = block?;
        if block.header.number == head {
            continue;
        }
        let last = archive.last_version(&block)?;
        if !block.has_state() || last > version {
            continue;
        }
        state = archive.rewind_unchecked(&state, version, last)?;
        version = last;
        found.push_front((block.header.number, block.hash, state.clone()));
    }
    // This read fails if the chain was reverted meanwhile.
    archive.rewind(chain.state(), chain.version(), chain.version())?;
    let mut hashes: VecDeque<(u64, B256)> = VecDeque::new();
    let mut list = Separator(false);
    while let Some((number, hash, mut state)) = found.pop_front() {
        hashes.push_back((number, hash));
        if hashes.len() > HASHES {
            hashes.pop_front();
        }
        list.next(out)?;
        // With all facts, a state does not show when they were read.
        state.settle();
        one_state(hash, &Listing::new(&state, origin), &hashes, out)?;
    }
    Ok(())
}

fn one_state(
    block_hash: B256,
    listing: &Listing<'_>,
    hashes: &VecDeque<(u64, B256)>,
    out: &mut dyn Write,
) -> Result<(), DumpError> {
    write!(out, "[\"{block_hash}\",{{\"accounts\":{{")?;
    let mut list = Separator(false);
    for (owner, info) in &listing.accounts {
        list.next(out)?;
        write!(
            out,
            "\"{}\":{{\"balance\":\"{:#x}\",\"nonce\":{},\"code_hash\":\"{}\",\"code\":",
            address(*owner),
            info.balance,
            info.nonce,
            info.code_hash
        )?;
        serde_json::to_writer(&mut *out, &bytecode::to_json(&code_of(listing.state, info)))?;
        out.write_all(b"}")?;
    }
    out.write_all(b"},\"storage\":{")?;
    let mut list = Separator(false);
    for (owner, _) in &listing.accounts {
        list.next(out)?;
        write!(out, "\"{}\":{{", address(*owner))?;
        let mut slots = Separator(false);
        for (slot, value) in listing.storage(*owner) {
            slots.next(out)?;
            write!(out, "\"{slot:#x}\":\"{value:#x}\"")?;
        }
        out.write_all(b"}")?;
    }
    out.write_all(b"},\"block_hashes\":{")?;
    let mut list = Separator(false);
    for (number, hash) in hashes {
        list.next(out)?;
        write!(out, "\"{number:#x}\":\"{hash}\"")?;
    }
    out.write_all(b"},\"marks\":")?;
    serde_json::to_writer(&mut *out, &listing.marks)?;
    out.write_all(b"}]")?;
    Ok(())
}
