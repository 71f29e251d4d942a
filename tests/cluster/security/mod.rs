//! Tests the rights and limits of clients.

mod abuse;
mod contracts;
mod door;
mod full_memory;
mod key_kinds;
mod largest;
mod limits;
mod memory;
mod own_keys;
mod owner;
mod secrets;
mod senders;
mod small_container;
mod tokens;
