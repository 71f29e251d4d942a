//! Moves whole chains in and out: backups, snapshots for peers, imported blocks and dumps.

pub mod backup;
pub mod import;
pub mod load;
pub(crate) mod snapshot;
