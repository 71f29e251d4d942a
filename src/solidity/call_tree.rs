//! Lists what happened in a transaction, in order: calls, internal functions, storage writes and events.
//!
//! ```text
//! frame      a frame's instructions → rows, by the profile's walk     rows  the tree while it grows
//! stack      the words of the stack at each instruction               text  a row → a line for a terminal
//! signature  a function's declaration and words → values
//! ```
//!
//! *Invariant.* A value is shown only if the stack has exactly the shape that the function's declaration calls for.
//! Otherwise it has a [`Doubt`].

mod frame;
mod rows;
mod signature;
mod stack;
mod text;

use crate::{Value, artifacts::Project};
use alloy::primitives::Address;
use praline_chain::evm::trace::{
    costs::Costs,
    effects::{Effect, FrameEffects},
    paths::Frame,
};
use std::{collections::HashMap, ptr};

/// The rows of a transaction. Each is followed by its descendants.
#[derive(Debug)]
#[non_exhaustive]
pub struct CallTree<'a> {
    /// The rows.
    pub rows: Vec<Row<'a>>,
    /// The path and the text of each source to which a row refers.
    pub sources: Vec<(&'a str, &'a str)>,
    /// Whether a limit has left out rows. Their gas counts for their parents.
    pub is_truncated: bool,
}

/// One thing that has happened.
#[derive(Debug)]
#[non_exhaustive]
pub struct Row<'a> {
    /// The number of its ancestors.
    pub depth: usize,
    /// What it is.
    pub subject: Subject<'a>,
    /// Its gas, with that of its descendants.
    pub gas: u64,
    /// Whether it was running when its frame failed.
    pub has_failed: bool,
    /// Whether a revert has undone what it did.
    pub is_undone: bool,
    /// The line of its parent's function that led to it.
    pub line: Option<usize>,
    /// Its own function.
    pub code: Option<Code>,
}

/// A function in a source.
#[derive(Debug)]
#[non_exhaustive]
pub struct Code {
    /// The index in [`CallTree::sources`].
    pub source: usize,
    /// Its first and its last line.
    pub lines: [usize; 2],
    /// The lines that have run, ascending.
    pub executed: Vec<usize>,
}

/// The content of a row.
#[derive(Clone, Debug)]
pub enum Subject<'a> {
    /// A call or a creation.
    Call(&'a Frame, &'a FrameEffects),
    /// An internal function or a modifier.
    Function(InternalCall<'a>),
    /// A write, a log or a self-destruction, with the address of the code that made it.
    Effect(&'a Effect, Option<Address>),
}

/// A call of an internal function or of a modifier.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct InternalCall<'a> {
    /// The contract or library that declares it.
    pub contract: Option<&'a str>,
    /// Its name.
    pub name: &'a str,
    /// Whether it is a modifier, whose arguments are not shown.
    pub is_modifier: bool,
    /// Its arguments.
    pub arguments: Vec<Slot<'a>>,
    /// Its results; none if it has not returned.
    pub results: Vec<Slot<'a>>,
}

/// An argument or a result.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Slot<'a> {
    /// Its name, which may be empty.
    pub name: &'a str,
    /// The type of the ABI as which it is read, or else its declared type.
    pub kind: &'a str,
    /// Its value.
    pub value: Result<Value, Doubt>,
}

/// Why a value is not shown.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
#[allow(missing_docs)] // the messages say it
pub enum Doubt {
    #[error("it refers to memory, storage, calldata or code")]
    Reference,
    #[error("the compiler has removed, added or moved values of this function")]
    Reshaped,
    #[error("the optimizer may have merged this function with another one")]
    Merged,
    #[error("the transaction has computed too many values before it")]
    TooLate,
}

/// Returns the tree of an execution.
pub fn call_tree<'a>(
    costs: &'a Costs,
    effects: &'a [FrameEffects],
    project: &'a Project,
) -> CallTree<'a> {
    let mut rows = rows::Rows::new(&costs.frames, effects);
    let (mut contracts, mut codes) = (HashMap::new(), HashMap::new());
    for (index, frame) in costs.frames.iter().enumerate() {
        // A search hashes the code. The frames of an account share its bytes.
        let key = (frame.address, frame.code.as_ptr(), frame.code.len());
        let contract = *contracts
            .entry(key)
            .or_insert_with(|| project.contract_at(&frame.code, frame.address));
        let code = contract.and_then(|contract| {
            let known = codes.entry((ptr::from_ref(contract), frame.address.is_none()));
            known
                .or_insert_with(|| frame::KnownCode::new(contract, frame))
                .as_ref()
        });
        frame::add(&mut rows, costs, index, code);
    }
    rows.into_tree()
}
