//! Reads a dump that a client has sent, within that client's limits.

use crate::protocol::{error::RpcError, limits::Limit};
use flate2::bufread::GzDecoder;
use praline_chain::dump::{Dump, Scratch};
use praline_replica::load::LoadError;
use std::io::{self, Read};

/// The minimum average length of a value in a dump. The shortest real values are slots such as
/// `"0x0":"0x1",`.
const VALUE_BYTES_MIN: usize = 8;
/// The number of values that are exempt from that minimum.
const FREE_VALUES: usize = 65_536;
/// The memory of a map with one entry, in bytes.
const OBJECT_BYTES: usize = 800;
/// The memory per value in a loaded dump, in bytes.
const VALUE_BYTES: usize = 200;

/// Reads compressed or plain JSON.
pub(super) fn read(
    bytes: &[u8],
    scratch: Option<Box<dyn Scratch>>,
    text_limit: Limit,
    memory_limit: Limit,
) -> Result<Dump, RpcError> {
    let decoder = GzDecoder::new(bytes);
    let json: Box<dyn Read + '_> = match decoder.header() {
        Some(_) => Box::new(decoder),
        None => Box::new(bytes),
    };
    let mut json = Metered {
        json,
        text_limit,
        memory_limit,
        bytes: 0,
        values: 0,
        objects: 0,
        refusal: None,
    };
    let dump = Dump::read(&mut json, scratch);
    match json.refusal {
        Some(refusal) => Err(refusal),
        None => Ok(dump.map_err(LoadError::from)?),
    }
}

/// A stream of JSON that fails as soon as it exceeds a limit.
struct Metered<'a> {
    json: Box<dyn Read + 'a>,
    text_limit: Limit,
    memory_limit: Limit,
    bytes: usize,
    values: usize,
    objects: usize,
    refusal: Option<RpcError>,
}

impl Metered<'_> {
    fn read_within_limits(&mut self, buffer: &mut [u8]) -> Result<usize, RpcError> {
        let length = self.json.read(buffer).map_err(|error| {
            RpcError::invalid_argument(0, format!("the dump cannot be decompressed: {error}"))
        })?;
        self.bytes += length;
        self.values += count(&buffer[..length], b',');
        self.objects += count(&buffer[..length], b'{');

        let Self {
            bytes,
            values,
            objects,
            text_limit,
            memory_limit,
            ..
        } = *self;
        if bytes > text_limit.value {
            return Err(RpcError::invalid_argument(
                0,
                format!(
                    "the decompressed dump has more bytes than {text_limit}; start the node with `--load-state FILE`"
                ),
            ));
        }
        // Very short values need many times their length in memory.
        if values > bytes / VALUE_BYTES_MIN + FREE_VALUES {
            return Err(RpcError::invalid_params(format!(
                "this is no dump of a chain: it has {values} values in its first {bytes} bytes"
            )));
        }
        let memory = objects.saturating_mul(OBJECT_BYTES);
        if memory.saturating_add(values.saturating_mul(VALUE_BYTES)) > memory_limit.value {
            return Err(RpcError::invalid_params(format!(
                "the dump has at least {values} values in {objects} objects, which take more bytes \
                 of memory than {memory_limit}; start the node with `--load-state FILE`"
            )));
        }
        Ok(length)
    }
}

impl Read for Metered<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.read_within_limits(buffer).map_err(|refusal| {
            self.refusal = Some(refusal);
            io::ErrorKind::InvalidData.into()
        })
    }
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

#[cfg(test)]
mod tests {
    use super::{super::COMPRESSION, *};
    use crate::protocol::limits::{Group, Limits};
    use flate2::write::GzEncoder;

    fn refusal(bytes: &[u8], limits: &Limits, group: Group) -> Option<String> {
        let text_limit = limits.dump_bytes(group);
        let error = read(bytes, None, text_limit, limits.dump_memory_bytes(group)).err();
        error.map(|error| error.message().to_owned())
    }

    #[test]
    fn a_dump_of_too_many_small_maps_is_refused() {
        let refusal = |count| {
            let maps = r#""0x1":{"0":0},"#.repeat(count);
            let json = format!(r#"{{{maps}"accounts":{{}}}}"#);
            refusal(json.as_bytes(), &Limits::default(), Group::Remote)
        };
        assert_eq!(refusal(500_000), None);
        assert!(refusal(900_000).is_some_and(|message| message.contains("--load-state")));
    }

    #[test]
    fn a_truncated_dump_is_not_called_too_large() -> io::Result<()> {
        let numbers: Vec<_> = (0..500).collect();
        let json = format!(r#"{{"accounts": {{}}, "other": {numbers:?}}}"#);
        let mut encoder = GzEncoder::new(Vec::new(), COMPRESSION);
        io::copy(&mut json.as_bytes(), &mut encoder)?;
        let whole = encoder.finish()?;
        let refusal = |bytes: &[u8], dump_bytes| {
            let limits = Limits {
                dump_bytes,
                ..Limits::default()
            };
            refusal(bytes, &limits, Group::Local)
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
