//! Implements JSON-RPC for one node: the methods, and a server for HTTP and WebSocket on one port.
//!
//! ```text
//! server/   sockets, HTTP, WebSocket          → dispatch: message in, answer out   (feature `server`)
//! dispatch  envelopes, batches, panics        → methods/, by name
//! methods/  one file a namespace, a table of names and functions (`method` defines its rows)
//!           params (requests), format/ (answers), Backend and View (the chain)
//! error     the only table of codes
//! ```
//!
//! *Invariants.* No code here changes a chain: a method sends a `Write` to the `Backend` and waits. The crate uses
//! neither the consensus nor the EVM's interpreter. All queues have limits (see [`Limits`]). Without the feature
//! `server`, there is no runtime, clock, randomness or socket. A [`Host`] provides them, so that a browser tab can
//! answer calls.
//!
//! *jsonrpsee* provides the error object and its codes, and not the server. The server of jsonrpsee 0.26 treats calls
//! with a negative or fractional id as notifications. It refuses requests without `Content-Type`, answers `GET /` with
//! 405, drops the connection when a method panics, and answers a batched `eth_subscribe` twice.

// Some parts are used by the server only.
#![cfg_attr(not(feature = "server"), allow(dead_code))]

mod context;
mod endpoint;
mod methods;
mod protocol;
#[cfg(feature = "server")]
mod server;
#[cfg(any(test, feature = "fuzzing"))]
mod testing;

pub use context::{
    access::Anonymous,
    host::Host,
    node::{ClusterIdentity, Restart, RestartMember},
    printer::{Print, Traces, Trees},
    request_log::{OnRequest, RequestLog},
};
pub use endpoint::{
    chaos,
    embedded::{EmbeddedRpc, Notifications},
};
pub use praline_solidity::ContractNames;
pub use protocol::{
    error::{ErrorProfile, Failures, UNAUTHORIZED},
    like::{Like, Persona},
    limits::{CallGas, Limits},
};
#[cfg(feature = "server")]
pub use server::{
    PageFile, RpcServer,
    config::{Allowed, Listen, RpcConfig, ServerConfig, parse_host},
    page_files,
    reasons::failure_reason,
    serve::serve,
};

/// Returns the names of all methods, with aliases.
pub fn method_names() -> impl Iterator<Item = &'static str> {
    endpoint::registry::all().flat_map(|method| method.names.iter().copied())
}

#[cfg(any(test, feature = "fuzzing"))]
mod fuzz;
#[cfg(any(test, feature = "fuzzing"))]
pub use fuzz::body as fuzz_body;

#[cfg(test)]
mod tests;
