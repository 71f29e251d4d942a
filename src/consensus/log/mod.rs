//! The parts of the log that need no files: the entry cache, the in-memory log, compaction, and offline reading.
//!
//! *Invariant.* Entry indexes are contiguous, and an entry is purged only when a checkpoint covers it. The durable log
//! is in `disk`.

pub(crate) mod compaction;
pub(crate) mod entries;
pub(crate) mod memory;
pub(crate) mod replay;
