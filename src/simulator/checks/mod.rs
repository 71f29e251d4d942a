//! Checks the properties that every run must have.
//!
//! | module | when | property |
//! | --- | --- | --- |
//! | `invariants` | after each applied entry | all nodes have the same log and chain |
//! | `convergence`, `archives` | after all faults | the cluster makes progress and converges, also on disk |
//! | `trials` | on the healthy cluster | it tolerates a minority down, a slow leader and stale disks |
//! | `responses`, `linearizable` | at the end, on the `history` | writes happen once; operations are linearizable |
//!
//! *Invariant.* The first violation ends the run and is the one reported.

mod archives;
pub(crate) mod convergence;
pub(crate) mod history;
pub(crate) mod invariants;
mod linearizable;
pub(crate) mod responses;
mod trials;
