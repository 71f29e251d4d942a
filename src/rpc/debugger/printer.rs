//! Configures what is printed about executions: Solidity's `console.log`, and traces. `printing` handles mined
//! transactions.

use super::{
    bursts::Bursts, failed_calls::RecentFailures, narration::Narrator, seen::SeenTransactions,
};
use crate::{context::Context, protocol::error::Explanation};
use alloy::primitives::map::AddressSet;
use parking_lot::Mutex;
use praline_chain::evm::trace::tree::TreeStyle;
use praline_replica::api::ChainEvent;
use praline_solidity::StackTrace;
use std::{
    fmt::Display,
    sync::{Arc, OnceLock, atomic::AtomicBool},
};
use tokio::sync::mpsc::Sender;

/// Only a server prints. Testing this constant keeps the code of printing out of the node for tabs.
pub(crate) const CAN_PRINT: bool = cfg!(feature = "server");

/// Receives lines for the user's log.
#[derive(Clone, derive_more::Debug)]
#[debug("Print")]
pub struct Print(pub Arc<dyn Fn(&str) + Send + Sync>);

/// The settings for printed traces.
#[derive(Clone, Debug)]
pub struct Traces {
    /// The receiver of the lines.
    pub print: Print,
    /// The settings for call trees, or `None` to print none.
    pub trees: Option<Trees>,
    /// Whether all instructions of transactions are printed.
    pub opcodes: bool,
}

/// The selection and style of call trees.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Trees {
    /// Whether only failed runs are printed.
    pub failed_only: bool,
    /// The style of the trees.
    pub style: TreeStyle,
}

/// Prints executions. By default, nothing is printed.
#[derive(derive_more::Debug, Default)]
pub(crate) struct ExecutionPrinter {
    pub(crate) console: Option<Print>,
    pub(crate) traces: Option<Traces>,
    /// Matches transactions that may have called the console.
    pub(crate) console_callers: SeenTransactions,
    /// Matches mined transactions.
    pub(crate) mined: SeenTransactions,
    /// The receiver of stack traces.
    pub(crate) stack_traces: Option<Print>,
    /// Matches mined transactions that failed.
    pub(crate) failed: SeenTransactions,
    pub(crate) failed_calls: RecentFailures,
    pub(super) bursts: Bursts,
    /// The explanation of the last call that has failed, which the next one waits for.
    pub(crate) last_explanation: Mutex<Option<Explanation>>,
    /// The addresses without code about which the node has warned.
    pub(crate) without_code: Mutex<AddressSet>,
    #[debug(skip)]
    pub(crate) narrator: Option<Arc<dyn Narrator>>,
    /// The events that a branch has yet to narrate. The queue and its task begin with the first of them. Each keeps
    /// its context, so a branch that is deleted at once is still narrated.
    pub(crate) queue: OnceLock<Sender<(ChainEvent, Arc<Context>)>>,
    /// Whether a line has said that this queue is full.
    pub(super) is_queue_full: AtomicBool,
}

impl ExecutionPrinter {
    /// Creates a printer. Without `console` and `traces`, no execution is repeated.
    pub(crate) fn new(console: Option<Print>, traces: Option<Traces>) -> Self {
        Self {
            console,
            traces,
            ..Self::default()
        }
    }

    /// Creates a printer of the same things for a branch.
    pub(crate) fn beside(&self, branch: &str) -> Self {
        let narrator = (self.narrator.as_ref()).map(|narrator| narrator.of_branch(branch));
        let named = |same: &Print, print: fn(&dyn Narrator, &str)| match narrator.clone() {
            Some(narrator) => Print(Arc::new(move |text: &str| print(&*narrator, text))),
            None => same.clone(),
        };
        let console = |same: &Print| named(same, |narrator, line| narrator.console(line));
        let trace = |same: &Print| named(same, |narrator, text| narrator.trace(text));
        Self {
            console: self.console.as_ref().map(console),
            stack_traces: self.stack_traces.as_ref().map(trace),
            traces: self.traces.as_ref().map(|traces| Traces {
                print: trace(&traces.print),
                ..*traces
            }),
            narrator: narrator.clone(),
            ..Self::default()
        }
    }

    /// Returns whether `console.log` and stack traces appear in the narrator's reports, instead of by themselves.
    pub(crate) fn is_narrated(&self) -> bool {
        CAN_PRINT && (self.narrator.as_ref()).is_some_and(|narrator| narrator.wants_details())
    }

    /// Returns whether mined transactions have output beside the narrator's reports.
    pub(crate) fn prints_separately(&self) -> bool {
        self.traces.is_some()
            || (!self.is_narrated() && (self.console.is_some() || self.stack_traces.is_some()))
    }

    /// Returns whether stack traces are printed.
    pub(crate) fn prints_failures(&self) -> bool {
        self.stack_traces.is_some() || self.is_narrated()
    }

    /// Returns whether `console.log` is printed.
    pub(crate) fn wants_console(&self) -> bool {
        self.console.is_some()
    }

    /// Returns the style of call trees, if there are any.
    pub(crate) fn tree_style(&self) -> Option<TreeStyle> {
        let trees = self.traces.as_ref()?.trees;
        trees.map(|trees| trees.style)
    }

    /// Prints lines of `console.log`.
    pub(crate) fn print_console(&self, lines: &[String]) {
        if let Some(Print(print)) = &self.console {
            for line in lines {
                print(line);
            }
        }
    }

    /// Prints a Solidity stack trace.
    pub(crate) fn print_stack_trace(&self, trace: &StackTrace, link: &str) {
        if let Some(Print(print)) = &self.stack_traces {
            print(&format!("{}{link}\n", trace.explanation()));
        }
    }

    /// Prints why something has no explanation.
    pub(super) fn print_obstacle(&self, subject: impl Display, reason: &str) {
        if let Some(Print(print)) = &self.stack_traces {
            print(&obstacle_line(subject, reason));
        }
    }

    /// Prints the tree of a call, if it is selected.
    pub(crate) fn print_tree(&self, tree: Option<&str>, failed: bool) {
        if let (Some(Traces { print, trees, .. }), Some(tree)) = (&self.traces, tree)
            && (failed || trees.is_some_and(|trees| !trees.failed_only))
        {
            (print.0)(&headed(tree));
        }
    }
}

pub(super) fn obstacle_line(subject: impl Display, reason: &str) -> String {
    format!("    No explanation for {subject}: {reason}")
}

/// Adds anvil's heading to a trace.
pub(crate) fn headed(tree: &str) -> String {
    format!("Traces:\n{}\n", tree.trim_end())
}
