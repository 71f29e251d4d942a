//! Writes a chain as a stream of JSON. Memory holds one account or block at a time, and for historical states the parts
//! that they do not share.

use super::{
    DumpError, Extension, FORMAT, FORMAT_WITH_HASHES, FORMAT_WITH_L2_DETAILS, FORMAT_WITH_RANGES,
    bytecode,
    json::{Out, Separator, data, field, quantity, quoted},
    marks::{Listing, Origin},
    records::{Block, Mined},
    warnings::rules,
};
use crate::{
    Chain, ForkRecord,
    archive::{Archive, Order, StoreError},
    block::BlockRecord,
    cancel::CancelFlag,
    dump::recorded::{Trace, loaded},
    facts::FACTS_BYTES_MAX,
    history::blocks,
    state::{AccountInfo, State, StateRead as _},
};
use alloy::primitives::{Address, B256, KECCAK256_EMPTY, hex};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::{
    collections::VecDeque,
    io::{BufWriter, ErrorKind, IntoInnerError, Write},
};

/// The number of block hashes in a historical state, for BLOCKHASH.
const HASHES: usize = 256;

/// The size of the pieces that the output gets. A compressor takes as long for a few bytes as for hundreds.
const BUFFER_BYTES: usize = 64 << 10;

/// The content of a dump beside the chain.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Options {
    /// Whether the state after each older block is included.
    pub historical_states: bool,
    /// A digest of the fork flags of this run. A start with the same flags continues the dumped chain, also if
    /// `anvil_reset` has made it another fork, or none.
    pub fork_flags: Option<B256>,
    /// A digest of this run's fork URL, with which a later start need not ask for the provider's
    /// network. It is too short to confirm a guess of the URL's secret.
    pub fork_provider: Option<u16>,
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
        ..Options::default()
    };
    write_with(chain, archive, options, cancel, out)
}

/// Does the same with all options. Of call traces, it writes only those that a dump has brought.
pub fn write_with(
    chain: &Chain,
    archive: &Archive,
    options: Options,
    cancel: &CancelFlag,
    out: &mut dyn Write,
) -> Result<(), DumpError> {
    // The blocks are read more than once, and pruning must not come between.
    let archive = &archive.pinned()?;
    let traces = |block: &BlockRecord| loaded(archive, block);
    write_buffered((chain, archive, &traces), options, cancel, out)
}

/// A chain, its archive, and a function that returns the trace of each transaction of a block.
type Source<'a> = (
    &'a Chain,
    &'a Archive,
    &'a dyn Fn(&BlockRecord) -> Result<Vec<Option<Trace>>, StoreError>,
);

/// Writes a chain with the traces that its source gives.
pub fn write_buffered(
    source: Source<'_>,
    options: Options,
    cancel: &CancelFlag,
    out: &mut dyn Write,
) -> Result<(), DumpError> {
    let mut buffered = BufWriter::with_capacity(BUFFER_BYTES, out);
    write_all(source, options, cancel, &mut buffered).map_err(|error| match error {
        DumpError::Json(error) if error.is_io() => DumpError::Write(error.into()),
        other => other,
    })?;
    let written = buffered.into_inner().map(|_| ());
    Ok(written.map_err(IntoInnerError::into_error)?)
}

fn write_all(
    (chain, archive, traces): Source<'_>,
    options: Options,
    cancel: &CancelFlag,
    out: &mut Out<'_>,
) -> Result<(), DumpError> {
    let (head, origin) = (chain.head(), Origin::of(chain));
    let mut listing = Listing::new(chain.state(), &origin);
    if chain.spec().local.habits.dumps_cleared_slots && chain.fork().is_none() {
        let (oldest, newest) = (archive.horizon().version, chain.version());
        listing.add_cleared(archive.changed_between(newest, oldest, newest)?.storage);
    }
    out.write_all(b"{\"block\":")?;
    serde_json::to_writer(&mut *out, &environment(chain))?;
    out.write_all(b",\"accounts\":{")?;
    accounts(&listing, out)?;
    write!(out, "}},\"best_block_number\":{}", head.header.number)?;
    if let Some(timestamp) = chain.earliest_next_timestamp() {
        write!(out, ",\"earliest_next_timestamp\":{timestamp}")?;
    }
    out.write_all(b",\"blocks\":[")?;
    let mut format = FORMAT;
    each_block(chain, archive, out, |block, list, out| {
        if block.range.is_some() {
            format = FORMAT_WITH_RANGES;
        }
        list.next(out)?;
        Ok(serde_json::to_writer(out, &Block::of(block))?)
    })?;
    out.write_all(b"],\"transactions\":[")?;
    each_block(chain, archive, out, |block, list, out| {
        for mined in Mined::all_of(block, traces(block)?) {
            list.next(out)?;
            mined.write(out)?;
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
    if chain.fork().is_some_and(|fork| fork.base.has_l2_details()) {
        format = FORMAT_WITH_L2_DETAILS;
    }
    let horizon = archive.horizon();
    if !horizon.hashes.is_empty() {
        format = FORMAT_WITH_HASHES;
    }
    let extension = Extension {
        format,
        marks: listing.marks,
        fork: fork_record(chain),
        fork_flags: options.fork_flags,
        fork_provider: options.fork_provider,
        clock_offset: chain.offset_if_set_back(),
        rules: rules(chain, &head.header),
        first_block: Some(horizon.first_block())
            .filter(|first| *first > chain.spec().genesis.number),
        earlier_hashes: horizon
            .hashes
            .as_chunks::<{ B256::len_bytes() }>()
            .0
            .iter()
            .map(B256::from)
            .collect(),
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
        .map_or_default(|code| code.original_bytes())
}

fn accounts(listing: &Listing<'_>, out: &mut Out<'_>) -> Result<(), DumpError> {
    let mut list = Separator::default();
    for &(owner, info) in &listing.accounts {
        list.next(out)?;
        quoted("", &owner.0.0, out)?;
        field(r#":{"nonce":"#, &info.nonce, out)?;
        quantity(r#","balance":"#, info.balance, out)?;
        data(r#","code":"#, &code_of(listing.state, &info), out)?;
        out.write_all(br#","storage":{"#)?;
        let mut slots = Separator::default();
        for (slot, value) in listing.storage(owner) {
            slots.next(out)?;
            quoted("", &slot.to_be_bytes::<32>(), out)?;
            quoted(":", &value.to_be_bytes::<32>(), out)?;
        }
        out.write_all(b"}}")?;
    }
    Ok(())
}

/// Passes the blocks of the chain to `visit`, first to last. Fails if the chain was reverted meanwhile.
fn each_block(
    chain: &Chain,
    archive: &Archive,
    out: &mut Out<'_>,
    mut visit: impl FnMut(&BlockRecord, &mut Separator, &mut Out<'_>) -> Result<(), DumpError>,
) -> Result<(), DumpError> {
    let mut list = Separator::default();
    let mut before: Option<B256> = None;
    let first = archive.horizon().first_block();
    let all = first.max(chain.spec().genesis.number)..=chain.head().header.number;
    for block in blocks(archive, all, Order::Ascending) {
        let block = block?;
        // A block from a dump may follow any other one.
        if !block.from_dump && before.is_some_and(|hash| hash != block.first_parent_hash()) {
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

/// Writes the states after all blocks but the newest, each with the cheats before the next block, as anvil does. The
/// states are computed from the newest to the oldest, because a step back costs only its changes, and are written in
/// the opposite order.
fn states(
    chain: &Chain,
    origin: &Origin,
    archive: &Archive,
    cancel: &CancelFlag,
    out: &mut Out<'_>,
) -> Result<(), DumpError> {
    let mut found: VecDeque<(u64, B256, State)> = VecDeque::new();
    let (mut state, mut version) = (chain.state().clone(), chain.version());
    let first = archive.horizon().first_state_block();
    let first = first.max(chain.spec().genesis.number);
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
    let mut list = Separator::default();
    while let Some((number, hash, mut state)) = found.pop_front() {
        hashes.push_back((number, hash));
        if hashes.len() > HASHES {
            hashes.pop_front();
        }
        list.next(out)?;
        // With all facts added, the output does not depend on when they were fetched.
        state.settle();
        one_state(hash, &Listing::new(&state, origin), &hashes, out)?;
    }
    Ok(())
}

fn one_state(
    block_hash: B256,
    listing: &Listing<'_>,
    hashes: &VecDeque<(u64, B256)>,
    out: &mut Out<'_>,
) -> Result<(), DumpError> {
    write!(out, "[\"{block_hash}\",{{\"accounts\":{{")?;
    let mut list = Separator::default();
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
    let mut list = Separator::default();
    for (owner, _) in &listing.accounts {
        list.next(out)?;
        write!(out, "\"{}\":{{", address(*owner))?;
        let mut slots = Separator::default();
        for (slot, value) in listing.storage(*owner) {
            slots.next(out)?;
            write!(out, "\"{slot:#x}\":\"{value:#x}\"")?;
        }
        out.write_all(b"}")?;
    }
    out.write_all(b"},\"block_hashes\":{")?;
    let mut list = Separator::default();
    for (number, hash) in hashes {
        list.next(out)?;
        write!(out, "\"{number:#x}\":\"{hash}\"")?;
    }
    out.write_all(b"},\"marks\":")?;
    serde_json::to_writer(&mut *out, &listing.marks)?;
    out.write_all(b"}]")?;
    Ok(())
}
