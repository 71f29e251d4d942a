//! Reports each new block with what its transactions did: the call by name, its `console.log`, and its failure.
//!
//! *Invariant.* A report waits for no quorum, and fetches no facts on a fork, so the chain is the same with and without
//! output.

use super::{explanations::FailureDetail, missing_code, printer::Print};
use crate::{
    context::{
        Context,
        call::{CHAIN_PREFIX, Call},
        execution::with_context,
        report::request_log::RequestLog,
        writers::{Start, Writers},
    },
    debugger::{
        contracts::Lookup,
        failures::{may_have_failure, reason_in},
        traces::{Deadline, with_block},
    },
    protocol::{
        error::RpcError,
        limits::{CallGas, Group},
    },
};
use alloy::{
    consensus::Transaction as _,
    primitives::{B256, KECCAK256_EMPTY, Log, map::B256Set},
};
use praline_chain::{
    block::BlockRecord,
    cancel::NEVER_CANCELLED,
    evm::trace::{
        TraceLimits, TraceMemory,
        console::transaction_lines,
        failed_run::{self, Detail},
        rehearsal::gets_further_under,
    },
    spec::Hardfork,
    state::StateRead,
    transaction::SignedTransaction,
    view::View,
};
use praline_replica::api::ChainEvent;
use praline_solidity::{Cause, Decoder, Narrative, Project, StackTrace};
use praline_types::Term;
use std::{
    cell::LazyCell,
    ops::Deref,
    sync::{Arc, Weak},
};

/// The number of failed transactions of a block that are explained. Each is executed again.
const FAILURES_MAX: usize = 64;
/// The number of a transaction's events that are printed.
const EVENTS_MAX: usize = 8;

/// Receives everything that is printed about one chain.
pub trait Narrator: RequestLog {
    /// Returns the narrator for a branch.
    fn of_branch(&self, name: &str) -> Arc<dyn Narrator>;

    /// Returns whether `console.log` and stack traces are part of the reports below. Otherwise the node that received
    /// a request prints them separately.
    fn wants_details(&self) -> bool;

    /// Returns whether a person reads the reports, so that amounts have their decimals.
    fn wants_units(&self) -> bool {
        false
    }

    /// Returns whether the reports of transactions list their events.
    fn wants_events(&self) -> bool {
        false
    }

    /// Reports that this node passes a client's write on to the leader.
    fn forwarded(&self, _leader: &str) {}

    /// Switches the reports about this chain off or on.
    fn set_muted(&self, _is_muted: bool) {}

    /// Returns a narrator whose lines appear at the present place in the output. Later lines wait
    /// until it is dropped.
    fn reserve(&self) -> Option<Arc<dyn Narrator>> {
        None
    }

    /// Reports that the last failure was in a forked contract whose sources could be fetched.
    fn lacks_sources(&self) {}

    /// Reports a line of a call's `console.log`.
    fn console(&self, line: &str);

    /// Reports a call tree or a stack trace.
    fn trace(&self, text: &str);

    /// Reports a new block, with a report for each transaction.
    fn block(&self, block: &BlockRecord, transactions: &[TransactionReport]);

    /// Replaces [`Self::block`] if it is known which leader has mined the block.
    fn block_by(&self, _leader: &str, block: &BlockRecord, transactions: &[TransactionReport]) {
        self.block(block, transactions);
    }

    /// Reports that blocks left the chain, the highest first.
    fn removed(&self, blocks: &[Arc<BlockRecord>]);

    /// Replaces [`RequestLog::failed`] for a call whose failure was explained or counted.
    fn explained(&self, method: &str, params: &str, message: &str, detail: FailureDetail<'_>);
}

/// What a mined transaction did.
#[derive(Clone, Debug, Default)]
pub struct TransactionReport {
    /// The call in one line: `Router.route(amount: 5) from Account 0`.
    pub headline: String,
    /// The lines of `console.log`.
    pub console: Vec<String>,
    /// Why it failed, with anvil's text.
    pub reason: Option<String>,
    /// The lines that take the place of anvil's `Error:` line, or that explain failed items.
    pub failure: Option<String>,
    /// Its first events, one line each.
    pub events: Vec<String>,
    /// Whether it has failed in a forked contract whose sources could be fetched.
    pub(crate) lacks_sources: bool,
    /// Why its failure has no explanation.
    obstacle: Option<String>,
}

/// Turns the events of a chain into reports for its [`Narrator`].
#[derive(Debug)]
pub struct Narration {
    context: Weak<Context>,
    /// The transactions of the next blocks that may have called the console.
    console_callers: B256Set,
    /// The term of the entry whose events come next, and the name of that term's leader.
    leader: Option<(Term, String)>,
}

impl Narration {
    pub(crate) fn new(context: &Arc<Context>) -> Self {
        Self {
            context: Arc::downgrade(context),
            console_callers: B256Set::default(),
            leader: None,
        }
    }

    /// Announces the term of the entry whose events follow. Its leader stays unknown if this node
    /// is already in a later term, for example while it catches up.
    pub fn begin_entry(&mut self, term: Term) {
        self.leader.take_if(|(known_term, _)| *known_term != term);
        if self.leader.is_none()
            && let Some(context) = self.context.upgrade()
            && let Some(peers) = context.node.peers()
            && let Some(leader) = peers.leader()
            && leader.term == term
        {
            self.leader = Some((term, leader.name));
        }
    }

    /// Says that events were missed.
    pub fn missed(&self) {
        if let Some(context) = self.context.upgrade() {
            report_missed_blocks(&context);
        }
    }

    /// Processes the next event.
    pub async fn event(&mut self, event: ChainEvent) {
        let Some(context) = self.context.upgrade() else {
            return;
        };
        let Some(narrator) = &context.printer.narrator else {
            return;
        };
        match event {
            ChainEvent::Console(hash) if context.printer.wants_console() => {
                self.console_callers.insert(hash);
            }
            ChainEvent::Block(block) => {
                let hashes = block.transactions.iter().map(|mined| *mined.hash());
                let callers = hashes.filter(|hash| self.console_callers.remove(hash));
                let callers: B256Set = callers.collect();
                let reports = reports(&context, &block, callers).await;
                let obstacle = match &reports {
                    Ok(reports) => reports.iter().find_map(|report| report.obstacle.clone()),
                    Err(error) => (0..block.transactions.len())
                        .any(|index| may_have_failure(&block, index))
                        .then(|| error.message().to_owned()),
                };
                let reports = reports.unwrap_or_default();
                match &self.leader {
                    Some((_, leader)) => narrator.block_by(leader, &block, &reports),
                    None => narrator.block(&block, &reports),
                }
                if let Some(reason) = obstacle
                    && context.printer.is_narrated()
                {
                    let subject = format_args!("some failures of block {}", block.header.number);
                    context.printer.print_obstacle(subject, &reason);
                }
                if reports.iter().any(|report| report.lacks_sources) {
                    narrator.lacks_sources();
                }
            }
            // The blocks of an entry precede it, unless their events were missed.
            ChainEvent::Entry(_) => self.console_callers.clear(),
            ChainEvent::Removed(blocks) => narrator.removed(&blocks),
            _ => {}
        }
    }
}

/// Says that the queue of a chain's events has overflowed.
pub(super) fn report_missed_blocks(context: &Context) {
    if let Some(Print(print)) = &context.printer.stack_traces {
        print(
            "Blocks arrive faster than they can be printed, so some are left out with their explanations.",
        );
    }
}

async fn reports(
    context: &Arc<Context>,
    block: &Arc<BlockRecord>,
    console_callers: B256Set,
) -> Result<Vec<TransactionReport>, RpcError> {
    if block.transactions.is_empty() {
        return Ok(Vec::new());
    }
    if has_only_payments(context, block) {
        // Without code there is nothing to look up, and a thread switch would cost more than the work.
        let mut reports = vec![TransactionReport::default(); block.transactions.len()];
        add_headlines(context, &local_view(context), None, block, &mut reports);
        return Ok(reports);
    }
    let (own, block) = (Arc::clone(context), Arc::clone(block));
    let work = move || Ok(describe(&own, &block, &console_callers));
    Call::own(context).run(work).await
}

/// Returns whether all transactions succeeded, and paid accounts without code.
fn has_only_payments(context: &Context, block: &BlockRecord) -> bool {
    let chain = context.backend.local();
    let is_payment = |transaction: &Arc<SignedTransaction>| {
        let account = (transaction.envelope.to()).map(|to| chain.state().account(to));
        transaction.envelope.input().is_empty()
            && matches!(account, Some(Ok(account)) if account.is_none_or(|it| it.code_hash == KECCAK256_EMPTY))
    };
    block.transactions.iter().all(is_payment)
        && block.receipts.iter().all(|record| record.receipt.status())
}

pub(crate) fn local_view(context: &Context) -> View {
    let backend = &context.backend;
    let archive = Arc::clone(backend.archive());
    View::new(backend.local(), archive, backend.now_ms())
}

/// Calls `run` with the names after a block. Without that block or its state, the newest state gives them. This blocks.
pub(crate) fn with_names<T>(
    call: &Call,
    block: Option<B256>,
    run: impl FnOnce(&Narrative<'_>) -> Result<T, RpcError>,
) -> Result<T, RpcError> {
    let view = call.local_view();
    names_in(call, &view, &call.lookup().project(&view), block, run)
}

pub(crate) fn names_in<T>(
    context: &Context,
    view: &View,
    project: &Project,
    block: Option<B256>,
    run: impl FnOnce(&Narrative<'_>) -> Result<T, RpcError>,
) -> Result<T, RpcError> {
    let chain = view.chain();
    let older = block.filter(|hash| *hash != chain.head().hash);
    let older = older.and_then(|hash| view.block_and_state(hash.into()).ok());
    let (header, state): (_, &dyn StateRead) = match &older {
        Some(at) => (&at.block.header, at.state.as_ref()),
        None => (&chain.head().header, chain.state()),
    };
    let accounts = chain.accounts();
    let has_units =
        (context.printer.narrator.as_ref()).is_some_and(|narrator| narrator.wants_units());
    with_context(view, header, state, CallGas::default(), |evm| {
        run(&Narrative::new(Decoder::new(project, evm), &accounts).with_units(has_units))
    })
}

fn add_headlines(
    context: &Context,
    view: &View,
    project: Option<&Project>,
    block: &BlockRecord,
    reports: &mut [TransactionReport],
) {
    // Without artifacts no name depends on the block, whose state may be on disk.
    let (at, none) = (project.map(|_| block.hash), Project::default());
    let narrator = context.printer.narrator.as_ref();
    let wants_events = narrator.is_some_and(|narrator| narrator.wants_events());
    // Without a headline, a transaction still has anvil's lines.
    let _ = names_in(context, view, project.unwrap_or(&none), at, |names| {
        for (report, mined) in reports.iter_mut().zip(&block.transactions) {
            let envelope = &mined.envelope;
            let (to, input, value) = (envelope.to(), envelope.input(), envelope.value());
            report.headline = names.headline(Some(mined.sender), to, input, value);
        }
        if wants_events {
            for (report, record) in reports.iter_mut().zip(&block.receipts) {
                report.events = event_lines(names, record.receipt.logs());
            }
        }
        Ok(())
    });
}

fn event_lines(names: &Narrative<'_>, logs: &[Log]) -> Vec<String> {
    let shown = logs.iter().take(EVENTS_MAX);
    let mut lines: Vec<_> = shown.map(|log| names.event_line(log)).collect();
    if logs.len() > EVENTS_MAX {
        lines.push(format!("{} more", logs.len() - EVENTS_MAX));
    }
    lines
}

/// Reports that a client's write goes to the leader, if that is another node.
pub(crate) fn report_forwarding(call: &Call) {
    if call.caller.is_quiet || call.branch.is_some() {
        return;
    }
    if let Some(narrator) = &call.printer.narrator
        && let Some(peers) = call.node.peers()
        && !peers.leads()
        && let Some(leader) = peers.leader()
    {
        narrator.forwarded(&leader.name);
    }
}

fn describe(
    context: &Context,
    block: &BlockRecord,
    console_callers: &B256Set,
) -> Vec<TransactionReport> {
    let view = local_view(context);
    let contracts = &context.node.debugger.contracts;
    let host = Arc::clone(&context.node.host);
    let node_limits = context.node.limits();
    let stopwatch = Deadline::new(host, node_limits, None, NEVER_CANCELLED.clone());
    // Each report continues the replay of the one before it. Printing evicts no client's replay.
    let budget = context.node.workers.quota(Group::Local).traces.clone();
    let memory = TraceMemory::new(budget).sharing(Arc::default(), Arc::downgrade(view.archive()));
    let limits = TraceLimits {
        bytes: node_limits.response_bytes,
        stopwatch: &stopwatch,
        memory: (block.transactions.len() > 1).then_some(&memory),
    };
    limits.keep_replay(view.chain(), block);

    let (has_details, may_know) = (context.printer.is_narrated(), contracts.may_know());
    let mut reports = vec![TransactionReport::default(); block.transactions.len()];
    // The first lookup may read many files, and a revert may remove the state meanwhile. So the runs come before it.
    let project = LazyCell::new(|| Lookup::on(context, None).project(&view));
    let mut failures = 0;
    for (index, report) in reports.iter_mut().enumerate() {
        let (mined, gas_used) = (&block.transactions[index], block.receipts[index].gas_used);
        let (input, value) = (mined.envelope.input(), mined.envelope.value());
        if let Some(to) = mined.envelope.to()
            && missing_code::is_suspect(context, to, input, value, gas_used)
            && missing_code::lacks_code(&view, block.hash.into(), to)
        {
            missing_code::warn(context, &view, to, input);
        }
        if has_details && console_callers.contains(mined.hash()) {
            let lines = with_block(&view, block, |block| {
                Ok(transaction_lines(block, index, limits)?)
            });
            report.console = lines.unwrap_or_default();
        }
        if !may_have_failure(block, index) {
            continue;
        }
        if failures == FAILURES_MAX {
            report.obstacle = Some(format!("only the first {FAILURES_MAX} of a block get one"));
            continue;
        }
        failures += 1;
        if !block.receipts[index].receipt.status() {
            report.reason = reason_in(&view, block, index, limits).ok().flatten();
            warn_of_new_prices(&view, block, index, limits);
        }
        if has_details
            && let Err(error) = explain(context, &view, (block, index), limits, &project, report)
        {
            report.obstacle = Some(error.message().to_owned());
        }
    }
    add_headlines(
        context,
        &view,
        (may_know || reports.iter().any(|report| report.lacks_sources)).then(|| &*project),
        block,
        &mut reports,
    );
    reports
}

/// Adds the explanation of a transaction's failure, or of its failed items, to its report.
fn explain(
    context: &Context,
    view: &View,
    (block, index): (&BlockRecord, usize),
    limits: TraceLimits<'_>,
    project: &impl Deref<Target = Project>,
    report: &mut TransactionReport,
) -> Result<(), RpcError> {
    let frame = with_block(view, block, |block| {
        Ok(failed_run::of_transaction(
            Detail::Values,
            block,
            index,
            limits,
        )?)
    });
    let Some(frame) = frame? else {
        return Ok(());
    };

    let writers = Writers::new(view, limits, Start::Transaction(block, index));
    let link = debug_link(
        context,
        format_args!("tx/{}", block.transactions[index].hash()),
    );
    names_in(context, view, project, Some(block.hash), |names| {
        let trace = writers.explain(&frame, project, names, false);
        report.lacks_sources = trace.lacks_sources();
        report.failure = Some(failure_text(context, &trace, report.reason.as_deref()) + &link);
        Ok(())
    })
}

/// Warns if a transaction has failed under Amsterdam's gas prices, and would not have under the earlier ones.
fn warn_of_new_prices(view: &View, block: &BlockRecord, index: usize, limits: TraceLimits<'_>) {
    const EARLIER: Hardfork = Hardfork::Osaka;
    let gets_further = || {
        with_block(view, block, |traced| {
            Ok(gets_further_under(traced, index, EARLIER, limits)?)
        })
    };
    if view.chain().spec().rules(&block.header).has_state_gas() && gets_further().unwrap_or(false) {
        tracing::warn!(
            "transaction {} ran out of gas because of amsterdam's higher prices; give it more gas, or start with \
             `--hardfork {}` for the earlier prices",
            block.transactions[index].hash(),
            EARLIER.name()
        );
    }
}

/// Returns the line with a link to one of the chain's pages, or nothing if the node serves none.
pub(crate) fn debug_link(context: &Context, page: std::fmt::Arguments<'_>) -> String {
    let Some(origin) = context.node.page_origin.get() else {
        return String::new();
    };
    let main = context
        .node
        .settings
        .endpoint
        .as_deref()
        .unwrap_or_default()
        .trim_end_matches('/');
    let [chain, branch] = [
        (CHAIN_PREFIX, context.chain_name()),
        ("/branch/", context.branch.as_deref()),
    ]
    .map(|(prefix, name)| name.map_or_default(|name| [prefix, name].concat()));
    format!("\n    Debug: {origin}{main}{chain}{branch}/#/{page}")
}

/// Joins anvil's reason and the text of a stack trace, so that the cause appears once.
fn failure_text(context: &Context, trace: &StackTrace, reason: Option<&str>) -> String {
    let text = trace.explanation();
    // A person needs only the better cause, while a tool may look for anvil's.
    let is_read = context
        .printer
        .narrator
        .as_ref()
        .is_some_and(|narrator| narrator.wants_units());
    let cause = trace.cause_by_abis();
    if is_read && cause != trace.cause {
        return text;
    }

    // A line break would look like the next frame.
    let reason = reason.map(|reason| reason.replace(['\n', '\r'], " "));
    match (cause, reason) {
        (Cause::CustomError { .. }, _) | (_, None) => text,
        (
            Cause::Reason(_) | Cause::Panic(_) | Cause::NoReason | Cause::UnknownError(_),
            Some(reason),
        ) if let Some(frames) = text.strip_prefix(&trace.message()) => {
            format!("reverted with: {reason}{frames}")
        }
        (_, Some(reason)) => format!("reverted with: {reason}\n    {text}"),
    }
}
