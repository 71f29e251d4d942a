//! JSON-RPC as data: envelopes, parameters, formats, error codes and limits.
//!
//! *Invariant.* This layer is stateless and has no access to a node.

pub(crate) mod block_size;
pub(crate) mod conventions;
pub(crate) mod error;
pub(crate) mod format;
pub(crate) mod jsonrpc;
pub(crate) mod like;
pub(crate) mod limits;
pub(crate) mod params;
mod raw;
pub(crate) mod response;
