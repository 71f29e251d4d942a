//! Formats and writes the lines of a running node.
//!
//! This code runs for each request and each block, so it has a crate of its own, which a release
//! build optimizes although it does not optimize `praline`.

mod blocks;
mod burst;
mod clean;
mod events;
mod folding;
mod following;
mod log_file;
mod printer;
mod private_file;
mod queue;
mod style;
mod time;

pub use clean::{LINE_AGAIN, quoted};
pub use events::Origin;
pub use following::Following;
pub use printer::{Format, Printer, Target};
pub use private_file::{append_private, create_private, open_private};
pub use style::{ColorChoice, Mark, Style};
