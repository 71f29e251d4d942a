//! Implements JSON-RPC for one node: the methods, and a server for HTTP, WebSocket and IPC.
//!
//! ```text
//! server/     sockets, HTTP, WebSocket, IPC, the gateway (feature `server`)
//! endpoint/   a URL's target: a chain and its layers; dispatch, branches, chaos URLs
//! adapters/   the parameters, results and errors of anvil, ganache and Hardhat
//! methods/    tables of names and functions, by namespace; forwarding on a fork
//! context/    the node, a chain's context, a call and its caller; filters, subscriptions
//! debugger/   in the same layer: known contracts, explanations of failures, printing, coverage
//! protocol/   envelopes, parameters, formats, error codes, limits
//! ```
//!
//! *Invariants.* Each layer imports only from the layers below it (`tests/layers.rs`). No code here changes a chain: a
//! method sends a `Write` to the `Backend` and waits. The crate uses neither the consensus nor the EVM's interpreter.
//! All queues have limits (see [`Limits`]). Without the feature `server`, there is no runtime, clock, randomness or
//! socket. A [`Host`] provides them, so that a browser tab can serve calls.
//!
//! `docs/architecture.md` explains why the server is not built on jsonrpsee.

// Some parts are used by the server only.
#![cfg_attr(not(feature = "server"), allow(dead_code))]

mod adapters;
mod context;
mod debugger;
mod endpoint;
#[cfg(any(test, feature = "fuzzing"))]
mod fuzz;
mod methods;
mod protocol;
#[cfg(feature = "server")]
mod server;
#[cfg(any(test, feature = "fuzzing"))]
mod testing;
#[cfg(test)]
mod tests;

pub use adapters::persona::Persona;
pub use context::own_keys::GivenKeys;
pub use context::{
    access::Anonymous,
    host::Host,
    node::{ClusterIdentity, Restart, RestartMember},
    report::{
        request_log::{OnRequest, RequestLog},
        usage::DiskUsage,
    },
    rules::SharedConfig,
    settings::RpcSettings,
    wallets::ClientMemory,
};
pub use debugger::{
    explanations::FailureDetail,
    meter::Measures,
    narration::{Narration, Narrator, TransactionReport},
    printer::{Print, Traces, Trees},
};
pub use endpoint::{
    chaos,
    embedded::{EmbeddedRpc, Notifications},
};
#[cfg(any(test, feature = "fuzzing"))]
pub use fuzz::{body as fuzz_body, dump as fuzz_dump, execution as fuzz_execution};
pub use praline_solidity::ContractNames;
pub use protocol::{
    error::{ErrorProfile, Failures, UNAUTHORIZED},
    format::{solidity::SOURCES_HINT, tree_text::tree_text},
    like::Like,
    limits::{CallGas, Limits},
};
#[cfg(feature = "server")]
pub use server::{
    Origins, Owner, OwnerHint, PageFile, RpcServer,
    config::{Hosts, Listen, RpcConfig, ServerConfig, parse_host},
    gateway, page_files,
    reports::Reports,
    scratch_in,
    serve::serve,
};

/// Returns the names of all methods, with aliases.
pub fn method_names() -> impl Iterator<Item = &'static str> {
    endpoint::registry::names()
}
