//! Completes a stack trace by the values that decided its failure, by the verdicts behind them, and
//! by the failures of inner calls.

use crate::{
    Cause, StackTrace,
    artifacts::Project,
    check::{self, Callers, Examiner, Findings, Site, Surroundings},
    code_map::Span,
    decode::is_standard,
    infer::{Run, follow},
    printable,
    stack_trace::{Branch, truncated},
};
use alloy::primitives::{Address, Bytes};
use praline_chain::evm::trace::failed_run::{End, Frame};
use std::{cell::RefCell, collections::BTreeSet, iter::successors};

/// The limits on the failures and on the calls that are followed behind the first failure, and on
/// the caught failures that are listed. `docs/contracts.md` states them.
const CAUSES_MAX: usize = 8;
const CAUGHT_MAX: usize = 3;
/// The limit on the addresses whose symbols a failure asks for.
const TOKENS_MAX: usize = 16;

/// Explains the outermost frame of a failed run, with the values that decided the failure if the
/// run has recorded them.
pub fn explain_with_values(
    root: &Frame,
    project: &Project,
    surroundings: Surroundings<'_, '_>,
) -> StackTrace {
    Inquiry::new(root, project, surroundings).explain_root()
}

/// Does the same, and also lists the last failures that were caught and have caused nothing.
pub fn explain_with_caught(
    root: &Frame,
    project: &Project,
    surroundings: Surroundings<'_, '_>,
) -> StackTrace {
    let inquiry = Inquiry::new(root, project, surroundings);
    let mut trace = inquiry.explain_root();

    let last_calls = successors(Some(root), |frame| last_call(frame));
    let mut failed: Vec<_> = root.caught.iter().chain(last_calls.skip(1)).collect();
    failed.retain(|frame| frame.end != End::Success);
    // A frame ends after those inside it, so its explanation can take them as its causes.
    failed.sort_by_key(|frame| {
        (
            usize::MAX - frame.invocation.numbers.end,
            frame.invocation.numbers.start,
        )
    });
    for frame in failed {
        let is_explained = inquiry
            .explained
            .borrow()
            .contains(&frame.invocation.numbers.start);
        if !is_explained && trace.also_failed.len() < CAUGHT_MAX {
            trace.also_failed.insert(0, inquiry.explain_inner(frame, 1));
        }
    }
    trace
}

fn last_call(frame: &Frame) -> Option<&Frame> {
    Some(&frame.last_call.as_ref()?.1)
}

/// What the explanations of all failures of one run share.
struct Inquiry<'a, 'n> {
    root: &'a Frame,
    project: &'a Project,
    surroundings: Surroundings<'a, 'n>,
    /// The numbers of the frames that are part of an explanation.
    explained: RefCell<BTreeSet<usize>>,
}

impl<'a, 'n> Inquiry<'a, 'n> {
    fn new(root: &'a Frame, project: &'a Project, surroundings: Surroundings<'a, 'n>) -> Self {
        let outermost = [root].into_iter().chain(&root.caught);
        let failed = outermost.flat_map(|frame| successors(Some(frame), |frame| last_call(frame)));
        let mut addresses = Vec::<Address>::new();
        for frame in failed {
            let calls = frame
                .operations
                .iter()
                .flat_map(|operations| &operations.calls);
            for address in frame
                .address
                .into_iter()
                .chain(calls.rev().map(|call| call.to))
            {
                if addresses.len() < TOKENS_MAX && !addresses.contains(&address) {
                    addresses.push(address);
                }
            }
        }
        surroundings
            .names
            .decoder
            .learn_units(addresses.into_iter());

        Self {
            root,
            project,
            surroundings,
            explained: RefCell::default(),
        }
    }

    fn explain_root(&self) -> StackTrace {
        let Frame { end, caught, .. } = self.root;
        if *end != End::Success {
            return self.explain(self.root, 0);
        }

        // An item inside another failed call is either that call's cause, or has not mattered.
        let is_outermost = |item: &Frame| caught.iter().all(|other| !check::is_inside(item, other));
        let items = caught
            .iter()
            .filter(|frame| frame.invocation.is_item && is_outermost(frame));
        let mut trace = StackTrace::new(Cause::FailedItems, Bytes::new(), Vec::new());
        trace
            .caused_by
            .extend(items.map(|item| self.explain_inner(item, 1)));
        trace
    }

    fn explain_inner(&self, frame: &Frame, depth: usize) -> (String, StackTrace) {
        let input = if frame.address.is_some() {
            &frame.input
        } else {
            &frame.code
        };
        let headline = self
            .surroundings
            .names
            .headline(None, frame.address, input, frame.value);
        (printable(&headline), self.explain(frame, depth))
    }

    fn explain(&self, outermost: &Frame, depth: usize) -> StackTrace {
        follow(
            outermost,
            self.project,
            &mut |run, callers, stack, trace| {
                let numbers = callers
                    .iter()
                    .map(|(frame, _)| frame.invocation.numbers.start);
                self.explained.borrow_mut().extend(numbers);
                self.name_unknown_codes(callers, trace);

                if let Some(cause) = site(run, &trace.cause, stack)
                    .as_ref()
                    .and_then(check::failed_call)
                {
                    trace.cause = cause;
                    trace.is_beyond_abis = true;
                }
                let names = self.surroundings.names;
                let account = run
                    .frame
                    .operations
                    .as_ref()
                    .map(|operations| operations.account);
                trace.named_cause = Some(truncated(names.cause_text(&trace.cause, account)));
                trace.check = check::shortage(callers, &trace.cause, names);

                let cause = trace.cause.clone();
                if trace.check.is_none()
                    && let Some(site) = site(run, &cause, stack)
                {
                    let findings = self.examiner(site, callers).failure();
                    self.add_findings(findings, run, callers, depth, trace);
                }
            },
        )
    }

    fn examiner<'s, 'e>(&'s self, site: Site<'s>, callers: &'e Callers<'e>) -> Examiner<'s, 'e, 'n>
    where
        's: 'e,
    {
        Examiner {
            site,
            callers,
            caught: &self.root.caught,
            surroundings: self.surroundings,
        }
    }

    /// Adds what a frame has contributed, and follows the inner call that it points to.
    fn add_findings(
        &self,
        findings: Findings<'_>,
        run: &Run<'_>,
        callers: &Callers<'_>,
        depth: usize,
        trace: &mut StackTrace,
    ) {
        trace.check = findings.check.or(trace.check.take());
        trace.enclosed_by.extend(
            findings
                .enclosing
                .into_iter()
                .map(|check| Branch { place: None, check }),
        );
        for (span, check) in findings.choices {
            let place = Some(self.place_of(run, span.as_ref()));
            trace.decided_by.push(Branch { place, check });
        }
        if depth >= CAUSES_MAX {
            return;
        }

        if let Some(inner) = findings.culprit {
            trace.caused_by.push(self.explain_inner(inner, depth + 1));
        }
        let Some((call, offset)) = findings.result else {
            return;
        };
        let caller = Some((run.frame.invocation.numbers.start, call));
        let Some(inner) = self
            .root
            .returned
            .iter()
            .rfind(|inner| inner.invocation.caller == caller)
        else {
            return;
        };

        let run = Run::new(inner, self.project);
        let callers = [callers, &[(inner, run.contract)]].concat();
        if let Some(site) = site(&run, &Cause::NoReason, &[]) {
            let findings = self.examiner(site, &callers).result(offset);
            self.add_findings(findings, &run, &callers, depth + 1, trace);
        }
    }

    /// Names the function of a branch, with its line if that is certain.
    fn place_of(&self, run: &Run<'_>, span: Option<&Span<'_>>) -> String {
        if let (None, Some(address)) = (run.contract, run.frame.address) {
            return self
                .surroundings
                .names
                .frame_label(address, &run.frame.input);
        }

        let frames = run.frames(span.cloned().as_slice()).into_iter();
        let names = frames.map(|mut frame| {
            frame.location.take_if(|_| span.is_none());
            frame.to_string()
        });
        names.collect()
    }

    /// Labels the frames of codes without artifacts, and notes whether sources could be fetched.
    fn name_unknown_codes(&self, callers: &Callers<'_>, trace: &mut StackTrace) {
        let network = self
            .project
            .network()
            .filter(|network| !network.has_sources());
        for (frame, contract) in callers.iter().rev() {
            if let (None, Some(address)) = (contract, frame.address) {
                trace
                    .labels
                    .push(self.surroundings.names.frame_label(address, &frame.input));
                trace.has_forked_code |= !is_standard(&frame.code, frame.address)
                    && network.is_some_and(|network| network.has_code(address, &frame.code));
            }
        }
    }
}

fn site<'a>(run: &'a Run<'_>, cause: &'a Cause, stack: &'a [Span<'a>]) -> Option<Site<'a>> {
    Some(Site {
        frame: run.frame,
        operations: run.frame.operations.as_deref()?,
        contract: run.contract,
        entry: run.entry,
        map: &run.program.map,
        cause,
        stack,
    })
}
