//! Reads a compiler's artifacts, and explains a failed run with them: its cause, and its Solidity stack trace.
//!
//! ```text
//! artifacts/  directory → contracts, source maps    code_map     instruction → source span
//! outline     source text → functions               infer        failed frames → cause and stack trace
//! abi         functions, errors and events          stack_trace  the result, and its text
//! cause       the causes and their messages         decode/      calls, logs and proxies → names
//! values      bytes → values → text                 profile      instructions → gas by function
//! gas         calls → gas by contract and function  coverage/    frames → statements and branches that ran
//! syntax      source text → tokens and declarations realign      a shifted source map → one that fits
//! gaps        what a report does not know           scope        the sources of a report
//! check       a failed check → its values           storage      a slot → its variables
//! types       a name → its declaration and type     call_stack   path → running functions
//! call_tree   instructions → calls and writes       inquiry      a stack trace → values and causes
//! ```
//!
//! *Invariants.* If the artifacts are ambiguous, a stack trace omits the line, function or cause; it never guesses. The
//! crate returns values, and has no part of JSON-RPC. It needs no runtime, so it also builds for a browser.

mod abi;
mod artifacts;
mod call_stack;
pub mod call_tree;
mod cause;
pub mod check;
mod code_map;
mod coverage;
mod decode;
#[cfg(feature = "fuzzing")]
pub mod fuzz;
mod gaps;
mod gas;
mod infer;
mod inquiry;
mod outline;
mod profile;
mod realign;
mod scope;
mod stack_trace;
pub mod storage;
mod suspects;
mod syntax;
#[cfg(test)]
mod testing;
#[cfg(test)]
mod tests;
mod types;
mod values;

pub use artifacts::{
    Artifact, ArtifactError, Artifacts, Bundle, Compiled, ContractNames, DEFAULT_LIMIT,
    Directories, FILE_BYTES_MAX, Index, Listed, Project, Publication, Record, SourceFile, Sources,
    Unreadable, hardhat_config, project_around, source_map_text,
};
pub use artifacts::{ForkedNetwork, FoundryConfig, projects_below};
pub use cause::Cause;
pub use coverage::{
    BranchCoverage, Count, Coverage, CoverageReport, FileCoverage, FunctionCoverage, LineCoverage,
    StatementCoverage,
};
pub use decode::{Accounts, Creation, Decoded, Decoder, Identity, Narrative, ProxyKind, Unit};
pub use gaps::{Gap, GapKind, UnknownCode};
pub use gas::{GasRow, GasUsage};
pub use infer::{explain, locate};
pub use inquiry::{explain_with_caught, explain_with_values};
pub use profile::{Profile, ProfileNode, profile};
pub use scope::{INCLUDED, Scope, check_included};
pub use stack_trace::Branch;
pub use stack_trace::{Location, StackFrame, StackTrace};
pub use values::{Argument, Value};

/// Replaces the control characters of a name from an artifact, which would forge lines and colours in a terminal.
fn printable(name: &str) -> String {
    name.replace(char::is_control, "\u{fffd}")
}
