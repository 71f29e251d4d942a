//! Reads a dump that a client has sent, and asks for the memory of each step before taking it.

use crate::protocol::{
    error::RpcError,
    format::{Limited, shortage_in},
    limits::Limit,
};
use flate2::read::GzDecoder;
use praline_chain::{Chain, dump::Dump};
use praline_replica::load::LoadError;
use praline_types::memory::{BUDGET, MemoryReservation, Shortage, User};
use std::{
    borrow::Cow,
    io::{self, Read as _},
};

/// The minimum average length of a value in a dump. The shortest real values are slots such as
/// `"0x0":"0x1",`.
const VALUE_BYTES_MIN: usize = 8;
/// The number of values that are exempt from that minimum.
const FREE_VALUES: usize = 65_536;
/// The memory of a map with one entry, in bytes.
const OBJECT_BYTES: usize = 800;
/// The memory per value in the parsed dump and in the steps that load it, in bytes.
const VALUE_BYTES: usize = 200;
/// What an object of a real dump takes beyond its text, once parsed and again in the steps that
/// load it. The two sizes above are upper bounds for any JSON, and too cautious for this purpose.
const USUAL_OBJECT_BYTES: usize = 100;
/// Real dumps have at least this much text for each object.
const OBJECT_TEXT_BYTES_MIN: usize = 40;
/// The entries of a load are about a third of the JSON.
const TEXT_BYTES_PER_ENTRY_BYTE: usize = 3;

/// Returns the error of a load that is refused for lack of memory.
fn does_not_fit(shortage: Shortage) -> RpcError {
    RpcError::limit_exceeded(format!(
        "{shortage}. The dump was not loaded, and nothing was changed; give the node more memory"
    ))
}

/// Reads compressed or plain JSON, and checks that it fits into the memory beside this chain. The
/// reservation covers the load.
pub(super) fn read(
    bytes: &[u8],
    chain: &Chain,
    text_limit: Limit,
    memory_limit: Limit,
) -> Result<(Dump, MemoryReservation), RpcError> {
    let json = decompressed(bytes, text_limit)?;
    refuse_dense(&json, memory_limit)?;
    let entry_bytes = json.len() / TEXT_BYTES_PER_ENTRY_BYTE;
    let (dump, _) = parse(json)?;

    // A load that runs out of memory would leave a part of the dump in place of the chain.
    let reserve_beside = |chain| BUDGET.reserve_load(dump.added_state_bytes(chain), entry_bytes);
    let memory = reserve_beside(None)
        .or_else(|_| reserve_beside(Some(chain)))
        .map_err(does_not_fit)?;
    Ok((dump, memory))
}

/// Parses a dump, and frees its text. The reservation covers the dump until it is loaded.
pub(crate) fn parse(json: Cow<'_, [u8]>) -> Result<(Dump, MemoryReservation), RpcError> {
    let objects = count(&json, b'{');
    let usual_objects = objects.min(json.len() / OBJECT_TEXT_BYTES_MIN);
    let object_bytes =
        usual_objects * USUAL_OBJECT_BYTES + (objects - usual_objects) * OBJECT_BYTES;
    let step_bytes = json.len() / 2 + 2 * object_bytes;

    let mut memory = BUDGET
        .reserve_small_objects(User::Dumps, json.len() + object_bytes)
        .map_err(does_not_fit)?;
    let dump = Dump::parse(&json).map_err(LoadError::from)?;
    drop(json);

    memory.next_step(step_bytes).map_err(does_not_fit)?;
    memory.settle();
    Ok((dump, memory))
}

fn count(json: &[u8], mark: u8) -> usize {
    // Summing in a `u8` lets the compiler vectorize the loop.
    let in_chunk = |chunk: &[u8]| {
        chunk
            .iter()
            .fold(0_u8, |sum, byte| sum.wrapping_add(u8::from(*byte == mark)))
    };
    json.chunks(224).map(in_chunk).map(usize::from).sum()
}

/// Rejects JSON with very short values, which need many times their length in memory, or with too
/// many values in total.
fn refuse_dense(json: &[u8], most: Limit) -> Result<(), RpcError> {
    let values = count(json, b',');
    let objects = count(json, b'{');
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

fn decompressed(bytes: &[u8], limit: Limit) -> Result<Cow<'_, [u8]>, RpcError> {
    let mut decoder = GzDecoder::new(bytes);
    if decoder.header().is_none() {
        return Ok(Cow::Borrowed(bytes));
    }
    let too_large = || {
        RpcError::invalid_argument(
            0,
            format!(
                "the decompressed dump has more bytes than {limit}; start the node with `--load-state FILE`"
            ),
        )
    };
    let unread = |error: io::Error| match shortage_in(&error) {
        Some(shortage) => does_not_fit(shortage),
        None if error.kind() == io::ErrorKind::OutOfMemory => too_large(),
        None => RpcError::invalid_argument(0, format!("the dump cannot be decompressed: {error}")),
    };

    // RFC 1952 stores the uncompressed size in the last four bytes. The limit is enforced even if
    // they are wrong.
    let length = bytes.last_chunk::<4>().copied().unwrap_or_default();
    let length = u32::from_le_bytes(length) as usize;
    let mut json = Limited::new(User::Dumps, limit.value);
    let room = if length > limit.value {
        Err(too_large())
    } else {
        BUDGET
            .grow_buffer(&mut json.bytes, length, length, User::Dumps)
            .map_err(does_not_fit)
    };
    if let Err(refusal) = room {
        // A truncated dump ends with arbitrary bytes.
        let mut within_limit = decoder.take(limit.value as u64 + 1);
        io::copy(&mut within_limit, &mut io::sink()).map_err(unread)?;
        return Err(refusal);
    }

    io::copy(&mut decoder, &mut json).map_err(unread)?;
    Ok(Cow::Owned(json.bytes))
}

#[cfg(test)]
mod tests {
    use super::{super::COMPRESSION, *};
    use flate2::write::GzEncoder;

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
}
