//! Prints the output for people and harnesses: banner, `Listening on`, request lines and logs.
//!
//! The texts follow anvil's, because harnesses parse them. alloy's node bindings read keys and the chain id from the
//! banner. prool waits for `Listening on`, and treats any line on stderr without the word "Warning" as a failed start.
//!
//! *Invariants.* All output goes through one [`Printer`], which never blocks a node; a slow reader loses lines. Text of
//! contracts, clients and peers is cleaned. Before the sockets are open, stderr has only warnings.
//! `--quiet` prints nothing.

mod artifacts;
mod banner;
mod config_out;
mod log;
mod notice;
mod progress;
mod size;

#[cfg(test)]
mod tests;

pub(crate) use banner::Banner;
pub(crate) use banner::{DataPlace, NodeRow};
pub(crate) use config_out::{account_keys, config_out};
pub(crate) use log::start_tracing;
pub(crate) use notice::Notice;
pub(crate) use praline_output::{Following, Format, Origin, Printer, Style, Target};
pub(crate) use progress::Progress;
pub(crate) use size::bytes_text;
