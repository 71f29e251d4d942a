//! A whole node in a browser tab: the same consensus, chain and JSON-RPC methods as in the program, as WebAssembly.
//!
//! It runs in a dedicated worker, because browsers throttle the timers of a hidden tab's page but not those of its
//! workers. The worker's JavaScript provides the clock, the files and the socket to a relay, through which the members
//! reach each other.
//!
//! ```text
//! page ◀─▶ worker.js ◀─▶ host, lib (this crate) ─▶ member: assemble, rpc, net over circuits ◀─▶ relay ◀─▶ other
//! members
//!                                                  executor, runtime: openraft's runtime in one thread
//!                                                  files, storage: the log and the chain in the browser's storage
//! page ◀─▶ simulation-worker.js ◀─▶ simulation: whole clusters in virtual time
//! ```
//!
//! *Invariant.* The worker has one thread. Any long computation delays the heartbeats, so tabs have longer
//! election timeouts than native nodes.

mod executor;
mod files;
mod host;
mod log;
mod member;
mod runtime;
pub mod simulation;
mod storage;

use member::{TabConfig, TabMember};
use parking_lot::Mutex;
use std::sync::{Arc, atomic::AtomicU64};
use wasm_bindgen::prelude::*;

static MEMBER: Mutex<Option<Arc<TabMember>>> = Mutex::new(None);

fn member() -> Option<Arc<TabMember>> {
    MEMBER.lock().clone()
}

#[wasm_bindgen(start)]
fn print_panics() {
    // A panic aborts the worker, so print its message first.
    std::panic::set_hook(Box::new(|panic| host::print(1, &panic.to_string())));
}

/// Starts the member, and then emits the event `started` or `failed`. `config` is the JSON of `GET /cluster.json`, plus
/// the tab's `member` and `secretKey`. `level` is the log level, from 1 (error) to 5 (trace).
#[wasm_bindgen]
pub fn start(config: &str, level: u8) {
    let log = log::ConsoleLog {
        level: match level {
            0 | 1 => tracing::Level::ERROR,
            2 => tracing::Level::WARN,
            3 => tracing::Level::INFO,
            4 => tracing::Level::DEBUG,
            _ => tracing::Level::TRACE,
        },
        spans: AtomicU64::new(0),
    };
    // A second start in the same worker keeps the first subscriber.
    let _ = tracing::subscriber::set_global_default(log);
    let config: TabConfig = match serde_json::from_str(config) {
        Ok(config) => config,
        Err(error) => {
            return host::event(
                "failed",
                &format!("the cluster's config cannot be read: {error}"),
            );
        }
    };
    executor::spawn(Box::pin(async move {
        match TabMember::start(config).await {
            Ok(member) => {
                let mut notifications = member.rpc().notifications();
                *MEMBER.lock() = Some(Arc::new(member));
                host::event("started", "");
                while let Some(messages) = notifications.next().await {
                    for message in messages {
                        host::event("notification", &String::from_utf8_lossy(&message));
                    }
                }
            }
            Err(error) => host::event("failed", &error.to_string()),
        }
    }));
}

/// Runs the tasks that are ready. This is the callback of `pralineHost.schedule` and `pralineHost.wake`.
#[wasm_bindgen]
pub fn run() {
    executor::run();
}

/// Handles a JSON-RPC message, and sends the response through `pralineHost.answer`.
#[wasm_bindgen]
pub fn request(id: u32, message: Vec<u8>) {
    let Some(member) = member() else {
        return host::respond(id, &[]);
    };
    executor::spawn(Box::pin(async move {
        let response = member.rpc().answer(&message).await;
        host::respond(id, &response.unwrap_or_default());
    }));
}

/// Notifies the member that the socket to the relay has opened.
#[wasm_bindgen(js_name = relayOpened)]
pub fn relay_opened() {
    if let Some(member) = member() {
        member.relay_opened();
    }
}

/// Notifies the member that the socket to the relay has closed.
#[wasm_bindgen(js_name = relayClosed)]
pub fn relay_closed() {
    if let Some(member) = member() {
        member.relay_closed();
    }
}

/// Passes a message from the relay to the member.
#[wasm_bindgen(js_name = relayMessage)]
pub fn relay_message(message: &[u8]) {
    if let Some(member) = member() {
        member.relay_message(message);
    }
}

/// Flushes the chain to its file, for when the tab may be about to close.
#[wasm_bindgen]
pub fn flush() {
    if let Some(member) = member() {
        member.flush();
    }
}
