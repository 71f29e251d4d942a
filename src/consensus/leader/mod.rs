//! Leadership: elections, failover, transfers, and the confirmations on which reads rely.
//!
//! | module | content |
//! | --- | --- |
//! | `voting` | whether this member may vote, and which leaders it follows |
//! | `failover` | an early election when the connection to the leader closes |
//! | `silence` | the gaps between the leader's messages |
//! | `quorum` | which appends a majority has acknowledged |
//! | `lease` | reads without a round trip |
//! | `tasks` | `CheckQuorum`, and the completion of a joint consensus |
//! | `transfer` | leadership transfer |
//!
//! *Invariants.* A read needs a majority's acknowledgement of an append that was sent after the read began, or a valid
//! lease. Only a transfer overrides a lease, and the leader revokes its own first.

pub(crate) mod failover;
pub(crate) mod lease;
pub(crate) mod quorum;
pub(crate) mod silence;
pub(crate) mod tasks;
mod transfer;
pub(crate) mod voting;
