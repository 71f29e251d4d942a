//! Simulates what the members run on.
//!
//! | module | content |
//! | --- | --- |
//! | `executor`, `runtime`, `random` | tasks, virtual time and randomness |
//! | `network` | the connections between members |
//! | `disk`, `store` | the log's files and the chain's tables |
//! | `forked_network` | the upstream network of a fork |
//! | `node`, `cluster` | a member's process, and the operator that restarts it |
//!
//! *Invariant.* All time and randomness come from the executor, so the seed determines every event.

pub(crate) mod cluster;
pub(crate) mod disk;
pub(crate) mod executor;
pub(crate) mod forked_network;
pub(crate) mod network;
pub(crate) mod node;
pub(crate) mod random;
pub(crate) mod runtime;
mod store;
