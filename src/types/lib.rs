//! The types that the chain, the consensus and the network share: log positions, members and request ids. Small
//! utilities live here too: memory budgets, failpoints, and helpers for blocking work.
//!
//! *Invariant.* This crate has no logic of the chain or the consensus, and does no I/O.

mod address;
mod budget;
pub mod failpoint;
mod json;
mod log;
mod member;
pub mod memory;
mod request;
pub mod task;
pub mod volatile;

pub use address::{is_loopback, is_loopback_host, split_address};
pub use budget::{ByteBudget, Reservation};
pub use json::parsed_json_bytes;
pub use log::{LogIndex, LogPosition, Payload, Term};
pub use member::{Member, MemberId, MemberStatus, PublicKey, Role, majority};
pub use request::RequestId;
