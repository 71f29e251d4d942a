//! `anvil_dumpState` and `anvil_loadState`: the chain in anvil's JSON format, compressed (RFC 1952) and in hex.

use crate::{
    context::{
        call::{Call, RpcResult},
        traces::Deadline,
    },
    methods::table::{Method, methods},
    protocol::{
        error::RpcError,
        format::{Json, Limited},
        limits::Limit,
        response::too_large,
    },
};
use alloy::primitives::Bytes;
use flate2::{Compression, read::GzDecoder, write::GzEncoder};
use praline_chain::{
    Chain,
    archive::{Order, StoreError},
    cancel::CancelFlag,
    dump::{self, Dump, DumpError},
    history::blocks,
};
use praline_replica::load::{LoadError, load_dump, merge_dump};
use std::{
    io::{self, Read as _},
    sync::Arc,
};

pub(super) const METHODS: &[Method] = methods![
    read "anvil_dumpState" | "hardhat_dumpState" => dump_state;
    cheat "anvil_loadState" | "hardhat_loadState" => load_state;
];

/// The minimum average length of a value in a dump. The shortest real values are slots such as `"0x0":"0x1",`.
const VALUE_BYTES_MIN: usize = 8;
/// The number of values that are exempt from that minimum.
const FREE_VALUES: usize = 65_536;
/// The memory of a map with one entry, in bytes.
const OBJECT_BYTES: usize = 800;
/// The memory per value in the parsed dump and in the steps that load it, in bytes.
const VALUE_BYTES: usize = 200;
/// The default level takes up to four times as long, and saves a twentieth of the size.
const COMPRESSION: Compression = Compression::new(2);

/// Creates a dump; `true` adds the state after every block.
async fn dump_state(call: Call, historical: Option<bool>) -> RpcResult {
    let historical = historical.unwrap_or_default();
    let limit = call.node.limits.response_bytes;
    let blocks_max = call.node.limits.dump_blocks(call.group());
    let view = call.view().await?;
    let host = Arc::clone(&call.node.host);
    let cancel = call.cancel_flag().clone();
    // The dump is worth more than its traces, so they get half of the time.
    let mut for_traces = call.node.limits.clone();
    for_traces.run /= 2;
    let work = move || {
        let chain = view.chain();
        if historical && blocks_max.value < Limit::NONE {
            let all = chain.spec().genesis.number..=chain.head().header.number;
            refuse_long_history(
                blocks(&**view.archive(), all, Order::Descending),
                blocks_max,
            )?;
        }
        // The response has two digits for each byte, in quotation marks.
        let out = Limited::new(limit / 2 - 4);
        let encoder = GzEncoder::new(out, COMPRESSION);
        let mut out = Cancellable {
            out: encoder,
            cancel: cancel.clone(),
        };
        let stopwatch = Deadline::new(host, &for_traces, Some(for_traces.run), cancel.clone());
        let options = dump::Options {
            historical_states: historical,
            fork_flags: None,
        };
        let written = dump::write_traced(&view, options, &stopwatch, &mut out)
            .and_then(|()| Ok(out.out.finish()?.bytes));
        match written {
            Ok(bytes) => Ok(Json::data(bytes)),
            Err(DumpError::Write(error)) if error.kind() == io::ErrorKind::OutOfMemory => {
                Err(too_large(limit))
            }
            Err(DumpError::Changed) => Err(StoreError::Stale.into()),
            Err(DumpError::Store(error)) => Err(error.into()),
            Err(error) => Err(RpcError::internal(error.to_string())),
        }
    };
    call.run(work).await
}

/// Rejects historical states for too many blocks. The blocks are counted one by one, because a loaded dump may leave a
/// gap in their numbers.
fn refuse_long_history(mut blocks: impl Iterator, most: Limit) -> Result<(), RpcError> {
    if blocks.nth(most.value).is_none() {
        return Ok(());
    }
    Err(RpcError::server(format!(
        "the chain has more blocks than {most}, the limit for historical states in an answer; dump it \
         without them, or start the node with `--dump-state FILE --preserve-historical-states`"
    )))
}

/// A writer that fails once the client has disconnected or the time limit has expired.
struct Cancellable<W> {
    out: W,
    cancel: CancelFlag,
}

impl<W: io::Write> io::Write for Cancellable<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if self.cancel.is_cancelled() {
            return Err(io::ErrorKind::BrokenPipe.into());
        }
        self.out.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.out.flush()
    }
}

/// Loads compressed or plain JSON in hex.
async fn load_state(call: Call, bytes: Bytes) -> RpcResult {
    let (text, memory) = (
        call.node.limits.dump_bytes(call.group()),
        call.node.limits.dump_memory_bytes(call.group()),
    );
    let work = move || {
        let json = decompressed(&bytes, text)?;
        refuse_dense(&json, memory)?;
        Ok(Dump::parse(&json).map_err(LoadError::from)?)
    };
    let dump = call.run(work).await?;
    let had_snapshots = has_snapshots(&call.backend.local());
    if call.node.conventions.merges_dumps {
        merge_dump(&call.writer()?, &dump).await?;
    } else {
        load_dump(&call.writer()?, &dump).await?;
    }
    let chain = call.backend.local();
    if had_snapshots && !has_snapshots(&chain) {
        tracing::warn!(
            "`{}`: the dump's blocks have replaced the chain's, so its snapshots have ended; take a new one",
            call.method
        );
    }
    // The load has happened, so a busy node must not turn it into an error.
    let warnings = call.run(move || Ok(dump.warnings(&chain))).await;
    for warning in warnings.unwrap_or_default() {
        tracing::warn!("`{}`: {warning}", call.method);
    }
    Ok(Json::bool(true))
}

fn has_snapshots(chain: &Chain) -> bool {
    chain.live_snapshots().next().is_some()
}

/// Rejects JSON with very short values, which need many times their length in memory, or with too many values in total.
fn refuse_dense(json: &[u8], most: Limit) -> Result<(), RpcError> {
    let count = |mark: u8| {
        // Summing in a `u8` lets the compiler vectorize the loop.
        let in_chunk = |chunk: &[u8]| {
            chunk
                .iter()
                .fold(0_u8, |sum, byte| sum.wrapping_add(u8::from(*byte == mark)))
        };
        json.chunks(224)
            .map(in_chunk)
            .map(usize::from)
            .sum::<usize>()
    };
    let (values, objects) = (count(b','), count(b'{'));
    if values > json.len() / VALUE_BYTES_MIN + FREE_VALUES {
        return Err(RpcError::invalid_params(format!(
            "this is no dump of a chain: it has {values} values in {} bytes",
            json.len()
        )));
    }
    let bytes = objects.saturating_mul(OBJECT_BYTES);
    if bytes.saturating_add(values.saturating_mul(VALUE_BYTES)) > most.value {
        return Err(RpcError::invalid_params(format!(
            "the dump has {values} values in {objects} objects, which take more bytes of memory than {most}; \
             start the node with `--load-state FILE`"
        )));
    }
    Ok(())
}

fn decompressed(bytes: &[u8], limit: Limit) -> Result<Vec<u8>, RpcError> {
    let most = limit.value as u64;
    let mut decoder = GzDecoder::new(bytes);
    if decoder.header().is_none() {
        return Ok(bytes.to_vec());
    }
    let too_large = || {
        RpcError::invalid_argument(
            0,
            format!(
                "the decompressed dump has more bytes than {limit}; start the node with `--load-state FILE`"
            ),
        )
    };
    let damaged = |error: io::Error| {
        RpcError::invalid_argument(0, format!("the dump cannot be decompressed: {error}"))
    };
    let mut limited = decoder.by_ref().take(most + 1);
    // RFC 1952 stores the uncompressed size in the last four bytes. The limit is enforced even if they are wrong.
    let length = bytes.last_chunk::<4>().copied().unwrap_or_default();
    let length = u64::from(u32::from_le_bytes(length));
    if length > most {
        // A truncated dump ends with arbitrary bytes.
        io::copy(&mut limited, &mut io::sink()).map_err(damaged)?;
        return Err(too_large());
    }
    let mut json = Vec::with_capacity(usize::try_from(length).unwrap_or_default());
    limited.read_to_end(&mut json).map_err(damaged)?;
    if json.len() as u64 > most {
        return Err(too_large());
    }
    Ok(json)
}

impl From<LoadError> for RpcError {
    fn from(error: LoadError) -> Self {
        match error {
            LoadError::Dump(error) => Self::invalid_params(error.to_string()),
            LoadError::Rejected(rejection) => rejection.into(),
            LoadError::Write(error) => error.into(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_dump_of_too_many_small_maps_is_refused() {
        let dump = |maps| {
            refuse_dense(
                &br#""0x1":{"0":0},"#.repeat(maps),
                crate::protocol::limits::Limits::default()
                    .dump_memory_bytes(crate::protocol::limits::Group::Remote),
            )
        };
        assert!(dump(500_000).is_ok());
        assert!(dump(900_000).is_err_and(|error| error.message().contains("--load-state")));
    }

    #[test]
    fn a_truncated_dump_is_not_called_too_large() -> io::Result<()> {
        let json = format!("{:?}", (0..500).collect::<Vec<_>>());
        let mut encoder = GzEncoder::new(Vec::new(), COMPRESSION);
        io::copy(&mut json.as_bytes(), &mut encoder)?;
        let whole = encoder.finish()?;
        let refusal = |bytes: &[u8], dump_bytes| {
            let limits = crate::protocol::limits::Limits {
                dump_bytes,
                ..crate::protocol::limits::Limits::default()
            };
            let most = limits.dump_bytes(crate::protocol::limits::Group::Local);
            let error = decompressed(bytes, most).err();
            error.map(|error| error.message().to_owned())
        };
        assert_eq!(refusal(&whole, json.len()), None);
        let too_large = refusal(&whole, json.len() - 1).unwrap_or_default();
        assert!(too_large.contains("dump_bytes_max"), "{too_large}");
        // The header has ten bytes.
        for end in 10..whole.len() {
            let cut = refusal(&whole[..end], json.len()).unwrap_or_default();
            assert!(cut.contains("cannot be decompressed"), "{end}: {cut}");
        }
        Ok(())
    }

    #[test]
    fn historical_states_of_a_long_chain_are_refused() {
        let limits = crate::protocol::limits::Limits {
            dump_blocks: 20,
            ..crate::protocol::limits::Limits::default()
        };
        let most = limits.dump_blocks(crate::protocol::limits::Group::Remote);
        assert!(refuse_long_history(0..20, most).is_ok());
        let refused = refuse_long_history(0..=20, most);
        assert!(
            refused.is_err_and(
                |error| error.code() == -32000 && error.message().contains("--dump-state")
            )
        );
    }
}
