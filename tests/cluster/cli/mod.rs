//! Tests the command line as users and their scripts meet it.

mod command_line;
mod earlier_programs;
mod first_hour;
mod flags;
mod node_bindings;
