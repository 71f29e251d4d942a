//! Collects the rows of a call tree. The children of a row are in the order in which they happened.

use super::{InternalCall, Slot, Subject, known_code::KnownCode, locals::Assigned};
use crate::{
    Compiled,
    code_map::Span,
    coverage::runs::{Moment, Run, statement_around},
    outline::Function,
    profile::{program::is_modifier, tree::Place, walk::Functions},
    storage,
    syntax::CONSTRUCTOR,
};
use alloy::primitives::{Address, B256, U256};
use praline_chain::evm::trace::{
    effects::FrameEffects,
    paths::{Frame, Position},
};
use std::{
    collections::{BTreeMap, HashMap, VecDeque},
    ptr,
};

/// The limit on the rows. Functions, writes and events leave the last fifth to calls. `docs/limits.md` states it.
const ROWS_MAX: usize = 10_000;

/// The limit on the assignments and the rounds of loops together. `docs/limits.md` states it.
const DETAILS_MAX: usize = 30_000;

/// An expression, and the instruction at which it ran.
pub(super) type Site<'a> = (Moment, Span<'a>);

/// How the code of a row was built.
#[derive(Clone, Copy)]
pub(super) struct Origin<'a> {
    pub(super) contract: &'a Compiled,
    pub(super) is_plain: bool,
    is_from_ir: bool,
    pub(super) no_locals: Option<&'static str>,
}

pub(super) struct Node<'a> {
    pub(super) subject: Subject<'a>,
    pub(super) parent: usize,
    pub(super) children: Vec<usize>,
    pub(super) gas: u64,
    pub(super) has_failed: bool,
    /// What has led to it in its parent's function, and what ran last in its own if it has failed.
    pub(super) site: Option<Site<'a>>,
    pub(super) last_site: Option<Site<'a>>,
    /// The only word of its parent's function that can have led to it.
    pub(super) inferred_site: Option<Span<'a>>,
    /// The only word of its own function that leads to the inlined one that has reverted.
    pub(super) failed_inlined: Option<Span<'a>>,
    pub(super) function: Option<(Span<'a>, Origin<'a>)>,
    /// See [`KnownCode::twins`].
    pub(super) twins: Vec<(Span<'a>, bool)>,
    /// For a call, the contract whose code runs.
    contract: Option<&'a Compiled>,
    /// The slots that it has read, each with its account and its word.
    pub(super) reads: Vec<(Address, U256, U256)>,
    /// The row in which a modifier goes on after the function's body.
    sequel: Option<usize>,
    /// The gas since the body, which moves to that row if the modifier gets one.
    late_gas: u64,
}

impl<'a> Node<'a> {
    fn new(subject: Subject<'a>, parent: usize, site: Option<Site<'a>>) -> Self {
        Self {
            subject,
            parent,
            children: Vec::new(),
            gas: 0,
            has_failed: false,
            site,
            last_site: None,
            inferred_site: None,
            failed_inlined: None,
            function: None,
            twins: Vec::new(),
            contract: None,
            reads: Vec::new(),
            sequel: None,
            late_gas: 0,
        }
    }

    pub(super) fn is_modifier(&self) -> bool {
        matches!(&self.subject, Subject::Function(call) if call.is_modifier)
    }
}

/// What a function or a modifier has done in its own statements.
#[derive(Default)]
pub(super) struct Details<'a> {
    pub(super) run: Option<Run>,
    pub(super) assignments: Vec<(Site<'a>, Slot<'a>)>,
}

#[derive(Default)]
pub(super) struct Rows<'a> {
    frames: Vec<(&'a Frame, &'a FrameEffects)>,
    /// For each frame its inner frames that have no row yet, and its own row.
    inner: Vec<VecDeque<(Position, usize)>>,
    homes: Vec<Option<usize>>,
    /// A parent precedes its children.
    pub(super) nodes: Vec<Node<'a>>,
    /// By the row of a function, and by that function or one of its modifiers.
    pub(super) details: HashMap<(usize, *const Function), Details<'a>>,
    /// What is left of [`DETAILS_MAX`].
    pub(super) detail_room: usize,
    pub(super) preimages: BTreeMap<B256, Vec<u8>>,
    /// The running expression of the current row's function, if an instruction shows it.
    pub(super) site: Option<Site<'a>>,
    pub(super) inferred_site: Option<Span<'a>>,
    origin: Option<Origin<'a>>,
    /// The function that the last instruction has begun.
    entered: Option<(usize, Span<'a>)>,
    pub(super) is_truncated: bool,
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
            twins: Vec::new(),
        };
        let Some(node) = self.add(caller, Subject::Function(call)) else {
            return Place {
                is_substitute: true,
                ..caller
            };
        };
        self.nodes[node].function = Some(span.clone()).zip(self.origin);
        self.entered = (!is_modifier).then(|| (node, span.clone()));
        Place {
            node,
            is_substitute: false,
        }
    }

    fn enter_base_constructor(&mut self, home: Place, span: &Span<'a>) -> Option<Place> {
        self.origin.filter(|origin| origin.is_plain)?;
        // Its header runs before the constructors of its own bases.
        statement_around(span)?;
        let mut whole = span.clone();
        whole.widen();
        (self.site, self.inferred_site) = (None, None);
        let place = self.enter_function(home, &whole);
        // No jump enters it, so the stack does not show its arguments.
        self.entered = None;
        Some(place)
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
            detail_room: DETAILS_MAX,
            ..Self::default()
        }
    }

    /// Returns a frame with its row, unless the limit has left it out.
    pub(super) fn begin_frame(
        &mut self,
        index: usize,
        code: Option<&KnownCode<'a>>,
    ) -> Option<(Place, &'a Frame, &'a FrameEffects)> {
        (self.site, self.inferred_site) = (None, None);
        self.origin = code.map(|code| Origin {
            contract: code.contract,
            is_plain: code.is_plain,
            is_from_ir: code.program.map.is_from_ir,
            no_locals: code.no_locals,
        });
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

    pub(super) fn set_contract(&mut self, frame: usize, contract: Option<&'a Compiled>) {
        if let Some(Some(row)) = self.homes.get(frame) {
            self.nodes[*row].contract = contract;
        }
    }

    /// Returns the variables in a slot of the storage on which a row runs.
    pub(super) fn places_at(&self, row: usize, slot: U256) -> Vec<storage::Place<'a>> {
        let mut contracts = Vec::new();
        let mut code = None;
        for row in
            std::iter::successors(Some(row), |row| (*row > 0).then(|| self.nodes[*row].parent))
        {
            contracts.extend(self.nodes[row].contract);
            if let Subject::Call(frame, _) = self.nodes[row].subject {
                code.get_or_insert(&frame.code[..]);
                if !frame.is_delegated {
                    break;
                }
            }
        }

        let layouts = contracts.into_iter().map(Compiled::layout);
        let places = storage::Place::all_at(slot, layouts, &self.preimages).into_iter();
        places
            .map(|place| place.with_keys(code.unwrap_or_default(), &self.preimages))
            .collect()
    }

    pub(super) fn add_read(&mut self, place: Place, read: (Address, U256, U256)) {
        let row = self.current(self.certain(place));
        self.nodes[row].reads.push(read);
    }

    pub(super) fn take_entered(&mut self) -> Option<(usize, Span<'a>)> {
        self.entered.take()
    }

    fn current(&self, place: Place) -> usize {
        self.nodes[place.node].sequel.unwrap_or(place.node)
    }

    /// Returns the row that the running instruction belongs to for certain. With `viaIR`, the code
    /// of a modifier may contain the function's body.
    fn certain(&self, place: Place) -> Place {
        let node = &self.nodes[place.node];
        let may_be_body = node.is_modifier()
            && self.origin.is_some_and(|origin| origin.is_from_ir)
            && self
                .site
                .as_ref()
                .is_none_or(|(_, span)| !span.text().ends_with(')'));
        Place {
            node: if may_be_body { node.parent } else { place.node },
            ..place
        }
    }

    /// Returns whether a row is a modifier that later rows have interrupted.
    fn is_after_body(&self, index: usize) -> bool {
        let node = &self.nodes[index];
        node.is_modifier() && self.nodes[node.parent].children.last() != Some(&index)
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
        let place = self.certain(place);
        let mut parent = self.current(place);
        if self.is_after_body(parent) {
            let node = &mut self.nodes[parent];
            let gas = std::mem::take(&mut node.late_gas);
            node.gas -= gas;
            let sequel = Node {
                function: node.function.clone(),
                gas,
                ..Node::new(node.subject.clone(), node.parent, None)
            };
            parent = self.push(sequel);
            self.nodes[place.node].sequel = Some(parent);
        }
        Some(self.push(Node {
            inferred_site: self.inferred_site.clone(),
            ..Node::new(subject, parent, self.site.clone())
        }))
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
            self.charge(self.certain(place), frame.gas);
        }
    }

    pub(super) fn charge(&mut self, place: Place, gas: u64) {
        let node = self.current(place);
        self.nodes[node].gas = self.nodes[node].gas.saturating_add(gas);
        if self.is_after_body(node) {
            let late_gas = &mut self.nodes[node].late_gas;
            *late_gas = late_gas.saturating_add(gas);
        }
    }

    pub(super) fn inner_frames(&self, index: usize) -> Vec<(Position, &'a Frame)> {
        self.inner[index]
            .iter()
            .map(|(position, inner)| (*position, self.frames[*inner].0))
            .collect()
    }

    /// Gives the row of a frame its function, unless it has one.
    pub(super) fn name_frame(&mut self, place: Place, function: &Span<'a>) {
        if let unnamed @ None = &mut self.nodes[place.node].function {
            *unnamed = Some(function.clone()).zip(self.origin);
        }
    }

    pub(super) fn is_in_function(&self, place: Place, span: &Span<'a>) -> bool {
        let function = self.nodes[place.node].function.as_ref();
        !place.is_substitute && function.is_some_and(|(function, _)| span.is_in(function.function))
    }

    pub(super) fn caller_name(&self, row: usize) -> Option<&'a str> {
        let (caller, _) = self.nodes[self.nodes[row].parent].function.as_ref()?;
        Some(&caller.function.name)
    }

    pub(super) fn set_twins(&mut self, row: usize, twins: &[(Span<'a>, bool)]) {
        self.nodes[row].twins = twins.to_vec();
    }

    /// Returns the key of what a function or a modifier does in a row. A modifier may have two
    /// rows, or get its row late, so it uses that of its function. So does a base constructor.
    pub(super) fn details_key(&self, row: usize, function: &Span<'a>) -> (usize, *const Function) {
        let node = &self.nodes[row];
        let is_inline = matches!(&node.subject, Subject::Function(call) if call.is_modifier || call.name == CONSTRUCTOR);
        (
            if is_inline { node.parent } else { row },
            ptr::from_ref(function.function),
        )
    }

    /// Adds what coverage has found for a call that begins in a row.
    pub(super) fn add_run(&mut self, place: Place, function: &Span<'a>, run: Run) {
        if place.is_substitute {
            return;
        }
        self.detail_room = self.detail_room.saturating_sub(run.rounds.len());
        let details = self
            .details
            .entry(self.details_key(place.node, function))
            .or_default();
        // A later one is a recursive call that has no row of its own.
        details.run.get_or_insert(run);
    }

    pub(super) fn assign(&mut self, place: Place, now: Moment, assigned: Option<Assigned<'a>>) {
        let Some((span, slots)) = assigned.filter(|_| !place.is_substitute) else {
            return;
        };
        let details = self
            .details
            .entry(self.details_key(place.node, &span))
            .or_default();
        for slot in slots.into_iter().filter(|slot| slot.param.is_some()) {
            if self.detail_room == 0 {
                // The last values explain a failure, so those in the middle make room.
                let third = details.assignments.len() / 3;
                details.assignments.drain(third..2 * third);
                (self.detail_room, self.is_truncated) = (third, true);
            }
            if let Some(room) = self.detail_room.checked_sub(1) {
                self.detail_room = room;
                details.assignments.push(((now, span.clone()), slot));
            }
        }
    }

    /// Marks the rows from a frame's last instruction up to the frame.
    pub(super) fn mark_failed(&mut self, place: Place, home: Place) {
        let mut index = self.current(self.certain(place));
        // The optimizer lets a body revert in the code of its modifier.
        if let Some((function, origin)) = &self.nodes[index].function
            && self.nodes[index].is_modifier()
            && !origin.is_plain
            && let details = self.details.get(&self.details_key(index, function))
            && details
                .and_then(|details| details.run.as_ref()?.failed_statement)
                .is_none()
        {
            index = self.nodes[index].parent;
        }
        self.nodes[index].last_site = self.site.take();
        while index > home.node {
            self.nodes[index].has_failed = true;
            index = self.nodes[index].parent;
        }
        self.nodes[home.node].has_failed = true;
    }

    /// Adds the gas of each row to that of its parent.
    pub(super) fn sum_gas(&mut self) {
        for index in (0..self.nodes.len()).rev() {
            let Node { parent, gas, .. } = self.nodes[index];
            match self.nodes[index].subject {
                // Its caller was charged when it began.
                Subject::Call(frame, _) => self.nodes[index].gas = frame.gas,
                _ => self.nodes[parent].gas = self.nodes[parent].gas.saturating_add(gas),
            }
        }
    }
}
