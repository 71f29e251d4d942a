//! Who leads, and what a leader knows of its majority: votes, leases, failover and transfers.

pub(crate) mod failover;
pub(crate) mod lease;
pub(crate) mod quorum;
pub(crate) mod silence;
pub(crate) mod tasks;
mod transfer;
pub(crate) mod voting;
