//! Opens a dump in any supported encoding: JSON, gzip, or the hex that `anvil_dumpState` returns, each text in
//! UTF-8 or UTF-16.

use crate::config::text;
use alloy::primitives::hex;
use flate2::bufread::GzDecoder;
use praline_types::memory::{BUDGET, User};
use std::io::{self, BufRead, BufReader, Cursor, Read};

/// The magic bytes of gzip (RFC 1952).
const GZIP_MAGIC: [u8; 2] = [0x1f, 0x8b];

/// Returns the JSON of a dump. The usual forms are streamed, because a dump may have gigabytes.
pub(super) fn json(mut file: Box<dyn BufRead>) -> io::Result<Box<dyn Read>> {
    match file.fill_buf()? {
        start if start.starts_with(&GZIP_MAGIC) => {
            return Ok(Box::new(BufReader::new(GzDecoder::new(file))));
        }
        [b'{', 1..=255, ..] => return Ok(file),
        _ => {}
    }
    let mut bytes = Vec::new();
    while let part @ [_, ..] = file.fill_buf()? {
        let length = part.len();
        let room = BUDGET.grow_buffer(&mut bytes, length, usize::MAX, User::Dumps);
        room.map_err(io::Error::other)?;
        bytes.extend_from_slice(part);
        file.consume(length);
    }
    // The text is decoded once, and its hex once more.
    let memory = BUDGET.reserve(User::Dumps, bytes.len() / 2 * 3);
    let _memory = memory.map_err(io::Error::other)?;
    let text = text::decode(&bytes)?;
    drop(bytes);
    let Some(digits) = text.trim().trim_matches('"').strip_prefix("0x") else {
        return Ok(Box::new(Cursor::new(text)));
    };
    let problem = |error| io::Error::other(format!("it begins with `0x`, but is not hex: {error}"));
    let bytes = hex::decode(digits).map_err(problem)?;
    json(Box::new(Cursor::new(bytes)))
}
