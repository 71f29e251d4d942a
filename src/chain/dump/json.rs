//! Writes pieces of JSON, for the parts of which a dump has millions. serde would escape each name and each hex digit.

use super::DumpError;
use alloy::primitives::hex;
use serde::Serialize;
use std::io::{BufWriter, Write};

pub(super) type Out<'a> = BufWriter<&'a mut dyn Write>;

/// Writes commas between elements.
#[derive(Default)]
pub(super) struct Separator(bool);

impl Separator {
    pub(super) fn next(&mut self, out: &mut Out<'_>) -> Result<(), DumpError> {
        if std::mem::replace(&mut self.0, true) {
            out.write_all(b",")?;
        }
        Ok(())
    }
}

/// Writes bytes as a JSON string in hex, several times as fast as `write!`.
pub(super) fn quoted<const N: usize>(bytes: &[u8; N], out: &mut Out<'_>) -> Result<(), DumpError> {
    out.write_all(b"\"")?;
    out.write_all(hex::Buffer::<N, true>::new().format(bytes).as_bytes())?;
    Ok(out.write_all(b"\"")?)
}

/// Writes the text before a value, and the value.
#[inline]
pub(super) fn field(
    before: &str,
    value: &impl Serialize,
    out: &mut Out<'_>,
) -> Result<(), DumpError> {
    out.write_all(before.as_bytes())?;
    Ok(serde_json::to_writer(out, value)?)
}

/// Does the same for bytes, as a string in hex.
#[inline]
pub(super) fn data(before: &str, bytes: &[u8], out: &mut Out<'_>) -> Result<(), DumpError> {
    out.write_all(before.as_bytes())?;
    out.write_all(b"\"0x")?;
    out.write_all(hex::encode(bytes).as_bytes())?;
    Ok(out.write_all(b"\"")?)
}
