//! The file of a fork's facts (`--fork-facts`, `praline fork export`).

use crate::ForkRecord;
use serde::Serialize;

/// The number of the format that this version writes. A file without a number has format 1.
pub const FACTS_FORMAT: u32 = 2;

/// A fork's record as a file has it. It is read as a [`ForkRecord`].
#[derive(Debug, Serialize)]
pub struct FactsFile<'a> {
    format: u32,
    #[serde(flatten)]
    record: &'a ForkRecord,
}

impl<'a> From<&'a ForkRecord> for FactsFile<'a> {
    fn from(record: &'a ForkRecord) -> Self {
        Self {
            format: FACTS_FORMAT,
            record,
        }
    }
}
