//! The file of a fork's facts (`--fork-facts`, `praline fork export`).

use crate::ForkRecord;
use serde::Serialize;

/// The newest format, which a fork with the rules of an L2 needs. A file without a number has format 1.
pub const FACTS_FORMAT: u32 = 3;
/// The format of other forks, which version 0.2.0 reads, too.
const PLAIN_FORMAT: u32 = 2;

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
            format: if record.base.has_l2_details() {
                FACTS_FORMAT
            } else {
                PLAIN_FORMAT
            },
            record,
        }
    }
}
