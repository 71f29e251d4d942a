//! Tells a call tree which statements each single call of a function has run.

use super::{
    failure::span_of, flow::Kind, flow::last_name, judge, marked, marks::Build, program::Program,
    walk::EndedPass,
};
use crate::{Compiled, code_map::Span};
use praline_chain::evm::trace::paths::{Frame, Position};
use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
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
    /// See [`FrameRuns::gap`].
    pub(crate) gap: Range<Moment>,
}

#[derive(Clone, Debug)]
pub(crate) struct LoopRound {
    pub(crate) begun: Moment,
    /// Its place among the rounds of its loop, from 1.
    pub(crate) number: usize,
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
    /// The time whose rounds a limit has left out; empty if all are there.
    pub(crate) gap: Range<Moment>,
}

/// The first and the last rounds of a frame in the order of their ends, each with the id of its
/// run. A failure is at the end, so the limit takes from the middle.
#[derive(Default)]
struct KeptRounds {
    first: Vec<(u32, LoopRound)>,
    last: VecDeque<(u32, LoopRound)>,
    /// The earliest and the latest start of the others.
    dropped: Option<(Moment, Moment)>,
    /// The number of rounds so far, by the run and the offset of their loop.
    counts: BTreeMap<(u32, usize), usize>,
}

impl KeptRounds {
    fn add(&mut self, run: u32, mut round: LoopRound, limit: usize) {
        // Inner loops begin again in the next round.
        let inner = (run, round.statement + 1)..(run, round.bytes.end.max(round.statement + 1));
        self.counts
            .range_mut(inner)
            .for_each(|(_, count)| *count = 0);
        let count = self.counts.entry((run, round.statement)).or_default();
        *count += 1;
        round.number = *count;
        if self.first.len() < limit / 2 {
            return self.first.push((run, round));
        }
        self.last.push_back((run, round));
        if self.last.len() > limit / 2
            && let Some((_, LoopRound { begun, .. })) = self.last.pop_front()
        {
            let (earliest, latest) = self.dropped.unwrap_or((begun, begun));
            self.dropped = Some((earliest.min(begun), latest.max(begun)));
        }
    }

    /// Gives each run its rounds, and returns the gap between them.
    fn hand_out(mut self, runs: &mut BTreeMap<u32, Run>) -> Range<Moment> {
        let gap = self.dropped.map(|(earliest, latest)| {
            self.first.retain(|(_, round)| round.begun < earliest);
            let starts = self.last.iter().map(|(_, round)| round.begun);
            earliest
                ..starts
                    .filter(|begun| *begun > latest)
                    .min()
                    .unwrap_or((usize::MAX, 0))
        });
        for (run, round) in self.first.into_iter().chain(self.last) {
            runs.entry(run).or_default().rounds.push(round);
        }
        gap.unwrap_or_default()
    }
}

/// Returns whether a code was compiled with neither the optimizer nor `viaIR`.
pub(crate) fn is_plain(contract: &Compiled, is_creation: bool) -> bool {
    marked(contract, is_creation).is_some_and(|(_, marks)| marks.build == Build::Plain)
}

/// Returns whether `using` binds a function to an operator.
pub(crate) fn is_operator(contract: &Compiled, name: &str) -> bool {
    let mut sources = contract.derived().sources();
    sources.any(|source| {
        let mut operators = source
            .flow()
            .attachments
            .iter()
            .filter(|bound| bound.is_operator);
        operators.any(|bound| source.original(last_name(&bound.path)) == name)
    })
}

/// Returns the bytes of the innermost statement around a span.
pub(crate) fn statement_around(span: &Span<'_>) -> Option<Range<usize>> {
    statements_around(span)
        .next()
        .map(|statement| statement.bytes)
}

/// Returns the statements around a span, the innermost first.
pub(crate) fn statements_around<'a>(span: &Span<'a>) -> impl Iterator<Item = Span<'a>> {
    let flow = span.source.flow();
    let around = std::iter::successors(flow.node_at(&span.bytes), |node| flow.nodes[*node].parent);
    let statements = around
        .map(|node| &flow.nodes[node])
        .filter(|node| node.kind.is_statement());
    statements.map(|node| Span {
        bytes: node.bytes.clone(),
        ..*span
    })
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
        let mut rounds = KeptRounds::default();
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
                // The last test of a loop's condition is no round.
                && !statements.is_empty()
                && let Some((own, statement)) = span(pass.unit).zip(unit.parent.and_then(span))
            {
                let round = LoopRound {
                    begun,
                    number: 0,
                    statement: statement.bytes.start,
                    bytes: own.bytes,
                    statements,
                };
                rounds.add(pass.run, round, rounds_max);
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
        let gap = rounds.hand_out(&mut runs);
        let runs = starts.into_iter().filter_map(|(id, (begun, function))| {
            let mut run = runs.remove(&id)?;
            run.gap = gap.clone();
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
            gap,
        }
    }
}
