//! Compares the fields of imported blocks, and creates the errors of invalid ones.

use crate::rejection::BadBlock;
use std::fmt;

/// Returns an error with the field's name if the values differ.
pub(super) fn must_be<T: PartialEq + fmt::Debug>(
    number: u64,
    field: &str,
    wanted: &T,
    got: &T,
) -> Result<(), BadBlock> {
    if wanted == got {
        return Ok(());
    }
    Err(bad(
        number,
        field,
        format!("{wanted:?}"),
        format!("{got:?}"),
    ))
}

/// Returns the error of an invalid field.
pub(super) fn bad(number: u64, field: &str, wanted: String, got: String) -> BadBlock {
    BadBlock {
        number,
        field: field.to_owned(),
        wanted,
        got,
    }
}
