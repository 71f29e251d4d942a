//! Explains a failed check by the values that decided it, and by where each came from.
//!
//! ```text
//! branches   operations → the jumps that decided     condition  source text → its comparisons
//! terms      operations → trees of values            operands   a condition → what it compares
//! fields     an offset in ABI data → its name        names      a term → its source
//! table      operands → the listed values           culprit    the inner failure that decided
//! readable   a number → its unit or age             hashes     a hash → what was hashed
//! examiner   a frame → all that it contributes
//! verdict    a returned constant → what chose it    lookahead  a jump → where its sides lead
//! ```
//!
//! *Invariant.* A name follows from the flow of data, which no optimizer can falsify. Source text
//! labels a value only where the instruction and the statement leave no choice.

mod branches;
mod condition;
mod culprit;
mod examiner;
mod fields;
mod hashes;
mod lookahead;
mod names;
mod operands;
mod readable;
mod table;
mod terms;
#[cfg(test)]
mod tests;
mod verdict;

pub(crate) use branches::{Site, has_own_error};
pub(crate) use culprit::{failed_call, is_inside, shortage};
pub(crate) use examiner::{Examiner, Findings};

use crate::{Narrative, artifacts::Compiled};
use alloy::primitives::{Address, B256, Bytes, U256};
use praline_chain::{evm::trace::failed_run::Frame, view::StoredBits};
use std::fmt;

/// The columns up to which names are padded, so that a long one does not push all values aside.
const NAME_COLUMNS_MAX: usize = 48;

/// A failed check with its values.
#[derive(Clone, Debug, Default)]
pub struct Check {
    /// The statement on one line, if the sources establish it.
    pub statement: Option<String>,
    /// The compared values. A computed one is followed by its inputs.
    pub values: Vec<CheckedValue>,
    /// Whether a limit has left out values.
    pub is_truncated: bool,
    /// The index of the frame that has the statement.
    pub(crate) frame: usize,
}

impl Check {
    /// Returns its rough size in memory.
    pub fn bytes(&self) -> usize {
        let sizes = self.values.iter().map(|value| {
            let input = match &value.origin {
                Origin::Storage {
                    writer: Some(Writer::Transaction { input, .. }),
                    ..
                } => input.len(),
                _ => 0,
            };
            size_of_val(value) + value.name.len() + value.text.len() + value.note.len() + input
        });
        sizes.sum()
    }

    /// Returns whether a value says more than a constant of the code would.
    fn has_named_value(&self) -> bool {
        let is_named =
            |value: &CheckedValue| !matches!(value.origin, Origin::Computed) || value.is_input;
        self.values.iter().any(is_named)
    }

    /// Removes the values that other checks have listed, unless they have inputs or are some.
    fn leave_out<'a>(&mut self, others: impl Iterator<Item = &'a Self>) {
        let shown: Vec<_> = others.flat_map(|other| &other.values).collect();
        let is_shown = |value: &CheckedValue| {
            shown
                .iter()
                .any(|other| other.name == value.name && other.word == value.word)
        };
        if self.values.iter().all(|value| !value.is_input) {
            self.values.retain(|value| !is_shown(value));
        }
    }
}

/// A value that has decided a check.
#[derive(Clone, Debug)]
#[allow(missing_docs)]
pub struct CheckedValue {
    pub name: String,
    /// The value for a reader.
    pub text: String,
    /// A number in its unit, or as a distance in time.
    pub readable: Option<String>,
    /// The value as the stack holds it.
    pub word: U256,
    pub origin: Origin,
    /// Where it came from, in words; empty if its name says so.
    pub note: String,
    /// Whether it has gone into the computed value above it.
    pub is_input: bool,
}

impl CheckedValue {
    /// Creates a value that is no operand of an instruction.
    fn fact(name: &str, word: U256, text: String, note: &str) -> Self {
        Self {
            name: crate::printable(name),
            text,
            readable: None,
            word,
            origin: Origin::Computed,
            note: crate::printable(note),
            is_input: false,
        }
    }
}

/// Where a value came from.
#[derive(Clone, Debug)]
#[allow(missing_docs)]
pub enum Origin {
    Argument,
    /// The sender, the ether or another property of the call.
    Message,
    Block,
    /// The balance or the code of an account.
    Account,
    /// The result or the success of another call.
    Call,
    /// Not used, because a failed call is explained as a cause of its own.
    FailedCall(String),
    Storage {
        address: Address,
        slot: U256,
        writer: Option<Writer>,
    },
    Transient,
    Computed,
}

/// What last changed a variable.
#[derive(Clone, Debug)]
#[allow(missing_docs)]
pub enum Writer {
    /// The failed execution itself.
    Execution,
    Transaction {
        block: u64,
        hash: B256,
        to: Option<Address>,
        input: Bytes,
    },
    /// A cheat or a loaded state, after a block.
    Cheat(u64),
    Dump,
    /// Something up to a block whose history is pruned.
    Pruned(u64),
    Fork,
    Genesis,
    NeverSet,
}

impl Writer {
    /// Returns its name in JSON, with its block and its transaction.
    pub fn parts(&self) -> (&'static str, Option<u64>, Option<B256>) {
        match self {
            Self::Execution => ("self", None, None),
            Self::Transaction { block, hash, .. } => ("transaction", Some(*block), Some(*hash)),
            Self::Cheat(block) => ("cheat", Some(*block), None),
            Self::Dump => ("dump", None, None),
            Self::Pruned(block) => ("pruned", Some(*block), None),
            Self::Fork => ("fork", None, None),
            Self::Genesis => ("genesis", None, None),
            Self::NeverSet => ("never", None, None),
        }
    }
}

/// What an explanation needs to know of the chain.
#[derive(Clone, Copy)]
pub struct Surroundings<'a, 'n> {
    /// The names of accounts and calls.
    pub names: &'a Narrative<'n>,
    /// Finds what last changed a variable before the execution.
    pub writer: &'a dyn Fn(&StoredBits) -> Option<Writer>,
}

impl fmt::Debug for Surroundings<'_, '_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Surroundings").finish_non_exhaustive()
    }
}

/// The frames down to the one in which a failure began, with their contracts.
pub(crate) type Callers<'a> = [(&'a Frame, Option<&'a Compiled>)];

/// Writes lines that follow a frame of a stack trace. Each begins with its line break.
impl fmt::Display for Check {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let heading = self.statement.as_deref().unwrap_or("the last check used:");
        write!(f, "\n    {heading}")?;
        self.write_values(f)
    }
}

impl Check {
    /// Takes the units from an earlier explanation of the same failure.
    pub fn take_units(&mut self, earlier: &Self) {
        for value in &mut self.values {
            let mut same = earlier.values.iter();
            let same = same.find(|other| other.name == value.name && other.word == value.word);
            value.readable = same.and_then(|other| other.readable.clone());
        }
    }

    pub(crate) fn write_values(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let indented = |value: &CheckedValue| {
            format!("{}{}", if value.is_input { "  " } else { "" }, value.name)
        };
        let widths = self
            .values
            .iter()
            .map(|value| indented(value).chars().count());
        let width = widths
            .filter(|width| *width <= NAME_COLUMNS_MAX)
            .max()
            .unwrap_or(0);
        for value in &self.values {
            let (name, CheckedValue { text, note, .. }) = (indented(value), value);
            let comma = if note.is_empty() { "" } else { ", " };
            let readable = value
                .readable
                .as_ref()
                .map_or_default(|text| format!(" ({text})"));
            write!(f, "\n      {name:width$}  {text}{readable}{comma}{note}")?;
        }
        f.write_str(if self.is_truncated { "\n      …" } else { "" })
    }
}
