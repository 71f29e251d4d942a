//! Moves whole chains in and out: backups,  imported blocks and dumps.

pub mod backup;
pub mod import;
pub mod load;
