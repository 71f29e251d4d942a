//! Selects and labels the output of nodes: requests, `console.log` and traces.
//!
//! The node that handles a request prints it and its traces. In a process with several nodes, the node's name precedes
//! the request. The first node of a process prints blocks, with what their transactions did.

use crate::{
    config::{Config, DisplayConfig},
    telemetry::{Format, Origin, Printer},
};
use praline_chain::{block::BlockRecord, evm::trace::tree::TreeStyle};
use praline_rpc::{
    FailureDetail, Narrator, OnRequest, Print, RequestLog, Traces, TransactionReport, Trees,
};
use std::sync::{
    Arc,
    atomic::{AtomicBool, Ordering::Relaxed},
};

/// The selected output beside blocks and the names of requests.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Output {
    /// Leaves out `console.log`.
    pub(crate) no_console: bool,
    /// Trees of frames.
    pub(crate) trees: Option<Trees>,
    /// Every instruction of transactions.
    pub(crate) opcodes: bool,
    /// Parameters and results of requests.
    pub(crate) bodies: bool,
}

impl Output {
    /// Reads the display settings. As in forge, the third `-v` shows failures, the fourth everything.
    pub(super) fn new(display: &DisplayConfig, printer: &Printer) -> Self {
        let style = TreeStyle {
            colored: printer.style().is_colored(),
            storage: display.verbosity >= 5,
        };
        let is_wanted = display.print_traces || display.verbosity >= 3;
        Self {
            no_console: !display.console_log,
            trees: is_wanted.then_some(Trees {
                failed_only: !display.print_traces && display.verbosity == 3,
                style,
            }),
            opcodes: display.log_opcodes,
            bodies: display.log_bodies,
        }
    }
}

/// Prints for one node, with its name if there are several.
#[derive(Clone, Debug)]
pub(super) struct NodeOutput {
    printer: Printer,
    node: Option<String>,
    branch: Option<String>,
    is_muted: Arc<AtomicBool>,
    output: Output,
}

impl NodeOutput {
    pub(super) fn new(config: &Config, name: &str, printer: &Printer, output: Output) -> Self {
        Self {
            printer: printer.clone(),
            node: (config.members.len() > 1).then(|| name.to_owned()),
            branch: None,
            is_muted: Arc::default(),
            output,
        }
    }

    /// Prints something about the chain, unless a client has switched that off.
    fn print(&self, write: impl FnOnce(&Printer, Origin<'_>)) {
        let origin = Origin {
            node: self.node.as_deref(),
            branch: self.branch.as_deref(),
        };
        if !self.is_muted.load(Relaxed) {
            write(&self.printer, origin);
        }
    }

    /// Returns the log of requests.
    pub(super) fn requests(&self) -> OnRequest {
        Arc::new(self.clone())
    }

    /// Returns the printer of `console.log`; `None` saves the work.
    pub(super) fn console(&self) -> Option<Print> {
        if self.printer.format() == Format::Quiet || self.output.no_console {
            return None;
        }
        let node = self.clone();
        let print = move |line: &str| Narrator::console(&node, line);
        Some(Print(Arc::new(print)))
    }

    /// Returns the printer of Solidity stack traces.
    pub(super) fn stack_traces(&self) -> Option<Print> {
        let node = self.clone();
        let print = move |text: &str| node.trace(text);
        (self.printer.format() != Format::Quiet).then(|| Print(Arc::new(print)))
    }

    /// Returns the printer of traces.
    pub(super) fn traces(&self) -> Option<Traces> {
        let Output { trees, opcodes, .. } = self.output;
        let is_wanted = trees.is_some() || opcodes;
        if self.printer.format() == Format::Quiet || !is_wanted {
            return None;
        }
        let node = self.clone();
        let print = move |text: &str| node.trace(text);
        Some(Traces {
            print: Print(Arc::new(print)),
            trees,
            opcodes,
        })
    }
}

impl RequestLog for NodeOutput {
    fn called(&self, method: &str) {
        self.print(|printer, origin| printer.request(origin, method));
    }

    fn wants_bodies(&self) -> bool {
        self.output.bodies && self.printer.format() != Format::Quiet
    }

    fn answered(&self, method: &str, params: &str, response: &str) {
        self.print(|printer, origin| printer.bodies(origin, (method, params), response));
    }

    fn failed(&self, method: &str, params: &str, message: &str) {
        self.print(|printer, origin| {
            printer.failed_request(origin, (method, params), message, None);
        });
    }

    fn refused(&self, message: &str) {
        self.printer.warning(message);
    }

    fn narrator(&self) -> Option<Arc<dyn Narrator>> {
        if self.printer.format() == Format::Quiet {
            return None;
        }
        Some(Arc::new(self.clone()))
    }
}

impl Narrator for NodeOutput {
    fn of_branch(&self, name: &str) -> Arc<dyn Narrator> {
        // The name only serves to tell a branch's lines from those of its parent.
        let is_muted = self.is_muted.load(Relaxed);
        Arc::new(Self {
            branch: (!is_muted || self.printer.format() == Format::Json).then(|| name.to_owned()),
            is_muted: Arc::new(is_muted.into()),
            ..self.clone()
        })
    }

    fn reserve(&self) -> Option<Arc<dyn Narrator>> {
        // Whether the lines appear is decided now, as their place is.
        Some(Arc::new(Self {
            printer: self.printer.reserve(),
            is_muted: Arc::new(self.is_muted.load(Relaxed).into()),
            ..self.clone()
        }))
    }

    fn lacks_sources(&self) {
        self.print(|printer, _| printer.hint_at_sources());
    }

    fn set_muted(&self, is_muted: bool) {
        self.is_muted.store(is_muted, Relaxed);
    }

    /// In JSON, `console` and `trace` are events of their own.
    fn wants_details(&self) -> bool {
        self.printer.format() == Format::Text
    }

    fn wants_units(&self) -> bool {
        self.wants_details() && self.printer.style().is_watched()
    }

    fn wants_events(&self) -> bool {
        self.wants_details() && self.printer.style().is_compact()
    }

    fn forwarded(&self, leader: &str) {
        self.print(|printer, origin| printer.forwarded(origin, leader));
    }

    fn console(&self, line: &str) {
        self.print(|printer, origin| printer.console(origin, line));
    }

    fn trace(&self, text: &str) {
        self.print(|printer, origin| printer.trace(origin, text));
    }

    fn block(&self, block: &BlockRecord, transactions: &[TransactionReport]) {
        self.print(|printer, origin| printer.block(origin, block, transactions, None));
    }

    fn block_by(&self, leader: &str, block: &BlockRecord, transactions: &[TransactionReport]) {
        // A node without peers prints exactly anvil's lines.
        let leader = self.node.is_some().then_some(leader);
        self.print(|printer, origin| printer.block(origin, block, transactions, leader));
    }

    fn removed(&self, blocks: &[Arc<BlockRecord>]) {
        self.print(|printer, origin| printer.removed(origin, blocks));
    }

    fn explained(&self, method: &str, params: &str, message: &str, detail: FailureDetail<'_>) {
        let request = (method, params);
        self.print(|printer, origin| {
            printer.failed_request(origin, request, message, Some(detail));
        });
    }
}
