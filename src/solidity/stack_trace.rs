//! Defines a Solidity stack trace, and its text.

use crate::{Cause, check::Check, outline::Source};
use alloy::primitives::{Address, Bytes};
use std::fmt;

/// The limit on the characters of a message, because a contract controls its revert data.
const MESSAGE_MAX: usize = 2_000;
/// The number of lines on either side of a location in its excerpt, and their length in characters.
const LINES_AROUND: usize = 2;
const LINE_MAX: usize = 300;
/// The limit on printed frames.
const PRINTED_FRAMES_MAX: usize = 50;

/// The cause of a failure, and the Solidity functions that led to it.
#[derive(Clone, Debug)]
pub struct StackTrace {
    /// Why the innermost frame failed.
    pub cause: Cause,
    /// The revert data.
    pub data: Bytes,
    /// The frames, the innermost first.
    pub frames: Vec<StackFrame>,
    /// The values that decided the failure, if they were asked for.
    pub check: Option<Check>,
    /// The cause with the names of accounts and the units of amounts, if values were asked for.
    pub named_cause: Option<String>,
    /// The inner calls whose failures have led to this one, each with its headline.
    pub caused_by: Vec<(String, StackTrace)>,
    /// The inner calls that have failed without causing anything, if they were asked for.
    pub also_failed: Vec<(String, StackTrace)>,
    /// The `if` statements around the check, the innermost first.
    pub enclosed_by: Vec<Branch>,
    /// The branches that have chosen the result that the check has tested, the nearest first.
    pub decided_by: Vec<Branch>,
    /// Whether the cause was found without an artifact's ABI.
    pub(crate) is_beyond_abis: bool,
    /// Whether a frame has run a code of the forked network whose sources are not fetched.
    pub(crate) has_forked_code: bool,
    /// What a reader sees in place of the frames that have only an address, in their order.
    pub(crate) labels: Vec<String>,
}

/// A branch that has led to a failed check, with its values.
#[derive(Clone, Debug)]
pub struct Branch {
    /// Its function and line, unless it encloses the check.
    pub place: Option<String>,
    /// Its condition, with the values.
    pub check: Check,
}

/// Writes lines that each begin with their line break.
impl fmt::Display for Branch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (&self.place, &self.check.statement) {
            (None, statement) => write!(
                f,
                "\n    inside {}",
                statement.as_deref().unwrap_or("a branch")
            )?,
            (Some(place), None) => write!(f, "\n    decided by a branch in {place}, which used:")?,
            (Some(place), Some(statement)) => {
                write!(f, "\n    decided by {place}\n    {statement}")?;
            }
        }
        self.check.write_values(f)
    }
}

/// A function call in a stack trace.
#[derive(Clone, Debug)]
pub struct StackFrame {
    /// `None` for code without an artifact, and for a free function.
    pub contract: Option<String>,
    /// The function or modifier, if it is known.
    pub function: Option<String>,
    /// The running statement, or else the declaration of the function or contract.
    pub location: Option<Location>,
    /// The address of the code; `None` in a creation.
    pub address: Option<Address>,
    /// Whether a mock has responded, so that none of the code ran.
    pub is_mocked: bool,
}

/// A line of Solidity.
#[derive(Clone, Debug)]
pub struct Location {
    /// The path of the source file.
    pub path: String,
    /// The line number, from 1.
    pub line: usize,
    /// The line with those around it.
    pub excerpt: Vec<String>,
    /// The number of the excerpt's first line.
    pub excerpt_start: usize,
}

impl Location {
    pub(crate) fn new(source: &Source, byte: usize) -> Self {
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
            excerpt: lines.map(cut).collect(),
            excerpt_start: first,
        }
    }
}

impl StackTrace {
    pub(crate) fn new(cause: Cause, data: Bytes, frames: Vec<StackFrame>) -> Self {
        Self {
            cause,
            data,
            frames,
            check: None,
            named_cause: None,
            caused_by: Vec::new(),
            also_failed: Vec::new(),
            enclosed_by: Vec::new(),
            decided_by: Vec::new(),
            is_beyond_abis: false,
            has_forked_code: false,
            labels: Vec::new(),
        }
    }

    /// Returns the cause as far as the artifacts' ABIs tell it, which is all that Hardhat knows.
    pub fn cause_by_abis(&self) -> Cause {
        if self.is_beyond_abis {
            Cause::of_revert(&self.data)
        } else {
            self.cause.clone()
        }
    }

    /// Returns whether it passes through a contract of the forked network, whose sources the node
    /// could fetch but does not.
    pub fn lacks_sources(&self) -> bool {
        let mut inner = self.caused_by.iter().chain(&self.also_failed);
        self.has_forked_code || inner.any(|(_, inner)| inner.lacks_sources())
    }

    /// Returns the cause as text, truncated if it is long.
    pub fn message(&self) -> String {
        truncated(self.cause.to_string())
    }

    /// Returns the lines of its check.
    pub fn check_text(&self) -> String {
        self.check.as_ref().map_or_default(Check::to_string)
    }

    /// Returns the whole text for a reader, with the check below its frame, and the inner failures.
    pub fn explanation(&self) -> String {
        let cause = self
            .named_cause
            .clone()
            .unwrap_or_else(|| self.cause.to_string());
        let mut check = self.check_text();
        check.extend(self.enclosed_by.iter().map(Branch::to_string));
        let mut text = self.lines(cause, &check, &self.labels);
        text.extend(self.decided_by.iter().map(Branch::to_string));
        for (call, inner) in &self.caused_by {
            let word = if self.cause == Cause::FailedItems {
                "failed:"
            } else {
                "caused by"
            };
            text.extend(["\n    ", word, " ", call, ", which ", &inner.explanation()]);
        }
        for (call, inner) in &self.also_failed {
            text.extend([
                "\n    also failed, and was caught: ",
                call,
                ", which ",
                &inner.explanation(),
            ]);
        }
        text
    }

    /// Returns its rough size in memory.
    pub fn bytes(&self) -> usize {
        let inner = self
            .caused_by
            .iter()
            .chain(&self.also_failed)
            .map(|(call, inner)| call.len() + inner.bytes());
        let branches = self.enclosed_by.iter().chain(&self.decided_by);
        self.frames.len() * LINES_AROUND * LINE_MAX
            + 3 * self.data.len()
            + self.check.as_ref().map_or(0, Check::bytes)
            + branches.map(|branch| branch.check.bytes()).sum::<usize>()
            + inner.sum::<usize>()
    }

    /// Returns a description of the cause, followed by the frames.
    pub(crate) fn text_with(&self, cause: String) -> String {
        self.lines(cause, "", &[])
    }

    fn lines(&self, cause: String, check: &str, labels: &[String]) -> String {
        let mut lines = vec![truncated(cause)];
        let mut labels = labels.iter();
        let checked = self.check.as_ref().map_or(0, |check| check.frame);
        for (index, frame) in self.frames.iter().take(PRINTED_FRAMES_MAX).enumerate() {
            let below = if index == checked { check } else { "" };
            let is_unknown = frame.contract.is_none() && frame.function.is_none();
            lines.push(match is_unknown.then(|| labels.next()).flatten() {
                Some(label) if !frame.is_mocked => format!("at {label}{below}"),
                _ => format!("at {frame}{below}"),
            });
        }
        let more = self.frames.len().saturating_sub(PRINTED_FRAMES_MAX);
        lines.extend((more > 0).then(|| format!("… {more} more")));
        lines.join("\n    ")
    }
}

pub(crate) fn truncated(mut message: String) -> String {
    if let Some((end, _)) = message.char_indices().nth(MESSAGE_MAX) {
        message.replace_range(end.., "…");
    }
    message
}

impl fmt::Display for StackTrace {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text_with(self.cause.to_string()))
    }
}

impl fmt::Display for StackFrame {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // An artifact is a file from anywhere, and a line break in a name would forge a line of the output.
        let printable = |text: &String| crate::printable(text);
        let (contract, function) = (self.contract.as_ref(), self.function.as_ref());
        match (contract.map(printable), function.map(printable)) {
            (Some(contract), Some(function)) => write!(f, "{contract}.{function}")?,
            (Some(name), None) | (None, Some(name)) => f.write_str(&name)?,
            (None, None) => write!(f, "{}", self.address.unwrap_or_default())?,
        }
        if let Some(Location { path, line, .. }) = &self.location {
            write!(f, " ({}:{line})", printable(path))?;
        }
        f.write_str(if self.is_mocked { " [mocked]" } else { "" })
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_name_cannot_begin_a_line() {
        let frame = super::StackFrame {
            contract: Some("A\nListening on".to_owned()),
            function: Some("f".to_owned()),
            location: None,
            address: None,
            is_mocked: false,
        };
        assert_eq!(frame.to_string(), "A\u{fffd}Listening on.f");
    }
}
