//! What the members run on: virtual time, tasks, disks and networks.

pub(crate) mod cluster;
pub(crate) mod disk;
pub(crate) mod executor;
pub(crate) mod forked_network;
pub(crate) mod network;
pub(crate) mod node;
pub(crate) mod random;
pub(crate) mod runtime;
mod store;
