//! Injects faults on request (`--allow-faults`), so that developers can test their programs against a failing cluster.
//!
//! ```text
//! rpc: cluster_partition … ──▶ Control ──▶ this node's Faults     ──▶ FaultyTransport  (messages between members)
//!                                 └──────▶ those of other members └─▶ the RPC edge     (responses to clients)
//!                                          (MessageKind::Fault,   └─▶ LaggingBackend   (an old view of the chain)
//!                                           which no fault delays)
//! ```
//!
//! *Invariants.* A fault changes which messages arrive, and when. The log, the chain and the disk are not affected.
//! Each fault has a time limit. Faults are not in the log, because a cluster without a majority must be able to end
//! them. Without the flag, none of this runs. Time, randomness and tasks come from the node's
//! [`Environment`](crate::environment::Environment), so tabs have the same faults.
//!
//! Source: the request for a "chaos anvil" (foundry#3788); the kinds of faults are those of Jepsen's nemeses.

mod command;
mod control;
mod lag;
mod table;
mod transport;

pub use command::{DEFAULT_LIMIT, EdgeFault, FaultCommand, FaultError, MAX_DELAY_MS, MAX_LIMIT};
pub use control::{Control, OnKill, Report};
pub use lag::{LaggingBackend, LaggingEvents};
pub use table::Faults;
pub use transport::FaultyTransport;

#[cfg(test)]
mod tests;
