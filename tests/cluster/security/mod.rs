//! Tests the rights and limits of clients.

mod abuse;
mod limits;
mod memory;
mod secrets;
mod tokens;
