//! Persistent connections, which support subscriptions: WebSocket and IPC.

mod calls;
mod connection;
mod events;
#[cfg(unix)]
pub(super) mod ipc;
mod notifier;
pub(crate) mod websocket;
