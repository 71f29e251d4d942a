//! Defines the control flow of a source: its statements and branches as a graph without cycles.
//!
//! A *unit* is what runs from top to bottom: a function, also of assembly, a modifier, an initializer, or one iteration of a loop. A loop
//! statement calls its iterations. A unit is named by the index of its first node, and its edges only lead forward.
//!
//! *Invariants.* Nodes are ordered by their first byte, and a node comes before those that it
//! contains. Names are as the text has them, joined with dots to a *path*, because only the other
//! files tell what they mean.

use alloy::primitives::Selector;
use std::{collections::HashMap, ops::Range};

/// The targets of the edges that leave a unit: to the next iteration, out of the loop, and out of the function.
pub(super) const AGAIN: usize = usize::MAX - 2;
pub(super) const DONE: usize = usize::MAX - 1;
pub(super) const RETURN: usize = usize::MAX;

/// The control flow of a source.
#[derive(Debug, Default)]
pub(crate) struct Flow {
    pub(super) nodes: Vec<Node>,
    pub(super) functions: Vec<Function>,
    pub(super) contracts: Vec<Contract>,
    /// The sides of each `if`, `?:`, `require`, `assert`, `try` and `switch`.
    pub(super) forks: Vec<Vec<usize>>,
    pub(super) attachments: Vec<Attachment>,
    /// The types of state variables and of the fields of structs, by their [paths](member_path).
    pub(super) members: HashMap<String, Type>,
    pub(super) has_assembly: bool,
    /// Whether a state variable or a field has the type of a function.
    pub(super) stores_functions: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    /// The first node of a function.
    Function,
    /// The first node of a modifier.
    Modifier,
    /// A state variable with a value; a unit of its own.
    Initializer,
    /// The list of a contract's bases, whose arguments run in a creation; a unit of its own.
    Bases,
    /// The first node of an iteration, with the loop's condition and increment.
    Iteration,
    /// A statement of no other kind.
    Plain,
    Loop,
    /// `require` or `assert`.
    Check,
    /// A modifier's `_`.
    Placeholder,
    Revert,
    /// A statement that can end its frame with success, such as assembly with `return`.
    Ending,
    /// A modifier or a base constructor in a function's header.
    Invocation,
    /// A side of a fork.
    Side,
    /// The side on which a check fails.
    Failure,
    /// The way out of a loop whose body has returned.
    Returned,
    /// The way around a function's body, for a modifier that does not reach its `_`.
    Skipped,
}

impl Kind {
    pub(super) fn is_statement(self) -> bool {
        matches!(
            self,
            Self::Initializer
                | Self::Plain
                | Self::Loop
                | Self::Check
                | Self::Placeholder
                | Self::Revert
                | Self::Ending
        )
    }
}

#[derive(Debug)]
pub(super) struct Node {
    pub(super) kind: Kind,
    /// Empty for a side that has no text, such as a missing `else`.
    pub(super) bytes: Range<usize>,
    /// The node that contains it.
    pub(super) parent: Option<usize>,
    pub(super) unit: usize,
    /// The index of the contract that declares it.
    pub(super) contract: Option<usize>,
    /// The nodes that can follow it, or [`AGAIN`], [`DONE`] and [`RETURN`].
    pub(super) next: Vec<usize>,
    /// The names that it calls, without those of the nodes in it.
    pub(super) calls: Vec<Call>,
    /// For each call of a function of assembly, the units with that name.
    pub(super) local_calls: Vec<Vec<usize>>,
    /// The sides of a `try`.
    pub(super) clauses: Vec<usize>,
    /// Whether it is a side of `?:`, which runs before its statement finishes.
    pub(super) is_operand: bool,
    /// Whether it is the side of an `if` or a `?:` to which the IR pipeline jumps: the last one with a text.
    pub(super) is_jumped_to: bool,
    /// What it reverts with, if its text tells.
    pub(super) reason: Option<Reason>,
}

/// Revert data that can be found in a text.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) enum Reason {
    /// The message of `require` or `revert`.
    Text(String),
    /// The path of a constant with such a message.
    Constant(String),
    /// The path of a custom error. In a program, it is its name, or its signature if it has
    /// namesakes.
    Named(String),
    /// The path of a custom error, and a string among its arguments.
    Labelled(String, String),
    /// The selector that assembly has written.
    Selector(Selector),
    Assertion,
    /// No data at all, which many other failures have too.
    Silent,
}

/// A name that may be that of a function or a modifier.
#[derive(Debug)]
pub(super) struct Call {
    pub(super) name: String,
    /// The offset of that name.
    pub(super) at: usize,
    /// The path before the dot, if there is a dot. It is empty for another expression.
    pub(super) qualifier: Option<String>,
    /// The number of arguments; `None` for a function that is used as a value.
    pub(super) arguments: Option<usize>,
    /// The value before the dot, and the first argument, where they are variables.
    pub(super) receiver: Option<Variable>,
    pub(super) first: Option<Variable>,
    /// Whether its node can run without it, as after `&&`.
    pub(super) is_optional: bool,
}

/// As much of a type as tells most overloads apart.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Type {
    /// The path of the type, or that of its innermost elements.
    pub(super) path: String,
    /// The number of arrays and mappings around these.
    pub(super) depth: usize,
}

/// An expression such as `orders[id].owner`.
#[derive(Debug)]
pub(super) struct Variable {
    /// The type of the first name, if the function declares it.
    pub(super) local: Option<Type>,
    /// Each name, with the number of indexes that follow it.
    pub(super) path: Vec<(String, usize)>,
}

/// A function or a modifier with a body.
#[derive(Debug)]
pub(super) struct Function {
    pub(super) name: String,
    /// The type of each parameter, as its paths and signs.
    pub(super) parameters: Vec<Vec<String>>,
    pub(super) first: Option<Type>,
    pub(super) visibility: Visibility,
    pub(super) unit: usize,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Visibility {
    Private,
    Internal,
    Public,
    External,
}

#[derive(Debug)]
pub(super) struct Contract {
    pub(super) name: String,
    pub(super) is_library: bool,
    /// The names of its public state variables, which may override functions.
    pub(super) getters: Vec<String>,
}

/// A library or a function that `using` names.
#[derive(Debug)]
pub(super) struct Attachment {
    pub(super) path: String,
    pub(super) is_library: bool,
    pub(super) is_operator: bool,
    pub(super) is_global: bool,
}

/// Returns the tokens of a path.
pub(super) fn words_of(path: &str) -> Vec<&str> {
    path.split('.')
        .flat_map(|name| [".", name])
        .skip(1)
        .collect()
}

pub(super) fn last_name(path: &str) -> &str {
    path.rsplit('.').next().unwrap_or(path)
}

/// Returns the path of a state variable, or of a field of a struct, from the top of its file.
pub(super) fn member_path(contract: Option<&str>, structure: Option<&str>, name: &str) -> String {
    let names = contract.into_iter().chain(structure).chain([name]);
    Vec::from_iter(names).join(".")
}

impl Flow {
    /// Returns its rough size in memory, bytes.
    pub(crate) fn bytes(&self) -> usize {
        self.nodes.len() * 2 * size_of::<Node>()
    }

    /// Returns the innermost node that contains some bytes.
    pub(super) fn node_at(&self, bytes: &Range<usize>) -> Option<usize> {
        let after = (self.nodes).partition_point(|node| node.bytes.start <= bytes.start);
        let mut index = after.checked_sub(1)?;
        loop {
            let node = &self.nodes[index];
            if !node.bytes.is_empty() && bytes.end <= node.bytes.end {
                return Some(index);
            }
            index = node.parent?;
        }
    }
}
