//! Finishes a tree: keeps the lines and names that coverage confirms, and numbers the lines.

use super::{
    Assignment, CallTree, Code, Read, Round, Row, Subject,
    rows::{Details, Node, Origin, Rows},
};
use crate::{
    Compiled,
    code_map::Span,
    coverage::runs::{LoopRound, Moment, statement_around},
    outline::Source,
    syntax::{Syntax, tokens},
};
use praline_chain::evm::trace::effects::Effect;
use std::{
    collections::{BTreeMap, BTreeSet},
    ptr,
};

/// A function as one row has run it.
struct Execution<'r, 'a> {
    function: &'r Span<'a>,
    origin: Origin<'a>,
    details: Option<&'r Details<'a>>,
}

impl<'r, 'a> Execution<'r, 'a> {
    fn of(rows: &'r Rows<'a>, row: usize) -> Option<Self> {
        let (function, origin) = rows.nodes[row].function.as_ref()?;
        Some(Self {
            function,
            origin: *origin,
            details: rows.details.get(&rows.details_key(row, function)),
        })
    }

    fn statements(&self) -> Option<&'r BTreeSet<usize>> {
        Some(&self.details?.run.as_ref()?.statements)
    }

    fn rounds(&self) -> &'r [LoopRound] {
        let run = self.details.and_then(|details| details.run.as_ref());
        run.map_or(&[], |run| &run.rounds)
    }

    /// Returns the innermost round in which an offset has run, unless the limit has left it out.
    fn round_at(&self, now: Moment, offset: usize) -> Option<usize> {
        self.details?
            .run
            .as_ref()
            .filter(|run| !run.gap.contains(&now))?;
        self.last_round_around(now, offset)
    }

    fn last_round_around(&self, now: Moment, offset: usize) -> Option<usize> {
        let begun = &self.rounds()[..self.rounds().partition_point(|round| round.begun <= now)];
        begun
            .iter()
            .rposition(|round| round.bytes.contains(&offset))
    }

    /// Returns the span of a site, unless it is that of a block, or of a statement that may not
    /// have run.
    fn confirmed<'s>(&self, site: Option<&'s Span<'a>>) -> Option<&'s Span<'a>> {
        let span =
            site.filter(|span| span.is_in(self.function.function) && !span.text().ends_with('}'))?;
        let has_run = || Some(self.statements()?.contains(&statement_around(span)?.start));
        (self.origin.is_plain || has_run()?).then_some(span)
    }

    /// Returns the offset of what has led to a child row.
    fn offset_of(&self, child: &Node<'a>) -> Option<usize> {
        self.mapped_offset_of(child)
            .or_else(|| Some(self.confirmed(child.inferred_site.as_ref())?.bytes.start))
    }

    /// Returns that offset if the source map shows it.
    fn mapped_offset_of(&self, child: &Node<'a>) -> Option<usize> {
        if let (Subject::Function(call), true) = (&child.subject, child.is_modifier()) {
            let range = &self.function.function.range;
            let syntax = Syntax::new(self.function.source.text.get(range.clone())?);
            let mut named = syntax
                .outer(2..syntax.all().end)
                .filter(|at| syntax.word(*at) == call.name);
            let only = named.next().filter(|_| named.next().is_none())?;
            return Some(range.start + syntax.tokens[only].0);
        }
        let span = self.confirmed(child.site.as_ref().map(|(_, span)| span))?;
        (self.origin.is_plain || can_cause(span, &child.subject, self.origin.contract))
            .then_some(span.bytes.start)
    }
}

/// Returns whether the text of an expression fits a row. An optimizer gives the instructions that
/// it moves or makes the span of any neighbour.
fn can_cause(span: &Span<'_>, subject: &Subject<'_>, contract: &Compiled) -> bool {
    let text = span.text();
    let has_word = |words: &[&str]| tokens(text).any(|(_, word)| words.contains(&word));
    match subject {
        Subject::Function(call) => has_word(&[call.name]),
        Subject::Effect(Effect::Write { .. }, _) => {
            has_word(&["=", "delete", "push", "pop", "sstore"])
                || text.contains("++")
                || text.contains("--")
        }
        Subject::Effect(Effect::Log(log), _) if let Some(name) = contract.abi.event_name(log) => {
            text.ends_with(')') && has_word(&[name, "log1", "log2", "log3", "log4"])
        }
        Subject::Call(..) | Subject::Effect(..) => text.ends_with(')'),
    }
}

/// Returns whether a twin has the contract and the name of a row's function. The row then keeps
/// that name, but its source could be either one.
fn is_overload(node: &Node<'_>, twin: &Span<'_>) -> bool {
    matches!(&node.subject, Subject::Function(call) if call.name == twin.function.name && call.contract == twin.contract())
}

/// Returns a row's subject, which names all twins if the caller's source does not tell them apart.
fn with_twins<'a>(node: &Node<'a>, has_line: bool) -> (Subject<'a>, bool) {
    let mut subject = node.subject.clone();
    let twins = node
        .twins
        .iter()
        .filter(|(twin, is_alike)| (*is_alike || !has_line) && !is_overload(node, twin));
    let mut names: Vec<_> = twins
        .map(|(twin, _)| (twin.contract(), twin.function.name.as_str()))
        .collect();
    let is_certain = names.is_empty();
    if let (Subject::Function(call), false) = (&mut subject, is_certain) {
        names.push((call.contract.take(), call.name));
        names.sort_unstable();
        names.dedup();
        (call.twins, call.arguments, call.results) = (names, Vec::new(), Vec::new());
    }
    (subject, is_certain)
}

pub(super) fn into_tree(mut rows: Rows<'_>) -> CallTree<'_> {
    rows.sum_gas();
    let (mut files, mut listed) = (Files::default(), Vec::new());
    let mut waiting = Vec::from_iter(rows.nodes.first().map(|_| (0, 0, false, false)));
    while let Some((index, depth, is_undone, knows_caller)) = waiting.pop() {
        let node = &rows.nodes[index];
        let caller = Execution::of(&rows, node.parent).filter(|_| knows_caller);
        let is_mapped = caller
            .as_ref()
            .is_some_and(|caller| caller.mapped_offset_of(node).is_some());
        let site = caller.and_then(|caller| Some((caller.offset_of(node)?, caller)));
        let (subject, is_certain) = with_twins(node, is_mapped);
        let knows_source =
            is_certain && !node.twins.iter().any(|(twin, _)| is_overload(node, twin));
        let (site, own) = (
            site.filter(|_| is_certain),
            Execution::of(&rows, index).filter(|_| knows_source),
        );
        let children = node.children.iter().rev();
        waiting.extend(children.map(|child| {
            (
                *child,
                depth + 1,
                is_undone || node.has_failed,
                knows_source,
            )
        }));
        listed.push(Row {
            places: match &subject {
                Subject::Effect(Effect::Write { slot, .. }, _) => rows.places_at(index, *slot),
                _ => Vec::new(),
            },
            reads: reads_of(&rows, index),
            depth,
            subject,
            gas: node.gas,
            has_failed: node.has_failed,
            is_undone,
            line: site
                .as_ref()
                .map(|(offset, caller)| files.of(caller).1.line(*offset)),
            round: site.and_then(|(offset, caller)| caller.round_at(node.site.as_ref()?.0, offset)),
            assignments: own.as_ref().map_or_default(|own| files.assignments(own)),
            code: own.map(|own| files.code(&own, failed_offset(&rows, node, &own))),
        });
    }
    CallTree {
        rows: listed,
        sources: files
            .0
            .iter()
            .map(|file| (file.source.path.as_str(), file.source.text.as_str()))
            .collect(),
        dependencies: files.0.iter().map(|file| file.is_dependency).collect(),
        is_truncated: rows.is_truncated,
        knows_sources: false,
        enums: BTreeMap::new(),
        preimages: rows.preimages,
    }
}

fn reads_of<'a>(rows: &Rows<'a>, row: usize) -> Vec<Read<'a>> {
    let mut known = BTreeSet::new();
    let reads = rows.nodes[row]
        .reads
        .iter()
        .filter(|read| known.insert(**read));
    let named = reads.map(|&(address, slot, word)| Read {
        address,
        slot,
        word,
        places: rows.places_at(row, slot),
    });
    named.collect()
}

/// Returns the offset at which a failed row has stopped.
fn failed_offset<'a>(rows: &Rows<'a>, node: &Node<'a>, own: &Execution<'_, 'a>) -> Option<usize> {
    let mut children = node
        .children
        .iter()
        .map(|child| &rows.nodes[*child])
        .filter(|_| node.has_failed);
    if let Some(child) =
        children.rfind(|child| child.has_failed && matches!(child.subject, Subject::Function(_)))
    {
        return own.offset_of(child).filter(|_| with_twins(child, true).1);
    }
    let judged = own
        .details
        .and_then(|details| details.run.as_ref()?.failed_statement);
    let judged = judged.or_else(|| Some(own.confirmed(node.failed_inlined.as_ref())?.bytes.start));
    if judged.is_some() && node.has_failed && !own.origin.is_plain {
        return judged;
    }
    let span = own.confirmed(node.last_site.as_ref().map(|(_, span)| span))?;
    // The optimizer lets a statement revert in the code of an earlier one.
    let is_last = || Some(*own.statements()?.last()? == statement_around(span)?.start);
    (own.origin.is_plain || is_last()?).then_some(span.bytes.start)
}

struct File<'a> {
    source: &'a Source,
    line_ends: Vec<usize>,
    is_dependency: bool,
}

impl File<'_> {
    fn line(&self, offset: usize) -> usize {
        1 + self.line_ends.partition_point(|end| *end < offset)
    }

    fn lines(&self, offsets: &BTreeSet<usize>) -> Vec<usize> {
        let mut lines: Vec<_> = offsets.iter().map(|offset| self.line(*offset)).collect();
        lines.dedup();
        lines
    }
}

/// The sources that rows refer to.
#[derive(Default)]
struct Files<'a>(Vec<File<'a>>);

impl<'a> Files<'a> {
    /// Returns the source of a function, with its index.
    fn of(&mut self, execution: &Execution<'_, 'a>) -> (usize, &File<'a>) {
        let source = execution.function.source;
        let index = self
            .0
            .iter()
            .position(|file| ptr::eq(file.source, source))
            .unwrap_or_else(|| {
                self.0.push(File {
                    source,
                    line_ends: source
                        .text
                        .match_indices('\n')
                        .map(|(end, _)| end)
                        .collect(),
                    is_dependency: execution.origin.contract.derived().is_dependency(source),
                });
                self.0.len() - 1
            });
        (index, &self.0[index])
    }

    fn assignments(&mut self, own: &Execution<'_, 'a>) -> Vec<Assignment<'a>> {
        let (_, file) = self.of(own);
        let assigned = own.details.iter().flat_map(|details| &details.assignments);
        let assignments = assigned.map(|((now, span), slot)| Assignment {
            line: file.line(span.bytes.start),
            round: own.round_at(*now, span.bytes.start),
            slot: slot.clone(),
        });
        assignments.collect()
    }

    fn code(&mut self, own: &Execution<'_, 'a>, failed_offset: Option<usize>) -> Code {
        let ((source, file), range) = (self.of(own), &own.function.function.range);
        let rounds = own.rounds().iter().map(|round| Round {
            lines: [round.statement, round.bytes.end].map(|offset| file.line(offset)),
            statement: round.statement,
            number: round.number,
            parent: own.last_round_around(round.begun, round.statement),
            executed: file.lines(&round.statements),
        });
        Code {
            source,
            lines: [range.start, range.end].map(|offset| file.line(offset)),
            executed: own
                .statements()
                .map_or_default(|offsets| file.lines(offsets)),
            failed_line: failed_offset.map(|offset| file.line(offset)),
            rounds: rounds.collect(),
            no_locals: own.origin.no_locals,
        }
    }
}
