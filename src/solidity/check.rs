//! Explains a failed check by the values that decided it, and by where each came from.
//!
//! ```text
//! branches   operations → the jumps that decided     condition  source text → its comparisons
//! terms      operations → trees of values            operands   a condition → what it compares
//! fields     an offset in ABI data → its name        names      a term → its source
//! table      operands → the listed values
//! ```
//!
//! *Invariant.* A name follows from the flow of data, which no optimizer can falsify. Source text
//! labels a value only where the instruction and the statement leave no choice.

mod branches;
mod condition;
mod fields;
mod names;
mod operands;
mod table;
mod terms;

pub(crate) use branches::{Site, has_own_error};

use crate::{Narrative, artifacts::Compiled};
use alloy::primitives::{Address, B256, Bytes, U256};
use praline_chain::view::StoredBits;
use std::fmt;

/// The columns up to which names are padded, so that a long one does not push all values aside.
const NAME_COLUMNS_MAX: usize = 48;

/// A failed check with its values.
#[derive(Clone, Debug)]
pub struct Check {
    /// The statement on one line, if the sources establish it.
    pub statement: Option<String>,
    /// The compared values. A computed one is followed by its inputs.
    pub values: Vec<CheckedValue>,
    /// Whether a limit has left out values.
    pub is_truncated: bool,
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
}

/// A value that has decided a check.
#[derive(Clone, Debug)]
#[allow(missing_docs)]
pub struct CheckedValue {
    pub name: String,
    /// The value for a reader.
    pub text: String,
    /// The value as the stack holds it.
    pub word: U256,
    pub origin: Origin,
    /// Where it came from, in words; empty if its name says so.
    pub note: String,
    /// Whether it has gone into the computed value above it.
    pub is_input: bool,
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
    /// The success of a call that has reverted, with the cause in words.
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

/// Explains the frame in which a failure began. `storage` has the contracts that share the frame's
/// storage, the innermost first, with what their frames have hashed.
pub(crate) fn explain(
    site: &Site<'_>,
    storage: (Vec<&Compiled>, crate::storage::Preimages),
    surroundings: Surroundings<'_, '_>,
) -> Option<Check> {
    let decision = site.decision()?;
    let mut terms = terms::Terms::new(site);
    let names = names::Names::new(site, storage, surroundings.names);
    let mut table = table::Table::new(site, names, surroundings);
    for operands in operands::of(site, &decision, &mut terms) {
        table.add_operands(&operands, decision.statement.as_deref().unwrap_or_default());
    }
    table.into_check(decision.statement)
}

impl fmt::Display for Check {
    /// Writes lines that follow the frames of a stack trace. Each begins with its line break.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "\n    {}",
            self.statement.as_deref().unwrap_or("the last check used:")
        )?;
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
            write!(f, "\n      {name:width$}  {text}{comma}{note}")?;
        }
        f.write_str(if self.is_truncated { "\n      …" } else { "" })
    }
}
