//! Tells a call tree which statements each single call of a function has run.

use super::{
    failure::span_of, flow::Kind, judge, marked, marks::Build, program::Program, walk::EndedPass,
};
use crate::{Compiled, code_map::Span};
use praline_chain::evm::trace::paths::{Frame, Position};
use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Range,
};

/// The limit on the calls of a frame that get their statements.
const RUNS_MAX: usize = 50_000;

/// An instruction's place in its frame, in the order of execution.
pub(crate) type Moment = (usize, u32);

pub(crate) fn moment(position: Position) -> Moment {
    (position.jumps, position.pc)
}

/// One call of a function or a modifier.
#[derive(Clone, Debug, Default)]
pub(crate) struct Run {
    /// The offsets of the statements that have run.
    pub(crate) statements: BTreeSet<usize>,
    /// The offset of the check or the `revert` that has ended it.
    pub(crate) failed_statement: Option<usize>,
    /// The rounds of its loops, in order. Only a build without the optimizer has them.
    pub(crate) rounds: Vec<LoopRound>,
}

#[derive(Clone, Debug)]
pub(crate) struct LoopRound {
    pub(crate) begun: Moment,
    /// The offset of the loop, and its bytes without the initializer.
    pub(crate) statement: usize,
    pub(crate) bytes: Range<usize>,
    pub(crate) statements: BTreeSet<usize>,
}

/// What a frame has run.
#[derive(Debug, Default)]
pub(crate) struct FrameRuns<'a> {
    /// Each call with its start and its function, in order.
    pub(crate) runs: Vec<(Moment, Span<'a>, Run)>,
    /// The functions that it cannot be proved to have left out.
    pub(crate) possible: Vec<Span<'a>>,
    /// The start of the first round that a limit has left out.
    pub(crate) cut: Option<Moment>,
}

/// Returns whether a code was compiled with neither the optimizer nor `viaIR`.
pub(crate) fn is_plain(contract: &Compiled, is_creation: bool) -> bool {
    marked(contract, is_creation).is_some_and(|(_, marks)| marks.build == Build::Plain)
}

/// Returns the bytes of the innermost statement around a span.
pub(crate) fn statement_around(span: &Span<'_>) -> Option<Range<usize>> {
    let flow = span.source.flow();
    let around = std::iter::successors(flow.node_at(&span.bytes), |node| flow.nodes[*node].parent);
    let statement = around
        .map(|node| &flow.nodes[node])
        .find(|node| node.kind.is_statement());
    statement.map(|node| node.bytes.clone())
}

fn is_failure(kind: Kind) -> bool {
    matches!(kind, Kind::Failure | Kind::Revert)
}

/// Returns the offsets of the steps of some kinds that a pass has run.
fn offsets(
    pass: &EndedPass,
    contract: &Compiled,
    program: &Program,
    is_wanted: fn(Kind) -> bool,
) -> impl Iterator<Item = usize> {
    let steps = pass
        .steps
        .iter()
        .filter(move |step| is_wanted(program.steps[**step].kind));
    steps.filter_map(|step| Some(span_of(contract, program, *step)?.bytes.start))
}

impl<'a> FrameRuns<'a> {
    /// Judges a frame as coverage does. It lists about `rounds_max` rounds of loops.
    pub(crate) fn of(
        contract: &'a Compiled,
        frame: &Frame,
        calls: &[(Position, &Frame)],
        rounds_max: usize,
    ) -> Self {
        let Some((program, marks)) = marked(contract, frame.address.is_none()) else {
            return Self::default();
        };
        let span = |step: usize| span_of(contract, program, step);
        let is_function = |step: usize| {
            let step = &program.steps[step];
            matches!(step.kind, Kind::Function | Kind::Modifier) && step.parent.is_none()
        };
        let (mut runs, mut starts) = (BTreeMap::<u32, Run>::new(), BTreeMap::new());
        let (mut rounds, mut cut) = (0, None::<Moment>);
        let mut listener = |pass: EndedPass| {
            let (unit, begun) = (&program.steps[pass.unit], moment(pass.begun));
            let statements: BTreeSet<_> =
                offsets(&pass, contract, program, Kind::is_statement).collect();
            let run = runs.entry(pass.run).or_default();
            run.statements.extend(&statements);
            run.failed_statement = run
                .failed_statement
                .or_else(|| offsets(&pass, contract, program, is_failure).next());
            if is_function(pass.unit) {
                starts.extend(span(pass.unit).map(|function| (pass.id, (begun, function))));
            } else if unit.kind == Kind::Iteration
                && marks.build == Build::Plain
                && cut.is_none_or(|cut| begun < cut)
                && let Some((own, statement)) = span(pass.unit).zip(unit.parent.and_then(span))
            {
                rounds += 1;
                if rounds > rounds_max && cut.is_none() {
                    cut = Some(begun);
                }
                run.rounds.push(LoopRound {
                    begun,
                    statement: statement.bytes.start,
                    bytes: own.bytes,
                    statements,
                });
            }
            if runs.len() > RUNS_MAX
                && let Some((id, _)) = runs.pop_last()
            {
                starts.remove(&id);
            }
        };
        let counts = judge(
            (program, marks),
            contract,
            frame,
            calls,
            Some(&mut listener),
        );
        let runs = starts.into_iter().filter_map(|(id, (begun, function))| {
            let mut run = runs.remove(&id)?;
            // The last test of a loop's condition is no round.
            run.rounds.retain(|round| {
                !round.statements.is_empty() && cut.is_none_or(|cut| round.begun < cut)
            });
            run.rounds
                .sort_by_key(|round| (round.begun, round.statement));
            Some((begun, function, run))
        });
        Self {
            runs: runs.collect(),
            possible: counts
                .into_keys()
                .filter(|step| is_function(*step))
                .filter_map(span)
                .collect(),
            cut,
        }
    }
}
