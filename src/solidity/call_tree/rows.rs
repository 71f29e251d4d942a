//! Collects the rows of a call tree. The children of a row are in the order in which they happened.

use super::{CallTree, Code, InternalCall, Row, Subject};
use crate::{
    code_map::Span,
    outline::Source,
    profile::{program::is_modifier, tree::Place, walk::Functions},
};
use praline_chain::evm::trace::{
    effects::FrameEffects,
    paths::{Frame, Position},
};
use std::{
    collections::{BTreeSet, VecDeque},
    ptr,
};

/// The limit on the rows. Functions, writes and events leave the last fifth to calls. `docs/limits.md` states it.
const ROWS_MAX: usize = 10_000;

struct Node<'a> {
    subject: Subject<'a>,
    parent: usize,
    children: Vec<usize>,
    gas: u64,
    has_failed: bool,
    /// The offset of the expression in its parent's function that led to it.
    origin: Option<usize>,
    function: Option<Span<'a>>,
    /// The offsets of its function's expressions that have run, and of the last one.
    executed: BTreeSet<usize>,
    last: Option<usize>,
    /// The row in which a modifier goes on after the function's body.
    sequel: Option<usize>,
    /// The gas and the expressions since the body, which move to that row if the modifier gets one.
    after_body: (u64, BTreeSet<usize>),
}

impl<'a> Node<'a> {
    fn new(subject: Subject<'a>, parent: usize, origin: Option<usize>) -> Self {
        Self {
            subject,
            parent,
            children: Vec::new(),
            gas: 0,
            has_failed: false,
            origin,
            function: None,
            executed: BTreeSet::new(),
            last: None,
            sequel: None,
            after_body: (0, BTreeSet::new()),
        }
    }
}

pub(super) struct Rows<'a> {
    frames: Vec<(&'a Frame, &'a FrameEffects)>,
    /// For each frame its inner frames that have no row yet, and its own row.
    inner: Vec<VecDeque<(Position, usize)>>,
    homes: Vec<Option<usize>>,
    /// A parent precedes its children.
    nodes: Vec<Node<'a>>,
    /// The function that the last instruction has begun.
    entered: Option<(usize, Span<'a>)>,
    is_truncated: bool,
}

impl<'a> Functions<'a> for Rows<'a> {
    fn enter_function(&mut self, caller: Place, span: &Span<'a>) -> Place {
        let is_modifier = is_modifier(span);
        let call = InternalCall {
            contract: span.contract(),
            name: &span.function.name,
            is_modifier,
            arguments: Vec::new(),
            results: Vec::new(),
        };
        let Some(node) = self.add(caller, Subject::Function(call)) else {
            return Place {
                is_substitute: true,
                ..caller
            };
        };
        self.nodes[node].function = Some(span.clone());
        self.entered = (!is_modifier).then(|| (node, span.clone()));
        Place {
            node,
            is_substitute: false,
        }
    }
}

impl<'a> Rows<'a> {
    pub(super) fn new(frames: &'a [Frame], effects: &'a [FrameEffects]) -> Self {
        let frames: Vec<_> = frames.iter().zip(effects).collect();
        let mut inner = vec![VecDeque::new(); frames.len()];
        for (index, (frame, _)) in frames.iter().enumerate() {
            if let Some((parent, position)) = frame.parent {
                inner[parent].push_back((position, index));
            }
        }
        Self {
            homes: (0..frames.len())
                .map(|index| (index == 0).then_some(0))
                .collect(),
            nodes: frames
                .iter()
                .take(1)
                .map(|(frame, effects)| Node::new(Subject::Call(frame, effects), 0, None))
                .collect(),
            frames,
            inner,
            entered: None,
            is_truncated: false,
        }
    }

    /// Returns a frame with its row, unless the limit has left it out.
    pub(super) fn begin_frame(&self, index: usize) -> Option<(Place, &'a Frame, &'a FrameEffects)> {
        let (node, (frame, effects)) = ((*self.homes.get(index)?)?, self.frames[index]);
        Some((
            Place {
                node,
                is_substitute: false,
            },
            frame,
            effects,
        ))
    }

    pub(super) fn take_entered(&mut self) -> Option<(usize, Span<'a>)> {
        self.entered.take()
    }

    pub(super) fn subject(&mut self, row: usize) -> &mut Subject<'a> {
        &mut self.nodes[row].subject
    }

    fn current(&self, place: Place) -> usize {
        self.nodes[place.node].sequel.unwrap_or(place.node)
    }

    /// Returns whether a row is a modifier that later rows have interrupted.
    fn is_after_body(&self, index: usize) -> bool {
        let node = &self.nodes[index];
        matches!(&node.subject, Subject::Function(call) if call.is_modifier)
            && self.nodes[node.parent].children.last() != Some(&index)
    }

    /// Adds a row, unless the tree is full.
    pub(super) fn add(&mut self, place: Place, subject: Subject<'a>) -> Option<usize> {
        let limit = if matches!(subject, Subject::Call(..)) {
            ROWS_MAX
        } else {
            ROWS_MAX / 5 * 4
        };
        if self.nodes.len() + 1 >= limit {
            self.is_truncated = true;
            return None;
        }
        let mut parent = self.current(place);
        let origin = self.nodes[parent].last;
        if self.is_after_body(parent) {
            let node = &mut self.nodes[parent];
            let (gas, executed) = std::mem::take(&mut node.after_body);
            node.gas -= gas;
            node.executed = &node.executed - &executed;
            let sequel = Node {
                function: node.function.clone(),
                gas,
                executed,
                last: origin,
                ..Node::new(node.subject.clone(), node.parent, node.origin)
            };
            parent = self.push(sequel);
            self.nodes[place.node].sequel = Some(parent);
        }
        Some(self.push(Node::new(subject, parent, origin)))
    }

    fn push(&mut self, node: Node<'a>) -> usize {
        let index = self.nodes.len();
        self.nodes[node.parent].children.push(index);
        self.nodes.push(node);
        index
    }

    /// Adds the frame that an instruction of another one has begun, if there is one.
    pub(super) fn add_frame_at(&mut self, place: Place, parent: usize, position: Position) {
        if let Some((_, index)) = self.inner[parent].pop_front_if(|(at, _)| *at == position) {
            let (frame, effects) = self.frames[index];
            self.homes[index] = self.add(place, Subject::Call(frame, effects));
            self.charge(place, frame.gas);
        }
    }

    pub(super) fn charge(&mut self, place: Place, gas: u64) {
        let node = self.current(place);
        self.nodes[node].gas = self.nodes[node].gas.saturating_add(gas);
        if self.is_after_body(node) {
            let late_gas = &mut self.nodes[node].after_body.0;
            *late_gas = late_gas.saturating_add(gas);
        }
    }

    /// Records that an instruction with this span has run. `entry` is the name of the frame's own function.
    pub(super) fn visit(&mut self, place: Place, span: &Span<'a>, entry: Option<&str>) {
        let index = self.current(place);
        let is_after_body = self.is_after_body(index);
        let node = &mut self.nodes[index];
        if node.function.is_none() && entry == Some(&span.function.name) {
            node.function = Some(span.clone());
        }
        let is_own = node
            .function
            .as_ref()
            .is_some_and(|function| span.is_in(function.function));
        if is_own && !span.is_whole() && node.last != Some(span.bytes.start) {
            node.last = Some(span.bytes.start);
            if node.executed.insert(span.bytes.start) && is_after_body {
                node.after_body.1.insert(span.bytes.start);
            }
        }
    }

    /// Marks the rows from a frame's last instruction up to the frame.
    pub(super) fn mark_failed(&mut self, place: Place, home: Place) {
        let mut index = self.current(place);
        while index > home.node {
            self.nodes[index].has_failed = true;
            index = self.nodes[index].parent;
        }
        self.nodes[home.node].has_failed = true;
    }

    pub(super) fn into_tree(mut self) -> CallTree<'a> {
        for index in (0..self.nodes.len()).rev() {
            let Node { parent, gas, .. } = self.nodes[index];
            match self.nodes[index].subject {
                // Its caller was charged when it began.
                Subject::Call(frame, _) => self.nodes[index].gas = frame.gas,
                _ => self.nodes[parent].gas = self.nodes[parent].gas.saturating_add(gas),
            }
        }
        let (mut files, mut rows) = (Files::default(), Vec::new());
        let mut waiting = Vec::from_iter(self.nodes.first().map(|root| (root, 0, false)));
        while let Some((node, depth, is_undone)) = waiting.pop() {
            let caller = self.nodes[node.parent].function.as_ref();
            let children = node.children.iter().rev();
            waiting.extend(
                children
                    .map(|child| (&self.nodes[*child], depth + 1, is_undone || node.has_failed)),
            );
            rows.push(Row {
                depth,
                subject: node.subject.clone(),
                gas: node.gas,
                has_failed: node.has_failed,
                is_undone,
                line: caller
                    .zip(node.origin)
                    .map(|(caller, offset)| files.locate(caller.source, offset).1),
                code: node
                    .function
                    .as_ref()
                    .map(|function| files.code(function, &node.executed)),
            });
        }
        let sources = files
            .0
            .iter()
            .map(|(source, _)| (source.path.as_str(), source.text.as_str()))
            .collect();
        CallTree {
            rows,
            sources,
            is_truncated: self.is_truncated,
        }
    }
}

/// The sources that rows refer to, each with the offsets of its line ends.
#[derive(Default)]
struct Files<'a>(Vec<(&'a Source, Vec<usize>)>);

impl<'a> Files<'a> {
    /// Returns the index of a source, and the line of an offset in it.
    fn locate(&mut self, source: &'a Source, offset: usize) -> (usize, usize) {
        let index = self
            .0
            .iter()
            .position(|(known, _)| ptr::eq(*known, source))
            .unwrap_or_else(|| {
                self.0.push((
                    source,
                    source
                        .text
                        .match_indices('\n')
                        .map(|(end, _)| end)
                        .collect(),
                ));
                self.0.len() - 1
            });
        (
            index,
            1 + self.0[index].1.partition_point(|end| *end < offset),
        )
    }

    fn code(&mut self, span: &Span<'a>, executed: &BTreeSet<usize>) -> Code {
        let range = &span.function.range;
        let [(source, first), (_, last)] =
            [range.start, range.end].map(|offset| self.locate(span.source, offset));
        let mut executed: Vec<_> = executed
            .iter()
            .map(|offset| self.locate(span.source, *offset).1)
            .collect();
        executed.dedup();
        Code {
            source,
            lines: [first, last],
            executed,
        }
    }
}
