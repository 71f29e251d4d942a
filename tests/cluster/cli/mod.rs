//! Tests the command line as users and their scripts call it.

mod command_line;
mod earlier_programs;
pub(crate) mod files;
mod first_hour;
mod flags;
mod image;
mod newcomer;
mod node_bindings;
mod operator;
mod printed_blocks;
mod targets;
mod terminal;
