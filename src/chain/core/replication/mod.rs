//! The chain as a replicated state machine: applying entries, checkpoints, and the records that the log keeps beside
//! the blocks.

pub mod appendix;
pub(crate) mod apply;
pub mod catalogue;
pub(crate) mod checkpoint;
pub(crate) mod divergence;
pub(crate) mod footprint;
pub mod kv;
pub mod memo;
pub mod policy;
pub(crate) mod positions;
pub mod secrets;
pub mod session;
pub mod startup;
pub mod tokens;
