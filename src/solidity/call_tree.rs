//! Lists what happened in a transaction, in order: calls, internal functions, storage writes and events.
//!
//! ```text
//! frame       a frame's instructions → rows          rows       the tree while it grows
//! known_code  what the frames of a code share        lines      rows → confirmed lines and names
//! stack       the stack at each instruction          memory     pointers → compound values
//! text        a row → a line for a terminal          signature  declarations → values
//! open_call   arguments and results                  locals     what statements assign
//! ```
//!
//! *Invariant.* A value is shown only if the stack has exactly the shape that the function's declaration calls for.
//! Otherwise it has a [`Doubt`]. Only coverage decides which statements have run.

mod frame;
mod known_code;
mod lines;
mod locals;
mod memory;
mod open_call;
mod rows;
mod signature;
mod stack;
#[cfg(test)]
mod tests;
mod text;

use crate::{Value, artifacts::Project, storage::Place};
use alloy::primitives::{Address, B256, U256};
pub use alloy_json_abi::Param;
use praline_chain::evm::trace::{
    costs::Costs,
    effects::{Effect, FrameEffects},
    paths::Frame,
};
use std::{
    cell::Cell,
    collections::{BTreeMap, HashMap},
    ptr,
    sync::Arc,
};

/// The rows of a transaction. Each is followed by its descendants.
#[derive(Debug)]
pub struct CallTree<'a> {
    /// The rows.
    pub rows: Vec<Row<'a>>,
    /// The path and the text of each source to which a row refers.
    pub sources: Vec<(&'a str, &'a str)>,
    /// For each source, whether it is from a package.
    pub dependencies: Vec<bool>,
    /// The members of each enum by its name in the ABI, unless two different ones have that name.
    pub enums: BTreeMap<String, Vec<&'a str>>,
    /// The short inputs that known code has hashed, such as the keys of mappings.
    pub preimages: BTreeMap<B256, Vec<u8>>,
    /// Whether a limit has left out assignments or rows. Their gas counts for their parents.
    pub is_truncated: bool,
    /// Whether any code that ran has a source map. A getter has one, but no function.
    pub knows_sources: bool,
}

/// One thing that has happened.
#[derive(Debug)]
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
    /// The round of its parent in which it happened.
    pub round: Option<usize>,
    /// What its function has assigned to local variables, in order.
    pub assignments: Vec<Assignment<'a>>,
    /// For a write, the variables in its slot.
    pub places: Vec<Place<'a>>,
    /// What it has read from storage itself, in order and without repetitions.
    pub reads: Vec<Read<'a>>,
}

/// A word that was read from storage.
#[derive(Debug)]
#[allow(missing_docs)]
pub struct Read<'a> {
    pub address: Address,
    pub slot: U256,
    pub word: U256,
    /// The variables in its slot.
    pub places: Vec<Place<'a>>,
}

/// A function in a source.
#[derive(Debug)]
pub struct Code {
    /// The index in [`CallTree::sources`].
    pub source: usize,
    /// Its first and its last line.
    pub lines: [usize; 2],
    /// The first lines of the statements that have run, ascending.
    pub executed: Vec<usize>,
    /// The line at which it has failed.
    pub failed_line: Option<usize>,
    /// The rounds of all its loops, in order.
    pub rounds: Vec<Round>,
    /// What the user has to change to see its local variables.
    pub no_locals: Option<&'static str>,
}

/// One round of a loop.
#[derive(Debug)]
pub struct Round {
    /// The first and the last line of the loop.
    pub lines: [usize; 2],
    /// The offset of the loop in its source.
    pub statement: usize,
    /// Its place among the rounds of its loop, from 1. A long loop lacks those in its middle.
    pub number: usize,
    /// The round of the loop around it.
    pub parent: Option<usize>,
    /// The first lines of its statements that have run, without those in inner loops.
    pub executed: Vec<usize>,
}

/// A new value of a local variable, a parameter or a named result.
#[derive(Debug)]
pub struct Assignment<'a> {
    /// The line on which the assignment begins.
    pub line: usize,
    /// The innermost round in which it happened.
    pub round: Option<usize>,
    /// The variable with its value.
    pub slot: Slot<'a>,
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
    /// The contract and the name of each function that it may be, if several share their code.
    pub twins: Vec<(Option<&'a str>, &'a str)>,
}

/// An argument, a result or a local variable.
#[derive(Clone, Debug)]
pub struct Slot<'a> {
    /// Its name, which may be empty.
    pub name: &'a str,
    /// Its value type in the ABI, or else its declared type.
    pub kind: &'a str,
    /// Its full type in the ABI, if its value can be read.
    pub param: Option<Arc<Param>>,
    /// Its value.
    pub value: Result<Value, Doubt>,
}

/// Why a value is not shown.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[allow(missing_docs)] // the messages say it
pub enum Doubt {
    #[error("it refers to storage, to code, or to a type that Praline cannot resolve")]
    Reference,
    #[error("the compiler has removed, added or moved values of this function")]
    Reshaped,
    #[error("the optimizer may have merged this function with another one")]
    Merged,
    #[error("the transaction has computed too many values before it")]
    TooLate,
    #[error("it is very large, or its data is not well-formed")]
    Unreadable,
}

/// Returns the tree of an execution.
pub fn call_tree<'a>(
    costs: &'a Costs,
    effects: &'a [FrameEffects],
    project: &'a Project,
) -> CallTree<'a> {
    let mut rows = rows::Rows::new(&costs.frames, effects);
    let (mut contracts, mut codes) = (HashMap::new(), HashMap::new());
    let value_room = Cell::new(memory::TREE_BYTES_MAX);
    for (index, frame) in costs.frames.iter().enumerate() {
        // A search hashes the code. The frames of an account share its bytes.
        let key = (frame.address, frame.code.as_ptr(), frame.code.len());
        let contract = *contracts
            .entry(key)
            .or_insert_with(|| project.contract_at(&frame.code, frame.address));
        rows.set_contract(index, contract);
        let code = contract.and_then(|contract| {
            let known = codes.entry((ptr::from_ref(contract), frame.address.is_none()));
            known
                .or_insert_with(|| known_code::KnownCode::new(contract, frame))
                .as_ref()
        });
        frame::add(&mut rows, costs, index, code, &value_room);
    }
    let mut tree = lines::into_tree(rows);
    tree.knows_sources = codes.values().any(Option::is_some);
    for (name, members) in codes.values().flatten().flat_map(|code| code.types.enums()) {
        let known = tree.enums.entry(name).or_insert_with(|| members.to_vec());
        if known != members {
            known.clear();
        }
    }
    tree.enums.retain(|_, members| !members.is_empty());
    tree
}
