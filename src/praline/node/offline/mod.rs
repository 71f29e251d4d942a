//! Works on the data of a stopped node, a backup or a file of blocks, without a cluster.

pub mod chain_file;
pub(crate) mod compact;
pub mod replay;
pub mod restore;
pub mod verify;
