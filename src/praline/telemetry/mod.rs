//! Prints the output for people and harnesses: banner, `Listening on`, request lines and logs.
//!
//! The texts follow anvil's, because harnesses parse them. alloy's node bindings read keys and the chain id from the
//! banner. prool waits for `Listening on`, and treats any line on stderr without the word "Warning" as a failed start.
//!
//! *Invariants.* All output goes through one [`Printer`], which never blocks a node; a slow reader loses lines. Text of
//! contracts, clients and peers is cleaned (`clean`). Before the sockets are open, stderr has only warnings. `--quiet`
//! prints nothing.

mod artifacts;
mod banner;
mod clean;
mod config_out;
mod events;
mod folding;
mod log;
mod log_file;
mod notice;
mod printer;
mod progress;
mod size;
mod style;
mod time;

#[cfg(test)]
mod tests;

pub use banner::{Banner, DataPlace, NodeRow};
pub use config_out::{account_keys, config_out};
pub use events::{FailureReasons, narrate};
pub(crate) use events::{Origin, follow};
pub use log::start_tracing;
pub(crate) use notice::Notice;
pub use printer::{Format, Printer, Target};
pub use progress::Progress;
pub(crate) use size::bytes_text;
pub use style::Style;
