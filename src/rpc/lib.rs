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

mod access;
mod answers;
mod artifacts;
mod block_size;
mod branches;
mod call;
mod caller;
pub mod chaos;
mod cluster_watch;
#[cfg(feature = "server")]
mod config;
mod context;
mod dispatch;
mod embedded;
mod error;
mod event_bus;
mod filters;
mod forked;
mod format;
mod host;
mod jsonrpc;
mod like;
mod limits;
mod logs;
mod method;
mod methods;
#[cfg(feature = "server")]
mod metrics;
mod params;
mod printer;
mod quota;
#[cfg(feature = "server")]
mod reasons;
mod request_log;
mod seen;
#[cfg(feature = "server")]
mod serve;
#[cfg(feature = "server")]
mod server;
mod session;
mod solidity;
#[cfg(any(test, feature = "fuzzing"))]
mod testing;
mod work;

pub use access::Anonymous;
pub use artifacts::ContractNames;
pub use context::{ClusterIdentity, Restart, RestartMember};
pub use embedded::{EmbeddedRpc, Notifications};
pub use error::{ErrorProfile, Failures, UNAUTHORIZED};
pub use host::Host;
pub use like::{Like, Persona};
pub use limits::{CallGas, Limits};
pub use printer::{Print, Traces, Trees};
pub use request_log::{OnRequest, RequestLog};
#[cfg(feature = "server")]
pub use {
    config::{Allowed, Listen, RpcConfig, ServerConfig, parse_host},
    reasons::failure_reason,
    serve::serve,
    server::{PageFile, RpcServer, page_files},
};

/// Returns the names of all methods, with aliases.
pub fn method_names() -> impl Iterator<Item = &'static str> {
    methods::all().flat_map(|method| method.names.iter().copied())
}

#[cfg(any(test, feature = "fuzzing"))]
mod fuzz;
#[cfg(any(test, feature = "fuzzing"))]
pub use fuzz::body as fuzz_body;

#[cfg(test)]
mod tests;
