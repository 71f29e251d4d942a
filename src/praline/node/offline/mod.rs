//! Works on the data of a stopped node, a backup or a file of blocks, without a cluster.

pub(crate) mod chain_file;
pub(crate) mod compact;
pub(crate) mod replay;
pub(crate) mod restore;
pub(crate) mod verify;
