//! Connections that stay open, and so have subscriptions: WebSocket and IPC.

mod calls;
mod connection;
mod events;
#[cfg(unix)]
pub(super) mod ipc;
pub(crate) mod websocket;
