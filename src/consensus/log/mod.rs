//! The log apart from its files: the entries in memory, compaction, and reading without a running member.

pub(crate) mod compaction;
pub(crate) mod entries;
pub(crate) mod memory;
pub(crate) mod replay;
