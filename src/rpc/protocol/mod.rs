//! JSON-RPC as data: envelopes, parameters, formats, error codes and limits.
//!
//! *Invariant.* Nothing here has state, or reaches a node.

pub(crate) mod block_size;
pub(crate) mod error;
pub(crate) mod format;
pub(crate) mod jsonrpc;
pub(crate) mod like;
pub(crate) mod limits;
pub(crate) mod params;
pub(crate) mod response;
