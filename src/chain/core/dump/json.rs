//! Writes pieces of JSON, for the parts of which a dump has millions. serde would escape each name and each hex digit.

use super::DumpError;
use alloy::primitives::{U256, hex};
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

/// Writes the text before an address or a word, and that as a string in hex, without an allocation.
#[inline]
pub(super) fn quoted<const N: usize>(
    before: &str,
    bytes: &[u8; N],
    out: &mut Out<'_>,
) -> Result<(), DumpError> {
    out.write_all(before.as_bytes())?;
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
    // Most accounts have no code, and many calls no output.
    if !bytes.is_empty() {
        out.write_all(hex::encode(bytes).as_bytes())?;
    }
    Ok(out.write_all(b"\"")?)
}

/// Does the same for a number, in hex without leading zeros.
#[inline]
pub(super) fn quantity(before: &str, number: U256, out: &mut Out<'_>) -> Result<(), DumpError> {
    let mut buffer = hex::Buffer::<32>::new();
    let digits = buffer.format(&number.to_be_bytes()).as_bytes();
    let zeros = (number.leading_zeros() / 4).min(digits.len() - 1);
    out.write_all(before.as_bytes())?;
    out.write_all(b"\"0x")?;
    out.write_all(&digits[zeros..])?;
    Ok(out.write_all(b"\"")?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_quantity_of_any_length_is_written_as_serde_writes_it() -> Result<(), DumpError> {
        for number in (0..=256_usize).flat_map(|bits| [U256::MAX >> bits, U256::ONE << bits]) {
            let mut text = Vec::new();
            quantity("", number, &mut Out::new(&mut text))?;
            assert_eq!(text, serde_json::to_vec(&number)?);
        }
        Ok(())
    }
}
