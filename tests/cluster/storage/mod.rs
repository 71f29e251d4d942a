//! Tests a chain's data: directories, backups, dumps and files of blocks.

mod backup;
mod chain_spec;
mod dumps;
mod every_key;
mod identity;
mod imitated;
mod pruning;
mod ranges;
mod replay;
mod restores;
mod reverts;
mod snapshots;
mod starts;
mod state_copies;
mod state_file;
mod state_kills;
mod syncs;
mod transfer;
