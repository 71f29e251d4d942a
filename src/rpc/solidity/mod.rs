//! Explains a failed run in Solidity's words: its cause, and the functions and lines that led to it.
//!
//! ```text
//! outline    text → functions           code_map   instructions → places; a path → a stack of functions
//! abi        functions and errors       infer      frames → cause and stack
//! cause      the causes and their words recent     the newest failed calls, for the page
//! ```
//!
//! *Invariant.* Where the artifacts leave a doubt, a stack trace has less: no line, no function, or no cause.

mod abi;
mod cause;
mod code_map;
mod infer;
mod outline;
mod recent;
#[cfg(test)]
mod tests;

pub(crate) use {
    abi::Abi,
    cause::Cause,
    infer::{explain, locate},
    outline::Source,
    recent::{FailedCall, RecentFailures},
};

use crate::protocol::format::{Object, write_text};
use alloy::primitives::{Address, Bytes};
use std::fmt;

/// geth's message.
const OUT_OF_GAS: &str = "out of gas";
/// The length to which a cause is cut, characters. A contract chooses its data.
const MESSAGE_MAX: usize = 2_000;
/// The number of lines on either side of a location in its excerpt, and their length in characters.
const LINES_AROUND: usize = 2;
const LINE_MAX: usize = 300;
/// The number of printed frames.
const PRINTED_FRAMES_MAX: usize = 50;

/// A failure in Solidity's words.
#[derive(Clone, Debug)]
pub(crate) struct StackTrace {
    pub(crate) cause: Cause,
    /// The data of the revert.
    pub(crate) data: Bytes,
    /// The innermost frame first.
    frames: Vec<StackFrame>,
}

#[derive(Clone, Debug)]
struct StackFrame {
    /// `None` for code without an artifact, and for a free function.
    contract: Option<String>,
    function: Option<String>,
    location: Option<Location>,
    /// The address of the code; `None` in a creation.
    address: Option<Address>,
}

/// A line of Solidity.
#[derive(Clone, Debug)]
pub(crate) struct Location {
    path: String,
    line: usize,
    /// The lines around it, with the number of the first.
    excerpt: (usize, Vec<String>),
}

impl Location {
    fn new(source: &Source, byte: usize) -> Self {
        let line = source.line(byte);
        let first = line.saturating_sub(LINES_AROUND).max(1);
        let lines = source
            .text
            .lines()
            .take(line + LINES_AROUND)
            .skip(first - 1);
        let cut = |line: &str| line.chars().take(LINE_MAX).collect();
        Self {
            path: source.path.clone(),
            line,
            excerpt: (first, lines.map(cut).collect()),
        }
    }

    pub(crate) fn write(&self, o: &mut Object<'_>) {
        o.text("file", &self.path);
        o.number("line", self.line);
        o.object("excerpt", |o| {
            let (first, lines) = &self.excerpt;
            o.number("firstLine", first);
            o.list("lines", |list| {
                for line in lines {
                    write_text(list.next(), line);
                }
            });
        });
    }
}

impl StackTrace {
    fn message(&self) -> String {
        let mut message = self.cause.to_string();
        if let Some((end, _)) = message.char_indices().nth(MESSAGE_MAX) {
            message.replace_range(end.., "…");
        }
        message
    }

    /// Writes the members of `debug_stackTrace`'s result.
    pub(crate) fn write(&self, o: &mut Object<'_>) {
        o.text("kind", self.cause.kind());
        o.text("message", &self.message());
        o.text("text", &self.to_string());
        o.list("frames", |list| {
            for frame in &self.frames {
                Object::write(list.next(), |o| frame.write(o));
            }
        });
    }
}

impl StackFrame {
    fn write(&self, o: &mut Object<'_>) {
        for (key, name) in [("contract", &self.contract), ("function", &self.function)] {
            if let Some(name) = name {
                o.text(key, name);
            }
        }
        if let Some(location) = &self.location {
            location.write(o);
        }
        if let Some(address) = self.address {
            o.data("address", address);
        }
    }
}

impl fmt::Display for StackTrace {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message())?;
        for frame in self.frames.iter().take(PRINTED_FRAMES_MAX) {
            write!(f, "\n    at {frame}")?;
        }
        match self.frames.len().saturating_sub(PRINTED_FRAMES_MAX) {
            0 => Ok(()),
            more => write!(f, "\n    … {more} more"),
        }
    }
}

impl fmt::Display for StackFrame {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (&self.contract, &self.function) {
            (Some(contract), Some(function)) => write!(f, "{contract}.{function}")?,
            (Some(name), None) | (None, Some(name)) => f.write_str(name)?,
            (None, None) => write!(f, "{}", self.address.unwrap_or_default())?,
        }
        match &self.location {
            Some(Location { path, line, .. }) => write!(f, " ({path}:{line})"),
            None => Ok(()),
        }
    }
}
