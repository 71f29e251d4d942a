//! Tests the command line as users and their scripts meet it.

pub(crate) mod command_line;
mod earlier_programs;
mod first_hour;
pub(crate) mod flags;
mod node_bindings;
