//! Tests the transports, and the rights and limits of their clients.

mod contracts;
#[cfg(unix)]
mod endpoints;
mod hostile;
mod limits;
mod page;
mod protocol;
mod subscriptions;
mod tokens;
mod untrusted;
