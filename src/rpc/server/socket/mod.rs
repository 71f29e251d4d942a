//! Persistent connections, which support subscriptions: WebSocket and IPC.

mod calls;
pub(super) mod connection;
mod events;
#[cfg(unix)]
pub(super) mod ipc;
mod movable;
mod notifier;
pub(crate) mod websocket;
